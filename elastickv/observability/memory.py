"""The memory that this process may use: that of the machine, or less if a cgroup limits it, as that of a container."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

ROOT: Final = Path("/")


class Memory(NamedTuple):
    total: int
    available: int
    """The bytes that are free, or only used by the page cache."""
    limited: bool = False
    """Whether the figures describe a cgroup instead of the machine."""


def total_memory(root: Path = ROOT) -> int:
    return min([_physical(), *(limit for limit, _, _ in _limits(root))])


def memory(root: Path = ROOT) -> Memory:
    """Return the figures of the machine or of the cgroup, whichever has the lowest limit."""
    found = [Memory(_physical(), 1024 * _numbers(root / "proc/meminfo")["MemAvailable:"])]
    for limit, usage, prefix in _limits(root):
        with suppress(OSError, KeyError):
            stat = _numbers(usage.with_name("memory.stat"))
            used = int(usage.read_text()) - stat[f"{prefix}active_file"] - stat[f"{prefix}inactive_file"]
            found.append(Memory(limit, max(0, limit - used), limited=True))
    return min(found)._replace(available=min(figures.available for figures in found))


def own_memory() -> Callable[[], int]:
    """Return a fast function that measures the resident memory of this process without mapped files, or returns 0 if
    there is no /proc."""
    try:
        statm = _statm()
    except OSError:
        return int
    page = os.sysconf("SC_PAGE_SIZE")

    def resident() -> int:
        _, pages, file_pages, _ = os.pread(statm, 128, 0).split(b" ", 3)
        return (int(pages) - int(file_pages)) * page

    return resident


@cache
def _statm() -> int:
    """Return a descriptor of /proc/self/statm. The file stays open, so that it can be read when clients have used up
    the file descriptors."""
    return os.open("/proc/self/statm", os.O_RDONLY)


def _physical() -> int:
    return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")


def _numbers(path: Path) -> dict[str, int]:
    return {words[0]: int(words[1]) for words in map(str.split, path.read_text().splitlines())}


def _limits(root: Path) -> Iterator[tuple[int, Path, str]]:
    """Yield the limit, the file with the usage, and the prefix of the names in memory.stat, for the cgroup of this
    process and those above it. In a container, its own cgroup may be mounted in the place of the topmost one."""
    try:
        lines = (root / "proc/self/cgroup").read_text().splitlines()
    except OSError:
        return
    for _, controllers, name in (line.split(":", 2) for line in lines):
        if not controllers:  # version 2
            mount, limit, usage, prefix = "sys/fs/cgroup", "memory.max", "memory.current", ""
        elif "memory" in controllers.split(","):
            mount, limit, usage, prefix = (
                "sys/fs/cgroup/memory",
                "memory.limit_in_bytes",
                "memory.usage_in_bytes",
                "total_",
            )
        else:
            continue
        own = Path(name.lstrip("/"))
        for group in (own, *own.parents):
            with suppress(OSError, ValueError):  # "max" is no limit
                yield int((root / mount / group / limit).read_text()), root / mount / group / usage, prefix
