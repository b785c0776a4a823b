from __future__ import annotations

import argparse
import sys
import tempfile
from functools import partial
from pathlib import Path

from tests.bench import upkeep
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.bench.upkeep import eviction, full_disks, indexes, rewriting, throttling
from tests.bench.upkeep.setup import Measurement, Setup
from tests.kit.clusters.local_cluster import REPOSITORY, ClusterError

_MEASUREMENTS: dict[str, Measurement] = {
    "rewriting": partial(rewriting.measure, policy="noeviction", room=0.04),
    "rewriting-cache": partial(rewriting.measure, policy="allkeys-lru", room=0.04),
    "rewriting-with-room": partial(rewriting.measure, policy="noeviction", room=3),
    "dropping": throttling.beside_dropping,
    "expiry": throttling.beside_expiry,
    "expired-fields": full_disks.expired_fields,
    "grpc-history": full_disks.deleted_grpc_keys,
    "eviction": partial(eviction.large_values, kinds=eviction.BASIC_KINDS),
    "eviction-further-types": partial(eviction.large_values, kinds=eviction.FURTHER_KINDS),
    "eviction-indexed": eviction.indexed_values,
    "renewed-ttl": indexes.renewed_ttl,
    "index-creation": indexes.index_creation,
    "eviction-rate": eviction.medium_values,
}


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=upkeep.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=_MEASUREMENTS, default=_MEASUREMENTS, help="default: all")
    parser.add_argument(
        "--build", type=Path, help="take the package elastickv from this directory, and compile nothing"
    )
    return parser.parse_args()


def _run(names: list[str], setup: Setup) -> int:
    table, failures = ["| | result |", "|---|---|"], 0
    for name in names:
        print(f"{name}:")
        try:
            for what, result in _MEASUREMENTS[name](setup):
                table.append(f"| {what} | {result} |")
                print(table[-1])
        except ClusterError as error:
            print(f"  {error}")
            table.append(f"| {name} | {str(error).splitlines()[0]} |")
            failures += 1
    print("", *table, sep="\n")
    return int(failures > 0)


def main() -> int:
    arguments = _parse_arguments()
    sys.stdout.reconfigure(line_buffering=True)
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    parent = REPOSITORY / "build"
    parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=parent) as root:
        return _run(list(arguments.only), Setup(Path(root), executable, environment))


if __name__ == "__main__":
    sys.exit(main())
