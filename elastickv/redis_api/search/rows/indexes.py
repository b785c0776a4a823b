"""The leader's copy of the catalog, with which each command updates the indexes of the keys that it has changed."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final

from elastickv.kv.background.steps import limits_of
from elastickv.kv.interruptions import TooLong
from elastickv.kv.keyspace import read_u64, redis_prefix, u64
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR
from elastickv.marks import reached
from elastickv.redis_api.search.rows.catalog import (
    CatalogEntry,
    Index,
    incarnations_of,
    open_index,
    read_catalog,
    write_catalog,
    write_definition,
)
from elastickv.redis_api.search.rows.dictionaries import drop_dictionaries
from elastickv.redis_api.search.rows.layout import HAS_DEADLINES, HEAD, HEAD_FORMAT, MANIFEST, Head, Manifest, prefix_of
from elastickv.redis_api.search.rows.prefixes import Prefixes
from elastickv.redis_api.search.rows.tallies import Tallies
from elastickv.redis_api.search.rows.writing import index_edit, index_key, key_record, max_row_bytes, remove_keys
from elastickv.redis_api.search.schema.definition import Definition
from elastickv.redis_api.search.schema.syntax import as_temporary
from elastickv.redis_api.values.collections import incarnation_of
from elastickv.redis_api.values.database import Database, Databases
from elastickv.redis_api.values.indexing import Indexing
from elastickv.redis_api.values.records import HASH_END
from elastickv.thresholds import THRESHOLDS

MAX_ATOMIC_DROP: Final = 4096
"""FT.DROPINDEX with DD deletes more documents than this in steps (`upkeep.dropping`)."""
DEFAULT_ERASE_DELAY: Final = 60
_MAX_REMOVAL_BYTES: Final = 1024
"""The row of a deleted key and the deletions of its other records take no more space in a log entry."""
_MAX_GROWTH: Final = 4
"""A field of a row is at most this many times as large as its document: `1,` in JSON becomes eight bytes."""


def _nothing(prefix: bytes) -> None:
    pass


class Indexes(Indexing):
    def __init__(self, databases: Databases) -> None:
        super().__init__()
        self._databases = databases
        self._view = databases.view
        self.by_prefix: dict[bytes, Index] = {}
        self.dropped: dict[bytes, Index] = {}
        """The indexes whose documents are being deleted, by their prefixes."""
        self._by_generation: dict[int, Prefixes] = {}
        self._of_all = Prefixes([])
        self._with_limits_of_work: set[bytes] = set()
        self.parts = 0
        """The sum of `Definition.parts`."""
        self.on_work: Callable[[bytes], None] = _nothing
        """Called with the prefix of an index that may have something to seal, merge or backfill, or is gone."""
        self.tallies = Tallies(databases)
        self.max_atomic_drop = MAX_ATOMIC_DROP
        self.unreclaimable: Callable[[], Collection[bytes]] = tuple
        """Returns the prefixes of the indexes that cannot be sealed or merged now."""
        self.building_bytes = 0
        """What has been written of the incomplete segments."""
        self.used: set[bytes] = set()
        """The prefixes of the TEMPORARY indexes that were used since `upkeep.temporary` has last looked."""
        self.erase_delay = DEFAULT_ERASE_DELAY
        """The setting search-erase-delay, in seconds."""
        databases.indexing = self

    @property
    def all(self) -> list[Index]:
        return list(self.by_prefix.values())

    def reload(self) -> None:
        """Read the catalog again, because writes were dropped, or the leader has changed."""
        view = self._view
        self._databases.unindexed.clear()
        listings = read_catalog(view).listings if view.writable else []
        known, present = {index.listing for index in self.all}, {listing.incarnation for listing in listings}
        self._follow(
            [open_index(view, listing) for listing in listings if listing not in known],
            [index.listing for index in self.all if index.listing.incarnation not in present],
        )
        for prefix in self.by_prefix:
            self.tallies.forget(prefix)
            self.note_change(prefix)
            self.on_work(prefix)

    def _follow(self, stored: list[Index], dropped: list[CatalogEntry]) -> None:
        """Apply a change of the catalog to this copy. The other indexes cost no time."""
        listings = [*[index.listing for index in stored], *dropped]
        for listing in listings:
            if (former := self.by_prefix.get(prefix_of(listing.incarnation))) is not None:
                self._remove(former)
        for listing in dropped:
            del self.by_prefix[prefix_of(listing.incarnation)]
        for index in stored:
            self._add(index)
        generations = {listing.generation for listing in listings}
        for generation in generations:
            if few := self._by_generation[generation].few:
                self.prefixes[generation] = few
            else:
                del self.prefixes[generation], self._by_generation[generation]
        for database in self._databases.numbered:
            if database.generation in generations:
                database.use_indexed_prefixes()
        for listing in listings:
            self.on_work(prefix_of(listing.incarnation))

    def _add(self, index: Index) -> None:
        self.by_prefix[index.prefix] = index
        self._by_generation.setdefault(index.listing.generation, Prefixes([])).add(index)
        self._of_all.add(index)
        self.parts += index.definition.parts
        self.note_change(index.prefix)
        if index.is_dropped:
            self.dropped[index.prefix] = index
        if index.definition.has_limits_of_work:
            self._with_limits_of_work.add(index.prefix)
        if index.definition.max_idle_seconds:
            self.used.add(index.prefix)  # a new leader does not know when the index was last searched

    def _remove(self, index: Index) -> None:
        """This leaves `by_prefix` to the caller, so that a changed index keeps its place."""
        self._by_generation[index.listing.generation].remove(index)
        self._of_all.remove(index)
        self.parts -= index.definition.parts
        self.tallies.forget(index.prefix)
        self.dropped.pop(index.prefix, None)
        self._with_limits_of_work.discard(index.prefix)

    # settings

    def restart_idle_times(self) -> None:
        self.used.update([index.prefix for index in self.all if index.definition.max_idle_seconds])

    def set_erase_delay(self, seconds: int) -> None:
        if seconds != self.erase_delay:
            self.erase_delay = seconds
            for prefix in self.by_prefix:
                self.on_work(prefix)

    # changes of keys

    def before_write(self, db: Database, keys: list[bytes], argument_bytes: int) -> None:
        fields, most_fields, sharers, has_limits_of_work = 0, 0, 0, False
        for key in keys:  # they may be in any database
            for index in self._of_all.covering(key):
                fields += len(index.definition.fields)
                most_fields = max(most_fields, len(index.definition.fields))
                sharers += 1
                has_limits_of_work = has_limits_of_work or index.prefix in self._with_limits_of_work
        if not fields:
            return
        if self._view.reserve_is_low or has_limits_of_work:
            raise TooLong  # only a job can be undone if its row is refused
        if self._view.cold.is_active:  # the records that a row needs may be on the disk
            if any(db.may_be_indexed(key, 0) for key in keys):
                return  # `cold_keys` first fetches the keys, and then makes the write a job
            raise TooLong
        size = argument_bytes
        for key in keys:
            raw = self._view.get(db.physical(key))
            if raw is not None:
                size += len(raw) if incarnation_of(raw) is None else self._view.most_bytes
        may_be_oversized = size * most_fields * _MAX_GROWTH > max_row_bytes(self._view, sharers)
        if may_be_oversized or size * fields * _MAX_GROWTH > self._view.most_bytes // BATCH_SIZE_DIVISOR:
            reached("a write becomes a job because of its rows")
            raise TooLong

    def update(self) -> None:
        unindexed = self._databases.unindexed
        changed = list(unindexed.items())
        unindexed.clear()
        edited, self._databases.edited = self._databases.edited, None
        may_refuse = self._databases.in_job and limits_of(self._view) is None  # see `before_write`
        for physical, db in changed:
            covering = self.covering(db, physical)
            for index in covering:
                if index.definition.max_idle_seconds:
                    self.used.add(index.prefix)
                if edited is not None and index_edit(db, index, physical, edited):
                    continue
                self.tallies.changed[index.prefix] = None
                if index_key(db, index, physical, len(covering), False, may_refuse):
                    self.on_work(index.prefix)

    def removed_together(self) -> int:
        rows = min(THRESHOLDS.removed_rows, self._view.most_bytes // BATCH_SIZE_DIVISOR // _MAX_REMOVAL_BYTES)
        return rows // max(1, len(self.by_prefix))

    def update_removed(self) -> None:
        unindexed = self._databases.unindexed
        keys_by_index: dict[bytes, list[bytes]] = {}
        for physical, db in unindexed.items():
            for index in self.covering(db, physical):
                keys_by_index.setdefault(index.prefix, []).append(physical)
        for prefix, keys in keys_by_index.items():
            index = self.by_prefix[prefix]
            if index.definition.max_idle_seconds:
                self.used.add(prefix)
            self.tallies.changed[prefix] = None
            if remove_keys(unindexed[keys[0]], index, keys):
                self.on_work(prefix)
        unindexed.clear()

    def rehearse_update(self, db: Database, physical: bytes) -> None:
        covering = self.covering(db, physical)
        for index in covering:
            index_key(db, index, physical, len(covering))

    def with_records(self, physical: bytes) -> list[bytes]:
        keys = [physical]
        for index in self._of_all.covering(physical[HASH_END:]):
            if physical.startswith(redis_prefix(index.listing.generation)):
                keys.append(key_record(index, physical))
                keys += [index.prefix + name for name in (HEAD, MANIFEST, HAS_DEADLINES)]
        return keys

    def covering(self, db: Database, physical: bytes) -> list[Index]:
        return self._by_generation[db.generation].covering(physical[HASH_END:])

    def reclaimable_bytes(self) -> int:
        size = self.building_bytes + self.tallies.garbage_bytes
        for prefix in self.unreclaimable():
            tally = self.tallies.by_prefix.get(prefix)
            size -= 0 if tally is None else tally.garbage_bytes
        return size

    def note_change(self, prefix: bytes) -> None:
        """The head or the manifest of an index has changed, and not by a row."""
        if prefix in self.by_prefix:
            self.tallies.changed[prefix] = None

    # changes of the catalog

    def create(self, db: Database, name: bytes, definition: Definition) -> Index:
        """Create an empty index. The caller begins the backfill."""
        view, incarnation = self._view, read_u64(self._databases.new_incarnation())
        listing = CatalogEntry(db.generation, name, incarnation, write_definition(view, incarnation, definition))
        view.put(prefix_of(incarnation) + HEAD, HEAD_FORMAT.pack(*Head()))
        Manifest().store(view, prefix_of(incarnation))
        self._change([listing], [])
        return self.by_prefix[prefix_of(incarnation)]

    def redefine(self, listing: CatalogEntry, definition: Definition) -> Index:
        changed = listing._replace(digest=write_definition(self._view, listing.incarnation, definition))
        self.replace(listing, changed)
        return self.by_prefix[prefix_of(listing.incarnation)]

    def replace(self, listing: CatalogEntry, changed: CatalogEntry) -> None:
        assert changed.incarnation == listing.incarnation
        self._change([changed], [])

    def drop_in_steps(self, index: Index) -> bool:
        """Take the names of an index, and leave its documents to `upkeep.dropping`. Return False if that is impossible.

        The index becomes TEMPORARY, because that belongs to the stored form of a dropped index."""
        definition = as_temporary(index.definition)
        if definition is None:
            return False
        listing = index.listing
        digest = write_definition(self._view, listing.incarnation, definition)
        self.replace(listing, listing._replace(name=b"", aliases=(), digest=digest))
        return True

    def drop(self, listings: list[CatalogEntry]) -> None:
        for listing in listings:
            for incarnation in incarnations_of(self._view, listing):
                self._databases.clearing.drop(u64(incarnation))
        self._change([], listings)

    def drop_generation(self, generation: int) -> None:
        drop_dictionaries(self._databases, generation)
        if generation in self.prefixes:
            self.drop(read_catalog(self._view).of_generation(generation))

    def _change(self, stored: list[CatalogEntry], dropped: list[CatalogEntry]) -> None:
        view = self._view
        opened = [open_index(view, listing) for listing in stored]
        write_catalog(view, read_catalog(view).changed(stored, dropped))
        self._databases.unindexed.clear()
        self._follow(opened, dropped)
