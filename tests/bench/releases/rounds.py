"""Sends the requests of the cases to a node, and reads what they have cost it: CPU time or instructions."""

from __future__ import annotations

import random
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from tests.bench.comparing.servers import cpu_seconds
from tests.bench.compiled_nodes import nodes_of
from tests.bench.releases.builds import Build
from tests.bench.releases.cases import PIPELINED_SET, Case, prepare_node
from tests.bench.releases.clients import CLIENTS, Clients
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.tools import program

Row = tuple[str, str]
"""The name of a case, and the state of its keys."""
FLUSH: Row = ("flush", "new keys")

_FLAGS = ("--storageFlushInterval=1m", "--requestTimeout=10m")
_WITH_STEADY_STOPWATCH = """
import gc, itertools, runpy, time
gc.disable()
time.perf_counter_ns = itertools.count(1, 2000).__next__
runpy.run_module("elastickv", run_name="__main__")
"""
"""With its real stopwatch, a node under callgrind would take each command for slow, and end its slices early. A
garbage collection would be charged to whichever request it meets."""


class Subject:
    """A running node of one build."""

    def __init__(self, build: Build, cluster: LocalCluster, counts_instructions: bool) -> None:
        self.build = build
        self._cluster = cluster
        self.node: Node = cluster.nodes[0]
        self._counts_instructions = counts_instructions

    def connect(self, *, is_new: bool = False) -> None:
        self._cluster.wait_until(self.node.ready, f"a node of {self.build.name}", timeout=600, pause=0.3)
        if is_new:
            prepare_node(self.node)
        self._clients = Clients(self.node)
        if self._counts_instructions:
            self._tell_callgrind("instrumentation", "on")
            time.sleep(3)  # some work follows the start

    def stop(self) -> None:
        self._clients.close()
        if self._counts_instructions:
            self._tell_callgrind("instrumentation", "off")
        self.node.stop(timeout=600)  # a killed valgrind would leave its pipes in /tmp

    def _tell_callgrind(self, *words: str) -> str:
        command = [program("vgdb"), f"--pid={self.node.pid}", *words]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=600).stdout

    def _spent(self) -> float:
        """Instructions, or CPU time in µs, of all threads."""
        if not self._counts_instructions:
            return cpu_seconds(self.node.pid) * 1e6
        counts = re.findall(r"^events-\d+: (\d+)", self._tell_callgrind("status", "internal"), re.MULTILINE)
        assert counts, "callgrind has reported no instructions"
        return sum(map(int, counts))

    def _cost(self, work: Callable[[], object]) -> float:
        before = self._spent()
        work()
        return self._spent() - before

    def _last_flush(self) -> int:
        return (self.node.data_dir / "state" / "data.mdb").stat().st_mtime_ns

    def _sending(self, case: Case, keys: Sequence[str]) -> Callable[[], None]:
        return partial(self._clients.send, list(map(case.request, keys)), case.pipeline)

    def _fill(self, case: Case, keys: Sequence[str]) -> None:
        for request in case.fill:
            self._clients.send(list(map(request, keys)), case.pipeline)
        self._sending(case, keys[:CLIENTS])()  # Python optimises code after its first runs

    def round(self, cases: Sequence[Case], key_count: int) -> dict[Row, float]:
        """Return the cost of one request in each row. Requests without a pipeline cost more, so they get fewer keys."""
        costs: dict[Row, float] = {}
        keys = {
            case: [f"{place}:{number:012}" for number in range(key_count // (1 if case.pipeline > 1 else 8))]
            for place, case in enumerate(cases)
        }

        def measure(case: Case, state: str) -> None:
            random.Random(state).shuffle(keys[case])
            costs[case.name, state] = self._cost(self._sending(case, keys[case])) / len(keys[case])

        for case in cases:
            last_flush = None
            while last_flush != (last_flush := self._last_flush()):  # again if the node's timer has flushed meanwhile
                self._fill(case, keys[case])
                measure(case, "in memory")
        if self.build.has_save:
            save = partial(self._clients.send, [b"SAVE\r\n"], 1)
            save()
            self._sending(PIPELINED_SET, [f"{random.getrandbits(64):016x}" for _ in range(key_count)])()
            costs[FLUSH] = self._cost(save) / key_count
        else:
            self.stop()
            self.node.start()
            self.connect()
            for case in cases:
                self._fill(case, [f"other:{key}" for key in keys[case][:CLIENTS]])
        for case in cases:
            measure(case, "flushed")
            if case.reads:
                measure(case, "read again")
        return costs


@contextmanager
def running(build: Build, address: str, *, counts_instructions: bool) -> Iterator[Subject]:
    executable, environment = nodes_of(build.source)
    with tempfile.TemporaryDirectory() as root:
        if counts_instructions:
            options = ["--tool=callgrind", "--instr-atstart=no", "--vgdb=yes", f"--callgrind-out-file={root}/counts"]
            # The work of timers is left out, because there is the more of it, the busier the machine is.
            options += ["--toggle-collect=uv__run_timers", "--collect-atstart=yes"]
            executable = [program("valgrind"), *options, executable[0], "-P", "-c", _WITH_STEADY_STOPWATCH]
        environment["PYTHONHASHSEED"] = "1"
        flags = [*_FLAGS, "--storageMapBytes=4gb"]  # valgrind has no address space for the default
        cluster = LocalCluster(
            Path(root), nodes=1, base=address, extra_flags=flags, executable=executable, environment=environment
        )
        with cluster:
            subject = Subject(build, cluster, counts_instructions)
            subject.connect(is_new=True)
            yield subject
            subject.stop()
