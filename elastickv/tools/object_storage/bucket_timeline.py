"""Reads the objects of an archive in a bucket. All are encrypted (`encryption`), and only `head` is ever replaced.

key.age
clusters/<cluster ID>/
    head                         JSON: which process has the lock, and the status of each timeline
    <number>/                    a timeline; the present one has the highest number
        entries/<index>          the log entries after the entry `index`
        entries/<index>-<last>   format 3: several of these objects in one, which replaces them
        merged/<index>-<last>    the same from format 4 on
        merged/<index>-<last>=<name>   empty: these entries stay in entries/<name>
        backups/<index>-<draft>  the number of parts, a line feed, and the first bytes of a backup
        parts/<draft>/<number>   the rest of it

`merged/` names all entries up to its end, so only the end of `entries/` is ever listed. In a bucket with versioning,
the part before has a delete marker for each second of writes, and servers take long to skip these.
"""

from __future__ import annotations

import io
import re
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, BinaryIO, Final, Literal

import orjson

from elastickv.formats import FileSince
from elastickv.storage.codec import Corruption, load_object
from elastickv.tools.archives.archive import BACKUP, InColdStorage, Status, Timeline
from elastickv.tools.object_storage.encryption import EncryptedObjects
from elastickv.tools.object_storage.s3 import ListedObject

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

CLUSTERS: Final = "clusters/"
PART_BYTES: Final = 8 << 20
UNKNOWN_WRITER: Final = "unknown"
"""The writer of a head that cannot be decrypted."""


@dataclass(frozen=True, slots=True)
class Head:
    writer: str = ""
    """The name of the process that has the lock; empty if no process has it."""
    statuses: dict[int, Status] = field(default_factory=dict)
    format_version: int = FileSince.QUIET_ARCHIVES
    """The oldest format whose archivers can continue these timelines. They refuse a higher version."""

    def encode(self) -> bytes:
        record = {"version": self.format_version, "writer": self.writer, "timelines": self.statuses}
        return orjson.dumps(record, option=orjson.OPT_NON_STR_KEYS)


def read_head(bucket: EncryptedObjects, cluster_id: str) -> tuple[Head, str]:
    """Return the head and its version, which is empty if there is none. Raises NewerFormat."""
    name = f"{CLUSTERS}{cluster_id}/head"
    try:
        data, version = bucket.get(name)
    except FileNotFoundError:
        return Head(), ""
    if data is None:
        return Head(UNKNOWN_WRITER), version
    record = load_object(data, f"{bucket.objects.text}/{name}")
    statuses = {int(key): Status.of(status) for key, status in record["timelines"].items()}
    return Head(record["writer"], statuses, record["version"]), version


def timeline_numbers(bucket: EncryptedObjects, cluster_id: str) -> list[int]:
    """Return the numbers of the cluster's timelines that have objects."""
    return sorted(int(name) for name in bucket.objects.folders(f"{CLUSTERS}{cluster_id}/") if name.isdecimal())


@dataclass(frozen=True, slots=True)
class Entries:
    bucket: EncryptedObjects
    listed: ListedObject
    after: int
    last: int
    """The index of the last entry; 0 unless the object was merged or has a pointer."""
    pointer: str = ""
    """The empty object in merged/ that names this one."""

    @property
    def is_in_merged(self) -> bool:
        return bool(self.pointer) or "/merged/" in self.listed.name

    def __str__(self) -> str:
        return f"{self.bucket.objects.text}/{self.listed.name}"

    def open(self, _: Literal["rb"], /) -> BinaryIO:
        return io.BytesIO(self.bucket.get(self.listed.name)[0] or b"")

    def unlink(self) -> None:
        self.bucket.objects.delete(self.listed.name)
        if self.pointer:
            self.bucket.objects.delete(self.pointer)


@dataclass(frozen=True, slots=True)
class Backup:
    bucket: EncryptedObjects
    name: str
    parts: str
    """The folder of its parts."""

    def __str__(self) -> str:
        return f"{self.bucket.objects.text}/{self.name}"

    def open(self, _: Literal["rb"], /) -> BinaryIO:
        return io.BufferedReader(_Joined(self._contents()), 1 << 20)

    def _contents(self) -> Generator[bytes, None, None]:
        """Yield the beginning of the backup and then its parts, so that reading the header fetches no part."""
        try:
            count, _, beginning = self.bucket.read(self.name).partition(b"\n")
            yield beginning
            parts = (ListedObject(f"{self.parts}{number:08}", PART_BYTES, 0) for number in range(int(count)))
            with closing(self.bucket.get_all(parts)) as contents:
                for content in contents:
                    if content is None:
                        raise Corruption(f"{self} is damaged: one of its parts cannot be decrypted")
                    yield content
        except FileNotFoundError as error:
            raise Corruption(f"{self} is incomplete: {error}") from None

    def unlink(self) -> None:
        self.bucket.objects.delete(self.name)
        for part in self.bucket.objects.below(self.parts):
            self.bucket.objects.delete(part.name)


class _Joined(io.RawIOBase):
    def __init__(self, parts: Generator[bytes, None, None]) -> None:
        self._parts = parts
        self._rest = memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        self._rest = self._rest or memoryview(next(self._parts, b""))
        space = memoryview(buffer).cast("B")
        size = min(len(space), len(self._rest))
        space[:size] = self._rest[:size]
        self._rest = self._rest[size:]
        return size

    def close(self) -> None:
        self._parts.close()
        super().close()


class BucketTimeline(Timeline):
    def __init__(self, bucket: EncryptedObjects, cluster_id: str, number: int, head: Callable[[], Head]) -> None:
        cluster_location = f"{bucket.objects.text}/{CLUSTERS}{cluster_id}"
        super().__init__(cluster_id, f"{cluster_location}/{number}", cluster_location)
        self.number = number
        self.folder = f"{CLUSTERS}{cluster_id}/{number}/"
        self._bucket = bucket
        self._head = head

    def files(self, suffix: str) -> Sequence[tuple[int, Backup | Entries]]:
        return self.backups() if suffix == BACKUP else [(file.after, file) for file in self.entries()[0]]

    def backups(self) -> list[tuple[int, Backup]]:
        return [
            (int(found[1]), Backup(self._bucket, listed.name, f"{self.folder}parts/{found[2]}/"))
            for listed, found in self._named("backups/", r"(\d+)-(\w+)")
        ]

    def entries(self) -> tuple[list[Entries], list[Entries]]:
        """Return the objects that count, and those that a merged one has replaced."""
        found = [self._merged(listed, name) for listed, name in self._named("merged/", r"(\d+)-(\d+)(?:=([\d-]+))?")]
        # The deletion of what the last one has replaced may have been interrupted.
        start = f"{found[-1].after - 1:016}~" if found and found[-1].after else ""
        named = self._named("entries/", r"(\d+)(?:-(\d+))?", start)
        pointed_at = {file.listed.name for file in found}
        found += [
            Entries(self._bucket, listed, int(name[1]), int(name[2] or 0))
            for listed, name in named
            if listed.name not in pointed_at
        ]
        valid: list[Entries] = []
        replaced: list[Entries] = []
        merged_to = 0
        for file in sorted(found, key=lambda file: (file.after, -file.last)):
            (replaced if max(file.after + 1, file.last) <= merged_to else valid).append(file)
            merged_to = max(merged_to, file.last)
        return valid, replaced

    def status(self) -> Status:
        try:
            return self._head().statuses.get(self.number, Status())
        except InColdStorage as error:
            self._warn_once(f"the status of a timeline is not known: {error}")
            return Status()

    def read(self, files: Sequence[Entries]) -> Iterator[bytes]:
        """Yield the content of each file, which is empty if the file is damaged.

        Raises Corruption if the last file is damaged, because no later file shows the gap.
        """
        content: bytes | None = b""
        with closing(self._bucket.get_all(file.listed for file in files)) as contents:
            for content in contents:
                yield content or b""
        if content is None:
            raise Corruption(f"{files[-1]} is damaged: it cannot be decrypted")

    def _merged(self, listed: ListedObject, name: re.Match[str]) -> Entries:
        if not name[3]:
            return Entries(self._bucket, listed, int(name[1]), int(name[2]))
        target = ListedObject(f"{self.folder}entries/{name[3]}", PART_BYTES, listed.modified)
        return Entries(self._bucket, target, int(name[1]), int(name[2]), listed.name)

    def _named(self, folder: str, pattern: str, after: str = "") -> list[tuple[ListedObject, re.Match[str]]]:
        folder = self.folder + folder
        listed = sorted(self._bucket.objects.below(folder, after and folder + after), key=lambda stored: stored.name)
        return [
            (stored, found) for stored in listed if (found := re.fullmatch(pattern, stored.name.rpartition("/")[2]))
        ]
