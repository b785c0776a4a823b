"""The limits of a small cloud machine, and how much its processes have used its disk."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.kit.clusters import cgroups

MEMORY_BYTES = 512 << 20
READS_PER_SECOND = 3000
BYTES_PER_SECOND = 125_000_000
_TOLERANCE = 1.25
"""The kernel lets a process exceed a limit for a moment."""
_RANDOM_READS = """
import mmap, os, random, sys
file, page = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, 4096)
for _ in range(int(sys.argv[2])):
    os.preadv(file, [page], 4096 * random.randrange(os.fstat(file).st_size // 4096))
"""


@dataclass(frozen=True, slots=True)
class DiskUse:
    reads: int
    read_bytes: int
    synced_bytes: int

    def __sub__(self, earlier: DiskUse) -> DiskUse:
        return DiskUse(
            self.reads - earlier.reads, self.read_bytes - earlier.read_bytes, self.synced_bytes - earlier.synced_bytes
        )

    def __str__(self) -> str:
        read = f"read {self.read_bytes / 1e6:,.0f} MB in {self.reads:,} requests"
        return f"{read}, synced {self.synced_bytes / 1e6:,.0f} MB"


class Machine:
    def __init__(self, memory: Path, disk: Path) -> None:
        self.launcher = cgroups.launcher(memory, disk)
        self._disk = disk

    def disk_use(self) -> DiskUse:
        def total(counter: str, direction: str) -> int:
            lines = map(str.split, (self._disk / f"blkio.throttle.{counter}").read_text().splitlines())
            return sum(int(words[2]) for words in lines if words[1] == direction)

        return DiskUse(
            total("io_serviced", "Read"), total("io_service_bytes", "Read"), total("io_service_bytes", "Write")
        )


@contextmanager
def machine(directory: Path) -> Iterator[Machine]:
    with (
        cgroups.memory_cgroup(MEMORY_BYTES) as memory,
        cgroups.disk_cgroup(directory, READS_PER_SECOND, BYTES_PER_SECOND) as disk,
    ):
        yield Machine(memory, disk)


def drop_from_cache(file: Path, *, sync: bool = True) -> None:
    with file.open("rb") as opened:
        if sync:
            os.fsync(opened.fileno())
        os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def sequential_read_seconds(file: Path) -> float:
    """Read the file once. Fails if the limits have no effect."""

    def run(*command: str) -> tuple[float, DiskUse]:
        drop_from_cache(file)
        with machine(file.parent) as reader:
            began = time.monotonic()
            subprocess.run([*reader.launcher, *command], check=True)
            return time.monotonic() - began, reader.disk_use()

    seconds, use = run(sys.executable, "-I", "-S", "-c", _RANDOM_READS, str(file), str(2 * READS_PER_SECOND))
    print(f"random reads: {use.reads / seconds:,.0f} a second")
    assert 0 < use.reads / seconds < _TOLERANCE * READS_PER_SECOND, "the limit of reads has no effect"
    seconds, use = run("dd", f"if={file}", "of=/dev/null", "bs=1M", "status=none")
    print(f"a sequential read: {seconds:.1f} s, {use.read_bytes / seconds / 1e6:.0f} MB a second; {use}")
    assert 0 < use.read_bytes / (seconds + 0.2) < _TOLERANCE * BYTES_PER_SECOND, "the limit of bytes has no effect"
    drop_from_cache(file)
    return seconds
