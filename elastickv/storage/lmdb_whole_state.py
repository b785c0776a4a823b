"""All records of a snapshot in the order of their keys, for backups and digests.

A cached state is scanned. A cold one is read in the order of its file and sorted, which needs a scratch file of the
size of its keys and values. The transaction then ends before the first record is returned, so a slow receiver does not
make the file of the state grow. For the same reason, a scan can change to sorting at any time.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import closing
from itertools import chain
from pathlib import Path

from elastickv.long_work import Work
from elastickv.marks import reached
from elastickv.storage.bulk_io import Pace, Scratch
from elastickv.storage.durable import disk_faults
from elastickv.storage.lmdb_snapshot import LmdbSnapshot
from elastickv.storage.sorting import Pair, Sorter
from elastickv.thresholds import THRESHOLDS


class WholeState:
    """The methods may be called on any thread but the event loop's. They raise KvError."""

    def __init__(self, snapshot: LmdbSnapshot, directory: Path, stop: threading.Event, work: Work, step: str) -> None:
        """`step` names what the caller does with the records, for `work`."""
        self.has_begun_to_sort = False
        self._snapshot = snapshot
        self._directory = directory
        self._work = work
        self._step = step
        self._pace = Pace(stop)
        self._scratch = Scratch(directory, self._pace)
        self._lock = threading.Lock()
        self._scan: Iterator[Pair] | None = None
        self._sorted: Iterator[Pair] | None = None
        self._last_key = b""
        self._returned_bytes = 0

    @property
    def scratch_bytes(self) -> int:
        return self._scratch.size_bytes

    def pairs(self, *, may_sort: bool) -> Iterator[Pair]:
        """Return the records, which takes long if they must be sorted. `may_sort` says whether the disk has room for
        the scratch file."""
        with disk_faults("to read the state"):
            is_cold = may_sort and self._snapshot.cold_percent(self._pace) >= THRESHOLDS.cold_state_percent
        if is_cold:
            self.sort_the_rest()
        return chain.from_iterable(iter(self._next_step, []))

    def _next_step(self) -> list[Pair]:
        with self._lock, disk_faults("to read a temporary file"):
            self._pace.pause()
            if self._sorted is not None:
                return self._take(self._sorted)
            with self._snapshot.in_use:
                if self._scan is None:
                    self._work.begin_step(self._step, self._snapshot.estimate_record_bytes())
                    self._scan = self._snapshot.everything(look_up=True)
                return self._take(self._scan)

    def _take(self, pairs: Iterator[Pair]) -> list[Pair]:
        step, size = [], 0
        for pair in pairs:
            step.append(pair)
            size += len(pair[0]) + len(pair[1])
            if len(step) >= THRESHOLDS.past_step_pairs or size >= THRESHOLDS.past_step_bytes:
                break
        if step:
            self._last_key = step[-1][0]
            self._returned_bytes += size
            self._work.advance(size)
        return step

    def sort_the_rest(self) -> None:
        """Read the records that have not been returned yet, and end the transaction."""
        snapshot, self.has_begun_to_sort = self._snapshot, True
        with self._lock, disk_faults("to sort the records in a temporary file"):
            if self._sorted is not None or not snapshot.has_file_order():
                return
            with snapshot.in_use:
                used_bytes = snapshot.used_bytes()
            self._work.begin_step("reading", used_bytes)
            sorter, last_key = Sorter(self._scratch, used_bytes), self._last_key
            if last_key:
                reached("the rest of a backup or digest is sorted")
            with closing(snapshot.in_file_order(self._pace, self._work)) as pages:
                for pairs in pages:
                    sorter.add([pair for pair in pairs if pair[0] > last_key] if last_key else pairs)
            with snapshot.in_use:
                self._scan = None
                snapshot.close()
            self._sorted = sorter.sorted()
            self._work.begin_step(self._step, self._returned_bytes + sorter.size_bytes, self._returned_bytes)

    def close(self) -> None:
        """`stop` must be set, unless all records have been returned."""
        with self._lock:
            self._scan = self._sorted = None
            self._scratch.close()
