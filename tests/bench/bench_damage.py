"""Measures what the protection against damaged data costs.

    python -m tests.bench.bench_damage [checksums] [comparison] [cold] [--rounds 21]

`checksums` compares the CPU time of two compiled clusters alternately, of which one stays in format 2. Each
measurement begins and ends with flushed data. `comparison` shows the latencies of clients during the comparisons of
three nodes and between them. `cold` reads a state that is not in the page cache, in this process.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from random import Random
from statistics import median, quantiles

from elastickv.runtime.repair.outgoing_snapshot import OutgoingSnapshot
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.lmdb_engine import LmdbEngine
from tests.bench.bench_large_data import VALUE, load, show
from tests.bench.comparing import loads
from tests.bench.comparing.measuring import Meter
from tests.bench.comparing.servers import running_cluster
from tests.bench.compiled_nodes import BUILD, compile_nodes, nodes_of
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network

LOADS = {
    f"{name}{f' -P {pipeline}' * (pipeline > 1)}{remark}": loads.command(name, pipeline=pipeline, keys=keys)
    for name, keys, remark in (
        ("GET", loads.KEYS, ""),
        ("GET", 10**9, ", missing keys"),
        ("SET", loads.KEYS, ""),
        ("SET", 10**9, ", new keys"),
    )
    for pipeline in (1, 16)
}
COMPARED_KEYS, COMPARE_SECONDS, COMPARISONS = 200_000, 60, 3
COLD_RECORDS = 1_000_000


def checksums(root: Path, rounds: int, release: Path) -> None:
    older = root / "format-2"
    shutil.copytree(release / "elastickv", older / "elastickv")
    for library in release.glob("*.so"):
        shutil.copy(library, older)
    with (older / "elastickv/formats.py").open("a") as formats:
        formats.write("SUPPORTED = FormatRange(1, 2)\n")
    with ExitStack() as stack:
        clusters = []
        for number, build in enumerate((older, BUILD)):
            executable, environment = nodes_of(build)
            options = {"base": f"{fresh_network()}11", "executable": executable, "environment": environment}
            clusters.append(stack.enter_context(running_cluster(root / str(number), nodes=3, **options)))
        for name, one in LOADS.items():
            reads = name.startswith("GET")
            meters = [Meter(cluster, one, 0.3 if reads else 0.7) for cluster in clusters]
            pairs = []
            for number in range(rounds):
                cpu = {meter: meter.sample().cpu_us for meter in meters[:: 1 if number % 2 else -1]}
                pairs.append([cpu[meter][0] if reads else sum(cpu[meter]) for meter in meters])
            low, middle, high = quantiles([100 * (new / old - 1) for old, new in pairs])
            show(
                f"{name}: CPU of {'the leader' if reads else 'all nodes'}",
                f"{median(old for old, _ in pairs):.2f} µs without checksums; "
                f"with them {middle:+.1f} % (quartiles {low:+.1f}, {high:+.1f})",
            )


def comparison(root: Path) -> None:
    executable, environment = nodes_of(BUILD)
    cluster = LocalCluster(
        root / "compared",
        nodes=3,
        base=f"{fresh_network()}11",
        executable=executable,
        environment=environment,
        extra_flags=[f"--storageCompareInterval={COMPARE_SECONDS}s"],
    )
    samples: list[tuple[float, str, float]] = []
    periods: list[tuple[float, float]] = []
    done = threading.Event()

    def work(node: Node, rng: Random) -> None:
        with node.redis(socket_timeout=60) as client:
            while not done.wait(0.002):
                words = rng.choice([["GET"], ["SET", VALUE]])
                began = time.time()
                client.execute_command(words[0], rng.randrange(COMPARED_KEYS), *words[1:])
                samples.append((began, words[0], time.time() - began))

    with cluster, ThreadPoolExecutor(4) as pool:
        cluster.wait_until_ready()
        leader = cluster.wait_for_leader()
        load(leader, "keys", COMPARED_KEYS, lambda pipeline, part: pipeline.mset(dict.fromkeys(part, VALUE)))
        last = time.time()
        clients = [pool.submit(work, cluster.nodes[number % 3], Random(number)) for number in range(4)]
        try:
            while len(periods) < COMPARISONS:
                time.sleep(0.5)
                assert time.time() < last + 3 * COMPARE_SECONDS, "the nodes do not agree"
                if (began := leader.status()["data_agreed"]) > last:
                    periods.append((last := began, time.time() - 1))  # the nodes report their digests with a delay
        finally:
            done.set()
        for client in clients:
            client.result()
    show("a comparison", f"{median(end - began for began, end in periods):.1f} s")
    for command in ("GET", "SET"):
        during, usual = [], []
        for at, name, seconds in samples:
            if name == command and at > periods[0][0] - COMPARE_SECONDS / 2:
                (during if any(began <= at <= end for began, end in periods) else usual).append(1000 * seconds)
        high, low = quantiles(during, n=100)[98], quantiles(usual, n=100)[98]
        show(f"p99 of {command}", f"usually {low:.2f} ms, during comparisons {high:.2f} ms: {high / low:.2f} times")


def cold(root: Path) -> None:
    original, state, rng = root / "original", root / "state", Random(1)
    with closing(LmdbEngine(original)) as engine:
        for _ in range(50):  # random writes leave the pages in no order
            puts = {rng.randbytes(24): VALUE for _ in range(COLD_RECORDS // 50)}
            engine.write(WriteBatch(Applied(1, 1), puts, format_version=3))
            engine.refresh()
        show(f"{COLD_RECORDS:,} records", f"{engine.used_bytes() >> 20} MiB, the file {engine.size_bytes() >> 20} MiB")

    def snapshot(engine: LmdbEngine) -> None:
        outgoing = OutgoingSnapshot(engine, "cluster")
        outgoing.scan(threading.Event())
        outgoing.close("measured")

    readers: dict[str, Callable[[LmdbEngine], object]] = {
        "the scan of a backup": lambda engine: sum(1 for _ in engine.snapshot().everything()),
        "a snapshot, until it can be sent": snapshot,
        "defrag": LmdbEngine.compact,
        "for comparison, a scan that does not read ahead": lambda engine: sum(1 for _ in engine.scan(b"", b"")),
    }
    for name, read in readers.items():
        results = []
        for _ in range(3):
            shutil.copytree(original, state, dirs_exist_ok=True)
            with (state / "data.mdb").open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            with closing(LmdbEngine(state)) as engine:
                began, faults = time.monotonic(), resource.getrusage(resource.RUSAGE_SELF).ru_majflt
                read(engine)
                results.append((time.monotonic() - began, resource.getrusage(resource.RUSAGE_SELF).ru_majflt - faults))
        show(f"cold: {name}", "{:.1f} s, {:,} major page faults".format(*sorted(results)[1]))


def main() -> None:
    parts = {
        "checksums": lambda root: checksums(root, arguments.rounds, arguments.release),
        "comparison": comparison,
        "cold": cold,
    }
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("parts", nargs="*", default=list(parts), help=", ".join(parts))
    parser.add_argument("--rounds", type=int, default=21, help="of `checksums`")
    parser.add_argument("--release", type=Path, default=BUILD, help="a compiled checkout for the cluster in format 2")
    arguments = parser.parse_args()
    if arguments.parts != ["cold"]:
        compile_nodes()
    BUILD.mkdir(parents=True, exist_ok=True)
    for name in arguments.parts:
        with tempfile.TemporaryDirectory(dir=BUILD) as root:
            parts[name](Path(root))


if __name__ == "__main__":
    main()
