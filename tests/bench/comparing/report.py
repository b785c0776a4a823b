"""The tables of `make bench`."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from statistics import median

from tests.bench.comparing import loads
from tests.bench.comparing.results import Results, cpu, latency, p99, rate
from tests.bench.comparing.rows import (
    ETCD,
    LASTING_BULLMQ,
    LASTING_PIPELINED_SET,
    LASTING_SET,
    VALKEY,
    Row,
)

BUSY_PERCENT = 10
"""If other programs use more of the CPU, the results mislead."""
BUSY_CLIENT_CORES = 0.85
"""A client with one thread that is this busy cannot send much more."""

Table = list[list[str]]


GOALS = (
    *(
        (f"{text}, times that of {VALKEY}", figure, row.name, row.reference_series)
        for text, figure, row in (
            ("lasting SET: rate", rate, LASTING_SET),
            ("lasting SET: p99", p99, LASTING_SET),
            ("lasting SET -P 16: rate", rate, LASTING_PIPELINED_SET),
            ("lasting SET -P 16: p99", p99, LASTING_PIPELINED_SET),
            ("leader's CPU for a BullMQ job", cpu, LASTING_BULLMQ),
            ("leader's CPU for a Sidekiq job", cpu, Row(loads.SIDEKIQ)),
        )
    ),
    ("SETBIT on 12 MB, rate beside SETBIT on 1 KB", rate, Row(loads.LARGE_BITMAP).name, Row(loads.SMALL_BITMAP).name),
    (
        "leader's CPU for a signed PutItem over TLS, times a plain one",
        *(cpu, Row(loads.SECURED_PUT_ITEM).name, Row(loads.PUT_ITEM).name),
    ),
)
"""The figures by which changes of the speed are judged: a text, and the ratio of a figure in two series."""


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
    series = {"Elastickv": row.name} | ({row.reference: row.reference_series} if row.reference else {})
    cores = {name: results.median(lambda sample: sample.client_cores, one) or 0 for name, one in series.items()}
    limited = [name.partition(" ")[0] for name in series if cores[name] >= BUSY_CLIENT_CORES]
    return "both" if len(limited) == 2 else "".join(limited)


def figures(results: Results, rows: Sequence[Row]) -> Table:
    table = [
        [
            *("", "clients", "nodes", "seconds", "per second", "ms", "p99", "CPU µs"),
            *("reference: per second", "ms", "p99", "CPU µs", "ratio of rates", "of p99", "of CPU", "client limits"),
        ]
    ]
    for row in rows:
        ours, theirs = row.name, row.reference_series
        cells = [row.load.name, str(row.load.clients or ""), f"{row.nodes}{', follower' * row.at_follower}"]
        cells.append(f"{results.seconds or row.seconds:g}")
        for series in (ours, theirs):
            found = [number(results.median(figure, series), digits) for figure, digits in _DIGITS]
            cells += [found[0] or ("failed" if series else ""), *found[1:]]
        ratios = [number(results.ratio(figure, ours, theirs)) for figure in (rate, p99, cpu)]
        table.append([*cells, *ratios, limit(results, row)])
    return table


_DIGITS = ((rate, 3), (latency, 2), (p99, 2), (cpu, 2))


def round_trips(results: Results, rows: Sequence[Row]) -> Table:
    table = [["", "clients", "at", "round trip, ms", "round trips", "ms", "p99", f"{ETCD}: round trips", "ms", "p99"]]
    for row in rows:
        distance = row.load.round_trip_ms
        cells = [row.load.name, str(row.load.clients), "a follower" if row.at_follower else "the leader", str(distance)]
        for series in (row.name, row.reference_series):
            ms = results.median(latency, series)
            trips = number(ms / distance, 3) if ms else "failed" if series else ""
            cells += [trips, number(ms, 3), number(results.median(p99, series), 3)]
        table.append(cells)
    return table


def with_range(values: Sequence[float], digits: int = 2) -> str:
    """Return the median of the rounds, with the least and the greatest value."""
    if not values:
        return ""
    middle, least, most = (number(value, digits) for value in (median(values), min(values), max(values)))
    return middle if least == most else f"{middle} ({least} to {most})"


def goals(results: Results) -> Table:
    found = [[text, with_range(results.ratios(figure, ours, other), 3)] for text, figure, ours, other in GOALS]
    return [["", "ratio"], *(line for line in found if line[1])]


def aligned(table: Table) -> str:
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    lines = ([line[0].ljust(widths[0]), *map(str.rjust, line[1:], widths[1:])] for line in table)
    return "\n".join("  ".join(line).rstrip() for line in lines)
