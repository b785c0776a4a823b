"""The data types of the Raft core: entries, configurations and messages. None of them is changed after its creation.

The types that every write needs are not declared as frozen, because that makes their creation three times as slow.

Indexes and terms start at 1; 0 means "none". Node IDs are not empty; the empty string means "no node".
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, IntEnum

NodeId = str
NO_NODE: NodeId = ""
SNAPSHOT_REQUEST = b"snapshot"
"""The context of an APPEND_REPLY by which a follower asks for a snapshot with the entry (`commit`, `log_term`)."""
REPAIR_REQUEST = b"repair"
"""The context of an APPEND_REPLY by which a follower with a damaged state asks for a snapshot. The follower's log ends
with the entry (`reject_hint`, `log_term`). A follower without space names the index after its last entry instead."""


class Role(Enum):
    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre-candidate"
    CANDIDATE = "candidate"
    LEADER = "leader"

    __hash__ = object.__hash__  # each message is looked up by role, and the hash of `Enum` is written in Python


class EntryKind(IntEnum):
    """The kind of data in an entry. The numbers are part of the format on disk."""

    NORMAL = 0
    """Data for the state machine. Without data, it is the no-op with which a leader begins its term (thesis 6.4)."""
    CONFIG = 1
    """An encoded `ConfChange`. Empty data leaves a joint configuration."""


@dataclass(unsafe_hash=True, slots=True)
class Entry:
    term: int
    index: int
    data: bytes = b""
    kind: EntryKind = EntryKind.NORMAL


@dataclass(unsafe_hash=True, slots=True)
class HardState:
    """State that must be on disk before the node answers other nodes (thesis, figure 3.1)."""

    term: int = 0
    vote: NodeId = NO_NODE
    commit: int = 0


@dataclass(frozen=True, slots=True)
class Member:
    """The addresses of a member, and the instance ID of its data directory.

    A node chooses the random instance ID when it creates its data directory. It is empty until the leader has connected
    to the node for the first time. A voter with another instance ID has lost its disk, and with it its votes.
    """

    id: NodeId
    address: str = ""
    instance: str = ""
    redis_address: str = ""
    """The address at which the other members reach this member's Redis listener; empty when they cannot."""
    dynamo_address: str = ""
    """Like `redis_address`, for the DynamoDB listener."""


@dataclass(frozen=True, slots=True)
class ConfState:
    """The configuration at an index of the log. `voters_outgoing` is not empty while it is joint (thesis 4.3)."""

    voters: tuple[NodeId, ...] = ()
    learners: tuple[NodeId, ...] = ()
    voters_outgoing: tuple[NodeId, ...] = ()
    learners_next: tuple[NodeId, ...] = ()
    """Outgoing voters that become learners when the joint configuration ends."""
    auto_leave: bool = False
    members: tuple[Member, ...] = ()
    """The details of all nodes above, sorted by ID."""
    format_version: int = 1
    """The version of everything that the nodes write (see `elastickv.formats`)."""


@dataclass(frozen=True, slots=True)
class SnapshotMeta:
    """A snapshot contains the changes of all entries up to `index`, the last of which has the term `term`."""

    index: int = 0
    term: int = 0
    conf_state: ConfState = ConfState()


class ConfChangeKind(IntEnum):
    """The kind of a step. The numbers are part of the format on disk."""

    ADD_VOTER = 0
    """Also promotes a learner."""
    ADD_LEARNER = 1
    """Also demotes a voter."""
    REMOVE = 2
    UPDATE = 3
    """Changes the addresses or the instance ID of a member."""


@dataclass(frozen=True, slots=True)
class ConfChangeStep:
    """One step of a membership change. An empty address or instance, and None, mean that the value does not change."""

    kind: ConfChangeKind
    node: NodeId
    address: str = ""
    instance: str = ""
    redis_address: str | None = None
    dynamo_address: str | None = None


class Transition(IntEnum):
    """How a change with several steps is executed. The numbers are part of the format on disk."""

    AUTO = 0
    """Simple when at most one voter changes, otherwise like JOINT_IMPLICIT."""
    JOINT_IMPLICIT = 1
    """Joint. The leader ends the joint configuration automatically."""
    JOINT_EXPLICIT = 2
    """Joint. An administrator ends the joint configuration."""


@dataclass(frozen=True, slots=True)
class ConfChange:
    """A change of the configuration. Without steps and without a format version, it ends a joint configuration."""

    steps: tuple[ConfChangeStep, ...] = ()
    transition: Transition = Transition.AUTO
    format_version: int = 0
    """The new format version; 0 when it does not change."""


class Kind(IntEnum):
    """The kinds of messages between nodes. The numbers are part of the protocol."""

    APPEND = 1
    APPEND_REPLY = 2
    HEARTBEAT = 3
    HEARTBEAT_REPLY = 4
    PRE_VOTE = 5
    PRE_VOTE_REPLY = 6
    VOTE = 7
    VOTE_REPLY = 8
    SNAPSHOT = 9
    TIMEOUT_NOW = 10
    """The leader transfers its leadership: the receiver starts an election immediately (thesis 3.10)."""
    READ_INDEX = 11
    """A follower asks the leader for a read index (thesis 6.4)."""
    READ_INDEX_REPLY = 12


@dataclass(unsafe_hash=True, slots=True)
class Message:
    """A message between two nodes. Fields that a kind does not use have their default values."""

    kind: Kind
    to: NodeId
    sender: NodeId
    term: int = 0
    log_term: int = 0
    """APPEND: term of the entry before `entries`. VOTE, PRE_VOTE: term of the candidate's last entry.
    A rejecting APPEND_REPLY: the follower's term at `reject_hint`.
    A rejecting VOTE_REPLY or PRE_VOTE_REPLY: the voter's term at `commit`. HEARTBEAT: the term at `index`, or 0."""
    index: int = 0
    """APPEND: index of the entry before `entries`. APPEND_REPLY: last matching index, or the rejected one.
    A rejecting HEARTBEAT_REPLY: the last index of a follower that does not have the entries up to `commit`.
    HEARTBEAT to a follower that has lost entries: the last one that it had acknowledged.
    VOTE, PRE_VOTE: the candidate's last index. READ_INDEX_REPLY: the read index."""
    entries: tuple[Entry, ...] = ()
    commit: int = 0
    """APPEND, HEARTBEAT: the leader's commit index (in a HEARTBEAT, at most the last index that the follower has).
    A rejecting VOTE_REPLY or PRE_VOTE_REPLY: the voter's commit index, see `candidate.learn_commit`."""
    reject: bool = False
    reject_hint: int = 0
    """A rejecting APPEND_REPLY: the follower's best guess of where the logs agree."""
    snapshot: SnapshotMeta | None = None
    context: bytes = b""
    """HEARTBEAT and its reply: the ReadIndex round. VOTE: b"transfer" after TIMEOUT_NOW. READ_INDEX: the request ID.
    VOTE_REPLY: the voter's cluster time, for `runtime.cluster_clock`."""
    round: int = 0
    """APPEND, HEARTBEAT: the leader's lease round, which the replies repeat. See `lease`."""
    unix_ms: int = 0
    """Used by `runtime.cluster_clock`, not by the core. HEARTBEAT: the cluster time. VOTE_REPLY, PRE_VOTE_REPLY,
    HEARTBEAT_REPLY: the sender's wall clock."""
    standing: bytes = b""
    """HEARTBEAT_REPLY: used by `runtime.leadership.succession`, not by the core."""
    monotonic_ms: int = 0
    """HEARTBEAT_REPLY: used by `runtime.leadership.hidden_pauses`, not by the core."""


@dataclass(frozen=True, slots=True)
class ReadState:
    """The read with the ID `context` is linearizable once this node has applied the entry `index`."""

    index: int
    context: bytes
