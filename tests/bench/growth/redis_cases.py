"""The cases of the Redis commands: those of `redis_calls` and of `large_calls`, and some that need code."""

from __future__ import annotations

import hashlib
import random
import re
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from math import isqrt
from typing import Any

import hiredis

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.documentation import documentation
from elastickv.redis_api.table.registry import Flag
from tests.bench.growth import redis_calls
from tests.bench.growth.cases import Case, Growth, Refused, Work
from tests.bench.growth.servers import Target
from tests.kit.clients import large_calls as large
from tests.kit.clients.resp import Word, words

REPEATS = 20
Words = Sequence[Word]
_large_keys, _large_calls = cache(large.large_keys), cache(large.large_calls)
_KEYS = _large_keys(1).keys()
_CONSTANT_TERMS = re.compile(r"O\((1|log N|log\(N\))\)")
_Case = partial(Case, beyond_thresholds=5)


class Client:
    """Closes its connection when it is no longer used."""

    def __init__(self, target: Target) -> None:
        self.socket = socket.create_connection((target.host, target.redis_port), timeout=600)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._reader = hiredis.Reader()

    def __del__(self) -> None:
        self.socket.close()

    def send(self, *commands: Words, errors: bool = False) -> Any:
        """Return the last reply."""
        self.socket.sendall(b"".join(encode_command(words(*command)) for command in commands))
        reply = None
        for _ in range(sum(len(one) - 1 if str(one[0]).endswith("SUBSCRIBE") else 1 for one in commands)):
            reply = self._reply()
            if isinstance(reply, hiredis.ReplyError) and not errors:
                raise Refused(reply)
        return reply

    def _reply(self) -> Any:
        """Skips invalidations."""
        while True:
            reply = self._reader.gets()
            if reply is False:
                if not (data := self.socket.recv(1 << 20)):
                    raise Refused("the connection was closed")
                self._reader.feed(data)
            elif not (isinstance(reply, list) and reply[:1] == [b"invalidate"]):
                return reply

    def work(self, requests: Sequence[Sequence[Words]], *, errors: bool = False) -> Work:
        self.send(["PING"])  # the server has accepted the connection

        def work() -> int:
            for commands in requests:
                self.send(*commands, errors=errors)
            return len(requests)

        return work


def _load(target: Target, size: int, keys: set[str]) -> Client:
    client = Client(target)
    if target.holds != (size, keys):
        client.send(["FLUSHALL"], ["FUNCTION", "FLUSH"])
        for key in sorted(keys):
            client.send(*_large_keys(size)[key])
        target.settle()
        target.holds = size, keys
    return client


def _keys_in(commands: Sequence[Words]) -> set[str]:
    named = {word for command in commands for word in (*command[1:12], *command[-2:]) if word in _KEYS}
    return {str(key) for key in named} or {"*"}


def name_of(command: Words) -> str:
    found = COMMANDS.find(words(*command[:2]))
    assert found is not None, command
    return found.name


def _commands(text: str, size: int, number: int, node: str = "", spared: int = 0) -> list[Words]:
    values = {"i": number, "n": size, "middle": size // 2 + number, "node": node, "library": redis_calls.LIBRARY}
    values |= {"script": redis_calls.SCRIPT, "sha": hashlib.sha1(redis_calls.SCRIPT.encode()).hexdigest()}
    commands: list[Words] = []
    for part in text.split(" ; ") if text else ():
        command = [word.format_map(values) for word in part.removeprefix("*").split()]
        if command[-1] == "...":
            element = "{}-1" if command[0].startswith("X") else "m{}"
            command[-1:] = map(element.format, range(size - spared))
        commands.append(command)
    return commands


def _from_lines(
    lines: str,
    growth: Growth = Growth.CONSTANT,
    *,
    repeats: int = REPEATS,
    unflushed: bool = False,
    errors: bool = False,
    compared: bool = True,
    flags: tuple[str, ...] = (),
) -> Iterator[Case]:
    def prepare(before: str, measured: str, target: Target, size: int) -> Work:
        node = Client(target).send(["CLUSTER", "MYID"]).decode() if "{node}" in measured else ""
        requests = [_commands(measured, size, number + 1, node) for number in range(repeats)]
        client = _load(target, size, _keys_in(requests[0]))
        if before:
            target.holds = None
            client.send(*_commands(before, size, 0, spared=50 if unflushed else 0))
            if not unflushed:
                target.settle()
            elif repeats > 1:
                client.send(*requests[0])
        return client.work(requests, errors=errors)

    for line in lines.strip().splitlines():
        before, _, measured = line.rpartition(" => ")
        name = name_of(measured.rpartition("; *")[2].split())
        yield _Case(name, line, growth, partial(prepare, before, measured), compared=compared, flags=flags)


def _large_cases() -> Iterator[Case]:
    def prepare(name: str, number: int, target: Target, size: int) -> Work:
        *earlier, call = _large_calls(size)[name][: number + 1]
        before = [one for one in earlier if name_of(one) != name]
        client = _load(target, size, _keys_in([call]))
        if before:
            target.holds = None
            client.send(*before)
            target.settle()
        reads = COMMANDS.named(name.encode()).flags & Flag.READONLY
        return client.work([[call]] * (3 if reads else 1))

    own = {"lcs", "function|load", "object|freq", "object|idletime"}
    for name, calls in _large_calls(1000).items():
        complexity = documentation()[name].complexity
        for number, call in enumerate(calls):
            if name in own or name_of(call) != name or call.count("PERSIST") > 1:
                continue
            linear = "O(" in _CONSTANT_TERMS.sub("", complexity) or len(call) > 100 or name in _LINEAR_IN_THE_REPLY
            title = " ".join(str(word)[:20] for word in call[:9]) + (" ..." if len(call) > 9 else "")
            growth = Growth.LINEAR if linear else Growth.CONSTANT
            yield _Case(name, title, growth, partial(prepare, name, number), compared=True)


_LINEAR_IN_THE_REPLY = {"get", "getdel", "getex", "getset", "eval_ro", "xautoclaim"}
"""Their documentation does not count the size of the reply."""


def _restore(key: str, target: Target, size: int) -> Work:
    client = _load(target, size, {key})
    return client.work([[["RESTORE", "new", 0, client.send(["DUMP", key])]]])


def _restore_functions(target: Target, size: int) -> Work:
    client = _load(target, size, {"*"})
    payload = client.send(["FUNCTION", "LOAD", redis_calls.LIBRARY], ["FUNCTION", "DUMP"])
    return client.work([[["FUNCTION", "RESTORE", payload, "REPLACE"]]] * REPEATS)


def _lcs(option: str, target: Target, size: int) -> Work:
    """The product of the lengths grows with the size."""
    client = _load(target, size, set())
    target.holds, half = None, 10 * isqrt(size)
    client.send(["MSET", "a", "ab" * half, "b", "ba" * half])
    return client.work([[["LCS", "a", "b", option]]])


def _lua(script: str, target: Target, size: int) -> Work:
    client = _load(target, size, set())
    client.send(["EVAL", script, 0, 1])
    return client.work([[["EVAL", script, 0, size]]])


def _sync(target: Target, size: int) -> Work:
    client = _load(target, size, {"*"})

    def work() -> int:
        client.socket.sendall(b"SYNC\r\n")
        with client.socket.makefile("rb") as file:
            header = next(line for line in file if line.strip())
            if not header.startswith(b"$"):
                raise Refused(header)
            file.read(int(header[1:]))
        return 1

    return work


def _one_deadline(target: Target, size: int) -> Work:
    """The work begins at the deadline, and ends when all keys are deleted."""
    client = _load(target, size, set())
    target.holds, began = None, time.time()
    for start in range(0, size, 1000):
        client.send(*(["SET", f"m{number}", "x", "EX", 3600] for number in range(start, start + 1000)))
    deadline = time.time() + 2 * (time.time() - began) + 0.2
    for start in range(0, size, 1000):
        client.send(*(["PEXPIREAT", f"m{number}", int(deadline * 1000)] for number in range(start, start + 1000)))
    target.settle()
    time.sleep(max(0.0, deadline - time.time()))

    def work() -> int:
        while client.send(["RANDOMKEY"], ["DBSIZE"]):
            time.sleep(0.1)
        return 1

    return work


def _at_the_limit(fill: Callable[[int], Iterator[Words]], call: Words, target: Target, size: int) -> Work:
    client = Client(target)
    if target.holds != (size, fill):
        _load(target, size, set())
        for command in fill(size):
            client.send(command)
        target.settle()
        target.holds = size, fill
    value = _text(size * 1000) if "VALUE" in call else b""
    return client.work([[[value if word == "VALUE" else word for word in call]]])


def _text(size: int) -> bytes:
    return random.Random(size).randbytes(size // 2).hex().encode()


def _huge_string(kilobytes: int) -> Iterator[Words]:
    yield ["SET", "huge", _text(kilobytes * 1000)]


def _huge_list(kilobytes: int) -> Iterator[Words]:
    for _ in range(kilobytes // 1000):
        yield ["RPUSH", "huge", *[_text(1000)] * 1000]


def _megabytes(template: str, kilobytes: int) -> Iterator[Words]:
    for number in range(kilobytes // 1000):
        yield [*template.format(number).split(), _text(1_000_000)]


def _coded_cases() -> Iterator[Case]:
    linear = partial(_Case, growth=Growth.LINEAR, compared=True)
    for key in ("set", "hash", "zset", "list", "stream", "string"):
        yield linear("restore", f"RESTORE of the {key}", prepare=partial(_restore, key))
    yield Case("function|restore", "FUNCTION RESTORE", Growth.CONSTANT, _restore_functions, compared=True)
    for option in ("LEN", "IDX"):
        yield linear("lcs", f"LCS a b {option}", prepare=partial(_lcs, option))
    for library, script in redis_calls.LUA.items():
        yield linear("eval", f"EVAL with {library}", prepare=partial(_lua, script))
    yield Case("sync", "SYNC", Growth.LINEAR, _sync)
    yield Case("pfselftest", "PFSELFTEST", Growth.CONSTANT, lambda target, _: Client(target).work([[["PFSELFTEST"]]]))
    linear = partial(linear, beyond_thresholds=0)
    yield linear("randomkey", "RANDOMKEY while 100,000 keys expire at once", prepare=_one_deadline, size=10_000)
    for fill, kilobytes, what, calls in (
        (_huge_string, 3000, "string of 30 MB", ("GET huge", "DUMP huge", "BITCOUNT huge", "SET huge VALUE")),
        (_huge_list, 20_000, "list of 200 MB", ("DUMP huge", "LRANGE huge 0 -1", "LPOS huge x", "DEL huge")),
        (partial(_megabytes, "RPUSH huge"), 10_000, "list of 100 times 1 MB", ("DUMP huge", "LRANGE huge 0 -1")),
        (partial(_megabytes, "HSET huge {}"), 10_000, "hash of 100 times 1 MB", ("HGETALL huge",)),
        (partial(_megabytes, "XADD huge * f"), 10_000, "stream of 100 times 1 MB", ("XRANGE huge - +",)),
    ):
        for call in map(str.split, calls):
            prepare = partial(_at_the_limit, fill, call)
            yield linear(name_of(call), f"{' '.join(call)}, a {what}", prepare=prepare, size=kilobytes)


def cases() -> list[Case]:
    cluster_mode = partial(_from_lines, compared=False, flags=("--redisClusterEnabled",))
    helps = [f"{name.upper()} HELP" for name, command in COMMANDS.items() if "help" in command.subcommands]
    helps = [line for line in helps if not line.startswith(("CLUSTER", "SENTINEL", "MODULE"))]
    return [
        *_from_lines(redis_calls.SMALL + "\n".join(helps)),
        *_from_lines(redis_calls.LINEAR, Growth.LINEAR, repeats=1),
        *_from_lines(redis_calls.ONCE, repeats=1),
        *_from_lines(redis_calls.BEHIND_DELETIONS, unflushed=True),
        *_from_lines(redis_calls.FIRST_BEHIND_DELETIONS, Growth.LINEAR, repeats=1, unflushed=True, compared=False),
        *_from_lines(redis_calls.WITHOUT_REFERENCE, compared=False),
        *_from_lines(redis_calls.IN_BACKGROUND, compared=False, errors=True),
        *_from_lines(redis_calls.ERRORS, errors=True),
        *cluster_mode(redis_calls.IN_CLUSTER_MODE),
        *cluster_mode(redis_calls.LINEAR_IN_CLUSTER_MODE, Growth.LINEAR, repeats=3),
        *_large_cases(),
        *_coded_cases(),
    ]
