"""The records that hold the parts of one document, under its incarnation (`collections`).

Changes stay here until `write`. So a command that is refused halfway, or that starts again as a job, has changed
nothing.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import orjson

from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.redis_api.values.collections import elements
from elastickv.redis_api.values.json.text import from_stored
from elastickv.thresholds import THRESHOLDS

RECORD_BYTES: Final = 64
"""The maximum size of a record in a log entry, without its value."""
FETCHED_RUNS: Final = 64
"""So many runs of an array or object are fetched together."""
BYTES_PER_STEP: Final = 128
"""Parsing or encoding this many bytes of JSON counts as one step (`View.count`)."""


class Parts:
    def __init__(
        self, view: View, incarnation: bytes = b"", records: int = 0, size_bytes: int = 0, next_id: int = 0
    ) -> None:
        """The incarnation is empty if no part has been written yet."""
        self.view = view
        self.incarnation = incarnation
        self.records = records
        self.size_bytes = size_bytes
        self.next_id = next_id
        self.changed_bytes = 0
        """The number of bytes that `write` is going to add to the log entry."""
        self.must_fit = True
        """Whether the changes must fit into a log entry."""
        self._changes: dict[bytes, bytes | None] = {}
        self._sizes: dict[bytes, int] = {}
        """The value sizes of the records that were read or changed; -1 for a record that does not exist."""
        self._decoded: dict[bytes, Any] = {}
        self.steps = 0
        self._edited_key = b""
        self._edited: Any = None

    def work(self, steps: int) -> None:
        """Count work. This interrupts a long command that is executed at once, and lets a job pause."""
        self.steps += steps
        self.view.before_change(self.steps)
        self.view.count(steps)

    def new_id(self) -> int:
        self.next_id += 1
        return self.next_id

    def get(self, key: bytes) -> bytes | None:
        if key in self._changes:
            return self._changes[key]
        if not self.incarnation:
            return None
        self.work(1)
        data = self.view.get(elements(self.incarnation) + key)
        self._sizes[key] = -1 if data is None else len(data)
        return data

    def expect(self, keys: Iterable[bytes]) -> None:
        """Have these records fetched together, if one of them needs the disk."""
        if self.incarnation:
            self.view.expect(map(elements(self.incarnation).__add__, keys))

    def existing(self, key: bytes) -> bytes:
        data = self.get(key)
        assert data is not None, "every reference in a document has its record"
        return data

    def keys_under(self, prefix: bytes) -> list[bytes]:
        """The keys that begin with `prefix`, in order. Some of them may have been deleted."""
        found = {key for key in self._changes if key.startswith(prefix)}
        if self.incarnation:
            document_prefix = elements(self.incarnation)
            for key, _ in self.view.scan(document_prefix + prefix, prefix_end(document_prefix + prefix)):
                self.work(1)
                found.add(key[len(document_prefix) :])
        return sorted(found)

    def put(self, key: bytes, data: bytes | None) -> None:
        """Change a record, or delete it if `data` is None.

        Raises KvError(TOO_LARGE) as soon as the changes do not fit into a log entry.
        """
        if key not in self._sizes:
            self.get(key)
        before, after = self._sizes.get(key, -1), -1 if data is None else len(data)
        growth = max(after, 0) - max(before, 0)
        self.records += int(after >= 0) - int(before >= 0)
        self.size_bytes += growth
        self.changed_bytes += growth if key in self._changes else RECORD_BYTES + max(after, 0)
        self._changes[key], self._sizes[key] = data, after
        self._decoded.pop(key, None)
        if self.must_fit:
            self.view.check_size(self.changed_bytes)
        self.work(1)

    def numbers(self, key: bytes) -> Any:
        """Read a header or a node of a tree, which is a JSON array of numbers."""
        if key not in self._decoded:
            self._remember(key, orjson.loads(self.existing(key)))
        return self._decoded[key]

    def put_numbers(self, key: bytes, numbers: list[Any]) -> None:
        self.put(key, orjson.dumps(numbers))

    def members(self, key: bytes) -> Any:
        """Read a run: a list or dict with some members of an array or object. Call `edit` before changing it."""
        if key == self._edited_key:
            return self._edited
        members = self._decoded.get(key)
        if members is None:
            stored = self.existing(key)
            self.work(len(stored) // BYTES_PER_STEP)
            members = from_stored(stored)
            self._remember(key, members)
        return members

    def edit(self, key: bytes, members: Any) -> None:
        """Let `members` return this object for the run, until the next call. An empty key stands for no run."""
        self._edited_key, self._edited = key, members

    def _remember(self, key: bytes, decoded: Any) -> None:
        if len(self._decoded) >= THRESHOLDS.document_decoded_parts:
            self._decoded.clear()
        self._decoded[key] = decoded

    def write(self) -> None:
        """Put the changes into the view. The incarnation must be set."""
        prefix = elements(self.incarnation)
        for key, data in self._changes.items():
            if data is None:
                self.view.delete(prefix + key)
            else:
                self.view.put(prefix + key, data)
