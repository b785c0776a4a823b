"""Runs long work in slices of a few milliseconds, between which the event loop continues.

A *job* runs in a greenlet. The view counts what it reads and writes, and suspends it when its slice is over.

- A job that may write has a layer of its own, which nobody else sees. It takes effect at its end, as a whole. The API
  must let nothing else change its data while `Jobs.writer` is set.
- A job that only reads has a fixed view, and delays nobody. It takes the fixed view when it gets one of the few places
  for that (`reader_places`). Most slices go to the job that has had the least time, so short reads end first.

A job that needs records from the disk sleeps until they are fetched (`cold.detection`), and keeps its layer or its
place. So does a job for which a thread calls a library (`library_calls`).

An aborted job is unwound by `Aborted`, and its layer is discarded whatever it does then.

A job counts against the budget of the clients (`process.budget`) with what the process grows during its slices. So no
command has to estimate its memory, unless it takes much of it at once (`Job.will_hold`).

Decision: docs/decisions/0036-jobs.md
"""

from __future__ import annotations

import asyncio
import logging
from abc import abstractmethod
from collections import deque
from collections.abc import Callable
from typing import Any, Final

from greenlet import getcurrent, greenlet
from mypy_extensions import mypyc_attr

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError
from elastickv.kv.cold.fetching import PagedState, Span
from elastickv.kv.interruptions import Aborted
from elastickv.kv.long_requests.reader_places import Places
from elastickv.kv.ports import Store, Ticket
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, Reader, View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

NO_MEMORY: Final = "the request needs more memory than the node has left for clients; nothing was done"
_RESTART: Final = KvError(Fault.OVERLOAD, "the read gives its place to a shorter one")
_MAX_SLICES: Final = 4
"""The limit for the time that jobs get in one turn of the event loop, in slices."""
_OLDEST_SHARE: Final = 4
"""The oldest read gets this fraction (1/4) of the slices of reads, so that a stream of short reads cannot starve it."""


@mypyc_attr(allow_interpreted_subclasses=True)
class Job(Reader):
    def __init__(self, jobs: Jobs, writes: bool, leading: bool = True) -> None:
        """Without `leading`, the job reads what this node has applied, and needs no leadership."""
        super().__init__(None, True)
        self.jobs = jobs
        self.writes = writes
        self.leading = leading
        self.searches = False
        """Searches have places of their own, so that they and other long reads do not wait for each other."""
        self.restartable = False
        """Whether this read may be unwound and begun again, when a shorter one needs its place."""
        self.number = 0
        self.place_ns = 0
        self.longest_ns = 0
        """See `reader_places.PlacedJob`."""
        self.result: object = None
        """What `work` has returned or raised."""
        self.fault: KvError | None = None
        """Why the job was aborted."""
        self.done = False
        self.slices = 0
        self.spent_ns = 0
        self.slice_end = 0
        self.worker: Any = None
        self.layers: list[Batch] = []
        """The job's writes while it is suspended."""
        self.fixed_view: FixedView | None = None
        self.ticket: Ticket | None = None
        """Confirms the data in the job's fixed view. The job does not end while this ticket is pending."""
        self.awaited: asyncio.Future[Any] | None = None
        """The fetch, or the result of a thread, that the job waits for."""
        self.has_slept = False
        self.is_measured = writes
        """Whether the job is aborted when its writes exceed a log entry."""
        self.needs_own_entry = False
        self._measure_at_bytes = jobs.view.most_bytes
        self.expected_bytes = 0
        self.grown_bytes = 0
        self.least_resident = 0
        """The lowest resident memory of the process since the job's second slice began."""
        self._end: asyncio.Future[None] | None = None

    @abstractmethod
    def work(self, view: View) -> object: ...

    async def run(self) -> None:
        """Start the job, and wait until it has its `result` or a `fault`. If the caller is cancelled, the job is
        aborted. A subclass with its own `ended` must call this one, too."""
        self.jobs.start(self)
        if self.done:
            return
        self._end = end = asyncio.get_running_loop().create_future()
        try:
            await end
        except asyncio.CancelledError:
            if not self.done:
                self.abort(KvError(Fault.SHUTTING_DOWN))
            raise

    def local_view(self, store: Store) -> FixedView:
        """The fixed view of a job that is not `leading`."""
        return store.committed(self.pause)[0]

    def enter(self) -> None:
        """Called at the start of each slice. The view contains the job's writes."""

    def leave(self) -> None:
        """Called at the end of each slice. If the job is `done`, its writes were kept, unless it has a `fault`."""

    def ended(self) -> None:
        """Answer the job's request. Called when the job is done, unless it was already done within `Jobs.start`."""
        if self._end is not None and not self._end.done():
            self._end.set_result(None)

    def restarted(self) -> None:
        """Discard the partial results of `work`. Called when the read was unwound and waits for another place."""

    def can_restart(self) -> bool:
        return self.restartable and self.ticket is None and self.fault is None and not self.done

    def abort(self, fault: KvError) -> None:
        """Let the job end without any effect."""
        if (self.fault is None or self.fault is _RESTART) and not (self.done and self.writes):
            self.fault = fault
            if self.awaited is not None:
                self.jobs.work_soon()
            self.jobs.end_soon(self)

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        """Sleep until these records are fetched. Raises Aborted."""
        reached("a job waits for the disk")
        fetches, fetched = self.jobs.view.cold.fetches, asyncio.get_running_loop().create_future()
        fetch = fetches.start(state, wanted, lambda: fetched.set_result(None), is_own=self.writes)
        try:
            self.sleep_until(fetched)
        finally:
            fetches.cancel(fetch)  # at once, because the fixed view is about to be closed

    def sleep_until(self, future: asyncio.Future[Any]) -> None:
        """Sleep until the future is done. Raises Aborted, and then cancels the future."""
        self.awaited, self.has_slept, began_ns = future, True, self.jobs.stopwatch_ns()
        future.add_done_callback(lambda _: self.jobs.work_soon())
        try:
            self.suspend()
        finally:
            self.awaited = None
            future.cancel()
        self.place_ns += self.jobs.stopwatch_ns() - began_ns  # a shorter read may need its place

    @property
    def is_asleep(self) -> bool:
        return self.awaited is not None and self.fault is None and not self.awaited.done()

    def will_hold(self, size: int) -> None:
        """Announce that the job needs `size` bytes in total. Raises Aborted if the budget does not allow that."""
        more = size - self.expected_bytes
        if more > 0:
            self.expected_bytes = size
            self.jobs.budget.note(more)
        if self.fault is not None:
            raise Aborted

    def held_bytes(self) -> int:
        return 0 if self.done or self.fault is not None else max(self.expected_bytes, self.grown_bytes)

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self.abort(KvError(Fault.OVERLOAD, NO_MEMORY))
        return "a request was aborted"

    def pause(self) -> None:
        """Let the event loop continue if the slice is over. Raises Aborted."""
        if self.is_measured:
            self._refuse_if_too_large()
        if self.fault is not None or self.jobs.stopwatch_ns() >= self.slice_end:
            self.jobs.view.cold.notice_faults()
            self.suspend()

    def _refuse_if_too_large(self) -> None:
        """Abort the job if its layer already exceeds a log entry. An estimate says when measuring is worth its time."""
        view = self.jobs.view if self.fixed_view is None else self.fixed_view
        layer = view.forming
        estimate = layer.most_entry_bytes()
        if estimate <= self._measure_at_bytes or view.depth != 1:  # the job may undo an inner layer
            return
        size = layer.entry_bytes()
        self._measure_at_bytes = estimate + max(view.most_bytes - size, view.most_bytes // BATCH_SIZE_DIVISOR)
        try:
            view.check_size(size)
        except KvError as error:
            reached("a write is refused before its end, because it is too large")
            self.abort(error)

    def suspend(self) -> None:
        if self.fault is None:
            self.worker.parent.switch()
        if self.fault is not None:
            raise Aborted

    def release(self, ticket: Ticket) -> None:
        self.ticket = None
        if self.done:
            self.jobs.proceed(self)

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        reached("the fixed view of a job is not confirmed")
        self.abort(fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL))
        self.release(ticket)


def _run(job: Job) -> None:
    try:
        job.result = job.work(job.jobs.view if job.fixed_view is None else job.fixed_view)
    except Aborted:
        reached("a job is aborted halfway")
    except Exception as error:
        job.result = error
    if job.writes and job.fault is None:
        _finish_writes(job)
    job.done = True


def _finish_writes(job: Job) -> None:
    """Encode and measure the job's writes while it can still be suspended, because that may read further records."""
    view = job.jobs.view
    try:
        view.check_size()
        if view.needs_own_entry:
            reached("a large job gets a log entry of its own")
            job.needs_own_entry = True
            job.suspend()  # its client first settles its earlier requests
    except Aborted:
        reached("a job is aborted halfway")
    except Exception as error:
        job.abort(_fault_of_keeping(error))


def _fault_of_keeping(error: Exception) -> KvError:
    if isinstance(error, KvError):
        return error
    log.error("the writes of a request could not be kept", exc_info=error)
    return KvError(Fault.INTERNAL)


def _serve() -> None:
    """Run one job after another in this greenlet, because creating a greenlet costs more than most jobs."""
    parent: Any = getcurrent().parent
    while True:
        _run(parent.switch())


def _soon(callback: Callable[[], None]) -> None:
    asyncio.get_running_loop().call_soon(callback)


class Jobs:
    """The jobs of one API."""

    def __init__(self, store: Store, clock: Clock) -> None:
        self.view = store.view
        self.stopwatch_ns: Callable[[], int] = clock.stopwatch_ns
        self.schedule: Callable[[Callable[[], None]], None] = _soon
        self.writer: Job | None = None
        self.current: Job | None = None
        """The job whose slice is running."""
        self.budget = store.budget
        self.running: dict[Job, None] = {}
        """The jobs that want their next slice, or only have to be ended."""
        self.writes_wait = False
        """No request may begin to write, because background work goes first or the log is behind (`scheduler`)."""
        self.on_writer_ended: Callable[[], None] = lambda: None
        self._waiting_writers: dict[Job, None] = {}
        self._reads: Places[Job] = Places()
        self._searches: Places[Job] = Places()
        self._ending: deque[Job] = deque()
        """The running jobs that are done or aborted. They go first, because that costs little and frees memory."""
        self._arrivals = 0
        self._turns = 0
        self.fixed_views = 0
        """The number of fixed views taken so far."""
        self._store = store
        self._clock = clock
        self._spare: list[Any] = []
        self._scheduled = False
        self._scheduled_at = 0
        store.budget.sources.append(self._begun)
        store.hooks.on_writes_dropped.append(self._writes_dropped)
        store.hooks.on_no_space_for_reads.append(self._end_long_reads)
        store.hooks.on_not_serving.append(lambda: self.abort_all(KvError(Fault.NOT_LEADER)))

    def _begun(self) -> list[Job]:
        return [*self.running] if self.current is None else [*self.running, self.current]

    def start(self, job: Job) -> None:
        """Like `add`, but a job that writes gets its first slice now, and is usually `done` after it."""
        if not job.writes or self.writer is not None:
            self.add(job)
            return
        self.run_slice(job)
        if not job.done:
            self.proceed(job)

    def proceed(self, job: Job) -> None:
        self.running[job] = None
        if job.done or job.fault is not None:
            self._ending.append(job)
        self.work_soon()

    def add(self, job: Job) -> None:
        self._arrivals += 1
        job.number = self._arrivals
        if job.writes:
            self._waiting_writers[job] = None
        else:
            self._places_of(job).add(job)
        if job.fault is not None:
            self.end_soon(job)
        self.work_soon()

    def _places_of(self, job: Job) -> Places[Job]:
        return self._searches if job.searches else self._reads

    def end_soon(self, job: Job) -> None:
        """Schedule the end of an aborted read, which need not wait for a place or a slice."""
        if not job.writes and (job in self.running or self._places_of(job).withdraw(job)):
            self.proceed(job)

    def hold_writes(self, must_wait: bool) -> None:
        self.writes_wait = must_wait
        self.work_soon()

    def add_when(self, job: Job, is_ready: Callable[[], bool], seconds: float) -> None:
        """`add` as soon as `is_ready` returns True, but after `seconds` at the latest."""
        if seconds <= 0 or job.fault is not None or not self._store.serving or is_ready():
            self.add(job)
        else:
            pause = THRESHOLDS.job_poll_ns / 1e9
            asyncio.get_running_loop().call_later(pause, self.add_when, job, is_ready, seconds - pause)

    @property
    def waiting_count(self) -> int:
        return len(self._waiting_writers) + self._reads.waiting_count + self._searches.waiting_count

    @property
    def has_searches(self) -> bool:
        return bool(self._searches.holders or self._searches.waiting_count)

    @property
    def idle(self) -> bool:
        return not (self.running or self.waiting_count)

    def abort_all(self, fault: KvError) -> None:
        for job in (*self.running, *self._waiting_writers, *self._reads.waiting, *self._searches.waiting):
            if job.leading:
                job.abort(fault)

    def _end_long_reads(self) -> None:
        for job in list(self.running):
            if job.fixed_view is not None and not job.done:
                job.abort(KvError(Fault.OVERLOAD, "the disk is too full for a long read; nothing was done"))

    def _writes_dropped(self, cause: KvError) -> None:
        """Abort the writing job, which may have read the dropped writes. After NOT_LEADER, both are repeated."""
        if self.writer is not None:
            self.writer.abort(KvError(cause.fault, cause.message, code=cause.code))

    def work_soon(self) -> None:
        if self._scheduled:
            return
        may_write = bool(self._waiting_writers) and not self.writes_wait
        if self.running or may_write or self._reads.waiting_count or self._searches.waiting_count:
            self._scheduled, self._scheduled_at = True, self.stopwatch_ns()
            self.schedule(self._work)

    def _work(self) -> None:
        """Let the jobs take turns for one slice or, on a busy node, for as long as they have just waited."""
        now, slice_ns = self.stopwatch_ns(), THRESHOLDS.slice_ns
        end = now + max(slice_ns, min(now - self._scheduled_at, _MAX_SLICES * slice_ns))
        all_sleep = False
        try:
            while (job := self._next()) is not None:
                self._continue(job)
                if job.writes and job.done:
                    self._run_between_writers()
                if self.stopwatch_ns() >= end:
                    break
            else:
                all_sleep = bool(self.running)  # the first one to wake up schedules the work again
        finally:
            self._scheduled = False
            if not all_sleep:
                self.work_soon()

    def _run_between_writers(self) -> None:
        """Start reads and background work right after a writer has ended, because the next may follow at once."""
        for places in (self._reads, self._searches):
            if (job := self._admit_read(places)) is not None:
                self._continue(job)
        self.on_writer_ended()

    def _next(self) -> Job | None:
        while self._ending:
            job = self._ending.popleft()
            if job in self.running and (job.done or job.fault is not None):
                return job
        self._turns += 1
        writer = self.writer
        reads = [job for job in self.running if not job.writes and not job.is_asleep]
        if writer is not None and not writer.is_asleep and (self._turns % 2 or not reads):
            return writer
        if reads and self._turns // 2 % _OLDEST_SHARE == 0:
            return min(reads, key=lambda job: job.number)
        begun = self._begin_waiting()
        if begun is not None or not reads:
            return begun
        return min(reads, key=lambda job: job.longest_ns)

    def _begin_waiting(self) -> Job | None:
        """Return a waiting job that may begin. Writers, searches and other reads take turns."""
        for kind in range(self._turns, self._turns + 3):
            if kind % 3:
                job = self._admit_read(self._searches if kind % 3 == 1 else self._reads)
            else:
                job = self._next_writer()
            if job is not None:
                return job
        return None

    def _next_writer(self) -> Job | None:
        if self.writer is not None or self.writes_wait or not self._waiting_writers:
            return None
        job = next(iter(self._waiting_writers))
        del self._waiting_writers[job]
        return job

    def _admit_read(self, places: Places[Job]) -> Job | None:
        """Give a waiting read a place, and return it. Without a free place, let a much longer read give up its own."""
        # A fixed view waits for the writer, because a key that the writer renews may expire meanwhile.
        job = places.next_waiting() if places.waiting_count and self.writer is None else None
        if job is None:
            return None
        if len(places.holders) >= (THRESHOLDS.search_jobs if places is self._searches else THRESHOLDS.reading_jobs):
            longer = places.holder_to_restart(job)
            if longer is None:
                return None
            self._restart(longer, places)
        places.give_place(job)
        return job

    def _restart(self, job: Job, places: Places[Job]) -> None:
        reached("a long read gives its place to a shorter one")
        job.fault = _RESTART
        del self.running[job]
        self.run_slice(job)
        job.done, job.result, job.worker, job.expected = False, None, None, None
        job.slices = job.place_ns = job.expected_bytes = job.grown_bytes = job.least_resident = 0
        job.restarted()
        places.add(job)
        if job.fault is _RESTART:
            job.fault = None
        else:
            self.end_soon(job)

    def _continue(self, job: Job) -> None:
        self.running.pop(job, None)
        if not job.slices:
            self.view.now_ms = self._clock.wall_ms()
        if job.leading and not self._store.serving:
            job.abort(KvError(Fault.NOT_LEADER))
        if not job.done:
            self.run_slice(job)
        if not job.done:
            self.proceed(job)
        elif job.ticket is None:
            self.view.dependency = None
            if job.writes and job.fault is None:
                self.view.depend_on_all()  # the batches from which it has read may have been committed since
            job.ended()

    def run_slice(self, job: Job) -> None:
        view = self.view
        dependency = view.dependency
        started = self.stopwatch_ns()
        job.slice_end = started + THRESHOLDS.slice_ns
        if job.writes:
            if job.needs_own_entry:
                view.propose_now()
                dependency = None
            view.take_up(job.layers)
            self.writer = job
        job.enter()
        reader = view.read_as(job) if job.writes else view.reader
        outer, self.current = self.current, job
        try:
            if job.slices:  # most jobs have only one, in which they cannot take much
                self._switch_and_measure(job)
            else:
                self._switch(job)
        finally:
            self.current = outer
            view.reader = reader
        job.slices += 1
        if job.done:
            self._end(job)
        elif job.writes:
            reached("a job that writes is suspended")
            job.layers = view.set_aside()
            view.dependency = dependency
        job.leave()
        spent = self.stopwatch_ns() - started
        job.spent_ns += spent
        job.place_ns += spent
        job.longest_ns = max(job.longest_ns, job.place_ns)

    def _switch_and_measure(self, job: Job) -> None:
        before = self.budget.resident()
        self._switch(job)
        after = self.budget.resident()
        # Other threads take memory during slices, too, and may free it in between.
        job.least_resident = min(job.least_resident or before, before, after)
        job.grown_bytes = max(0, min(job.grown_bytes + after - before, after - job.least_resident))
        self.budget.note(max(0, after - before))

    def _switch(self, job: Job) -> None:
        if job.worker is None:
            if not job.writes and job.fixed_view is None and job.fault is None:
                self._fix_view(job)
            if job.fault is not None:
                job.done = True
                return
            if not self._spare:
                self._spare.append(greenlet(_serve))
                self._spare[0].switch()
            job.worker = self._spare.pop()
        job.worker.switch(job)

    def _fix_view(self, job: Job) -> None:
        store = self._store
        self.fixed_views += 1
        try:
            job.fixed_view = store.fixed_view(job.pause) if job.leading else job.local_view(store)
        except KvError as error:
            job.abort(error)
            return
        except Exception:
            log.exception("a request could not get a fixed view of the data")
            job.abort(KvError(Fault.INTERNAL))
            return
        job.fixed_view.reader = job
        job.ticket = ticket = store.settle() if job.leading else None
        if ticket is not None:
            ticket.wait(job)

    def _end(self, job: Job) -> None:
        job.expected = None
        if job.worker is not None:
            self._spare.append(job.worker)
        if job.fixed_view is not None:
            job.fixed_view.close()
            job.fixed_view = None
        if not job.writes:
            self._places_of(job).holders.pop(job, None)
            return
        self.writer = None
        try:
            if job.fault is None:
                self.view.keep()
        except Exception as error:
            job.fault = _fault_of_keeping(error)
        while self.view.depth:
            reached("the writes of a job are discarded")
            self.view.undo()
