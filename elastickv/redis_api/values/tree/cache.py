"""Caches the trees of large sorted sets between commands.

A cached tree is valid only while the header record of its sorted set is the one that was stored with it. Every change
gives the header a new random stamp. Trees are therefore read again after dropped writes and changes of leader.
"""

from __future__ import annotations

from collections import deque
from typing import Final
from weakref import ref

from elastickv.redis_api.values.tree.counted_tree import CountedTree
from elastickv.redis_api.values.tree.nodes import Leaf
from elastickv.thresholds import THRESHOLDS

_ENTRY_BYTES: Final = 64
"""The approximate memory overhead of an entry in bytes."""
_TYPICAL_LEAF: Final = 4096


class TreeCache:
    """Trees by incarnation. If leaves need too much memory, the oldest without unwritten changes are unloaded."""

    __slots__ = ("_leaves", "_size", "_trees", "most_bytes")

    def __init__(self) -> None:
        self._trees: dict[bytes, tuple[bytes, CountedTree]] = {}
        self._leaves: deque[tuple[ref[Leaf], int]] = deque()
        """(leaf, size in bytes), oldest first. The references are weak, so leaves are freed with their tree."""
        self._size = 0
        self.most_bytes = THRESHOLDS.tree_cache_bytes
        """The memory limit for loaded leaves. A node with little memory lowers the limit."""

    def get(self, incarnation: bytes, payload: bytes) -> CountedTree | None:
        """The tree that was put with exactly this payload. Only this method unloads leaves."""
        if self._size > min(self.most_bytes, THRESHOLDS.tree_cache_bytes):
            self._trim()
        entry = self._trees.get(incarnation)
        return entry[1] if entry is not None and entry[0] == payload else None

    def put(self, incarnation: bytes, payload: bytes, tree: CountedTree) -> None:
        """Cache a tree. `payload` is the present header of its sorted set."""
        trees = self._trees
        trees[incarnation] = (payload, tree)
        if len(trees) > THRESHOLDS.cached_trees:
            del trees[next(iter(trees))]

    def forget(self, incarnation: bytes) -> None:
        """Remove a tree that is about to change. `put` then adds it as the newest one."""
        self._trees.pop(incarnation, None)

    def clear(self) -> None:
        self._trees.clear()
        self._leaves.clear()
        self._size = 0

    def loaded(self, leaf: Leaf) -> None:
        """A leaf was loaded: count its memory."""
        entries = leaf.entries or ()
        cost = max(leaf.size_bytes + _ENTRY_BYTES * len(entries), _TYPICAL_LEAF)
        self._leaves.append((ref(leaf), cost))
        self._size += cost

    def _trim(self) -> None:
        leaves = self._leaves
        kept = []
        while self._size > min(self.most_bytes, THRESHOLDS.tree_cache_bytes) and leaves:
            reference, cost = leaves.popleft()
            leaf = reference()
            if leaf is not None and leaf.rewritten:
                kept.append((reference, cost))
                continue
            if leaf is not None:
                leaf.entries = None
            self._size -= cost
        leaves.extend(kept)
