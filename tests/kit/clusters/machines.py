"""A machine with little memory and a slow disk, and how much its processes have used that disk."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.kit import delayed_disk
from tests.kit.clusters import cgroups
from tests.kit.clusters.local_cluster import Node

_IMAGE_BYTES = 16 << 30


@dataclass(frozen=True, slots=True)
class DiskSpeed:
    """With the defaults, the disk is as fast as the real one."""

    read_milliseconds: int = 0
    """How long each read takes, however many are in progress (`delayed_disk`)."""
    reads_per_second: int = 0
    bytes_per_second: int = 0
    writes_per_second: int = 0
    """These three limits need version 1 of cgroups (`cgroups.disk_cgroup`)."""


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


@dataclass(frozen=True, slots=True)
class Machine:
    directory: Path
    """A directory on the disk."""
    launcher: list[str]
    """A command that executes another one on this machine."""
    disk_use: Callable[[], DiskUse] | None
    """None unless the disk is slow."""

    def host(self, node: Node) -> None:
        node.launcher, node.data_dir = self.launcher, self.directory / "data"


@contextmanager
def machine(directory: Path, memory_bytes: int, speed: DiskSpeed) -> Iterator[Machine]:
    """The files of the machine stay in `directory`, for a later machine with the same kind of disk. Raises NoCgroup and
    NoDisk. All processes of the machine must have ended before the block does."""
    directory.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        disk_use = None
        if speed.read_milliseconds:
            image, directory = directory / "disk.img", directory / "disk"
            if not image.exists():
                delayed_disk.create_image(image, _IMAGE_BYTES)
            device = stack.enter_context(delayed_disk.mounted(image, directory, speed.read_milliseconds))
            disk_use = partial(_use_of_device, device)
        groups = [stack.enter_context(cgroups.memory_cgroup(memory_bytes))]
        if speed.reads_per_second:
            throttle = cgroups.disk_cgroup(
                directory, speed.reads_per_second, speed.bytes_per_second, speed.writes_per_second
            )
            groups.append(stack.enter_context(throttle))
            disk_use = partial(_use_by_cgroup, groups[-1])
        yield Machine(directory, cgroups.launcher(*groups), disk_use)


def _use_of_device(device: Path) -> DiskUse:
    counters = list(map(int, Path("/sys/block", device.name, "stat").read_text().split()))
    return DiskUse(counters[0], 512 * counters[2], 512 * counters[6])


def _use_by_cgroup(group: Path) -> DiskUse:
    def total(counter: str, direction: str) -> int:
        lines = map(str.split, (group / f"blkio.throttle.{counter}").read_text().splitlines())
        return sum(int(words[2]) for words in lines if words[1] == direction)

    return DiskUse(total("io_serviced", "Read"), total("io_service_bytes", "Read"), total("io_service_bytes", "Write"))


def drop_from_cache(file: Path, *, sync: bool = True) -> None:
    with file.open("rb") as opened:
        if sync:
            os.fsync(opened.fileno())
        os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
