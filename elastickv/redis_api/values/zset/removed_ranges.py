"""The members of a split sorted set that a command has removed, but whose records still exist (`removals`).

    x                      the bounds of the removed ranges: <time:8> <first entry> for each, packed
    y <level:1> <id:5>     a node that was cut off the tree: <is swept:1> <packed entries that its parent had for it>
    m <hash> <member>      <score key:8> [time:8]
    the marker's progress  <sweeps left:1> <the rest of the key at which the sweep continues>

A member's record is *stale* if its entry is in a range that was removed after the record's time. Only a member that is
written into such a range gets a time. After a small share of the set was removed, the purge finds the stale records
through the leaves that were cut off. After a large share, it *sweeps* all records of members, which reads fewer pages.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from functools import partial
from itertools import islice
from typing import Final

from elastickv.kv.background.steps import Step, each
from elastickv.kv.keyspace import prefix_end, u64
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.values.collections import elements, member_key, member_of
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.removals import PURGERS, Removal, marker_of
from elastickv.redis_api.values.tree.nodes import NODE, SLOT, Inner, Leaf, Node, pack_texts, read_texts
from elastickv.redis_api.values.tree.store import NodeStore
from elastickv.redis_api.values.zset.score_keys import SCORE_BYTES
from elastickv.thresholds import THRESHOLDS

MEMBERS_INFIX: Final = b"m"
ABOVE_ALL: Final = b"\xff\xff"
"""A bound after every entry."""
_RANGES: Final = b"x"
_CUT_NODE: Final = b"y"
_NO_TIME: Final = bytes(8)


class RemovedRanges:
    """For each entry, when it was last removed with a range. The object never changes."""

    def __init__(self, record: bytes | None) -> None:
        parts = [_NO_TIME] if record is None else read_texts(record, 0)
        self._times = [part[:8] for part in parts]
        self._bounds = [part[8:] for part in parts]

    @property
    def is_full(self) -> bool:
        return len(self._bounds) >= THRESHOLDS.removed_bounds

    def record_with(self, low: bytes, high: bytes, time: bytes) -> bytes:
        """Return the record after a removal of the entries with low <= entry < high."""
        parts = [earlier + bound for earlier, bound in zip(self._times, self._bounds, strict=True)]
        first, last = bisect_left(self._bounds, low), bisect_right(self._bounds, high)
        parts[first:last] = [time + low, self._times[last - 1] + high]
        return pack_texts(parts)

    def _time_of(self, entry: bytes) -> bytes:
        return self._times[bisect_right(self._bounds, entry) - 1]

    def is_stale(self, member: bytes, stored: bytes) -> bool:
        return (stored[SCORE_BYTES:] or _NO_TIME) < self._time_of(stored[:SCORE_BYTES] + member)

    def to_store(self, member: bytes, score_key: bytes) -> bytes:
        """Return the value for the record of a member that is written now."""
        time = self._time_of(score_key + member)
        return score_key if time == _NO_TIME else score_key + time


def removed_ranges(databases: Databases, incarnation: bytes) -> RemovedRanges | None:
    """Return None if the purge has ended."""
    key = elements(incarnation) + _RANGES
    record = databases.view.get(key)
    if record is None:
        return None
    ranges: RemovedRanges | None = databases.decoded.known(key, record)
    if ranges is None:
        ranges = RemovedRanges(record)
        databases.decoded.put(key, record, ranges)
    return ranges


def leave_to_purge(
    databases: Databases, incarnation: bytes, low: bytes, high: bytes, nodes: list[Node], *, sweeps: bool
) -> None:
    """Hide the members of a range, whose `nodes` were cut off the tree."""
    reached("a range of a sorted set is left to the purge")
    view, prefix = databases.view, elements(incarnation)
    view.put(prefix + _RANGES, RemovedRanges(view.get(prefix + _RANGES)).record_with(low, high, u64(view.timestamp())))
    for node in nodes:
        _put_node(view, prefix, node, sweeps)
    marker = marker_of(incarnation, RecordType.ZSET)
    progress = view.get(marker) or b"\0"
    if sweeps:  # a sweep that has begun goes on, so that frequent removals cannot keep it from the last members
        progress = (b"\2" if progress[1:] else b"\1") + progress[1:]
    databases.clearing.add_removal(marker, progress)


def _put_node(view: View, prefix: bytes, node: Node, is_swept: bool) -> None:
    level, entries = (node.level, []) if isinstance(node, Inner) else (0, [] if is_swept else node.toggled)
    view.put(b"%b%b%c%b" % (prefix, _CUT_NODE, level, node.id), bytes((is_swept,)) + pack_texts(entries))


def _purge(view: View, removal: Removal, limit: int) -> int:
    """The nodes go first, because the sweeps never end while large removals follow each other."""
    prefix = removal.prefix
    ranges = RemovedRanges(view.get(prefix + _RANGES))
    cut_nodes = view.scan(prefix + _CUT_NODE, prefix_end(prefix + _CUT_NODE))
    nodes = list(islice(Step(view).at_least_one(cut_nodes), THRESHOLDS.lower_children))
    if not nodes:
        if removal.progress[0]:
            return _sweep(view, removal, ranges, limit)
        view.delete(prefix + _RANGES)
        view.delete(removal.marker)
    deleted = 0
    for _, records in each(view, nodes, partial(_purge_node, view, prefix, ranges), partial(_records_of, prefix)):
        deleted += records
        if deleted >= limit or view.batch_is_large:
            break
    return deleted


def _sweep(view: View, removal: Removal, ranges: RemovedRanges, limit: int) -> int:
    reached("the members of a sorted set are swept")
    prefix, step = removal.prefix + MEMBERS_INFIX, Step(view, ahead=limit)
    seen, progress = 0, bytes((removal.progress[0] - 1,))
    for physical, stored in step.at_least_one(view.scan(prefix + removal.progress[1:], prefix_end(prefix))):
        if ranges.is_stale(*member_of(physical, stored, len(prefix))):
            view.delete(physical)
        seen += 1
        last = physical
        if seen >= limit or view.forming.most_entry_bytes() > view.most_bytes // 4:
            step.is_cut_short = True
            break
    if step.is_cut_short:
        progress = removal.progress[:1] + last[len(prefix) :] + b"\0"
    view.put(removal.marker, progress)
    return seen


def _records_of(prefix: bytes, cut_node: tuple[bytes, bytes]) -> list[bytes]:
    id = cut_node[0][len(prefix) + 2 :]
    return [prefix + NODE + id, prefix + SLOT + id + b"\0"]


def _purge_node(view: View, prefix: bytes, ranges: RemovedRanges, cut_node: tuple[bytes, bytes]) -> int:
    """Delete a node that was cut off. Its children are cut off in turn, and a leaf takes its members along."""
    key, record = cut_node
    level, id, is_swept = key[len(prefix) + 1], key[len(prefix) + 2 :], bool(record[0])
    store = NodeStore(view, prefix, 0, 0, lambda _: None)
    view.delete(key)
    if level:
        node = Inner(id, level)
        store.load_inner(node)
        for child in node.children:
            _put_node(view, prefix, child, is_swept)
        store.free(node)
        return len(node.children)
    leaf = Leaf(id)
    entries = store.entries(leaf) + read_texts(record, 1)
    if not is_swept:
        reached("the members of a leaf are purged one by one")
        _delete_stale(view, prefix + MEMBERS_INFIX, ranges, entries)
    store.free(leaf)
    return 1 + leaf.spent + (0 if is_swept else len(entries))


def _delete_stale(view: View, prefix: bytes, ranges: RemovedRanges, entries: list[bytes]) -> None:
    keys = [member_key(view, prefix, entry[SCORE_BYTES:]) for entry in entries]
    view.expect(keys)
    for key in keys:
        stored = view.get(key)
        if stored is not None and ranges.is_stale(*member_of(key, stored, len(prefix))):
            view.delete(key)


PURGERS[RecordType.ZSET] = _purge
