"""Executes requests at once, and those that turn out to be long (`model.pacing`) as jobs (`kv.long_requests.jobs`).

DynamoDB writes wait while a job that may write is suspended, and while background work is behind
(`kv.background.scheduler`). Reads, the other APIs and Raft continue.

A request that needs a record from the disk (`kv.disk_waits`) is undone, and starts again when the record is
fetched. So it holds up neither other writers nor the places of reading jobs. Only a long read, and a write whose pages
do not stay in the cache, sleep within their jobs.

Decision: docs/decisions/0036-jobs.md
"""

from __future__ import annotations

from collections import deque
from functools import partial
from time import thread_time
from typing import Any, Final, Protocol

from elastickv.clock import Clock
from elastickv.dynamodb_api.http.dispatch import UNPARSED, Exchange, Router
from elastickv.dynamodb_api.model.pacing import PACE, Pace
from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.cold.fetching import PagedState, Span
from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.interruptions import Cold, Interruption
from elastickv.kv.long_requests.jobs import NO_MEMORY, Job, Jobs
from elastickv.kv.ports import Store
from elastickv.kv.replication.local_reads import LocalReads
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.process.activity import ACTIVITY

_FETCH_BYTES: Final = 2048
_WANTED_BYTES: Final = 256
"""The approximate memory of a request that waits for the disk, and of each key that it waits for."""


class Caller(Protocol):
    """Waits for a long request. At most one of `executed` and `not_executed` is called."""

    def is_waiting(self) -> bool:
        """Whether the caller still wants the result. If not, the request is aborted."""

    def has_left(self) -> bool:
        """Whether the request is a write that must not begin any more (`outages`). It ends with `not_executed`."""

    def wrap(self, encoded: bytes) -> bytes:
        """Create the result from the JSON of the response. This is a part of the request, and may pause."""

    def executed(self, result: bytes | Exception) -> None:
        """Receive the result. On the leader, call `Store.settle`."""

    def not_executed(self) -> None:
        """Called instead of `executed` if this node is not the leader any more, or cannot read its state."""


def _writes(exchange: Exchange) -> bool:
    assert exchange.route is not None
    return exchange.route.write and not exchange.only_reads


class LongRequests:
    def __init__(self, store: Store, clock: Clock, router: Router) -> None:
        self.jobs = Jobs(store, clock)
        self.scheduler = Scheduler(store, self.jobs)
        self.store = store
        self.clock = clock
        self.router = router
        self.local_reads = LocalReads(store, clock)
        self.fetching: dict[_Postponed, None] = {}
        """The requests that wait for the disk outside of a job."""
        self._at_once = Pace(clock.stopwatch_ns)
        self._begun: dict[Caller, _Postponed] = {}
        self._lines: dict[object, deque[_Postponed]] = {}
        """For each line (see `postpone`) with a request that has begun, the requests that wait behind that one."""
        store.budget.sources.append(self._holders)

    def _holders(self) -> list[_Postponed]:
        return list(self.fetching)

    def execute(self, exchange: Exchange, parsed: dict[str, Any]) -> bytes | None:
        """Like `Router.execute`. Returns None if nothing was done, and the request must be passed to `postpone`."""
        route = exchange.route
        assert route is not None
        if parsed is UNPARSED:
            return None
        if route.only_reads is not None:
            exchange.only_reads = route.only_reads(parsed)
        if (self.jobs.writer is not None or self.jobs.writes_wait) and _writes(exchange):
            return None
        view = self.jobs.view
        dependency = view.dependency
        self._at_once.end_ns = 0
        token = PACE.set(self._at_once)
        try:
            if view.cold.is_active:
                return self.waits_of(exchange).attempt(partial(self._execute_undoably, exchange, parsed, view))
            return self.router.execute(exchange, parsed, view)
        except (Interruption, NotServing) as error:
            if isinstance(error, NotServing) and view.writable:
                raise  # on a damaged leader the settling fails, too, and the next leader gets the request
            view.dependency = dependency
            return None
        finally:
            PACE.reset(token)

    def waits_of(self, exchange: Exchange) -> DiskWaits:
        if exchange.waits is None:
            exchange.waits = DiskWaits(self.jobs.view, has_job=True, job_writes=_writes(exchange))
        return exchange.waits

    def _execute_undoably(self, exchange: Exchange, parsed: dict[str, Any], view: View) -> bytes:
        """Give a layer even to a write of one item, which may meet a cold record after its first change."""
        assert exchange.route is not None
        if exchange.route.undo_on_error or not exchange.route.write:
            return self.router.execute(exchange, parsed, view)
        view.begin()
        try:
            encoded = self.router.execute(exchange, parsed, view)
        except BaseException:
            view.undo()
            raise
        view.keep()
        return encoded

    def postpone(self, exchange: Exchange, caller: Caller, *, on_follower: bool = False, line: object = None) -> None:
        """Execute a request as a job, or when its records are fetched. Its JSON is parsed again then, because it needs
        much more memory than the text. `on_follower` is for reads that the leader has confirmed. Requests with the same
        `line`, such as a connection, are executed one after the other."""
        request = _Postponed(self, exchange, caller, not on_follower, line)
        if line in self._lines:
            self._lines[line].append(request)
            return
        if line is not None:
            self._lines[line] = deque()
        self._begin(request)

    def _begin(self, request: _Postponed) -> None:
        self._begun[request.caller] = request
        request.proceed()

    def end(self, request: _Postponed) -> None:
        del self._begun[request.caller]
        self.continue_line(request.line)

    def continue_line(self, line: object) -> None:
        """Start the next request of this line, because the present request has ended."""
        if self._lines.get(line):
            self._begin(self._lines[line].popleft())
        else:
            self._lines.pop(line, None)

    def waits_for_disk(self, caller: Caller) -> bool:
        request = self._begun.get(caller)
        return request is not None and request.has_waited

    def abandon(self, caller: Caller) -> None:
        """Drop the reads from the disk for a caller that is not waiting any more."""
        request = self._begun.get(caller)
        if request is not None:
            request.abandon()

    def drop_abandoned(self) -> None:
        """Like `abandon`, for all callers that are not waiting any more."""
        for caller in list(self._begun):
            if not caller.is_waiting():
                self.abandon(caller)


class _Postponed:
    """A request that was not executed at once. Implements `process.budget.Holder` while it waits for the disk."""

    def __init__(self, requests: LongRequests, exchange: Exchange, caller: Caller, leading: bool, line: object) -> None:
        self.requests = requests
        self.exchange = exchange
        self.caller = caller
        self.leading = leading
        self.line = line
        self.waits = requests.waits_of(exchange)
        self.has_waited = False
        self.job: _Request | None = None
        self._held_bytes = 0

    def proceed(self) -> None:
        """Wait for the records that the request has lacked, or else run it as a job."""
        requests = self.requests
        if not self.waits.wanted:
            self.job = job = _Request(self)
            requests.jobs.add(job)
            return
        reached("a DynamoDB request waits for the disk")
        self.has_waited = True
        self._held_bytes = _FETCH_BYTES + _WANTED_BYTES * len(self.waits.wanted)
        self.waits.start(self._fetched)
        if self.line is None:  # a connection counts the bodies of its own requests
            self._held_bytes += len(self.exchange.request.encoded_body)
        requests.fetching[self] = None
        requests.store.budget.note(self._held_bytes)

    def _stop_fetching(self) -> bool:
        """Return whether the request was waiting for the disk."""
        self._held_bytes = 0
        if not self.waits.cancel():
            return False
        del self.requests.fetching[self]
        return True

    def _fetched(self) -> None:
        self._stop_fetching()
        requests = self.requests
        if requests.store.turns.is_over:
            requests.store.turns.wait(self._fetched)
        elif self.leading:
            self._repeat(requests.store.serving)
        elif requests.local_reads.allowed:
            requests.local_reads.join(self._repeat)
        else:
            self._repeat(False)

    def _repeat(self, may_execute: bool) -> None:
        if not (may_execute and self.caller.is_waiting()) or self.caller.has_left():
            self.finish(None)
            return
        requests = self.requests
        requests.jobs.view.now_ms = requests.clock.wall_ms()
        result: bytes | Exception | None
        try:
            encoded = requests.execute(self.exchange, requests.router.parse(self.exchange))
            result = None if encoded is None else self.caller.wrap(encoded)
        except Exception as error:
            result = error
        if result is None:
            self.proceed()
        else:
            self.finish(result)
        requests.store.turns.worked_until(requests.clock.stopwatch_ns())

    def finish(self, result: bytes | Exception | None) -> None:
        """`result` is None if the request was not executed."""
        self.requests.end(self)
        if not self.caller.is_waiting():
            return
        if result is None:
            self.caller.not_executed()
        else:
            self.caller.executed(result)

    def abandon(self) -> None:
        if self._stop_fetching():
            self.requests.end(self)
        elif self.job is not None:
            self.job.abort(KvError(Fault.SHUTTING_DOWN))

    def held_bytes(self) -> int:
        return self._held_bytes

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        if self._stop_fetching():  # another request may be halfway, so the response is made in the next turn
            self.requests.store.turns.schedule(self._refuse)
        return "a request that waited for the disk was aborted"

    def _refuse(self) -> None:
        may_answer = self.requests.store.serving or not self.leading
        self.finish(KvError(Fault.OVERLOAD, NO_MEMORY) if may_answer else None)


class _Request(Job):
    def __init__(self, postponed: _Postponed) -> None:
        requests, route = postponed.requests, postponed.exchange.route
        assert route is not None
        super().__init__(requests.jobs, _writes(postponed.exchange), postponed.leading)
        self._postponed = postponed
        self._requests = requests
        self._exchange = postponed.exchange
        self._caller = postponed.caller
        self._pace = Pace(requests.jobs.stopwatch_ns)
        self._label = route.label
        self._is_unwanted = False
        self.restartable = not self.writes

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        postponed = self._postponed
        if not postponed.waits.is_exhausted and (self.writes or not (self.slices or postponed.has_waited)):
            raise Cold(wanted)
        postponed.has_waited = True
        token = PACE.set(None)  # the callbacks of the fetch inherit the context, and must not pause this job
        try:
            super().wait_for(state, wanted)
        finally:
            PACE.reset(token)

    def restarted(self) -> None:
        self._pace = Pace(self.jobs.stopwatch_ns)

    def enter(self) -> None:
        ACTIVITY.note(self._label)
        self._pace.others_cpu += thread_time()
        self.jobs.view.now_ms = self._requests.clock.wall_ms()
        if not self._caller.is_waiting() or (not self.slices and self._caller.has_left()):
            self._is_unwanted = True
            self.abort(KvError(Fault.SHUTTING_DOWN))

    def leave(self) -> None:
        self._pace.others_cpu -= thread_time()

    def work(self, view: View) -> object:
        self._pace.job = self
        PACE.set(self._pace)  # each greenlet has its own context
        try:
            return view.atomically(self._execute)
        except Cold as cold:
            return cold.wanted
        finally:
            self._pace.job = None

    def _execute(self, view: View) -> bytes:
        router = self._requests.router
        parsed = router.parse(self._exchange, also_large=True)
        self.pause()
        result = self._caller.wrap(router.execute(self._exchange, parsed, view))
        self.pause()
        del parsed  # freeing a large request takes milliseconds
        self.pause()
        return result

    def ended(self) -> None:
        requests, fault = self._requests, self.fault
        # A follower gets NotServing from a damaged state.
        cannot_serve = (self.leading or isinstance(self.result, NotServing)) and not requests.store.serving
        was_dropped = fault is not None and fault.fault in (Fault.NOT_LEADER, Fault.NO_QUORUM)
        postponed = self._postponed
        postponed.job = None
        result = self.result if fault is None else fault
        if cannot_serve or self._is_unwanted or not self._caller.is_waiting():
            postponed.finish(None)
        elif was_dropped:  # the request has read writes that were dropped
            postponed.leading = True
            postponed.proceed()
        elif isinstance(result, list):
            self.jobs.view.dependency, postponed.waits.wanted = None, result
            postponed.proceed()
        else:
            assert isinstance(result, (bytes, Exception))
            postponed.finish(result)
