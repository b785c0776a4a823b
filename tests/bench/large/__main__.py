from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from tests.bench import large
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.bench.large.rows import Measurements, Rows
from tests.bench.large.scene import Setup, Unfinished
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.large_data import states
from tests.kit.large_data.contents import Counts

_COUNTS = Counts(
    lasting_values=1_150_000,
    expiring_values=125_000,
    small_keys=2_200_000,
    small_hashes=15_000,
    large_hashes=30,
    documents=15_000,
)
"""A file of 5 GB."""
_USUAL = ("sequential", "join", "resume", "absence", "comparison", "backup", "verify", "scaling")
_FURTHER = ("restore", "export", "digest", "defrag")


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=large.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)

    parser.add_argument(
        "--only", nargs="+", choices=(*_USUAL, *_FURTHER), default=_USUAL, help=f"default: {' '.join(_USUAL)}"
    )
    parser.add_argument("--scale", type=float, default=1, help="multiplies the amount of data")
    parser.add_argument("--pad-to", type=float, metavar="GB", help="add values of 4 to 12 KB up to this size")
    parser.add_argument("--keep", type=Path, help="keep the data in this directory, and use them again if they exist")
    parser.add_argument(
        "--build", type=Path, help="take the package elastickv from this directory, and compile nothing"
    )
    parser.add_argument("--nodes", type=int, help="including a new member; by default as few as each row needs")
    parser.add_argument(
        "--in-place", action="store_true", help="the first node uses the kept file itself, and changes it"
    )
    parser.add_argument(
        "--writes", type=float, default=500, help="a second; during an absence, twice as many small ones"
    )
    parser.add_argument("--minutes", type=float, default=10, help="of the absence")
    parser.add_argument("--patience", type=float, default=180, metavar="MINUTES", help="after which a row is given up")
    return parser.parse_args()


def _run(arguments: argparse.Namespace, setup: Setup, kept: Path) -> int:
    def measurements(scale: float, setup: Setup) -> Measurements:
        cluster = setup.cluster(setup.root / f"loading-{scale:g}", 1)
        state = states.kept_state(kept / f"scale-{scale:g}", _COUNTS.times(scale), cluster)
        if arguments.pad_to:
            state = states.padded_state(kept / f"padded-{arguments.pad_to:g}", state, round(arguments.pad_to * 1e9))
        print(state)
        return Measurements(setup, state)

    full = measurements(arguments.scale, setup)
    special: dict[str, Callable[[], Rows]] = {
        "absence": lambda: full.absence(arguments.minutes),
        "scaling": lambda: full.scaling(measurements(arguments.scale / 10, replace(setup, keeps_cache_empty=True))),
    }
    table, failures = ["| | result |", "|---|---|"], 0
    for name in arguments.only:
        print(f"{name}:")
        try:
            for what, result in (special.get(name) or getattr(full, name))():
                table.append(f"| {what} | {result} |")
                print(table[-1])
        except Unfinished as error:
            print(f"  {error}")
            table.append(f"| {name} | {str(error).splitlines()[0]} |")
            failures += 1
    print("", *table, sep="\n")
    return int(failures > 0)


def main() -> int:
    arguments = _parse_arguments()
    sys.stdout.reconfigure(line_buffering=True)
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    with ExitStack() as stack:
        parent = (arguments.keep or REPOSITORY / "build").resolve()
        parent.mkdir(parents=True, exist_ok=True)
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        setup = Setup(
            root,
            executable,
            environment,
            arguments.nodes,
            arguments.in_place,
            arguments.writes,
            60 * arguments.patience,
        )
        return _run(arguments, setup, parent if arguments.keep else root)


if __name__ == "__main__":
    sys.exit(main())
