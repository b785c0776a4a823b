"""The load of the nodes and of their machines, for `elastickv top`, `elastickv doctor` and the console.

`elastickv/console/figures.py` describes these figures.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, Final

from elastickv.admin.client import AdminClient, AdminError, Report
from elastickv.admin.cluster import own_answers
from elastickv.observability.durations import BUCKETS, quantile
from elastickv.pb import console_pb2 as pb

SECONDS: Final = 11
"""The figures are about the last ten seconds: there is a sample every two seconds, and the first one is the start."""
LOADS: Final = {
    "redis reads": "Redis reads",
    "redis writes": "Redis writes",
    "dynamodb reads": "DynamoDB reads",
    "dynamodb writes": "DynamoDB writes",
    "grpc reads": "gRPC reads",
    "grpc writes": "gRPC writes",
}
"""The title of each kind of request, in the order of the console (`APIS` in console/static/history.js)."""

Figures = Mapping[str, Any]


def ask_load(
    reports: Sequence[Report],
    timeout: float,
    secret: str,
    *,
    slow_log: bool = False,
    hot_keys: bool = False,
    clients: str | None = None,
) -> tuple[dict[str, Figures], dict[str, str]]:
    """Ask the nodes that have answered for their figures. Return these, and the errors, by the ID of the node.

    With `clients`, they list the clients that match this text.
    """
    request = pb.ObserveRequest(seconds=SECONDS, slow_log=slow_log, hot_keys=hot_keys, events=True, clients=clients)
    figures: dict[str, Figures] = {}
    errors: dict[str, str] = {}

    def ask(report: Report) -> None:
        try:
            with AdminClient(report["address"], timeout, secret) as client:
                figures[report["id"]] = json.loads(client.call(request, pb.ObserveResponse).figures)
        except AdminError as error:
            errors[report["id"]] = str(error)

    answers = own_answers(reports)
    with ThreadPoolExecutor(max(len(answers), 1)) as pool:
        list(pool.map(ask, answers))
    return dict(sorted(figures.items())), errors


def busy(node: Figures) -> float:
    """Return how much of a processor core the node uses, such as 0.5."""
    samples = [sample for sample in node["samples"] if sample[0] > node["samples"][-1][0] - 1000 * SECONDS]
    return sum(sample[4] for sample in samples[1:]) / _seconds(samples) if len(samples) > 1 else 0.0


def _seconds(samples: Sequence[Any]) -> float:
    return float(samples[-1][0] - samples[0][0]) / 1000


@dataclass(slots=True)
class Requests:
    """The requests of one kind, such as "redis reads", to all nodes."""

    per_second: float
    buckets: list[int]
    """The histogram of the durations, as in `Durations`."""

    def quantile(self, fraction: float) -> float:
        return quantile(self.buckets, fraction)


def requests(nodes: Iterable[Figures]) -> dict[str, Requests]:
    """Add up the requests by their title. A kind that only a later release knows comes last, with its plain name."""
    found: dict[str, Requests] = {}
    for node in nodes:
        samples = node["samples"]
        for *_, loads in samples[1:]:
            for name, durations in loads.items():
                total = found.setdefault(name, Requests(0.0, [0] * BUCKETS))
                total.per_second += sum(durations.values()) / _seconds(samples)
                for bits, count in durations.items():
                    total.buckets[int(bits)] += count
    known = {title: found.pop(name) for name, title in LOADS.items() if name in found}
    return known | found
