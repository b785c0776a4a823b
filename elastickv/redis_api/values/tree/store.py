"""Loads and writes the nodes of a counted tree. Their format is in `nodes`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from elastickv.kv.keyspace import read_u32, u32
from elastickv.redis_api.values.tree.nodes import (
    COUNTS,
    ID_BYTES,
    NODE,
    SINGLE_BYTES,
    SLOT,
    Inner,
    Leaf,
    Node,
    apply_toggled,
    counts_record,
    inner_record,
    leaf_record,
    read_changes,
    read_inner,
    read_leaf,
    read_slot,
    slot_record,
)
from elastickv.thresholds import THRESHOLDS


class Records(Protocol):
    """The methods of the view that a tree needs."""

    def get(self, key: bytes) -> bytes | None: ...

    def put(self, key: bytes, value: bytes) -> None: ...

    def delete(self, key: bytes) -> None: ...


LeafListener = Callable[[Leaf], None]
"""Called when a leaf is loaded. It may later unload the leaf (`entries` = None), but not during an operation."""


class NodeStore:
    """The records of one tree."""

    __slots__ = (
        "_counts",
        "_delete",
        "_get",
        "_nodes",
        "_note",
        "_put",
        "_reshaped",
        "_slot_limit",
        "_slots",
        "_stale",
        "last_id",
    )

    def __init__(self, records: Records, prefix: bytes, last_id: int, slot_limit: int, note: LeafListener) -> None:
        self._get = records.get
        self._put = records.put
        self._delete = records.delete
        self._nodes = prefix + NODE
        self._counts = prefix + COUNTS
        self._slots = prefix + SLOT
        self._slot_limit = slot_limit
        self._note = note
        self._stale: dict[Inner, None] = {}
        """Nodes with unwritten counts, in the order of their changes."""
        self._reshaped: dict[Inner, None] = {}
        """New nodes, and nodes whose children have changed, that are not written yet."""
        self.last_id = last_id
        """The ID of the newest node. IDs are never reused, so slots of a deleted leaf never belong to another one."""

    def new_id(self) -> bytes:
        self.last_id += 1
        return self.last_id.to_bytes(ID_BYTES)

    def new_leaf(self, entries: list[bytes]) -> Leaf:
        """Create a leaf. The node above it must be reshaped, too."""
        leaf = Leaf(self.new_id(), entries, sum(map(len, entries)), rewritten=True)
        self._note(leaf)
        return leaf

    def entries(self, leaf: Leaf) -> list[bytes]:
        """The entries of a leaf, with all changes."""
        entries = leaf.entries
        if entries is None:
            entries = self._load_leaf(leaf)
        if leaf.applied < len(leaf.toggled):
            apply_toggled(leaf, entries)
        return entries

    def _load_leaf(self, leaf: Leaf) -> list[bytes]:
        raw = self._get(self._nodes + leaf.id)
        assert raw is not None, "every leaf in its parent exists"
        entries = read_leaf(leaf, raw)
        for slot in self._read_slots(leaf):
            read_changes(entries, slot)
        # Reading may pause a script, so the leaf only changes now.
        leaf.entries = entries
        leaf.size_bytes = sum(map(len, entries))
        leaf.applied = 0
        leaf.changes = []
        self._note(leaf)
        return entries

    def load_inner(self, node: Inner) -> None:
        raw = self._get(self._nodes + node.id)
        counts = self._get(self._counts + node.id)
        assert raw is not None, "every node in its parent exists"
        assert counts is not None, "every inner node has counts"
        node.generation = read_u32(counts)
        slots = self._read_slots(node) if node.level == 1 else []
        read_inner(node, raw, counts)
        for slot in slots:
            read_slot(node, slot)

    def _read_slots(self, node: Node) -> list[bytes]:
        """Read the slots of the node's current generation."""
        found = []
        prefix = self._slots + node.id
        stamp = u32(node.generation)
        for number in SINGLE_BYTES:
            slot = self._get(prefix + number)
            if slot is None or not slot.startswith(stamp):
                break
            found.append(slot)
        node.used = len(found)
        node.used_bytes = sum(map(len, found))
        return found

    def _write_slot(self, node: Node, record: bytes, most_bytes: int) -> bool:
        """Write the node's next slot. Returns False, without writing, if the slots would be too many or too large."""
        used = node.used
        size = node.used_bytes + len(record)
        if used >= self._slot_limit or size > most_bytes:
            return False
        self._put(self._slots + node.id + SINGLE_BYTES[used], record)
        node.used = used + 1
        node.used_bytes = size
        return True

    def reshape(self, node: Inner) -> None:
        """The children of a node have changed. `write` must be called before the records are read again."""
        self._reshaped[node] = None

    def toggle(self, nodes: list[Inner], indexes: list[int], leaf: Leaf, entry: bytes, growth: int) -> None:
        """Remove or add an entry of the leaf at the end of this path. `growth` is 1 if it is added, else -1.

        Call `write` before the records are read again."""
        leaf.toggled.append(entry)
        if not nodes:
            return
        stale = self._stale
        for level in range(len(nodes)):
            node = nodes[level]
            node.counts[indexes[level]] += growth
            stale[node] = None
        parent = nodes[-1]
        parent.toggled.append(entry)
        parent.places.append(indexes[-1])

    def write(self, root: Node) -> None:
        """Write all changes."""
        for node in self._stale:
            if node in self._reshaped:
                continue
            if node.level > 1:
                self._write_counts(node)
                continue
            if len(node.toggled) > THRESHOLDS.toggled_entries or not self._write_slot(
                node, slot_record(node), THRESHOLDS.slot_bytes
            ):
                self._write_leaves(node)
            else:
                node.toggled, node.places = [], []
        self._stale.clear()
        for node in self._reshaped:
            self._put(self._nodes + node.id, inner_record(node))
            self._write_leaves(node)
        self._reshaped.clear()
        if type(root) is Leaf:
            self._write_leaf(root)

    def _write_leaves(self, node: Inner) -> None:
        """Write all changes below a node to the records of the leaves, and the counts of the node."""
        if node.level == 1:
            for leaf in node.children:
                assert type(leaf) is Leaf
                self._write_leaf(leaf)
            node.toggled, node.places = [], []
        _next_generation(node)
        self._write_counts(node)

    def _write_counts(self, node: Inner) -> None:
        record = counts_record(node)
        if record != node.written_counts:  # most members that move stay below the same child
            self._put(self._counts + node.id, record)
            node.written_counts = record

    def _write_leaf(self, leaf: Leaf) -> None:
        """Write the changes of a leaf to a slot, or the complete leaf if its slots are larger than the leaf."""
        if not leaf.toggled and not leaf.rewritten:
            return
        self.entries(leaf)
        if leaf.rewritten or not self._write_slot(
            leaf, b"".join((u32(leaf.generation), *leaf.changes)), leaf.size_bytes
        ):
            _next_generation(leaf)
            self._put(self._nodes + leaf.id, leaf_record(leaf))
            leaf.rewritten = False
        leaf.toggled = []
        leaf.changes = []
        leaf.applied = 0

    def free(self, node: Node) -> None:
        """Delete the records of a node, which must have been loaded."""
        self._delete(self._nodes + node.id)
        if isinstance(node, Inner):
            self._delete(self._counts + node.id)
            self._stale.pop(node, None)
            self._reshaped.pop(node, None)
        else:
            node.entries = None
        prefix = self._slots + node.id
        for slot in SINGLE_BYTES[: max(node.spent, node.used)]:
            self._delete(prefix + slot)


def _next_generation(node: Node) -> None:
    """Begin a new generation of the node, which may overwrite all its slots."""
    node.spent = max(node.spent, node.used)
    node.used = node.used_bytes = 0
    node.generation += 1
