"""The tables of `make bench`, for the terminal, docs/performance.md and README.md."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from pathlib import Path

from tests.bench.comparing import loads
from tests.bench.comparing.chart import chart
from tests.bench.comparing.results import Results, cpu, latency, rate
from tests.bench.comparing.rows import REDIS, ROWS, VALKEY, Row

PAGE, README, CHART = "docs/performance.md", "README.md", "docs/images/performance.svg"
BEGIN, END = "<!-- results: begin, written by `make bench` -->\n", "<!-- results: end -->\n"
BUSY_PERCENT = 10
"""If other programs use more of the CPU, the results mislead."""
BUSY_CLIENT_CORES = 0.85
"""A client with one thread that is this busy cannot send much more."""

Table = list[list[str]]


def _beside_redis(load: loads.Load, nodes: int) -> tuple[str, str]:
    return Row(load, nodes).series(), Row(load, nodes).series(REDIS)


GOALS = (
    *(
        (f"leader's CPU for a {row.load.name}, times that of {VALKEY}", cpu, row.series(), row.series(VALKEY))
        for row in (Row(loads.BULLMQ), Row(loads.SIDEKIQ))
    ),
    ("SETBIT on 12 MB, rate beside SETBIT on 1 KB", rate, Row(loads.LARGE_BITMAP).name, Row(loads.SMALL_BITMAP).name),
    (
        "leader's CPU for a signed PutItem over TLS, times a plain one",
        *(cpu, Row(loads.SECURED_PUT_ITEM).name, Row(loads.PUT_ITEM).name),
    ),
    (f"1 client, 5 nodes: time of a SET, times that of {REDIS}", latency, *_beside_redis(loads.SINGLE_SET, 5)),
    *(
        (f"50 clients, 3 nodes: {load.name}, rate beside {REDIS}", rate, *_beside_redis(load, 3))
        for load in (loads.SET, loads.GET, loads.PIPELINED_SET, loads.PIPELINED_GET)
    ),
)
"""The figures by which changes of the speed are judged: a text, and the ratio of a figure in two series."""

HEADLINES = (
    ("SET, one client", Row(loads.SINGLE_SET)),
    ("SET, 50 clients", Row(loads.SET)),
    ("GET, 50 clients", Row(loads.GET)),
    ("Jobs of BullMQ", Row(loads.BULLMQ)),
    ("Jobs of Sidekiq", Row(loads.SIDEKIQ)),
)


def number(value: float | None, digits: int = 2) -> str:
    """Round to significant digits, because more of them would be noise."""
    if value is None:
        return ""
    rounded = float(f"{value:.{digits}g}")
    return f"{rounded:,.{max(0, digits - 1 - math.floor(math.log10(abs(rounded) or 1)))}f}"


def describe_run(results: Results) -> str:
    found = re.search(r"Python ([\d.]+)(, compiled)?", results.version)
    assert found is not None, results.version
    rounds = "one round" if results.rounds == 1 else f"medians of {results.rounds} rounds"
    text = f"Python {found[1]} {'with' if found[2] else 'without'} compiled modules, {results.cores} cores, {rounds}"
    if (results.others_percent or 0) > BUSY_PERCENT:
        text += f", while other programs used {results.others_percent:.0f} % of the CPU"
    return text + ":"


def limit(results: Results, row: Row) -> str:
    """Say for which of the two servers the client was the limit."""
    series = {"Elastickv": row.series()} | ({row.reference: row.series(row.reference)} if row.reference else {})
    cores = {name: results.median(lambda sample: sample.client_cores, one) or 0 for name, one in series.items()}
    limited = [name.partition(" ")[0] for name in series if cores[name] >= BUSY_CLIENT_CORES]
    return "both" if len(limited) == 2 else "".join(limited)


def figures(results: Results, rows: Sequence[Row]) -> Table:
    table = [
        [
            *("", "clients", "nodes", "per second", "ms", "CPU µs"),
            *("reference: per second", "ms", "CPU µs", "ratio of rates", "of CPU", "client limits"),
        ]
    ]
    for row in rows:
        ours, theirs = row.series(), row.series(row.reference) if row.reference else ""
        cells = [row.load.name, str(row.load.clients or ""), f"{row.nodes}{', follower' * row.at_follower}"]
        for series in (ours, theirs):
            found = [number(results.median(figure, series), digits) for figure, digits in _DIGITS]
            cells += [found[0] or ("failed" if series else ""), *found[1:]]
        ratios = [number(results.ratio(figure, ours, theirs)) for figure in (rate, cpu)]
        table.append([*cells, *ratios, limit(results, row)])
    return table


_DIGITS = ((rate, 3), (latency, 2), (cpu, 2))


def without_reference(table: Table) -> Table:
    """Leave out the reference's own figures, for which the page has only the ratios."""
    first = table[0].index("reference: per second")
    return [line[:first] + line[first + len(_DIGITS) :] for line in table]


def goals(results: Results) -> Table:
    found = [[text, number(results.ratio(figure, ours, other), 3)] for text, figure, ours, other in GOALS]
    return [line for line in found if line[1]]


def headlines(results: Results) -> Table:
    table = [[f"five nodes beside one {VALKEY} that syncs each write", "rate", "CPU time of the leader"]]
    for text, row in HEADLINES:
        ratios = [number(results.ratio(figure, row.series(), row.series(VALKEY))) for figure in (rate, cpu)]
        note = " (the client is the limit)" if limit(results, row) else ""
        table.append([text, f"{ratios[0]} times{note}", f"{ratios[1]} times"])
    return table


def aligned(table: Table) -> str:
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    lines = ([line[0].ljust(widths[0]), *map(str.rjust, line[1:], widths[1:])] for line in table)
    return "\n".join("  ".join(line).rstrip() for line in lines)


def markdown(table: Table) -> str:
    lines = [f"| {' | '.join(line)} |".replace("-P 16", "`-P 16`").replace("  ", " ") for line in table]
    return "\n".join([lines[0], "|---" * len(table[0]) + "|", *lines[1:]])


def write_pages(results: Results, project: Path) -> None:
    """Write the table, its chart and the ratios of the README."""
    bars = [
        (row.name.replace(", leader", ""), ratio, bool(limit(results, row)))
        for row in ROWS
        if row.reference == VALKEY and (ratio := results.ratio(rate, row.series(), row.series(VALKEY)))
    ]
    (project / CHART).write_text(chart(f"Rate beside {VALKEY} with appendfsync always", bars), encoding="utf-8")
    for name, text in (
        (PAGE, f"{describe_run(results)}\n\n{markdown(without_reference(figures(results, ROWS)))}"),
        (README, markdown(headlines(results))),
    ):
        page = (project / name).read_text(encoding="utf-8")
        changed = f"{page[: page.index(BEGIN)]}{BEGIN}\n{text}\n\n{page[page.index(END) :]}"
        (project / name).write_text(changed, encoding="utf-8")
