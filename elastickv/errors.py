"""What can go wrong, independent of any protocol.

Inside the server, every expected failure is a `KvError` with a `Fault`. Each API has a table that converts faults to
its own errors (RESP error, gRPC status, DynamoDB exception). A test fails until each of these tables has an entry for a
new fault.
"""

from __future__ import annotations

from enum import Enum, auto

from elastickv.problems import Code, CodedError


class Fault(Enum):
    """The kinds of failure that a request can meet."""

    NOT_LEADER = auto()
    """This node is not the leader, and the request is not in the log. So it can be repeated at the leader."""
    NO_QUORUM = auto()
    """No leader, or no majority, answered in time. The request is not in the log."""
    OUTCOME_UNKNOWN = auto()
    """The request is in the log, but the leader changed, or no majority answered in time. It may or may not take
    effect."""
    OVERLOAD = auto()
    """A queue or a connection limit is full; nothing was done."""
    DISK_FULL = auto()
    """There is too little disk space. Reads continue, and writes work again as soon as there is space."""
    TOO_LARGE = auto()
    """A key, value or request is over its limit; nothing was done."""
    BAD_REQUEST = auto()
    """The request is invalid; nothing was done."""
    WRONG_TYPE = auto()
    """The key holds a value of another type."""
    CONFLICT = auto()
    """A precondition did not hold (stale configuration index, pending configuration change, watched key)."""
    NOT_FOUND = auto()
    """The named thing (a member, an operation token) does not exist."""
    COMPACTED = auto()
    """The history that was asked for is older than the retention window."""
    PERMISSION_DENIED = auto()
    """The operation is deliberately not offered."""
    SHUTTING_DOWN = auto()
    """This node is stopping; nothing was done."""
    INTERNAL = auto()
    """A bug in the server. The traceback is logged, and never sent to the client."""


class KvError(CodedError):
    """An expected failure.

    `message` is a plain sentence without a protocol prefix. `leader_id` and `leader_address` name the leader where
    it is known (`NOT_LEADER`). `code` is for the programs that have to know more than the fault.
    """

    def __init__(
        self,
        fault: Fault,
        message: str = "",
        *,
        leader_id: str = "",
        leader_address: str = "",
        code: Code = Code.FAILED,
    ) -> None:
        if fault is Fault.NOT_LEADER and code is Code.FAILED:
            code = Code.NOT_LEADER
        super().__init__(message or fault.name.lower().replace("_", " "), code=code)
        self.fault = fault
        self.leader_id = leader_id
        self.leader_address = leader_address

    @property
    def message(self) -> str:
        return str(self.args[0])


class NotServing(KvError):
    """Only a serving leader can execute this request. A follower that has tried it forwards it."""

    def __init__(self, reason: str) -> None:
        super().__init__(Fault.NOT_LEADER, reason)
