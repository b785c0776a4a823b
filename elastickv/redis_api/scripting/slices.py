"""Runs scripts, and commands that write much, in slices of a few milliseconds, so that they never block the event loop.

Most scripts end within their first slice. One that does not is suspended: a greenlet keeps its stack, and the layer
from `View.begin` keeps its writes. Heartbeats, elections and the other APIs continue meanwhile. Redis clients wait, and
get a BUSY error when the script takes too long (`connection`). When the script ends, all its writes are logged as one
entry. If this node loses leadership before that, all of them are dropped.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, Final

from greenlet import GreenletExit, getcurrent, greenlet

from elastickv.errors import Fault, KvError
from elastickv.kv.batch import Layered
from elastickv.kv.ports import Ticket
from elastickv.redis_api.codecs.errors import RedisError, from_fault
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.atomic import begin, keep
from elastickv.redis_api.execution.session import Later
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Event
from elastickv.thresholds import THRESHOLDS

_SUSPENDED: Final = object()

LEADER_CHANGED: Final = RedisError(
    b"CLUSTERDOWN the leader changed before the script ended; nothing was done, and it may be repeated"
)
STOPPING: Final = RedisError(b"CLUSTERDOWN the node stops; the script was ended and nothing was done")


class Job:
    """One script or command, from its start to its reply."""

    def __init__(self, work: Callable[[], object], now_ms: int) -> None:
        self.work = work
        self.now_ms = now_ms
        self.layer: Layered | None = None
        self.events: list[Event] = []
        """The Pub/Sub messages that it has published so far."""
        self.dropped: RedisError | None = None
        """Why its writes were dropped; None when they were not."""
        self.outcome: asyncio.Future[object] | None = None
        """The reply that its client waits for, after the first suspension."""
        self.later: Later | None = None
        """The placeholder that its client got instead of a reply."""
        self.result: object = None

    def drop(self, reason: RedisError) -> None:
        """Drop its writes. The first reason stays."""
        self.dropped = self.dropped or reason
        self.layer = None

    def release(self, ticket: Ticket) -> None:
        """The log entry with its writes is committed."""
        self.settle(None)

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        error = fault if isinstance(fault, KvError) else KvError(Fault.INTERNAL)
        self.settle(LEADER_CHANGED if error.fault is Fault.NOT_LEADER else from_fault(error))

    def settle(self, error: RedisError | None) -> None:
        outcome = self.outcome
        assert outcome is not None
        if outcome.done():
            return  # the client has gone
        reply = self.reply if error is None else error
        if isinstance(reply, RedisError):
            outcome.set_exception(reply)
        else:
            outcome.set_result(reply)

    @property
    def reply(self) -> object:
        result = self.result
        unexpected = isinstance(result, BaseException) and not isinstance(result, RedisError)
        return from_fault(KvError(Fault.INTERNAL)) if unexpected else result


def _nothing() -> None:
    pass


class Slices:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._view = state.view
        self._worker: greenlet | None = None
        self._parent: greenlet | None = None
        self._job: Job | None = None
        """The job that is running now."""
        self._slice_end = 0
        self._abandoned = False
        self.suspended: Job | None = None
        """The unfinished job that is suspended, if there is one."""
        self.on_finished: Callable[[], None] = lambda: None
        """Called when a suspended job has ended, so that the waiting clients continue."""

    @property
    def dropped(self) -> bool:
        """Whether the writes of the running job were dropped. It then only has to end."""
        return self._job is not None and self._job.dropped is not None

    def run(self, work: Callable[[], object]) -> object:
        """Run `work` and return its result, or `Later` when it takes longer than a slice.

        Exceptions of `work` are raised here; its writes up to then stay, as in Redis. A nested call belongs to the job
        that is running.
        """
        if self._job is not None:
            return work()
        view = self._view
        depended, pinned = view.dependency, view.pinned
        job = Job(work, view.now_ms)
        announced = begin(self._state, self._yield_within_command)
        outcome = self._continue(job)
        if outcome is not _SUSPENDED:
            keep(self._state, announced)
            if isinstance(outcome, BaseException):
                raise outcome
            return outcome
        self._suspend(job, announced)
        view.dependency = depended
        if pinned is not None and view.pinned is None and pinned in view.inflight:
            view.pinned = pinned
        job.outcome = asyncio.get_running_loop().create_future()
        self.suspended = job
        self._state.databases.script_suspended = True
        self._state.check_pauses()
        asyncio.get_running_loop().call_soon(self._resume)
        job.later = Later(self._wait(job.outcome))
        return job.later

    async def _wait(self, outcome: asyncio.Future[object]) -> object:
        return await outcome

    def maybe_yield(self) -> None:
        """Yield to the event loop when the slice is over. Running jobs call this often."""
        if self._job is None or self._parent is None or self._state.stopwatch_ns() < self._slice_end:
            return
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return  # there is no event loop to yield to
        suspended_at = self._state.stopwatch_ns()
        try:
            self._parent.switch(_SUSPENDED)
            self._state.suspended_ns += self._state.stopwatch_ns() - suspended_at
        except GreenletExit:
            # This object is being garbage-collected: let the job end.
            self._abandoned = True
            self._job = job = Job(_nothing, 0)
            job.dropped = STOPPING

    def _yield_within_command(self) -> None:
        """`maybe_yield` for commands within the job; ends the command when its writes were dropped meanwhile."""
        if self._state.stopwatch_ns() < self._slice_end or getcurrent() is not self._worker:
            return
        self.maybe_yield()
        if self.dropped:
            raise KvError(Fault.NOT_LEADER)

    def drop(self, reason: RedisError) -> None:
        """Drop the writes of the suspended job: the leader changed, proposals were dropped, or the node stops."""
        job = self.suspended
        if job is not None and job.dropped is None:
            job.drop(reason)
            self._resume()

    # greenlets

    def _continue(self, job: Job) -> object:
        """Run the job until it ends or yields. Returns its result, its exception as an object, or _SUSPENDED."""
        worker = self._worker
        if worker is None or worker.dead:
            self._parent = getcurrent()
            worker = self._worker = greenlet(self._work)
            worker.switch()
        self._job = job
        self._slice_end = self._state.stopwatch_ns() + THRESHOLDS.slice_ns
        try:
            return worker.switch(job.work if job.outcome is None else None)
        finally:
            self._job = None

    def _work(self) -> None:
        parent = self._parent
        assert parent is not None
        outcome: Any = None
        while not self._abandoned:
            work = parent.switch(outcome)
            try:
                outcome = work()
            except Exception as error:
                outcome = error

    # suspending and resuming

    def _suspend(self, job: Job, announced: int) -> None:
        outgoing = self._state.outgoing
        job.events += outgoing[announced:]
        del outgoing[announced:]
        self._state.databases.save_sizes()
        job.layer = self._view.set_aside()

    def _resume(self) -> None:
        job = self.suspended
        if job is None:
            return
        view = self._view
        if not self._state.store.serving:
            job.drop(LEADER_CHANGED)
        if job.layer is not None:
            view.now_ms = job.now_ms
            view.take_up(job.layer)
        started = self._state.stopwatch_ns()
        outcome = self._continue(job)
        assert job.later is not None
        job.later.spent_ns += self._state.stopwatch_ns() - started
        if outcome is _SUSPENDED:
            if job.dropped is None:
                self._suspend(job, 0)
                view.dependency = None
            asyncio.get_running_loop().call_soon(self._resume)
            return
        self.suspended = None
        self._state.databases.script_suspended = False
        job.result = outcome
        assert job.outcome is not None
        if job.dropped is not None:
            if not job.outcome.done():
                job.outcome.set_exception(job.dropped)
        else:
            try:
                keep(self._state, len(self._state.outgoing))
            except KvError as error:
                job.result = from_fault(error)
                job.events.clear()
            # It may have read any uncommitted write. Once its own entry is committed, so are all of those.
            view.dependency = view.forming
            view.forming.must_log = True
            self._state.outgoing[:0] = job.events
            if self._state.on_executed is not None:
                self._state.on_executed(job.later.session, job.later.original)
            if job.later.before_commit is not None:
                job.later.before_commit(job.reply)
            ticket = self._state.store.settle()
            if self._state.outgoing:
                Announcements(self._state).after(ticket)
            if ticket is None:
                job.settle(None)
            else:
                ticket.wait(job)
        self.on_finished()
