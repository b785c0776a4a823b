"""RawNode: the interface of the Raft core.

The caller passes ticks, messages and requests, and then does the work that `ready()` returns; the module `ready`
defines in which order. The core never blocks, and it is deterministic: the same calls result in the same work.

The caller must also follow these rules:

- Between two ticks, the time of a tick has really passed. After a pause, a voter must not get several ticks at once.
  Otherwise it could vote for another candidate while a leader still has a lease.
- A log begins with the initial configuration: in a CONFIG entry at index 1, or in a snapshot before the first entry.
- `now` is monotonic and never ahead of the clock.
- After each SNAPSHOT message, the caller eventually calls `report_snapshot` with the result.
"""

from __future__ import annotations

import random
from collections import deque
from collections.abc import Callable, Mapping

from elastickv.raft import candidate, follower, leader, membership, replication
from elastickv.raft.config import RaftConfig
from elastickv.raft.core import Core
from elastickv.raft.lease import Lease
from elastickv.raft.proposal import DropReason, ProposalDropped
from elastickv.raft.ready import Ready
from elastickv.raft.status import PeerProgress, Status, status_of
from elastickv.raft.step import step
from elastickv.raft.storage import LogStorage
from elastickv.raft.types import NO_NODE, ConfChange, ConfState, Entry, EntryKind, HardState, Message, NodeId, Role

__all__ = ["DropReason", "PeerProgress", "ProposalDropped", "RawNode", "Status"]


class RawNode:
    def __init__(
        self,
        config: RaftConfig,
        storage: LogStorage,
        rng: random.Random,
        *,
        applied: int = 0,
        now: float = 0.0,
    ) -> None:
        """`applied` is the last entry in the state on disk. Later committed entries are returned again."""
        self._core = Core(config, storage, rng, applied, now)
        self._number = 0
        self._handed_out = self._written = self._core.durable
        self._writes: deque[tuple[int, HardState]] = deque()
        self._reported_role: tuple[Role, int, NodeId] = (self._core.role, self._core.term, self._core.leader)

    # -- events ---------------------------------------------------------------------------------------------------

    def tick(self, now: float, *, proposing: bool = False) -> None:
        """Advance the timers by one tick. While a leader is `proposing`, its next append carries the commit index."""
        core = self._core
        core.now = max(core.now, now)
        if core.role is Role.LEADER:
            leader.tick(core, proposing=proposing)
        else:
            candidate.tick(core)

    def step(self, message: Message, now: float | None = None) -> None:
        """Handle a message from another node. Messages may be delayed, lost or repeated."""
        core = self._core
        if now is not None:
            core.now = max(core.now, now)
        if message.sender != core.id:
            step(core, message)

    def report_unreachable(self, id: NodeId) -> None:
        """Note that messages to this peer were probably lost."""
        leader.report_unreachable(self._core, id)

    @property
    def leader_silence(self) -> float:
        """The time since this follower last heard from its leader, in units of `election_ticks`; 0 without a leader."""
        core = self._core
        if core.role is not Role.FOLLOWER or not core.leader:
            return 0.0
        return core.ticks_since_leader / core.config.election_ticks

    def report_disconnected(self, id: NodeId) -> None:
        """Note that this peer has closed its connections with this node, probably because its process has ended."""
        candidate.leader_disconnected(self._core, id)

    def report_snapshot(self, id: NodeId, ok: bool) -> None:
        """Note whether the snapshot was delivered to this peer."""
        leader.report_snapshot(self._core, id, ok)

    @property
    def lost_peers(self) -> list[NodeId]:
        """On the leader, the members that have lost entries which they had acknowledged in this term."""
        return [node for node, progress in self._core.tracker.peers if progress.lost]

    @property
    def lacks_acknowledged_entry(self) -> bool:
        """Whether the log lacks an entry that this node has acknowledged, according to the heartbeats of a leader."""
        log = self._core.log
        index, term = self._core.expected_entry
        return index > log.committed and not (log.has(index, term) if term else index <= log.last_index)

    @property
    def diverged(self) -> bool:
        """Whether a leader has other entries in place of those that this node has committed."""
        return self._core.diverged

    def take_declined(self) -> dict[NodeId, str]:
        """Return why this node has not voted for candidates since the last call. The reason under its own ID is why it
        has not started an election."""
        declined, self._core.declined = self._core.declined, {}
        return declined

    # -- requests -------------------------------------------------------------------------------------------------

    def propose(self, data: bytes, *, majority_only: bool = False) -> int:
        """Append an entry and return its index. Raises ProposalDropped.

        The entry is committed when an entry with this index *and the current term* is committed. With `majority_only`,
        the entry is only sent to the followers that the last commit needed; the caller soon calls `send_delayed`.
        """
        return leader.propose(self._core, data, majority_only=majority_only)

    def send_delayed(self) -> None:
        """Send the entries that were proposed with `majority_only` to the other followers."""
        if self._core.delayed_from:
            replication.send_delayed(self._core)

    def pace_reads(self, may_read: Callable[[int], bool]) -> None:
        """Ask `may_read` before stored entries are read for a follower, with the index of the first one. After a
        refusal, the caller soon calls `resume_reads`."""
        self._core.may_read = may_read

    def resume_reads(self) -> None:
        """Send the entries that `pace_reads` has held back."""
        if self._core.role is Role.LEADER:
            replication.catch_up_all(self._core)

    def propose_config(self, data: bytes) -> int:
        """Append a membership change, which the caller has encoded; b"" leaves a joint configuration."""
        return leader.propose_config(self._core, data)

    def validate_conf_change(self, change: ConfChange) -> None:
        """Raise ValueError, with a message for the operator, when the change would be refused."""
        membership.validate(self._core, change)

    def apply_conf_change(self, change: ConfChange) -> ConfState:
        """Apply a CONFIG entry, which the caller has decoded.

        Raises ValueError, on all nodes, and changes nothing when the change does not fit the configuration.
        """
        return membership.apply(self._core, change)

    def read_index(self, context: bytes) -> bool:
        """Request a read index. Return False when no leader is known.

        The result comes in `Ready.read_states`. Because messages can be lost or repeated, it may also come twice or
        never, so the caller needs a timeout.
        """
        core = self._core
        if core.role is Role.LEADER:
            leader.add_read(core, core.id, context)
            return True
        if core.leader == NO_NODE:
            return False
        follower.ask_for_read_index(core, context)
        return True

    def open_read_round(self) -> bool:
        """Start a round for the reads that wait for an earlier round to end. Return whether any reads were waiting."""
        waiting = self._core.reads.has_waiting
        if waiting:
            replication.open_read_round(self._core)
        return waiting

    def commit_for(self, follower: NodeId) -> int:
        """Return the commit index of this leader, and send it to the follower unless an append has carried it."""
        replication.send_commit(self._core, follower)
        return self._core.log.committed

    def transfer_leadership(self, to: NodeId) -> None:
        """Transfer the leadership (thesis 3.10). Raises ValueError for an unsuitable target, or ProposalDropped."""
        leader.transfer(self._core, to)

    def step_down(self) -> None:
        """Stop being the leader, without a successor. On other nodes, this does nothing."""
        core = self._core
        if core.role is Role.LEADER:
            core.become_follower(core.term, NO_NODE)

    def campaign(self) -> None:
        """Start an election before the timeout. This has no effect while a leader may have a lease (see `lease`),
        unless this node is the only voter."""
        candidate.campaign(self._core)

    @property
    def dismissed(self) -> bool:
        """Whether a newer configuration does not contain this node, so that it must not start elections."""
        return self._core.dismissed

    @dismissed.setter
    def dismissed(self, dismissed: bool) -> None:
        core = self._core
        core.dismissed = dismissed
        if dismissed:
            core.become_follower(core.term, NO_NODE)

    @property
    def abstaining(self) -> bool:
        """Whether this node has lost votes or acknowledged entries, so that it must not take part in elections."""
        return self._core.abstaining

    @abstaining.setter
    def abstaining(self, abstaining: bool) -> None:
        core = self._core
        core.abstaining = abstaining
        if abstaining:
            core.become_follower(core.term, NO_NODE)

    @property
    def awaited(self) -> tuple[int, int]:
        """Index and term of the entry that the next snapshot must contain, because the caller deletes its state; or
        zeros. The entry must be committed, and neither in the log nor in its durable part. The snapshot resets this."""
        return self._core.awaited

    @awaited.setter
    def awaited(self, entry: tuple[int, int]) -> None:
        self._core.awaited = entry

    @property
    def damaged(self) -> bool:
        """Whether the caller needs a snapshot in place of its state, whatever the log has. The snapshot resets this."""
        return self._core.damaged

    @damaged.setter
    def damaged(self, damaged: bool) -> None:
        self._core.damaged = damaged

    @property
    def cramped(self) -> bool:
        """Whether the caller has no space for entries, and needs a snapshot that is newer than the log. The snapshot
        resets this."""
        return self._core.cramped

    @cramped.setter
    def cramped(self, cramped: bool) -> None:
        self._core.cramped = cramped

    @property
    def is_left_behind(self) -> bool:
        """Whether the others have committed an entry after the end of the log, while this node has taken none."""
        core = self._core
        return core.offered_commit > core.log.last_index or core.awaited[0] > 0

    def has_entry(self, index: int, term: int) -> bool:
        """Report whether the log has this entry, on the disk or not."""
        return self._core.log.has(index, term)

    @property
    def acknowledged(self) -> Mapping[NodeId, int]:
        """The index up to which each other node has acknowledged committed entries in any term."""
        return self._core.acknowledged

    @acknowledged.setter
    def acknowledged(self, acknowledged: Mapping[NodeId, int]) -> None:
        self._core.acknowledged = acknowledged

    @property
    def doubtful_voters(self) -> set[NodeId]:
        """On a candidate, the voters whose votes only count when all others vote, too (see `Tracker.record_vote`)."""
        return self._core.tracker.doubtful

    # -- work for the caller --------------------------------------------------------------------------------------

    def has_ready(self) -> bool:
        core = self._core
        return bool(
            core.messages
            or core.messages_after_append
            or core.read_states
            or core.log.unstable.has_work
            or core.log.has_next_committed
            or core.reads.wants_round
            or self._hard_state_changed
            or self._previewed_config_is_unwritten
            or self._role_changed
        )

    def ready(self) -> Ready:
        """Return all new work since the last call. The module `ready` explains how to do it."""
        core = self._core
        if core.reads.wants_round:
            replication.open_read_round(core)
        self._number += 1
        number = self._number
        snapshot, entries = core.log.unstable.hand_out(number)
        if self._hard_state_changed:
            self._handed_out = core.hard_state
        committed = core.log.take_committed()
        configs = [entry.index for entry in committed if entry.kind is EntryKind.CONFIG]
        core.unapplied_configs.extend(configs)
        current, written = self._handed_out, self._written
        hard_state: HardState | None = None
        if (
            current.term != written.term
            or current.vote != written.vote
            or (current.commit != written.commit and (entries or configs or snapshot is not None))
            or self._previewed_config_is_unwritten
        ):
            # This includes a commit index that has changed since the last write. After a membership change, it must be
            # written before any later entry is acknowledged. Otherwise this node would use the former configuration
            # after a restart: the former members could elect it, or it could wait for the vote of a former member.
            hard_state = self._written = current
            self._writes.append((number, current))
        role_changed = self._role_changed
        if role_changed:
            self._reported_role = (core.role, core.term, core.leader)
        messages, after_append, reads = tuple(core.messages), tuple(core.messages_after_append), tuple(core.read_states)
        ready = Ready(number, messages, snapshot, hard_state, entries, after_append, committed, reads, role_changed)
        core.messages.clear()
        core.messages_after_append.clear()
        core.read_states.clear()
        return ready

    def take_messages(self) -> tuple[Message, ...]:
        """Return only `Ready.messages`, for a caller that cannot do the other work at the moment."""
        messages = tuple(self._core.messages)
        self._core.messages.clear()
        return messages

    def persisted(self, number: int) -> None:
        """Note that everything up to Ready `number` is on disk."""
        if number > self._number:
            raise ValueError(f"Ready {number} has not been handed out, the last one was {self._number}")
        core = self._core
        core.log.persisted(number)
        # A snapshot may have replaced CONFIG entries that are now never applied.
        self._forget_applied_configs()
        while self._writes and self._writes[0][0] <= number:
            core.durable = self._writes.popleft()[1]
        if core.role is Role.LEADER:
            replication.own_disk_reached(core)
        elif core.role is Role.CANDIDATE:
            candidate.own_vote_is_durable(core)

    def pause_applying(self, is_paused: bool) -> None:
        """While paused, a Ready has no committed entries."""
        self._core.log.is_paused = is_paused

    @property
    def is_applying_paused(self) -> bool:
        return self._core.log.is_paused

    def preview(self, page_bytes: int) -> list[Entry]:
        """Return the next committed entries that wait for the state machine, each once. A later Ready has them, too.

        Call `apply_previewed_change` for the CONFIG entries among them, in order and before any other method. Then
        they do not keep this node from starting an election.
        """
        return self._core.log.preview(page_bytes)

    def apply_previewed_change(self, index: int, change: ConfChange) -> ConfState:
        """Like `apply_conf_change`, which must still be called when a Ready has the entry."""
        return membership.apply_previewed(self._core, index, change)

    def applied_to(self, index: int) -> None:
        """Note that the state machine has applied all entries up to `index`, including membership changes."""
        core = self._core
        core.log.applied_to(index)
        self._forget_applied_configs()
        leader.maybe_leave_joint(core)

    def _forget_applied_configs(self) -> None:
        core = self._core
        while core.unapplied_configs and core.unapplied_configs[0] <= core.log.applied:
            core.unapplied_configs.popleft()

    @property
    def _hard_state_changed(self) -> bool:
        core, handed_out = self._core, self._handed_out
        return core.log.committed != handed_out.commit or core.term != handed_out.term or core.vote != handed_out.vote

    @property
    def _previewed_config_is_unwritten(self) -> bool:
        core = self._core
        return bool(core.previewed_configs) and core.config_index > self._written.commit

    @property
    def _role_changed(self) -> bool:
        core = self._core
        role, term, known_leader = self._reported_role
        return role is not core.role or term != core.term or known_leader != core.leader

    # -- status ---------------------------------------------------------------------------------------------------

    def status(self) -> Status:
        return status_of(self._core)

    @property
    def id(self) -> NodeId:
        return self._core.id

    @property
    def role(self) -> Role:
        return self._core.role

    @property
    def term(self) -> int:
        return self._core.term

    @property
    def leader(self) -> NodeId:
        return self._core.leader

    @property
    def commit(self) -> int:
        return self._core.log.committed

    @property
    def last_index(self) -> int:
        return self._core.log.last_index

    @property
    def durable_index(self) -> int:
        """The last log entry on the disk of this node. Later entries may be applied, but not written to the state."""
        log = self._core.log
        return log.unstable.stable if log.unstable.snapshot is None else log.storage.first_index() - 1

    @property
    def conf_state(self) -> ConfState:
        return self._core.conf_state

    @property
    def transferring(self) -> NodeId:
        """The target of a leadership transfer in progress; usually empty."""
        return self._core.transferee

    @property
    def noop_index(self) -> int:
        """On the leader, the no-op entry of its term. Requests are served after it is applied. 0 on other nodes."""
        return self._core.noop_index

    @property
    def leader_ready(self) -> bool:
        """Whether this node is the leader and its no-op entry is committed."""
        return self._core.leader_ready

    @property
    def lease(self) -> Lease:
        """The lease, which is the same object for the life of this node. Callers may only read `granted`."""
        return self._core.lease

    @property
    def lease_until(self) -> float:
        """Until when (monotonic) this leader may answer reads alone; -inf when it may not."""
        return self._core.lease_until
