"""Implements `kv.ports.ClusterControl` for a group: status, membership changes and transfer of leadership.

A new voter joins as a learner and is promoted once it has caught up (section 4.2.1 of the Raft dissertation), so that
the quorum never depends on a node with an empty log. A change can name the index of the configuration that it expects;
it is refused when the configuration has changed since.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from typing import TypeVar

from elastickv.config.kinds import parse_advertised
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import ClusterStatus, Digest, MemberStatus
from elastickv.raft.node import ProposalDropped
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep, Role
from elastickv.runtime.backups import backup, entries_after
from elastickv.runtime.digests import digest_at
from elastickv.runtime.group import Group
from elastickv.runtime.upgrades import Upgrade, next_upgrade
from elastickv.storage.codec import encode_conf_change

T = TypeVar("T")

_CAUGHT_UP_ENTRIES = 64
"""A learner has caught up when its log lags at most this far behind the leader's."""
_POLL_SECONDS = 0.02


class GroupControl:
    """May only be used on the loop's thread."""

    def __init__(
        self,
        group: Group,
        shutdown: Callable[[], None],
        warnings: Sequence[str] = (),
        facts: Callable[[], Mapping[str, str]] = dict,
    ) -> None:
        """`warnings` are about the settings of this node. They are part of its status, and so are the `facts`."""
        self._warnings = warnings
        self._facts = facts
        self._group = group
        self._replica = group.replica
        self._shutdown = shutdown

    # status

    def status(self) -> ClusterStatus:
        group, replica = self._group, self._replica
        node = replica.node
        status = node.status()
        now = replica.clock.monotonic()
        is_leader = status.role is Role.LEADER
        heard = replica.peers.last_message_at
        role = {
            Role.FOLLOWER: "follower",
            Role.PRE_CANDIDATE: "candidate",
            Role.CANDIDATE: "candidate",
            Role.LEADER: "leader",
        }[status.role]
        stuck = group.stragglers.reasons if is_leader else {}
        members = []
        for member in replica.peers.members.values():
            progress = status.progress.get(member.id)
            own = member.id == replica.settings.node_id
            refusal = replica.peers.refused.get(member.id)
            answers = member.id in heard and now - heard[member.id] <= replica.settings.election_timeout
            members.append(
                MemberStatus(
                    id=member.id,
                    address=member.address,
                    voter=member.id in replica.peers.voters,
                    instance=member.instance,
                    redis_address=member.redis_address,
                    dynamo_address=member.dynamo_address,
                    leader=member.id == status.leader,
                    match_index=progress.match if is_leader and progress is not None else None,
                    last_contact_seconds=0.0 if own else now - heard[member.id] if member.id in heard else None,
                    refused=refusal.code if refusal is not None else "",
                    connected=own or not is_leader or (answers and group.transport.connected(member.id)),
                    stuck=stuck.get(member.id, ""),
                )
            )
        if is_leader:
            contact: float | None = 0.0
        else:
            contact = now - heard[status.leader] if status.leader in heard else None
        snapshot = group.snapshots.meta
        upgrade = self._upgrade() if is_leader else Upgrade(0)
        free, total = group.flushing.space or (0, 0)
        return ClusterStatus(
            group_id=1,
            node_id=replica.settings.node_id,
            instance=replica.data_dir.instance,
            cluster_id=replica.data_dir.cluster_id,
            role="shutdown" if replica.stopping else role,
            term=status.term,
            leader_id=status.leader,
            leader_address=group.address_of(status.leader),
            commit_index=status.commit,
            applied_index=replica.machine.index,
            flushed_index=group.flushing.flushed_index,
            first_log_index=status.first_index,
            last_log_index=status.last_index,
            last_log_term=replica.last_log_term(),
            snapshot_index=snapshot.index if snapshot is not None else status.first_index - 1,
            snapshot_term=snapshot.term if snapshot is not None else status.compacted_term,
            pending_entries=status.commit - replica.machine.index,
            configuration_index=replica.conf_index,
            pending_configuration_change=status.pending_config,
            members=tuple(members),
            last_contact_unix_nano=0 if contact is None else int((replica.clock.wall_ms() / 1000 - contact) * 1e9),
            last_contact_seconds=contact,
            format_version=replica.conf_state.format_version,
            next_format_version=upgrade.version,
            upgrade_obstacle=upgrade.obstacle,
            problem=self.problem(),
            extra={
                "leader_changes": str(group.leader_changes),
                "proposals_failed": str(group.proposals_failed),
                "flushes": str(group.flushing.flushes),
                "lease_reads": str(group.executor.lease_reads),
                "confirmed_reads": str(group.executor.confirmed_reads),
                "log_entries_proposed": str(group.executor.batches),
                "snapshots_sent": str(group.snapshots.sent),
                "snapshots_installed": str(group.snapshots.installed),
                "warnings": "\n".join(
                    filter(None, (*self._warnings, replica.clock.problem, *replica.peers.addresses.warnings(now)))
                ),
                "transferring_to": status.transferring,
                "disk_free_bytes": str(free),
                "disk_bytes": str(total),
                **{f"cannot_catch_up.{member}": reason for member, reason in stuck.items()},
                **self._facts(),
            },
        )

    def problem(self) -> str:
        """Return why this node does not work normally, for `status` and health checks; empty when it does."""
        group, replica = self._group, self._replica
        if replica.stopping:
            return "shutting down"
        return replica.peers.problem or group.bootstrap.problem or replica.failure or group.disk_faults.problem

    def watch(self, callback: Callable[[], None]) -> Callable[[], None]:
        replica = self._replica
        replica.watchers.append(callback)

        def stop() -> None:
            if callback in replica.watchers:
                replica.watchers.remove(callback)

        return stop

    # membership changes

    def _require_leader(self) -> None:
        # The executor ends at the end of the turn in which the core has lost the leadership.
        if not self._group.executor.serving or self._replica.node.role is not Role.LEADER:
            raise self._group.not_leader()

    def _check_previous(self, previous_index: int) -> None:
        current = self._replica.conf_index
        if previous_index and previous_index != current:
            raise KvError(
                Fault.CONFLICT, f"the configuration is at index {current}, not at the expected {previous_index}"
            )

    async def _bounded(
        self, what: str, work: Awaitable[T], timeout: float | None, obstacle: Callable[[], str] = lambda: ""
    ) -> T:
        """Await `work` with a timeout. `obstacle` returns what it was waiting for, if that is known, for the error."""
        try:
            async with asyncio.timeout(self._replica.settings.request_timeout if timeout is None else timeout):
                return await work
        except TimeoutError:
            reason = obstacle()
            raise KvError(
                Fault.NO_QUORUM,
                f"{what} was not confirmed in time; it may still happen" + (f": {reason}" if reason else ""),
            ) from None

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
                fault = group.dropped(dropped)
                # When the pending change is only this leader's own update of member details, it ends soon, so retry. A
                # conflict with the change of another administrator is reported to the caller.
                if fault.fault is not Fault.CONFLICT or previous_index or not replica.peers.updates():
                    group.failed_changes += 1
                    raise fault from dropped
                await asyncio.sleep(_POLL_SECONDS)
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
        return await self._bounded(
            f"adding voter {node_id}",
            self._add_voter(node_id, address, previous_index),
            timeout,
            lambda: self._obstacle(node_id),
        )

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
        while not self._caught_up(node_id, added_at):  # noqa: ASYNC110 - it depends on every acknowledgement
            await asyncio.sleep(_POLL_SECONDS)
        step = ConfChangeStep(ConfChangeKind.ADD_VOTER, node_id, address)
        return await self._change(step, previous_index=0)

    def _caught_up(self, node_id: str, added_at: int) -> bool:
        replica = self._replica
        self._require_leader()
        member = replica.peers.members.get(node_id)
        if member is None:
            raise KvError(Fault.CONFLICT, f"{node_id} was removed while it caught up")
        match = replica.node.status().progress[node_id].match
        # The configuration must contain the instance ID of a voter before it votes.
        return bool(member.instance) and match >= max(added_at, replica.node.last_index - _CAUGHT_UP_ENTRIES)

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

    # upgrades

    def _upgrade(self) -> Upgrade:
        """Return the next format version. Only the leader hears from all members regularly."""
        group, replica = self._group, self._replica
        members, identities = replica.peers.members, replica.peers.identities
        connected = {
            node_id: identities[node_id]
            for node_id in members
            if node_id in identities and group.transport.connected(node_id) and replica.answers(node_id)
        }
        connected[replica.settings.node_id] = replica.hello()
        return next_upgrade(replica.conf_state.format_version, members, connected)

    async def finalize_upgrade(self, *, timeout: float | None = None) -> int:
        self._require_leader()

        def change() -> ConfChange:
            upgrade = self._upgrade()
            if upgrade.obstacle:
                raise KvError(
                    Fault.CONFLICT,
                    f"the upgrade to the format version {upgrade.version} cannot be finalised: {upgrade.obstacle}",
                )
            return ConfChange(format_version=upgrade.version)

        if change().format_version == self._replica.conf_state.format_version:
            return self._replica.conf_index
        return await self._bounded("finalising the upgrade", self._propose(change), timeout)

    # leadership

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
        progress = replica.node.status().progress
        suitable = [one for one in replica.peers.voters if one != own and not self._unsuitable(one, max_lag)]
        if not suitable:
            raise KvError(Fault.CONFLICT, "no other voter can become the leader")
        return max(suitable, key=lambda one: (progress[one].match, one))

    async def _transfer(self, target: str) -> None:
        group, replica = self._group, self._replica
        try:
            replica.node.transfer_leadership(target)
        except ValueError as error:
            raise KvError(Fault.BAD_REQUEST, str(error)) from error
        group.process_ready()
        changed = asyncio.Event()
        stop = self.watch(changed.set)
        try:
            while replica.node.leader != target:
                if replica.node.role is Role.LEADER and not replica.node.transferring:
                    raise KvError(Fault.CONFLICT, f"{target} did not become the leader in time; this node still is")
                changed.clear()
                try:
                    async with asyncio.timeout(_POLL_SECONDS * 5):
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
            raise group.not_leader()
        try:
            await self._bounded("the leadership", ticket, timeout)
        except KvError as error:
            if error.fault is Fault.NOT_LEADER:
                raise group.not_leader() from error
            raise
        finally:
            group.rounds.forget(ticket)
        self._require_leader()

    async def snapshot(self, *, timeout: float | None = None) -> int:
        group = self._group
        if not self._replica.machine.index:
            raise KvError(Fault.CONFLICT, "there is no data to snapshot yet")
        meta = await self._bounded("the snapshot", group.snapshots.make(), 60.0 if timeout is None else timeout)
        group.flushing.truncate_to(meta.index)
        return meta.index

    async def digest(self, index: int = 0, *, timeout: float | None = None) -> Digest:
        group, replica = self._group, self._replica
        wanted = index or replica.machine.index
        try:
            async with asyncio.timeout(replica.settings.request_timeout if timeout is None else timeout):
                if replica.machine.index < wanted:
                    # A node that receives no entries must say so soon, however long the digest itself may take.
                    async with asyncio.timeout(replica.settings.request_timeout):
                        await group.waiting.reaches(wanted)
                return await digest_at(replica, group.flushing, wanted)
        except TimeoutError:
            raise KvError(
                Fault.OVERLOAD,
                f"the digest at index {wanted} was not ready in time; this node has applied {replica.machine.index}",
            ) from None

    def backup(self) -> AsyncGenerator[bytes, None]:
        return backup(self._replica, self._group.flushing)

    def wall_ms(self) -> int:
        return self._replica.clock.wall_ms()

    async def entries(self, after: int) -> tuple[bytes, int]:
        return await entries_after(self._replica, after)

    async def shutdown(self) -> None:
        self._shutdown()


def _require(node_id: str, address: str) -> None:
    if not node_id:
        raise KvError(Fault.BAD_REQUEST, "the member's ID is missing")
    if not address:
        raise KvError(Fault.BAD_REQUEST, "the member's address is missing")
    try:
        parse_advertised(address)
    except ValueError as error:
        raise KvError(Fault.BAD_REQUEST, f"the member's address {address} is not valid: {error}") from None
