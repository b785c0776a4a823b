"""Measures one load on one server, again and again."""

from __future__ import annotations

import resource
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from tests.bench.comparing.connections import Send, connect_all, keep_busy
from tests.bench.comparing.loads import Latency, Load
from tests.bench.comparing.servers import Server, Target, cpu_seconds


@dataclass(frozen=True, slots=True)
class Sample:
    per_second: float
    median_ms: float | None
    p99_ms: float | None
    cpu_us: tuple[float, ...]
    """The CPU time of each process of the server per request, in the order of `Target.pids`."""
    client_cores: float
    """How many cores the client kept busy."""


@dataclass(frozen=True, slots=True)
class Cost:
    """Of runs of a client that follow each other. The times are in seconds."""

    requests: int
    latency: Latency
    """Of the longest run."""
    seconds: float
    client_cpu: float
    server_cpu: tuple[float, ...]
    runs: int = 1

    def beyond(self, start: Cost) -> Sample:
        """Leave out what a run with very few requests costs: the start of the client, and its handshakes."""
        runs = self.runs
        requests, seconds = self.requests - runs * start.requests, self.seconds - runs * start.seconds
        pairs = zip(self.server_cpu, start.server_cpu, strict=True)
        cpu = tuple((mine - runs * its) / requests * 1e6 for mine, its in pairs)
        return Sample(requests / seconds, *self.latency, cpu, (self.client_cpu - runs * start.client_cpu) / seconds)


def own_cpu_seconds() -> float:
    """Of this process, and of its children that have ended."""
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


def timed_sample(
    target: Target, clients: int, batches: Iterator[Sequence[Any]], send: Send, seconds: float, batch_size: int
) -> Sample:
    """Send batches for this time. Each batch counts as `batch_size` requests."""
    connections = connect_all(target.endpoint, clients)
    server_before, client_before, began = cpu_seconds(target.pids[0]), time.process_time(), time.perf_counter()

    def until_the_end() -> Iterator[Sequence[Any]]:
        yield next(batches)
        while time.perf_counter() < began + seconds:
            yield next(batches)

    latencies = keep_busy(connections, until_the_end(), send)
    taken, requests = time.perf_counter() - began, len(latencies) * batch_size
    client_cores = (time.process_time() - client_before) / taken
    cpu_us = (cpu_seconds(target.pids[0]) - server_before) / requests * 1e6
    return Sample(requests / taken, *Latency.of(latencies), (cpu_us,), client_cores)


class Meter:
    def __init__(
        self, server: Server, load: Load, seconds: float, *, at_follower: bool = False, lasting: bool = False
    ) -> None:
        """Prepare the server, and find out how many requests it answers in about this time. With `lasting`, no sample
        takes less."""
        self._server, self._load, self._at_follower = server, load, at_follower
        self._seconds, self._at_least = seconds, seconds * lasting
        server.prepare(load)
        self._start = min((self._run(load.unit) for _ in range(2)), key=lambda cost: cost.seconds)
        self._shortest = max(min(seconds / 5, 1), self._start.seconds / 3)
        """A shorter run says too little beside the start of the client."""
        self._requests = (3 if load.round_trip_ms else 8) * load.unit
        self._long_enough(counts=False)
        server.target(load, at_follower).settle()

    def sample(self) -> Sample:
        return self._long_enough(counts=True)

    def _long_enough(self, *, counts: bool) -> Sample:
        while (cost := self._run(self._requests, counts=counts)).seconds - self._start.seconds < self._shortest:
            self._requests *= 4
        sample = cost.beyond(self._start)
        self._requests = self._requests_for(sample.per_second, max(self._seconds, 1.05 * self._at_least))
        return sample

    def _requests_for(self, per_second: float, seconds: float) -> int:
        unit = self._load.unit
        return unit * max(2, round(per_second * max(seconds, 2 * self._shortest) / unit))

    def _run(self, requests: int, *, counts: bool = False) -> Cost:
        target = self._server.target(self._load, self._at_follower)
        client = self._load.client(target.endpoint)
        before = [cpu_seconds(pid) for pid in target.pids]
        own, began = own_cpu_seconds(), time.perf_counter()
        runs = [(requests, client(requests))]
        seconds = time.perf_counter() - began
        while counts and self._at_least and (missing := self._at_least + len(runs) * self._start.seconds - seconds) > 0:
            more = self._requests_for(requests / seconds, 1.1 * missing)
            runs.append((more, client(more)))
            requests, seconds = requests + more, time.perf_counter() - began
        own = own_cpu_seconds() - own
        if counts:
            target.settle()
        cpu = tuple(cpu_seconds(pid) - earlier for pid, earlier in zip(target.pids, before, strict=True))
        latency = max(runs, key=lambda run: run[0])[1] or Latency()
        return Cost(requests, latency, seconds, own, cpu, len(runs))
