"""`elastickv doctor` and `elastickv top` with real nodes, and a terminal."""

from __future__ import annotations

import os
import pty
import select
import subprocess
import sys
import time

from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import Node


def doctor(node: Node) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "elastickv", "doctor", "--address", node.address, "--raftDataDir", str(node.data_dir)],
        capture_output=True,
        text=True,
        timeout=60,
    )


def test_a_dead_node_is_found(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    first, _, last = cluster.nodes
    healthy = doctor(first)
    assert (healthy.returncode, healthy.stderr) == (0, "")
    assert "problem: " not in healthy.stdout
    assert "was not examined" not in healthy.stdout
    last.kill()
    cluster.wait_until(lambda: doctor(first).returncode == 1, "the dead node is a problem")
    assert f"problem: {last.id} at {last.address} does not answer: not reachable" in doctor(first).stdout


def test_the_keys_of_top(make_cluster: ClusterFactory) -> None:
    (node,) = make_cluster(1).nodes
    with node.redis() as client:
        client.config_set("slowlog-log-slower-than", 0)
        client.set("greeting", "hello")
    process, terminal = pty.fork()
    if process == 0:
        words = ["top", "--address", node.address, "--raftDataDir", str(node.data_dir), "--delay=100ms"]
        os.execv(sys.executable, [sys.executable, "-m", "elastickv", *words])

    def read_until(text: str) -> None:
        seen, end = b"", time.monotonic() + 60
        while text.encode() not in seen:
            ready, _, _ = select.select([terminal], [], [], max(end - time.monotonic(), 0))
            assert ready, seen.decode(errors="replace")[-3000:]
            seen += os.read(terminal, 65536)

    read_until("n1 is the leader")
    os.write(terminal, b"s")
    read_until("SET greeting hello")
    os.write(terminal, b"c")
    read_until("FREE DISK")
    os.write(terminal, b"q")
    read_until("\x1b[?1049l")
    _, status = os.waitpid(process, 0)
    assert status == 0
