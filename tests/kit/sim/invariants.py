"""Conditions that must hold after each step of each node.

They are the five guarantees in figure 3.2 of the thesis, and further ones of this implementation. Each check only looks
at the changes of the step, so it is fast. It raises `Violation` with a description.

The checks do not read the log of the tested node. They have their own copy of its terms from the Readies (`_Shadow`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from elastickv.formats import SUPPORTED
from elastickv.raft.node import RawNode
from elastickv.raft.ready import Ready
from elastickv.raft.types import SNAPSHOT_REQUEST, ConfState, Entry, EntryKind, Kind, Message, NodeId, Role
from elastickv.storage.log.disk_log import DiskLog
from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import Violation


def holds(log: DiskLog, index: int, term: int) -> bool:
    """Whether this entry is durable. Compacted entries are, because they were committed."""
    first = log.first_index()
    return index < first or (index <= log.last_index() and log.term(index) == term)


def config_indexes(log: DiskLog) -> list[int]:
    """Return the indexes of the configuration entries in an open log."""
    entries = log.entries(log.first_index(), log.last_index() + 1, 1 << 40)
    return [entry.index for entry in entries if entry.kind is EntryKind.CONFIG]


@dataclass(slots=True)
class _Shadow:
    """The state of a process according to its Readies."""

    raw: RawNode
    base: int
    terms: list[int]
    """Terms of the entries. terms[0] is the term of index `base`."""
    role: Role = Role.FOLLOWER
    term: int = 0
    commit: int = 0
    configs: list[int] = field(default_factory=list)
    """Indexes of the configuration entries in the log that were not compacted when the process started."""

    @property
    def last(self) -> int:
        return self.base + len(self.terms) - 1

    def term_of(self, index: int) -> int | None:
        position = index - self.base
        return self.terms[position] if 0 <= position < len(self.terms) else None


_RESERVE = 2048
"""What an entry leaves for its header and a short reply, with the least --raftMaxEntryBytes. Seeds go below that."""


class Invariants:
    def __init__(self, nodes: Mapping[NodeId, SimNode]) -> None:
        self._nodes = nodes
        self._shadows: dict[NodeId, _Shadow] = {}
        self.on_election: Callable[[SimNode], None] = lambda node: None
        """Called for each new leader, so that faults can affect it."""
        self.leaders: dict[int, NodeId] = {}
        self.transfers: Counter[NodeId] = Counter()
        """How often each node has told another one to take over."""
        self._entries: dict[tuple[int, int], tuple[Entry, int]] = {}
        """The entry for each index and term, and the term of the previous entry. They must be the same on all nodes."""
        self.committed: dict[int, int] = {}
        """The term of each index that was committed on any node."""
        self._last_commit_of_term: dict[int, int] = {}
        """The highest index that the leader of each term committed."""
        self._newest_commit_term = 0
        self._cluster_id = ""
        self._offered: set[int] = set()
        """The indexes that nodes without a state have waited for."""
        self._votes: dict[tuple[NodeId, str, int], NodeId] = {}
        self.configurations: dict[int, ConfState] = {}
        self.logs: dict[tuple[NodeId, str], DiskLog] = {}
        """Logs by node ID and instance. Logs on lost disks are kept in their last state."""

    # -- start --------------------------------------------------------------------------------------------------------

    def started(self, node: SimNode) -> None:
        raw, log = node.group.replica.node, node.group.replica.log
        if log.damage and not node.log_is_damaged:
            raise Violation(f"{node.id}: {log.damage}")
        base, last = log.first_index() - 1, log.last_index()
        terms = [log.term(index) for index in range(base, last + 1)]
        self._shadows[node.id] = _Shadow(raw, base, terms, raw.role, raw.term, raw.commit, configs=config_indexes(log))
        self.logs[node.id, node.group.replica.data_dir.instance] = log
        for index in range(base + 1, min(raw.commit, last) + 1):
            self._committed(node, index, log.term(index))

    # -- a Ready ------------------------------------------------------------------------------------------------------

    def handed_out(self, node: SimNode, ready: Ready) -> None:
        raw, cluster_id = node.group.replica.node, node.group.replica.data_dir.cluster_id
        self._cluster_id = self._cluster_id or cluster_id
        if cluster_id not in ("", self._cluster_id):
            raise Violation(f"{node.id} has created a second cluster")
        if raw is not self._shadows[node.id].raw:
            self.started(node)  # the first nodes create their core again
        shadow = self._shadows[node.id]
        role, term = raw.role, raw.term
        if term < shadow.term:
            raise Violation(f"{node.id} went back from term {shadow.term} to {term}")
        if ready.snapshot is not None:
            meta = ready.snapshot
            if meta.index < shadow.commit:
                raise Violation(f"{node.id} goes back from {shadow.commit} to a snapshot at {meta.index}")
            self._committed(node, meta.index, meta.term)
            shadow.base, shadow.terms, shadow.configs = meta.index, [meta.term], []
            shadow.commit = meta.index
        if ready.entries:
            self._appended(node, shadow, ready.entries, role, term)
        if role is Role.LEADER and (shadow.role is not Role.LEADER or shadow.term != term):
            self._elected(node, shadow, term)
        if raw.commit != shadow.commit:
            self._commit_moved(node, shadow, role, term, raw.commit)
        shadow.role, shadow.term = role, term

    def _appended(self, node: SimNode, shadow: _Shadow, entries: tuple[Entry, ...], role: Role, term: int) -> None:
        first = entries[0].index
        if first > shadow.last + 1:
            raise Violation(f"{node.id} left a gap: entry {first} after {shadow.last}")
        if first <= shadow.commit:
            raise Violation(f"{node.id} replaced the committed entry {first}")
        if role is Role.LEADER and shadow.role is Role.LEADER and shadow.term == term and first <= shadow.last:
            raise Violation(f"leader append-only: {node.id} replaced entry {first} of its own log in term {term}")
        del shadow.terms[first - shadow.base :]
        shadow.configs = [index for index in shadow.configs if index < first]
        before = shadow.terms[-1]
        for entry in entries:
            if entry.index != shadow.last + 1 or entry.term < before:
                raise Violation(f"{node.id}: entry {entry.index}/{entry.term} after {shadow.last}/{before}")
            known = self._entries.setdefault((entry.index, entry.term), (entry, before))
            if known != (entry, before):
                raise Violation(f"log matching: {node.id} has {entry} after term {before}, elsewhere it is {known}")
            if entry.kind is EntryKind.CONFIG:
                if role is Role.LEADER and shadow.configs and shadow.configs[-1] > node.group.replica.machine.index:
                    raise Violation(
                        f"{node.id} proposed a change at {entry.index} while {shadow.configs[-1]} is not applied"
                    )
                shadow.configs.append(entry.index)
            shadow.terms.append(entry.term)
            before = entry.term

    def _elected(self, node: SimNode, shadow: _Shadow, term: int) -> None:
        self.on_election(node)
        other = self.leaders.setdefault(term, node.id)
        if other != node.id:
            raise Violation(f"election safety: {other} and {node.id} lead in term {term}")
        for earlier, index in self._last_commit_of_term.items():
            if earlier < term and index > shadow.base and shadow.term_of(index) != self.committed[index]:
                raise Violation(
                    f"leader completeness: {node.id} leads in term {term} without entry"
                    f" {index}/{self.committed[index]}, which was committed in term {earlier}"
                )

    def _commit_moved(self, node: SimNode, shadow: _Shadow, role: Role, term: int, commit: int) -> None:
        if commit < shadow.commit:
            raise Violation(f"{node.id}: the commit index fell from {shadow.commit} to {commit}")
        for index in range(shadow.commit + 1, commit + 1):
            entry_term = shadow.term_of(index)
            if entry_term is None:
                raise Violation(f"{node.id} committed {index}, which is not in its log")
            self._committed(node, index, entry_term)
        if role is Role.LEADER:
            # A follower that asks for a snapshot tells the leader what is committed.
            if self.committed[commit] != term:
                if commit in self._offered:
                    shadow.commit = commit
                    return
                if shadow.role is not Role.LEADER or shadow.term != term:
                    shadow.commit = commit
                    return  # it learned this commit index as a candidate, just before it was elected
                raise Violation(
                    f"{node.id} committed {commit}/{self.committed[commit]} by counting, and leads in term {term}:"
                    " only entries of its own term may be (thesis 3.6.2)"
                )
            self._on_majority_of_disks(node, commit, term)
            if term > self._newest_commit_term:
                self._newest_commit_term = term
                for other in self._nodes.values():
                    self.rested(other)
            if commit > self._last_commit_of_term.get(term, 0):
                self._last_commit_of_term[term] = commit
        shadow.commit = commit

    def _committed(self, node: SimNode, index: int, term: int) -> None:
        known = self.committed.setdefault(index, term)
        if known != term:
            raise Violation(f"committed was lost: entry {index}/{known}, yet {node.id} has committed {index}/{term}")

    def _on_majority_of_disks(self, node: SimNode, index: int, term: int) -> None:
        """Check that a committed entry is durable on a majority, and on one of both halves of a joint configuration."""
        state = node.group.replica.node.conf_state
        instances = {member.id: member.instance for member in state.members}
        for half in (state.voters, state.voters_outgoing):
            holders = [
                voter
                for voter in half
                if any(holds(log, index, term) for log in self._logs_of(voter, instances[voter]))
            ]
            if half and len(holders) * 2 <= len(half):
                raise Violation(
                    f"{node.id} committed {index}/{term}, which is durable on {holders} only, of {list(half)}"
                )

    def _logs_of(self, voter: NodeId, instance: str) -> list[DiskLog]:
        """Return the log of the voter's disk in the configuration, by default of its present disk, and the log of a
        disk that has replaced it if the leader has not applied this change yet."""
        if not self._nodes[voter].life:
            return []
        known = {instance or self._nodes[voter].group.replica.data_dir.instance}
        known |= {member.instance for member in self.newest_configuration.members if member.id == voter}
        return [self.logs[voter, each] for each in sorted(known) if (voter, each) in self.logs]

    # -- messages -----------------------------------------------------------------------------------------------------

    def sent(self, node: SimNode, message: Message) -> None:
        """Check a message that is sent. Everything that it acknowledges must already be on disk."""
        self.keeps_to_itself(node)
        kind = message.kind
        self.transfers[node.id] += kind is Kind.TIMEOUT_NOW
        if message.context == SNAPSHOT_REQUEST and kind is Kind.APPEND_REPLY:
            if self.committed.get(message.commit) != message.log_term:
                raise Violation(f"{node.id} waits for entry {message.commit}/{message.log_term}: not committed")
            self._offered.add(message.commit)
        elif kind is Kind.VOTE:
            self._voted(node, message.term, node.id)
        elif kind is Kind.VOTE_REPLY:
            if not message.reject:
                self._voted(node, message.term, message.to)
        elif kind is Kind.APPEND_REPLY and not message.reject and message.index:
            log = node.group.replica.log
            hard_state = log.initial_state()[0]
            if hard_state.term == message.term and log.last_index() < message.index:
                raise Violation(f"{node.id} acknowledged entry {message.index}, its disk ends at {log.last_index()}")
            if hard_state.term < message.term:
                raise Violation(f"{node.id} acknowledged in term {message.term}, on its disk is {hard_state}")

    def keeps_to_itself(self, node: SimNode) -> None:
        """Check that only a serving leader has writes that are not committed, and that intact nodes record no loss."""
        replica = node.group.replica
        if not node.group.executor.serving and (replica.view.forming or replica.view.inflight):
            raise Violation(f"{node.id} does not serve, but has written {list(replica.view.forming.puts)}")
        awaited = replica.node.awaited
        if awaited[0] and (holds(replica.log, *awaited) or replica.node.role is not Role.FOLLOWER):
            raise Violation(f"{node.id} has deleted its state, but goes on without the snapshot of {awaited}")
        if replica.data_dir.lost and not node.lost_data:
            raise Violation(f"{node.id} has all its data, but has recorded a loss: {replica.data_dir.lost}")

    def _voted(self, node: SimNode, term: int, candidate: NodeId) -> None:
        other = self._votes.setdefault((node.id, node.group.replica.data_dir.instance, term), candidate)
        if other != candidate:
            raise Violation(f"{node.id} voted for {other} and for {candidate} in term {term}")
        hard_state = node.group.replica.log.initial_state()[0]
        if hard_state.term < term or (hard_state.term == term and hard_state.vote != candidate):
            raise Violation(f"{node.id} voted for {candidate} in term {term}, on its disk is {hard_state}")

    # -- the state machine --------------------------------------------------------------------------------------------

    def applies(self, node: SimNode, entries: tuple[Entry, ...]) -> None:
        expected = node.group.replica.machine.index
        for entry in entries:
            expected += 1
            if len(entry.data) > node.cluster.entry_bytes + max(0, _RESERVE - node.cluster.entry_bytes // 2048):
                raise Violation(f"entry {entry.index} has {len(entry.data)} bytes, more than --raftMaxEntryBytes")
            if entry.index != expected:
                raise Violation(f"{node.id} applies entry {entry.index} after {expected - 1}")
            if self.committed.get(entry.index) != entry.term:
                raise Violation(
                    f"state machine safety: {node.id} applies {entry.index}/{entry.term},"
                    f" committed is term {self.committed.get(entry.index)}"
                )

    def configured(self, node: SimNode, index: int, state: ConfState) -> None:
        replica = node.group.replica
        if replica.node.conf_state != replica.members[0]:
            raise Violation(f"{node.id} says its configuration is {replica.node.conf_state}, not {replica.members[0]}")
        before = self.configuration_at(index - 1)
        known = self.configurations.setdefault(index, state)
        if known != state:
            raise Violation(f"{node.id} has {state} as of {index}, others have {known}")
        if before is not None and not _majorities_overlap(before, state):
            raise Violation(f"majorities of {before} and of {state} (entry {index}) need not overlap")
        # An older version is raised without asking the members.
        if before is not None and SUPPORTED.oldest <= before.format_version != state.format_version:
            for member in state.members:
                if state.format_version not in self._nodes[member.id].formats:
                    raise Violation(f"{member.id} does not know the format version {state.format_version} ({index})")

    def installed(self, node: SimNode) -> None:
        """Check the state after a snapshot was installed."""
        machine = node.group.replica.machine
        if self.committed.get(machine.index) != machine.term:
            raise Violation(f"{node.id} installed a snapshot of {machine.index}/{machine.term}: not committed")
        known = self.configuration_at(machine.index)
        if known is not None and known != node.group.replica.conf_state:
            raise Violation(
                f"{node.id} got {node.group.replica.conf_state} in a snapshot of {machine.index}, not {known}"
            )

    def committed_entry(self, index: int) -> Entry:
        return self._entries[index, self.committed[index]][0]

    @property
    def newest_configuration(self) -> ConfState:
        return self.configurations[max(self.configurations)]

    def config_in_log(self, node: SimNode) -> int:
        """Return the index of the last configuration entry in a node's log, even if it is not committed, or 0."""
        return max(self._shadows[node.id].configs, default=0)

    def configuration_at(self, index: int) -> ConfState | None:
        """Return the last configuration up to `index` that any node has applied."""
        at = max((each for each in self.configurations if each <= index), default=None)
        return None if at is None else self.configurations[at]

    # -- reads --------------------------------------------------------------------------------------------------------

    def rested(self, node: SimNode) -> None:
        """Check that no lease is valid after a commit in a newer term. It would allow outdated reads."""
        if not node.running:
            return
        raw = node.group.replica.node
        if raw.role is not Role.LEADER or raw.term >= self._newest_commit_term:
            return
        left = raw.lease.granted - node.clock.monotonic()
        if left > 0:
            term = self._newest_commit_term
            raise Violation(
                f"{node.id} holds a lease of term {raw.term} for {left:.3f} s more, and {self.leaders[term]} has"
                f" committed in term {term}"
            )


def _majorities_overlap(before: ConfState, after: ConfState) -> bool:
    """Whether two successive configurations never allow independent majorities (thesis 4.1 and 4.3)."""
    old, new = set(before.voters), set(after.voters)
    if before.voters_outgoing:
        if after.voters_outgoing:
            return before == after
        return old == new
    if after.voters_outgoing:
        return set(after.voters_outgoing) == old
    return len(old ^ new) <= 1
