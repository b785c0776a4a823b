"""The interface between `runtime` and the transport.

The transport never blocks, and it may lose messages. Before it exchanges messages with a node, both nodes check each
other's cluster ID, node ID and instance ID (see `raft.types.Member`).
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from elastickv.formats import SUPPORTED, FormatRange
from elastickv.long_work import Work
from elastickv.problems import Problem
from elastickv.raft.types import Member, Message, NodeId, SnapshotMeta


@dataclass(frozen=True, slots=True)
class Hello:
    """The identity of a node, which both sides send at the beginning of every stream."""

    cluster_id: str
    """Empty on a node that has not joined a cluster yet."""
    node_id: NodeId
    instance: str
    """The random instance ID of the data directory. A node that has lost its disk has another one."""
    address: str
    version: str
    """The release."""
    fresh: bool
    """Whether the node is new: it has no cluster, no vote and no log."""
    configuration_index: int = 0
    """Log index of the newest configuration that the node has applied. When two nodes disagree about the members, the
    one with the newer configuration is right."""
    redis_address: str = ""
    """The address at which the other members reach the node's Redis listener; empty when they cannot."""
    dynamo_address: str = ""
    """Like `redis_address`, for the DynamoDB listener."""
    formats: FormatRange = SUPPORTED
    """The format versions that the node can read and write."""
    format_version: int = 1
    """The format version of the cluster, in the newest configuration that the node has applied."""
    promised_to: NodeId = ""
    """On a fresh node: the founder to which the node has promised its consent (`runtime.members.bootstrap`)."""
    zone: str = ""
    leader_zones: tuple[str, ...] = ()
    encrypted: bool = False
    """Whether the data directory has fscrypt, or the node has --encryptedDisk."""


@dataclass(frozen=True, slots=True)
class Refusal:
    """Why a node refuses a connection with another one. `code` is one of the constants below and a label of metrics."""

    code: str
    reason: str
    configuration_index: int = 0
    """Log index of the configuration on which the decision was based."""


WRONG_CLUSTER = "wrong_cluster"
WRONG_NODE = "wrong_node"
"""Another node than the expected one answered at this address."""
AMNESIAC = "amnesiac"
"""The node is a voter, but its instance ID has changed: its disk was lost or replaced."""
LOST_LOG = "lost_log"
"""The leader has noticed that the member has lost log entries which it had acknowledged."""
DIVERGED = "diverged"
"""The node has committed entries that its leader lacks. A node only reports this about itself."""
MOVED = "moved"
"""The node is not at the address of the member with its ID: it is a copy of the member, or has moved."""
REMOVED = "removed"
"""The node is not a member of the cluster. It was removed, or never added."""
NEW_DISK = "new_disk"
"""The node is a learner with a new instance ID. The leader records it, then the node can connect."""
WRONG_VERSION = "wrong_version"
"""One of the two nodes cannot read and write the format version of the cluster."""
UNPROVEN = "unproven"
"""The node does not know the secret of its cluster."""


class Inbox(Protocol):
    """Receives messages and events from the transport, on the event loop's thread. `runtime` implements it."""

    def hello(self) -> Hello:
        """Return the current identity of this node."""
        ...

    def peer_answered(self, peer: Hello) -> None:
        """Note which node has answered at a member's address. The peer is not authenticated yet, and may
        still refuse this node."""
        ...

    def stranger_called(self, peer: Hello) -> None:
        """Note that a node of another cluster has connected. That node is refused, and is not authenticated."""
        ...

    def check_peer(self, peer: Hello, *, calling: bool) -> Refusal | None:
        """Decide whether to accept a connection with this peer, which this node has opened if it is `calling`. Return
        None, or the reason to refuse it."""
        ...

    def cluster_secret(self) -> bytes:
        """Return the secret that only members know. It is empty before this node creates or joins a cluster."""
        ...

    def promise(self, founder: NodeId) -> None:
        """Handle a founder's request to create the cluster. `hello` then shows whether the founder has the promise."""
        ...

    def join_cluster(self, cluster_id: str, secret: bytes) -> None:
        """Join the cluster of a member that has connected to this new node. The node can never change its cluster."""
        ...

    def peer_refused_us(self, node_id: NodeId, refusal: Refusal) -> None:
        """Handle that a peer refused the connection. The reason may be a problem of this node."""
        ...

    def deliver(self, message: Message) -> None:
        """Handle a message from a peer that `check_peer` has accepted."""
        ...

    def unreachable(self, node_id: NodeId) -> None:
        """Handle that a message to the peer was lost, because there is no stream or it broke."""
        ...

    def disconnected(self, node_id: NodeId) -> None:
        """Handle that the peer has closed its last connection with this node: the end of the stream, or a reset.

        Probably the peer's process has ended. This is not called after a timeout, or when this node began to close the
        connection.
        """
        ...

    async def make_room(self, message: Message, lacking_bytes: int) -> str:
        """Try to free this much space for the message's snapshot. Return why that failed; empty on success."""
        ...

    def last_index(self) -> int:
        """Return the last entry of the log. While it changes, this node needs no snapshot."""
        ...

    def receiving_snapshot(self, sender: NodeId) -> Work:
        """Note that a transfer begins. The transport advances and ends the work."""
        ...

    def check_snapshot(self, directory: Path) -> SnapshotCheck:
        """Begin to check a snapshot that has no checksum, and that is going to arrive in this directory."""
        ...

    def deliver_snapshot(self, message: Message, directory: Path) -> None:
        """Handle a complete and verified snapshot. `message.kind` is SNAPSHOT. The receiver now owns `directory`."""
        ...


class SnapshotCheck(Protocol):
    """Checks the records of a snapshot. The methods wait for the disk, and raise OSError."""

    def feed(self, offset: int, data: bytes) -> None:
        """Look at a part of the file without a checksum while it arrives. Parts may be left out or repeated."""
        ...

    def finish(self, stop: threading.Event, work: Work) -> str:
        """Return what is wrong with the complete snapshot; empty if it is intact."""
        ...

    def close(self) -> None: ...


class SnapshotSource(Protocol):
    """The files of a snapshot. The methods wait for the disk. They raise KvError when `stop` is set, and when the
    snapshot is no longer available."""

    work: Work
    """The transport advances it with the transfer."""

    def scan(self, stop: threading.Event) -> Sequence[tuple[str, int, bytes]]:
        """Return the name, the size and the 128-bit xxh3 hash of each file. This is called first. If a hash is empty,
        the receiver calls `Inbox.check_snapshot` instead."""
        ...

    def read(self, name: str, offset: int, size: int, stop: threading.Event) -> bytes: ...

    def require_open(self) -> None:
        """Only raise that KvError. This does not wait."""
        ...

    def check_original(self, stop: threading.Event) -> None:
        """Raise KvError if the sender's own data are damaged, after the receiver has found damage in the records."""
        ...


class PeerTransport(Protocol):
    async def start(self, inbox: Inbox) -> None: ...

    def set_peers(self, members: Mapping[NodeId, Member]) -> None:
        """Keep streams to these members, apart from this node itself. Close the streams of other nodes, and of members
        whose address or instance ID has changed."""
        ...

    def post(self, message: Message) -> None:
        """Send a message to the peer `message.to` without waiting. When the peer is not connected or its queue is full,
        drop the message and call `unreachable`.

        Messages on the same stream arrive in order. After a reconnection, messages on the new stream may arrive before
        the last ones of the old stream. Raft tolerates lost, repeated and reordered messages (Raft paper, section
        2)."""
        ...

    def send_snapshot(
        self, message: Message, meta: SnapshotMeta, source: SnapshotSource, done: Callable[[bool], None]
    ) -> None:
        """Send the files of `source` in chunks with checksums. An interrupted transfer is resumed.

        `done(ok)` is called once, on the event loop's thread. The source is not used afterwards.
        """
        ...

    def snapshot_failure(self, node_id: NodeId) -> Problem:
        """Return why the last snapshot for this node was not delivered; empty when it was, or when that is unknown."""
        ...

    def connected(self, node_id: NodeId) -> bool:
        """Report whether there is a stream with the node that is not silent."""
        ...

    def round_trip(self, node_id: NodeId) -> float:
        """Return the shortest recent round trip to the node in seconds; infinite if the node is not connected."""
        ...

    async def probe(self, address: str, timeout: float, founder: Hello | None = None) -> Hello | None:
        """Return the identity of the node at `address`, or None when it does not answer in `timeout` seconds.

        With `founder`, which is the identity of this node, first ask the other node for its promise."""
        ...

    async def stop(self) -> None: ...
