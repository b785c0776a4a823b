"""Reads the options of commands, and their expiry times.

Options are read one at a time, so that a request with several errors gets the same one as in Redis:

    options = Options(Syntax("REPLACE", "DB number"), argv, 3)
    while option := options.next():
        if option == b"DB":
            target = database(options.value)
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from elastickv.redis_api.codecs.arguments import INT64_MAX, integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError

EXPIRY: Final = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds"
_TIMES: Final = {b"EX": (1000, True), b"PX": (1, True), b"EXAT": (1000, False), b"PXAT": (1, False)}
"""Option -> (milliseconds per unit, whether the time is relative)."""


def deadline_of(option: bytes, text: bytes, now_ms: int, command: bytes, least_ms: int = 1) -> int:
    """Convert the time after EX, PX, EXAT or PXAT to Unix milliseconds. The error names the `command`."""
    unit, relative = _TIMES[option]
    milliseconds = integer(text) * unit
    deadline = milliseconds + now_ms if relative else milliseconds
    if milliseconds < least_ms or deadline > INT64_MAX:
        raise RedisError(b"ERR invalid expire time in '%b' command" % command.lower())
    return deadline


def is_over_at_once(option: bytes, deadline: int, now_ms: int, due_ms: int) -> bool:
    """Whether a new deadline is a deletion. A TTL of 0 is one even while expiry is suspended (`View.due_ms`)."""
    return deadline <= due_ms or (deadline <= now_ms and _TIMES[option][1])


def time_of(option: bytes, deadline: int, now_ms: int) -> int:
    """The opposite of `deadline_of`, rounded to the unit."""
    unit, relative = _TIMES[option]
    return ((max(deadline - now_ms, 0) if relative else deadline) + unit // 2) // unit  # expiry may be suspended


class _Option:
    def __init__(self, name: bytes, words: int, bit: int) -> None:
        self.name = name
        self.words = words
        self.bit = bit
        self.excluded = 0
        """The bits of the options that it may not follow."""
        self.is_expiry = name in _TIMES


class Syntax:
    """The options of a command, each with a word for each of its values: "LIMIT offset count".

    Those of one group, "NX | XX", exclude each other. An option may be repeated, unless it is in a group of `once`.
    """

    def __init__(self, *groups: str, once: Sequence[str] = ()) -> None:
        self.known: dict[bytes, _Option] = {}
        for group in [*groups, *once]:
            options = [self._option(text.encode().split()) for text in group.split("|")]
            for option in options:
                option.excluded |= sum([other.bit for other in options if other is not option or group in once])

    def _option(self, words: list[bytes]) -> _Option:
        return self.known.setdefault(words[0], _Option(words[0], len(words), 1 << len(self.known)))


class Options:
    """The options from the position `at` on. One that is unknown, excluded or incomplete is a syntax error, or gets
    the error that `refuse` returns for it."""

    def __init__(
        self, syntax: Syntax, argv: list[bytes], at: int, refuse: Callable[[bytes], RedisError] | None = None
    ) -> None:
        self._known = syntax.known
        self._argv = argv
        self._refuse = refuse
        self._seen = 0
        self._start = at
        self.at = at
        """The position of the first word that has not been read."""
        self.value = b""
        """The first value of the present option."""
        self.given: dict[bytes, bytes] = {}
        """The options so far, each with its latest `value`."""
        self.expiry = b""
        """Which of EX, PX, EXAT and PXAT is given."""

    def next(self) -> bytes:
        """Read an option, and return its name in upper case; b"" at the end."""
        argv, at = self._argv, self.at
        if at >= len(argv):
            return b""
        option = self._known.get(argv[at].upper())
        if option is None or (end := at + option.words) > len(argv) or self._seen & option.excluded:
            raise SYNTAX if self._refuse is None else self._refuse(argv[at])
        self._seen |= option.bit
        self._start, self.at = at, end
        self.given[option.name] = self.value = argv[at + 1] if option.words > 1 else b""
        if option.is_expiry:
            self.expiry = option.name
        return option.name

    def read_all(self) -> dict[bytes, bytes]:
        while self.at < len(self._argv):
            self.next()
        return self.given

    def values(self) -> list[bytes]:
        """All values of the present option."""
        return self._argv[self._start + 1 : self.at]

    def take(self, count: int, too_few: RedisError = SYNTAX) -> list[bytes]:
        """Read further values, whose number the syntax cannot tell."""
        if count > len(self._argv) - self.at:
            raise too_few
        self.at += count
        return self._argv[self.at - count : self.at]

    def deadline(self, now_ms: int) -> int:
        """The deadline in Unix milliseconds; 0 without an expiry option."""
        return deadline_of(self.expiry, self.given[self.expiry], now_ms, self._argv[0]) if self.expiry else 0


NO_OPTIONS: Final = Options(Syntax(), [], 0)
"""A shared empty `Options`, which saves frequent commands an allocation."""
