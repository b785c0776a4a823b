"""Reads items and index entries in the order of their keys, also if sort keys are folded (see `item_keys` and
`composite_keys`).

A group consists of all keys that are cut at the same position and have the same bytes before it. The digest of the
complete value follows there, so the engine has the keys in the order of the digests. To sort a group, this module reads
one key of each digest, sorts the digests by their values, and then reads the keys of each digest. These are already in
the right order, unless they contain another group.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from elastickv.dynamodb_api.items.item_keys import DIGEST_BYTES, FOLD_MARK
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

Entry = tuple[bytes, bytes]
"""(engine key, stored value)"""
Fold = tuple[int, bytes]
"""(position where an engine key is cut and a digest follows, complete value by which the group is sorted)"""
FoldsOf = Callable[[bytes, bytes], Sequence[Fold]]
"""Returns the folds of a key from left to right. The parameters are the engine key and the stored value."""

NO_TAIL: Final = 0


def walk(
    view: View,
    start: bytes,
    end: bytes,
    *,
    reverse: bool = False,
    folds_of: FoldsOf | None = None,
    depth: int = 1,
    tail: int = NO_TAIL,
    after: tuple[bytes, Sequence[Fold]] | None = None,
) -> Iterator[Entry]:
    """Yield the entries with start <= key < end, in descending order if `reverse`.

    - `folds_of` is None if no key can be folded. `depth` is the largest number of folds of a key.
    - `tail` is the number of bytes after the sort key in an engine key.
    - `after` is the last key of the previous page and its folds. The entry does not need to exist any more.
    """
    if folds_of is None:
        if after is not None:
            start, end = _range_after(after[0], start, end, reverse)
        return view.scan(start, end, reverse=reverse)
    return _Walk(view, reverse, folds_of, depth, tail).through(start, end, 0, after)


def _range_after(key: bytes, start: bytes, end: bytes, reverse: bool) -> tuple[bytes, bytes]:
    """The part of a range that follows a key in the direction of the walk."""
    return (start, _smaller_end(end, key)) if reverse else (max(start, key + b"\0"), end)


def _smaller_end(end: bytes, other_end: bytes) -> bytes:
    """Return the smaller of two range ends. b"" means no end."""
    return min(end, other_end) if end and other_end else end or other_end


class _Walk:
    __slots__ = ("depth", "folds_of", "last", "reverse", "view")

    def __init__(self, view: View, reverse: bool, folds_of: FoldsOf, depth: int, tail: int) -> None:
        self.view = view
        self.reverse = reverse
        self.folds_of = folds_of
        self.depth = depth
        self.last = -1 - tail
        """The position of the byte that tells whether a key is folded."""

    def through(
        self, start: bytes, end: bytes, level: int, after: tuple[bytes, Sequence[Fold]] | None
    ) -> Iterator[Entry]:
        """Yield the entries of a range whose keys have the same first `level` folds."""
        reverse, folds_of, last = self.reverse, self.folds_of, self.last
        if after is not None:
            key, folds = after
            if len(folds) <= level:
                start, end = _range_after(key, start, end, reverse)
                after = None
            elif reverse:  # the key is in a group, which must be sorted first, so begin with the whole group
                end = _smaller_end(end, prefix_end(key[: folds[level][0]]))
            else:
                start = max(start, key[: folds[level][0]])
        while not end or start < end:
            for key, value in self.view.scan(start, end, reverse=reverse):
                if key[last] == FOLD_MARK and level < self.depth:
                    folds = folds_of(key, value)
                    if len(folds) > level:
                        group = key[: folds[level][0]]
                        break
                yield key, value
            else:
                return
            yield from self.group(group, max(start, group), _smaller_end(end, prefix_end(group)), level, after)
            if reverse:
                end = group
            else:
                start = prefix_end(group)

    def group(
        self, group: bytes, start: bytes, end: bytes, level: int, after: tuple[bytes, Sequence[Fold]] | None
    ) -> Iterator[Entry]:
        """Yield the entries of a group between start and end, in the order of their values."""
        reverse = self.reverse
        reached = after[1][level][1] if after is not None and after[0].startswith(group) else None
        for value, prefix, entries in sorted(
            self.members(start, end, level), reverse=reverse, key=lambda member: member[0]
        ):
            after_here = None
            if reached is not None:
                if value == reached:
                    after_here = after
                elif (value < reached) is not reverse:
                    continue
            if entries is None or after_here is not None:
                bounds = max(start, prefix), _smaller_end(end, prefix_end(prefix))
                yield from self.through(*bounds, level + 1, after_here)
            else:
                yield from reversed(entries) if reverse else entries

    def members(self, start: bytes, end: bytes, level: int) -> list[tuple[bytes, bytes, list[Entry] | None]]:
        """Return (value, prefix of its keys, its entries) for each digest of a group. The entries are None if there are
        many or if they must be sorted."""
        found: list[tuple[bytes, bytes, list[Entry] | None]] = []
        is_last_fold = level + 1 == self.depth
        while start < end:
            prefix = b""
            entries: list[Entry] = []
            for key, stored in self.view.scan(start, end):
                if prefix and key.startswith(prefix):
                    if is_last_fold and len(entries) < THRESHOLDS.kept_entries:
                        entries.append((key, stored))
                        continue
                    found[-1] = (*found[-1][:2], None)
                    break
                cut, value = self.folds_of(key, stored)[level]
                prefix, entries = key[: cut + DIGEST_BYTES], [(key, stored)]
                found.append((value, prefix, entries if is_last_fold else None))
            else:
                break
            start = prefix_end(prefix)
        return found
