"""Reads and writes for work that handles all data: few large requests, which leave the disk to others in between.

A cloud disk delivers 125 MB a second in large requests, but only 12 MB in requests of one page. Such work has one
request in flight, so a client or the Raft log waits for at most that request. It goes around the page cache, which
keeps the records that clients use.
"""

from __future__ import annotations

import errno
import mmap
import os
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from operator import itemgetter
from pathlib import Path
from typing import Final, NamedTuple

from xxhash import xxh3_64_intdigest

from elastickv.errors import Fault, KvError
from elastickv.process import system_calls
from elastickv.storage.io.page_cache import CachedFile
from elastickv.thresholds import THRESHOLDS

_ALIGNMENT: Final = 4096
_UNSYNCED_BYTES: Final = 2 << 20
"""A sync of the Raft log may have to wait for all that the disk has not written yet."""
USUAL_CORE_SHARE: Final = 0.5
_SHORTEST_PAUSE_SECONDS: Final = 0.001
_CREDIT_SECONDS: Final = 0.02
"""So much of a wait for something else, such as the interpreter lock, counts for later pauses."""
_READS_BETWEEN_EVICTIONS: Final = 16
"""After each system call, a thread waits milliseconds for the interpreter lock."""

Part = tuple[int, int]
"""The offset and the size of a part of a file."""


class Stopped(KvError):
    def __init__(self) -> None:
        super().__init__(Fault.SHUTTING_DOWN, "reading the state was stopped")


class BulkThrottle:
    """Makes a thread pause, so that it uses at most these shares of the time of a core and of the disk."""

    def __init__(self, stop: threading.Event, core_share: float = USUAL_CORE_SHARE, disk_share: float = 0.8) -> None:
        self.stop = stop
        """Setting this, on any thread, makes `pause` raise Stopped."""
        self.rest_seconds = 0.0
        """Setting this, on any thread, makes the next `pause` so much longer."""
        self.core_share = core_share
        self._disk_share = disk_share
        self._has_ended = False
        self._disk_seconds = 0.0
        self._began = time.perf_counter()
        self._thread, self._processor_began = threading.get_ident(), time.thread_time()

    def end(self) -> None:
        """Let `pause` raise Stopped from now on, whatever `stop` says."""
        self._has_ended = True

    def used_disk(self, since: float) -> None:
        """Note a request that began at this `time.perf_counter`."""
        self._disk_seconds += time.perf_counter() - since

    def pause(self) -> None:
        if self._has_ended or self.stop.is_set():
            raise Stopped
        if self.rest_seconds:
            seconds, self.rest_seconds = self.rest_seconds, 0.0
            if self.stop.wait(seconds):
                raise Stopped
        processor_seconds = time.thread_time() - self._processor_began if self._thread == threading.get_ident() else 0
        due = max(self._disk_seconds / self._disk_share, processor_seconds / self.core_share)
        if due < _SHORTEST_PAUSE_SECONDS:
            return
        if (seconds := due - (time.perf_counter() - self._began)) > 0 and self.stop.wait(seconds):
            raise Stopped
        now = time.perf_counter()
        self._disk_seconds, self._began = 0.0, max(min(self._began + due, now), now - _CREDIT_SECONDS)
        self._thread, self._processor_began = threading.get_ident(), time.thread_time()


class BulkReader:
    """Reads a file on one thread at a time. The methods raise OSError and Stopped."""

    def __init__(self, path: Path, throttle: BulkThrottle) -> None:
        self.throttle = throttle
        self._file = path.open("rb", buffering=0)
        system_calls.advise(self._file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        self._cache = CachedFile(path)
        self._direct = -1
        with suppress(OSError):  # some file systems do not offer this
            self._direct = os.open(path, os.O_RDONLY | os.O_DIRECT | os.O_CLOEXEC)
            system_calls.advise(self._direct, 0, 0, os.POSIX_FADV_RANDOM)
        self._buffer = mmap.mmap(-1, max(THRESHOLDS.bulk_request_bytes, _ALIGNMENT))

    def size_bytes(self) -> int:
        return os.fstat(self._file.fileno()).st_size

    def inode(self) -> int:
        return os.fstat(self._file.fileno()).st_ino

    def read_at_once(self, offset: int, size: int) -> bytes:
        """Read a few bytes without a pause, as the event loop's thread must."""
        return os.pread(self._file.fileno(), size, offset)

    def cold_percent(self) -> int:
        """Estimate how much of the file is not in the page cache."""
        size = self.size_bytes()
        return sum([not self._is_cached(size * percent // 100, 1) for percent in range(100)])

    def _is_cached(self, offset: int, size: int) -> bool:
        """What the kernel does not tell counts as cold, because the way for cold data is safe for the clients."""
        return self._cache.has(offset, size) and not self._cache.warning

    def read(self, offset: int, size: int) -> bytes:
        """Return `size` bytes, or fewer at the end of the file."""
        step = len(self._buffer) // _ALIGNMENT * _ALIGNMENT
        end = min(offset + size, self.size_bytes()) if size > step else offset + size
        return b"".join([self._request(at, min(step, end - at)) for at in range(offset, end, step)])

    def _request(self, offset: int, size: int) -> bytes:
        self.throttle.pause()
        if self._is_cached(offset, size):
            return os.pread(self._file.fileno(), size, offset)
        began, holes = time.perf_counter(), self._cache.holes(offset, size)
        data = self._read_directly(offset, size) or os.pread(self._file.fileno(), size, offset)
        # Even a direct read may go through the cache without a word, as on ext4 with encryption or data=journal.
        if holes and self._cache.has(*max(holes, key=itemgetter(1))):
            for hole in holes:
                system_calls.advise(self._file.fileno(), *hole, os.POSIX_FADV_DONTNEED)
        self.throttle.used_disk(began)
        return data

    def _read_directly(self, offset: int, size: int) -> bytes:
        """Read around the page cache, whose holes would also split the request. Empty if that is not possible."""
        if self._direct < 0 or offset % _ALIGNMENT or size % _ALIGNMENT:
            return b""
        try:
            with memoryview(self._buffer) as whole, whole[:size] as part:
                return self._buffer[: os.preadv(self._direct, [part], offset)]
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise
            self._close_direct()
            return b""

    def extents(self, extents: Sequence[Part]) -> Iterator[bytes]:
        """Yield the content of these parts, which are in ascending order. Neighbours share a request."""
        first = 0
        while first < len(extents):
            start, size_of_first = extents[first]
            end, after = start + size_of_first, first + 1
            while after < len(extents):
                offset, size = extents[after]
                if offset - end > THRESHOLDS.bulk_gap_bytes or offset + size - start > THRESHOLDS.bulk_request_bytes:
                    break
                end, after = max(end, offset + size), after + 1
            if after == first + 1:
                yield self.read(start, size_of_first)  # without a reference here, because the part may be large
            else:
                data = self.read(start, end - start)
                for offset, size in extents[first:after]:
                    yield data[offset - start : offset - start + size]
            first = after

    def _close_direct(self) -> None:
        descriptor, self._direct = self._direct, -1
        if descriptor >= 0:
            os.close(descriptor)

    def close(self) -> None:
        self._close_direct()
        self._cache.close()
        self._file.close()
        self._buffer.close()


class Place(NamedTuple):
    """Where a block is in a scratch file."""

    offset: int
    size: int
    checksum: int


class Scratch:
    """Blocks that do not fit in memory. The file is created with the first block, and has no name, so a crash leaves
    nothing behind. The methods raise OSError and Stopped."""

    def __init__(self, directory: Path, throttle: BulkThrottle, descriptor: int = -1) -> None:
        """`descriptor` is that of another process's scratch file, which this object takes over."""
        self.size_bytes = 0
        self._directory = directory
        self._throttle = throttle
        self._descriptor = descriptor
        self._synced_bytes = self._reads = 0
        self._reading_thread = ThreadPoolExecutor(1, "scratch")
        self._ahead: dict[Place, Future[bytes]] = {}

    def descriptor(self) -> int:
        if self._descriptor < 0:
            with tempfile.TemporaryFile(dir=self._directory, suffix=".draft") as file:
                self._descriptor = os.dup(file.fileno())
            system_calls.advise(self._descriptor, 0, 0, os.POSIX_FADV_RANDOM)
        return self._descriptor

    def notice_other_writer(self) -> None:
        """Another process has appended blocks. Both share the position in the file."""
        self.size_bytes = self._synced_bytes = os.fstat(self.descriptor()).st_size

    def append(self, block: bytes) -> Place:
        self._throttle.pause()
        self.descriptor()
        place = Place(self.size_bytes, len(block), xxh3_64_intdigest(block))
        rest = memoryview(block)
        while rest:
            rest = rest[os.write(self._descriptor, rest) :]
        self.size_bytes += len(block)
        if self.size_bytes - self._synced_bytes >= _UNSYNCED_BYTES:
            began = time.perf_counter()
            os.fdatasync(self._descriptor)
            self._throttle.used_disk(began)
            system_calls.advise(self._descriptor, self._synced_bytes, 0, os.POSIX_FADV_DONTNEED)
            self._synced_bytes = self.size_bytes
        return place

    def read_ahead(self, place: Place) -> None:
        """Let the disk work on a block while the caller uses the processor. The block is kept until it is read."""
        if place not in self._ahead:
            self._ahead[place] = self._reading_thread.submit(self._load, place)

    def read(self, place: Place) -> bytes:
        self._throttle.pause()
        return self._ahead.pop(place).result() if place in self._ahead else self._load(place)

    def _load(self, place: Place) -> bytes:
        began = time.perf_counter()
        block = os.pread(self._descriptor, place.size, place.offset)
        self._throttle.used_disk(began)
        self._reads += 1
        if self._synced_bytes and not self._reads % _READS_BETWEEN_EVICTIONS:
            system_calls.advise(self._descriptor, 0, self._synced_bytes, os.POSIX_FADV_DONTNEED)
        if xxh3_64_intdigest(block) != place.checksum:
            raise OSError(errno.EIO, f"a temporary file in {self._directory} has other bytes than were written")
        return block

    def close(self) -> None:
        self._reading_thread.shutdown(cancel_futures=True)
        self._ahead.clear()
        descriptor, self._descriptor, self.size_bytes = self._descriptor, -1, 0
        if descriptor >= 0:
            os.close(descriptor)
