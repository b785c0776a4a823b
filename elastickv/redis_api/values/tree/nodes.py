"""The nodes of a counted tree (`counted_tree`), in memory and as records.

There are four kinds of records under the prefix of the tree:

    n <id:5>           a leaf: <generation:4> <spent:1> <width:1> <count:1> <lengths> <entries>
    n <id:5>           an inner node: <width:1> <count:2> <ids:5 each> <lengths of separators> <separators>
    c <id:5>           the number of entries in each child of an inner node: <generation:4> <spent:1>, then one to four
                       bytes for each child, little-endian
    s <id:5> <slot:1>  later changes to a leaf: <generation:4> <changes>
    s <id:5> <slot:1>  entries that were added to leaves below a node or removed from them:
                       <generation:4> <number of parts:4>, for each part <index of the leaf:1> <its new number of
                       entries:1> <number of entries in this part:1>, and the packed entries

The changes of a batch are first written to slots of the nodes above the leaves, one for each node. When these slots are
used, all changes in them move to slots of the leaves. A leaf is written again when it has too many. Each of these steps
begins a new generation, which overwrites the slots in order. `spent` is the number of slots that exist, which are
deleted with the node.
"""

from __future__ import annotations

import sys
from array import array
from bisect import bisect_left, insort
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import accumulate, pairwise
from struct import Struct
from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.kv.keyspace import read_u32, u32

ID_BYTES: Final = 5
STAMP_BYTES: Final = 4
NODE: Final = b"n"
COUNTS: Final = b"c"
SLOT: Final = b"s"

_LEAF: Final = Struct(">IBBB")
_INNER: Final = Struct(">BH")
_COUNTS: Final = Struct(">IB")
_TEXTS: Final = Struct(">BH")
_NARROW: Final = 1
_WIDE: Final = 4
"""The size of a length in bytes."""

INSERTED: Final = 0
REMOVED: Final = 1
"""The kinds of changes. Inserted: <0> <length:1> <entry>, or <0> <255> <length:4> <entry> if it is long. Removed:
<1> <index:1>. An index applies after the changes before it."""
SINGLE_BYTES: Final = tuple(bytes((byte,)) for byte in range(256))
_INSERTED: Final = tuple(bytes((INSERTED, length)) for length in range(255))
_INSERTED_LONG: Final = bytes((INSERTED, 255))
_REMOVED: Final = tuple(bytes((REMOVED, index)) for index in range(256))


@mypyc_attr(native_class=False)  # native classes have no weak references
@dataclass(slots=True, eq=False, weakref_slot=True)
class Leaf:
    """A leaf with sorted entries. `entries` is None while the leaf is not loaded."""

    id: bytes
    entries: list[bytes] | None = None
    size_bytes: int = 0
    """The total size of the entries."""
    generation: int = 0
    used: int = 0
    """The number of slots in this generation."""
    used_bytes: int = 0
    """The total size of these slots."""
    spent: int = 0
    """The number of slots that exist, according to the leaf's record."""
    toggled: list[bytes] = field(default_factory=list)
    """Entries that were added or removed since the leaf or a slot of it was written."""
    applied: int = 0
    """The number of entries in `toggled` that have been applied to `entries`."""
    changes: list[bytes] = field(default_factory=list)
    """The applied changes, encoded for a slot of the leaf."""
    rewritten: bool = False
    """Whether the complete leaf must be written. Until then, the leaf must not be unloaded."""


@dataclass(slots=True, eq=False)
class Inner:
    """An inner node. `children` is empty while the node is not loaded.

    Child `i` has the entries from `separators[i - 1]` to `separators[i]`, which is excluded.
    """

    id: bytes
    level: int
    """The height above the leaves, which is at least 1."""
    children: list[Node] = field(default_factory=list)
    separators: list[bytes] = field(default_factory=list)
    counts: list[int] = field(default_factory=list)
    generation: int = 0
    used: int = 0
    used_bytes: int = 0
    spent: int = 0
    """The last four fields describe the slots, as in `Leaf`. Only nodes directly above leaves have slots."""
    written_counts: bytes = b""
    """The record with the counts, if it is known."""
    toggled: list[bytes] = field(default_factory=list)
    """The added and removed entries that the next slot will contain."""
    places: list[int] = field(default_factory=list)
    """For each entry in `toggled`, the index of its leaf."""


Node = Leaf | Inner


def _typecode(level: int) -> str:
    """The array type of the counts. A leaf has at most 255 entries, a node above leaves at most 256 children."""
    return "B" if level == 1 else "H" if level == 2 else "I"


def leaf_record(leaf: Leaf) -> bytes:
    assert leaf.entries is not None
    width, lengths = _lengths(leaf.entries)
    head = _LEAF.pack(leaf.generation, leaf.spent, width, len(leaf.entries))
    return b"".join((head, lengths, *leaf.entries))


def pack_texts(texts: Sequence[bytes]) -> bytes:
    """Pack fewer than 65536 texts: <width:1> <count:2> <lengths> <texts>."""
    width, lengths = _lengths(texts)
    return b"".join((_TEXTS.pack(width, len(texts)), lengths, *texts))


def read_texts(raw: bytes, start: int) -> list[bytes]:
    """Unpack the result of `pack_texts`, which begins at `start`."""
    width, count = _TEXTS.unpack_from(raw, start)
    return _texts(raw, start + _TEXTS.size, width, count)


def read_leaf(leaf: Leaf, raw: bytes) -> list[bytes]:
    """Read the entries in the record of a leaf, and the numbers of its slots."""
    leaf.generation, leaf.spent, width, count = _LEAF.unpack_from(raw)
    return _texts(raw, _LEAF.size, width, count)


def inner_record(node: Inner) -> bytes:
    width, lengths = _lengths(node.separators)
    ids = [child.id for child in node.children]
    return b"".join((_INNER.pack(width, len(ids)), *ids, lengths, *node.separators))


def read_inner(node: Inner, raw: bytes, counts: bytes) -> None:
    width, count = _INNER.unpack_from(raw)
    start = _INNER.size
    end = start + count * ID_BYTES
    ids = [raw[at : at + ID_BYTES] for at in range(start, end, ID_BYTES)]
    node.children = [Leaf(id) for id in ids] if node.level == 1 else [Inner(id, node.level - 1) for id in ids]
    node.separators = _texts(raw, end, width, count - 1)
    node.written_counts = counts
    node.generation, node.spent = _COUNTS.unpack_from(counts)
    packed = array(_typecode(node.level), counts[_COUNTS.size :])
    if sys.byteorder == "big":
        packed.byteswap()
    node.counts = packed.tolist()


def counts_record(node: Inner) -> bytes:
    packed = array(_typecode(node.level), node.counts)
    if sys.byteorder == "big":
        packed.byteswap()
    return _COUNTS.pack(node.generation, node.spent) + packed.tobytes()


def apply_toggled(leaf: Leaf, entries: list[bytes]) -> None:
    """Apply the changes that `entries` does not contain yet: remove what exists, and add what does not."""
    changes = leaf.changes
    size_bytes = leaf.size_bytes
    for entry in leaf.toggled[leaf.applied :]:
        index = bisect_left(entries, entry)
        length = len(entry)
        if index < len(entries) and entries[index] == entry:
            del entries[index]
            changes.append(_REMOVED[index])
            size_bytes -= length
        else:
            entries.insert(index, entry)
            changes.append(_INSERTED[length] + entry if length < 255 else _INSERTED_LONG + u32(length) + entry)
            size_bytes += length
    leaf.size_bytes = size_bytes
    leaf.applied = len(leaf.toggled)


def read_changes(entries: list[bytes], slot: bytes) -> None:
    """Apply the changes in a slot of a leaf."""
    at = STAMP_BYTES
    while at < len(slot):
        mark, number = slot[at], slot[at + 1]
        at += 2
        if mark == INSERTED:
            if number == 255:
                number = read_u32(slot, at)
                at += 4
            insort(entries, slot[at : at + number])
            at += number
        else:
            del entries[number]


def slot_record(node: Inner) -> bytes:
    parts: list[int] = []
    previous = -1
    for index in node.places:
        if index == previous and parts[-1] < 255:
            parts[-1] += 1
        else:
            parts += [index, node.counts[index], 1]
            previous = index
    return b"".join((u32(node.generation), u32(len(parts) // 3), bytes(parts), pack_texts(node.toggled)))


def read_slot(node: Inner, slot: bytes) -> None:
    """Apply the result of `slot_record` to a node whose leaves are not loaded."""
    at = STAMP_BYTES + 4
    end = at + 3 * read_u32(slot, STAMP_BYTES)
    entries = read_texts(slot, end)
    start = 0
    while at < end:
        index, count, number = slot[at : at + 3]
        node.counts[index] = count
        leaf = node.children[index]
        assert type(leaf) is Leaf
        leaf.toggled += entries[start : start + number]
        start += number
        at += 3


def weight(node: Node) -> int:
    """The number of entries in or below a loaded node."""
    return sum(node.counts) if isinstance(node, Inner) else len(node.entries or ())


def separator(left: bytes, right: bytes) -> bytes:
    """The shortest text with `left` < text <= `right`."""
    return right[: _common(left, right) + 1]


def _common(left: bytes, right: bytes) -> int:
    """The length of the common prefix, found by binary search, because comparing slices is fast."""
    low, high = 0, min(len(left), len(right))
    while low < high:
        middle = (low + high + 1) // 2
        if left[:middle] == right[:middle]:
            low = middle
        else:
            high = middle - 1
    return low


def _lengths(texts: Sequence[bytes]) -> tuple[int, bytes]:
    lengths = list(map(len, texts))
    if max(lengths, default=0) < 256:
        return _NARROW, bytes(lengths)
    return _WIDE, Struct(f">{len(lengths)}I").pack(*lengths)


def _texts(raw: bytes, start: int, width: int, count: int) -> list[bytes]:
    body = start + count * width
    lengths = raw[start:body] if width == _NARROW else Struct(f">{count}I").unpack_from(raw, start)
    return [raw[low:high] for low, high in pairwise(accumulate(lengths, initial=body))]
