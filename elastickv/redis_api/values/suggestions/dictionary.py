"""A stored dictionary of suggestions: a B+ tree in the order of their sort keys.

    header   SPLIT <incarnation:8> <suggestions:8> <ID of the root:8> <last ID:8> <bytes of the records:8>
    node     E <incarnation:8> n <ID:8>        ->  see `nodes`
    payload  E <incarnation:8> p <suggestion>  ->  the payload

A change writes one leaf, and only those ancestors in which a first key or a frontier changes. Empty nodes are removed,
but small nodes are not merged.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from itertools import pairwise
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import u64
from elastickv.redis_api.values.collections import SPLIT, SPLIT_FIELDS, elements, folded
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import RECORD_OVERHEAD
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.suggestions.entries import AFTER_ALL, FIRST_CHARACTER, rounded, text_of
from elastickv.redis_api.values.suggestions.nodes import Node, decode, is_leaf_without
from elastickv.thresholds import THRESHOLDS

_HEADER: Final = Struct(f">{SPLIT_FIELDS}QQQ")
_NO_NODE: Final = 0
_STEPS_PER_NODE: Final = 8
_MAX_RECENT: Final = 256
_RANKING_BYTES: Final = 16
"""What the cache of decoded records counts for the rankings of one entry."""

Path = list[tuple[int, Node, int]]
"""The nodes from the root to a leaf, each with its ID and a position in it."""


class Dictionary:
    """A dictionary during one command. Nodes and payloads are written at once, and the header by `save`."""

    def __init__(self, db: Database, record: Record | None) -> None:
        self._db, self._record = db, record
        self.view = db.view
        self.count = self.size_bytes = 0
        self.root = self._last_id = _NO_NODE
        if record is None:
            self._incarnation = db.databases.new_incarnation()
        else:
            header = _HEADER.unpack_from(record.raw, record.start)
            _, self._incarnation, self.count, self.root, self._last_id, self.size_bytes = header
        self._node_prefix = elements(self._incarnation) + b"n"
        self._recent: dict[int, Node] = {}
        """Nodes that this command has read. A fuzzy search descends through the same nodes many times."""

    # reading

    def node(self, id: int) -> Node:
        node = self._recent.get(id)
        if node is None:
            physical = self._node_prefix + u64(id)
            node = self._decoded(id, physical, self.view.get(physical))
        return node

    def _decoded(self, id: int, physical: bytes, raw: bytes | None) -> Node:
        assert raw is not None, "every node that the tree refers to is stored"
        cache = self._db.databases.decoded
        node: Node | None = cache.known(physical, raw)
        if node is None:
            node = decode(raw)
            cache.put(physical, raw, node, _RANKING_BYTES * len(node.keys))
            self.view.count(_STEPS_PER_NODE)
        if len(self._recent) == _MAX_RECENT:
            self._recent.clear()
        self._recent[id] = node
        return node

    def payload(self, text: bytes) -> bytes | None:
        return self.view.get(self._payload_key(text))

    def expect_payloads(self, texts: Iterable[bytes]) -> None:
        """Have these payloads fetched together, if one of them needs the disk."""
        self.view.expect(map(self._payload_key, texts))

    def entries(self, id: int) -> Iterator[tuple[str, float]]:
        """Yield the sort keys and scores of a subtree, in order."""
        node = self.node(id)
        if node.is_leaf:
            yield from zip(node.keys, node.values, strict=True)
        else:
            for child, _ in node.values:
                yield from self.entries(child)

    def subtree_with(self, prefix: str) -> int | None:
        """Return the ID of a low node whose subtree has all sort keys with this prefix, or None if there are none."""
        self.view.count(1)
        id, node = self.root, self.node(self.root)
        while True:
            keys = node.keys
            position = bisect_left(keys, prefix)
            if position < len(keys) and keys[position].startswith(prefix):
                return id
            if node.is_leaf or not position:
                return None
            id = node.values[position - 1][0]
            child = self._recent.get(id)
            if child is None:
                physical = self._node_prefix + u64(id)
                raw = self.view.get(physical)
                if raw is not None and is_leaf_without(raw, prefix):
                    return None
                child = self._decoded(id, physical, raw)
            node = child

    def characters_after(self, head: str) -> set[str]:
        """Return each character that follows `head` in a suggestion, and perhaps a few others.

        A child between the first keys "ab…" and "ad…" can only add "c" for the head "a", so the child is not read."""
        found: set[int] = set()
        length, unread = len(head), [(self.root, ord(AFTER_ALL))]  # each ID with the highest code point below it
        while unread:
            id, highest = unread.pop()
            node = self.node(id)
            self.view.count(1)
            start, end = bisect_left(node.keys, head + FIRST_CHARACTER), bisect_left(node.keys, head + AFTER_ALL)
            codes = [ord(key[length]) for key in node.keys[start:end]]
            found.update(codes)
            if node.is_leaf:
                continue
            for position, (low, high) in enumerate(pairwise([0, *codes, highest]), start - 1):
                if high - low > 1 and position >= 0:
                    if high - low - 1 <= THRESHOLDS.guessed_characters:
                        found.update(range(low + 1, high))
                    else:
                        unread.append((node.values[position][0], high))
        return set(map(chr, found))

    def _path(self, key: str) -> Path:
        """Return the path to the place where the key is, or would be inserted."""
        path, id = [], self.root
        node = Node(True, [], []) if id == _NO_NODE else self.node(id)
        while not node.is_leaf:
            position = bisect_right(node.keys, key, 1) - 1
            path.append((id, node, position))
            id = node.values[position][0]
            node = self.node(id)
        return [*path, (id, node, bisect_left(node.keys, key))]

    def _payload_key(self, text: bytes) -> bytes:
        return elements(self._incarnation) + b"p" + folded(text)

    # writing

    def add(self, key: str, score: float, *, increment: bool) -> None:
        """If the score becomes too large, raises RedisError and changes nothing."""
        path = self._path(key)
        id, leaf, position = path.pop()
        exists = leaf.keys[position : position + 1] == [key]
        if exists and increment:
            score = rounded(leaf.values[position] + score)
        self.count += not exists
        self._replace(path, id, leaf.spliced(position, position + exists, [key], [score]))

    def remove(self, key: str) -> bool:
        path = self._path(key)
        id, leaf, position = path.pop()
        if leaf.keys[position : position + 1] != [key]:
            return False
        self.count -= 1
        self._replace(path, id, leaf.spliced(position, position + 1, [], []))
        self.set_payload(text_of(key), b"")
        return True

    def set_payload(self, text: bytes, payload: bytes) -> None:
        """An empty payload removes the payload."""
        self._write(self._payload_key(text), payload)

    def fill(self, level: Node) -> None:
        """Build the tree from the entries of one level, which may be far too many for one node."""
        width = THRESHOLDS.suggestion_entries
        while level.is_leaf or len(level.keys) > 1:
            above = Node(False, [], [])
            for start in range(0, len(level.keys), width):
                written = self._write_node(_NO_NODE, level.part(start, start + width))
                above.keys += written.keys
                above.values += written.values
            level = above
        self.root = level.values[0][0] if level.keys else _NO_NODE

    def save(self, key: bytes, deadline: int = 0) -> None:
        """Write the header, or delete an empty dictionary. `deadline` is for a new dictionary."""
        header = _HEADER.pack(SPLIT, self._incarnation, self.count, self.root, self._last_id, self.size_bytes)
        if self._record is None:
            self._db.store(key, RecordType.SUGGESTIONS, header, deadline)
        elif self.count:
            self._db.rewrite(self._record, header)
        else:
            self._db.remove(self._record)

    def _replace(self, ancestors: Path, id: int, node: Node) -> None:
        written = self._write_node(id, node)
        for parent_id, parent, position in reversed(ancestors):
            if written.keys == [parent.keys[position]] and written.values == [parent.values[position]]:
                return
            written = self._write_node(parent_id, parent.spliced(position, position + 1, written.keys, written.values))
        self.fill(written)

    def _write_node(self, id: int, node: Node) -> Node:
        """Write, split or delete a node. Returns the entries that its parent must have in its place."""
        self._recent.pop(id, None)
        parts = node.split()
        if not parts:
            self._write(self._node_prefix + u64(id), b"")
        values = []
        for part in parts:
            if id == _NO_NODE:
                id = self._last_id = self._last_id + 1
            self._write(self._node_prefix + u64(id), part.encoded())
            self.view.count(_STEPS_PER_NODE)
            values.append([id, part.frontier()])
            id = _NO_NODE
        return Node(False, [part.keys[0] for part in parts], values)

    def _write(self, physical: bytes, value: bytes) -> None:
        """An empty value deletes the record."""
        old = self.view.get(physical)
        if value:
            self.view.put(physical, value)
        elif old:
            self.view.delete(physical)
        self.size_bytes += _size(physical, value) - _size(physical, old)


def _size(physical: bytes, value: bytes | None) -> int:
    return len(physical) + len(value) + RECORD_OVERHEAD if value else 0
