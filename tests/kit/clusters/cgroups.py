"""Gives nodes a real limit of memory or CPU time, as `docker run --memory` and `--cpus` do."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from tests.kit.clusters.local_cluster import LocalCluster


class NoCgroup(Exception):
    """This user may not limit the resources of processes."""


def limited_memory(cluster: LocalCluster, size: int) -> AbstractContextManager[None]:
    """Each node that starts in the block has this much memory. All are killed at its end."""
    return _limited(cluster, "memory", {"memory.limit_in_bytes": str(size)}, {"memory.max": str(size)})


def limited_cpu(cluster: LocalCluster, cores: float) -> AbstractContextManager[None]:
    """The same for a share of a core. The period is short, so that a throttled node does not seem to hang."""
    period, quota = "10000", str(round(cores * 10_000))
    return _limited(
        cluster, "cpu", {"cpu.cfs_period_us": period, "cpu.cfs_quota_us": quota}, {"cpu.max": f"{quota} {period}"}
    )


@contextmanager
def _limited(
    cluster: LocalCluster, controller: str, version_1: dict[str, str], version_2: dict[str, str]
) -> Iterator[None]:
    """The limits are the contents of files, whose names depend on the version of cgroups."""
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    own = {name: path for _, names, path in lines for name in names.split(",")}
    if controller in own:
        parent, limits = Path(f"/sys/fs/cgroup/{controller}{own[controller]}"), version_1
    else:  # a cgroup with processes cannot limit its children, so the new ones are its siblings
        parent, limits = Path(f"/sys/fs/cgroup{Path(own['']).parent}"), version_2
    made = []
    try:
        try:
            for node in cluster.nodes:
                group = parent / f"elastickv-test-{secrets.token_hex(4)}"
                group.mkdir()
                made.append(group)
                for name, limit in limits.items():
                    (group / name).write_text(limit)
                node.launcher = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group)]
        except OSError as error:
            raise NoCgroup(f"no cgroup with a limit of {controller} can be made: {error}") from None
        yield
    finally:
        cluster.kill()
        for group in made:
            _remove(group)


def _remove(group: Path) -> None:
    """The watchdog of a node ends a little later than the node."""
    deadline = time.monotonic() + 30
    while (group / "cgroup.procs").read_text() and time.monotonic() < deadline:
        time.sleep(0.05)
    group.rmdir()
