"""The examples in the manual of each Redis command (`elastickv.redis_api.table.documentation`), and their keys.

They are written as in `repetition`, and a word `<a|b>` makes one example for each choice. What stands before "=>"
prepares the example. `{i}` counts its repetitions from 1, `{middle}` is n / 2 + i, and `{length}` that of the strings.

| kind | what it is | `tests.bench.growth` expects |
|---|---|---|
| key | Creates the key of `large_keys` that its note names, with n elements | |
| example | A call on the keys of `large_keys`; without them, on the n small keys | the same cost for each n |
| large | One that processes many elements; "none" if another command stands for it | the documented complexity |
| many | One with n arguments, which creates its own keys | a cost in proportion to n |

| note | meaning |
|---|---|
| once, linear, may fail | It cannot be repeated; its cost grows with n; its reply may be an error. |
| no reference | Valkey does the work in another process, so the costs cannot be compared. |
| Redis 8 | Valkey does not have the command or an option. |
| varies | The reply or the effect depends on chance, on the time or on the server, so it cannot be compared. |
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from hashlib import sha1

from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.documentation import documentation_of
from elastickv.redis_api.table.registry import Command, Flag
from tests.kit.clients.repetition import expand
from tests.kit.clients.resp import words
from tests.kit.references.redis_server import Server

Words = list[str]

BYTES_PER_ELEMENT = 420
"""Strings have this many bytes for each element of the collections."""
TURN_ON_MODULES = ["CONFIG", "SET", "json-and-search", "yes"]
"""Send this to a node before the examples of all commands."""
_SCRIPT = "return(redis.call('hget',KEYS[1],'m1'))"
_NOTES = {"once", "linear", "may fail", "no reference", "Redis 8", "varies"}


@dataclass(frozen=True)
class Example:
    command: Command
    kind: str
    notes: frozenset[str]
    text: str


def all_commands() -> Iterator[Command]:
    """With their subcommands in the place of containers."""
    for command in COMMANDS.values():
        yield from command.subcommands.values() or [command]


@cache
def examples(*kinds: str) -> list[Example]:
    found = []
    for command in all_commands():
        for kind, notes, text in documentation_of(command).examples:
            noted = frozenset(filter(None, notes.split(", ")))
            assert kind == "key" or noted <= _NOTES, f"{command.name} has an unknown note: {notes}"
            before, choices, after = (*re.split(r"(?<= )<(\S+\|\S+)>", text), "", "")[:3]
            if kind in kinds and text != "none":
                found += (Example(command, kind, noted, before + one + after) for one in choices.split("|"))
    return found


def reference_of(command: Command) -> Server | None:
    """The server that has this command: none if its manual says so or it needs a module, Redis 8 if all its examples
    have that note."""
    documented = documentation_of(command)
    if documented.only_here or command.module:
        return None
    of_redis = {"Redis 8" in notes for kind, notes, _ in documented.examples if kind in ("example", "large")}
    return Server.REDIS_8 if of_redis == {True} else Server.VALKEY


def calls(text: str, n: int, i: int = 1, **more: object) -> list[Words]:
    """The commands of an example, or of a part of it."""
    length = n * BYTES_PER_ELEMENT
    if "{long_library}" in text:
        more["long_library"] = "#!lua name=l\n--" + "x" * length
    more |= {"script": _SCRIPT, "script_sha": sha1(_SCRIPT.encode()).hexdigest()}
    return expand(text.replace(" => ", " ; "), n, i, middle=n // 2 + i, length=length, **more)


@cache
def large_keys(size: int) -> dict[str, list[Words]]:
    """The commands that create each key. "*" stands for as many small keys, which are named like the members."""
    return {key: calls(one.text, size) for one in examples("key") for key in one.notes}


def keys_in(commands: Iterable[Words]) -> set[str]:
    """Those of `large_keys` that the commands need."""
    return {word for one in commands for word in (*one[1:12], *one[-2:])} & large_keys(1).keys() or {"*"}


@cache
def comparable_examples(server: Server) -> list[Example]:
    """Those of commands that use data, for which this server is the reference."""
    return [
        one
        for one in examples("example", "large")
        if one.command.flags & (Flag.WRITE | Flag.READONLY | Flag.SCRIPT)
        and one.command.group != "cluster"
        and reference_of(one.command)
        and "varies" not in one.notes
        and ("Redis 8" in one.notes) == (server is Server.REDIS_8)
    ]


def on_own_keys(example: Example, prefix: str) -> list[Words]:
    """Commands that create the keys of an example anew, with four elements and this prefix, and run it. Empty if it
    concerns more than its keys."""
    asked = calls(example.text, 4)
    commands = [*(call for key in sorted(keys_in(asked)) for call in large_keys(4)[key]), *asked]
    used: dict[str, None] = {}
    for at, call in enumerate(commands):
        argv = words(*call)
        keys = [key.decode() for key in COMMANDS.find(argv).keys_of(argv)]
        if not keys:
            return []
        commands[at] = [prefix + word if word in keys else word for word in call]
        used |= dict.fromkeys(prefix + key for key in keys)
    return [["DEL", *used], *commands]
