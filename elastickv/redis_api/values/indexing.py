"""What the databases need from search indexes, which are in a package above them (`search.rows.indexes`)."""

from __future__ import annotations

from typing import Any, Final

from mypy_extensions import mypyc_attr

ONLY_DEADLINE: Final = object()
"""For `Database.note_edit`: nothing but the deadline of the key has changed."""


@mypyc_attr(allow_interpreted_subclasses=True)
class Indexing:
    """The hooks of search indexes. This base class has no indexes, which suits the read-only databases of a
    fixed view."""

    def __init__(self) -> None:
        self.prefixes: dict[int, tuple[bytes, ...]] = {}
        """The `Database.indexed_prefixes` of each generation that has an index."""
        self.max_sealed_bytes = 0
        """The limit that maxmemory sets for a block of rows, and for blocks that are sealed together; 0 for none."""
        self.building_bytes = 0
        """What has been written of the incomplete segments."""

    def before_write(self, db: Any, keys: list[bytes], argument_bytes: int) -> None:
        """Raise TooLong if `update` may take long after a write of these keys in this `Database`, so that the write
        must be a job."""

    def update(self) -> None:
        """Index the keys in `Databases.unindexed`. Whoever changes keys calls this before anything else is executed."""

    def removed_together(self) -> int:
        """How many keys may wait for `update_removed`, so that their rows take little time and space."""
        return 0

    def update_removed(self) -> None:
        """Like `update`, but faster, if all keys in `Databases.unindexed` are deleted."""

    def rehearse_update(self, db: Any, physical: bytes) -> None:
        """Read what `update` will read for this key. This changes only records, and the caller undoes that."""

    def with_records(self, physical: bytes) -> list[bytes]:
        """Return this physical key, and the keys of the records that `update` reads after a change of it."""
        return [physical]

    def drop_generation(self, generation: int) -> None:
        """Drop the indexes and the spelling dictionaries of a database that is flushed."""

    def reclaimable_bytes(self) -> int:
        """The bytes of indexes that sealing and merging can free, so that no key needs to be evicted for them."""
        return 0
