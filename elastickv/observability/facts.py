"""What a node reports about itself besides the state of Raft, and the form of it in `RaftAdmin/Stats`."""

from collections.abc import Mapping
from typing import Final, TypedDict

_STUCK: Final = "cannot_catch_up."


class Facts(TypedDict, total=False):
    warnings: list[str]
    """About the settings of the node."""
    cannot_catch_up: dict[str, str]
    """On the leader: the reason for each member that cannot catch up."""
    disk_bytes: int
    """The size of the fullest file system of the data directory; 0 when it is unknown."""
    disk_free_bytes: int
    certificate_expires: float | None
    """Unix time; 0 without TLS, None when it is unknown."""
    archive_restorable: float | None
    """The newest time that the archive can restore, in Unix time; 0 when there is none, None without an archive."""
    backup_verified: float | None
    """When the newest verified backup was made, in Unix time; 0 when there is none, None when it is unknown."""


def to_stats(facts: Facts) -> dict[str, str]:
    stats = {name: "" if value is None else str(value) for name, value in facts.items() if name != "cannot_catch_up"}
    stats["warnings"] = "\n".join(facts.get("warnings", ()))
    return stats | {_STUCK + member: reason for member, reason in facts.get("cannot_catch_up", {}).items()}


def from_stats(stats: Mapping[str, str]) -> Facts:
    """Older releases do not report all of them."""

    def time(name: str) -> float | None:
        return float(stats[name]) if stats.get(name) else None

    return {
        "warnings": stats.get("warnings", "").splitlines(),
        "cannot_catch_up": {key.removeprefix(_STUCK): stats[key] for key in sorted(stats) if key.startswith(_STUCK)},
        "disk_bytes": int(stats.get("disk_bytes", "0")),
        "disk_free_bytes": int(stats.get("disk_free_bytes", "0")),
        "certificate_expires": time("certificate_expires"),
        "archive_restorable": time("archive_restorable"),
        "backup_verified": time("backup_verified"),
    }
