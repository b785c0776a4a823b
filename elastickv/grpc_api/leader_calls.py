"""Calls that read or write data: the leader executes them, and other nodes forward them over the relay.

The head of a forwarded request is the path of the method and the marks of the caller's token (`revoked_tokens`),
separated by spaces. The bodies are its request and its response. A signal names a write whose client has given up.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar

from google.protobuf import descriptor_pool
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass

from elastickv.errors import Fault, KvError
from elastickv.formats import Since, needs_finalize
from elastickv.grpc_api.calls import SMALL_RESPONSE_BYTES, time_limit
from elastickv.grpc_api.disk_waits import wait_within
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.revoked_tokens import MARKS_OF_CALL, Marks, RevokedTokens
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.interruptions import Cold
from elastickv.kv.long_requests.jobs import NO_MEMORY
from elastickv.kv.ports import Leader, Store
from elastickv.kv.replication.forwarding import execute_at_leader
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.process.activity import ACTIVITY, label
from elastickv.relay import Relay
from elastickv.relay.client import NO_LEADER, Request
from elastickv.relay.frames import GRPC
from elastickv.relay.server import Follower, IncomingRequest

T = TypeVar("T")

Body = Callable[[View, Any], Message]
"""Executes a request in one step, and returns the response."""
LongRead = Callable[[Any, float], Awaitable[Message]]
"""Executes a request with several calls of `LeaderCalls.execute_here`, within this many seconds."""
Call = Callable[[Any, Context], Awaitable[Any]]
_Here = Callable[[Marks, Any, float], Awaitable[Message]]
"""Executes a request on this node within this many seconds, unless its token is revoked."""


class _Outcome:
    """Implements `relay.client.Caller` with a future."""

    def __init__(self) -> None:
        self.future: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()

    def has_left(self) -> bool:
        return False  # the request is withdrawn then

    def answered(self, head: bytes, parts: list[bytes]) -> None:
        self.future.set_result(b"".join(parts))

    def again(self) -> None:
        self.failed(KvError(Fault.NOT_LEADER))

    def failed(self, error: KvError) -> None:
        self.future.set_exception(error)


class _HeldResponse:
    """A response that waits until its data are committed. Implements `process.budget.Holder`."""

    def __init__(self) -> None:
        self.message: Message | None = None
        self.size_bytes = 0

    def held_bytes(self) -> int:
        return 0 if self.message is None else self.size_bytes

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self.message = None
        return "a read of gRPC was aborted"


class LeaderCalls:
    """Executes calls on the leader, and forwards them on followers. Implements `relay.server.Service`."""

    def __init__(
        self, store: Store, relay: Relay, request_timeout: float, scheduler: Scheduler, revoked: RevokedTokens
    ) -> None:
        self._store = store
        self._relay = relay.client
        self._timeout = request_timeout
        self._revoked = revoked
        self._services: dict[bytes, Callable[[IncomingRequest], None]] = {}
        self._tasks: dict[asyncio.Task[None], IncomingRequest] = {}
        self._scheduler = scheduler
        self._writes_may_go_on = asyncio.Event()
        scheduler.on_writes_wait = self._writes_may_go_on.set
        self._held_responses: dict[_HeldResponse, None] = {}
        store.budget.sources.append(lambda: self._held_responses)
        relay.server.services[GRPC] = self

    @property
    def index(self) -> int:
        """The index of a committed entry that is at least as new as every response so far, of this node or of the
        leader."""
        return max(self._store.applied.index, self._relay.index)

    def add(self, method: Method, body: Body) -> Call:
        """Return the function that has the leader execute a request of this method."""
        return partial(self._call, method, self._serve(method, body))

    def add_own(self, method: Method, body: Body) -> Callable[[Any], Awaitable[Any]]:
        """Like `add`, for requests of this node itself. The cluster's format must have the method."""
        return partial(self._at_leader, method, self._serve(method, body), (), timeout=self._timeout)

    def _serve(self, method: Method, body: Body) -> _Here:
        parse = _parser(method)

        def attempt(incoming: IncomingRequest, waits: DiskWaits) -> bool:
            """Execute a forwarded request and answer it. Return False instead if it needs the disk."""
            view = self._store.view
            try:
                response = view.atomically(partial(_attempt, waits, partial(body, view, parse(incoming.body))))
            except Cold:
                view.dependency = None
                return False
            except KvError as error:  # the error depends on data that were read, so it waits like a read
                incoming.fail(error, self._store.settle())
            else:
                incoming.answer(b"", [response.SerializeToString()])
            return True

        def execute(incoming: IncomingRequest) -> None:
            """Most requests need only one attempt, which is made without the cost of a task."""
            waits = DiskWaits(self._store.view)
            if (method.write and self._scheduler.writes_wait) or not attempt(incoming, waits):
                queued = partial(_in_queue_of_relay, incoming, partial(attempt, incoming, waits))
                self._start(incoming, partial(self._keep_trying, queued, waits, self._timeout, write=method.write))

        self._services[method.path.encode()] = execute
        return partial(self._execute_request, method, body)

    async def _execute_request(
        self, method: Method, body: Body, marks: Marks, request: Message, timeout: float
    ) -> Message:
        body = partial(self._unless_revoked, marks, body)
        if method.write:
            return await self.execute_here(lambda view: body(view, request), timeout, write=True)
        held = _HeldResponse()
        try:
            await self.execute_here(partial(self._read_and_hold, held, body, request), timeout, write=False)
        finally:
            self._held_responses.pop(held, None)
        if held.message is None:
            raise KvError(Fault.OVERLOAD, NO_MEMORY)
        return held.message

    def _unless_revoked(self, marks: Marks, body: Body, view: View, request: Message) -> Message:
        self._revoked.check(marks)
        return body(view, request)

    def _read_and_hold(self, held: _HeldResponse, body: Body, request: Message, view: View) -> None:
        held.message = body(view, request)
        held.size_bytes = held.message.ByteSize()
        if held.size_bytes > SMALL_RESPONSE_BYTES:
            self._held_responses[held] = None
            self._store.budget.note(held.size_bytes)

    async def execute_here(self, body: Callable[[View], T], timeout: float, *, write: bool) -> T:
        """Like `Store.execute`, but `body` waits for its turn, and is called again if it has needed the disk."""
        store, waits = self._store, DiskWaits(self._store.view)

        async def attempt(timeout: float) -> T:
            if store.turns.is_over:
                await store.turns.take()
            if write:
                timeout = await self._before_write(timeout)
            try:
                return await store.execute(partial(self._attempt_in_turn, waits, body), timeout=timeout)
            except Cold:
                store.view.dependency = None
                raise

        return await self._keep_trying(attempt, waits, timeout, write=write)

    async def _keep_trying(
        self, attempt: Callable[[float], Awaitable[T]], waits: DiskWaits, timeout: float, *, write: bool
    ) -> T:
        """Call `attempt` with the rest of the timeout, until it no longer raises Cold. Before each attempt, the call
        waits for the records that it has missed, and a write also for its turn."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + timeout
        disk_seconds = timeout / 2 if write else timeout  # a write needs half of its time for the commit
        while True:
            if waits.wanted:
                disk_seconds = await wait_within(waits, disk_seconds)
                timeout = deadline - loop.time()
            if write and self._scheduler.writes_wait:
                timeout = await self._wait_for_turn(timeout)
            with suppress(Cold):
                return await attempt(timeout)

    async def _before_write(self, timeout: float) -> float:
        """Return the rest of the timeout, or raise KvError(NO_QUORUM) if there is none.

        gRPC counts a deadline from the moment at which it reads the call. So after a pause of this process, a write
        first waits for the cancellation that its client may have sent meanwhile."""
        if seconds := min(self._store.outages.draining_seconds(), timeout / 2):
            loop = asyncio.get_running_loop()
            deadline = loop.time() + timeout
            await asyncio.sleep(seconds)
            timeout = deadline - loop.time()
            self._store.outages.last_at()  # renews `checked_at`, from which a forwarded write's deadline counts
        if timeout <= 0:
            raise KvError(Fault.NO_QUORUM, "the deadline has passed before the write began; nothing was changed")
        return timeout

    def _attempt_in_turn(self, waits: DiskWaits, body: Callable[[View], T], view: View) -> T:
        try:
            return _attempt(waits, partial(body, view), view)
        finally:
            self._store.turns.worked_until(view.cold.stopwatch_ns())

    async def _wait_for_turn(self, timeout: float) -> float:
        """Wait while the purge or the log is behind, and return the rest of the timeout. Raises KvError(OVERLOAD) after
        half of the timeout, because the write needs the other half."""
        reached("a write of gRPC waits for the purge or the log")
        loop = asyncio.get_running_loop()
        deadline = loop.time() + timeout
        try:
            async with asyncio.timeout(timeout / 2):
                while self._scheduler.writes_wait:
                    self._writes_may_go_on.clear()
                    await self._writes_may_go_on.wait()
        except TimeoutError:
            raise KvError(Fault.OVERLOAD, "the leader is behind with earlier writes; nothing was done") from None
        return deadline - loop.time()

    def _start(self, incoming: IncomingRequest, work: Callable[[], Awaitable[None]]) -> None:
        async def work_or_refuse() -> None:
            try:
                await work()
            except KvError as error:
                incoming.refuse(error)

        task = asyncio.create_task(work_or_refuse())
        self._tasks[task] = incoming
        task.add_done_callback(self._tasks.pop)

    def add_long_read(self, method: Method, read: LongRead) -> Call:
        """Like `add`, for a read that takes several steps."""
        parse = _parser(method)

        async def answer(incoming: IncomingRequest) -> None:
            response = await read(parse(incoming.body), self._timeout)
            incoming.send_after(None, b"", [response.SerializeToString()])

        async def here(marks: Marks, request: Message, timeout: float) -> Message:
            response = await read(request, timeout)
            self._revoked.check(marks)  # only now is it certain that this node has all revocations
            return response

        self._services[method.path.encode()] = lambda incoming: self._start(incoming, partial(answer, incoming))
        return partial(self._call, method, here)

    async def _call(self, method: Method, here: _Here, request: Message, context: Context) -> Any:
        timeout = time_limit(context, self._timeout)
        if self._store.view.format_version < method.format_version:
            timeout = await self._require_format(method, timeout)
        return await self._at_leader(method, here, MARKS_OF_CALL.get(), request, timeout)

    async def _at_leader(self, method: Method, here: _Here, marks: Marks, request: Message, timeout: float) -> Any:
        forward = partial(self._forward, method, marks, request)
        return await execute_at_leader(
            self._store, partial(here, marks, request), forward, timeout=timeout, write=method.write
        )

    async def _require_format(self, method: Method, timeout: float) -> float:
        """Return the rest of the timeout, or raise KvError(CONFLICT) if the cluster's format is too old."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + timeout
        await self._store.read_barrier(timeout=timeout)  # this node may not have applied the newest format yet
        if self._store.view.format_version < method.format_version:
            raise KvError(Fault.CONFLICT, needs_finalize(method.path.rpartition("/")[2], method.format_version))
        return deadline - loop.time()

    async def _forward(self, method: Method, marks: Marks, message: Message, _: Leader, timeout: float) -> Any:
        if marks and self._store.view.format_version < Since.REVOCATIONS:
            # The leader may not understand the marks. But the format may also be newer than this node knows.
            loop = asyncio.get_running_loop()
            deadline = loop.time() + timeout
            await self._revoked.confirm(marks, timeout)
            marks, timeout = (), deadline - loop.time()
        outcome = _Outcome()
        request = Request(outcome)
        if method.write:
            timeout = await self._before_write(timeout)
            request.write, request.expires_at = True, self._store.outages.checked_at + timeout
        self._relay.submit(request, GRPC, b" ".join((method.path.encode(), *marks)), message.SerializeToString())
        try:
            await asyncio.wait([outcome.future], timeout=timeout)
        finally:
            sent = self._relay.withdraw(request)
            if sent and method.write:
                self._relay.signal(request, GRPC, self._relay.name_of(request))
        if outcome.future.done():
            return method.response.FromString(outcome.future.result())
        if not sent:
            raise KvError(Fault.NOT_LEADER, NO_LEADER)
        self._relay.unknown["no_majority"] += method.write
        raise KvError(Fault.OUTCOME_UNKNOWN, "the leader did not answer within the deadline; outcome unknown")

    def execute(self, incoming: IncomingRequest) -> None:
        path, *marks = incoming.head.split(b" ")
        service = self._services[path]
        ACTIVITY.note(label(path.decode()))
        try:
            self._revoked.check(marks)
        except KvError as error:
            reached("the leader refuses a revoked token for a follower")
            incoming.fail(error, self._store.settle())  # a newer leader may know that the token was put back
        else:
            service(incoming)

    def signal(self, head: bytes) -> None:
        """Drop a write that still waits for its turn or for the disk."""
        for task, incoming in self._tasks.items():
            if incoming.name == head:
                task.cancel()

    def closed(self, follower: Follower) -> None:
        """Drop the calls that wait, with their reads from the disk."""
        for task, incoming in self._tasks.items():
            if incoming.follower is follower:
                task.cancel()


def _attempt(waits: DiskWaits, work: Callable[[], T], view: View) -> T:
    result = waits.attempt(work)
    view.check_size()
    view.separate_if_large()
    return result


async def _in_queue_of_relay(incoming: IncomingRequest, attempt: Callable[[], bool], _timeout: float) -> None:
    """Let the relay call `attempt` after the requests that wait there. Raises Cold if it returns False."""
    ended: asyncio.Future[bool] = asyncio.get_running_loop().create_future()

    def run() -> None:
        is_done = True  # also after an exception, for which the relay refuses the request
        try:
            is_done = ended.cancelled() or attempt()
        finally:
            if not ended.cancelled():
                ended.set_result(is_done)

    incoming.continue_later(run)
    if not await ended:
        raise Cold([])


def _parser(method: Method) -> Callable[[bytes], Message]:
    if method.request is not None:
        return method.request.FromString
    descriptor = descriptor_pool.Default().FindMethodByName(method.path[1:].replace("/", "."))
    return GetMessageClass(descriptor.input_type).FromString
