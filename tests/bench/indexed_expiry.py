"""Measures the CPU time for the expiry of hashes that share one deadline, beside release 0.5.0.

Each build runs as one node, and the builds take turns. The time includes the work that follows in the index, such as
sealing. It is only printed: `tests/redis_api/search/test_cost.py` counts the reads and writes.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from tests.bench.compiled_nodes import nodes_of
from tests.bench.growth.servers import cpu_seconds_at_rest
from tests.bench.releases.builds import Build, builds_of, in_directories
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.ports import fresh_network

_FORMAT = 5
_PREFIXES = {"with an index": "indexed:", "without an index": "plain:"}
_SECONDS_PER_KEY = 0.0002
"""Giving the keys their deadline must not take longer."""


def _node_of(build: Build, root: Path) -> LocalCluster:
    executable, environment = nodes_of(build.source)
    flags = ["--storageFlushInterval=1m"]
    return LocalCluster(
        root, nodes=1, base=f"{fresh_network()}11", extra_flags=flags, executable=executable, environment=environment
    )


def _microseconds_per_key(cluster: LocalCluster, prefix: str, count: int) -> float:
    node, keys = cluster.wait_for_leader(), [f"{prefix}{number}" for number in range(count)]
    with node.redis(socket_timeout=600) as client, client.pipeline(transaction=False) as pipeline:
        client.execute_command(*TURN_ON_MODULES)
        client.flushall()
        client.execute_command("FT.CREATE index PREFIX 1 indexed: SCHEMA text TEXT tag TAG n NUMERIC")
        for n, key in enumerate(keys):
            pipeline.hset(key, mapping={"text": f"session of user{n} in shop{n % 100}", "tag": f"t{n % 10}", "n": n})
        pipeline.execute()
        deadline = time.time() + 3 + count * _SECONDS_PER_KEY
        for key in keys:
            pipeline.pexpireat(key, int(1000 * deadline))
        pipeline.execute()
        time.sleep(max(0.0, deadline - 1 - time.time()))
        client.save()
        before = cpu_seconds_at_rest(node.pid)
        assert time.time() < deadline, "the machine is too busy"
        time.sleep(deadline - time.time())
        cluster.wait_until(lambda: not client.dbsize(), "the expiry", 600, 0.1)
        return (cpu_seconds_at_rest(node.pid) - before) * 1e6 / count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=20_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--uncompiled", action="store_true")
    parser.add_argument("--directories", nargs=2, type=Path, metavar=("RELEASE", "TREE"), help="compile nothing")
    arguments = parser.parse_args()
    if arguments.directories:
        builds = [*in_directories(*arguments.directories)]
    else:
        builds = builds_of([_FORMAT], compiled=not arguments.uncompiled)
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        nodes = [stack.enter_context(_node_of(build, root / str(place))) for place, build in enumerate(builds)]
        print(f"| µs of CPU time for a hash | {builds[0].name} | {builds[1].name} | ratio |\n|---|---|---|---|")
        for name, prefix in _PREFIXES.items():
            rounds = [
                [_microseconds_per_key(node, prefix, arguments.keys) for node in nodes] for _ in range(arguments.rounds)
            ]
            theirs, ours = map(median, zip(*rounds, strict=True))
            print(f"| {name} | {theirs:.1f} | {ours:.1f} | {ours / theirs:.2f} |", flush=True)


if __name__ == "__main__":
    main()
