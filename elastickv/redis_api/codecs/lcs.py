"""The longest common subsequence of two strings, for LCS.

Redis fills a table of (n + 1) * (m + 1) lengths. Here each row is one large integer, in which bit j shows whether the
length grows by one at column j. A row is computed from the row above by an addition and a few masks (Hyyrö,
"Bit-parallel LCS-length computation revisited", 2004). There is one row for each byte of the shorter string. Because of
Redis' limit on the size of the table, the rows need at most about 20 MB.

The way back through the table makes the same decisions as Redis, so it finds the same subsequence if there are several,
and the same pieces. It skips runs in one step.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

Pause = Callable[[], None]
"""Called regularly, so that it can yield to other clients."""

_STEP: Final = 1 << 18


@dataclass(frozen=True, slots=True)
class Piece:
    """A run of bytes that both strings have, with its first and last position in each."""

    first_start: int
    first_end: int
    second_start: int
    second_end: int

    @property
    def length(self) -> int:
        return self.first_end - self.first_start + 1


def _positions(byte: int, text: bytes, pause: Pause) -> int:
    """Return a mask in which bit j is set if `text[j]` equals `byte`."""
    table = bytearray(b"0" * 256)
    table[byte] = ord("1")
    parts = []
    for at in range(0, len(text), _STEP):
        digits = text[at : at + _STEP].translate(table)[::-1]
        parts.append(int(digits, 2).to_bytes(len(digits) + 7 >> 3, "little"))
        pause()
    return int.from_bytes(b"".join(parts), "little")


def _rows(short: bytes, long: bytes, pause: Pause) -> list[int]:
    """One row for each prefix of `short`, the empty one first. Bit j is set if the length grows at byte j of `long`."""
    full = (1 << len(long)) - 1
    masks = {byte: _positions(byte, long, pause) for byte in set(short)}
    rows = [0]
    row = full
    for byte in short:
        pause()
        matching = row & masks[byte]
        row = ((row + matching) | (row - matching)) & full
        rows.append(row ^ full)
    return rows


def length(first: bytes, second: bytes, pause: Pause = lambda: None) -> int:
    """The length of the longest common subsequence."""
    if not first or not second:
        return 0
    short, long = sorted((first, second), key=len)
    return _rows(short, long, pause)[-1].bit_count()


def pieces(first: bytes, second: bytes, pause: Pause = lambda: None) -> list[Piece]:
    """The pieces of the subsequence that Redis finds, the last one first."""
    if not first or not second:
        return []
    matches = (_walk_by_second if len(second) <= len(first) else _walk_by_first)(first, second, pause)
    found: list[Piece] = []
    end: tuple[int, int] | None = None
    start = (0, 0)
    for position in matches:
        pause()
        if end is not None and (position[0] != start[0] - 1 or position[1] != start[1] - 1):
            found.append(Piece(start[0], end[0], start[1], end[1]))
            end = None
        if end is None:
            end = position
        start = position
    if end is not None:
        found.append(Piece(start[0], end[0], start[1], end[1]))
    return found


def _walk_by_second(first: bytes, second: bytes, pause: Pause) -> list[tuple[int, int]]:
    """The positions of all matches, the last one first. There is one row for each byte of the second string."""
    rows = _rows(second, first, pause)
    matches: list[tuple[int, int]] = []
    i, j = len(first), len(second)
    here = rows[j].bit_count()
    """The length for the first `i` and `j` bytes."""
    while i and j:
        pause()
        if first[i - 1] == second[j - 1]:
            i -= 1
            j -= 1
            matches.append((i, j))
            here -= 1
        elif (rows[j - 1] & ((1 << i) - 1)).bit_count() < here:
            # This byte of the second string is needed: skip bytes of the first string until it matches.
            i = first.rfind(second[j - 1], 0, i) + 1
        else:
            j -= 1
    return matches


def _walk_by_first(first: bytes, second: bytes, pause: Pause) -> list[tuple[int, int]]:
    """The positions of all matches, the last one first. There is one row for each byte of the first string."""
    rows = _rows(first, second, pause)
    matches: list[tuple[int, int]] = []
    i, j = len(first), len(second)
    while i and j:
        pause()
        if first[i - 1] == second[j - 1]:
            i -= 1
            j -= 1
            matches.append((i, j))
            continue
        # Skip bytes of the second string until one matches, or is needed for the length.
        needed = (rows[i] & ((1 << j) - 1)).bit_length()
        match = second.rfind(first[i - 1], 0, j) + 1
        if needed == j:
            i -= 1
        else:
            j = max(needed, match)
    return matches
