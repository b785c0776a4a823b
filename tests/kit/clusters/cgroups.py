"""Gives nodes real limits of memory and of the disk's speed, as `docker run` does."""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path

from tests.kit.clusters.local_cluster import LocalCluster


class NoCgroup(Exception):
    """This user may not limit the resources of processes."""


def launcher(*groups: Path) -> list[str]:
    """Return a command that executes another one in these cgroups."""
    return [word for group in groups for word in ("sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group))]


def _own_cgroups() -> dict[str, str]:
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    return {name: path for _, names, path in lines for name in names.split(",")}


@contextmanager
def _cgroup(parent: Path, limits: dict[str, str]) -> Iterator[Path]:
    group = parent / f"elastickv-test-{secrets.token_hex(4)}"
    with ExitStack() as stack:
        try:
            group.mkdir()
            stack.callback(_remove, group)
            for file, limit in limits.items():
                (group / file).write_text(limit)
        except OSError as error:
            raise NoCgroup(f"no cgroup with {', '.join(limits)} can be made: {error}") from None
        yield group


def memory_cgroup(size: int) -> AbstractContextManager[Path]:
    own = _own_cgroups()
    if "memory" in own:  # version 1 of cgroups
        return _cgroup(Path(f"/sys/fs/cgroup/memory{own['memory']}"), {"memory.limit_in_bytes": str(size)})
    # A cgroup with processes cannot limit its children, so the new one is its sibling.
    return _cgroup(Path(f"/sys/fs/cgroup{Path(own['']).parent}"), {"memory.max": str(size)})


def disk_cgroup(
    directory: Path, reads_per_second: int, bytes_per_second: int, writes_per_second: int = 0
) -> AbstractContextManager[Path]:
    """Limit the disk of this directory. Writes have limits of their own, which apply to what the processes sync,
    and not to what the kernel writes in the background."""
    own, number = _own_cgroups(), directory.stat().st_dev
    if "blkio" not in own:
        raise NoCgroup("a disk is limited with version 1 of cgroups, which this machine does not use")
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    if not device.exists():
        raise NoCgroup(f"{directory} is not on a block device")
    disk = ((device.parent if (device / "partition").exists() else device) / "dev").read_text().strip()
    limits = {"read_iops": reads_per_second, "read_bps": bytes_per_second, "write_bps": bytes_per_second}
    limits["write_iops"] = writes_per_second  # 0 is no limit
    files = {f"blkio.throttle.{name}_device": f"{disk} {limit}" for name, limit in limits.items()}
    return _cgroup(Path(f"/sys/fs/cgroup/blkio{own['blkio']}"), files)


@contextmanager
def limited_memory(cluster: LocalCluster, size: int) -> Iterator[None]:
    """Each node that starts in the block has this much memory. All are killed at its end."""
    with ExitStack() as stack:
        try:
            for node in cluster.nodes:
                node.launcher = launcher(stack.enter_context(memory_cgroup(size)))
            yield
        finally:
            cluster.kill()


def _remove(group: Path) -> None:
    """The watchdog of a node ends a little later than the node."""
    deadline = time.monotonic() + 30
    while (group / "cgroup.procs").read_text() and time.monotonic() < deadline:
        time.sleep(0.05)
    group.rmdir()
