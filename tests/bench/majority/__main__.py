from __future__ import annotations

import argparse
import sys
import tempfile
from math import inf
from pathlib import Path

from tests.bench import majority
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.bench.large.scene import Setup
from tests.bench.majority.rows import Measurements
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.large_data import states
from tests.kit.large_data.contents import Counts

_COUNTS = Counts(lasting_values=950_000, documents=250_000, partitions=25_000, long_entries=750_000, other_keys=530_000)
"""Each of the five things that are deleted takes 1 GB of the file, and the lasting values take 3 GB."""
_ROWS = ("deletions", "slow-writes", "slow-reads")


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=majority.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="*", choices=_ROWS, default=_ROWS)
    parser.add_argument("--memory", nargs="+", type=int, default=(384, 1024), metavar="MB", help="of each node")
    parser.add_argument("--minutes", type=float, default=2, help="for which each row is observed")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the amount of data")
    parser.add_argument("--keep", type=Path, help="keep the data in this directory, and use them again if they exist")
    parser.add_argument(
        "--build", type=Path, help="take the package elastickv from this directory, and compile nothing"
    )
    return parser.parse_args()


def main() -> None:
    arguments = _parse_arguments()
    sys.stdout.reconfigure(line_buffering=True)
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    parent = (arguments.keep or REPOSITORY / "build").resolve()
    parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=parent) as root:
        setup = Setup(Path(root), executable, environment, None, False, inf, inf)
        kept = (parent if arguments.keep else setup.root) / f"scale-{arguments.scale:g}"
        state = states.kept_state(kept, _COUNTS.times(arguments.scale), setup.cluster(setup.root / "loading", 1))
        print(state, "| memory | | result |", "|---|---|---|", sep="\n")
        for megabytes in arguments.memory:
            measurements = Measurements(setup, state, megabytes << 20, 60 * arguments.minutes)
            for name in arguments.only:
                for what, result in getattr(measurements, name.replace("-", "_"))():
                    print(f"| {megabytes} MB | {what} | {result} |")


if __name__ == "__main__":
    main()
