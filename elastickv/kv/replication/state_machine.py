"""Applies committed entries to the memtable. The result depends only on the log, so all nodes have the same data.

The leader still has the batches that it proposed. It applies these, instead of decoding its own entries.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from elastickv.kv.keyspace import META, read_u64, u64
from elastickv.kv.replication.effects import Effects, decode
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.layers import ENTRY_OVERHEAD, Layer, Puts
from elastickv.kv.views.view import View
from elastickv.raft.types import Entry
from elastickv.storage.codec import effects_in

TIMESTAMP_KEY = META + b"timestamp"
_LOGGED_SHARE: Final = 2
"""The log entries of the applied layer may reach this multiple of the layer's size limit."""


Observer = Callable[[bytes | None], None]
"""Receives the value of a record, or None when the record does not exist."""


def merge_effects(layer: Layer, effects: Effects) -> None:
    """Add the effects of an entry to the effects of earlier ones."""
    layer.merge_parts(effects.puts, effects.ranges)
    if effects.timestamp:
        layer.merge_parts({TIMESTAMP_KEY: u64(effects.timestamp)}, [])


def merge_entries(layer: Layer, entries: Iterable[Entry]) -> None:
    """Add the effects of log entries to those of earlier ones."""
    for entry in entries:
        if data := effects_in(entry):
            merge_effects(layer, decode(data))


def _count(applied: Layer, puts: Puts, data_bytes: int) -> None:
    """Update the size of the applied layer for an entry that is about to be merged into it.

    A key that is written again takes no more memory, and the state needs only its last value. So the later the layer
    counts as full, the less is flushed. But the log grows until then, and a restart has to read it.
    """
    earlier, grown = applied.puts, data_bytes
    for key in puts:
        old = earlier.get(key)
        if old is not None:
            grown -= len(key) + len(old)
        elif key not in earlier:
            grown += ENTRY_OVERHEAD
    applied.held_bytes += grown
    applied.logged_bytes += data_bytes
    applied.size_bytes = max(applied.held_bytes, applied.logged_bytes // _LOGGED_SHARE)


class StateMachine:
    """The applied layer of a view, and the index and term of the last applied entry."""

    def __init__(self, view: View, index: int, term: int) -> None:
        self.view = view
        self.index = index
        self.term = term
        self.timestamp_term = 0
        """The term of the newest entry with a timestamp that this node received from another leader since its start."""
        self.snapshot_index = index
        self.on_receipts: list[Callable[[int, dict[bytes, bytes]], None]] = []
        self._observers: dict[bytes, Observer] = {}
        self._previewed: dict[bytes, int] = {}
        """For each key that is observed early, the last entry whose value `preview` has reported."""
        self.restore(index, term)

    def observe(self, key: bytes, observer: Observer, *, early: bool = False) -> None:
        """Call `observer` with the applied value of `key`, now and after each change. Meant for a few keys: each of
        them is looked up in every entry. An `early` observer also gets the changes that `preview` finds."""
        self._observers[key] = observer
        if early:
            self._previewed[key] = 0
        observer(self.applied_at(key))

    def applied_at(self, key: bytes) -> bytes | None:
        """The committed value, without the writes that are not committed yet."""
        view = self.view
        forming, inflight = view.forming, view.inflight
        view.forming, view.inflight = Batch(), []
        try:
            return view.get(key)
        finally:
            view.forming, view.inflight = forming, inflight

    def restore(self, index: int, term: int) -> None:
        """Continue from the data in the engine, after the start or when a snapshot has replaced it."""
        self.index = self.snapshot_index = index
        self.term = term
        self.view.applied = Layer()
        self.view.frozen = None
        stamp = self.view.get(TIMESTAMP_KEY)
        if stamp is not None:
            self.view.hybrid_clock.observe(read_u64(stamp))
        for key, observer in self._observers.items():
            if index >= self._previewed.get(key, 0):
                observer(self.applied_at(key))

    def preview(self, index: int, data: bytes) -> None:
        """Report to the early observers what a committed entry is going to change. They get no older value again."""
        keys = [key for key in self._previewed if key in data]  # few entries are worth decoding
        puts = decode(data).puts if keys else {}
        for key in keys:
            if key in puts:
                self._previewed[key] = index
                self._observers[key](puts[key])

    def apply_data(self, index: int, term: int, data: bytes) -> None:
        """Apply the encoded effects of an entry. Those of a no-op and of most configurations are empty."""
        self.index = index
        self.term = term
        if not data:
            return
        effects = decode(data)
        applied = self.view.applied
        _count(applied, effects.puts, len(data))
        merge_effects(applied, effects)
        if effects.timestamp:
            self.view.hybrid_clock.observe(effects.timestamp)
            self.timestamp_term = term
        self._notify(effects.puts)
        if effects.receipts is not None:
            for hook in self.on_receipts:
                hook(index, effects.receipts)

    def apply_batch(self, index: int, term: int, batch: Batch, data_bytes: int) -> None:
        """Apply an entry that this node proposed. `batch` has its effects."""
        self.index = index
        self.term = term
        applied = self.view.applied
        _count(applied, batch.puts, data_bytes)
        applied.merge(batch)
        if batch.timestamp:
            applied.merge_parts({TIMESTAMP_KEY: u64(batch.timestamp)}, [])
        self._notify(batch.puts)

    def _notify(self, puts: Puts) -> None:
        for key, observer in self._observers.items():
            if key in puts and self.index > self._previewed.get(key, 0):
                observer(puts[key])
