"""A large key or a new index, which must hold up no other client.

    python -m tests.bench.bulk --keep /var/tmp/bulk

Three nodes with 384 MB hold 4.4 GB, and begin with empty caches. Each may read 3,000 times and 125 MB
a second. One client sets a cached key, while another one removes a large range or creates an index. Each row is
observed until the work has ended in the background too, or for `--minutes`.

The benchmark needs root, version 1 of cgroups, and 20 GB of disk space.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from math import inf
from pathlib import Path

import redis

from elastickv.runtime.settings import GroupSettings
from elastickv.storage.log.segment import SUFFIX, _records_in
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.bench.large.scene import Setup
from tests.bench.majority.rows import USUAL
from tests.bench.majority.scene import Scene, scene
from tests.kit.clusters.local_cluster import REPOSITORY, Node
from tests.kit.large_data import states
from tests.kit.large_data.contents import Counts

_COUNTS = Counts(lasting_values=100_000, documents=100_000, long_entries=800_000, scored_members=5_500_000)
_MEMORY_BYTES = 384 << 20
_REST_SECONDS = 10


def _commands(counts: Counts) -> dict[str, list[str | int]]:
    return {
        "create": ["FT.CREATE", "second", "PREFIX", 1, "document:", "SCHEMA", "text", "TEXT"],
        "trim": ["XTRIM", "long-stream:0", "MINID", counts.long_entries * 29 // 32 + 1],
        "trim-half": ["XTRIM", "long-stream:1", "MINID", counts.long_entries // 2 + 1],
        "remove": ["ZREMRANGEBYSCORE", "long-zset", "-inf", f"({counts.scored_members * 10 // 11}"],
    }


def _ask(node: Node, command: list[str | int]) -> tuple[object, float]:
    began = time.monotonic()
    with node.redis(socket_timeout=1800, retry=None) as client:
        return client.execute_command(*command), time.monotonic() - began


def _is_idle(node: Node) -> bool:
    with node.redis() as client:
        return not (client.info("memory")["lazyfree_pending_objects"] or node.status().get("long_work"))


def _observe(running: Scene, command: list[str | int], seconds: float, median_at_rest: float) -> str:
    leader, began = running.cluster.nodes[0], time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        asked = pool.submit(_ask, leader, command)
        observed = running.observe(
            inf,
            is_done=lambda: (
                asked.done() and (spent := time.monotonic() - began) > 3 and (spent > seconds or _is_idle(leader))
            ),
        )
    reply, reply_seconds = asked.result()
    return (
        f"replies {reply} after {reply_seconds:.2f} s; {'ended' if _is_idle(leader) else 'unfinished'} after "
        f"{time.monotonic() - began:.0f} s; the other client's longest write {observed.longest_other_write:.2f} s, its "
        f"median {observed.median_other_write / median_at_rest:.2f} times that at rest; {observed.elections} "
        f"elections, {len(observed.unready)} unready nodes, {len(observed.errors)} errors"
    )


def _largest_entry(leader: Node) -> int:
    """Send the largest SADD of long members that is accepted, and return the size of the largest entry in the log."""
    members = [b"%0380d" % number for number in range(100_000)]
    with leader.redis(socket_timeout=600, retry=None) as client:
        while True:
            try:
                client.sadd("long-members", *members)
                break
            except redis.ResponseError as error:
                if "--raftMaxEntryBytes" not in str(error):
                    raise
                del members[-2000:]
    files = (leader.data_dir / "log").glob(f"*{SUFFIX}")
    records = (record for file in files for record, _, _ in _records_in(bytes.fromhex(file.stem), file.read_bytes()))
    return max(len(entry.data) for record in records for entry in record.entries)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    rows = [*_commands(_COUNTS), "entry"]
    parser.add_argument("--only", nargs="*", choices=rows, default=rows)
    parser.add_argument("--minutes", type=float, default=5, help="for which the background work of a row is observed")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the amount of data")
    parser.add_argument("--keep", type=Path, help="keep the data in this directory, and use them again if they exist")
    parser.add_argument("--build", type=Path, help="take the package elastickv from here, and compile nothing")
    arguments = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    parent = (arguments.keep or REPOSITORY / "build").resolve()
    parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=parent) as root:
        setup, counts = Setup(Path(root), executable, environment, None, False, 0, inf), _COUNTS.times(arguments.scale)
        kept = (parent if arguments.keep else setup.root) / f"scale-{arguments.scale:g}"
        print(state := states.kept_state(kept, counts, setup.cluster(setup.root / "loading", 1)))
        with scene(setup, state, _MEMORY_BYTES, [USUAL] * 3, rate=0) as running:
            rest = running.observe(_REST_SECONDS)
            print(f"At rest: median {1000 * rest.median_other_write:.1f} ms, longest {rest.longest_other_write:.2f} s")
            for name, command in _commands(counts).items():
                if name in arguments.only:
                    print(*command, _observe(running, command, 60 * arguments.minutes, rest.median_other_write))
            if "entry" in arguments.only:
                limit = GroupSettings("", "", "").max_entry_bytes
                print(f"The largest log entry: {_largest_entry(running.cluster.nodes[0]) / limit:.2f} of the limit")


if __name__ == "__main__":
    main()
