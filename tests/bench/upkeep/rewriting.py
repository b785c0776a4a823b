"""What clients notice when the leader rewrites an index of release 0.4.0 after `finalize`."""

from __future__ import annotations

import json
import subprocess
import time
from array import array
from collections.abc import Iterator
from contextlib import contextmanager
from random import Random

import redis

from elastickv.problems import Code
from tests.bench.compiled_nodes import nodes_of
from tests.bench.upkeep.setup import Rows, Setup
from tests.bench.upkeep.small_writes import small_writes
from tests.formats.released import check_out
from tests.kit.clusters.local_cluster import ClusterError, LocalCluster, Node

_OLD_FORMAT = 4
_VECTORS = 4096
_DIMENSIONS = 256
_WATCHED_SECONDS = 25
_STABLE_SECONDS = 2


def _index_vectors(client: redis.Redis) -> None:
    rng = Random(0)
    client.config_set("json-and-search", "yes")
    client.execute_command(
        f"FT.CREATE vectors PREFIX 1 doc: SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM {_DIMENSIONS} DISTANCE_METRIC L2"
    )
    with client.pipeline(transaction=False) as pipeline:
        for number in range(_VECTORS):
            pipeline.hset(f"doc:{number}", "v", array("f", [rng.random() for _ in range(_DIMENSIONS)]).tobytes())
        pipeline.execute()


def _wait_until_idle(cluster: LocalCluster) -> None:
    node = cluster.nodes[0]
    last_index, changed_at = -1, 0.0

    def is_idle() -> bool:
        nonlocal last_index, changed_at
        index = node.status()["applied_index"]
        if index != last_index:
            last_index, changed_at = index, time.monotonic()
        return time.monotonic() > changed_at + _STABLE_SECONDS

    cluster.wait_until(is_idle, "background work has ended", pause=0.25)


@contextmanager
def _upgraded_node(setup: Setup) -> Iterator[Node]:
    """Provide a node whose index was written by the old release. The upgrade is not finalized."""
    with setup.cluster() as cluster:
        node, environment = cluster.nodes[0], cluster.environment
        cluster.environment = environment | nodes_of(check_out(_OLD_FORMAT, cluster.root / "released"))[1]
        node.start()
        cluster.wait_until_ready()
        with node.redis(socket_timeout=60) as client:
            _index_vectors(client)
        _wait_until_idle(cluster)
        node.stop()
        cluster.environment = environment
        node.start()
        cluster.wait_until_ready()
        _wait_until_idle(cluster)
        yield node


def _subcommand(setup: Setup, node: Node, name: str) -> subprocess.CompletedProcess[str]:
    command = [*setup.executable, name, "--json", "--address", node.address, "--raftDataDir", str(node.data_dir)]
    return subprocess.run(command, env=setup.environment, capture_output=True, text=True, timeout=60)


def _outdated_segments(client: redis.Redis) -> int:
    info = client.execute_command("FT.INFO", "vectors")
    return int(info[info.index(b"outdated_segments") + 1])


def measure(setup: Setup, policy: str, room: float) -> Rows:
    """`room` is the free share of the memory, relative to `used_memory`."""
    with _upgraded_node(setup) as node, node.redis(retry=None, protocol=2) as client:
        client.config_set("maxmemory-policy", policy)
        client.config_set("maxmemory", round(client.info("memory")["used_memory"] * (1 + room)))
        if (finalized := _subcommand(setup, node, "finalize")).returncode:
            raise ClusterError(f"finalize has failed\n{finalized.stdout}{finalized.stderr}")
        began = time.monotonic()
        with small_writes(node) as writes:
            while (outdated := _outdated_segments(client)) and time.monotonic() < began + _WATCHED_SECONDS:
                time.sleep(0.5)
            seconds = time.monotonic() - began
            time.sleep(min(_STABLE_SECONDS, max(0, _WATCHED_SECONDS - seconds)))
        notices = json.loads(_subcommand(setup, node, "doctor").stdout)["notices"]
        what = f"Rewriting after `finalize`, {policy}, {100 * room:.0f} % of room"
        yield f"{what}: SETs refused", f"{writes.refused} of {writes.sent}"
        yield f"{what}: keys evicted", str(client.info("stats")["evicted_keys"])
        yield f"{what}: longest wait of a SET", f"{1000 * writes.longest_seconds:.0f} ms"
        yield f"{what}: outdated segments", f"{outdated} after {seconds:.0f} s"
        yield (
            f"{what}: `doctor`",
            ", ".join(sorted({notice["code"] for notice in notices} - {Code.TOO_FEW_VOTERS})) or "nothing",
        )
