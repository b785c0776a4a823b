"""The operations that read a counted tree. Those that change it are in `counted_tree`."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from itertools import accumulate

from elastickv.redis_api.values.tree.nodes import Inner, Leaf, Node
from elastickv.redis_api.values.tree.store import NodeStore


class TreeReading:
    """The reading part of `CountedTree`. Ranks begin with 0. Nodes are loaded when they are needed."""

    __slots__ = ("_root", "_store")

    def __init__(self, store: NodeStore, root: Node) -> None:
        self._store = store
        self._root = root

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
        return rank + bisect_left(self._entries(node), bound)

    def slice(self, start: int, stop: int) -> list[bytes]:
        """The entries from rank `start` to `stop`, which is excluded. Both must be within the tree."""
        found: list[bytes] = []
        if start < stop:
            self._collect(self._root, start, stop, found)
        return found

    def _collect(self, node: Node, start: int, stop: int, found: list[bytes]) -> None:
        if isinstance(node, Leaf):
            found += self._entries(node)[start:stop]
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
        return self._entries(node)[0]

    def last(self) -> bytes:
        """The largest entry; the tree must not be empty."""
        node = self._root
        while isinstance(node, Inner):
            if not node.children:
                self._store.load_inner(node)
            node = node.children[-1]
        return self._entries(node)[-1]

    def _entries(self, leaf: Leaf) -> list[bytes]:
        return self._store.entries(leaf)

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


def child_at(node: Inner, rank: int) -> tuple[int, int]:
    """Find the child with the entry of this rank. Returns (index of the child, number of entries before it)."""
    if rank == 0:
        return 0, 0
    ends = list(accumulate(node.counts))
    at = bisect_right(ends, rank)
    return at, ends[at - 1] if at else 0
