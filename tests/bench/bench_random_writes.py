"""Measures what random SETs of 100 bytes cost when the state is large: bytes on the disk, rate, memory and a restart.

    python -m tests.bench.bench_random_writes [--keys 3000000] [--sets 2500000] [--release DIRECTORY] [-- FLAG ...]

The keys are written directly to the state of one node. Then 50 clients with pipelines of 16 overwrite random keys:
first `--sets` of them until the flushes have their rhythm, then as many that are measured. The bytes are those of all
write calls of the node, and one page for each log entry, whose first page is written again. It fails only if data is
missing.
"""

from __future__ import annotations

import argparse
import mmap
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path
from random import Random

from xxhash import xxh3_64_digest

from elastickv.clock import SystemClock
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.layers import Puts
from elastickv.kv.view import View
from elastickv.redis_api.values.database import Databases
from elastickv.runtime.disk.buffering import chunks_of, sorted_pieces
from elastickv.storage.engine import WriteBatch
from elastickv.storage.lmdb_engine import LmdbEngine
from tests.bench.bench_large_data import MEBIBYTE, VALUE, first_answer, show, sizes
from tests.bench.compiled_nodes import BUILD, compile_nodes
from tests.kit.clusters.local_cluster import LocalCluster, Node

PASSES = 5
"""Keys that arrive in their order fill the pages completely. In a few passes they leave as much space as real ones."""


def name(number: int) -> bytes:
    """A key of redis-benchmark."""
    return b"key:%012d" % number


def prepare(node: Node, keys: int) -> None:
    with node.redis() as client:
        client.set(name(0), VALUE)
    node.stop()
    with closing(LmdbEngine(node.data_dir / "state")) as engine:
        view = View(engine, HybridClock(SystemClock()))
        databases = Databases(view, 1, Random())
        databases.load()
        db = databases.numbered[0]
        record = engine.get(db.prefix + xxh3_64_digest(name(0), db.seed) + name(0))
        assert record is not None
        for first in range(PASSES):
            names = map(name, range(first, keys, PASSES))
            puts: Puts = {db.prefix + xxh3_64_digest(key, db.seed) + key: record for key in names}
            for chunk in chunks_of(puts, list(sorted_pieces(puts, 16_384)), 16_384):
                engine.write(WriteBatch(engine.applied(), chunk))
                engine.refresh()
        db.count(keys - 1)
        databases.save_sizes()
        engine.write(WriteBatch(engine.applied(), view.forming.puts))
        show(f"{keys:,} keys", f"{engine.used_bytes() // MEBIBYTE:,} MiB")
    node.start()


def written_bytes(node: Node) -> int:
    """The kernel's `write_bytes` is of no use: it counts a whole folio of the page cache for one changed page."""
    fields = dict(line.split(":") for line in Path(f"/proc/{node.pid}/io").read_text().splitlines())
    return int(fields["wchar"]) + mmap.PAGESIZE * node.status()["applied_index"]


def overwrite(node: Node, keys: int, sets: int, what: str) -> None:
    host, port = node.redis_address.split(":")
    options = f"-h {host} -p {port} -t set -d {len(VALUE)} -c 50 -P 16 -r {keys} -n {sets} -q"
    written, used = written_bytes(node), node.metric("process_cpu_seconds_total")
    began = time.monotonic()
    subprocess.run(["redis-benchmark", *options.split()], check=True, capture_output=True)
    seconds = time.monotonic() - began
    written, used = written_bytes(node) - written, node.metric("process_cpu_seconds_total") - used
    show(what, f"{written / sets:,.0f} bytes and {used / sets * 1e6:.1f} µs of CPU for a SET, {sets / seconds:,.0f}/s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=3_000_000)
    parser.add_argument("--sets", type=int, default=2_500_000)
    parser.add_argument("--release", type=Path, help="a directory with the package; otherwise this one is compiled")
    parser.add_argument("flags", nargs="*", help="of the node")
    arguments = parser.parse_args()
    keys = arguments.keys
    if arguments.release:
        executable, environment = [sys.executable, "-P", "-m", "elastickv"], {"PYTHONPATH": str(arguments.release)}
    else:
        executable, environment = compile_nodes()
    BUILD.mkdir(parents=True, exist_ok=True)
    with (
        tempfile.TemporaryDirectory(dir=BUILD) as root,
        LocalCluster(
            Path(root),
            nodes=1,
            base="127.0.88.21",
            extra_flags=arguments.flags,
            executable=executable,
            environment=environment,
        ) as cluster,
    ):
        [node] = cluster.nodes
        prepare(node, keys)
        cluster.wait_until_ready()
        overwrite(node, keys, arguments.sets, "at first")
        overwrite(node, keys, arguments.sets, "then")
        show(node.id, sizes(node))
        node.kill()
        node.start()
        first_answer([node], f"{node.id} is killed, starts and accepts a write")
        show(node.id, sizes(node))
        with node.redis() as client:
            assert client.dbsize() == keys + 1
            assert all(len(client.get(name(number))) == len(VALUE) for number in range(0, keys, keys // 1000 + 1))
        began = time.monotonic()
        node.stop(600)
        show(f"{node.id} stops", f"{time.monotonic() - began:.2f} s")
        node.own_flags = ["--storageMemtableBytes=32mb"]
        node.start()
        cluster.wait_until_ready()
        overwrite(node, keys, arguments.sets // 10, "without a write buffer, at first")
        overwrite(node, keys, arguments.sets // 5, "then")


if __name__ == "__main__":
    main()
