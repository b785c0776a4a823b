"""Three nodes beside one Valkey, three Valkeys and three members of etcd, with the same client for all."""

from __future__ import annotations

import random
from contextlib import ExitStack
from itertools import cycle
from statistics import median
from typing import NamedTuple

from tests.bench.comparing import distance, loads
from tests.bench.comparing.connections import connect_all, send_batches, writing_or_reading
from tests.bench.comparing.loads import CLIENTS, KEYS
from tests.bench.comparing.measuring import Meter, Sample, timed_sample
from tests.bench.comparing.report import number
from tests.bench.comparing.results import rate
from tests.bench.comparing.servers import Target, running_etcd, running_replicated_valkey, running_valkey
from tests.bench.page.parts import Run, Tables
from tests.bench.page.writing import SAMPLE_COLUMNS, client_mark, sample_cells

ELASTICKV, ETCD = "three nodes of Elastickv", "three members of etcd"
ROUND_TRIP_MS = 40


class Case(NamedTuple):
    name: str
    clients: int
    seconds: float
    writes: bool
    batch: int = 1


CASES = (
    Case("Reads, one client", 1, 1, writes=False),
    Case(f"Reads, {CLIENTS} clients", CLIENTS, 1, writes=False),
    Case("Writes, one client", 1, 1, writes=True),
    Case(f"Writes, {CLIENTS} clients", CLIENTS, 10, writes=True),
    Case(f"Writes, {CLIENTS} clients, 16 at a time", CLIENTS, 10, writes=True, batch=16),
)
"""Nodes flush at least every five seconds, so the long cases include flushes. Writes come last, so that their flushes
do not disturb the reads."""


def _batches(keys: list[bytes], size: int) -> list[list[bytes]]:
    return [keys[start : start + size] for start in range(0, len(keys), size)]


def _sample(target: Target, case: Case, keys: list[bytes], seconds: float) -> Sample:
    batches = cycle(_batches(random.choices(keys, k=4 * len(keys)), case.batch))
    return timed_sample(target, case.clients, batches, writing_or_reading(writes=case.writes), seconds, case.batch)


def rates(run: Run) -> Tables:
    keys = [b"key:%012d" % index for index in range(run.count(KEYS))]
    with ExitStack() as stack:
        servers = {
            ELASTICKV: stack.enter_context(run.server(lasting=True)),
            "one Valkey": stack.enter_context(running_valkey(run.new_directory())),
            "three Valkeys with WAITAOF": stack.enter_context(running_replicated_valkey(run.new_directory())),
            ETCD: stack.enter_context(running_etcd(run.new_directory(), 3, 0)),
        }
        for server in servers.values():
            send_batches(
                connect_all(server.target(loads.SET, False).endpoint, CLIENTS), _batches(keys, 16), writes=True
            )
        samples = {case: {name: [] for name in servers} for case in CASES}
        for _ in run.rounds:
            for name, server in servers.items():
                target = server.target(loads.SET, False)
                target.settle()
                for case in CASES:
                    samples[case][name].append(_sample(target, case, keys, run.seconds(case.seconds)))
                target.settle()
    summary, details = [["per second", *servers]], [["", "server", *SAMPLE_COLUMNS]]
    for case, by_server in samples.items():
        medians = [number(median(map(rate, rounds))) + client_mark(rounds) for rounds in by_server.values()]
        summary.append([case.name, *medians])
        for name, rounds in by_server.items():
            details.append([case.name if name == ELASTICKV else "", name, *sample_cells(rounds)])
    return {"summary": summary, "servers": details}


def round_trips(run: Run) -> Tables:
    table = [[f"median latency, with a round trip of {ROUND_TRIP_MS} ms", "write at the leader", "read at a follower"]]
    for name, running in (
        (ELASTICKV, run.server(round_trip_ms=ROUND_TRIP_MS)),
        (ETCD, running_etcd(run.new_directory(), 3, ROUND_TRIP_MS)),
    ):
        with running as server:
            samples = [
                Meter(server, load(ROUND_TRIP_MS), run.seconds(3), at_follower=at_follower).sample()
                for load, at_follower in ((distance.writes, False), (distance.reads, True))
            ]
        table.append([name, *(f"{sample.median_ms:.0f} ms" for sample in samples)])
    return {"distance": table}
