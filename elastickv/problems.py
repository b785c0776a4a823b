"""The codes of problems, warnings and errors.

The text of a message is for people, and may change. Programs decide by its code, which keeps its meaning in all later
releases. `admin.catalog` explains each code.
"""

from __future__ import annotations

from enum import StrEnum, auto
from typing import Any, Final


class Code(StrEnum):
    """The value of each is its name in lower case."""

    NONE = ""
    UNKNOWN = auto()

    # the cluster
    NO_LEADER = auto()
    LEADER_SILENT = auto()
    NODE_SILENT = auto()
    NOT_READY = auto()
    OTHER_LEADER = auto()
    NO_CLUSTER = auto()
    CATCHING_UP = auto()
    UNEXPECTED_NODE = auto()
    TWO_CLUSTERS = auto()
    OTHER_CLUSTER_CALLS = auto()

    # differences from what the flags of `status` ask for
    LEADER_UNSTABLE = auto()
    NOT_MEMBER = auto()
    UNEXPECTED_MEMBER = auto()
    NOT_VOTER = auto()
    NOT_LEARNER = auto()
    UNEXPECTED_ADDRESS = auto()
    NOT_COMPARED = auto()
    DATA_DIFFER = auto()

    # why a node is not ready
    NO_MAJORITY = auto()
    NO_LINK_TO_LEADER = auto()
    FOLLOWERS_APART = auto()
    APPLYING_LOG = auto()
    MESSAGES_BLOCKED = auto()

    # the problem of a node
    AMNESIAC = auto()
    MOVED = auto()
    DIVERGED = auto()
    REMOVED = auto()
    WRONG_CLUSTER = auto()
    WRONG_VERSION = auto()
    DAMAGED = auto()
    LOCKED = auto()
    DISK_BROKEN = auto()
    DISK_FULL = auto()
    SPACE_UNKNOWN = auto()
    DISK_STALLED = auto()
    AWAITS_SNAPSHOT = auto()
    STOPPING = auto()
    FATAL = auto()

    # why a new cluster is not created yet
    AWAITS_MAJORITY = auto()
    AWAITS_FOUNDER = auto()
    AWAITS_CONSENT = auto()
    WRONG_INITIAL_MEMBER = auto()
    CLUSTER_EXISTS = auto()
    NO_COMMON_FORMAT = auto()

    # why a member cannot catch up
    LEADER_LACKS_SPACE = auto()
    SNAPSHOT_NOT_CREATED = auto()
    MEMBER_LACKS_SPACE = auto()
    SNAPSHOT_NOT_DELIVERED = auto()
    NOT_ACKNOWLEDGING = auto()
    NOT_ANSWERING = auto()

    # further reasons for which nodes refuse each other (`transport.base`)
    UNPROVEN = auto()
    WRONG_NODE = auto()
    LOST_LOG = auto()
    NEW_DISK = auto()

    # warnings
    WRONG_CLOCK = auto()
    WRONG_CLUSTER_TIME = auto()
    NO_TLS = auto()
    MEMBER_ELSEWHERE = auto()
    LOG_DAMAGED = auto()
    COMPARISON_OVERDUE = auto()
    DATA_DISPUTED = auto()
    MANY_REPAIRS = auto()
    LITTLE_SPACE = auto()
    MAXMEMORY_REACHED = auto()
    LAGGING = auto()
    CERTIFICATE_EXPIRES = auto()
    AUTHORITY_EXPIRES = auto()
    LINK_FAULT = auto()
    UPGRADE_READY = auto()
    UPGRADE_BLOCKED = auto()
    ARCHIVE_BEHIND = auto()
    ARCHIVE_UNPROTECTED = auto()
    BACKUP_FAILED = auto()
    BACKUP_OLD = auto()
    OPEN_API = auto()
    PUBLIC_SECRET = auto()
    DOUBTFUL_SETTING = auto()
    SEARCH_UPKEEP_FAILS = auto()
    SEARCH_UNAVAILABLE = auto()
    BACKLOG_GROWS = auto()
    WORK_LACKS_ROOM = auto()
    DISK_BEHIND = auto()
    PAGE_CACHE_UNSEEN = auto()
    SYSTEM_CALL_FORBIDDEN = auto()
    EXPIRY_SUSPENDED = auto()

    # warnings of `doctor`
    RESTORE_UNFINISHED = auto()
    RECENT_DELETION = auto()
    MANY_DELETIONS = auto()
    TOO_FEW_VOTERS = auto()
    EVEN_VOTERS = auto()
    SAME_MACHINE = auto()
    ZONE_UNKNOWN = auto()
    ZONE_TOO_LARGE = auto()
    LEADER_ZONES_DIFFER = auto()
    LEADER_ZONE_EMPTY = auto()
    MIXED_RELEASES = auto()
    SLOW_DISK = auto()
    SLOW_NETWORK = auto()
    LITTLE_MEMORY = auto()
    WAITS_FOR_DISK = auto()
    BUSY = auto()

    # errors of subcommands and of calls
    FAILED = auto()
    NOT_LEADER = auto()
    UNREACHABLE = auto()
    TIMED_OUT = auto()
    SECRET_NEEDED = auto()
    INDEX_TOO_OLD = auto()
    DROPPED = auto()
    OVER_OUTPUT_LIMIT = auto()

    @classmethod
    def _missing_(cls, value: object) -> Code:
        """Map unknown values to UNKNOWN, because a later release may have more codes."""
        return cls.UNKNOWN


class Problem(str):
    """The text of a problem or warning, with its code. It compares and prints like any other text."""

    code: Code
    node: str
    """In the status of a cluster: the ID of the node that it is about; empty if it is not about one node."""

    def __new__(cls, code: Code, text: str, node: str = "") -> Problem:
        problem = super().__new__(cls, text)
        problem.code, problem.node = code, node
        return problem

    def __reduce__(self) -> tuple[Any, ...]:
        return Problem, (self.code, str(self), self.node)


NO_PROBLEM: Final = Problem(Code.NONE, "")


class CodedError(Exception):
    """An error with a code. It is FAILED unless a program has to tell this error from others."""

    def __init__(self, *args: object, code: Code = Code.FAILED, address: str = "") -> None:
        """`address` is the node to which the message applies, if the message does not name that node."""
        super().__init__(*args)
        self.code = code
        self.address = address
