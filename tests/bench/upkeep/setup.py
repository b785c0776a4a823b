"""Starts the nodes of the build that is measured."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.kit.clusters.local_cluster import LocalCluster, Node

Rows = Iterator[tuple[str, str]]
"""Rows of the table: what was measured, and the result."""


@dataclass(frozen=True)
class Setup:
    """What all rows have in common."""

    root: Path
    executable: list[str]
    environment: dict[str, str]

    @contextmanager
    def cluster(self, flags: Sequence[str] = (), nodes: int = 1) -> Iterator[LocalCluster]:
        """Provide a cluster that has not been started. Its nodes are killed in the end, and their data deleted."""
        pid = os.getpid()
        with tempfile.TemporaryDirectory(dir=self.root) as directory:
            cluster = LocalCluster(
                Path(directory),
                nodes=nodes,
                base=f"127.89.{pid % 256}.{11 + 8 * (pid // 256 % 30)}",
                executable=self.executable,
                environment=self.environment,
                extra_flags=flags,
            )
            try:
                yield cluster
            finally:
                cluster.kill()

    @contextmanager
    def node(self, *flags: str) -> Iterator[Node]:
        """Provide a single node that is ready."""
        with self.cluster(flags) as cluster:
            cluster.start()
            cluster.wait_until_ready()
            yield cluster.nodes[0]


Measurement = Callable[[Setup], Rows]
