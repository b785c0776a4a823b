"""The interfaces between the APIs (Redis, DynamoDB, gRPC) and the cluster. `runtime` implements them.

`Store` executes requests, `ClusterControl` administers the cluster. All methods must be called on the event loop.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable
from dataclasses import dataclass
from typing import Protocol, TypeVar

from elastickv.kv.clients.outages import Outages
from elastickv.kv.clients.time_sharing import Turns
from elastickv.kv.hooks import Hooks
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.view import View
from elastickv.long_work import LongWork
from elastickv.observability.status import ClusterStatus, RaftStatus
from elastickv.process.budget import Budget

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Leader:
    """The leader that this node knows."""

    id: str
    address: str
    """Its Raft address, where its gRPC server listens."""
    redis_address: str = ""
    """Where other members reach its Redis server; empty when this is unknown or they cannot reach it."""
    dynamo_address: str = ""
    """Like `redis_address`, for the leader's DynamoDB server."""


class Waiter(Protocol):
    """Receives the result of a ticket: one of the methods is called, once per ticket, on the event loop."""

    def release(self, ticket: Ticket) -> None:
        """Called when the replies that wait for the ticket may be sent."""
        ...

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        """Called when the requests failed or their outcome is unknown. `fault` is a KvError: OUTCOME_UNKNOWN,
        NOT_LEADER, NO_QUORUM or DISK_FULL."""
        ...


class Ticket(Protocol):
    """What replies wait for: the commit of a log entry, or the confirmation that this node is still the leader."""

    def wait(self, waiter: Waiter) -> None: ...


class Applied(Protocol):
    """The last entry that this node has applied. On a node that serves, its term is that of the leadership."""

    index: int
    term: int
    snapshot_index: int
    """This process has not seen the entries up to this index: they are in a snapshot, or in the state at its start."""


class Store(Protocol):
    """Executes requests on the leader, one after the other.

    The simple way is `await execute(body)`. The fast path, for Redis and DynamoDB: check `serving`, execute any number
    of commands on `view` without an await, then call `settle()`. If it returns None, all replies may be sent at once;
    otherwise they must wait for the ticket that it returns.
    """

    hooks: Hooks
    budget: Budget
    """Limits the memory that the clients of all APIs make this node hold."""
    long_work: LongWork
    outages: Outages
    turns: Turns
    """Limits the time that the clients of all APIs take in one turn of the event loop."""

    @property
    def serving(self) -> bool:
        """Whether requests may be executed on this node: it is the leader and has applied its own no-op."""
        ...

    @property
    def accepts_writes(self) -> bool:
        """Whether this node is `serving`, and its log can be written."""
        ...

    @property
    def has_lease(self) -> bool:
        """While `serving`: whether reads of committed data can be answered at once."""
        ...

    @property
    def view(self) -> View:
        """The data. Use it only while `serving`, and without an await in between."""
        ...

    @property
    def applied(self) -> Applied: ...

    def fixed_view(self, pause: Callable[[], None]) -> FixedView:
        """Create a read-only view of the present data; the caller must close it. Call this before `settle()`, whose
        ticket then also covers what the view contains. `pause` is called every few dozen reads."""
        ...

    def committed(self, pause: Callable[[], None]) -> tuple[FixedView, Callable[[], bool]]:
        """Like `fixed_view`, but only with what this node has applied, so that nothing must be settled. Works on every
        node, and for a long time: the function that is returned says whether the view must be closed, because the
        node needs the disk space of the old data."""
        ...

    def follower_view(self, pause: Callable[[], None], now_ms: int) -> FixedView:
        """Like `fixed_view`, for a read that `read_locally` has confirmed at `now_ms`. Raises NotServing if this node
        cannot answer it any more."""
        ...

    def settle(self) -> Ticket | None:
        """Return what the replies of the commands since the last call must wait for. Call it after the commands, before
        the next await."""
        ...

    async def execute(self, body: Callable[[View], T], *, timeout: float | None = None) -> T:
        """Call `body` and return its result once its writes are committed and its reads are confirmed.

        Raises KvError: NOT_LEADER (with the leader, if it is known) when this node does not serve, NO_QUORUM when
        leadership cannot be confirmed in time, OUTCOME_UNKNOWN when the writes are in the log but were not confirmed
        before the timeout or the loss of leadership, DISK_FULL. An exception of `body` undoes its writes and is raised
        here. `timeout` is in seconds; None means the node's request timeout.
        """
        ...

    def observe(self, key: bytes, observer: Callable[[bytes | None], None], *, early: bool = False) -> None:
        """Call `observer` with the committed value of `key`, now and after each change. Works on every node. A key can
        have one observer. An `early` one does not wait for a slow disk, so its value may be newer than the view."""
        ...

    def used_bytes(self) -> int:
        """The size of this node's copy of the data: on disk, without the free space in the file and with all values
        uncompressed, and in memory until it is flushed (where a key that was written twice may count twice)."""
        ...

    @property
    def leaderless(self) -> bool:
        """Whether this node has had no leader for the request timeout. Then requests do not wait for one."""
        ...

    @property
    def exclusion(self) -> str:
        """Why this node may not take part in its cluster, for example because it was removed; empty when it may."""
        ...

    def leader(self) -> Leader | None: ...

    async def wait_for_leader(self, *, timeout: float | None = None) -> Leader:
        """Wait until a leader is known, and if it is this node, until it is `serving`. Raises KvError(NO_QUORUM) after
        the timeout, and at once on a node that was excluded from its cluster."""
        ...

    def read_locally(self, read: Callable[[bool], None]) -> None:
        """Call `read(True)` on a follower once `view` contains all writes that were acknowledged before this call.
        Meanwhile, commands that only read may be executed, and `settle()` returns None.

        `read(False)` is called when the leader does not confirm this, and when this node has become the leader."""
        ...

    async def read_barrier(self, *, timeout: float | None = None) -> None:
        """Wait until this node has applied every write that was acknowledged before the call (ReadIndex).

        Works on every node. Raises KvError(NO_QUORUM).
        """
        ...


@dataclass(frozen=True, slots=True)
class Defragmented:
    """The size of the state on disk before and after a defragmentation."""

    bytes_before: int
    bytes_after: int


@dataclass(frozen=True, slots=True)
class Digest:
    """Proves that nodes have the same data. Digests of the same index are equal on all nodes."""

    index: int
    """The log index of the last entry in the data."""
    value: str
    """xxh3-128 of all keys and values in order, hexadecimal."""
    keys: int
    """The number of records."""
    redis_keys: int = 0
    """The sum of DBSIZE over all databases."""


@dataclass(frozen=True, slots=True)
class TimeCorrection:
    """The cluster time before and after a correction, in Unix milliseconds. The two are equal if it was right."""

    before_ms: int
    after_ms: int


class NodeControl(Protocol):
    """The part of `ClusterControl` for the requests of clients. It lacks `status`, which is too expensive for them."""

    def raft_status(self) -> RaftStatus: ...

    async def snapshot(self, *, timeout: float | None = None) -> int:
        """Flush the data and truncate the log. Returns the index of the state on disk. Works on every node."""
        ...

    async def shutdown(self) -> None:
        """Start the graceful shutdown of this node. Does not wait for its end."""
        ...

    def watch(self, callback: Callable[[], None]) -> Callable[[], None]:
        """Call `callback` whenever the role, leader, term or membership changes. Returns a function that
        unsubscribes."""
        ...


class ClusterControl(NodeControl, Protocol):
    """Administration of the cluster. Changes of the configuration return the log index of the committed change.

    They work on the leader only and raise KvError: NOT_LEADER (with the leader), CONFLICT (the configuration has
    changed since `previous_index`, another change is pending, or the target lags), BAD_REQUEST, NOT_FOUND, NO_QUORUM,
    OUTCOME_UNKNOWN. `previous_index` must be the log index of the present configuration, or 0 for no check.
    """

    def status(self) -> ClusterStatus: ...

    async def add_voter(self, node_id: str, address: str, previous_index: int, *, timeout: float | None = None) -> int:
        """Add a voter, promote a learner, or change the address of a voter. A new node is a learner until it has caught
        up, so that the quorum does not depend on a node without data. With an infinite timeout, that may take as long
        as the node makes progress."""
        ...

    async def add_learner(
        self, node_id: str, address: str, previous_index: int, *, timeout: float | None = None
    ) -> int: ...

    async def promote_learner(
        self,
        node_id: str,
        previous_index: int,
        *,
        min_applied_index: int = 0,
        timeout: float | None = None,
    ) -> int:
        """Make a learner a voter. Raises CONFLICT when the learner has not reached `min_applied_index`, as far as the
        leader knows."""
        ...

    async def demote_voter(self, node_id: str, previous_index: int, *, timeout: float | None = None) -> int: ...

    async def remove_member(self, node_id: str, previous_index: int, *, timeout: float | None = None) -> int: ...

    async def transfer_leadership(
        self,
        node_id: str = "",
        address: str = "",
        *,
        candidates: tuple[tuple[str, str], ...] = (),
        max_lag: int | None = None,
        timeout: float | None = None,
    ) -> None:
        """Transfer leadership to the voter with this ID or address; without one, to the first suitable voter of
        `candidates`, or else to the best one (`runtime.leadership.succession`). Raises CONFLICT when the target lags
        by more than `max_lag` entries."""
        ...

    async def barrier(self, *, timeout: float | None = None) -> int:
        """Wait until all entries that are in the log at the time of the call are applied on this node, and return the
        applied index. Works on the leader only."""
        ...

    async def verify_leader(self, *, timeout: float | None = None) -> None:
        """Let a majority confirm that this node is the leader. Raises NOT_LEADER or NO_QUORUM."""
        ...

    async def finalize_upgrade(self, *, timeout: float | None = None) -> int:
        """Let the cluster use the newest format version, which earlier releases cannot read. Does nothing when the
        cluster uses it already. Raises CONFLICT when a member does not know that version, or does not answer."""
        ...

    async def defragment(self, *, min_percent: int = 0, dry_run: bool = False, rewrite: bool = False) -> Defragmented:
        """Return the free pages of the state to the file system, if they are at least `min_percent` of the state and 1
        MiB; with `dry_run` only check and estimate this. Works on every node. Raises DISK_FULL, CONFLICT or OVERLOAD,
        and then, as after a cancellation, the data are intact.

        With `rewrite`, all records are written anew in full pages, and `min_percent` does not count."""
        ...

    async def digest(self, index: int = 0, *, timeout: float | None = None) -> Digest:
        """Calculate the digest of the data after the log entry `index`, or after the last applied entry if it is 0.
        Works on every node. Raises COMPACTED when this node no longer has that state; then try a newer index."""
        ...

    def backup(self) -> AsyncGenerator[bytes, None]:
        """Yield a backup of the data that this node has applied, in parts of at most 1 MiB. Works on every node. Raises
        COMPACTED or OVERLOAD when the backup must be repeated."""
        ...

    async def correct_time(self, *, dry_run: bool = False, timeout: float | None = None) -> TimeCorrection:
        """Set the cluster time to the clocks of a majority of the voters, if it differs from them by more than the
        tolerance. Raises CONFLICT when no majority agrees, or the format version is too old."""
        ...

    def steady_ms(self) -> int:
        """Return the current steady time, from which timestamps are made (`time_corrections`)."""
        ...

    async def entries(self, after: int) -> tuple[bytes, int]:
        """Return some log entries (see `storage.log.archive_format`) that this node has applied after an index, and the
        index from which to go on; nothing when there are no newer ones. When the wanted entries have been truncated,
        return a record without entries for a later one. Works on every node."""
        ...
