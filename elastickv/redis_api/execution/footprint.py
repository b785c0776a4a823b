"""How much memory the requests and the state of a client take as objects, and how large one request may be."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.codecs.errors import RedisError

WORD_BYTES: Final = 48
COMMAND_BYTES: Final = 72
MAX_GROWTH: Final = 8
"""Parsed input is about this many times as large as it was, if all its words are short."""
WATCH_BYTES: Final = 512
BLOCKED_KEY_BYTES: Final = 896
FETCHED_KEY_BYTES: Final = 128
PREFIX_BYTES: Final = 384

MAX_AT_ONCE: Final = 1 << 18
"""The limit on the arguments of a command that cannot pause, and on the keys that a client watches or waits for. More
would keep the node from answering for seconds."""
TOO_MANY: Final = RedisError(b"ERR too many arguments or keys; the limit is %d" % MAX_AT_ONCE)


def length_of(words: list[bytes]) -> int:
    size = 0
    for word in words:
        size += len(word)
    return size


def of_command(argv: list[bytes]) -> int:
    return COMMAND_BYTES + WORD_BYTES * len(argv) + length_of(argv)


def of_commands(commands: list[list[bytes]]) -> int:
    size = 0
    for argv in commands:
        size += of_command(argv)
    return size
