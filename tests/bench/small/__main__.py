from __future__ import annotations

import argparse
import shutil
import sys
import tempfile
from functools import partial
from pathlib import Path

from tests.bench import small
from tests.bench.compiled_nodes import BUILD, compile_nodes, nodes_of
from tests.bench.releases.builds import release_of
from tests.bench.small import data, space
from tests.bench.small.requests import Measurements
from tests.formats.released import COMMITS
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.ports import fresh_network

_PARTS = ("space", "rates", "cold", "start", "queue")


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=small.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=_PARTS, default=_PARTS)
    parser.add_argument("--seconds", type=float, default=20, help="of each lasting load")
    parser.add_argument("--build", type=Path, help="take the package elastickv from here, and compile nothing")
    parser.add_argument("--alone", action="store_true", help="leave out the last release")
    return parser.parse_args()


def _cluster(root: Path, source: Path) -> LocalCluster:
    """Return a new node in place of the last one."""
    shutil.rmtree(root, ignore_errors=True)
    executable, environment = nodes_of(source)
    return LocalCluster(root, nodes=1, base=f"{fresh_network()}11", executable=executable, environment=environment)


def _show_space(root: Path, sources: list[Path]) -> None:
    print("| data | bytes each | stored | after churn | Kvrocks | last release |\n|---|---|---|---|---|---|")
    for number, one in enumerate(data.SETS):
        size = sum(map(one.size_bytes, range(one.records))) / one.records
        figures = space.of_elastickv(_cluster(root / "node", sources[0]), one, with_churn=True)
        figures.append(space.of_kvrocks(root / f"kvrocks-{number}", one))
        for source in sources[1:]:
            figures += space.of_elastickv(_cluster(root / "node", source), one, with_churn=False)
        print(f"| {one.name} | {size:,.0f} | {' | '.join(f'{figure:.2f}' for figure in figures)} |")


def main() -> None:
    arguments = _parse_arguments()
    sys.stdout.reconfigure(line_buffering=True)
    if not arguments.build:
        compile_nodes()
    sources = [arguments.build or BUILD]
    if not arguments.alone:
        sources.append(release_of(max(COMMITS), compiled=True).source)
    (REPOSITORY / "build").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=REPOSITORY / "build") as root:
        if "space" in arguments.only:
            _show_space(Path(root), sources)
        print("\n| | working tree | last release |\n|---|---|---|")
        measurements = [Measurements(partial(_cluster, Path(root, "node"), one), arguments.seconds) for one in sources]
        for part in arguments.only:
            results = [dict(getattr(one, part)()) for one in measurements if part != "space"]
            for name in results[0] if results else ():
                print(f"| {name} | {' | '.join(f'{result[name]:,.2f}' for result in results)} |")


if __name__ == "__main__":
    main()
