"""What the leader knows about the size of each index, without reading all indexes for each decision."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from elastickv.kv.views.view import View
from elastickv.redis_api.search.rows.layout import HEAD, MANIFEST, Head, Manifest, read_head, read_manifest
from elastickv.redis_api.values.database import Databases


class Tally(NamedTuple):
    head: Head
    manifest: Manifest
    garbage_bytes: int
    """The size of deleted and replaced documents. For unsealed rows, the size is an estimate."""

    @property
    def unsealed_rows(self) -> int:
        return self.manifest.unsealed_rows(self.head)

    @property
    def unsealed_bytes(self) -> int:
        return self.manifest.unsealed_bytes(self.head)


def size_records(prefixes: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the keys of the heads and the manifests of these indexes."""
    return (prefix + name for prefix in prefixes for name in (HEAD, MANIFEST))


def _tally(view: View, prefix: bytes) -> Tally:
    head, manifest = read_head(view, prefix), read_manifest(view, prefix)
    garbage = live = 0
    stored = unsealed = manifest.unsealed_rows(head)
    for entry in manifest.segments:
        garbage += entry.garbage_bytes
        live += entry.live
        stored += entry.size
    if unsealed:
        # A removal counts twice, as a row and as the document that it removes. Sealing corrects this.
        garbage += manifest.size_bytes(head) * (live + unsealed - head.documents) // stored
    return Tally(head, manifest, garbage)


class Tallies:
    def __init__(self, databases: Databases) -> None:
        self._databases = databases
        self._by_prefix: dict[bytes, Tally] = {}
        self._garbage_bytes = 0
        self._with_blocks: dict[bytes, Manifest] = {}
        self.changed: dict[bytes, None] = {}
        """The prefixes of the indexes that must be read again."""

    def forget(self, prefix: bytes) -> None:
        self.changed.pop(prefix, None)
        self._with_blocks.pop(prefix, None)
        if (former := self._by_prefix.pop(prefix, None)) is not None:
            self._garbage_bytes -= former.garbage_bytes

    @property
    def by_prefix(self) -> dict[bytes, Tally]:
        """The tally of each index, without the writes of a running job, which only that job can read."""
        if self.changed and not self._databases.in_job:
            self._databases.view.peek(self._read_changed)
        return self._by_prefix

    @property
    def garbage_bytes(self) -> int:
        return self._garbage_bytes if self.by_prefix else 0

    @property
    def with_blocks(self) -> dict[bytes, Manifest]:
        """The manifests of the indexes that have closed blocks."""
        return self._with_blocks if self.by_prefix else {}

    def read_ahead(self, prefix: bytes) -> bool:
        """Within an attempt, read the heads and the manifests that work on this index needs, if they may be cold."""
        view = self._databases.view
        if view.cold.is_active:
            keys = list(size_records([prefix, *self.changed]))
            view.expect(keys)
            view.peek(lambda _: [view.get(key) for key in keys])
        return True

    def _read_changed(self, view: View) -> None:
        view.expect(size_records(list(self.changed)))
        for prefix in self.changed:
            tally, former = _tally(view, prefix), self._by_prefix.get(prefix)
            self._by_prefix[prefix] = tally
            self._garbage_bytes += tally.garbage_bytes - (0 if former is None else former.garbage_bytes)
            if tally.manifest.blocks:
                self._with_blocks[prefix] = tally.manifest
            else:
                self._with_blocks.pop(prefix, None)
        self.changed.clear()
