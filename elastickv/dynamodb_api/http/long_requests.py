"""Executes long requests one after the other, in slices of a few milliseconds (see `model.pacing`).

A greenlet keeps the stack of a request that is suspended. One that only reads has a snapshot, and delays no other.
One that may write keeps its writes in layers that other requests do not see. Other DynamoDB writes wait for it, so what
it has read is still true when it ends, and it takes effect at that moment. Reads, the other APIs and Raft continue.

Decision: docs/decisions/0083-costly-dynamodb-requests.md
"""

from __future__ import annotations

import asyncio
from collections import deque
from time import perf_counter, thread_time
from typing import Any, Protocol

from greenlet import getcurrent, greenlet

from elastickv.clock import Clock
from elastickv.dynamodb_api.http.dispatch import UNPARSED, Exchange, Router
from elastickv.dynamodb_api.model.pacing import PACE, Pace, Postponed
from elastickv.kv.batch import Layered
from elastickv.kv.ports import Store
from elastickv.kv.view import View

SLICE_SECONDS = 0.003


class Caller(Protocol):
    """Whoever waits for a long request. At most one of the last two methods is called."""

    def is_waiting(self) -> bool:
        """If not, the request is dropped."""

    def wrap(self, encoded: bytes) -> bytes:
        """Create the result from the JSON of the response. This is a part of the request, and may pause."""

    def executed(self, result: bytes | Exception) -> None:
        """Receive the result. On the leader, call `Store.settle`."""

    def not_executed(self) -> None:
        """This node is not the leader any more."""


class _Dropped(Exception):
    """Ends a suspended request."""


class _Job(Pace):
    def __init__(self, exchange: Exchange, caller: Caller, *, leading: bool) -> None:
        super().__init__()
        assert exchange.route is not None
        self.in_slices = True
        self.exchange = exchange
        self.caller = caller
        self.write = exchange.route.write
        self.leading = leading
        """False for a read that a follower may answer."""
        self.worker: greenlet | None = None
        self.layers: list[Layered] = []
        """Its writes while it is suspended, newest first."""
        self.slice_end = 0.0
        self.outdated = False
        """The writes that it has read were dropped, or another leader may have written."""

    def checkpoint(self, *, long: bool = False) -> None:
        self.pause()

    def pause(self) -> None:
        if perf_counter() > self.slice_end:
            began = thread_time()
            parent = getcurrent().parent
            assert parent is not None
            parent.switch()
            self.others_cpu += thread_time() - began


class LongRequests:
    def __init__(self, store: Store, clock: Clock, router: Router) -> None:
        self._store = store
        self._view = store.view
        self._clock = clock
        self._router = router
        self._at_once = Pace()
        self._queue: deque[_Job | asyncio.Future[None]] = deque()
        self._scheduled = False
        self.writing = False
        """A request that may write is suspended. Nothing else may change the data of this API."""
        store.hooks.on_serving.append(self._outdate)
        store.hooks.on_not_serving.append(self._outdate)

    def execute(self, exchange: Exchange, parsed: dict[str, Any]) -> bytes | None:
        """Like `Router.execute`. Returns None if nothing was done, and the request must be passed to `postpone`."""
        assert exchange.route is not None
        if parsed is UNPARSED or (self.writing and exchange.route.write):
            return None
        view = self._view
        dependency = view.dependency
        self._at_once.cpu_end = 0.0
        token = PACE.set(self._at_once)
        try:
            return self._router.execute(exchange, parsed, view)
        except Postponed:
            view.dependency = dependency
            return None
        finally:
            PACE.reset(token)

    def postpone(self, exchange: Exchange, caller: Caller, *, on_follower: bool = False) -> None:
        """Execute a request after those that were postponed before. Its JSON is parsed again then, because it needs
        much more memory than the text. `on_follower` is for reads that the leader has confirmed."""
        self._queue.append(_Job(exchange, caller, leading=not on_follower))
        self._schedule()

    async def wait_for_turn(self) -> None:
        """Wait until the caller may write, which it must do before its next await."""
        while self.writing:
            turn = asyncio.get_running_loop().create_future()
            self._queue.insert(1, turn)
            await turn

    def _outdate(self) -> None:
        job = self._queue[0] if self._queue else None
        if isinstance(job, _Job) and job.worker is not None:
            job.outdated = job.leading

    def _schedule(self) -> None:
        if not self._scheduled and self._queue:
            self._scheduled = True
            asyncio.get_running_loop().call_soon(self._work)

    def _work(self) -> None:
        slice_end = perf_counter() + SLICE_SECONDS
        try:
            while self._queue:
                job = self._queue[0]
                if not isinstance(job, _Job):
                    self._queue.popleft()
                    if not job.done():
                        job.set_result(None)  # its task runs before the next slice
                    break
                job.slice_end = slice_end
                self._continue(job)
                if perf_counter() > slice_end:
                    break
        finally:
            self._scheduled = False
            self._schedule()

    def _continue(self, job: _Job) -> None:
        """Run the first job for one slice."""
        view = self._view
        is_wanted = job.caller.is_waiting()
        if not is_wanted or (job.leading and not self._store.serving):
            self._drop(job)
            self._queue.popleft()
            if is_wanted:
                job.caller.not_executed()
            return
        if job.outdated:
            self._drop(job)
        view.now_ms = self._clock.wall_ms()
        depth = len(view.inflight)
        self._take_up(job)
        if job.worker is None:
            job.worker = greenlet(lambda: self._run(job))
        result = job.worker.switch()
        if not job.worker.dead:
            while len(view.inflight) > depth:
                job.layers.append(view.set_aside())
            self.writing = job.write
            view.dependency = None
            return
        self._queue.popleft()
        view.dependency = None
        if job.leading:
            view.depend_on_all()  # the batches from which it has read may have been committed since
        job.caller.executed(result)

    def _take_up(self, job: _Job) -> None:
        self.writing = False
        while job.layers:
            self._view.take_up(job.layers.pop())

    def _drop(self, job: _Job) -> None:
        """Undo what the job has done, so that it can begin again."""
        if job.worker is not None:
            self._take_up(job)
            job.worker.throw(_Dropped)
            self._view.dependency = None
        job.worker, job.outdated = None, False

    def _run(self, job: _Job) -> bytes | Exception:
        PACE.set(job)  # each greenlet has its own context

        def execute(view: View) -> bytes:
            parsed = self._router.parse(job.exchange, also_large=True)
            job.pause()
            result = job.caller.wrap(self._router.execute(job.exchange, parsed, view))
            job.pause()
            del parsed  # this takes milliseconds if it is large
            job.pause()
            return result

        try:
            if job.write:
                return self._view.atomically(execute)
            snapshot = self._store.snapshot(job.pause) if job.leading else self._store.committed(job.pause)[0]
            try:
                return execute(snapshot)
            finally:
                snapshot.close()
        except Exception as error:
            return error
