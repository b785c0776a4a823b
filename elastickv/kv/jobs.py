"""Runs long work in slices of a few milliseconds, between which the event loop continues.

A *job* runs in a greenlet. The view counts what it reads and writes, and suspends it when its slice is over.

- A job that may write has a layer of its own, which nobody else sees. It takes effect at its end, as a whole. The API
  must let nothing else change its data while `Jobs.writer` is set.
- A job that only reads has a snapshot, and delays nobody. It takes the snapshot when it is its turn.

An aborted job is unwound by `Aborted`, and its layer is discarded whatever it does then.

A job counts against the budget of the clients (`process.budget`) with what the process grows during its slices. So no
command has to estimate its memory, unless it takes much of it in one step (`Job.will_hold`).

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
from elastickv.kv.batch import Batch
from elastickv.kv.interruptions import Aborted
from elastickv.kv.ports import Store, Ticket
from elastickv.kv.snapshot_view import SnapshotView
from elastickv.kv.view import View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

NO_MEMORY: Final = "the request needs more memory than the node has left for clients; nothing was done"


@mypyc_attr(allow_interpreted_subclasses=True)
class Job:
    def __init__(self, jobs: Jobs, writes: bool, leading: bool = True) -> None:
        """Without `leading`, the job reads what this node has applied, and needs no leadership."""
        self.jobs = jobs
        self.writes = writes
        self.leading = leading
        self.searches = False
        """Searches have places of their own, so that they and other long reads do not wait for each other."""
        self.result: object = None
        """What `work` has returned or raised."""
        self.fault: KvError | None = None
        """Why it was aborted."""
        self.done = False
        self.slices = 0
        self.spent_ns = 0
        self.slice_end = 0
        self.worker: Any = None
        self.layers: list[Batch] = []
        """Its writes while it is suspended."""
        self.snapshot: SnapshotView | None = None
        self.ticket: Ticket | None = None
        """What its snapshot waits for. The job does not end before that."""
        self.expected_bytes = 0
        self.grown_bytes = 0
        self.least_resident = 0
        """The least memory of the process since the second slice began."""

    @abstractmethod
    def work(self, view: View) -> object: ...

    def local_snapshot(self, store: Store) -> SnapshotView:
        """The snapshot of a job that is not `leading`."""
        return store.committed(self.pause)[0]

    def enter(self) -> None:
        """A slice begins. The view has the job's writes."""

    def leave(self) -> None:
        """A slice has ended. If the job is `done`, its writes were kept, unless it has a `fault`."""

    def ended(self) -> None:
        """The job is done, later than in `Jobs.start`. Answer its request."""

    def abort(self, fault: KvError) -> None:
        """Let the job end without any effect."""
        if self.fault is None and not (self.done and self.writes):
            self.fault = fault

    def will_hold(self, size: int) -> None:
        """Announce that the job needs this much memory in all. Raises Aborted if it may not have it."""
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
        if self.fault is not None or self.jobs.stopwatch_ns() >= self.slice_end:
            self.suspend()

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
        reached("the snapshot of a job is not confirmed")
        self.abort(fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL))
        self.release(ticket)


def _run(job: Job) -> None:
    try:
        job.result = job.work(job.jobs.view if job.snapshot is None else job.snapshot)
    except Aborted:
        reached("a job is aborted halfway")
    except Exception as error:
        job.result = error
    job.done = True


def _serve() -> None:
    """The life of a greenlet. It is used again, because a new one costs more than most jobs."""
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
        self.running: deque[Job] = deque()
        self.waiting: deque[Job] = deque()
        self.waiting_searches: deque[Job] = deque()
        self.snapshots = 0
        """How many were taken."""
        self._store = store
        self._clock = clock
        self._spare: list[Any] = []
        self._turns: list[asyncio.Future[None]] = []
        self._scheduled = False
        store.budget.sources.append(self._begun)
        store.hooks.on_serving.append(self._writes_dropped)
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
        self.running.append(job)
        self._schedule()

    def add(self, job: Job) -> None:
        (self.waiting_searches if job.searches else self.waiting).append(job)
        self._schedule()

    def add_when(self, job: Job, is_ready: Callable[[], bool], seconds: float) -> None:
        """`add` as soon as `is_ready` returns True, but after `seconds` at the latest."""
        if seconds <= 0 or job.fault is not None or not self._store.serving or is_ready():
            self.add(job)
        else:
            pause = THRESHOLDS.job_poll_ns / 1e9
            asyncio.get_running_loop().call_later(pause, self.add_when, job, is_ready, seconds - pause)

    @property
    def idle(self) -> bool:
        return not (self.running or self.waiting or self.waiting_searches)

    async def wait_for_turn(self) -> None:
        """Wait until the caller may write, which it must do before its next await."""
        while self.writer is not None:
            self._turns.append(asyncio.get_running_loop().create_future())
            await self._turns[-1]

    def abort_all(self, fault: KvError) -> None:
        for job in (*self.running, *self.waiting, *self.waiting_searches):
            if job.leading:
                job.abort(fault)

    def _writes_dropped(self) -> None:
        if self.writer is not None:
            self.writer.abort(KvError(Fault.NO_QUORUM, "earlier writes failed; nothing was done"))

    def _schedule(self) -> None:
        if not self._scheduled and not self.idle:
            self._scheduled = True
            self.schedule(self._work)

    def _work(self) -> None:
        """Let the jobs take turns, for one slice."""
        end = self.stopwatch_ns() + THRESHOLDS.slice_ns
        try:
            while not self.idle:
                self._continue(self._next())
                if self._give_turns() or self.stopwatch_ns() >= end:
                    break
        finally:
            self._scheduled = False
            self._schedule()

    def _next(self) -> Job:
        # A snapshot waits for the writer, because a key that the writer renews may expire meanwhile.
        if self.writer is None and (self.waiting or self.waiting_searches):
            searches = len([job for job in self.running if job.searches])
            if self.waiting and (self.waiting[0].writes or len(self.running) - searches < THRESHOLDS.reading_jobs):
                self.view.now_ms = self._clock.wall_ms()
                return self.waiting.popleft()
            if self.waiting_searches and searches < THRESHOLDS.search_jobs:
                self.view.now_ms = self._clock.wall_ms()
                return self.waiting_searches.popleft()
        return self.running.popleft()

    def _give_turns(self) -> bool:
        if self.writer is not None or not self._turns:
            return False
        for turn in self._turns:
            if not turn.done():
                turn.set_result(None)
        self._turns.clear()
        return True

    def _continue(self, job: Job) -> None:
        if job.leading and not self._store.serving:
            job.abort(KvError(Fault.NOT_LEADER))
        if not job.done:
            self.run_slice(job)
        if not job.done:
            self.running.append(job)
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
            view.take_up(job.layers)
            self.writer = job
        job.enter()
        if job.writes:
            view.pause_with(job.pause)
        outer, self.current = self.current, job
        try:
            if job.slices:  # most jobs have only one, in which they cannot take much
                self._switch_and_measure(job)
            else:
                self._switch(job)
        finally:
            self.current = outer
            view.pause_with(None)
        job.slices += 1
        if job.done:
            self._end(job)
        elif job.writes:
            reached("a job that writes is suspended")
            job.layers = view.set_aside()
            view.dependency = dependency
        job.leave()
        job.spent_ns += self.stopwatch_ns() - started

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
            if not job.writes and job.snapshot is None and job.fault is None:
                self._take_snapshot(job)
            if job.fault is not None:
                job.done = True
                return
            if not self._spare:
                self._spare.append(greenlet(_serve))
                self._spare[0].switch()
            job.worker = self._spare.pop()
        job.worker.switch(job)

    def _take_snapshot(self, job: Job) -> None:
        store = self._store
        self.snapshots += 1
        try:
            job.snapshot = store.snapshot(job.pause) if job.leading else job.local_snapshot(store)
        except KvError as error:
            job.abort(error)
            return
        except Exception:
            log.exception("a request could not get a snapshot of the data")
            job.abort(KvError(Fault.INTERNAL))
            return
        job.ticket = ticket = store.settle() if job.leading else None
        if ticket is not None:
            ticket.wait(job)

    def _end(self, job: Job) -> None:
        if job.worker is not None:
            self._spare.append(job.worker)
        if job.snapshot is not None:
            job.snapshot.close()
            job.snapshot = None
        if not job.writes:
            return
        self.writer = None
        try:
            if job.fault is None:
                self.view.check_size()
                self.view.keep()
        except KvError as error:
            job.fault = error
        except Exception:
            log.exception("the writes of a request could not be kept")
            job.fault = KvError(Fault.INTERNAL)
        while self.view.depth:
            reached("the writes of a job are discarded")
            self.view.undo()
