"""Says, beside a notice about a lack of space, which hidden data take much of it, and what frees them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from elastickv.admin.advice import Alternative, Notice
from elastickv.admin.client import Report
from elastickv.observability.status import Hidden
from elastickv.observability.texts import size_text
from elastickv.problems import Code

_LEAST_BYTES: Final = 1_000_000
_LEAST_SHARE: Final = 0.05
"""A reason is named if it takes at least this share of the node's data, and `_LEAST_BYTES`. Less cures nothing."""
_ABOUT_SPACE: Final = (Code.DISK_FULL, Code.LITTLE_SPACE, Code.MAXMEMORY_REACHED, Code.WORK_LACKS_ROOM)
_IN_LOG: Final = (Hidden.LOG_FOR_ARCHIVE, Hidden.LOG_FOR_MEMBER)

_EXPLANATIONS: Final[Mapping[str, str]] = {
    Hidden.GRPC_HISTORY: (
        "old versions of gRPC keys, and transactions. The leader removes old versions after --rawRetention, and within "
        "seconds when it is short of space."
    ),
    Hidden.DYNAMODB_STREAMS: (
        "records of DynamoDB streams. Each stays for 24 hours, even if its table is deleted. Disable the streams that "
        "nobody reads, so that no further records are added."
    ),
    Hidden.DYNAMODB_BACKUPS: (
        "items that only backups and point-in-time recovery of DynamoDB tables need. Delete backups (DeleteBackup), or "
        "shorten or disable point-in-time recovery (UpdateContinuousBackups)."
    ),
    Hidden.DYNAMODB_DELETED: "deleted DynamoDB tables, indexes and backups. The leader is removing them.",
    Hidden.REDIS_DELETED: "flushed Redis databases, and deleted collections and indexes. The leader is removing them.",
    Hidden.REDIS_EXPIRED: "expired Redis keys and fields. The leader is removing them.",
    Hidden.SEARCH_DELETED: (
        "deleted documents in search indexes. The leader rewrites the indexes without them, at once when it is short "
        "of space. FT.DROPINDEX frees all space of an index."
    ),
    Hidden.LOG_FOR_ARCHIVE: (
        "log entries that the archive lacks. Repair the archiver, or run `elastickv archive --forget` if there should "
        "be no archive."
    ),
    Hidden.LOG_FOR_MEMBER: "log entries that another member lacks. Start that member, or remove it from the cluster.",
}
_FOR_RUNNING_MEMBER: Final = "log entries that another member may lack. They are freed when it has caught up."


def with_hidden_space(notice: Notice, answers: Sequence[Report]) -> Notice:
    """Add an alternative for each large reason, the largest first. A later release may report unknown reasons."""
    report = next((report for report in answers if report["id"] == notice.node), None)
    if report is None or notice.code not in _ABOUT_SPACE:
        return notice
    least = max(_LEAST_BYTES, _LEAST_SHARE * (report.get("state_bytes", 0) - report.get("reclaimable_bytes", 0)))
    explanations = dict(_EXPLANATIONS)
    if {member["id"] for member in report["members"]} <= {answer["id"] for answer in answers}:
        explanations[Hidden.LOG_FOR_MEMBER] = _FOR_RUNNING_MEMBER
    large = [
        Alternative(f"About {_rough_size(size)} are {explanations.get(reason, f'kept as {reason}.')}", "")
        for reason, size in sorted(report.get("hidden_bytes", {}).items(), key=lambda pair: -pair[1])
        if size >= least and not (notice.code is Code.MAXMEMORY_REACHED and reason in _IN_LOG)
    ]
    return replace(notice, alternatives=(*notice.alternatives, *large))


def _rough_size(size_bytes: int) -> str:
    return size_text(float(f"{size_bytes:.2g}"))
