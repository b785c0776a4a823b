"""Implements `kv.ports.Store` for a group: the APIs execute their requests with it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TypeVar

from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.clients.time_sharing import Turns
from elastickv.kv.hybrid_clock import milliseconds
from elastickv.kv.ports import Leader
from elastickv.kv.replication.replicator import ReadRound
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.view import View
from elastickv.process.budget import Budget
from elastickv.runtime.disk.growth import Growth
from elastickv.runtime.group import Group
from elastickv.runtime.states import Condition

T = TypeVar("T")


_LOCAL_READ_SECONDS = 0.2


class _Await:
    """A future that is done when a ticket is released or fails."""

    __slots__ = ("future",)

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.future: asyncio.Future[None] = loop.create_future()

    def release(self, ticket: Batch | ReadRound) -> None:
        if not self.future.done():
            self.future.set_result(None)

    def fail(self, ticket: Batch | ReadRound, fault: Exception) -> None:
        if not self.future.done():
            self.future.set_exception(fault)


class GroupStore:
    """The store of one group. May only be used on the event loop's thread."""

    def __init__(self, group: Group) -> None:
        self._group = group
        self._replica = group.replica
        self.long_work = group.replica.long_work
        self.outages = group.outages
        self._executor = group.executor
        self._view = group.replica.view
        self.hooks = group.executor.hooks
        self.budget = Budget()
        self.budget.caches.append(self._view.empty_cache)
        self.turns = Turns(self._replica.clock.stopwatch_ns, self._replica.loop.call_soon)
        self.turns.on_over.append(self._view.cold.notice_faults)
        self.settle = group.executor.settle
        self.follower_view = self._follower_view
        """An attribute, so that the simulation can wrap it when this class is compiled."""
        self.applied = group.replica.machine
        self.applied.on_receipts = self.hooks.on_receipts

    @property
    def serving(self) -> bool:
        return self._executor.serving

    @property
    def accepts_writes(self) -> bool:
        return self._executor.serving and self._executor.refusal is None

    @property
    def has_lease(self) -> bool:
        return self._executor.has_lease

    @property
    def view(self) -> View:
        return self._view

    def fixed_view(self, pause: Callable[[], None]) -> FixedView:
        view = self._view
        view.depend_on_all()
        return FixedView(view, self._replica.fixed_state(), pause)

    def committed(self, pause: Callable[[], None]) -> tuple[FixedView, Callable[[], bool]]:
        if self._replica.condition is Condition.UNCERTAIN:
            raise KvError(Fault.SHUTTING_DOWN)
        view = FixedView(self._view, self._replica.fixed_state(), pause, committed=True)
        growth = Growth(self._replica, self._group.reserve)
        return view, lambda: bool(growth.lack())

    def _follower_view(self, pause: Callable[[], None], now_ms: int) -> FixedView:
        if not self._may_read() or self._replica.condition is Condition.UNCERTAIN:
            raise NotServing("this node cannot answer reads now")
        view = self.committed(pause)[0]
        view.writable = False
        view.now_ms = max(now_ms, milliseconds(view.last_timestamp) - view.corrections.lead_ms)
        return view

    def observe(self, key: bytes, observer: Callable[[bytes | None], None], *, early: bool = False) -> None:
        self._replica.machine.observe(key, observer, early=early)

    async def execute(self, body: Callable[[View], T], *, timeout: float | None = None) -> T:
        replica = self._replica
        if not self._executor.serving:
            raise replica.not_leader()
        view = self._view
        view.now_ms = replica.clock.wall_ms()
        try:
            result = view.atomically(body)
        except KvError as error:
            refusal = error
        else:
            await self._confirm(timeout)
            return result
        await self._confirm(timeout)  # the error depends on data that were read, so it waits like a read
        raise refusal

    async def _confirm(self, timeout: float | None) -> None:
        """Wait until the request's batch is committed, or a majority has confirmed its reads."""
        replica = self._replica
        ticket = self.settle()
        if ticket is None:
            return
        wrote = isinstance(ticket, Batch)
        waiter = _Await(replica.loop)
        ticket.wait(waiter)
        try:
            async with asyncio.timeout(replica.settings.request_timeout if timeout is None else timeout):
                await waiter.future
        except TimeoutError:
            if wrote:
                raise KvError(
                    Fault.OUTCOME_UNKNOWN, "no majority confirmed the write in time; outcome unknown"
                ) from None
            raise KvError(Fault.NO_QUORUM, "no majority confirmed the leadership in time") from None

    def used_bytes(self) -> int:
        view = self._view
        layers = (view.forming, *view.inflight, view.applied, view.frozen)
        in_memory = view.buffer.data_bytes + sum(layer.size_bytes for layer in layers if layer is not None)
        engine = self._replica.engine
        return engine.used_bytes() + engine.saved_bytes + in_memory

    @property
    def exclusion(self) -> str:
        return self._replica.peers.problem if self._replica.peers.exclusion is not None else ""

    @property
    def leaderless(self) -> bool:
        return self._group.leaderless.lasts

    def leader(self) -> Leader | None:
        group, replica = self._group, self._replica
        if group.executor.serving:
            own = replica.settings
            return Leader(own.node_id, own.address, own.redis_address, own.dynamo_address)
        leader = replica.node.leader
        if not leader or leader == replica.settings.node_id or replica.stopping or replica.peers.exclusion is not None:
            return None
        member = replica.peers.members.get(leader)
        if member is None or not member.address:
            return None
        return Leader(leader, member.address, member.redis_address, member.dynamo_address)

    async def wait_for_leader(self, *, timeout: float | None = None) -> Leader:
        replica = self._replica
        known = self.leader()
        if known is not None:
            return known
        changed = asyncio.Event()
        replica.watchers.append(changed.set)
        try:
            async with asyncio.timeout(replica.settings.request_timeout if timeout is None else timeout):
                while (known := self.leader()) is None:
                    if replica.stopping:
                        raise KvError(Fault.SHUTTING_DOWN)
                    if self.exclusion:
                        raise KvError(Fault.NO_QUORUM, f"this node is excluded from its cluster: {self.exclusion}")
                    if self.leaderless:
                        raise TimeoutError
                    changed.clear()
                    await changed.wait()
                return known
        except TimeoutError:
            raise KvError(Fault.NO_QUORUM, "no leader was elected in time: is a majority of the nodes up?") from None
        finally:
            replica.watchers.remove(changed.set)

    def read_locally(self, read: Callable[[bool], None]) -> None:
        executor, rounds, loop = self._executor, self._group.rounds, self._replica.loop
        ticket: asyncio.Future[int] = loop.create_future()
        # There is no answer when a message or the leader is lost, and a late one when this node has to catch up.
        timeout = loop.call_later(_LOCAL_READ_SECONDS, ticket.cancel)

        def finish(_: object) -> None:
            timeout.cancel()
            if ticket.cancelled() or ticket.exception() is not None or not ticket.result() or not self._may_read():
                rounds.forget(ticket)
                read(False)
                return
            # The data may be newer than the leader's answer, so use at least the time of the newest write.
            steady_ms = max(ticket.result(), milliseconds(self._view.last_timestamp))
            with self._replica.clock.stopped_at(steady_ms):
                executor.read_locally(lambda: read(True))

        ticket.add_done_callback(finish)
        # A follower whose entries wait for its disk would not be in time.
        if not self._may_read() or self._group.flushing.backlog.unapplied_bytes or not rounds.start(ticket):
            ticket.cancel()

    def _may_read(self) -> bool:
        """Report whether this node is a follower whose state can be used."""
        replica = self._replica
        return not (self._executor.serving or replica.paused or replica.awaits_snapshot or replica.node.diverged)

    async def read_barrier(self, *, timeout: float | None = None) -> None:
        group, replica = self._group, self._replica
        try:
            async with asyncio.timeout(replica.settings.request_timeout if timeout is None else timeout):
                while True:
                    await self.wait_for_leader(timeout=timeout)
                    ticket: asyncio.Future[int] = replica.loop.create_future()
                    if not group.rounds.start(ticket):
                        await asyncio.sleep(replica.settings.tick_interval)
                        continue
                    try:
                        # A round fails silently when a message or the leader is lost, so it is repeated.
                        async with asyncio.timeout(replica.settings.election_timeout):
                            await ticket
                        return
                    except (TimeoutError, KvError):
                        group.rounds.forget(ticket)
        except TimeoutError:
            raise KvError(Fault.NO_QUORUM, "no majority confirmed a leader in time") from None
