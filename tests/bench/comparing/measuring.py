"""Measures one load on one server, again and again."""

from __future__ import annotations

import resource
import time
from dataclasses import dataclass

from tests.bench.comparing.loads import Load
from tests.bench.comparing.servers import Server, cpu_seconds


@dataclass(frozen=True, slots=True)
class Sample:
    per_second: float
    median_ms: float | None
    cpu_us: tuple[float, ...]
    """The CPU time of each process of the server per request, in the order of `Target.pids`."""
    client_cores: float
    """How many cores the client kept busy."""


@dataclass(frozen=True, slots=True)
class Cost:
    """Of one run of a client. The times are in seconds."""

    requests: int
    median_ms: float | None
    seconds: float
    client_cpu: float
    server_cpu: tuple[float, ...]

    def beyond(self, start: Cost) -> Sample:
        """Leave out what a run with very few requests costs: the start of the client, and its handshakes."""
        requests, seconds = self.requests - start.requests, self.seconds - start.seconds
        cpu = tuple((mine - its) / requests * 1e6 for mine, its in zip(self.server_cpu, start.server_cpu, strict=True))
        return Sample(requests / seconds, self.median_ms, cpu, (self.client_cpu - start.client_cpu) / seconds)


def own_cpu_seconds() -> float:
    """Of this process, and of its children that have ended."""
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


class Meter:
    def __init__(self, server: Server, load: Load, seconds: float, *, at_follower: bool = False) -> None:
        """Prepare the server, and find out how many requests it answers in about this time."""
        self._server, self._load, self._at_follower = server, load, at_follower
        self._seconds = seconds if load.clients else 2 * seconds  # applications need time to warm up
        server.prepare(load)
        self._start = min((self._run(load.unit) for _ in range(2)), key=lambda cost: cost.seconds)
        self._requests = 8 * load.unit
        self._long_enough(settle=False)
        server.target(load, at_follower).settle()

    def sample(self) -> Sample:
        return self._long_enough(settle=True)

    def _long_enough(self, *, settle: bool) -> Sample:
        least = max(self._seconds / 5, self._start.seconds / 3)
        while (cost := self._run(self._requests, settle=settle)).seconds - self._start.seconds < least:
            self._requests *= 4
        sample = cost.beyond(self._start)
        unit = self._load.unit
        self._requests = unit * max(2, round(sample.per_second * max(self._seconds, 2 * least) / unit))
        return sample

    def _run(self, requests: int, *, settle: bool = False) -> Cost:
        target = self._server.target(self._load, self._at_follower)
        client = self._load.client(target.endpoint)
        before = [cpu_seconds(pid) for pid in target.pids]
        own, began = own_cpu_seconds(), time.perf_counter()
        median_ms = client(requests)
        seconds, own = time.perf_counter() - began, own_cpu_seconds() - own
        if settle:
            target.settle()
        cpu = tuple(cpu_seconds(pid) - earlier for pid, earlier in zip(target.pids, before, strict=True))
        return Cost(requests, median_ms, seconds, own, cpu)
