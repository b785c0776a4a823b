from __future__ import annotations

import argparse
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from tests.bench import cold
from tests.bench.cold import loads
from tests.bench.cold.cluster import ColdCluster, Result
from tests.bench.comparing.report import number
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.large_data.contents import Counts
from tests.kit.large_data.states import kept_state

HEADING = (
    "load",
    "requests per second",
    "disk reads per second",
    "CPU per read, µs",
    "cached key: median, ms",
    "longest, ms",
    "longest pause, ms",
    "elections",
)
_ADDRESS = "127.87.0.11"
_COUNTS = Counts(
    lasting_values=760_000,
    largest_value_bytes=8000,
    large_hashes=500,
    documents=15_000,
    partitions=10_000,
    raw_keys=8_000,
    jobs=40_000,
)
"""5.1 GB of keys and values."""
_SECONDS_TO_RESTART = 60


def _show(name: str, result: Result) -> None:
    milliseconds = [1000 * seconds for seconds in (result.hot_key_median, result.hot_key_longest, result.longest_pause)]
    cpu = 1e6 * result.cpu_seconds / result.disk_reads if result.requests and result.disk_reads else None
    figures = [result.requests / result.seconds, result.disk_reads / result.seconds, cpu, *milliseconds]
    print(f"| {name} | {' | '.join(map(number, figures))} | {result.elections} |", flush=True)


def _rest(target: loads.Target) -> int:
    time.sleep(target.seconds)
    return 0


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=cold.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", default=[""], metavar="WORD", help="the loads whose names contain a word")
    parser.add_argument("--seconds", type=float, default=10, help="of each load")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the amount of data")
    parser.add_argument("--keep", type=Path, help="keep the data in this directory, and use them again if they exist")
    parser.add_argument(
        "--build", type=Path, help="take the package elastickv from this directory, and compile nothing"
    )
    return parser.parse_args()


def _run(nodes: ColdCluster, words: list[str], seconds: float) -> int:
    """Return the number of elections."""
    results = []

    def measure(name: str, load: loads.Load) -> None:
        results.append(nodes.measure(load, nodes.target(seconds)))
        _show(name, results[-1])

    def is_chosen(name: str) -> bool:
        return any(word in name for word in words)

    with nodes.running():
        print(f"pread with 32 threads: {number(nodes.pread_rate(seconds / 2))} reads per second\n")
        print(f"| {' | '.join(HEADING)} |\n{'|---' * len(HEADING)}|")
        measure("None", _rest)
        for name in filter(is_chosen, loads.LOADS):
            measure(name, loads.LOADS[name])
    if is_chosen(loads.EXPIRY):
        results.append(nodes.measure_expiry(_SECONDS_TO_RESTART))
        _show(loads.EXPIRY, results[-1])
    if is_chosen(loads.FLUSH_ALL):
        with nodes.running():
            measure(loads.FLUSH_ALL, loads.flush_all)
    return sum(result.elections for result in results)


def main() -> int:
    arguments = _parse_arguments()
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    with ExitStack() as stack:
        (REPOSITORY / "build").mkdir(exist_ok=True)
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=REPOSITORY / "build")))

        def cluster(name: str, nodes: int) -> LocalCluster:
            return LocalCluster(root / name, nodes=nodes, base=_ADDRESS, executable=executable, environment=environment)

        kept = (arguments.keep or root).resolve() / f"cold-{arguments.scale:g}"
        state = kept_state(kept, _COUNTS.times(arguments.scale), cluster("loading", 1))
        nodes = ColdCluster(cluster("nodes", 3), state, read_milliseconds=1)
        return int(_run(nodes, arguments.only, arguments.seconds) > 0)


if __name__ == "__main__":
    sys.exit(main())
