"""A store without a cluster: the real view over a dict. The test sets the leader and commits the writes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from types import SimpleNamespace
from typing import TypeVar

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError
from elastickv.formats import SUPPORTED
from elastickv.kv.clients.outages import Outages
from elastickv.kv.clients.time_sharing import Turns
from elastickv.kv.hooks import Hooks
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.ports import Leader, Ticket, Waiter
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.view import View
from elastickv.long_work import LongWork
from elastickv.process.budget import Budget
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.engine import DictEngine

T = TypeVar("T")


def _in_next_turn(callback):
    """Without an event loop, each command is a turn."""
    try:
        asyncio.get_running_loop().call_soon(callback)
    except RuntimeError:
        callback()


class ManualTicket:
    def __init__(self) -> None:
        self.waiters: list[Waiter] = []

    def wait(self, waiter: Waiter) -> None:
        if not self.waiters or self.waiters[-1] is not waiter:
            self.waiters.append(waiter)

    def release(self) -> None:
        waiters, self.waiters = self.waiters, []
        for waiter in waiters:
            waiter.release(self)

    def fail(self, fault: Exception) -> None:
        waiters, self.waiters = self.waiters, []
        for waiter in waiters:
            waiter.fail(self, fault)


class _Logged:
    """Lets all nodes apply the receipts of an entry when it is committed."""

    def __init__(self, leader, receipts):
        self._leader = leader
        self._receipts = {one.origin: one.encode() for one in receipts.values()}

    def release(self, ticket):
        for store in (self._leader, *self._leader.followers):
            store.applied.index += 1
            for hook in store.hooks.on_receipts:
                hook(store.applied.index, self._receipts)

    def fail(self, ticket, fault):
        pass


class FakeStore:
    """Implements kv.ports.Store. Tests set `serving`, `known_leader` and `hold`.

    Writes are committed immediately. With `hold`, every burst with writes gets a ticket instead, and with `hold_reads`
    every burst. The test then releases or fails the tickets in `tickets`.
    """

    def __init__(self, clock: Clock | None = None, engine: DictEngine | None = None) -> None:
        self.engine = engine or DictEngine()
        self.clock = clock or ManualClock()
        self.budget = Budget()
        self.long_work = LongWork()
        self.outages = Outages(self.clock)
        self.turns = Turns(self.clock.stopwatch_ns, _in_next_turn)
        self.view = View(self.engine, HybridClock(self.clock))
        self.view.format_version = SUPPORTED.newest
        self.view.now_ms = self.clock.wall_ms()
        self.applied = SimpleNamespace(index=0, term=1, snapshot_index=0)
        self.serving = True
        self.known_leader: Leader | None = Leader("n1", "127.0.0.1:50051")
        self.exclusion = ""
        self.leaderless = False
        self.needs_space = False
        self.hold = False
        self.hold_reads = False
        self.tickets: list[ManualTicket] = []
        self.settled = 0
        self.executions = 0
        self.gate: asyncio.Event | None = None
        """`execute` waits for this event."""
        self.fault: KvError | None = None
        """The next `execute` raises this error."""
        self.request_timeout = 1.0
        self.followers: list[FakeStore] = []
        """Stores whose observers are also called for the commits of this one."""
        self.hooks = Hooks()
        self._observers: dict[bytes, Callable[[bytes | None], None]] = {}
        self._changed = asyncio.Event()

    @property
    def accepts_writes(self) -> bool:
        return self.serving

    @property
    def has_lease(self) -> bool:
        return not (self.hold or self.hold_reads)

    def fixed_view(self, look: Callable[[], None]) -> FixedView:
        return FixedView(self.view, self.engine.fixed_state(), look)

    def committed(self, look: Callable[[], None]) -> tuple[FixedView, Callable[[], bool]]:
        return self.fixed_view(look), lambda: self.needs_space

    def follower_view(self, look: Callable[[], None], now_ms: int) -> FixedView:
        view = self.fixed_view(look)
        view.writable, view.now_ms = False, now_ms
        return view

    def observe(self, key: bytes, observer: Callable[[bytes | None], None], *, early: bool = False) -> None:
        self._observers[key] = observer
        observer(self.engine.data.get(key))

    def settle(self) -> Ticket | None:
        self.settled += 1
        self.view.write_out()
        wrote = self.view.dependency is not None
        forming = self.view.forming
        if forming:
            for hook in self.hooks.before_proposal:
                hook()
        self.view.dependency = None
        if forming.puts or forming.ranges:
            self.view.applied = Layer()  # as after a flush
            self.engine.flush(forming)
            for store in (self, *self.followers):
                for key, observer in store._observers.items():
                    if key in forming.puts:
                        observer(forming.puts[key])
            forming.clear()
        forming.size_bytes = 0
        ticket = ManualTicket()
        if forming.receipts is not None:
            ticket.waiters = [_Logged(self, forming.receipts), *forming.waiters]
            forming.receipts, forming.waiters, forming.must_log = None, [], False
        if self.hold_reads or (self.hold and wrote):
            self.tickets.append(ticket)
            return ticket
        ticket.release()
        return None

    async def execute(self, body: Callable[[View], T], *, timeout: float | None = None) -> T:
        self.executions += 1
        if self.gate is not None:
            await self.gate.wait()
        if self.fault is not None:
            fault, self.fault = self.fault, None
            raise fault
        if not self.serving:
            leader = self.known_leader or Leader("", "")
            raise KvError(Fault.NOT_LEADER, leader_id=leader.id, leader_address=leader.address)
        return self.run(body)

    def run(self, body: Callable[[View], T]) -> T:
        """Call `body` and commit its writes at once, whoever the leader is."""
        self.view.now_ms = self.clock.wall_ms()
        result = self.view.atomically(body)
        self.settle()
        return result

    def used_bytes(self) -> int:
        return sum(len(key) + len(value) for key, value in self.engine.data.items())

    def leader(self) -> Leader | None:
        return self.known_leader

    def change(self, *, serving: bool, leader: Leader | None) -> None:
        """Change the leader, and wake the callers that wait for one."""
        self.serving = serving
        self.known_leader = leader
        self._changed.set()
        self._changed = asyncio.Event()

    async def wait_for_leader(self, *, timeout: float | None = None) -> Leader:
        try:
            async with asyncio.timeout(self.request_timeout if timeout is None else timeout):
                while not self.serving and self.known_leader is None:
                    await self._changed.wait()
        except TimeoutError:
            raise KvError(Fault.NO_QUORUM, "no leader") from None
        assert self.known_leader is not None
        return self.known_leader

    def read_locally(self, read: Callable[[bool], None]) -> None:
        """No leader confirms anything here."""
        asyncio.get_running_loop().call_soon(read, False)

    async def read_barrier(self, *, timeout: float | None = None) -> None:
        if self.known_leader is None:
            raise KvError(Fault.NO_QUORUM, "no leader")


def announce_dropped_writes(store, cause):
    """Call the hooks as the executor does after a batch could not be proposed."""
    for hook in store.hooks.on_writes_dropped:
        hook(cause)
    for hook in store.hooks.on_serving:
        hook()
