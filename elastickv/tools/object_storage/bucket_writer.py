"""Writes the timelines of one cluster to a bucket (`bucket_timeline`).

A process that has lost the lock may not know this yet, and its requests may arrive late. So nothing depends on clocks:
`head` is only replaced if it is still the one that the process wrote, and the object with the entries after an index
is only created if there is none. What else it writes or deletes is right for every process.

The lock only avoids wasted work. Its owner shows that it is alive by its reports to the cluster, which cost nothing. If
they fail, it replaces `head` every few seconds instead.
"""

from __future__ import annotations

import io
import logging
import secrets
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, BinaryIO, Final, NoReturn, cast

from elastickv.errors import KvError
from elastickv.formats import FileSince
from elastickv.storage.codec import Corruption
from elastickv.tools.archives.archive import Status
from elastickv.tools.archives.compression import is_block, stored_records
from elastickv.tools.archives.store import Displaced, Writer, is_unexpected
from elastickv.tools.object_storage.bucket_timeline import (
    CLUSTERS,
    PART_BYTES,
    UNKNOWN_WRITER,
    BucketTimeline,
    Entries,
    Head,
    read_head,
    timeline_numbers,
)
from elastickv.tools.object_storage.encryption import EncryptedObjects, retry_transfer
from elastickv.tools.object_storage.s3 import Conflict

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

_log = logging.getLogger(__name__)

_RENEW_SECONDS: Final = 7.0
"""The head is written again after this time, unless a report or a new status has renewed the lock, as is usual."""
_CONFIRM_SECONDS: Final = 60.0
"""How often a busy process checks that it still has the lock. After a pause, it always does."""
_KEY_SECONDS: Final = 600.0
"""How often it is checked that the key exists."""
_IDLE_SECONDS: Final = 60.0
"""The pause between two writes for an idle cluster. `status` and the alerts warn at twice this age."""
_STATUS_SECONDS: Final = 3600.0
"""The status is rarely written, because the last entry also tells how far a timeline reaches."""
_BEGINNING_BYTES: Final = 4096
_MERGE_COUNT: Final = 256
_SMALL_BYTES: Final = 1 << 20
_ABANDONED_SECONDS: Final = 12 * 3600.0
"""The parts of a draft are deleted at this age. That happens right after a backup is complete, so the next one, which
may take longer, has no such parts yet."""


class BucketWriter(Writer):
    timeline: BucketTimeline
    save_seconds = 1.0
    idle_seconds = _IDLE_SECONDS
    note_seconds = check_seconds = _STATUS_SECONDS

    def __init__(self, bucket: EncryptedObjects, cluster_id: str, head: Head, version: str) -> None:
        """Take the lock by replacing this version of the head. Raises Displaced."""
        self._bucket, self._cluster_id = bucket, cluster_id
        self._head, self._version = head, version
        self._changing = threading.RLock()
        self._renewed_at = self._confirmed_at = self._appended_at = self._key_seen_at = time.monotonic()
        self._closed = threading.Event()
        self._why_displaced = f"another process has taken over the archive of cluster {cluster_id}"
        self._pruning: tuple[float, float] | None = None
        self._unmerged = _MERGE_COUNT  # the process before may have left some
        self._write_head(head)
        # An earlier head may have been damaged.
        known = dict.fromkeys(timeline_numbers(bucket, cluster_id), Status()) | head.statuses
        self._head = replace(head, statuses=known)
        self.timeline = self._timeline(max(known, default=0))

    def start(self) -> None:
        """Renew the lock and clean up, each in its own thread, so that neither delays the other or the log entries."""
        for task in (self._renew, self.clean_up):
            threading.Thread(target=self._repeat, args=(task,), name="bucket", daemon=True).start()

    def former_timelines(self) -> list[BucketTimeline]:
        return [self._timeline(number) for number in sorted(self._head.statuses) if number < self.timeline.number]

    def keep_timeline(self) -> str:
        former = self.timeline
        self._set_status(former.number + 1, Status())
        self.timeline = self._timeline(former.number + 1)
        return former.location

    def discard_timeline(self) -> None:
        former = self.timeline
        self.keep_timeline()  # late requests of another process must not reach the new one
        self.remove(former)

    def remove(self, former: BucketTimeline) -> None:
        for listed in self._bucket.objects.below(former.folder):
            self._bucket.objects.delete(listed.name)
        if former.number in self._head.statuses:
            self._set_status(former.number, None)

    def append(self, after: int, records: bytes) -> None:
        self._renew()
        self._confirm()
        self._check_key()
        if is_block(records) and self._head.format_version < FileSince.COMPRESSED_ARCHIVES:
            with self._changing:  # or an earlier archiver takes the lock, and fetches all entries before it gives up
                self._write_head(replace(self._head, format_version=FileSince.COMPRESSED_ARCHIVES))
        name = f"{self.timeline.folder}entries/{after:016}"
        try:
            self._bucket.put(name, records, "")
        except Conflict as error:
            if self._bucket.read(name) != records:
                raise Displaced(str(error)) from None
        self._appended_at = time.monotonic()
        self._unmerged += 1

    def close_entries(self) -> None:
        """Do nothing, because each object is complete when it is written."""

    def note(self, status: Status) -> None:
        self._check_key()
        self._set_status(self.timeline.number, status)

    def reported(self) -> None:
        self._renewed_at = time.monotonic()

    def draft(self) -> _Draft:
        return _Draft(self._bucket, self.timeline.folder, self._closed)

    def prune(self, now: float, keep: float) -> None:
        self._pruning = now, keep  # thousands of requests

    def close(self) -> None:
        with self._changing, suppress(OSError, KvError):  # otherwise, the lock expires
            self._write_head(replace(self._head, writer=""))
        self._closed.set()

    def clean_up(self) -> None:
        """Do what is due: merge small objects, and delete old ones."""
        if self._unmerged >= _MERGE_COUNT:
            self._unmerged = 0
            self._merge(self.timeline)
        if (pruning := self._pruning) is not None:
            self._pruning = None
            super().prune(*pruning)
            self._remove_abandoned_drafts(self.timeline)

    def _timeline(self, number: int) -> BucketTimeline:
        return BucketTimeline(self._bucket, self._cluster_id, number, lambda: self._head)

    def _repeat(self, task: Callable[[], None]) -> None:
        problem = ""
        while not self._closed.wait(1):
            try:
                task()
            except Exception as error:
                if str(error) != problem and not self._closed.is_set():
                    problem = str(error)
                    _log.warning("the archive is not maintained: %s", error, exc_info=is_unexpected(error))

    def _check_key(self) -> None:
        if time.monotonic() > self._key_seen_at + _KEY_SECONDS:
            self._bucket.key_has_changed()
            self._key_seen_at = time.monotonic()

    # the head

    def _confirm(self) -> None:
        now = time.monotonic()
        has_paused = now > max(self._appended_at, self._confirmed_at) + _RENEW_SECONDS
        if has_paused or now > self._confirmed_at + _CONFIRM_SECONDS:
            if self._read_head()[0].writer != self._head.writer:
                self._give_up()
            self._confirmed_at = now

    def _renew(self) -> None:
        with self._changing:
            if self._closed.is_set() or time.monotonic() > self._renewed_at + _RENEW_SECONDS:
                self._write_head(self._head)

    def _set_status(self, number: int, status: Status | None) -> None:
        with self._changing:
            statuses = {key: kept for key, kept in (self._head.statuses | {number: status}).items() if kept is not None}
            self._write_head(replace(self._head, statuses=statuses))

    def _write_head(self, head: Head) -> None:
        for _ in range(3):
            if self._closed.is_set():
                break
            began = time.monotonic()
            try:
                self._version = self._bucket.put(f"{CLUSTERS}{self._cluster_id}/head", head.encode(), self._version)
            except Conflict:
                found, self._version = self._read_head()
                if found.writer != self._head.writer:  # otherwise, only the answer to a request was lost
                    break
            else:
                self._head, self._renewed_at, self._confirmed_at = head, began, began
                if not head.writer:
                    self._closed.set()
                return
        self._give_up()

    def _read_head(self) -> tuple[Head, str]:
        head, version = read_head(self._bucket, self._cluster_id)
        # No archiver deletes the head, or writes one that cannot be decrypted.
        if not version or head.writer == UNKNOWN_WRITER:
            self._why_displaced = (
                f"objects of the archive {self._bucket.objects.text} were {'overwritten' if version else 'deleted'}; "
                "in a bucket with versioning, `elastickv restore --asOf TIME` reads it as it was before"
            )
        return head, version

    def _give_up(self) -> NoReturn:
        self._closed.set()
        raise Displaced(self._why_displaced)

    # cleaning up

    def _merge(self, timeline: BucketTimeline) -> None:
        valid, replaced = timeline.entries()
        for file in replaced:
            file.unlink()
        for group, last in _groups([file for file in valid if not file.is_in_merged]):
            if self._closed.is_set():
                return
            if len(group) > 1 and (content := _joined(timeline, group, last)):
                self._bucket.put(f"{timeline.folder}merged/{group[0].after:016}-{last:016}", content)
                for file in group:
                    file.unlink()
            else:
                for file, end in zip(group, [*(later.after for later in group[1:]), last], strict=True):
                    name = file.listed.name.rpartition("/")[2]
                    self._bucket.put(f"{timeline.folder}merged/{file.after:016}-{file.last or end:016}={name}", b"")

    def _remove_abandoned_drafts(self, timeline: BucketTimeline) -> None:
        parts = self._bucket.objects.below(f"{timeline.folder}parts/")  # first, because a backup may be added
        used = tuple(backup.parts for _, backup in timeline.backups())
        newest = max((part.modified for part in parts), default=0)
        for part in parts:
            if part.modified < newest - _ABANDONED_SECONDS and not part.name.startswith(used):
                self._bucket.objects.delete(part.name)


def _groups(objects: Sequence[Entries]) -> Iterator[tuple[list[Entries], int]]:
    """Divide the objects into groups that will not grow, and yield each with its last entry. A large one is alone."""

    def is_small(file: Entries) -> bool:
        return not file.last and file.listed.size < _SMALL_BYTES

    group: list[Entries] = []
    for file, following in pairwise(objects):
        group.append(file)
        is_full = len(group) >= _MERGE_COUNT or sum(grouped.listed.size for grouped in group) >= PART_BYTES
        if is_full or not is_small(file) or not is_small(following):
            yield group, following.after
            group = []


def _joined(timeline: BucketTimeline, group: Sequence[Entries], last: int) -> bytes:
    """Return the content of all these objects; nothing if one is damaged or missing."""
    try:
        contents = list(timeline.read(group))
    except Corruption:
        return b""
    ends = [max((r.previous_index + len(r.entries) for r in stored_records(data)), default=0) for data in contents]
    return b"".join(contents) if ends == [*(file.after for file in group[1:]), last] else b""


class _Draft(io.RawIOBase):
    """A backup that is uploaded as one object for each part.

    A multipart upload would need the name of the backup before the backup is complete.
    """

    def __init__(self, bucket: EncryptedObjects, folder: str, ended: threading.Event) -> None:
        self._bucket, self._folder, self._ended = bucket, folder, ended
        self._name = f"{time.time_ns():016x}{secrets.token_hex(4)}"
        self._beginning = b""
        self._rest = bytearray()
        self._parts = 0

    @contextmanager
    def writing(self) -> Iterator[BinaryIO]:
        try:
            yield cast(BinaryIO, self)
            if self._rest:
                self._upload()
        except BaseException:
            with suppress(OSError):
                self.discard()
            raise

    def write(self, data: ReadableBuffer) -> int:
        if self._ended.is_set():
            raise Displaced("this process no longer has the lock of the archive")
        view = memoryview(data)
        missing = _BEGINNING_BYTES - len(self._beginning)
        self._beginning += view[:missing]
        self._rest += view[missing:]
        while len(self._rest) >= PART_BYTES:
            self._upload()
        return len(view)

    def add(self, index: int) -> None:
        content = b"%d\n%s" % (self._parts, self._beginning)
        self._bucket.put(f"{self._folder}backups/{index:016}-{self._name}", content)

    def discard(self) -> None:
        for part in self._bucket.objects.below(f"{self._folder}parts/{self._name}/"):
            self._bucket.objects.delete(part.name)

    def _upload(self) -> None:
        name = f"{self._folder}parts/{self._name}/{self._parts:08}"
        retry_transfer(partial(self._bucket.put, name, bytes(self._rest[:PART_BYTES])), self._ended)
        del self._rest[:PART_BYTES]
        self._parts += 1
