"""The small cloud machine of each node and subcommand, and the time that it needs to read a file."""

from __future__ import annotations

import subprocess
import sys
import time
from contextlib import AbstractContextManager
from pathlib import Path

from tests.kit.clusters.machines import DiskSpeed, DiskUse, Machine, drop_from_cache, machine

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


def cloud_machine(directory: Path) -> AbstractContextManager[Machine]:
    return machine(directory, MEMORY_BYTES, DiskSpeed(0, READS_PER_SECOND, BYTES_PER_SECOND))


def sequential_read_seconds(file: Path) -> float:
    """Read the file once. Fails if the limits have no effect."""

    def run(*command: str) -> tuple[float, DiskUse]:
        drop_from_cache(file)
        with cloud_machine(file.parent) as reader:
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
