"""Transfers, confirms and watches the leadership of a group."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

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
            reason = self._unsuitable(target, max_lag)
            if reason:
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

    def _unsuitable(self, target: str, max_lag: int | None) -> str:
        """Return why the member cannot become the leader; empty when it can."""
        replica = self._replica
        if target == replica.settings.node_id:
            return ""
        if target not in replica.peers.voters:
            return f"{target} is a learner and cannot be the leader"
        status = replica.node.status()
        progress = status.progress.get(target)
        if progress is None or not replica.answers(target):
            return f"{target} does not answer"
        if reason := self._group.stragglers.reasons.get(target):
            return f"{target} cannot catch up: {reason}"
        lag = status.last_index - progress.match
        if max_lag is not None and lag > max_lag:
            return f"{target} lags {lag} entries behind, more than {max_lag}"
        return ""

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
        suitable = [voter for voter in replica.peers.voters if voter != own and not self._unsuitable(voter, max_lag)]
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
