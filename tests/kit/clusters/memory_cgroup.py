"""Gives nodes a real limit of memory, as `docker run --memory` does."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.kit.clusters.local_cluster import LocalCluster


class NoCgroup(Exception):
    """This user may not limit memory."""


def _parent() -> tuple[Path, str]:
    """Return the cgroup below which new ones are made, and the name of the file with the limit."""
    groups = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    if "memory" in groups:
        return Path("/sys/fs/cgroup/memory" + groups["memory"]), "memory.limit_in_bytes"
    # In version 2, a cgroup with processes cannot limit its children, so the new ones are its siblings.
    return Path("/sys/fs/cgroup" + str(Path(groups[""]).parent)), "memory.max"


@contextmanager
def limited(cluster: LocalCluster, size: int) -> Iterator[None]:
    """Each node that starts in the block has this much memory. All are killed at its end."""
    parent, limit = _parent()
    made = []
    try:
        try:
            for node in cluster.nodes:
                group = parent / f"elastickv-test-{secrets.token_hex(4)}"
                group.mkdir()
                made.append(group)
                (group / limit).write_text(str(size))
                node.launcher = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group)]
        except OSError as error:
            raise NoCgroup(f"no cgroup with a limit of memory can be made: {error}") from None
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
