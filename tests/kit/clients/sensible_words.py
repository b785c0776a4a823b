"""Creates valid arguments for every Redis command from its declaration, so that new commands need no entry here.

Each command has its own key (`key_of`), and `filler` creates a value of the type that the command needs.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from elastickv.redis_api.table.documentation import documentation_of
from elastickv.redis_api.table.registry import Command
from tests.kit.clients.examples import calls, examples

Words = list[bytes]

FILLERS: Final[dict[str, list[Words]]] = {
    one.command.group: [[b"" if word in one.notes else word.encode() for word in call] for call in calls(one.text, 5)]
    for one in reversed(examples("key"))
} | {
    "string": [[b"SET", b"", b"5"]],
    "list": [[b"RPUSH", b"", b"1", b"2", b"3", b"4", b"5"]],
    "set": [[b"SADD", b"", b"1", b"2", b"3", b"4", b"5"]],
    "hash": [[b"HSET", b"", b"1", b"1", b"2", b"2", b"3", b"3"]],
    "sorted-set": [[b"ZADD", b"", b"1", b"1", b"2", b"2", b"3", b"3", b"4", b"4", b"5", b"5"]],
    "geo": [[b"GEOADD", b"", b"1", b"1", b"1", b"2", b"2", b"2"]],
    "hyperloglog": [[b"PFADD", b"", b"1", b"2"]],
    "stream": [[b"XADD", b"", b"1-1", b"1", b"1"], [b"XGROUP", b"CREATE", b"", b"1", b"0"]],
}
"""Commands that create a value, by command group: the first `key` line in its manual, or one with the member 1. The
other groups work with a string. The empty word stands for the key."""

_BY_TYPE: Final = {"pattern": b"*", "unix-time": b"4102444800"}
_BY_NAME: Final = {
    ("string", "min"): b"-",
    ("string", "max"): b"+",
    ("integer", "cursor"): b"0",
    ("double", "timeout"): b"100",
}
_OTHERS: Final = b"1"
"""This argument is valid as a number, a score, an existing member and a name."""


def key_of(command: Command) -> bytes:
    return b"key:" + command.name.encode()


def filler(command: Command, key: bytes, group: str = "") -> list[Words]:
    """Return commands that create a value for this group, by default the command's own group."""
    found = FILLERS.get(group or command.group, FILLERS["string"])
    return [[word or key for word in argv] for argv in found]


def sensible_words(command: Command) -> Words:
    """Return the command with valid arguments."""
    words: Words = [part.encode() for part in command.name.upper().split("|")]
    words += _words(documentation_of(command).arguments, key_of(command))
    missing = abs(command.arity) - len(words)
    return words + [_OTHERS] * missing


def _words(arguments: Iterable[Mapping[str, Any]], key: bytes) -> Words:
    words: Words = []
    for argument in arguments:
        # GEOSEARCH needs its centre ("from") with every shape but a polygon.
        if "optional" in argument.get("flags", ()) and argument["name"] != "from":
            continue
        if "token" in argument:
            words.append(argument["token"].encode())
        inner: Sequence[Mapping[str, Any]] = argument.get("arguments", ())
        match argument["type"]:
            case "pure-token":
                pass
            case "oneof":
                words += _words(inner[:1], key)
            case "block":
                words += _words(inner, key)
            case "key":
                words.append(key)
            case kind:
                words.append(_BY_NAME.get((kind, argument["name"])) or _BY_TYPE.get(kind, _OTHERS))
    return words
