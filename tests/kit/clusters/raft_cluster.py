"""A Raft cluster in memory for tests that control every step.

Each `Machine` is a RawNode with a driver that follows the Ready contract. Nothing happens automatically: the test calls
ticks, delivers, drops or holds messages, and decides when a write to disk is complete. tests/kit/sim has a simulation
with random faults.
"""

from __future__ import annotations

import random
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

from elastickv.raft.config import RaftConfig
from elastickv.raft.memory_storage import MemoryStorage
from elastickv.raft.node import RawNode
from elastickv.raft.ready import Ready
from elastickv.raft.types import (
    ConfChange,
    ConfChangeKind,
    ConfChangeStep,
    ConfState,
    Entry,
    EntryKind,
    HardState,
    Kind,
    Member,
    Message,
    NodeId,
    ReadState,
    Role,
    SnapshotMeta,
    Transition,
)

TICK_SECONDS = 0.02

_LETTERS = {
    "v": ConfChangeKind.ADD_VOTER,
    "l": ConfChangeKind.ADD_LEARNER,
    "r": ConfChangeKind.REMOVE,
    "u": ConfChangeKind.UPDATE,
}
_TRANSITIONS = {
    "implicit": Transition.JOINT_IMPLICIT,
    "explicit": Transition.JOINT_EXPLICIT,
}


def parse_change(text: str) -> ConfChange:
    """Parse a change such as `v4 l5 r2 u3=host:1`, optionally with `implicit` or `explicit`. An empty text leaves a
    joint configuration."""
    steps: list[ConfChangeStep] = []
    transition = Transition.AUTO
    for word in text.split():
        if word in _TRANSITIONS:
            transition = _TRANSITIONS[word]
        else:
            node, _, address = word[1:].partition("=")
            steps.append(ConfChangeStep(_LETTERS[word[0]], node, address, f"{node}-disk"))
    return ConfChange(tuple(steps), transition)


def conf_state(voters: Iterable[str], learners: Iterable[str] = ()) -> ConfState:
    voters, learners = tuple(voters), tuple(learners)
    return ConfState(
        voters=voters,
        learners=learners,
        members=tuple(Member(node, instance=f"{node}-disk") for node in sorted([*voters, *learners])),
    )


@dataclass
class Machine:
    """A node with its driver, its disk and its state machine (a list of what was applied)."""

    node: RawNode
    storage: MemoryStorage
    disk_held: bool = False
    writes: deque[Ready] = field(default_factory=deque)
    """Readies that are not written to disk yet."""
    applied: list[Entry] = field(default_factory=list)
    """Entries that were applied since the last restart or snapshot."""
    applied_index: int = 0
    conf_state_at: dict[int, ConfState] = field(default_factory=dict)
    read_states: list[ReadState] = field(default_factory=list)
    refused_changes: list[str] = field(default_factory=list)

    @property
    def data(self) -> list[bytes]:
        """The data of the applied entries, in order."""
        return [entry.data for entry in self.applied if entry.kind is EntryKind.NORMAL and entry.data]


class Cluster:
    def __init__(
        self,
        voters: str | Iterable[str] = "123",
        learners: Iterable[str] = (),
        *,
        outsiders: Iterable[str] = (),
        seed: int = 1,
        trace: Callable[[str], None] | None = None,
        **settings: int | float,
    ) -> None:
        """`outsiders` start without a configuration. Then the logs of the members start after a snapshot, from which an
        outsider that joins gets the first configuration."""
        self.now = 0.0
        self.seed = seed
        self.settings: dict[str, int | float] = {
            "heartbeat_ticks": 2,
            "election_ticks": 10,
            "lease_ticks": 7,
            "lease_seconds": 0.11,
        }
        self.settings.update(settings)
        self.trace = trace or (lambda line: None)
        self.machines: dict[NodeId, Machine] = {}
        self.wire: deque[Message] = deque()
        self.cut: set[tuple[NodeId, NodeId]] = set()
        """Pairs of sender and receiver between which all messages are lost."""
        self.down: set[NodeId] = set()
        self.lose: Callable[[Message], bool] = lambda message: False
        """Called for each message. If it returns True, the message is lost."""
        state = conf_state(voters, learners)
        outsiders = tuple(outsiders)
        for id in [*state.voters, *state.learners]:
            storage = MemoryStorage(state)
            if outsiders:
                storage.persist(HardState(1, "", 1), snapshot=SnapshotMeta(1, 1, state))
            self.start(id, storage, storage.first_index() - 1)
        for id in outsiders:
            self.start(id, MemoryStorage())

    # -- life and death -------------------------------------------------------------------------------------------

    def start(self, id: NodeId, storage: MemoryStorage, applied: int = 0) -> Machine:
        config = RaftConfig(id=id, **self.settings)
        node = RawNode(config, storage, random.Random(f"{self.seed}/{id}"), applied=applied, now=self.now)
        machine = Machine(node, storage, applied_index=applied)
        machine.conf_state_at[applied] = node.conf_state
        self.machines[id] = machine
        self.down.discard(id)
        return machine

    def crash(self, id: NodeId) -> None:
        """Stop a node. Writes that are not complete are lost."""
        self.down.add(id)
        self.machines[id].writes.clear()
        self.wire = deque(message for message in self.wire if message.to != id)

    def restart(self, id: NodeId) -> RawNode:
        """Restart a node from its log and hard state. It applies the entries after the last snapshot or compaction
        again."""
        if id not in self.down:
            self.crash(id)
        old = self.machines[id]
        applied = old.storage.first_index() - 1
        old.storage.set_conf_state(
            old.conf_state_at[max((index for index in old.conf_state_at if index <= applied), default=0)]
        )
        return self.start(id, old.storage, applied).node

    def truncate(self, id: NodeId, to: int) -> None:
        """Restart a node with a log that ends at entry `to`, as after restoring an old backup."""
        self.crash(id)
        old = self.machines[id].storage
        hard_state, state = old.initial_state()
        storage = MemoryStorage(state)
        storage.persist(replace(hard_state, commit=min(hard_state.commit, to)), old.entries(1, to + 1, 1 << 30))
        self.start(id, storage)

    def __getitem__(self, id: NodeId) -> RawNode:
        return self.machines[id].node

    @property
    def leader(self) -> RawNode:
        """The leader with the highest term."""
        leaders = [m.node for id, m in self.machines.items() if m.node.role is Role.LEADER and id not in self.down]
        assert leaders, "no leader"
        return max(leaders, key=lambda node: node.term)

    # -- time and network -----------------------------------------------------------------------------------------

    def tick(self, *ids: NodeId, times: int = 1, drain: bool = True) -> None:
        """Tick some or all nodes. Their messages are sent, but not delivered yet."""
        for _ in range(times):
            self.now += TICK_SECONDS
            for id in ids or tuple(self.machines):
                if id not in self.down:
                    self.machines[id].node.tick(self.now)
                    if drain:
                        self.drain(id)

    def run(self, ticks: int) -> None:
        """Tick all nodes, and deliver all messages after each tick."""
        for _ in range(ticks):
            self.tick()
            self.settle()

    def partition(self, *groups: str) -> None:
        """Deliver messages only between nodes of the same group."""
        self.heal()
        for group in groups:
            for other in groups:
                if group != other:
                    self.cut.update((a, b) for a in group for b in other)

    def heal(self) -> None:
        self.cut.clear()

    def settle(self, *ids: NodeId) -> None:
        """Process and deliver messages until there are none left, for all nodes or only for these."""
        for _ in range(10_000):
            for id in ids or tuple(self.machines):
                self.drain(id)
            if not self.deliver_some(lambda message: not ids or (message.to in ids and message.sender in ids)):
                return
        raise AssertionError("the cluster does not come to rest")

    def deliver_some(self, wanted: Callable[[Message], bool] = lambda message: True) -> bool:
        """Deliver the messages that have been sent so far. Returns False if there were none."""
        batch, self.wire = self.wire, deque()
        kept = deque(message for message in batch if not wanted(message))
        delivered = False
        for message in batch:
            if wanted(message):
                self.deliver(message)
                delivered = True
        self.wire.extendleft(reversed(kept))
        return delivered

    def deliver(self, message: Message) -> None:
        if message.to not in self.machines or message.to in self.down:
            return
        if (message.sender, message.to) in self.cut or self.lose(message):
            self.trace(f"lost {describe(message)}")
            return
        self.trace(describe(message))
        self.machines[message.to].node.step(message, self.now)

    def post(self, messages: Iterable[Message]) -> None:
        self.wire.extend(messages)

    # -- the driver -----------------------------------------------------------------------------------------------

    def drain(self, id: NodeId) -> None:
        """Process the Readies of a node as the Ready contract requires. With `disk_held`, writes and the messages that
        depend on them wait."""
        machine = self.machines[id]
        while id not in self.down:
            progressed = False
            if machine.node.has_ready():
                ready = machine.node.ready()
                if ready.role_changed:
                    node = machine.node
                    self.trace(f"{id}: {node.role.value} term={node.term} leader={node.leader or '-'}")
                self.post(ready.messages)
                machine.writes.append(ready)
                self._apply(machine, ready)
                machine.read_states += ready.read_states
                for read in ready.read_states:
                    self.trace(f"{id}: read {read.context.decode()} at {read.index}")
                progressed = True
            if machine.writes and not machine.disk_held:
                self.finish_write(id)
                progressed = True
            if not progressed:
                return

    def finish_write(self, id: NodeId) -> None:
        """Complete the write of the oldest Ready."""
        machine = self.machines[id]
        ready = machine.writes.popleft()
        machine.storage.persist(ready.hard_state, ready.entries, ready.snapshot)
        if ready.snapshot is not None:
            machine.applied.clear()
            machine.applied_index = ready.snapshot.index
            machine.conf_state_at[ready.snapshot.index] = ready.snapshot.conf_state
            self.trace(f"{id}: installed snapshot {ready.snapshot.index}/{ready.snapshot.term}")
        machine.node.persisted(ready.number)
        self.post(ready.messages_after_append)

    def _apply(self, machine: Machine, ready: Ready) -> None:
        for entry in ready.committed:
            if entry.kind is EntryKind.CONFIG:
                try:
                    state = machine.node.apply_conf_change(parse_change(entry.data.decode()))
                    machine.conf_state_at[entry.index] = state
                    self.trace(f"{machine.node.id}: {describe_conf(state)}")
                except ValueError as refusal:
                    machine.refused_changes.append(str(refusal))
            machine.applied.append(entry)
            machine.applied_index = entry.index
            machine.node.applied_to(entry.index)
        if ready.committed:
            self.trace(f"{machine.node.id}: applied {','.join(map(describe_entry, ready.committed))}")

    # -- common sequences -----------------------------------------------------------------------------------------

    def elect(self, id: NodeId) -> RawNode:
        """Make a node the leader: only its election timeout expires."""
        for other, machine in self.machines.items():
            if other != id and other not in self.down and machine.node.role is not Role.LEADER:
                # After this time, the other nodes accept a new leader, but do not start an election themselves.
                core = machine.node._core
                core.ticks_since_leader = max(core.ticks_since_leader, core.config.election_ticks)
                core.election_elapsed = 0
        for _ in range(2 * int(self.settings["election_ticks"])):
            self.tick(id)
            self.settle()
            if self[id].role is Role.LEADER:
                return self[id]
        raise AssertionError(f"{id} was not elected")

    def propose(self, data: bytes, *, settle: bool = True) -> int:
        """Propose an entry at the leader. With `settle`, wait until all nodes have applied it, which needs a tick for
        the commit."""
        node = self.leader
        index = node.propose(data)
        if settle:
            self.settle()
            self.tick(node.id)
            self.settle()
        return index

    def change(self, text: str) -> int:
        """Propose a change (see `parse_change`) at the leader, and deliver all messages."""
        node = self.leader
        node.validate_conf_change(parse_change(text))
        index = node.propose_config(text.encode())
        for _ in range(4):
            self.settle()
            self.tick(node.id)
        self.settle()
        return index

    def compact(self, id: NodeId, index: int | None = None) -> SnapshotMeta:
        """Create a snapshot of the applied entries of a node, and compact its log."""
        machine = self.machines[id]
        if index is None:
            index = min(machine.applied_index, machine.node.durable_index)
        if index <= machine.storage.first_index() - 1:
            return machine.storage.snapshot()
        state = machine.conf_state_at[max(at for at in machine.conf_state_at if at <= index)]
        snapshot = machine.storage.make_snapshot(index, state)
        machine.storage.compact(index)
        return snapshot


def describe(message: Message) -> str:  # noqa: C901
    """Describe a message in one line, with the fields that its type uses."""
    words = [f"{message.sender}->{message.to}", message.kind.name.lower().replace("_", "-"), f"term={message.term}"]
    match message.kind:
        case Kind.APPEND:
            words.append(f"prev={message.index}/{message.log_term}")
            if message.entries:
                words.append("entries=" + ",".join(describe_entry(entry) for entry in message.entries))
            words.append(f"commit={message.commit}")
        case Kind.APPEND_REPLY if message.reject:
            words.append(f"reject={message.index} hint={message.reject_hint}/{message.log_term}")
        case Kind.APPEND_REPLY:
            words.append(f"index={message.index}")
        case Kind.HEARTBEAT_REPLY if message.reject:
            words.append(f"reject last={message.index}")
        case Kind.HEARTBEAT:
            words.append(f"commit={message.commit}")
        case Kind.VOTE | Kind.PRE_VOTE:
            words.append(f"last={message.index}/{message.log_term}")
            if message.context:
                words.append(message.context.decode())
        case Kind.VOTE_REPLY | Kind.PRE_VOTE_REPLY:
            words.append("refused" if message.reject else "granted")
        case Kind.SNAPSHOT if message.snapshot is not None:
            state = message.snapshot.conf_state
            words.append(f"snapshot={message.snapshot.index}/{message.snapshot.term} {describe_conf(state)}")
        case Kind.READ_INDEX:
            words.append(message.context.decode())
        case Kind.READ_INDEX_REPLY:
            words.append(f"{message.context.decode()} index={message.index}")
        case _:
            pass
    if message.kind in (Kind.HEARTBEAT, Kind.HEARTBEAT_REPLY) and message.context:
        words.append(f"read={int.from_bytes(message.context, 'big')}")
    return " ".join(words)


def describe_entry(entry: Entry) -> str:
    text = f"{entry.index}/{entry.term}"
    if entry.kind is EntryKind.CONFIG:
        return f"{text}:config[{entry.data.decode()}]"
    return f"{text}:{entry.data.decode()}" if entry.data else text


def describe_conf(state: ConfState) -> str:
    text = f"voters={','.join(state.voters)}"
    if state.voters_outgoing:
        text += f"&{','.join(state.voters_outgoing)}"
    if state.learners:
        text += f" learners={','.join(state.learners)}"
    if state.learners_next:
        text += f" learners-next={','.join(state.learners_next)}"
    return text + (" auto-leave" if state.auto_leave else "")


def hard(term: int, vote: str = "", commit: int = 0) -> HardState:
    return HardState(term, vote, commit)


def storage_with(
    terms: Iterable[int], *, voters: str = "123", term: int = 0, vote: str = "", commit: int = 0
) -> MemoryStorage:
    """Return a storage whose log has entries with these terms. By default, the current term is that of the last
    entry."""
    terms = tuple(terms)
    storage = MemoryStorage(conf_state(voters))
    storage.persist(
        HardState(term or (terms[-1] if terms else 0), vote, commit),
        [Entry(entry_term, index, b"%d" % index) for index, entry_term in enumerate(terms, 1)],
    )
    return storage


def replies(cluster: Cluster, message: Message) -> list[Message]:
    """Deliver a message, and return what its receiver sends."""
    cluster.wire.clear()
    cluster[message.to].step(message, cluster.now)
    cluster.drain(message.to)
    return list(cluster.wire)
