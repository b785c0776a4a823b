"""What an archive needs from the place of its files: a directory (`directory_store`) or a bucket (`bucket_store`).

All methods raise OSError: ConnectionError when another attempt may succeed, and PermissionError when it is refused.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import AbstractContextManager
from typing import Any, BinaryIO, Protocol

from elastickv.problems import CodedError
from elastickv.tools.archives.archive import Status, Timeline


class Displaced(OSError):
    """Another process has written to the archive of this cluster, so this one must lock and read it again."""


class Draft(Protocol):
    """A backup that is not a part of the timeline yet."""

    def writing(self) -> AbstractContextManager[BinaryIO]:
        """Open the draft for writing. Another thread may call this."""

    def add(self, index: int) -> None:
        """Add the complete backup to the timeline."""

    def discard(self) -> None: ...


class Writer(ABC):
    """Changes the timelines of one cluster, and has their lock until it is closed. All methods may raise Displaced."""

    timeline: Timeline
    """The present timeline."""
    save_seconds = 0.0
    note_seconds = 0.0
    """The pauses between two calls of `append`, and of `note`, if each one costs money."""
    idle_seconds = 0.0
    """The pause between two calls of `append` while the only new entries are the reports of archivers."""
    check_seconds = 60.0
    """How often the backups are checked."""

    @abstractmethod
    def former_timelines(self) -> Sequence[Timeline]: ...

    @abstractmethod
    def keep_timeline(self) -> str:
        """Begin an empty timeline. Return the location of the previous timeline."""

    @abstractmethod
    def discard_timeline(self) -> None:
        """Begin an empty timeline in the place of one that has no backup."""

    @abstractmethod
    def remove(self, former: Any) -> None:
        """Delete one of the former timelines."""

    @abstractmethod
    def append(self, after: int, records: bytes) -> None:
        """Durably add the entries after the index `after`. A failed call can be repeated with the same arguments.

        Raises Corruption if the timeline cannot be continued because of damage.
        """

    @abstractmethod
    def close_entries(self) -> None:
        """Close the current file with entries, because no entries are expected for some time."""

    @abstractmethod
    def note(self, status: Status) -> None: ...

    @abstractmethod
    def draft(self) -> Draft: ...

    @abstractmethod
    def close(self) -> None: ...

    @abstractmethod
    def reported(self) -> None:
        """The cluster has just recorded that this process archives it. Another thread calls this."""

    def prune(self, now: float, keep: float) -> None:
        """Delete what is not needed to restore the cluster to each moment of the last `keep` seconds."""
        self.timeline.prune(now, keep)
        for former in self.former_timelines():
            if 0 < former.status().unix_ms / 1000 < now - keep:
                self.remove(former)


class Store(Protocol):
    location: str
    poll_seconds: float
    """How often a process should try to get the lock."""

    def timelines(self) -> Sequence[Timeline]:
        """Return the timelines, each cluster's from the oldest to the present one. Reading them writes nothing."""

    def prepare(self) -> str:
        """Create the archive if there is none, and try to write. Return the name under which clusters know it."""

    def examine(self) -> tuple[dict[str, Any], list[str]]:
        """After `prepare`, return what else is known about the place, as JSON and as lines."""

    def protect(self) -> str:
        """Extend the protection against deletion, if the store has one. Return why that protection does not hold."""

    def lock(self, cluster_id: str, *, in_use: bool = False) -> Writer | None:
        """Lock the timelines of a cluster and return their writer; None while another process archives the cluster.

        `in_use` says that another process has just reported to the cluster.
        """

    def change_password(self) -> bool:
        """Let only the first of the passwords open the archive. Return whether the password has changed."""

    def close(self) -> None: ...


def is_unexpected(error: Exception) -> bool:
    """Whether an error is a bug. The threads of the archiver go on after it, too, but log its traceback."""
    return not isinstance(error, OSError | CodedError)
