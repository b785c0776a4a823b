"""A B+ tree for the order of large sorted sets. Its inner nodes count their entries, so it can find entries by rank.

Finding an entry needs one descent from the root, and so does changing a leaf. The nodes are stored as records
(`store`). Nodes that have been read stay in memory, so their owner must discard the tree when the records change
in another way (`cache`). Changes are made in memory, and `state` writes them, once for many changes.

The format is designed for small log entries: see docs/decisions/0032-sorted-sets.md.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from itertools import accumulate
from typing import Final, cast

from elastickv.redis_api.values.tree.nodes import ID_BYTES, Inner, Leaf, Node, separator, weight
from elastickv.redis_api.values.tree.store import LeafListener, NodeStore, Records
from elastickv.thresholds import THRESHOLDS

_FEW: Final = 8
_SHORT: Final = 64
"""Entries of up to this many bytes are added without checking `leaf_bytes`."""
_LEVELS: Final = tuple(bytes((level,)) for level in range(256))


class CountedTree:
    """Sorted byte strings that can be found by rank. Ranks begin with 0. Nodes are loaded when they are needed."""

    __slots__ = ("_root", "_store")

    def __init__(self, records: Records, prefix: bytes, state: bytes | None, note: LeafListener) -> None:
        """`state` is the result of the method `state`, or None for a new tree, which `fill` must build."""
        last_id = int.from_bytes(state[ID_BYTES + 1 :]) if state else 0
        self._store = NodeStore(records, prefix, last_id, THRESHOLDS.node_slots, note)
        if not state:
            self._root: Node = Leaf(bytes(ID_BYTES), [])
        else:
            id, level = state[:ID_BYTES], state[ID_BYTES]
            self._root = Inner(id, level) if level else Leaf(id)

    def state(self) -> bytes:
        """Write all changed nodes. Returns the position of the root, which the owner must store.

        Before this call, the records are not consistent and must not be read.
        """
        self._store.write(self._root)
        root = self._root
        level = root.level if isinstance(root, Inner) else 0
        return root.id + _LEVELS[level] + self._store.last_id.to_bytes(ID_BYTES)

    # reading

    def below(self, bound: bytes) -> int:
        """The number of entries that are less than `bound`, which is also the rank of the first that is not."""
        rank = 0
        node = self._root
        while isinstance(node, Inner):
            if not node.children:
                self._store.load_inner(node)
            at = bisect_right(node.separators, bound)
            rank += sum(node.counts[:at])
            node = node.children[at]
        return rank + bisect_left(self._store.entries(node), bound)

    def slice(self, start: int, stop: int) -> list[bytes]:
        """The entries from rank `start` to `stop`, which is excluded. Both must be within the tree."""
        found: list[bytes] = []
        if start < stop:
            self._collect(self._root, start, stop, found)
        return found

    def _collect(self, node: Node, start: int, stop: int, found: list[bytes]) -> None:
        if isinstance(node, Leaf):
            found += self._store.entries(node)[start:stop]
            return
        if not node.children:
            self._store.load_inner(node)
        at, before = child_at(node, start)
        while before < stop:
            count = node.counts[at]
            self._collect(node.children[at], max(start - before, 0), min(stop - before, count), found)
            before += count
            at += 1
            if at == len(node.children):
                return

    def first(self) -> bytes:
        """The smallest entry; the tree must not be empty."""
        node = self._root
        while isinstance(node, Inner):
            if not node.children:
                self._store.load_inner(node)
            node = node.children[0]
        return self._store.entries(node)[0]

    def last(self) -> bytes:
        """The largest entry; the tree must not be empty."""
        node = self._root
        while isinstance(node, Inner):
            if not node.children:
                self._store.load_inner(node)
            node = node.children[-1]
        return self._store.entries(node)[-1]

    def _descend(self, entry: bytes) -> tuple[list[Inner], list[int], Leaf]:
        """Find the leaf for `entry`. Returns the inner nodes above it, the index of the child in each, and the leaf."""
        nodes: list[Inner] = []
        indexes: list[int] = []
        node = self._root
        while type(node) is Inner:
            if not node.children:
                self._store.load_inner(node)
            at = bisect_right(node.separators, entry)
            nodes.append(node)
            indexes.append(at)
            node = node.children[at]
        assert type(node) is Leaf
        return nodes, indexes, node

    # changing

    def change(self, added: list[bytes], removed: list[bytes]) -> None:
        """Add entries that do not exist, and remove others that do. Both lists must be sorted.

        This is the hot path of ZADD. It only finds the leaves: they are changed when something reads or writes them.
        """
        self._change(removed, -1)
        self._change(added, 1)

    def _change(self, entries: list[bytes], growth: int) -> None:
        """Add sorted entries if `growth` is 1, or remove them if it is -1."""
        least, most = THRESHOLDS.leaf_entries // 4, THRESHOLDS.leaf_entries
        # The path to the leaf of the previous entry. Entries before `end` are below the same inner nodes.
        nodes: list[Inner] = []
        indexes: list[int] = []
        end: bytes | None = None
        for entry in entries:
            if nodes and (end is None or entry < end):
                parent, at = nodes[-1], indexes[-1]
                while at < len(parent.separators) and entry >= parent.separators[at]:
                    at += 1
                indexes[-1] = at
                leaf = cast(Leaf, parent.children[at])
            else:
                nodes, indexes, leaf = self._descend(entry)
                end = _end(nodes, indexes)
            size = nodes[-1].counts[indexes[-1]] if nodes else len(self._store.entries(leaf))
            if growth > 0 and (size >= most or len(entry) > _SHORT):
                self._add(nodes, indexes, leaf, entry)
                nodes = []
            elif growth < 0 and size <= least:
                self._remove(nodes, indexes, leaf, entry)
                nodes = []
            else:
                self._store.toggle(nodes, indexes, leaf, entry, growth)

    def _add(self, nodes: list[Inner], indexes: list[int], leaf: Leaf, entry: bytes) -> None:
        """Add an entry that is long, or whose leaf is full."""
        entries = self._store.entries(leaf)
        if len(entries) >= THRESHOLDS.leaf_entries or (
            len(entries) >= _FEW and leaf.size_bytes + len(entry) > THRESHOLDS.leaf_bytes
        ):
            self._split_leaf(nodes, indexes, leaf, entry)
            nodes, indexes, leaf = self._descend(entry)
        self._store.toggle(nodes, indexes, leaf, entry, 1)

    def fill(self, entries: Sequence[bytes]) -> None:
        """Build a new tree from sorted entries."""
        leaves: list[Leaf] = []
        separators: list[bytes] = []
        chunk: list[bytes] = []
        size = 0
        most = max(THRESHOLDS.leaf_entries * 3 // 4, 1)
        for entry in entries:
            if len(chunk) >= most or (len(chunk) >= _FEW and size + len(entry) > THRESHOLDS.leaf_bytes):
                leaves.append(self._store.new_leaf(chunk))
                separators.append(separator(chunk[-1], entry))
                chunk, size = [], 0
            chunk.append(entry)
            size += len(entry)
        leaves.append(self._store.new_leaf(chunk))
        if len(leaves) == 1:
            self._root = leaves[0]
            return
        nodes = self._parents(1, leaves, [len(leaf.entries or ()) for leaf in leaves], separators)
        while len(nodes) > 1:
            separators = [boundary for _, boundary in nodes[1:]]
            inner = [node for node, _ in nodes]
            nodes = self._parents(inner[0].level + 1, inner, [sum(node.counts) for node in inner], separators)
        self._root = nodes[0][0]

    def _parents(
        self, level: int, children: Sequence[Node], counts: list[int], separators: list[bytes]
    ) -> list[tuple[Inner, bytes]]:
        """Build the inner nodes above `children`. Returns each with the separator before it."""
        most = max(self._children_limit(level) * 3 // 4, 2)
        nodes = []
        for start in range(0, len(children), most):
            node = Inner(self._store.new_id(), level)
            node.children = list(children[start : start + most])
            node.separators = separators[start : start + most - 1]
            node.counts = counts[start : start + most]
            self._store.reshape(node)
            nodes.append((node, separators[start - 1] if start else b""))
        return nodes

    def cut(self, start: int, stop: int) -> list[bytes]:
        """Remove and return the entries from rank `start` to `stop`, which is excluded."""
        if stop - start <= _FEW:
            entries = self.slice(start, stop)
            self.change([], entries)
            return entries
        return self._cut(start, stop, None)

    def cut_off(self, start: int, stop: int) -> tuple[list[bytes], list[Node]]:
        """Like `cut`, but a node that is completely in the range is neither read nor deleted. Returns the entries of
        the other leaves, and these nodes. The records of such a leaf lack its `toggled` entries."""
        self._store.write(self._root)
        nodes: list[Node] = []
        return self._cut(start, stop, nodes), nodes

    def _cut(self, start: int, stop: int, cut_off: list[Node] | None) -> list[bytes]:
        removed: list[bytes] = []
        root = self._root
        if isinstance(root, Leaf):
            self._cut_leaf(root, start, stop, removed)
            return removed
        if self._cut_inner(root, start, stop, removed, cut_off):
            self._root = self._store.new_leaf([])
            return removed
        self._lower_root()
        for rank in (start - 1, start):
            self._merge_around(rank)
        return removed

    # splitting nodes

    def _children_limit(self, level: int) -> int:
        return THRESHOLDS.lower_children if level == 1 else THRESHOLDS.upper_children

    def _split_leaf(self, nodes: list[Inner], indexes: list[int], leaf: Leaf, entry: bytes) -> None:
        """Split a leaf to make room for `entry`. Leaves stay full if entries are added in sorted or reverse order."""
        entries = self._store.entries(leaf)
        if entry > entries[-1] and all(at == len(node.counts) - 1 for node, at in zip(nodes, indexes, strict=True)):
            self._add_child(nodes, indexes, leaf, self._store.new_leaf([]), separator(entries[-1], entry), after=True)
        elif entry < entries[0] and not any(indexes):
            self._add_child(nodes, indexes, leaf, self._store.new_leaf([]), separator(entry, entries[0]), after=False)
        else:
            half = len(entries) // 2
            upper = entries[half:]
            other = self._store.new_leaf(upper)
            del entries[half:]
            leaf.size_bytes -= other.size_bytes
            leaf.rewritten = True
            self._add_child(nodes, indexes, leaf, other, separator(entries[-1], upper[0]), after=True)

    def _add_child(
        self,
        nodes: list[Inner],
        indexes: list[int],
        child: Node,
        other: Node,
        boundary: bytes,
        *,
        after: bool,
    ) -> None:
        """Insert `other`, with entries that were in `child`, next to it. `nodes` and `indexes` lead to `child`."""
        moved = weight(other)
        if not nodes:
            level = child.level + 1 if isinstance(child, Inner) else 1
            root = Inner(self._store.new_id(), level)
            root.children = [child, other] if after else [other, child]
            root.separators = [boundary]
            root.counts = [weight(node) for node in root.children]
            self._root = root
            self._store.reshape(root)
            return
        parent, at = nodes[-1], indexes[-1]
        index = at + 1 if after else at
        parent.children.insert(index, other)
        parent.separators.insert(at, boundary)
        parent.counts[at] -= moved
        parent.counts.insert(index, moved)
        if len(parent.children) > self._children_limit(parent.level):
            self._split_inner(nodes, indexes, last=index == len(parent.children) - 1)
        else:
            self._store.reshape(parent)

    def _split_inner(self, nodes: list[Inner], indexes: list[int], *, last: bool) -> None:
        node = nodes[-1]
        half = len(node.children) - 1 if last else len(node.children) // 2
        other = Inner(self._store.new_id(), node.level)
        other.children = node.children[half:]
        other.counts = node.counts[half:]
        other.separators = node.separators[half:]
        boundary = node.separators[half - 1]
        del node.children[half:], node.counts[half:], node.separators[half - 1 :]
        self._store.reshape(node)
        self._store.reshape(other)
        self._add_child(nodes[:-1], indexes[:-1], node, other, boundary, after=True)

    # merging nodes

    def _remove(self, nodes: list[Inner], indexes: list[int], leaf: Leaf, entry: bytes) -> None:
        """Remove an entry from a leaf that may become too small."""
        self._store.toggle(nodes, indexes, leaf, entry, -1)
        if nodes and nodes[-1].counts[indexes[-1]] < THRESHOLDS.leaf_entries // 4:
            if self._store.entries(leaf):
                self._merge_leaf(nodes, indexes)
            else:
                self._drop_child(nodes, indexes, leaf)

    def _drop_child(self, nodes: list[Inner], indexes: list[int], child: Node) -> None:
        """Remove a node without entries from its parent. If it was the last one, the tree is empty."""
        self._store.free(child)
        parent, at = nodes[-1], indexes[-1]
        _remove_children(parent, at, at + 1)
        if not parent.children:
            if len(nodes) > 1:
                self._drop_child(nodes[:-1], indexes[:-1], parent)
                return
            self._store.free(parent)
            self._root = self._store.new_leaf([])
            return
        self._store.reshape(parent)
        self._shrunk(nodes, indexes)

    def _merge_leaf(self, nodes: list[Inner], indexes: list[int]) -> bool:
        """Merge the leaf at the end of the path with a neighbour if the result is at most three quarters full."""
        parent, at = nodes[-1], indexes[-1]
        for left in (at, at - 1):
            if left < 0 or left + 1 >= len(parent.children):
                continue
            if parent.counts[left] + parent.counts[left + 1] > THRESHOLDS.leaf_entries * 3 // 4:
                continue
            left_leaf, right_leaf = parent.children[left], parent.children[left + 1]
            assert isinstance(left_leaf, Leaf)
            assert isinstance(right_leaf, Leaf)
            entries = self._store.entries(left_leaf)
            more = self._store.entries(right_leaf)
            if left_leaf.size_bytes + right_leaf.size_bytes > THRESHOLDS.leaf_bytes:
                continue
            entries += more
            left_leaf.entries = entries  # reading the other leaf may have paused a script, and unloaded this one
            left_leaf.size_bytes += right_leaf.size_bytes
            left_leaf.rewritten = True
            self._store.free(right_leaf)
            self._joined(nodes, indexes, left)
            return True
        return False

    def _joined(self, nodes: list[Inner], indexes: list[int], left: int) -> None:
        """Child `left + 1` of the last node was merged into child `left`: remove it."""
        parent = nodes[-1]
        parent.counts[left] += parent.counts[left + 1]
        del parent.children[left + 1], parent.counts[left + 1], parent.separators[left]
        self._store.reshape(parent)
        self._shrunk(nodes, indexes)

    def _shrunk(self, nodes: list[Inner], indexes: list[int]) -> None:
        """The last node of the path lost a child: merge it with a neighbour if both are small, or lower the root."""
        if len(nodes) == 1:
            self._lower_root()
            return
        node, parent, at = nodes[-1], nodes[-2], indexes[-2]
        limit = self._children_limit(node.level)
        if len(node.children) > limit // 4:
            return
        for left in (at, at - 1):
            if left < 0 or left + 1 >= len(parent.children):
                continue
            left_node, right_node = parent.children[left], parent.children[left + 1]
            assert isinstance(left_node, Inner)
            assert isinstance(right_node, Inner)
            for sibling in (left_node, right_node):
                if not sibling.children:
                    self._store.load_inner(sibling)
            if len(left_node.children) + len(right_node.children) > limit * 3 // 4:
                continue
            left_node.separators += [parent.separators[left], *right_node.separators]
            left_node.children += right_node.children
            left_node.counts += right_node.counts
            self._store.reshape(left_node)
            self._store.free(right_node)
            self._joined(nodes[:-1], indexes[:-1], left)
            return

    def _lower_root(self) -> None:
        root = self._root
        while isinstance(root, Inner) and len(root.children) == 1:
            self._store.free(root)
            root = root.children[0]
            if isinstance(root, Inner) and not root.children:
                self._store.load_inner(root)
        self._root = root

    # removing ranges

    def _cut_leaf(self, leaf: Leaf, start: int, stop: int, removed: list[bytes]) -> None:
        entries = self._store.entries(leaf)
        gone = entries[start:stop]
        removed += gone
        del entries[start:stop]
        leaf.size_bytes -= sum(map(len, gone))
        leaf.rewritten = True

    def _cut_inner(self, node: Inner, start: int, stop: int, removed: list[bytes], cut_off: list[Node] | None) -> bool:
        """Remove a range below `node`. Returns whether the node became empty and was deleted."""
        if not node.children:
            self._store.load_inner(node)
        first, before = child_at(node, start)
        empty: list[int] = []
        at = first
        while at < len(node.children) and before < stop:
            count = node.counts[at]
            low, high = max(start - before, 0), min(stop - before, count)
            child = node.children[at]
            if cut_off is not None and high - low == count:
                cut_off.append(child)
                empty.append(at)
            elif isinstance(child, Leaf):
                if high - low == count:
                    removed += self._store.entries(child)
                    self._store.free(child)
                    empty.append(at)
                else:
                    self._cut_leaf(child, low, high, removed)
            elif self._cut_inner(child, low, high, removed, cut_off):
                empty.append(at)
            node.counts[at] = count - (high - low)
            before += count
            at += 1
        if len(empty) == len(node.children):
            self._store.free(node)
            return True
        if empty:
            _remove_children(node, empty[0], empty[-1] + 1)
        self._store.reshape(node)
        return False

    def _merge_around(self, rank: int) -> None:
        """After the removal of a range, merge small nodes around this rank."""
        root = self._root
        if not isinstance(root, Inner) or not 0 <= rank < sum(root.counts):
            return
        nodes, indexes, leaf = self._descend(self.slice(rank, rank + 1)[0])
        if len(self._store.entries(leaf)) >= THRESHOLDS.leaf_entries // 4 or not self._merge_leaf(nodes, indexes):
            self._shrunk(nodes, indexes)


def child_at(node: Inner, rank: int) -> tuple[int, int]:
    """Find the child with the entry of this rank. Returns (index of the child, number of entries before it)."""
    if rank == 0:
        return 0, 0
    ends = list(accumulate(node.counts))
    at = bisect_right(ends, rank)
    return at, ends[at - 1] if at else 0


def _end(nodes: list[Inner], indexes: list[int]) -> bytes | None:
    """The separator after the last inner node of this path; None if no node follows it."""
    for level in range(len(nodes) - 2, -1, -1):
        separators = nodes[level].separators
        if indexes[level] < len(separators):
            return separators[indexes[level]]
    return None


def _remove_children(node: Inner, start: int, stop: int) -> None:
    """Remove children and their separators."""
    del node.children[start:stop], node.counts[start:stop]
    if start:
        del node.separators[start - 1 : stop - 1]
    else:
        del node.separators[:stop]
