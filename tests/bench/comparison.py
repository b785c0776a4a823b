"""Compares clusters with Valkey, dynalite and etcd under many loads, and prints the results.

    python -m tests.bench.comparison [--rounds 3] [--short] [--only "SET, lasting" "100 ms"] [--build DIRECTORY]

`make bench` runs this. Rows with a distance between the nodes need root.
The exit code is 1 if a measurement has failed.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path

from tests.bench.comparing import report
from tests.bench.comparing.measuring import Meter, own_cpu_seconds
from tests.bench.comparing.results import Results
from tests.bench.comparing.rows import DISTANT_ROWS, DYNALITE, ETCD, NEAR_ROWS, ROWS, VALKEY, Row, Stage
from tests.bench.comparing.servers import (
    Server,
    running_cluster,
    running_dynamodb_reference,
    running_etcd,
    running_valkey,
)
from tests.bench.compiled_nodes import BUILD, compile_nodes, nodes_of

PLAIN, SECURED = "the cluster", "the secured cluster"
Start = Callable[[str, Stage, Path], AbstractContextManager[Server]]
"""Starts the server with this name in a directory."""


def starter(executable: list[str], environment: dict[str, str]) -> Start:
    def start(name: str, stage: Stage, directory: Path) -> AbstractContextManager[Server]:
        if name == DYNALITE:
            return running_dynamodb_reference()
        if name == VALKEY:
            return running_valkey(directory)
        if name == ETCD:
            return running_etcd(directory, stage.nodes, stage.round_trip_ms)
        return running_cluster(
            directory,
            secured=name == SECURED,
            lasting=stage.lasting,
            round_trip_ms=stage.round_trip_ms,
            nodes=stage.nodes,
            base=f"127.73.{os.getpid() % 256}.{21 if name == SECURED else 11}",  # several runs may share the machine
            executable=executable,
            environment=environment,
        )

    return start


@contextmanager
def noting_failure(results: Results, what: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        results.failures.append(f"{what}: {type(error).__name__}: {error}")
        print(f"FAILED {results.failures[-1]}", flush=True)


def measure_stage(rows: Sequence[Row], start: Start, results: Results, file: Path) -> None:
    """Each round measures all rows, each one next to its reference."""
    wanted: dict[str, tuple[str, Row]] = {}
    for row in rows:
        wanted[row.name] = SECURED if row.load.secured else PLAIN, row
        if row.reference:
            wanted.setdefault(row.reference_series, (row.reference, row))
    print(f"{time.strftime('%X')} Preparing {len(rows)} rows with {rows[0].nodes} nodes", flush=True)
    with ExitStack() as stack:
        servers: dict[str, Server] = {}
        for name in dict.fromkeys(name for name, _ in wanted.values()):
            with noting_failure(results, f"the start of {name}"):
                # /tmp may be in memory, where a sync costs nothing.
                directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=BUILD)))
                servers[name] = stack.enter_context(start(name, rows[0].stage, directory))
        meters: dict[str, Meter] = {}
        for series, (name, row) in wanted.items():
            if name in servers:
                with noting_failure(results, series):
                    meters[series] = Meter(
                        servers[name],
                        row.load,
                        results.seconds or row.seconds,
                        at_follower=row.at_follower,
                        lasting=row.lasting,
                    )
        for number in range(results.rounds):
            print(
                f"{time.strftime('%X')} Round {number + 1} of {results.rounds}: {len(meters)} measurements", flush=True
            )
            for series, meter in meters.items():
                with noting_failure(results, f"{series}, round {number + 1}"):
                    results.samples.setdefault(series, {})[number] = meter.sample()
                results.save(file)


def cpu_seconds_of_others() -> float:
    """Of all programs but this one and its ended children, and what the hypervisor gave to other machines."""
    user, nice, system, _, _, _, _, steal, *_ = map(int, Path("/proc/stat").read_text().split()[1:11])
    return (user + nice + system + steal) / os.sysconf("SC_CLK_TCK") - own_cpu_seconds()


def measure(rows: Sequence[Row], start: Start, results: Results, file: Path) -> None:
    BUILD.mkdir(parents=True, exist_ok=True)
    began, others = time.monotonic(), cpu_seconds_of_others()
    for stage in dict.fromkeys(row.stage for row in rows):
        measure_stage([row for row in rows if row.stage == stage], start, results, file)
    taken = time.monotonic() - began
    results.others_percent = 100 * (cpu_seconds_of_others() - others) / taken / results.cores
    results.save(file)
    print(f"\nThe run took {taken:.0f} s. Its samples are in {file}.")


def parse_arguments() -> argparse.Namespace:
    names = "\n".join(f"  {row.name}" for row in ROWS)
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"rows:\n{names}", formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, help="duration of each measurement, instead of that of its row")
    parser.add_argument("--short", action="store_true", help="one short round, to see whether everything works")
    parser.add_argument("--only", nargs="+", default=[], metavar="ROW", help="names of rows, or some of their parts")
    parser.add_argument("--build", type=Path, help="take the package elastickv from this directory; compile nothing")
    parser.add_argument("--results", type=Path, default=BUILD / "results.json", help="where the samples are saved")
    arguments = parser.parse_args()
    for choice in arguments.only:
        if not any(row.matches(choice) for row in ROWS):
            parser.error(f"no row is called {choice!r}; --help lists them")
    if arguments.build and not (arguments.build / "elastickv" / "__main__.py").exists():
        parser.error(f"{arguments.build} does not contain the package elastickv")
    if arguments.rounds < 1 or (arguments.seconds is not None and arguments.seconds <= 0):
        parser.error("--rounds and --seconds must be positive")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    version = subprocess.run(
        [*executable, "version"], env={**os.environ, **environment}, capture_output=True, text=True, check=True
    ).stdout
    if ", compiled" not in version:
        print("The modules are not compiled, so the nodes are slower than in the container image.")
    rounds, seconds = (1, 0.1) if arguments.short else (arguments.rounds, arguments.seconds)
    rows = [row for row in ROWS if not arguments.only or any(map(row.matches, arguments.only))]
    results = Results(version, os.cpu_count() or 1, rounds, seconds)
    measure(rows, starter(executable, environment), results, arguments.results)
    print(report.describe_run(results), end="\n\n")
    for table in (
        report.figures(results, [row for row in rows if row in NEAR_ROWS]),
        report.round_trips(results, [row for row in rows if row in DISTANT_ROWS]),
        report.goals(results),
    ):
        if table[1:]:
            print(report.aligned(table), end="\n\n")
    if results.failures:
        print("These measurements failed:", *(failure.partition("\n")[0] for failure in results.failures), sep="\n  ")
        return 1
    if (results.others_percent or 0) > report.BUSY_PERCENT:
        print("The machine was busy, so these results mislead.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
