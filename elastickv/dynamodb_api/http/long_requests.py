"""Executes requests at once, and those that turn out to be long (`model.pacing`) as jobs (`kv.jobs`).

DynamoDB writes wait while a job that may write is suspended, and while background work is behind (`kv.scheduler`).
Reads, the other APIs and Raft continue.

Decision: docs/decisions/0036-jobs.md
"""

from __future__ import annotations

from collections import deque
from time import thread_time
from typing import Any, Protocol

from elastickv.clock import Clock
from elastickv.dynamodb_api.http.dispatch import UNPARSED, Exchange, Router
from elastickv.dynamodb_api.model.pacing import PACE, Pace
from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.interruptions import TooLong
from elastickv.kv.jobs import Job, Jobs
from elastickv.kv.ports import Store
from elastickv.kv.scheduler import Scheduler
from elastickv.kv.view import View


class Caller(Protocol):
    """Waits for a long request. At most one of `executed` and `not_executed` is called."""

    def is_waiting(self) -> bool:
        """Whether the caller still wants the result. If not, the request is aborted."""

    def wrap(self, encoded: bytes) -> bytes:
        """Create the result from the JSON of the response. This is a part of the request, and may pause."""

    def executed(self, result: bytes | Exception) -> None:
        """Receive the result. On the leader, call `Store.settle`."""

    def not_executed(self) -> None:
        """Called instead of `executed` if this node is not the leader any more, or cannot read its state."""


class LongRequests:
    def __init__(self, store: Store, clock: Clock, router: Router) -> None:
        self.jobs = Jobs(store, clock)
        self.scheduler = Scheduler(store, self.jobs)
        self.store = store
        self.clock = clock
        self.router = router
        self._at_once = Pace(clock.stopwatch_ns)
        self._lines: dict[object, deque[_Request]] = {}
        """For each line (see `postpone`) with a running job, the requests that wait behind that job."""

    def execute(self, exchange: Exchange, parsed: dict[str, Any]) -> bytes | None:
        """Like `Router.execute`. Returns None if nothing was done, and the request must be passed to `postpone`."""
        assert exchange.route is not None
        if parsed is UNPARSED or (exchange.route.write and (self.jobs.writer is not None or self.jobs.writes_wait)):
            return None
        view = self.jobs.view
        dependency = view.dependency
        self._at_once.end_ns = 0
        token = PACE.set(self._at_once)
        try:
            return self.router.execute(exchange, parsed, view)
        except (TooLong, NotServing) as error:
            if isinstance(error, NotServing) and view.writable:
                raise  # on a damaged leader the settling fails, too, and the next leader gets the request
            view.dependency = dependency
            return None
        finally:
            PACE.reset(token)

    def postpone(self, exchange: Exchange, caller: Caller, *, on_follower: bool = False, line: object = None) -> None:
        """Execute a request as a job. Its JSON is parsed again then, because it needs much more memory than the text.
        `on_follower` is for reads that the leader has confirmed. Requests with the same `line`, such as a connection,
        are executed one after the other."""
        request = _Request(self, exchange, caller, not on_follower, line)
        if line in self._lines:
            self._lines[line].append(request)
            return
        if line is not None:
            self._lines[line] = deque()
        self.jobs.add(request)

    def continue_line(self, line: object) -> None:
        """Start the next request of this line, because the present request has ended."""
        if self._lines.get(line):
            self.jobs.add(self._lines[line].popleft())
        else:
            self._lines.pop(line, None)


class _Request(Job):
    def __init__(self, requests: LongRequests, exchange: Exchange, caller: Caller, leading: bool, line: object) -> None:
        assert exchange.route is not None
        super().__init__(requests.jobs, exchange.route.write, leading)
        self._requests = requests
        self._line = line
        self._exchange = exchange
        self._caller = caller
        self._pace = Pace(requests.jobs.stopwatch_ns)
        self.restartable = not self.writes

    def restarted(self) -> None:
        self._pace = Pace(self.jobs.stopwatch_ns)

    def enter(self) -> None:
        self._pace.others_cpu += thread_time()
        self.jobs.view.now_ms = self._requests.clock.wall_ms()
        if not self._caller.is_waiting():
            self.abort(KvError(Fault.SHUTTING_DOWN))

    def leave(self) -> None:
        self._pace.others_cpu -= thread_time()

    def work(self, view: View) -> object:
        self._pace.job = self
        PACE.set(self._pace)  # each greenlet has its own context
        try:
            return view.atomically(self._execute)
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
        is_waiting = self._caller.is_waiting()
        if is_waiting and was_dropped and not cannot_serve:  # the request has read writes that were dropped
            self.jobs.add(_Request(requests, self._exchange, self._caller, True, self._line))
            return
        requests.continue_line(self._line)
        if not is_waiting:
            return
        if cannot_serve:
            self._caller.not_executed()
        else:
            result = self.result if fault is None else fault
            assert isinstance(result, (bytes, Exception))
            self._caller.executed(result)
