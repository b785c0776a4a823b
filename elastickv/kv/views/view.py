"""The data as commands read and write it: one ordered map that consists of several layers.

The layers, newest first:

- *forming*: the writes of requests that are not in the log yet;
- *in flight*: batches that are in the log and not committed yet;
- *applied*: the memtable, with committed writes that are not in the engine yet;
- *frozen*: the part of the memtable that is being written to the buffer or the engine;
- *flushed*: the engine, and its write buffer if the state is large. What `get` finds there, or does not find, is cached
  until the next flush, so the checksum of a hot record is tested only once.

The reply of a read that found its value in *forming* or *in flight* must wait until that batch is committed. The view
keeps the newest such batch in `dependency`.

A record that many requests of a batch change, such as that of a hot collection, can remain an object (`Unwritten`). It
is encoded when its bytes are needed: by a read of its key, by a scan, or when the batch is proposed.

Only a serving leader proposes its forming batch, so all other nodes refuse writes (`View.writable`).

`begin`, `keep` and `undo` add a temporary layer, so that a request that fails does not leave some of its writes.

The view counts the records and bytes that its `reader` handles, as *units*, and looks at the clock every few dozen.
When the slice is over, a read that is executed at once is interrupted, and a job (`jobs`) is suspended. The same
happens before a read of the engine that would wait for the disk (`cold.detection`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import islice
from typing import Final, Protocol, TypeVar

from mypy_extensions import mypyc_attr

from elastickv.errors import Fault, KvError, NotServing
from elastickv.formats import SUPPORTED
from elastickv.kv.cold.detection import ColdReads
from elastickv.kv.cold.fetching import PagedState, Span
from elastickv.kv.free_space import Room
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.interruptions import Cold, TooLong
from elastickv.kv.keyspace import MAX_ENGINE_KEY
from elastickv.kv.time_corrections import Corrections
from elastickv.kv.views.batch import MAX_RECORD_FRAME, Batch, Unwritten
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.merging import merged
from elastickv.kv.views.write_buffer import EngineReader, WriteBuffer
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

MAX_BYTES = 32 << 20
MAX_BUFFERED = 1 << 40
USUAL_KEY_BYTES: Final = 64
BATCH_SIZE_DIVISOR: Final = 8
"""A batch takes no further request when it is larger than this fraction (1/8) of what one request may write."""

_REMEMBERED_RANGES: Final = 256
_ANY_BYTES: Final = 1 << 60
_MAX_WRITE_BYTES: Final = MAX_ENGINE_KEY + MAX_RECORD_FRAME
"""The most that a write adds to a log entry, besides its value."""
_ENTRY_RESERVE_SHARE: Final = 2048
"""This fraction of a log entry is left for its timestamp, the counts of keys, and a short receipt."""

NO_ATTEMPT: Final = 0
READ_ATTEMPT: Final = 1
"""The attempt may be interrupted at any read."""
WRITE_ATTEMPT: Final = 2
"""The attempt has no layer, so only `before_change` may interrupt it."""
REPEATABLE: Final = 3
"""The attempt may be interrupted by `Cold`, and watches the time itself."""


class FlushedState(EngineReader, PagedState, Protocol):
    """The engine, or a fixed state of it."""


@mypyc_attr(allow_interpreted_subclasses=True)
class Reader:
    """Whoever uses the view now. This class is for requests; jobs and steps of background work derive from it."""

    def __init__(self, pause: Callable[[], None] | None = None, suspends: bool = False) -> None:
        """A reader that `suspends` overrides both methods."""
        self._pause = pause
        self.pauses = suspends or pause is not None
        self.sleeps = suspends
        self.attempt = NO_ATTEMPT
        """An *attempt* is a run of work that may be interrupted, and then begins again. This says by what."""
        self.expected: Iterator[bytes] | None = None

    def pause(self) -> None:
        """Let the event loop continue if the slice is over."""
        assert self._pause is not None
        self._pause()

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        """Return when these records are fetched, or raise Cold."""
        reached("a request is interrupted at a cold record")
        raise Cold(wanted)

    def prepare(self, step: Callable[[View], bool]) -> None:
        """Offer background work that makes the request much shorter; `step` returns whether it needs a further call.
        A reader that can begin again afterwards is unwound. For any other, this returns."""

    def note_draw(self) -> None:
        """The reader chooses records at random, so it would choose others if it began again."""


@mypyc_attr(allow_interpreted_subclasses=True)
class View:
    """The data of a Raft group. Must be used on the event loop.

    `now_ms` is the Unix time at which the present commands are executed. It is set before they run and does not change
    in between.
    """

    __slots__ = (
        "_attempt_end_ns",
        "_flushed_get",
        "_later_units",
        "_range_bytes",
        "_removed_bytes",
        "applied",
        "buffer",
        "cache_bytes",
        "cold",
        "corrections",
        "counts_growth",
        "dependency",
        "depth",
        "expiry_suspended_for",
        "flushed",
        "for_import",
        "format_version",
        "forming",
        "frozen",
        "full",
        "hash_seed",
        "hybrid_clock",
        "inflight",
        "most_buffered",
        "most_bytes",
        "now_ms",
        "overloaded",
        "pinned",
        "propose_now",
        "reader",
        "reserve_is_low",
        "room",
        "spare_bytes",
        "units_left",
        "writable",
    )

    def __init__(self, flushed: FlushedState, hybrid_clock: HybridClock, cold: ColdReads | None = None) -> None:
        self.writable = True
        """False while this node does not serve as the leader; the executor sets it. Writes then raise NotServing: they
        would never be committed or dropped, and would hide the replicated values."""
        self._range_bytes: dict[tuple[bytes, bytes], int] = {}
        """The sizes that were given for the latest deleted ranges."""
        self._removed_bytes: dict[bytes, int] = {}
        self.most_bytes = MAX_BYTES
        """How many bytes one request may write, because all its writes are in one log entry."""
        self.propose_now: Callable[[], None] = lambda: None
        """Ends the forming batch, because the next request needs an entry of its own. The executor sets it."""
        self.most_buffered = MAX_BUFFERED
        """An API that limits the size of the data lowers this, because buffered changes count in addition to the values
        that they replace."""
        self.cache_bytes = 0
        """The size of the cache of flushed records (`Layer.beneath`)."""
        self.full = ""
        """Why requests that add data are refused when there is little disk space; otherwise empty. Requests that delete
        data still work, and so do writes of the server itself. See `check_space`."""
        self.reserve_is_low = False
        """The disk is `full`, and the writes that were still permitted have used up their part of the reserve. Now only
        requests that remove data are accepted."""
        self.room = Room()
        self.spare_bytes = MAX_BUFFERED
        """The disk space that work which frees more may take for a while, such as a segment beside its sources."""
        self.overloaded = False
        """Writes of Redis and DynamoDB clients must wait, because too many bytes are not committed or not flushed yet.
        Reads do not wait."""
        self.forming = Batch()
        self.inflight: list[Batch] = []
        """Oldest first."""
        self.applied = Layer()
        self.frozen: Layer | None = None
        self.dependency: Batch | None = None
        """The newest batch that must be committed before the replies of the present commands may be sent."""
        self.pinned: Batch | None = None
        """All replies must wait until this batch is committed (see `pin`)."""
        self.depth = 0
        """The number of temporary layers."""
        self.reader = Reader()
        self.units_left = 0
        """The units until the next look at the clock."""
        self._later_units = 0
        """The units that an attempt may take after `units_left`."""
        self._attempt_end_ns = 0
        """When the slice of an attempt is over; 0 before its first look at the clock."""
        self.cold = ColdReads(hybrid_clock.stopwatch_ns) if cold is None else cold
        self.now_ms = 0
        self.expiry_suspended_for = b""
        """The source of the import for which expired Redis keys are kept (`Databases.suspend_expiry`), or empty."""
        self.for_import = False
        """The present command is one of the import, and so sees those keys."""
        self.corrections = Corrections()
        self.hash_seed = 0
        """A secret of the cluster. Keys that are stored in the order of their hashes are hashed with it, so that
        clients cannot choose keys with equal hashes."""
        self.format_version = SUPPORTED.oldest
        """The format version of the cluster (see `elastickv.formats`). Nothing newer may be written."""
        self.counts_growth = False
        """Whether eviction adds up the `growth` of all batches, and so needs the sizes of removed records."""
        self.hybrid_clock = hybrid_clock
        self.use_flushed(flushed)

    def use_flushed(self, flushed: FlushedState) -> None:
        """Read from this engine. Called at the start, and after a snapshot was installed."""
        self.flushed = flushed
        self._flushed_get = flushed.get
        self.buffer = WriteBuffer(flushed, self._scan_engine)

    def empty_cache(self) -> None:
        self.applied.beneath.clear()
        if self.frozen is not None:
            self.frozen.beneath.clear()

    # reading

    def get(self, key: bytes) -> bytes | None:
        """Return the value, or None. This is one function, because calls would be a third of its cost."""
        forming = self.forming
        if forming.unwritten and key in forming.unwritten:
            self._write_out(key)
        if key in forming.puts or (forming.ranges and forming.masks(key)):
            self.dependency = forming
            value = forming.puts.get(key)
        elif self.inflight and (batch := self._batch_with(key)) is not None:
            value = batch.puts.get(key)
        else:
            layer = self.applied
            if self.frozen is not None and key not in layer.puts and not (layer.ranges and layer.masks(key)):
                layer = self.frozen
            if key in layer.puts:
                value = layer.puts[key]
            elif layer.ranges and layer.masks(key):
                value = None
            elif key in layer.beneath:
                value = layer.beneath[key]
            elif self.cold.is_active and self._has_waited_for(key):
                return self.get(key)  # the layers may have changed meanwhile
            else:
                value = self.buffer.get(key) if self.buffer.key_count else self._flushed_get(key)
                if self.reader.attempt != WRITE_ATTEMPT and self.cache_bytes:  # writes usually replace what they read
                    layer.remember_beneath(key, value, self.cache_bytes)
        if self.reader.attempt == READ_ATTEMPT or self.reader.pauses:
            self.units_left -= 1 if value is None else 1 + len(value) // THRESHOLDS.bytes_per_unit
            if self.units_left < 0:
                self.count(0)
        return value

    def _batch_with(self, key: bytes) -> Batch | None:
        """Return the newest batch in flight that has written or deleted the key, and depend on this batch."""
        for batch in reversed(self.inflight):
            if key in batch.puts or (batch.ranges and batch.masks(key)):
                self.depend(batch)
                return batch
        return None

    def get_often(self, key: bytes) -> bytes | None:
        """Like `get`, for a record that most requests read and few change. It is cached even if a write reads it."""
        attempt = self.reader.attempt
        if attempt != REPEATABLE:
            self.reader.attempt = NO_ATTEMPT
        try:
            return self.get(key)
        finally:
            self.reader.attempt = attempt

    def depend(self, batch: Batch) -> None:
        """Let the replies of the present commands wait until `batch` is committed, and with it all earlier ones."""
        dependency = self.dependency
        if dependency is None or dependency.sequence < batch.sequence:
            self.dependency = batch

    def peek(self, read: Callable[[View], T]) -> T:
        """Call `read` and return its result, without making any reply wait for the writes that it has seen."""
        dependency = self.dependency
        try:
            return read(self)
        finally:
            self.dependency = dependency

    def depend_on_all(self) -> None:
        """Let the replies of the present commands wait until all writes so far are committed."""
        if self.forming:
            self.dependency = self.forming
            return
        for batch in reversed(self.inflight):
            if batch:
                self.depend(batch)
                return

    def confirm_expiry(self) -> None:
        """Call this before a record counts as absent because its deadline has passed.

        A request that was executed before the deadline may have renewed the record, or relied on it, and may not be
        committed yet. So the reply waits for all such requests. Only the leader knows them; others raise NotServing.
        """
        if not self.writable:
            raise NotServing("only the leader knows whether the key has expired")
        self.depend_on_all()

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        """Yield the pairs with start <= key < end (end b"": no upper bound), in descending order if `reverse`.

        Pairs that are written during the scan may or may not be included. The scan reads a little ahead, so its reply
        may wait for a batch that it did not need.
        """
        self.write_out()
        for pair in self._scan(start, end, reverse, self.reader.pause if self.reader.pauses else None):
            yield pair
            self.count(1 + len(pair[1]) // THRESHOLDS.bytes_per_unit)

    def _scan(
        self, start: bytes, end: bytes, reverse: bool, pause: Callable[[], None] | None
    ) -> Iterator[tuple[bytes, bytes]]:
        layers: list[Layer] = [self.forming, *reversed(self.inflight), self.applied]
        if self.frozen is not None:
            layers.append(self.frozen)
        if pause is not None:
            for layer in layers:
                if layer.sort_some(start):
                    pause()
                    while layer.sort_some(start):
                        pause()
                    return self._scan(start, end, reverse, pause)  # the layers may have changed meanwhile
        speculative = 1 + len(self.inflight)
        if not any(layer.puts or layer.ranges for layer in layers):
            return self.buffer.scan(start, end, reverse=reverse)
        for layer in layers[:speculative]:
            if any(_overlaps(range_start, range_end, start, end) for range_start, range_end in layer.ranges):
                assert isinstance(layer, Batch)
                self.depend(layer)
        scan = self.buffer.scan
        flushed = scan(start, end, reverse=reverse)
        return merged(
            layers,
            flushed,
            start,
            end,
            partial(self._depend_on_layer, layers, speculative),
            reverse=reverse,
            scan_flushed=scan,
            speculative=speculative,
            pause=pause,
        )

    def _depend_on_layer(self, layers: list[Layer], speculative: int, index: int) -> None:
        # Compiled as a function within `_scan`, this would keep flushed layers until the garbage collector runs.
        if index < speculative:
            layer = layers[index]
            assert isinstance(layer, Batch)
            self.depend(layer)

    def scan_with(self, start: bytes, end: bytes, look: Callable[[], None]) -> Iterator[tuple[bytes, bytes]]:
        """`scan` for a request that cannot pause. Calls `look` after each few hundred keys, even deleted ones."""
        self.write_out()
        return self._scan(start, end, False, look)

    def scan_flushed(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        """Scan the engine and its buffer. This is faster than `scan`, but lacks the latest writes (`unflushed`)."""
        return self.buffer.scan(start, end)

    @property
    def unflushed(self) -> int:
        """The number of committed writes that neither the engine nor its buffer has yet, approximately."""
        return len(self.applied.puts) + (len(self.frozen.puts) if self.frozen is not None else 0)

    @property
    def unflushed_bytes(self) -> int:
        """The approximate size of the writes that `unflushed` counts."""
        return self.applied.size_bytes + (self.frozen.size_bytes if self.frozen is not None else 0)

    def growth(self, most: int, before: bytes = b"") -> tuple[int, int]:
        """By how many bytes the forming batch makes the keys and values larger; negative when they become smaller. With
        `before`, only lower keys count. Also return by how much the result may be too high.

        Of each deleted range, at most `most` records are read, and none that would need the disk. Records that are not
        read have the size that `delete_range` or `note_removed` was given, or up to twice that.
        """
        self.write_out()
        forming, dependency, self.forming = self.forming, self.dependency, Batch()
        try:
            grown = unread = 0
            for key, value in forming.puts.items():
                if before and key >= before:
                    continue
                try:
                    old = self.repeatably(partial(self.get, key)) if self.cold.is_active else self.get(key)
                except Cold:  # the request has not read it, so it is a new record, or the deleted entry of an index
                    old = b"" if value is None else None
                    unread += self._removed_bytes.get(key, 0) if value is None else 0
                if old is not None:
                    grown -= len(key) + len(old)
                if value is not None:
                    grown += len(key) + len(value)
            emptied, unread_in_ranges, is_known = self._emptied(forming.ranges, most, before)
            unread += unread_in_ranges
            grown -= sum(len(key) + len(old) for key, old in emptied.items() if key not in forming.puts)
            return grown - unread, unread if is_known else _ANY_BYTES
        finally:
            self.forming, self.dependency = forming, dependency

    def _emptied(
        self, ranges: Iterable[tuple[bytes, bytes]], most: int, before: bytes
    ) -> tuple[dict[bytes, bytes], int, bool]:
        """Return the records of the ranges that can be read, the given size of the others, and whether all have one."""
        emptied: dict[bytes, bytes] = {}
        unread, is_known = 0, True
        for start, end in ranges:
            if before and start >= before:
                continue
            stop = min(end, before) if end and before else end or before
            records: dict[bytes, bytes] = {}
            try:
                self.repeatably(partial(records.update, islice(self.scan(start, stop), most)))
                is_complete = len(records) < most
            except Cold:
                is_complete = False
            if is_complete or (start, end) not in self._range_bytes:
                emptied.update(records)
                is_known = is_known and is_complete
            else:
                unread += self._range_bytes[start, end]
        return emptied, unread, is_known

    def as_proposed(self, read: Callable[[], T]) -> T:
        """Call `read`, which must not be suspended, without the writes that `growth` has yet to see."""
        forming, inflight, dependency = self.forming, self.inflight, self.dependency
        self.forming, self.inflight = Batch(), inflight[: len(inflight) - self.depth]
        try:
            return read()
        finally:
            self.forming, self.inflight, self.dependency = forming, inflight, dependency

    def note_removed(self, key: bytes, value_bytes: int) -> None:
        """Tell `growth` the size of a deleted value, whose page may not be in the cache at the proposal."""
        if self.cold.is_active:
            self._removed_bytes[key] = value_bytes

    def forget_removed(self) -> None:
        """Call this at each proposal, unless a suspended job may have removed records."""
        self._removed_bytes.clear()

    # records that are not in the page cache

    def expect(self, keys: Iterable[bytes]) -> None:
        """Announce keys that the request is going to read. If one of its reads needs the disk, they are fetched with
        it. Only then is `keys` iterated, which must not read the view."""
        if self.cold.is_active:
            self.reader.expected = iter(keys)

    def repeatably(self, read: Callable[[], T]) -> T:
        """Call `read`, which raises Cold instead of waiting for the disk. Its changes so far must be undone then."""
        reader = self.reader
        attempt, reader.attempt, reader.expected = reader.attempt, REPEATABLE, None
        try:
            return read()
        finally:
            reader.attempt, reader.expected = attempt, None

    def is_in_memory(self, key: bytes) -> bool:
        """Whether a read of this key certainly needs no page of the engine."""
        applied, frozen = self.applied, self.frozen
        if key in applied.puts or key in applied.beneath or self.buffer.holds(key):
            return True
        return frozen is not None and (key in frozen.puts or key in frozen.beneath)

    def _may_wait(self) -> bool:
        return self.reader.sleeps or self.reader.attempt == READ_ATTEMPT or self.reader.attempt == REPEATABLE

    def _has_waited_for(self, key: bytes) -> bool:
        if not self._may_wait() or self.buffer.holds(key) or not self.cold.lacks(self.flushed, key):
            return False
        self._wait_for(key)
        self.cold.fetches.fetched.add(key)  # the next read goes ahead in any case, so that the job makes progress
        return True

    def _wait_for(self, first: bytes | Span) -> None:
        """Suspend the job until these records and the expected ones are fetched, or raise Cold."""
        keys = islice(self.reader.expected or (), THRESHOLDS.fetched_ahead_keys)
        wanted = [first]
        wanted += [key for key in keys if key != first and not self.is_in_memory(key)]
        self.reader.wait_for(self.flushed, wanted)

    def _scan_engine(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        # A job that only reads may scan for so long that the state stops being cached meanwhile.
        if self.cold.is_active or (self.reader.sleeps and not self.depth):
            return self._scan_cached(start, end, reverse)
        return self.flushed.scan(start, end, reverse=reverse)

    def _scan_cached(self, start: bytes, end: bytes, reverse: bool) -> Iterator[tuple[bytes, bytes]]:
        """Scan the engine, and fetch the next records whenever they are not cached."""
        window = min(THRESHOLDS.first_window, THRESHOLDS.fetched_scan_records)
        left = cached = self._cached_records(start, end, reverse, window)
        for pair in self.flushed.scan(start, end, reverse=reverse):
            yield pair
            left -= 1
            if not left:
                start, end = (start, pair[0]) if reverse else (pair[0] + b"\0", end)
                # The window shrinks if the kernel has dropped its first pages before the last ones were read.
                window = min(2 * cached, THRESHOLDS.fetched_scan_records)
                left = cached = self._cached_records(start, end, reverse, window)

    def _cached_records(self, start: bytes, end: bytes, reverse: bool, window: int) -> int:
        """Return how many records the scan may read next, after waiting for them if necessary."""
        if not (self.cold.is_active and self._may_wait()):
            return window
        span = Span(start, end, reverse, window)
        records = self.cold.cached_records(self.flushed, span)
        if not records:
            self._wait_for(span)
            records = self.cold.cached_records(self.flushed, span)
        return records or 1

    # slices

    def begin_attempt(self, mode: int) -> None:
        """Execute a request at once, until `reader.attempt` is NO_ATTEMPT again."""
        self.reader.attempt = mode
        if mode == READ_ATTEMPT:
            first, most = THRESHOLDS.units_between_pauses, THRESHOLDS.many_elements
            self.units_left = first = first if first < most else most
            self._later_units, self._attempt_end_ns = most - first, 0
            if self.reader.expected is not None:
                self.reader.expected = None

    def _continue_attempt(self) -> None:
        """Raise TooLong if the read has used up its slice. Most reads never get here, and so need no clock."""
        units = self.units_left + self._later_units
        if units < 0:
            raise TooLong
        now = self.cold.stopwatch_ns()
        if not self._attempt_end_ns:
            self._attempt_end_ns = now + THRESHOLDS.slice_ns
        elif now >= self._attempt_end_ns:
            reached("a read has used up its slice")
            self.cold.notice_faults()
            raise TooLong
        self.units_left = min(THRESHOLDS.units_between_pauses, units)
        self._later_units = units - self.units_left

    def read_as(self, reader: Reader) -> Reader:
        """Change the reader, as at the start and at the end of a slice, and return the former one."""
        former, self.reader = self.reader, reader
        self.units_left = THRESHOLDS.units_between_pauses - 1
        return former

    @property
    def in_job(self) -> bool:
        return self.reader.pauses

    def count(self, units: int) -> None:
        self.units_left -= units
        if self.units_left < 0:
            if self.reader.attempt == READ_ATTEMPT:
                self._continue_attempt()
            else:
                self.pause()

    def pause(self) -> None:
        """Suspend a job whose slice is over. Long computations that neither read nor write call this now and then."""
        if self.reader.pauses:
            self.units_left = THRESHOLDS.units_between_pauses - 1
            self.reader.pause()

    def counted(self, items: Iterable[T]) -> Iterator[T]:
        """Iterate over items that are in memory. Each is a unit."""
        return self._counted(items) if self.reader.attempt == READ_ATTEMPT or self.reader.pauses else iter(items)

    def _counted(self, items: Iterable[T]) -> Iterator[T]:
        for item in items:
            yield item
            self.count(1)

    def will_read(self, units: int) -> None:
        """Announce work that the view cannot count, such as a computation, or that would be done in vain."""
        if self.reader.attempt == READ_ATTEMPT and units > self.units_left + self._later_units:
            raise TooLong

    def before_draw(self) -> None:
        """Call this before a read chooses records at random. After `Cold` it would choose again until it meets cached
        records, and so would hardly ever return the others. A job keeps its choice while it waits for the disk."""
        if self.reader.attempt == READ_ATTEMPT and self.cold.is_active:
            raise TooLong
        self.reader.note_draw()

    def before_change(self, units: int) -> None:
        """Like `will_read`, but also for a write that is executed at once. It must not have changed anything yet."""
        if self.reader.attempt and self.reader.attempt != REPEATABLE and units > THRESHOLDS.many_elements:
            raise TooLong

    # writing

    def _check_writable(self) -> None:
        if not self.writable:
            raise NotServing("only the leader can change data")

    def put(self, key: bytes, value: bytes) -> None:
        """Store a value. Raises ValueError when the key is empty, because the engine cannot store it."""
        if not key or not self.writable:
            self._check_writable()
            raise ValueError("an empty key")
        forming = self.forming
        forming.puts[key] = value
        forming.size_bytes += len(value)
        self.dependency = forming
        if forming.unwritten:
            forming.unwritten.pop(key, None)
        if self.reader.pauses:
            self.count(1 + len(value) // THRESHOLDS.bytes_per_unit)

    @property
    def batch_is_large(self) -> bool:
        """Whether `Store.settle` must be called before the next request, so that the entry does not grow much beyond
        the limit for one request."""
        return self.forming.size_bytes > self.most_bytes // BATCH_SIZE_DIVISOR

    def check_space(self) -> None:
        """Raise KvError(DISK_FULL) when there is little disk space. Requests that add data call this before they
        write."""
        if self.full:
            raise KvError(Fault.DISK_FULL, self.full)

    def check_size(self, size: int = -1) -> None:
        """Raise KvError(TOO_LARGE) when a request writes more than it may. `size` is the number of bytes; without it,
        the layer of the last `begin` is measured. The caller must then undo that layer."""
        if size < 0:
            self.write_out()
            layer = self.forming
            writes = len(layer.puts) + 2 * len(layer.ranges)
            if layer.size_bytes + _MAX_WRITE_BYTES * writes <= self.most_bytes // BATCH_SIZE_DIVISOR:
                return
            size = layer.most_entry_bytes()
            if size + self._reserved_bytes > self.most_bytes:
                size = layer.entry_bytes()  # the bound also counts values that were replaced since
            layer.size_bytes = size  # with the keys, so that `batch_is_large` sees them
            size += self._reserved_bytes
        if size > self.most_bytes:
            raise KvError(
                Fault.TOO_LARGE,
                f"the request writes {size} bytes, and {self.most_bytes} are allowed (--raftMaxEntryBytes); "
                "split it into requests with fewer keys, elements or bytes; nothing was done",
            )

    @property
    def _reserved_bytes(self) -> int:
        return self.most_bytes // _ENTRY_RESERVE_SHARE

    @property
    def needs_own_entry(self) -> bool:
        """Whether the layer of a request, after `check_size`, may not fit into one entry with the forming batch."""
        if self.depth != 1 or not self.batch_is_large:
            return False
        earlier = self.inflight[-1]
        size = earlier.most_entry_bytes() + self.forming.size_bytes + self._reserved_bytes
        return bool(earlier) and size > self.most_bytes

    def separate_if_large(self) -> None:
        """Propose the writes of earlier requests first if the present one `needs_own_entry`. Call this at the end of a
        request that is no job, and only if the earlier ones are settled."""
        if self.needs_own_entry:
            reached("a large request gets a log entry of its own")
            layers = self.set_aside()
            attempt, self.reader.attempt = self.reader.attempt, NO_ATTEMPT
            try:
                self.propose_now()
            finally:
                self.reader.attempt = attempt
                self.take_up(layers)
                self.dependency = self.forming

    def put_unwritten(self, key: bytes, value: Unwritten) -> None:
        """Like `put`, but the record is encoded as late as possible. Until then it is in `forming.unwritten`."""
        if not key or not self.writable:
            self._check_writable()
            raise ValueError("an empty key")
        forming = self.forming
        forming.unwritten[key] = value
        self.dependency = forming

    def write_out(self) -> None:
        """Encode all unwritten records."""
        unwritten = self.forming.unwritten
        if unwritten:
            dependency = self.dependency
            while unwritten:
                for key in list(unwritten):
                    if key in unwritten:
                        self._write_out(key)
            self.dependency = dependency

    def _write_out(self, key: bytes) -> None:
        # An interruption would lose the writes of earlier requests.
        attempt, self.reader.attempt = self.reader.attempt, NO_ATTEMPT
        try:
            self.put(key, self.forming.unwritten.pop(key).written())
        except Exception:
            self.spoil_all()  # the record may have their writes, too
            raise
        finally:
            self.reader.attempt = attempt

    def delete(self, key: bytes) -> None:
        """Delete a key. If it does not exist, this still adds a deletion to the log entry, so check first if that is
        likely. Raises ValueError when the key is empty."""
        if not key or not self.writable:
            self._check_writable()
            raise ValueError("an empty key")
        forming = self.forming
        forming.puts[key] = None
        self.dependency = forming
        if forming.unwritten:
            forming.unwritten.pop(key, None)
        if self.reader.pauses:
            self.count(1)

    def delete_range(self, start: bytes, end: bytes, size_bytes: int = 0) -> None:
        """Delete all keys with start <= key < end (end b"": no upper bound). The log entry only has the bounds.

        A caller that deletes thousands of records, or has not read them, gives their `size_bytes` for `growth`."""
        self._check_writable()
        if size_bytes:
            if len(self._range_bytes) >= _REMEMBERED_RANGES:
                del self._range_bytes[next(iter(self._range_bytes))]
            self._range_bytes[start, end] = size_bytes
        self.write_out()
        self.forming.delete_range(start, end)
        self.dependency = self.forming

    def timestamp(self) -> int:
        """Return a new hybrid logical timestamp. It is greater than all earlier ones of the cluster."""
        self._check_writable()
        stamp = self.hybrid_clock.next()
        self.forming.timestamp = stamp
        self.dependency = self.forming
        return stamp

    @property
    def due_ms(self) -> int:
        """The deadlines of Redis keys and fields up to this time have passed. The deadline 1 always has."""
        return 1 if self.for_import and self.expiry_suspended_for else self.now_ms

    @property
    def steady_ms(self) -> int:
        """`now_ms` in steady time, which timestamps use and which is never set back."""
        return self.now_ms + self.corrections.lead_ms

    @property
    def last_timestamp(self) -> int:
        """The newest hybrid logical timestamp of the cluster."""
        return self.hybrid_clock.last

    def pin(self) -> None:
        """Let all replies from now on wait until the forming batch is committed, whatever keys they have read.

        Writes that change where other keys are stored (FLUSHDB, SWAPDB) call this, because all later commands depend on
        them.
        """
        self._check_writable()
        self.dependency = self.forming
        if self.depth:
            self.forming.pins = True
        else:
            self.pinned = self.forming

    def spoil(self) -> None:
        """Call this after an unexpected exception in a request that has no layer of its own, and so cannot be undone.

        If the request may have written, the forming batch is dropped, and all its requests fail without an effect."""
        if self.dependency is self.forming:
            self.spoil_all()

    def spoil_all(self) -> None:
        """Like `spoil`, whatever the present request has written. The APIs then read again what they have cached."""
        if self.writable and not self.depth:
            reached("a batch is dropped because a request has failed halfway")
            self.forming.spoiled = self.forming.must_log = True
            self.pinned = self.forming  # the request may also have changed records that are cached as objects

    # atomic requests

    def begin(self) -> None:
        """Add a temporary layer for the writes of a request. The caller must call `keep` or `undo` before the next
        await. Calls can be nested."""
        self.write_out()
        self._open(Batch())

    def atomically(self, body: Callable[[View], T]) -> T:
        """Call `body` and return its result. If it raises an exception or writes too much, undo its writes."""
        self.begin()
        try:
            result = body(self)
            self.check_size()
        except BaseException:
            self.undo()
            raise
        self.keep()
        return result

    def keep(self) -> None:
        self.write_out()
        inner = self.forming
        outer = self.inflight[-1]
        try:
            outer.merge(inner)
        except Exception:
            self.undo()
            self.spoil_all()
            raise
        outer.size_bytes += inner.size_bytes
        self.undo()
        if inner.pins:
            self.pin()

    def undo(self) -> None:
        inner = self._close()
        if self.writable:  # the timestamps that the request received are not used again
            self.forming.timestamp = inner.timestamp
        if self.dependency is inner:
            self.dependency = None
            self.depend_on_all()

    def set_aside(self) -> list[Batch]:
        """Remove the temporary layers, because their job is suspended. Unwritten records are not encoded, because their
        owner may be changing them."""
        self.dependency = None
        return [self._close() for _ in range(self.depth)]

    def take_up(self, layers: list[Batch]) -> None:
        """Add the layers of `set_aside` again, or a new one if there are none."""
        self.write_out()
        if not layers:
            self._open(Batch())
        while layers:
            self._open(layers.pop())

    def _open(self, inner: Batch) -> None:
        outer = self.forming
        inner.sequence = outer.sequence + 1
        inner.timestamp = max(inner.timestamp, outer.timestamp)
        self.inflight.append(outer)
        self.forming = inner
        self.depth += 1

    def _close(self) -> Batch:
        inner, self.forming = self.forming, self.inflight.pop()
        self.depth -= 1
        return inner


def _overlaps(start: bytes, end: bytes, other_start: bytes, other_end: bytes) -> bool:
    return (not other_end or start < other_end) and (not end or other_start < end)
