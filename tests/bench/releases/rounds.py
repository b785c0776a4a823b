"""Sends the requests of the cases to a node, and reads what they have cost it: CPU time or instructions."""

from __future__ import annotations

import os
import random
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from pathlib import Path

from tests.bench.compiled_nodes import nodes_of
from tests.bench.growth.servers import cpu_seconds_at_rest
from tests.bench.releases.builds import Build
from tests.bench.releases.cases import PIPELINED_SET, Case, prepare_node
from tests.bench.releases.clients import CLIENTS, Clients
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.tools import program

Row = tuple[str, str]
"""The name of a case, and the state of its keys."""
FLUSH: Row = ("flush", "new keys")

_FLAGS = ("--storageFlushInterval=1m", "--requestTimeout=10m", "--dynamoIdleTimeout=0")
"""Under callgrind, the connections of DynamoDB wait for minutes while the other cases run."""
_STEADY_NODE = """
import asyncio, gc, importlib, itertools, os, pathlib, runpy, time
import elastickv

def module(package, name):  # its place differs between the releases, and the oldest lack it
    root = pathlib.Path(elastickv.__file__).parents[1]
    for file in root.glob(f"elastickv/{package}/**/{name}.py"):
        return importlib.import_module(".".join(file.relative_to(root).with_suffix("").parts))

def sleep(seconds, *result, usual=asyncio.sleep):
    is_periodic = seconds >= 2 or (seconds >= 0.1 and os.path.exists(os.environ["COUNTING_FILE"]))
    return usual(3600 if is_periodic else seconds, *result)

asyncio.sleep = sleep
if scheduling := module("kv", "scheduler"):  # since 0.5.0, background work pauses with timers
    Scheduler = scheduling.Scheduler
    async def step(scheduler, chore, usual=Scheduler._step):
        if hasattr(scheduler._store, "outages"):  # since 0.6.0, writes wait after a pause
            scheduler._store.outages._limit_seconds = 3600.0
        seconds = await usual(scheduler, chore)
        return 3600 if seconds >= 2 or (seconds >= 0.1 and os.path.exists(os.environ["COUNTING_FILE"])) else seconds
    Scheduler._step = step
if page_cache := module("storage", "page_cache"):  # since 0.6.0, a node looks for cold records
    page_cache.page_faults = int
    page_cache.CachedFile.has = lambda file, offset, size: True
gc.disable()
time.perf_counter_ns = itertools.count(1, 2000).__next__
runpy.run_module("elastickv", run_name="__main__")
"""
"""With its real stopwatch, a node under callgrind would take each command for slow, and end its slices early. A
garbage collection would be charged to whichever request it meets, and so would periodic tasks, whose sleeps last
an hour. The start and the stop need short sleeps, so these are stretched only while the file COUNTING_FILE exists.
One page that the kernel drops would make the node treat its state as cold, for ten seconds of the slowed stopwatch.
And each slow turn of the event loop would count as an outage."""
_COUNTING_FILE = "counting"
_EARLY_CASES = 5


class Subject:
    """A running node of one build."""

    def __init__(self, build: Build, cluster: LocalCluster, counts_instructions: bool) -> None:
        self.build = build
        self._cluster = cluster
        self.node: Node = cluster.nodes[0]
        self._counts_instructions = counts_instructions
        self._new_keys = random.Random(0)

    def connect(self, *, is_new: bool = False) -> None:
        self._cluster.wait_until(self.node.ready, f"a node of {self.build.name}", timeout=600, pause=0.3)
        if is_new:
            prepare_node(self.node)
        self._clients = Clients(self.node, self._paused if self._counts_instructions else nullcontext)
        if self._counts_instructions:
            (self._cluster.root / _COUNTING_FILE).touch()
            self._tell_callgrind("instrumentation", "on")
            time.sleep(3)  # some work follows the start

    @contextmanager
    def _paused(self) -> Iterator[None]:
        """The node finds the requests of all clients at once. Else chance would decide how many share a batch."""
        self.node.pause()
        os.waitid(os.P_PID, self.node.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        try:
            yield
        finally:
            self.node.resume()

    def stop(self) -> None:
        self._clients.close()
        if self._counts_instructions:
            self._tell_callgrind("instrumentation", "off")
            (self._cluster.root / _COUNTING_FILE).unlink()
        self.node.stop(timeout=600)  # a killed valgrind would leave its pipes in /tmp

    def _tell_callgrind(self, *words: str) -> str:
        command = [program("vgdb"), f"--pid={self.node.pid}", *words]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=600).stdout

    def _spent(self) -> float:
        """Instructions, or CPU time in µs, of all threads."""
        if not self._counts_instructions:
            return cpu_seconds_at_rest(self.node.pid) * 1e6
        counts = re.findall(r"^events-\d+: (\d+)", self._tell_callgrind("status", "internal"), re.MULTILINE)
        assert counts, "callgrind has reported no instructions"
        return sum(map(int, counts))

    def cost(self, work: Callable[[], object]) -> float:
        before = self._spent()
        work()
        return self._spent() - before

    def _last_flush(self) -> int:
        return (self.node.data_dir / "state" / "data.mdb").stat().st_mtime_ns

    def _sending(self, case: Case, keys: Sequence[str]) -> Callable[[], None]:
        return partial(self._clients.send, list(map(case.request, keys)), case.pipeline)

    def _save(self) -> None:
        self._clients.send([b"SAVE\r\n"], 1)

    def _connected_for(self, case: Case) -> AbstractContextManager[None]:
        return self._clients.connected_to_grpc() if case.grpc else nullcontext()

    def _fill(self, case: Case, keys: Sequence[str]) -> None:
        for request in case.fill:
            self._clients.send(list(map(request, keys)), case.pipeline)
        self._sending(case, keys[:CLIENTS])()  # Python optimises code after its first runs

    def round(self, cases: Sequence[Case], key_count: int) -> dict[Row, float]:
        """Return the cost of one request in each row. Requests without a pipeline cost more, so they get fewer keys."""
        costs: dict[Row, float] = {}
        if not self.build.has_batches:
            cases = [case.without_batches() for case in cases]
        keys = {
            case: [f"{place}:{number:012}" for number in range(key_count // (1 if case.pipeline > 1 else 8))]
            for place, case in enumerate(cases)
        }

        def measure(case: Case, state: str) -> None:
            random.Random(state).shuffle(keys[case])
            costs[case.name, state] = self.cost(self._sending(case, keys[case])) / len(keys[case])

        def cost_in_memory(case: Case) -> float:
            last_flush = None
            while last_flush != (last_flush := self._last_flush()):  # again if the node's timer has flushed meanwhile
                self._fill(case, keys[case])
                measure(case, "in memory")
            return costs[case.name, "in memory"]

        for case in cases:  # the first counts after the start of a node vary by up to a million instructions
            attempts = 2 if self._counts_instructions and case in cases[:_EARLY_CASES] else 1
            with self._connected_for(case):
                costs[case.name, "in memory"] = min(cost_in_memory(case) for _ in range(attempts))
        if self.build.has_save:
            self._save()
            self._sending(PIPELINED_SET, [f"{self._new_keys.getrandbits(64):016x}" for _ in range(key_count)])()
            costs[FLUSH] = self.cost(self._save) / key_count
        else:
            self.stop()
            self.node.start()
            self.connect()
            for case in cases:
                with self._connected_for(case):
                    self._fill(case, [f"other:{key}" for key in keys[case][:CLIENTS]])
        for case in cases:
            if case.grpc and self.build.has_save:
                self._save()  # these late and slow cases would else meet the flush of the node's timer
            with self._connected_for(case):
                measure(case, "flushed")
                if case.reads:
                    measure(case, "read again")
        return costs


@contextmanager
def running(build: Build, address: str, *extra_flags: str, counts_instructions: bool) -> Iterator[Subject]:
    executable, environment = nodes_of(build.source)
    with tempfile.TemporaryDirectory() as root:
        if counts_instructions:
            # Python writes its bytecode now, because that would take long under valgrind.
            subprocess.run(
                [executable[0], "-P", "-c", "import elastickv.app"], env=os.environ | environment, check=True
            )
            options = ["--tool=callgrind", "--instr-atstart=no", "--vgdb=yes", f"--callgrind-out-file={root}/counts"]
            # The work of timers is left out, because there is the more of it, the busier the machine is.
            options += ["--toggle-collect=uv__run_timers", "--collect-atstart=yes"]
            executable = [program("valgrind"), *options, executable[0], "-P", "-c", _STEADY_NODE]
            environment["COUNTING_FILE"] = f"{root}/{_COUNTING_FILE}"
            if build.has_watchdog:  # under callgrind, one turn of the event loop can take ten seconds
                extra_flags = (*extra_flags, "--watchdogTimeout=0")
        environment["PYTHONHASHSEED"] = "1"
        flags = [*_FLAGS, *extra_flags, "--storageMapBytes=4gb"]  # valgrind has no address space for the default
        cluster = LocalCluster(
            Path(root), nodes=1, base=address, extra_flags=flags, executable=executable, environment=environment
        )
        with cluster:
            subject = Subject(build, cluster, counts_instructions)
            subject.connect(is_new=True)
            try:
                yield subject
            except ConnectionError as error:
                error.add_note(subject.node.log_tail())
                raise
            subject.stop()
