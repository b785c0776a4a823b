"""An archive in a directory.

<cluster ID>/                    the present timeline of a cluster
    <index>.backup
    <index>.entries
    status.json
<cluster ID>.<number>/           its former timelines, with the same files; the oldest has the lowest number
<cluster ID>.lock                locked by the process that writes them
<cluster ID>.writer              a random name of that process
id                               the name under which the cluster knows this archive
lock                             archivers of format 2 and before lock this alone, so all later ones share its lock
"""

from __future__ import annotations

import fcntl
import os
import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any, BinaryIO, Final

import orjson

from elastickv.config import UsageError
from elastickv.files import sync_path, writing
from elastickv.storage.io.durable import remove_tree, rename, write_file
from elastickv.tools.archives.archive import BACKUP, ENTRIES, Status, Timeline
from elastickv.tools.archives.store import Displaced, Writer

_STATUS: Final = "status.json"
_FILE_BYTES: Final = 64 << 20


class DirectoryTimeline(Timeline):
    def __init__(self, directory: Path) -> None:
        cluster_id, _, number = directory.name.partition(".")
        super().__init__(cluster_id, str(directory), str(directory.parent / cluster_id))
        self.directory = directory
        self.number = int(number) if number.isdecimal() else 0
        """0 for the present timeline."""

    def files(self, suffix: str) -> list[tuple[int, Path]]:
        return sorted((int(path.stem), path) for path in self.directory.glob(f"*{suffix}") if path.stem.isdecimal())

    def path(self, index: int, suffix: str) -> Path:
        return self.directory / f"{index:016}{suffix}"

    def status(self) -> Status:
        try:
            return Status.of(orjson.loads((self.directory / _STATUS).read_bytes()))
        except (FileNotFoundError, ValueError, TypeError):
            return Status()

    def note(self, status: Status) -> None:
        write_file(self.directory / _STATUS, orjson.dumps(status))

    def read(self, files: Sequence[Path]) -> Iterator[bytes]:
        return map(Path.read_bytes, files)

    def exists(self) -> bool:
        return bool(self.files(BACKUP) or self.files(ENTRIES) or (self.directory / _STATUS).exists())

    def former(self) -> list[DirectoryTimeline]:
        beside = map(DirectoryTimeline, self.directory.parent.glob("*.*"))
        return [timeline for timeline in beside if timeline.cluster_id == self.cluster_id and timeline.number]


@dataclass(frozen=True, slots=True)
class _Draft:
    timeline: DirectoryTimeline
    path: Path
    check_lock: Callable[[], None]

    def writing(self) -> AbstractContextManager[BinaryIO]:
        return writing(self.path)

    def add(self, index: int) -> None:
        self.check_lock()
        rename(self.path, self.timeline.path(index, BACKUP))

    def discard(self) -> None:
        self.path.unlink(missing_ok=True)


class _Writer(Writer):
    timeline: DirectoryTimeline

    def __init__(self, directory: Path, lock: IO[bytes]) -> None:
        self.timeline = DirectoryTimeline(directory)
        self._lock = lock
        self._file: BinaryIO | None = None
        self._name, self._name_file = secrets.token_hex(8).encode(), directory.with_suffix(".writer")
        write_file(self._name_file, self._name)

    def _check_lock(self) -> None:
        """NFS gives the lock of a machine that is cut off to another one, and does not tell the first."""
        with suppress(FileNotFoundError):
            if self._name_file.read_bytes() != self._name:
                raise Displaced(f"another process has taken the lock of {self.timeline.location}")

    def prune(self, now: float, keep: float) -> None:
        self._check_lock()
        super().prune(now, keep)

    def former_timelines(self) -> list[DirectoryTimeline]:
        return self.timeline.former()

    def keep_timeline(self) -> str:
        self._check_lock()
        directory = self.timeline.directory
        number = max((timeline.number for timeline in self.former_timelines()), default=0) + 1
        former = directory.with_name(f"{directory.name}.{number}")
        rename(directory, former)
        self.discard_timeline()
        return str(former)

    def discard_timeline(self) -> None:
        self._check_lock()
        self.timeline.directory.mkdir(exist_ok=True, mode=0o700)
        for _, path in reversed(self.timeline.files(ENTRIES)):
            remove_tree(path)

    def remove(self, former: DirectoryTimeline) -> None:
        remove_tree(former.directory)

    def append(self, after: int, records: bytes) -> None:
        try:
            self._check_lock()
            if self._file is None or self._file.tell() >= _FILE_BYTES:
                self.close_entries()
                for index, path in self.timeline.files(ENTRIES):
                    if index >= after:
                        path.unlink()  # it is empty or damaged
                path = self.timeline.path(after, ENTRIES)
                path.touch(mode=0o600)
                self._file = path.open("wb")
                sync_path(path.parent)
            self._file.write(records)
            self._file.flush()
            os.fsync(self._file.fileno())
        except BaseException:
            self.close_entries()  # nothing could be read after an incomplete record
            raise

    def close_entries(self) -> None:
        file, self._file = self._file, None
        if file is not None:
            with suppress(OSError):  # all that counts was synced
                file.close()

    def note(self, status: Status) -> None:
        self._check_lock()
        self.timeline.note(status)

    def draft(self) -> _Draft:
        self._check_lock()
        return _Draft(self.timeline, self.timeline.directory.with_suffix(".next"), self._check_lock)

    def reported(self) -> None:
        """Do nothing, because a file lock needs no renewal."""

    def close(self) -> None:
        self.close_entries()
        self._lock.close()


class DirectoryStore:
    """An archive in a directory.

    For reading, the directory may also be that of a cluster, or of one former timeline.
    """

    poll_seconds = 0.5

    def __init__(self, directory: Path) -> None:
        self.location = str(directory)
        self._directory = directory
        self._shared: IO[bytes] | None = None

    def timelines(self) -> list[DirectoryTimeline]:
        own = DirectoryTimeline(self._directory.resolve())
        if not own.exists():
            found = [DirectoryTimeline(path) for path in self._directory.iterdir() if path.is_dir()]
        else:
            found = [own] if own.number else [own, *own.former()]
        existing = filter(DirectoryTimeline.exists, found)
        return sorted(existing, key=lambda timeline: (timeline.cluster_id, not timeline.number, timeline.number))

    def prepare(self) -> str:
        self._directory.mkdir(parents=True, exist_ok=True)
        self._create_shared("lock").open("ab").close()
        path = self._directory / "id"
        if not path.exists():
            with self._create_shared("id.lock").open("ab") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                if not path.exists():
                    with writing(path) as file:
                        self._share(file.fileno())
                        file.write(f"{secrets.token_hex(8)}\n".encode())
        return path.read_text(errors="replace").strip() or "unnamed"

    def _create_shared(self, name: str) -> Path:
        path = self._directory / name
        with suppress(FileExistsError), path.open("xb") as file:
            self._share(file.fileno())
        return path

    def _share(self, descriptor: int) -> None:
        """Open a file without data to all who may write to the directory, because they may archive other clusters."""
        writers = self._directory.stat().st_mode & 0o022
        with suppress(OSError):  # some network file systems have no modes
            os.fchmod(descriptor, 0o600 | writers | writers << 1)

    def examine(self) -> tuple[dict[str, Any], list[str]]:
        return {}, []

    def protect(self) -> str:
        """A directory has no protection that could end."""
        return ""

    def lock(self, cluster_id: str, *, in_use: bool = False) -> Writer | None:
        """Take the file lock of a cluster. `flock` needs no `in_use`."""
        # The shared lock is kept between turns, or an earlier release on a machine that returns could take it for ever.
        former, self._shared = self._shared, _locked(self._directory / "lock", fcntl.LOCK_SH)
        if former is not None:
            former.close()
        if self._shared is None:
            return None
        directory = self._directory / cluster_id
        directory.mkdir(exist_ok=True, mode=0o700)
        own = _locked(directory.with_suffix(".lock"), fcntl.LOCK_EX)
        if own is None:
            return None
        try:
            return _Writer(directory, own)
        except OSError:
            own.close()
            raise

    def close(self) -> None:
        if self._shared is not None:
            self._shared.close()

    def change_password(self) -> bool:
        raise UsageError("an archive in a directory is not encrypted, so it has no password")


def _locked(path: Path, kind: int) -> IO[bytes] | None:
    """Return the open file, or None if another process has its lock."""
    file = path.open("a+b")  # NFS needs reading for a shared lock, and writing for an exclusive one
    try:
        fcntl.flock(file, kind | fcntl.LOCK_NB)
    except OSError as error:
        file.close()
        if isinstance(error, BlockingIOError):
            return None
        raise
    return file
