"""Shows the backfills of search indexes as long work (`elastickv.long_work`).

A backfill passes all keys of its database. Its share of them is known, and their size is estimated from a few records.
"""

from __future__ import annotations

from functools import partial
from itertools import islice
from typing import Final

from elastickv.kv.keyspace import prefix_end, redis_prefix
from elastickv.kv.last_known import LastKnown
from elastickv.long_work import Fillings
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search.rows.backfill import backfilled_share
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import Manifest
from elastickv.redis_api.values.database import Database

_SAMPLED_RECORDS: Final = 16


class BackfillProgress:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._shown: Fillings[bytes] = Fillings(state.store.long_work)
        self._total_bytes: dict[bytes, int] = {}
        """The estimate for each index, by its prefix. It is made once, so that the rate is that of the backfill."""
        self._estimates = LastKnown(state.view, state.clock.monotonic, lambda: state.jobs.writer is not None)
        state.store.hooks.on_not_serving.append(self._forget_all)

    def note(self, index: Index, manifest: Manifest) -> None:
        if manifest.backfill_from is None or index.is_dropped or not self._state.store.serving:
            self.forget(index.prefix)
            return
        total_bytes = self._total_bytes.get(index.prefix, 0)
        if not total_bytes:
            self._shown.end(index.prefix)
            total_bytes = self._total_bytes[index.prefix] = self._estimate(index)
        name = f"search index {index.listing.name.decode(errors='replace')!r}"
        self._shown.show(index.prefix, name, round(backfilled_share(manifest) * total_bytes), total_bytes)

    def forget(self, prefix: bytes) -> None:
        self._total_bytes.pop(prefix, None)
        self._shown.end(prefix)

    def _forget_all(self) -> None:
        self._total_bytes.clear()
        self._shown.keep_only(())

    def _estimate(self, index: Index) -> int:
        """Return the size of the keys of the index's database; 0 while the sample is not cached."""
        for number, db in enumerate(self._state.databases.numbered):
            if db.generation == index.listing.generation:
                return db.size * (self._estimates.get(str(number), partial(_mean_bytes, db)) or 0)
        return 0


def _mean_bytes(db: Database) -> int:
    prefix = redis_prefix(db.generation)
    sizes = [len(key) + len(raw) for key, raw in islice(db.view.scan(prefix, prefix_end(prefix)), _SAMPLED_RECORDS)]
    return sum(sizes) // max(len(sizes), 1)
