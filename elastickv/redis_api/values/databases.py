"""All numbered databases of a node: the generation that each number refers to, their sizes, and what they share.

A database number refers to a *generation* of keys; one record, the catalog, maps numbers to generations. FLUSHDB gives
a number a new generation and leaves the old one to the purge (`clearing`); SWAPDB exchanges two. A number that is not
in the catalog refers to the generation of the same number, so nodes with different --redisDatabases agree on where
keys are. Key counts are kept in memory, written with each batch that changes them, and read by a new leader.

The serving leader uses this module, and a follower for the commands that it answers itself (`follow`). Everything is
synchronous and goes through the view.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from typing import Final

from elastickv.kv.keyspace import META, SIZE_PREFIX, read_u32, read_u64, u32, u64
from elastickv.kv.view import View
from elastickv.redis_api.values.clearing import Clearing
from elastickv.redis_api.values.collections import EncodingLimits
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.decoded import DecodedCache
from elastickv.redis_api.values.eviction import Eviction
from elastickv.redis_api.values.reservoirs import Reservoirs
from elastickv.redis_api.values.sizes import pack_sizes
from elastickv.redis_api.values.tree.cache import TreeCache

FIRST_FREE_GENERATION: Final = 1 << 16
"""Lower generations belong to the numbers that were never flushed or swapped; --redisDatabases is always smaller."""
_CATALOG_KEY: Final = META + b"redis"
_SEED_KEY: Final = META + b"hash-seed"

Listener = Callable[["Database", int, bytes, bytes], None]
"""Called with (database, event class, event name, key); see `events`."""


class Databases:
    """All databases of the node, and the state that they share."""

    def __init__(self, view: View, count: int, rng: random.Random) -> None:
        self.view = view
        self.rng = rng
        self.numbered = [Database(self, number) for number in range(count)]
        self.next_generation = FIRST_FREE_GENERATION
        self._beyond: list[int] = []
        """Generations of numbers beyond this node's --redisDatabases, which a node with a larger value has used."""
        self._followed: tuple[bytes | None, bytes | None] | None = None
        """The records that `follow` has read last; None when others were in use since then."""
        self.watched: dict[bytes, set[Callable[[], None]]] = {}
        """Callbacks for WATCH, called when the key changes, by `Database.watch_name`."""
        self.dirty: dict[Database, None] = {}
        """Databases whose counts have changed since they were last written."""
        self.hits = 0
        self.misses = 0
        self.expired = 0
        """Number of keys removed because they expired."""
        self.expired_fields = 0
        """The same for fields of hashes."""
        self.in_job = False
        """A job that may write has begun (`execution.jobs`): nothing else may change the data."""
        self._touched: dict[bytes, None] = {}
        """The watched keys that it has changed."""
        self.limits = EncodingLimits()
        self.decoded = DecodedCache()
        self.reservoirs = Reservoirs()
        self.trees = TreeCache()
        self.clearing = Clearing(self)
        self.drop = self.clearing.drop
        self.eviction = Eviction(self)
        self.listener: Listener | None = None
        """Called for every keyspace event. None when notifications are off, and then events cost nothing."""

    def new_incarnation(self) -> bytes:
        """A new ID for the elements of a split collection, which no leader has used before.

        It is a hybrid timestamp. Those are logged with their batch and never repeat. A dropped batch stores no
        elements, so the IDs that it took may be issued again.
        """
        return u64(self.view.timestamp())

    def load(self) -> None:
        """Read the catalog and the sizes from the view: this node became leader, or writes were dropped."""
        self.dirty.clear()
        self.reservoirs.clear()
        self.clearing.reset()
        self._followed = None
        seed = self.view.get(_SEED_KEY)
        if seed is None and self.view.writable:
            seed = u64(self.rng.getrandbits(64))
            self.view.put(_SEED_KEY, seed)
        self._use(seed or u64(0), self.view.get(_CATALOG_KEY))

    def touch(self, name: bytes) -> None:
        """Call back those who watch a key, when its change takes effect."""
        if name not in self.watched:
            return
        if self.in_job:
            self._touched[name] = None
            return
        for callback in self.watched.pop(name):
            callback()

    def touch_all(self) -> None:
        """Any key may have changed."""
        watched, self.watched = self.watched, {}
        for callbacks in watched.values():
            for callback in callbacks:
                callback()

    def end_job(self, kept: bool) -> None:
        self.in_job = False
        if self._touched:
            touched, self._touched = self._touched, {}
            for name in touched if kept else ():
                self.touch(name)

    def follow(self) -> None:
        """Read the catalog again on a follower, if it has changed. Call this before commands read."""
        view = self.view
        found = (view.get_often(_SEED_KEY), view.get_often(_CATALOG_KEY))
        if found != self._followed:
            self.dirty.clear()
            self._use(found[0] or u64(0), found[1])
            self._followed = found

    def _use(self, seed: bytes, catalog: bytes | None) -> None:
        self.view.hash_seed = read_u64(seed)
        catalog = catalog or u32(FIRST_FREE_GENERATION)
        self.next_generation, *generations = [read_u32(catalog, at) for at in range(0, len(catalog), 4)]
        generations.extend(range(len(generations), len(self.numbered)))
        self._beyond = generations[len(self.numbered) :]
        for database, generation in zip(self.numbered, generations, strict=False):
            database.use_generation(generation)

    def save_sizes(self) -> None:
        """Add the counts that changed to the batch; called right before it is proposed."""
        while self.dirty:  # a job may be suspended in between
            database = self.dirty.popitem()[0]
            sizes = pack_sizes(database.size, database.expiring, database.with_field_deadlines)
            self.view.put(SIZE_PREFIX + u32(database.generation), sizes)

    def flush(self, numbers: Iterable[int]) -> None:
        """Empty these databases. The old generations are purged in the background."""
        changed = False
        for number in numbers:
            database = self.numbered[number]
            if not database.sizes()[0]:
                continue
            changed = True
            database.touch_all()
            self.clearing.drop_generation(database.generation)
            self.view.delete(SIZE_PREFIX + u32(database.generation))
            self.dirty.pop(database, None)
            database.use_generation(self.next_generation)
            self.next_generation += 1
        if changed:
            self._save_catalog()

    def swap(self, one: int, other: int) -> None:
        """Exchange the contents of two databases."""
        if one == other:
            return
        first, second = self.numbered[one], self.numbered[other]
        self.save_sizes()
        # A watched key has changed if it existed before the swap or exists after it.
        first.touch_all()
        second.touch_all()
        generation = first.generation
        first.use_generation(second.generation)
        second.use_generation(generation)
        first.touch_all()
        second.touch_all()
        self._save_catalog()

    def _save_catalog(self) -> None:
        generations = [database.generation for database in self.numbered] + self._beyond
        self.view.put(_CATALOG_KEY, b"".join(map(u32, [self.next_generation, *generations])))
        self.view.pin()

    def watch(self, database: Database, key: bytes, callback: Callable[[], None]) -> bytes:
        """Call back once when the key changes. Returns the name for `unwatch`."""
        name = database.watch_name(database.physical(key))
        self.watched.setdefault(name, set()).add(callback)
        return name

    def unwatch(self, name: bytes, callback: Callable[[], None]) -> None:
        """Remove a `watch`, even if it was already called back."""
        callbacks = self.watched.get(name)
        if callbacks is not None:
            callbacks.discard(callback)
            if not callbacks:
                del self.watched[name]
