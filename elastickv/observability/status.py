"""The status of a node, and the form of its facts in `RaftAdmin/Stats`."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, fields
from enum import StrEnum, auto
from typing import Any, Final, NotRequired, TypedDict, cast

from elastickv.long_work import Progress
from elastickv.problems import NO_PROBLEM, Problem

_STUCK: Final = "cannot_catch_up."
_JSON: Final = (
    "not_ready", "link_faults", "heard_members", "disputed_digests", "repairs", "agreeing_clocks", "backup_failures",
    "strangers", "leader_zones", "member_zones", "member_lags", "warning_codes", "cannot_catch_up_codes",
    "not_ready_codes", "not_ready_faults", "archivers", "long_work", "absence_seconds_left", "hidden_bytes",
)  # fmt: skip
BACKUP_TASKS: Final = ("create", "verify")


class Hidden(StrEnum):
    """Why space is taken although no key or item shows it. docs/runbooks.md explains each reason."""

    GRPC_HISTORY = auto()
    DYNAMODB_STREAMS = auto()
    DYNAMODB_BACKUPS = auto()
    DYNAMODB_DELETED = auto()
    REDIS_DELETED = auto()
    REDIS_EXPIRED = auto()
    SEARCH_DELETED = auto()
    LOG_FOR_ARCHIVE = auto()
    LOG_FOR_MEMBER = auto()


class Repair(TypedDict):
    time: float
    """When the repair was made, in Unix time."""
    reason: str


class ArchiverReport(TypedDict):
    machine: str
    process: str
    problem: str
    """Why the process cannot archive; empty when it does."""
    unprotected: NotRequired[str]
    """Why Object Lock does not protect the archive."""
    age_seconds: float


class BackupFailure(TypedDict):
    time: float
    """When the task failed, in Unix time."""
    reason: str


class Stranger(TypedDict):
    id: str
    address: str
    cluster_id: str


class Placement(TypedDict):
    zone: str
    leader_zones: list[str]


class Lag(TypedDict):
    entries: int
    """How many committed entries a member has not acknowledged."""
    seconds: float
    """How long ago the first of these entries was committed, but at most for how long the leader has led."""


class WorkReport(TypedDict):
    """The fields of a `long_work.Progress`."""

    kind: str
    member: str
    step: str
    done_bytes: int
    total_bytes: int
    bytes_per_second: float
    seconds_left: float | None
    idle_seconds: float


class Facts(TypedDict, total=False):
    """What a node reports about itself besides the state of Raft."""

    warnings: list[str]
    """Warnings about the node, such as about its settings."""
    warning_codes: list[str]
    """The code of each warning (`problems.Code`), in the same order."""
    cannot_catch_up: dict[str, str]
    """On the leader: the reason for each member that cannot catch up."""
    cannot_catch_up_codes: dict[str, str]
    zone: str
    leader_zones: list[str]
    """The values of --leaderZones; `zone` is the value of --zone."""
    member_zones: dict[str, Placement]
    """The zone settings that the leader has last recorded, for each member with --zone or --leaderZones."""
    leader_zone_obstacle: str
    """On the leader: why the leadership does not go to a voter in a better zone."""
    successor: str
    """On the leader: the voter that would get the leadership in a transfer now."""
    member_lags: dict[str, Lag]
    """On the leader: how far each member lags behind."""
    absence_seconds_left: dict[str, float | None]
    """On the leader: for how long each member may stay away until it needs a snapshot, at the present rate of writes.
    0 if it needs one already; None if nothing is written."""
    long_work: list[WorkReport]
    """The node's work that reads or copies all data, such as a snapshot or a backup."""
    strangers: list[Stranger]
    """The nodes of other clusters that try to connect, as they describe themselves."""
    time_error_seconds: float
    """On the leader: how far the cluster time is ahead of the clocks of a majority, if those clocks agree with each
    other but not with the cluster time; otherwise 0."""
    agreeing_clocks: list[str]
    """If `time_error_seconds` is not 0: the members whose clocks agree with the majority."""
    timestamp_lead_ms: int
    """How far timestamps are ahead of the cluster time, because the cluster time was set back."""
    disk_bytes: int
    """The size of the fullest file system of the data directory; 0 when it is unknown."""
    disk_free_bytes: int
    disk_refuses_writes: bool
    """Whether the log or the state cannot be written, so that the node cannot even take deletes."""
    state_bytes: int
    """The size of the state on disk; 0 when it is unknown."""
    reclaimable_bytes: int
    """How much of `state_bytes` `elastickv defrag` would return to the file system."""
    saved_bytes: int
    """By how much compression has shortened the values in the state."""
    hidden_bytes: dict[str, int]
    """An estimate of the space that is kept for history or awaits a purge, for each reason (`Hidden`) that the node
    could measure."""
    certificate_expires: float | None
    """The earliest expiry in the chain, in Unix time; 0 without TLS, None when it is unknown."""
    certificate_renewal_due: float | None
    """From this Unix time on, the expiry is a warning; 0 without TLS, None when it is unknown."""
    certificate_authority: str
    """The name of the authority whose certificate expires at `certificate_expires`; empty if the node's own certificate
    is the first to expire."""
    archive_restorable: float | None
    """The newest time that the archive can restore, in Unix time; 0 when there is none, None without an archive."""
    archivers: dict[str, ArchiverReport]
    """The last report for each archive, by its ID."""
    backup_verified: float | None
    """When the newest verified backup was made, in Unix time; 0 when there is none, None when it is unknown."""
    backup_failures: dict[str, BackupFailure]
    """The failure of each of BACKUP_TASKS whose last attempt has failed."""
    atomic_transactions: bool
    """Always true. Without it, `drill --transactions auto` of 0.7.0 would not check transactions."""
    data_agreed: float | None
    """When all members last had the same data, in Unix time; 0 when no comparison has shown that, None if unknown."""
    comparison_overdue: bool
    """On the leader: whether `data_agreed` is too long ago."""
    disputed_digests: dict[str, str]
    """The digest of each voter in the last comparison, if they differ and none has a majority; otherwise empty."""
    lacks_checksums: bool
    """Whether the state may have records without a checksum."""
    repairs: list[Repair]
    """The last ten times that a damaged state was replaced, the oldest first."""
    recent_repairs: int
    """How many of `repairs` were made in the last 30 days."""
    not_ready: list[str] | None
    """The reasons for which /readyz fails. This field and the following ones are only
    calculated for `Stats`."""
    not_ready_codes: list[str]
    not_ready_faults: list[dict[str, str]]
    """The entries of `link_faults` that are among the reasons in `not_ready`."""
    link_faults: list[dict[str, str]] | None
    """The fields of each `network.nodes.LinkFault`."""
    heard_members: list[str] | None
    """The members with which a link works."""


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """What this node knows of a member of the configuration."""

    id: str
    address: str
    voter: bool
    instance: str
    """The member's instance ID; empty until the leader has learned it."""
    leader: bool
    match_index: int | None = None
    """The last entry that the member has acknowledged; None unless this node is the leader."""
    last_contact_seconds: float | None = None
    """Time since the member's last message; None when there was none."""
    refused: str = ""
    """Why the member's connections are refused ("amnesiac", "wrong_cluster", ...); empty when they are accepted."""
    redis_address: str = ""
    """Where other members reach the member's Redis server; empty when they cannot."""
    dynamo_address: str = ""
    """Where other members reach the member's DynamoDB server; empty when they cannot."""
    connected: bool = True
    """False if this node is the leader, and has no connection to the member or has had no message from it for an
    election timeout."""
    stuck: str = ""
    """Why the member cannot catch up; empty when it can, or when this node is not the leader."""


@dataclass(frozen=True, slots=True)
class RaftStatus:
    """The state of one node and what it knows of its Raft group. An index or term is 0 when there is none."""

    group_id: int
    node_id: str
    instance: str
    cluster_id: str
    role: str
    """follower, candidate (also during a pre-vote), leader or shutdown."""
    term: int
    leader_id: str
    leader_address: str
    commit_index: int
    applied_index: int
    flushed_index: int
    first_log_index: int
    last_log_index: int
    last_log_term: int
    snapshot_index: int
    snapshot_term: int
    pending_entries: int
    """The number of entries that are committed but not applied."""
    configuration_index: int
    pending_configuration_change: bool
    members: tuple[MemberStatus, ...]
    last_contact_unix_nano: int
    """When this node received the last message of the leader: 0 when never; on the leader, the present time."""
    last_contact_seconds: float | None
    format_version: int = 1
    """The format version of the cluster (see `elastickv.formats`)."""
    next_format_version: int = 0
    """The format version after the upgrade is finalized, or the current version when there is nothing to finalize. Only
    the leader knows this version, and followers report 0."""
    upgrade_obstacle: str = ""
    """Why the upgrade cannot be finalized yet; empty when it can."""
    problem: Problem = NO_PROBLEM
    """Why this node does not work normally ("amnesiac: …", "waiting for …", "disk full"); empty when it does."""
    transferring_to: str = ""
    """The member to which this leader is transferring the leadership."""


@dataclass(frozen=True, slots=True)
class ClusterStatus(RaftStatus):
    """The report of a node for operators. It asks every part of the node, which costs more than several requests."""

    counters: dict[str, int] = field(default_factory=dict)
    """Counts of events since the node has started, such as leader changes. They are only for people to read."""
    facts: Facts = field(default_factory=Facts)


def work_of(facts: Facts) -> list[Progress]:
    """Return the long work of a node. Fields that a later release has added are left out."""
    reports = cast(list[dict[str, Any]], facts.get("long_work", ()))
    return [Progress(*(report[known.name] for known in fields(Progress))) for report in reports]


def with_warnings(facts: Facts, warnings: Iterable[Problem]) -> Facts:
    """Return the facts with further warnings. Each line counts as one warning, because `Stats` separates
    warnings by newlines."""
    lines = [(line, warning.code) for warning in warnings for line in warning.splitlines()]
    return {
        **facts,
        "warnings": [*facts.get("warnings", ()), *(line for line, _ in lines)],
        "warning_codes": [*facts.get("warning_codes", ()), *(code for _, code in lines)],
    }


def to_stats(facts: Facts) -> dict[str, str]:
    stats = {name: "" if value is None else str(value) for name, value in facts.items() if name != "cannot_catch_up"}
    stats["warnings"] = "\n".join(facts.get("warnings", ()))
    stats |= {name: json.dumps(value) for name, value in facts.items() if name in _JSON}
    return stats | {_STUCK + member: reason for member, reason in facts.get("cannot_catch_up", {}).items()}


def from_stats(stats: Mapping[str, str]) -> Facts:
    """Parse the facts in a response of `Stats`. Facts that an older release does not report get default values."""

    def time(name: str) -> float | None:
        return float(stats[name]) if stats.get(name) else None

    return {
        "warnings": stats.get("warnings", "").splitlines(),
        "cannot_catch_up": {key.removeprefix(_STUCK): stats[key] for key in sorted(stats) if key.startswith(_STUCK)},
        "warning_codes": json.loads(stats.get("warning_codes", "[]")),
        "cannot_catch_up_codes": json.loads(stats.get("cannot_catch_up_codes", "{}")),
        "zone": stats.get("zone", ""),
        "leader_zones": json.loads(stats.get("leader_zones", "[]")),
        "member_zones": json.loads(stats.get("member_zones", "{}")),
        "leader_zone_obstacle": stats.get("leader_zone_obstacle", ""),
        "successor": stats.get("successor", ""),
        "member_lags": json.loads(stats.get("member_lags", "{}")),
        "absence_seconds_left": json.loads(stats.get("absence_seconds_left", "{}")),
        "long_work": json.loads(stats.get("long_work", "[]")),
        "strangers": json.loads(stats.get("strangers", "[]")),
        "time_error_seconds": float(stats.get("time_error_seconds", "0")),
        "agreeing_clocks": json.loads(stats.get("agreeing_clocks", "[]")),
        "timestamp_lead_ms": int(stats.get("timestamp_lead_ms", "0")),
        "disk_bytes": int(stats.get("disk_bytes", "0")),
        "disk_free_bytes": int(stats.get("disk_free_bytes", "0")),
        "disk_refuses_writes": stats.get("disk_refuses_writes") == "True",
        "state_bytes": int(stats.get("state_bytes", "0")),
        "reclaimable_bytes": int(stats.get("reclaimable_bytes", "0")),
        "saved_bytes": int(stats.get("saved_bytes", "0")),
        "hidden_bytes": json.loads(stats.get("hidden_bytes", "{}")),
        "certificate_expires": time("certificate_expires"),
        "certificate_renewal_due": time("certificate_renewal_due"),
        "certificate_authority": stats.get("certificate_authority", ""),
        "archive_restorable": time("archive_restorable"),
        "archivers": json.loads(stats.get("archivers", "{}")),
        "backup_verified": time("backup_verified"),
        "backup_failures": json.loads(stats.get("backup_failures", "{}")),
        "atomic_transactions": stats.get("atomic_transactions") == "True",
        "data_agreed": time("data_agreed"),
        "comparison_overdue": stats.get("comparison_overdue") == "True",
        "disputed_digests": json.loads(stats.get("disputed_digests", "{}")),
        "lacks_checksums": stats.get("lacks_checksums") != "False",
        "repairs": json.loads(stats.get("repairs", "[]")),
        "recent_repairs": int(stats.get("recent_repairs", "0")),
        "not_ready": json.loads(stats.get("not_ready", "null")),
        "not_ready_codes": json.loads(stats.get("not_ready_codes", "[]")),
        "not_ready_faults": json.loads(stats.get("not_ready_faults", "[]")),
        "link_faults": json.loads(stats.get("link_faults", "null")),
        "heard_members": json.loads(stats.get("heard_members", "null")),
    }
