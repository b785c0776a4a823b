"""Runs the parts of the page one after the other, and saves the tables of each."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.bench.comparing.report import BUSY_PERCENT, Table
from tests.bench.comparing.servers import Server, running_cluster
from tests.bench.comparison import cpu_seconds_of_others
from tests.bench.page.builds import Build
from tests.bench.page.writing import markdown
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.ports import fresh_network

ROUNDS = 3
_QUIET_SECONDS, _QUIET_ATTEMPTS = 1, 30

Tables = dict[str, Table]
"""By the name of their place in the pages."""


@dataclass(frozen=True, slots=True)
class Run:
    """Gives a part its nodes, and scales its work down for --short."""

    build: Build
    results: Path
    short: bool

    @property
    def rounds(self) -> range:
        return range(self.count(ROUNDS))

    def count(self, full: int) -> int:
        return max(1, full // 50) if self.short else full

    def seconds(self, full: float) -> float:
        return full / 20 if self.short else full

    def file_of(self, part: str) -> Path:
        return self.results / f"{part}.json"

    @property
    def scratch(self) -> Path:
        """Holds the data of the running part. /tmp may be in memory, where a sync costs nothing."""
        return self.results / "scratch"

    def new_directory(self) -> Path:
        self.scratch.mkdir(exist_ok=True)
        return Path(tempfile.mkdtemp(dir=self.scratch))

    def cluster(self, nodes: int, **options: Any) -> LocalCluster:
        return LocalCluster(self.new_directory(), nodes=nodes, **self._node_options() | options)

    def server(self, nodes: int = 3, **options: Any) -> AbstractContextManager[Server]:
        return running_cluster(self.new_directory(), nodes=nodes, **self._node_options() | options)

    def _node_options(self) -> dict[str, Any]:
        build = self.build
        return {"base": f"{fresh_network()}11", "executable": build.executable, "environment": build.environment}


Part = Callable[[Run], Tables]


def watch_other_programs() -> Callable[[], float]:
    """Return a function that tells which percentage of the CPU other programs have used from now on."""
    began, before = time.monotonic(), cpu_seconds_of_others()
    return lambda: 100 * (cpu_seconds_of_others() - before) / (time.monotonic() - began) / (os.cpu_count() or 1)


def becomes_quiet() -> bool:
    """Wait for an idle machine. The kernel may still be writing the files of the part before."""
    for _ in range(_QUIET_ATTEMPTS):
        others_percent = watch_other_programs()
        time.sleep(_QUIET_SECONDS)
        if others_percent() <= BUSY_PERCENT:
            return True
    return False


def _measure(run: Run, part: Part, file: Path) -> None:
    others_percent = watch_other_programs()
    try:
        tables = part(run)
    finally:
        shutil.rmtree(run.scratch, ignore_errors=True)
    percent = others_percent()
    note = f"\n\nOther programs used {percent:.0f} % of the CPU during this measurement." * (percent > BUSY_PERCENT)
    texts = {name: markdown(table) + note for name, table in tables.items()}
    print(*texts.values(), sep="\n\n")
    unfinished = file.with_suffix(".unfinished")
    unfinished.write_text(json.dumps(texts))
    unfinished.replace(file)


def measure_parts(run: Run, parts: Mapping[str, Part], *, again: bool = False) -> bool:
    """Return whether all parts have succeeded. A failure does not stop the later parts."""
    run.results.mkdir(parents=True, exist_ok=True)
    failed = []
    for name, part in parts.items():
        if run.file_of(name).exists() and not again:
            print(f"--- {name}: measured before")
            continue
        if not run.short and not becomes_quiet():
            print("Other programs keep the machine busy. Stop them, and run this again to continue.")
            return False
        print(f"--- {name}", flush=True)
        began = time.monotonic()
        try:
            _measure(run, part, run.file_of(name))
        except Exception:
            traceback.print_exc()
            failed.append(name)
        print(
            f"--- {name}: {'FAILED' if name in failed else 'done'} after {time.monotonic() - began:.0f} s", flush=True
        )
    if failed:
        print(f"The pages have not changed, because these parts have failed: {', '.join(failed)}")
    return not failed


def saved_tables(run: Run, parts: Iterable[str]) -> dict[str, str]:
    return {name: text for part in parts for name, text in json.loads(run.file_of(part).read_text()).items()}
