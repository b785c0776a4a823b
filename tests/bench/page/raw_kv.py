"""What RawKV costs: a call beside a bare server, batches beside single calls and etcd, and a scan behind deletions."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from itertools import cycle
from statistics import median

from tests.bench.comparing import grpc_calls, loads
from tests.bench.comparing.connections import GrpcConnection, connect_all, keep_busy
from tests.bench.comparing.grpc_calls import Call
from tests.bench.comparing.loads import CLIENTS, KEYS
from tests.bench.comparing.measuring import Sample, timed_sample
from tests.bench.comparing.report import number, with_range
from tests.bench.comparing.results import cpu, rate
from tests.bench.comparing.servers import Server, running_bare_grpc, running_etcd
from tests.bench.page.parts import Run, Tables
from tests.bench.page.writing import client_mark

SMALL_BATCH, LARGE_BATCH, DELETIONS = 16, 100, 20_000
ROUNDS, READ_SECONDS = 5, 1.5
WRITE_SECONDS = 8
"""Nodes flush at least every five seconds, so the writes include flushes."""
_GRPC = replace(loads.GET, grpc=True)
"""Chooses the port of a server."""


class Variant:
    def __init__(self, server: Server, calls: Iterable[Call], keys_per_call: int = 1, clients: int = CLIENTS) -> None:
        self._server, self._keys_per_call, self._clients = server, keys_per_call, clients
        self._volleys = cycle([[call] for call in calls])
        self.samples: list[Sample] = []
        """One for each round. The rates and the CPU times are for one key."""

    def measure(self, seconds: float) -> None:
        target = self._server.target(_GRPC, False)
        sample = timed_sample(target, self._clients, self._volleys, GrpcConnection.call, seconds, self._keys_per_call)
        self.samples.append(sample)
        target.settle()


def _take_turns(variants: Iterable[Variant], rounds: range, seconds: float) -> None:
    order = list(variants)
    for _ in rounds:
        for variant in order:
            variant.measure(seconds)
        order.reverse()


def _change(server: Server, batch: Callable[[Sequence[bytes]], Call], keys: Sequence[bytes]) -> None:
    target = server.target(_GRPC, False)
    volleys = ([batch(keys[start : start + LARGE_BATCH])] for start in range(0, len(keys), LARGE_BATCH))
    keep_busy(connect_all(target.endpoint, 4), volleys, GrpcConnection.call)
    target.settle()


def _batches(keys: Sequence[bytes], server: Server, batch: Callable[[Sequence[bytes]], Call], size: int) -> Variant:
    return Variant(server, [batch(random.sample(keys, size)) for _ in range(4 * len(keys) // size)], size)


def _queue(cluster: Server, name: bytes, deletions: int) -> Variant:
    """Leave one key behind the deleted keys of a range. One client fetches that key."""
    keys = [b"%b:%012d" % (name, index) for index in range(deletions + 1)]
    _change(cluster, grpc_calls.raw_batch_put, keys)
    _change(cluster, grpc_calls.raw_batch_delete, keys[:-1])
    return Variant(cluster, [grpc_calls.raw_scan_first(name + b":", name + b";")], clients=1)


def row(name: str, ours: Variant, other_name: str, other: Variant, figure: Callable[[Sample], float]) -> list[str]:
    """Each round has its own ratio, because the speed of the machine changes between the rounds."""

    def cell(variant: Variant) -> str:
        unit = "µs" if figure is cpu else "keys/s"
        return f"{number(median(map(figure, variant.samples)))} {unit}{client_mark(variant.samples)}"

    ratios = [figure(one) / figure(another) for one, another in zip(ours.samples, other.samples, strict=True)]
    return [name, cell(ours), other_name, cell(other), with_range(ratios, 3)]


def costs(run: Run) -> Tables:
    keys = [b"key:%012d" % index for index in range(run.count(KEYS))]
    shuffled, batches, deletions = random.sample(keys, len(keys)), partial(_batches, keys), run.count(DELETIONS)
    rounds = range(run.count(ROUNDS))
    with ExitStack() as stack:
        etcd = stack.enter_context(running_etcd(run.new_directory(), 3, 0))
        cluster = stack.enter_context(run.server(lasting=not run.short))
        bare = stack.enter_context(running_bare_grpc(run.build.executable[0], run.build.environment))
        _change(etcd, grpc_calls.etcd_batch_put, keys)
        _change(cluster, grpc_calls.raw_batch_put, keys)
        gets = list(map(grpc_calls.raw_get, shuffled))
        reads = (
            constant := Variant(bare, gets),
            get := Variant(cluster, gets),
            small_get := batches(cluster, grpc_calls.raw_batch_get, SMALL_BATCH),
            large_get := batches(cluster, grpc_calls.raw_batch_get, LARGE_BATCH),
            etcd_get := batches(etcd, grpc_calls.etcd_batch_get, LARGE_BATCH),
            used_queue := _queue(cluster, b"used", deletions),
            new_queue := _queue(cluster, b"new", 0),
        )
        _take_turns(reads, rounds, run.seconds(READ_SECONDS))
        writes = (
            put := Variant(cluster, map(grpc_calls.raw_put, shuffled)),
            small_put := batches(cluster, grpc_calls.raw_batch_put, SMALL_BATCH),
            large_put := batches(cluster, grpc_calls.raw_batch_put, LARGE_BATCH),
            etcd_put := batches(etcd, grpc_calls.etcd_batch_put, LARGE_BATCH),
        )
        _take_turns(writes, rounds, run.seconds(WRITE_SECONDS))
    txn = f"etcd's Txn of {LARGE_BATCH}"
    table = [
        ["call", "result", "beside", "result", "ratio"],
        row("RawGet, CPU", get, "a bare `grpc.aio` server", constant, cpu),
        row(f"RawBatchGet of {SMALL_BATCH}", small_get, "RawGet", get, rate),
        row(f"RawBatchWrite of {SMALL_BATCH}", small_put, "RawPut", put, rate),
        row(f"RawBatchGet of {LARGE_BATCH}", large_get, f"{txn} Ranges", etcd_get, rate),
        row(f"RawBatchWrite of {LARGE_BATCH}", large_put, f"{txn} Puts", etcd_put, rate),
        row(f"RawScanAt after {deletions:,} deletions, CPU", used_queue, "no deletions", new_queue, cpu),
    ]
    return {"grpc": table}
