"""Transfers, confirms and watches the leadership of a group."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from math import inf

from elastickv.errors import Fault, KvError
from elastickv.raft.types import Role
from elastickv.runtime.operations.base import POLL_SECONDS, Operations


class Leadership(Operations):
    def watch(self, callback: Callable[[], None]) -> Callable[[], None]:
        replica = self._replica
        replica.watchers.append(callback)

        def stop() -> None:
            if callback in replica.watchers:
                replica.watchers.remove(callback)

        return stop

    async def transfer_leadership(
        self,
        node_id: str = "",
        address: str = "",
        *,
        candidates: tuple[tuple[str, str], ...] = (),
        max_lag: int | None = None,
        timeout: float | None = None,
    ) -> None:
        self._require_leader()
        if node_id or address:
            target = self._find(node_id, address)
            if target is None:
                raise KvError(Fault.NOT_FOUND, f"{node_id or address} is not a member")
            await self._wait_until_fit(target, timeout)
            if reason := self._unsuitable(target, max_lag):
                raise KvError(Fault.CONFLICT, reason)
        else:
            target = self._choose(candidates, max_lag)
        if target == self._replica.settings.node_id:
            return
        await self._bounded(f"transferring the leadership to {target}", self._transfer(target), timeout)

    def _find(self, node_id: str, address: str) -> str | None:
        for member in self._replica.peers.members.values():
            if (node_id and member.id == node_id) or (not node_id and member.address == address):
                return member.id
        return None

    async def _wait_until_fit(self, target: str, timeout: float | None) -> None:
        """Give a voter that answers a moment. It may just have started, or this node may just have been elected."""
        replica, fitness = self._replica, self._group.fitness
        seconds = min(replica.settings.election_timeout, inf if timeout is None else timeout / 2)
        deadline = replica.clock.monotonic() + seconds
        while target in fitness.answering() and fitness.obstacle(target) and replica.clock.monotonic() < deadline:
            await asyncio.sleep(replica.settings.tick_interval)
            self._require_leader()

    def _unsuitable(self, target: str, max_lag: int | None) -> str:
        """Return why the member cannot become the leader; empty when it can."""
        replica = self._replica
        if target == replica.settings.node_id:
            return ""
        if target not in replica.peers.voters:
            return f"{target} is a learner and cannot be the leader"
        if replica.answers(target) and (reason := self._group.stragglers.reasons.get(target)):
            return f"{target} cannot catch up: {reason}"
        if lags := self._exceeds(target, max_lag):
            return lags
        obstacle = self._group.fitness.obstacle(target)
        return obstacle and f"{target} {obstacle}"

    def _exceeds(self, target: str, max_lag: int | None) -> str:
        """Return by how much a voter that answers exceeds the caller's limit; empty if it does not."""
        status = self._replica.node.status()
        progress = status.progress.get(target)
        if max_lag is None or progress is None or not self._replica.answers(target):
            return ""
        lag = status.last_index - progress.match
        return f"{target} lags {lag} entries behind, more than {max_lag}" if lag > max_lag else ""

    def _choose(self, candidates: Sequence[tuple[str, str]], max_lag: int | None) -> str:
        replica = self._replica
        own = replica.settings.node_id
        if candidates:
            reasons = []
            for node_id, address in candidates:
                target = self._find(node_id, address)
                if target is None:
                    reasons.append(f"{node_id or address} is not a member")
                elif target == own:
                    reasons.append(f"{target} is already the leader")
                elif reason := self._unsuitable(target, max_lag):
                    reasons.append(reason)
                else:
                    return target
            raise KvError(Fault.CONFLICT, "no candidate can become the leader: " + "; ".join(reasons))
        # This node is about to stop. So the best voter is better than an election, even if it is not fit.
        stuck, answering = self._group.stragglers.reasons, self._group.fitness.answering()
        suitable = [voter for voter in answering if voter not in stuck and not self._exceeds(voter, max_lag)]
        if not suitable:
            raise KvError(Fault.CONFLICT, "no other voter can become the leader")
        return self._group.succession.best(suitable)

    async def _transfer(self, target: str) -> None:
        group, replica = self._group, self._replica
        try:
            group.transfers.begin(target, "an operator has asked for it, or this node stops")
        except ValueError as error:
            raise KvError(Fault.BAD_REQUEST, str(error)) from error
        if not replica.failure:  # otherwise the transfer is not an operator's request
            group.standing.hold()
        group.process_ready()
        changed = asyncio.Event()
        stop = self.watch(changed.set)
        try:
            while replica.node.leader != target:
                if replica.node.role is Role.LEADER and not replica.node.transferring:
                    raise KvError(Fault.CONFLICT, f"{target} did not become the leader in time; this node still is")
                changed.clear()
                try:
                    async with asyncio.timeout(POLL_SECONDS * 5):
                        await changed.wait()
                except TimeoutError:
                    continue
        finally:
            stop()

    async def barrier(self, *, timeout: float | None = None) -> int:
        replica = self._replica
        self._require_leader()
        group = self._group
        target = replica.node.last_index
        if target <= replica.machine.index:
            await self.verify_leader(timeout=timeout)
            return replica.machine.index
        await self._bounded("the barrier", group.waiting.reaches(target), timeout)
        self._require_leader()
        return replica.machine.index

    async def verify_leader(self, *, timeout: float | None = None) -> None:
        self._require_leader()
        group = self._group
        ticket: asyncio.Future[int] = self._replica.loop.create_future()
        if not group.rounds.start(ticket):
            raise self._replica.not_leader()
        try:
            await self._bounded("the leadership", ticket, timeout)
        except KvError as error:
            if error.fault is Fault.NOT_LEADER:
                raise self._replica.not_leader() from error
            raise
        finally:
            group.rounds.forget(ticket)
        self._require_leader()
