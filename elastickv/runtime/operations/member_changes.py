"""Changes the configuration of a group: its members and its format version.

A new voter joins as a learner and is promoted once it has caught up (section 4.2.1 of the Raft dissertation), so that
the quorum never depends on a node with an empty log. A change can name the index of the configuration that it expects;
it is refused when the configuration has changed since.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable
from weakref import WeakValueDictionary

from elastickv.config.kinds import parse_advertised
from elastickv.errors import Fault, KvError
from elastickv.long_work import STALL_SECONDS, Progress
from elastickv.observability.texts import age_text, progress_text
from elastickv.problems import Code
from elastickv.raft.node import ProposalDropped
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep
from elastickv.runtime.group import Group
from elastickv.runtime.operations.base import POLL_SECONDS, Operations
from elastickv.runtime.status import upgrade_of
from elastickv.storage.codec import encode_conf_change

_CAUGHT_UP_ENTRIES = 64
"""A learner has caught up when its log lags at most this far behind the leader's, or only for a moment."""
_WATCH_SECONDS = 0.5


class MemberChanges(Operations):
    def __init__(self, group: Group) -> None:
        super().__init__(group)
        self._turns: WeakValueDictionary[tuple[str, str], asyncio.Lock] = WeakValueDictionary()

    def _check_previous(self, previous_index: int) -> None:
        current = self._replica.conf_index
        if previous_index and previous_index != current:
            raise KvError(
                Fault.CONFLICT, f"the configuration is at index {current}, not at the expected {previous_index}"
            )

    async def _change(self, step: ConfChangeStep, *, previous_index: int) -> int:
        """Propose a membership change and wait until this node has applied it."""
        return await self._propose(lambda: ConfChange((step,)), previous_index=previous_index)

    async def _propose(self, make_change: Callable[[], ConfChange], *, previous_index: int = 0) -> int:
        group, replica = self._group, self._replica
        while True:
            self._require_leader()
            self._check_previous(previous_index)
            change = make_change()
            try:
                replica.node.validate_conf_change(change)
            except ValueError as error:
                raise KvError(Fault.BAD_REQUEST, str(error)) from error
            try:
                index = replica.node.propose_config(encode_conf_change(change))
                break
            except ProposalDropped as dropped:
                fault = self._replica.dropped(dropped)
                # When the pending change is only this leader's own update of member details, it ends soon, so retry. A
                # conflict with the change of another administrator is reported to the caller.
                if fault.fault is not Fault.CONFLICT or previous_index or not replica.peers.updates():
                    group.failed_changes += 1
                    raise fault from dropped
                await asyncio.sleep(POLL_SECONDS)
            except Exception as error:
                replica.on_error(error)
                raise KvError(Fault.OUTCOME_UNKNOWN, "the leader has failed; outcome unknown") from error
        applied = group.waiting.entry(index, replica.node.term)
        group.schedule_processing()
        try:
            return await applied
        except (KvError, asyncio.CancelledError):
            group.failed_changes += 1
            raise

    async def add_learner(
        self, node_id: str, address: str, previous_index: int, *, timeout: float | None = None
    ) -> int:
        return await self._bounded(
            f"adding learner {node_id}", self._add_learner(node_id, address, previous_index), timeout
        )

    async def _add_learner(self, node_id: str, address: str, previous_index: int) -> int:
        self._require_leader()
        _require(node_id, address)
        member = self._replica.peers.members.get(node_id)
        if member is not None and node_id in self._replica.peers.voters:
            raise KvError(Fault.CONFLICT, f"{node_id} is a voter; demote it instead")
        self._require_free_address(node_id, address)
        step = ConfChangeStep(ConfChangeKind.ADD_LEARNER, node_id, address)
        return await self._change(step, previous_index=previous_index)

    def _require_free_address(self, node_id: str, address: str) -> None:
        for member in self._replica.peers.members.values():
            if member.address == address and member.id != node_id:
                raise KvError(Fault.CONFLICT, f"address {address} belongs to member {member.id}")

    async def add_voter(self, node_id: str, address: str, previous_index: int, *, timeout: float | None = None) -> int:
        adding = self._add_voter_in_turn(node_id, address, previous_index)
        with self._group.standing.occupied():
            if timeout == math.inf:
                return await self._while_it_advances(node_id, adding)
            return await self._bounded(f"adding voter {node_id}", adding, timeout, lambda: self._delay(node_id))

    async def _add_voter_in_turn(self, node_id: str, address: str, previous_index: int) -> int:
        """An operation continues when its client has left. If it is repeated, both wait for the same member, and would
        propose its promotion at the same moment."""
        turn = self._turns.setdefault((node_id, address), asyncio.Lock())
        async with turn:
            return await self._add_voter(node_id, address, previous_index)

    async def _while_it_advances(self, node_id: str, adding: Awaitable[int]) -> int:
        try:
            async with asyncio.timeout(STALL_SECONDS) as limit:
                extending = self._replica.loop.create_task(self._extend(limit, node_id), name=f"watch of {node_id}")
                try:
                    return await adding
                finally:
                    extending.cancel()
        except TimeoutError:
            reason = self._obstacle(node_id) or "the change of the members was not committed"
            raise KvError(
                Fault.NO_QUORUM,
                f"adding voter {node_id} has made no progress for {age_text(STALL_SECONDS)}: {reason}",
                code=Code.TIMED_OUT,
            ) from None

    async def _extend(self, limit: asyncio.Timeout, node_id: str) -> None:
        """Move the limit while the member gets further than ever before, or while nothing is known to hinder it, as
        when it checks a snapshot. A transfer that fails at the same place again and again does not count."""
        replica = self._replica
        furthest: dict[tuple[str, str], int] = {}
        while not limit.expired():
            status = replica.node.status()
            reached = {(work.kind, work.step): work.done_bytes for work in self._transfers_to(node_id)}
            reached["log", "index"] = status.progress[node_id].match if node_id in status.progress else 0
            further = {step: done for step, done in reached.items() if done > furthest.get(step, 0)}
            furthest |= further
            if further or not (status.pending_config or self._obstacle(node_id)):
                limit.reschedule(replica.loop.time() + STALL_SECONDS)
            await asyncio.sleep(_WATCH_SECONDS)

    def _transfers_to(self, node_id: str) -> list[Progress]:
        return [work for work in self._replica.long_work.progress() if work.member == node_id]

    def _delay(self, node_id: str) -> str:
        """Return why a new member has not caught up yet; empty when no reason is known."""
        transfer = "; ".join(map(progress_text, self._transfers_to(node_id)))
        return self._obstacle(node_id) or (transfer and f"it is catching up ({transfer}), so repeat the request")

    async def _add_voter(self, node_id: str, address: str, previous_index: int) -> int:
        replica = self._replica
        self._require_leader()
        _require(node_id, address)
        self._require_free_address(node_id, address)
        member = replica.peers.members.get(node_id)
        if member is not None and node_id in replica.peers.voters:
            if member.address == address:
                self._check_previous(previous_index)
                refusal = replica.peers.refused.get(node_id)
                if refusal is not None:  # it is a voter in the configuration, but cannot take part
                    raise KvError(Fault.CONFLICT, refusal.reason)
                return replica.conf_index
            step = ConfChangeStep(ConfChangeKind.UPDATE, node_id, address)
            return await self._change(step, previous_index=previous_index)
        # Propose this even if the node is a learner already. Only its current disk can acknowledge this entry, so the
        # progress of a disk that it has lost since does not count.
        step = ConfChangeStep(ConfChangeKind.ADD_LEARNER, node_id, address)
        added_at = await self._change(step, previous_index=previous_index)
        while not self._caught_up(node_id, address, added_at):  # noqa: ASYNC110 - any acknowledgement may end it
            await asyncio.sleep(POLL_SECONDS)
        step = ConfChangeStep(ConfChangeKind.ADD_VOTER, node_id, address)
        return await self._change(step, previous_index=0)

    def _caught_up(self, node_id: str, address: str, added_at: int) -> bool:
        replica = self._replica
        self._require_leader()
        member = replica.peers.members.get(node_id)
        if member is None or member.address != address:
            raise KvError(Fault.CONFLICT, f"{node_id} was removed or moved while it caught up")
        match = replica.node.status().progress[node_id].match
        near = match >= replica.node.last_index - _CAUGHT_UP_ENTRIES or self._group.lags.is_recent(match)
        # The configuration must contain the instance ID of a voter before it votes.
        return bool(member.instance) and match >= added_at and near

    def _obstacle(self, node_id: str) -> str:
        """Return why a new member does not catch up; empty when no reason is known."""
        peers = self._replica.peers
        member, refusal = peers.members.get(node_id), peers.refused.get(node_id)
        if refusal is not None:
            return refusal.reason
        if member is not None and node_id not in peers.identities:
            return f"no node has answered as {node_id} at {member.address}"
        return self._group.stragglers.reasons.get(node_id, "")

    async def promote_learner(
        self, node_id: str, previous_index: int, *, min_applied_index: int = 0, timeout: float | None = None
    ) -> int:
        replica = self._replica
        self._require_leader()
        member = replica.peers.members.get(node_id)
        if member is None:
            raise KvError(Fault.NOT_FOUND, f"{node_id or '(empty)'} is not a member")
        if node_id in replica.peers.voters:
            raise KvError(Fault.CONFLICT, f"{node_id} is already a voter")
        progress = replica.node.status().progress.get(node_id)
        match = progress.match if progress is not None else 0
        if match < min_applied_index:
            raise KvError(Fault.CONFLICT, f"{node_id} has reached index {match}, not {min_applied_index} yet")
        step = ConfChangeStep(ConfChangeKind.ADD_VOTER, node_id, member.address)
        return await self._bounded(f"promoting {node_id}", self._change(step, previous_index=previous_index), timeout)

    async def demote_voter(self, node_id: str, previous_index: int, *, timeout: float | None = None) -> int:
        self._require_leader()
        member = self._replica.peers.members.get(node_id)
        if member is None:
            raise KvError(Fault.NOT_FOUND, f"{node_id or '(empty)'} is not a member")
        step = ConfChangeStep(ConfChangeKind.ADD_LEARNER, node_id, member.address)
        return await self._bounded(f"demoting {node_id}", self._change(step, previous_index=previous_index), timeout)

    async def remove_member(self, node_id: str, previous_index: int, *, timeout: float | None = None) -> int:
        self._require_leader()
        if node_id not in self._replica.peers.members:
            raise KvError(Fault.NOT_FOUND, f"{node_id or '(empty)'} is not a member")
        step = ConfChangeStep(ConfChangeKind.REMOVE, node_id)
        return await self._bounded(f"removing {node_id}", self._change(step, previous_index=previous_index), timeout)

    async def finalize_upgrade(self, *, timeout: float | None = None) -> int:
        self._require_leader()

        def change() -> ConfChange:
            upgrade = upgrade_of(self._group)
            if upgrade.obstacle:
                raise KvError(
                    Fault.CONFLICT,
                    f"the upgrade to the format version {upgrade.version} cannot be finalized: {upgrade.obstacle}",
                )
            return ConfChange(format_version=upgrade.version)

        if change().format_version == self._replica.conf_state.format_version:
            return self._replica.conf_index
        return await self._bounded("finalizing the upgrade", self._propose(change), timeout)


def _require(node_id: str, address: str) -> None:
    if not node_id:
        raise KvError(Fault.BAD_REQUEST, "the member's ID is missing")
    if not address:
        raise KvError(Fault.BAD_REQUEST, "the member's address is missing")
    try:
        parse_advertised(address)
    except ValueError as error:
        raise KvError(Fault.BAD_REQUEST, f"the member's address {address} is not valid: {error}") from None
