"""Every command has the same errors, statistics, slow log and MONITOR output on every path that executes commands.

The test executes all commands of the command table, with arguments made from their declarations, so new commands are
tested automatically. They are executed on each path under each condition. The results must be equal to those of the
same commands sent one by one, and for many commands to those of Valkey. The tables below list exceptions.
"""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

import hiredis
import pytest

from elastickv.redis_api.acl.permissions import keys_with_access
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.table.registry import Command, Flag
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES, all_commands, reference_of
from tests.kit.clients.resp import ErrorLine, decode
from tests.kit.clients.sensible_words import FILLERS, Words, filler, key_of, sensible_words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.references.redis_server import RedisReference, Server

CHANGE_THE_REST: Final = {
    "flushall": "removes the keys of the others",
    "flushdb": "removes the keys of the others",
    "swapdb": "removes the keys of the others",
    "select": "the others would find no keys",
    "reset": "logs the client out",
    "quit": "ends the connection",
    "client|kill": "ends a connection",
    "client|pause": "the others would wait",
    "client|reply": "the others would not be answered",
    "client|tracking": "the others would be remembered",
    "client|caching": "is for the command after it",
    "shutdown": "ends the server",
    "debug|sleep": "the others would wait",
    "pfselftest": "takes long",
    "sync": "ends the connection",
    "config|resetstat": "clears the figures",
    "commandlog|reset": "clears the slow log",
    "commandlog|get": "shows what is left of other runs",
    "slowlog|reset": "clears the slow log",
    "slowlog|get": "shows what is left of other runs",
    "monitor": "makes the client a listener",
    "subscribe": "makes the client a listener",
    "psubscribe": "makes the client a listener",
    "ssubscribe": "makes the client a listener",
    "multi": "is a path of its own",
    "exec": "is a path of its own",
    "discard": "is a path of its own",
    "watch": "EXEC would have another outcome",
    "function|flush": "removes the function that is a path",
    "function|restore": "may change the function that is a path",
    "function|delete": "may remove the function that is a path",
    "script|debug": "changes how scripts run",
}
"""These commands are only sent under conditions in which they are refused."""


@dataclass
class Seen:
    """The observed results of many commands, by the names of the commands."""

    replies: dict[str, list[bytes]] = field(default_factory=dict)
    """The texts of errors. Other replies are empty texts."""
    figures: dict[str, tuple[int, int, int]] = field(default_factory=dict)
    """INFO commandstats: calls, rejected calls, failed calls."""
    errors: Counter[str] = field(default_factory=Counter)
    """INFO errorstats."""
    slow: Counter[tuple[bytes, ...]] = field(default_factory=Counter)
    """SLOWLOG, with a threshold of 0."""
    shown: Counter[bytes] = field(default_factory=Counter)
    """MONITOR, without time and source."""


class World(Protocol):
    """A server or a cluster, with the client whose commands are observed."""

    async def ask(self, *commands: Words) -> list[object]:
        """Send the commands together, and return their replies."""
        ...

    def reconnect(self) -> None:
        """Replace the client by a new connection."""
        ...

    async def prepare(self, *commands: Words) -> None:
        """Execute the commands with another client, which has all permissions."""
        ...

    async def each_node(self, *commands: Words) -> list[list[object]]:
        """Execute the commands on each node with all permissions, and return the replies."""
        ...

    async def shown(self) -> bytes:
        """Return the output of MONITOR since the last call."""
        ...


class InProcess:
    """This server. With `follower` the client is connected to that node, and `node` is the leader."""

    def __init__(self, node: RedisNode, follower: RedisNode | None = None) -> None:
        self._admins = [DirectClient(one) for one in (node, follower) if one is not None]
        self._admins[0].run(*TURN_ON_MODULES)
        self._node = follower or node
        self._client = DirectClient(self._node)
        self._monitor = DirectClient(follower or node)
        self._monitor.send("MONITOR")

    async def ask(self, *commands: Words) -> list[object]:
        return await _replies(self._client, commands)

    def reconnect(self) -> None:
        self._client = DirectClient(self._node)

    async def prepare(self, *commands: Words) -> None:
        await _replies(self._admins[0], commands)

    async def each_node(self, *commands: Words) -> list[list[object]]:
        return [await _replies(admin, commands) for admin in self._admins]

    async def shown(self) -> bytes:
        await eventually(lambda: not self._monitor.state.monitor_lines._deliveries)  # a follower confirms its users
        for _ in range(3):
            await asyncio.sleep(0)
        return self._monitor.wire.take()


async def _replies(client: DirectClient, commands: Sequence[Words]) -> list[object]:
    wire = b"*%d\r\n" % len(commands) + client.receive(b"".join(map(encode_command, commands)))
    reader = hiredis.Reader()  # finds the end of the replies without reading their beginning again and again
    reader.feed(wire)
    while reader.gets() is False:
        await eventually(lambda: bool(client.wire.written), pause=0.001)
        reader.feed(client.wire.written)
        wire += client.wire.take()
    return decode(wire)


class Real:
    """Valkey."""

    def __init__(self, reference: RedisReference) -> None:
        self._reference = reference
        self._admin, self._client, self._monitor = (BlockingClient(reference.port) for _ in range(3))
        self._monitor.one(b"MONITOR")
        self._admin.one(b"FLUSHALL")

    def close(self) -> None:
        """Other tests use the same server."""
        changed = [
            b"maxmemory",
            b"0",
            b"requirepass",
            b"",
            b"slowlog-max-len",
            b"128",
            b"slowlog-log-slower-than",
            b"10000",
        ]
        self._admin.many([[b"CONFIG", b"SET", *changed], [b"ACL", b"DELUSER", b"bob"]])
        for one in (self._admin, self._client, self._monitor):
            one.close()

    def reconnect(self) -> None:
        self._client.close()
        self._client = BlockingClient(self._reference.port)

    async def ask(self, *commands: Words) -> list[object]:
        return list(map(decode, self._client.many(commands)))

    async def prepare(self, *commands: Words) -> None:
        self._admin.many(commands)

    async def each_node(self, *commands: Words) -> list[list[object]]:
        return [list(map(decode, self._admin.many(commands)))]

    async def shown(self) -> bytes:
        self._admin.one(b"ECHO", b"all has been shown")
        lines = b""
        while not lines.endswith(b'"all has been shown"\r\n'):
            lines += self._monitor.next()
        return lines


# conditions

LIBRARY: Final = (
    b"#!lua name=paths\nredis.register_function('call', function(keys, args) return redis.pcall(unpack(args)) end)"
)
ALLOWED: Final = ("+multi", "+exec", "+eval", "+fcall", "+auth")
"""Permissions that the paths need."""


@dataclass(frozen=True)
class Condition:
    name: str
    setup: list[Words] = field(default_factory=list)
    """Commands that another client sends after the keys were created."""
    login: bool = False
    """The client is the user bob."""
    concerns: Callable[[Command], bool] = lambda command: True
    refused: bool = True
    """None of the commands is executed."""
    new_client: bool = False
    """The client connects after the setup."""
    other_type: bool = False
    few_words: bool = False


def _may_run(command: Command) -> bool:
    return command.name not in CHANGE_THE_REST


def _has_keys(command: Command) -> bool:
    return bool(keys_with_access(command, sensible_words(command)))


def _bob(*rules: str) -> Words:
    return [b"ACL", b"SETUSER", b"bob", b"reset", b"on", b"nopass", b"&*", *(rule.encode() for rule in rules)]


def _is_missing_words(command: Command) -> bool:
    return abs(command.arity) > len(command.name.split("|"))


RUNS: Final = Condition("runs", concerns=_may_run, refused=False)
CONDITIONS: Final = (
    RUNS,
    Condition(
        "runs for a user with rules", [_bob("+@all", "%R~*", "%W~*")], login=True, concerns=_may_run, refused=False
    ),
    Condition(
        "meets another type",
        concerns=lambda command: _may_run(command) and _has_keys(command),
        refused=False,
        other_type=True,
    ),
    Condition(
        "has not logged in",
        [[b"CONFIG", b"SET", b"requirepass", b"secret"]],
        new_client=True,
        concerns=lambda command: Flag.NO_AUTH not in command.flags,
    ),
    Condition("has too few words", concerns=_is_missing_words, few_words=True),
    Condition(
        "is not allowed",
        [_bob("~*", *ALLOWED)],
        login=True,
        concerns=lambda command: Flag.NO_AUTH not in command.flags and "+" + command.name not in ALLOWED,
    ),
    Condition("may not touch its key", [_bob("+@all", "~other")], login=True, concerns=_has_keys),
    Condition(
        "finds no memory",
        [[b"CONFIG", b"SET", b"maxmemory", b"1"]],
        concerns=lambda command: Flag.DENYOOM in command.flags,
    ),
)


# paths


async def one_by_one(world: World, commands: list[Words]) -> list[object]:
    return [(await world.ask(argv))[0] for argv in commands]


async def pipelined(world: World, commands: list[Words]) -> list[object]:
    """Send the commands in groups that are too small for the server to close the connection because of errors."""
    bursts = [commands[start : start + 100] for start in range(0, len(commands), 100)]
    return [reply for burst in bursts for reply in await world.ask(*burst)]


async def in_pairs(world: World, commands: list[Words]) -> list[object]:
    """Send each command twice in one pipeline, so that pops are executed together (`redis_api.client.repeated`)."""
    return [
        reply
        for first, second in zip(commands[::2], commands[1::2], strict=True)
        for reply in await world.ask(first, second)
    ]


async def in_multi(world: World, commands: list[Words]) -> list[object]:
    _, *queued, result = await world.ask([b"MULTI"], *commands, [b"EXEC"])
    return result if isinstance(result, list) else queued


async def in_scripts(world: World, commands: list[Words]) -> list[object]:
    return await world.ask(*[[b"EVAL", b"return redis.pcall(unpack(ARGV))", b"0", *argv] for argv in commands])


async def in_functions(world: World, commands: list[Words]) -> list[object]:
    return await world.ask(*[[b"FCALL", b"call", b"0", *argv] for argv in commands])


_IN_SCRIPTS: Final = (
    (rb"^ERR wrong number of arguments for .*", b"ERR Wrong number of args calling Redis command from script"),
    (rb"^NOPERM ", b"ERR ACL failure in script: "),
)


@dataclass(frozen=True)
class Path:
    send: Callable[[World, list[Words]], Awaitable[list[object]]]
    refuses: Flag = Flag.NONE
    """Commands with this flag are refused on this path."""
    refusal: bytes = b""
    """The error for these commands."""
    texts: tuple[tuple[bytes, bytes], ...] = ()
    """Errors that have other texts on this path: the pattern of the usual text, and its replacement."""


ALONE: Final = Path(one_by_one)
IN_MULTI: Final = Path(in_multi, Flag.NO_MULTI, b"ERR Command not allowed inside a transaction")
_NOT_IN_SCRIPTS: Final = b"ERR This Redis command is not allowed from script"
PATHS: Final = {
    "pipelined": Path(pipelined),
    "in pairs": Path(in_pairs),
    "in MULTI": IN_MULTI,
    "in scripts": Path(in_scripts, Flag.NOSCRIPT, _NOT_IN_SCRIPTS, _IN_SCRIPTS),
    "in functions": Path(in_functions, Flag.NOSCRIPT, _NOT_IN_SCRIPTS, _IN_SCRIPTS),
}
OF_PATHS: Final = {"multi", "exec", "eval", "fcall", "auth", "info", "config|set", "config|resetstat", "slowlog|reset"}
"""Commands that the test also sends for other purposes. Their statistics are not compared."""

NOT_POSSIBLE: Final = {
    ("has not logged in", "in MULTI"): "MULTI itself is refused",
    ("has not logged in", "in scripts"): "EVAL itself is refused",
    ("has not logged in", "in functions"): "FCALL itself is refused",
    ("finds no memory", "in functions"): "FCALL itself is refused, unless the function says allow-oom",
}


async def play(world: World, condition: Condition, path: Path, commands: list[Command], *, times: int = 2) -> Seen:
    """Execute all commands on one path, each of them `times` times in a row."""
    for command in commands:
        group = ("list" if command.group != "list" else "string") if condition.other_type else ""
        await world.prepare(*filler(command, key_of(command), group))
    await world.prepare([b"FUNCTION", b"LOAD", b"REPLACE", LIBRARY], *condition.setup)
    if condition.new_client:
        world.reconnect()
    if condition.login:
        await world.ask([b"AUTH", b"bob", b"x"])
    await begin(world)
    asked: list[Words] = []
    for command in commands:
        argv = sensible_words(command)
        if condition.few_words:
            argv = argv[: abs(command.arity) - 1]
        asked += [argv] * times
    replies = await path.send(world, asked)
    return await look(world, commands, asked, replies)


_ALONE: Final[dict[tuple[str, ...], Seen]] = {}


async def play_alone(condition: Condition, commands: list[Command]) -> Seen:
    """Execute the commands one by one on this server, to compare all paths with that. The result is cached."""
    key = (condition.name, *(command.name for command in commands))
    if key not in _ALONE:
        _ALONE[key] = await play(InProcess(RedisNode()), condition, ALONE, commands)
    return _ALONE[key]


async def begin(world: World) -> None:
    """Reset the statistics, the slow log and the output of MONITOR."""
    await world.each_node(
        [b"CONFIG", b"SET", b"slowlog-max-len", b"100000"],
        [b"CONFIG", b"SET", b"slowlog-log-slower-than", b"0"],
        [b"SLOWLOG", b"RESET"],
        [b"CONFIG", b"RESETSTAT"],
    )
    await world.shown()


async def look(world: World, commands: list[Command], asked: list[Words], replies: list[object]) -> Seen:
    seen = Seen()
    lines = await world.shown()
    times = len(asked) // len(commands)
    for place, command in enumerate(commands):
        of_one = replies[place * times : (place + 1) * times]
        seen.replies[command.name] = [one.text if isinstance(one, ErrorLine) else b"" for one in of_one]
    names = {command.name for command in commands} - OF_PATHS
    counted = {tuple(sensible_words(command)) for command in commands if command.name in names}
    for told, slow in await world.each_node([b"INFO", b"commandstats", b"errorstats"], [b"SLOWLOG", b"GET", b"-1"]):
        assert isinstance(told, bytes)
        assert isinstance(slow, list)
        _read_figures(seen, told.decode(), names)
        seen.slow.update(tuple(entry[3]) for entry in slow if tuple(entry[3]) in counted)
    known = {b" ".join(b'"%b"' % word for word in argv) for argv in asked}
    found = re.findall(rb"^\+[\d.]+ \[[^\]]*\] (.*)\r$", lines, re.MULTILINE)
    seen.shown.update(one for one in found if one in known)
    return seen


def _read_figures(seen: Seen, told: str, names: set[str]) -> None:
    pattern = r"cmdstat_([^:]+):calls=(\d+),.*,rejected_calls=(\d+),failed_calls=(\d+)"
    for name, *numbers in re.findall(pattern, told):
        if name in names:
            calls, rejected, failed = map(int, numbers)
            before = seen.figures.get(name, (0, 0, 0))
            seen.figures[name] = (before[0] + calls, before[1] + rejected, before[2] + failed)
    for prefix, count in re.findall(r"errorstat_([^:]+):count=(\d+)", told):
        seen.errors[prefix] += int(count)


def with_texts_of(path: Path, seen: Seen) -> Seen:
    """Return the results of commands that were sent alone, with the error texts of the path."""
    replies: dict[str, list[bytes]] = {}
    errors = seen.errors.copy()
    for name, texts in seen.replies.items():
        replies[name] = []
        for text in texts:
            told = text
            for pattern, instead in path.texts:
                told = re.sub(pattern, instead, told)
            replies[name].append(told)
            if text:
                errors[text.split()[0].decode()] -= 1
                errors[told.split()[0].decode()] += 1
    return Seen(replies, seen.figures, +errors, seen.slow, seen.shown)


def differences(ours: Seen, theirs: Seen) -> list[str]:
    """Return a readable line for each difference."""
    one: Counter[Any]
    other: Counter[Any]
    found = [
        f"{part} {name}: {mine.get(name)} but {others.get(name)}"
        for part, mine, others in (("reply", ours.replies, theirs.replies), ("figures", ours.figures, theirs.figures))
        for name in sorted({*mine, *others})
        if mine.get(name) != others.get(name)
    ]
    for part, one, other in (
        ("errorstats", ours.errors, theirs.errors),
        ("slow log", ours.slow, theirs.slow),
        ("MONITOR", ours.shown, theirs.shown),
    ):
        differs = [what for what in {*one, *other} if one[what] != other[what]]
        found += [f"{part}: {what!r} {one[what]} but {other[what]}" for what in differs]
    return found


def commands_for(condition: Condition, path: Path) -> list[Command]:
    return [command for command in all_commands() if condition.concerns(command) and not command.flags & path.refuses]


@pytest.mark.parametrize(
    ("condition", "path"),
    [
        pytest.param(condition, path, id=f"{condition.name}-{path}")
        for condition in CONDITIONS
        for path in PATHS
        if (condition.name, path) not in NOT_POSSIBLE
    ],
)
async def test_a_command_is_the_same_along_every_path(condition: Condition, path: str) -> None:
    way = PATHS[path]
    commands = commands_for(condition, way)
    assert len(commands) > 50
    alone = await play_alone(condition, commands)
    seen = await play(InProcess(RedisNode()), condition, way, commands)
    if way is IN_MULTI and condition.refused:
        assert seen.errors.pop("EXECABORT") == 1
    assert differences(seen, with_texts_of(way, alone)) == []
    if condition.refused:
        assert all(all(texts) for texts in seen.replies.values())
        assert set(seen.figures.values()) == {(0, 2, 0)}
        assert not seen.slow
        assert not seen.shown


@pytest.mark.parametrize("path", ["alone", *PATHS])
async def test_unknown_commands_are_refused_along_every_path(path: str) -> None:
    way = PATHS.get(path, ALONE)
    world = InProcess(RedisNode())
    await world.prepare([b"FUNCTION", b"LOAD", LIBRARY])
    replies = await way.send(world, [[b"NOPE", b"a"], [b"CONFIG", b"NOPE"]])
    expected = [
        b"ERR unknown command 'NOPE', with args beginning with: 'a' ",
        b"ERR unknown subcommand 'NOPE'. Try CONFIG HELP.",
    ]
    if way.refuses is Flag.NOSCRIPT:
        expected = [b"ERR Unknown Redis command called from script"] * 2
    assert [one.text for one in replies if isinstance(one, ErrorLine)] == expected


async def test_reads_in_steps_are_the_same(monkeypatch: pytest.MonkeyPatch) -> None:
    commands = [command for command in all_commands() if Flag.READONLY in command.flags]
    alone = await play(InProcess(RedisNode()), RUNS, ALONE, commands)
    monkeypatch.setattr(THRESHOLDS, "many_elements", -1)
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    node = RedisNode()
    THRESHOLDS.inline_bytes = 8  # a record for each element
    stepped = await play(InProcess(node), RUNS, ALONE, commands)
    assert node.server.state.jobs.fixed_views > len(commands) // 2
    assert differences(stepped, alone) == []


@pytest.mark.parametrize("condition", CONDITIONS, ids=lambda condition: condition.name)
async def test_a_command_through_a_follower_is_the_same(cluster: RedisCluster, condition: Condition) -> None:
    commands = commands_for(condition, ALONE)
    alone = await play_alone(condition, commands)
    forwarded = await play(InProcess(cluster.nodes["n1"], cluster.nodes["n2"]), condition, ALONE, commands)
    if condition.name == "finds no memory":
        forwarded.shown.clear()  # MONITOR shows what the follower sends; only the leader knows that memory is used up
    assert differences(forwarded, alone) == []


NOT_COMPARED: Final = {
    "migrate": "is not offered here",
    "object|idletime": "depends on the policy of maxmemory",
    "wait": "is not in the slow log of the reference when it has waited",
    "pfmerge": "Valkey 9.1.0 does not check the permission for the destination if there is no source",
    "waitaof": "needs an append-only file in the reference",
}


def compared_commands(condition: Condition, path: Path) -> list[Command]:
    """Return the commands for which Valkey must have the same results on this path."""
    return [
        command
        for command in commands_for(condition, path)
        if command.group in {*FILLERS, "generic"}
        and command.name not in NOT_COMPARED
        and reference_of(command) is Server.VALKEY
    ]


@pytest.mark.parametrize(
    ("condition", "path"),
    [
        pytest.param(condition, path, id=f"{condition.name}-{path}")
        for condition in CONDITIONS
        for path in ("alone", *PATHS)
        if not (condition.new_client and (condition.name, path) in NOT_POSSIBLE)
    ],
)
async def test_paths_are_those_of_redis(redis_reference: RedisReference, condition: Condition, path: str) -> None:
    way = PATHS.get(path, ALONE)
    commands = compared_commands(condition, way)
    ours = await play(InProcess(RedisNode()), condition, way, commands)
    real = Real(redis_reference)
    theirs = await play(real, condition, way, commands)
    real.close()
    # In scripts, this server has the error texts of Redis, and counts each error by the first word of its text.
    for texts in ours.replies.values():
        texts[:] = [text.replace(b"calling Redis command", b"calling command") for text in texts]
    if way.texts:
        theirs.errors["ERR"] += theirs.errors.pop("NOPERM", 0)
    assert differences(ours, theirs) == []


WAITING: Final = [
    command
    for command in all_commands()
    if Flag.BLOCKING in command.flags and _has_keys(command) and not command.name.startswith("xread")
]
"""Commands that wait while their key is missing. XREAD and XREADGROUP only wait with BLOCK: see test_blocking."""


async def wait(world: World, condition: Condition, command: Command) -> Seen:
    """Send a command that waits for its key. The key is created after the condition has become true."""
    if condition.login:
        await world.prepare(_bob("+@all", "~*"))
        await world.ask([b"AUTH", b"bob", b"x"])
    await begin(world)
    argv = sensible_words(command)
    reply = asyncio.create_task(world.ask(argv))
    await asyncio.sleep(0)
    await world.prepare(*filler(command, b"elsewhere"), *condition.setup, [b"RENAME", b"elsewhere", key_of(command)])
    return await look(world, [command], [argv], await reply)


@pytest.mark.parametrize(
    ("command", "condition"),
    [
        pytest.param(command, condition, id=f"{command.name}-{condition.name}")
        for command in WAITING
        for condition in CONDITIONS
        # With these conditions, the command does not start to wait, or continues to wait.
        if condition.concerns(command) and not (condition.new_client or condition.few_words or condition.other_type)
    ],
)
async def test_a_command_that_waited_is_the_same(command: Command, condition: Condition) -> None:
    alone = await play(InProcess(RedisNode()), condition, ALONE, [command], times=1)
    resumed = await wait(InProcess(RedisNode()), condition, command)
    assert resumed.shown.total() == 1, "MONITOR shows it when it begins to wait"
    resumed.shown = alone.shown
    assert differences(resumed, alone) == []


async def queue(world: World, condition: Condition, commands: list[Command]) -> Seen:
    """Queue the commands with MULTI before the condition becomes true, and execute them afterwards."""
    for command in commands:
        await world.prepare(*filler(command, key_of(command)))
    await world.prepare(_bob("+@all", "~*"))
    await world.ask([b"AUTH", b"bob", b"x"])
    await begin(world)
    asked = [sensible_words(command) for command in commands]
    await world.ask([b"MULTI"], *asked)
    await world.prepare(*condition.setup)
    [replies] = await world.ask([b"EXEC"])
    assert isinstance(replies, list)
    return await look(world, commands, asked, replies)


@pytest.mark.parametrize("condition", [one for one in CONDITIONS if one.login], ids=lambda condition: condition.name)
async def test_a_permission_that_is_lost_after_multi(redis_reference: RedisReference, condition: Condition) -> None:
    commands = compared_commands(condition, IN_MULTI)
    ours = await queue(InProcess(RedisNode()), condition, commands)
    real = Real(redis_reference)
    theirs = await queue(real, condition, commands)
    real.close()
    if condition.refused:
        assert set(ours.figures.values()) == {(0, 1, 0)}
        ours.figures = theirs.figures  # Redis does not count commands that EXEC refuses; this server does
    assert differences(ours, theirs) == []
