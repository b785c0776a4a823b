"""All records of a past state in the order of their keys, for backups and digests.

A cached state is scanned. A cold one is read in the order of its file and sorted, which needs a scratch file of the
size of its keys and values. The transaction then ends before the first record is returned, so a slow receiver does not
make the file of the state grow. For the same reason, a scan can change to sorting at any time.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Iterator

from elastickv.kv.views.merging import Pair
from elastickv.long_work import Work
from elastickv.marks import reached
from elastickv.runtime.copies.encoded import Encoded, encode
from elastickv.runtime.copies.past_state import PastState
from elastickv.runtime.copies.sorted_records import SortedRecords, Sorting
from elastickv.runtime.copies.sorting_process import ChildEnded, SortingProcess
from elastickv.storage.io.durable import disk_faults
from elastickv.storage.pages.tree_in_file import TreeInFile
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)


class WholeState:
    """The methods may be called on any thread but the event loop's. They raise KvError."""

    def __init__(self, state: PastState, work: Work, step: str, *, may_sort: bool) -> None:
        """`step` names what the caller does with the records, for `work`. `may_sort` says whether the disk has room for
        the scratch file."""
        self.has_begun_to_sort = False
        self._state = state
        self._work = work
        self._step = step
        self._may_sort = may_sort
        self._throttle = state.throttle
        self._lock = threading.Lock()
        self._scan: Iterator[list[Pair]] | None = None
        self._sorting: Sorting | None = None
        self._has_read_all = False
        self._sorted: Iterator[Encoded] | None = None
        self._next_key = b""
        self._returned_bytes = 0

    @property
    def scratch_bytes(self) -> int:
        return 0 if self._sorting is None else self._sorting.scratch_bytes

    def rest(self, seconds: float) -> None:
        """Leave the disk and the processor to the clients for this time. May also be called on the event loop."""
        self._throttle.rest_seconds = seconds

    def steps(self) -> Iterator[Encoded]:
        """Yield the records, some at a time. The first step takes long if they must be sorted. Call this after
        `on_disk`."""
        self._state.read_log()  # before the log is truncated
        with disk_faults("to read the state"):
            is_cold = (
                self._may_sort and self._state.flushed.cold_percent(self._throttle) >= THRESHOLDS.cold_state_percent
            )
        if is_cold:
            self.sort_the_rest()
        yield from iter(self._next_step, None)

    def _next_step(self) -> Encoded | None:
        with self._lock, disk_faults("to read a temporary file"):
            self._throttle.pause()
            step = self._next_sorted(self._sorting) if self._sorting and self._has_read_all else self._next_scanned()
            if step is not None:
                self._returned_bytes += step.record_bytes
                self._work.advance(step.record_bytes)
            return step

    def _next_scanned(self) -> Encoded | None:
        if self._scan is None:
            with self._state.flushed.in_use:
                self._work.begin_step(self._step, self._state.flushed.estimate_record_bytes())
            self._scan = self._state.steps(look_up=True)
        if (pairs := next(self._scan, None)) is None:
            return None
        self._next_key = pairs[-1][0] + b"\0"
        return encode(pairs)

    def _next_sorted(self, sorting: Sorting) -> Encoded | None:
        if self._sorted is None:
            self._sorted = sorting.steps(self._state.changes())
            self._state.close()
        return next(self._sorted, None)

    def sort_the_rest(self) -> None:
        """Read the records that have not been returned yet, and end the transaction."""
        state, self.has_begun_to_sort = self._state.flushed, True
        with self._lock, disk_faults("to sort the records in a temporary file"):
            self._throttle.pause()
            if self._sorting is not None or not state.has_file_order():
                return
            if self._next_key:
                reached("the rest of a backup or digest is sorted")
            with state.tree_in_file() as tree:
                self._work.begin_step("reading", tree.used_bytes)
                self._sorting = self._begin_sorting(tree)
                try:
                    size_bytes = self._sorting.read(tree, self._next_key, self._work)
                except ChildEnded as error:
                    _log.warning("the records are scanned instead, which is slower, because %s", error.message)
                    self._sorting.close()
                    self._work.begin_step(self._step, tree.used_bytes, self._returned_bytes)
                    return
            with state.in_use:
                self._scan, self._has_read_all = None, True
                state.close()
            self._work.begin_step(self._step, self._returned_bytes + size_bytes, self._returned_bytes)

    def _begin_sorting(self, tree: TreeInFile) -> Sorting:
        if tree.used_bytes >= THRESHOLDS.sorting_process_bytes:
            reached("a child process sorts the records")
            try:
                return SortingProcess(tree.file.parent, self._throttle)
            except OSError as error:
                _log.warning("the node sorts the records itself, because it cannot start a process: %s", error)
        return SortedRecords(self._throttle)

    def close(self) -> None:
        self._state.stop.set()
        with self._lock:
            self._scan = self._sorted = None
            if self._sorting is not None:
                self._sorting.close()
        self._state.close()
