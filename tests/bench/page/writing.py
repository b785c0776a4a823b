"""Formats figures, and writes them between their marks in the pages."""

from __future__ import annotations

import os
import platform
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import median

from tests.bench.comparing.measuring import Sample
from tests.bench.comparing.report import BUSY_CLIENT_CORES, Table, number, with_range
from tests.bench.comparing.results import cpu, latency, p99, rate
from tests.kit.clusters.local_cluster import REPOSITORY

PAGES = ("docs/performance.md", "README.md")
PLACE = re.compile(r"(?P<begin><!-- make bench-page: (?P<name>[\w-]+) -->\n)(?P<text>.*?)(?=<!-- end -->)", re.DOTALL)
SAMPLE_COLUMNS = ("per second", "median, ms", "p99, ms", "CPU, µs")


def client_mark(samples: Sequence[Sample]) -> str:
    """Return the mark of a rate that the client has limited."""
    return " †" if median(sample.client_cores for sample in samples) >= BUSY_CLIENT_CORES else ""


def sample_cells(samples: Sequence[Sample]) -> list[str]:
    """Return the cells of SAMPLE_COLUMNS for the rounds of one load."""
    cells = [with_range(list(map(rate, samples))) + client_mark(samples)]
    for figure in (latency, p99, cpu):
        values = list(map(figure, samples))
        cells.append("" if None in values else number(median(values)))
    return cells


def markdown(table: Table) -> str:
    lines = [f"| {' | '.join(row)} |".replace("  ", " ") for row in table]
    return "\n".join([lines[0], "|---" * len(table[0]) + "|", *lines[1:]])


def describe_machine(version: str) -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    processor = model[1] if model else platform.machine()
    return f"Measured with {version}, on {os.cpu_count()} cores ({processor}) with {memory:.0f} GiB of memory."


def write_pages(texts: Mapping[str, str], target: Path, *, keep_others: bool = False) -> None:
    """Fill the places in the pages of the repository, and write the pages below `target`. Without `keep_others`, each
    place needs a text."""
    pages = {name: (REPOSITORY / name).read_text(encoding="utf-8") for name in PAGES}
    places = {place["name"] for page in pages.values() for place in PLACE.finditer(page)}
    if unmatched := texts.keys() - places if keep_others else places ^ texts.keys():
        raise ValueError(f"these tables lack either figures or a place in the pages: {', '.join(sorted(unmatched))}")

    def fill(place: re.Match[str]) -> str:
        return f"{place['begin']}\n{texts[place['name']]}\n\n" if place["name"] in texts else place[0]

    for name, page in pages.items():
        filled = PLACE.sub(fill, page)
        (target / name).parent.mkdir(exist_ok=True)
        (target / name).write_text(filled, encoding="utf-8")
