"""Nodes on limited machines, with writing clients, and what happens to them during some work."""

from __future__ import annotations

import os
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from elastickv.admin.client import AdminError, Report
from elastickv.storage.state.environment import DATA_FILE
from tests.bench.large.cloud import cloud_machine
from tests.bench.large.writers import Write, Writes, writing
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.machines import DiskUse, Machine, drop_from_cache
from tests.kit.large_data import states
from tests.kit.large_data.contents import random_overwrite
from tests.kit.processes import cpu_seconds

_WARM_UP_SECONDS = 4.0
_STATUS_SECONDS = 1.0
_LOOK_SECONDS = 0.1


class Unfinished(Exception):
    """The work has failed, or the benchmark has given up."""


@dataclass(frozen=True)
class Setup:
    """What all rows have in common."""

    root: Path
    executable: list[str]
    environment: dict[str, str]
    nodes: int | None
    in_place: bool
    writes_per_second: float
    patience_seconds: float
    keeps_cache_empty: bool = False
    """Whether the database files are dropped from the page cache all the time, for a state that would fit into it."""

    def cluster(self, directory: Path, nodes: int, flags: Sequence[str] = ()) -> LocalCluster:
        return LocalCluster(
            directory,
            nodes=nodes,
            base=f"127.88.{os.getpid() % 256}.11",
            executable=self.executable,
            environment=self.environment,
            extra_flags=flags,
        )

    @contextmanager
    def tool(self, *arguments: str | Path) -> Iterator[Callable[[], bool]]:
        """Start a subcommand on a machine of its own. The result says whether it has ended."""
        with cloud_machine(self.root) as own, tempfile.TemporaryFile("w+") as output:
            command = [*own.launcher, *self.executable, *arguments]
            environment = os.environ | self.environment | {"TMPDIR": str(self.root)}
            process = subprocess.Popen(command, cwd=self.root, env=environment, stdout=output, stderr=output)

            def has_ended() -> bool:
                if not os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                    return False
                print(f"  {arguments[0]}: {own.disk_use()}, {cpu_seconds(process.pid):.0f} s of CPU")
                if process.wait():
                    output.seek(0)
                    raise Unfinished(f"{arguments[0]} has exit code {process.returncode}: {output.read()[-1000:]}")
                return True

            try:
                yield has_ended
            finally:
                process.terminate()
                process.wait()


@dataclass
class Observed:
    seconds: float = 0.0
    growth: float = 0.0
    """Of the database file that has grown the most, as a share of its size."""
    disk_use: dict[Node, DiskUse] = field(default_factory=dict)


class Scene:
    def __init__(self, setup: Setup, cluster: LocalCluster, machines: dict[Node, Machine], writes: Writes) -> None:
        self.setup, self.cluster = setup, cluster
        self.leader = cluster.wait_for_leader()
        self.reports: dict[Node, Report] = {}
        """The latest status of each node."""
        self._machines, self._writes = machines, writes
        time.sleep(_WARM_UP_SECONDS / 2)
        before = machines[self.leader].disk_use()
        time.sleep(_WARM_UP_SECONDS / 2)
        self.client_bytes_per_second = (machines[self.leader].disk_use() - before).read_bytes / (_WARM_UP_SECONDS / 2)
        """What the leader reads for the writing clients."""

    def run_tool(self, *arguments: str | Path, meanwhile: Callable[[], object] = lambda: None) -> Observed:
        credentials = ["--address", self.leader.address, "--raftDataDir", self.leader.data_dir]
        with self.setup.tool(*arguments, *([] if "--redisAddress" in arguments else credentials)) as has_ended:
            return self.observe(lambda: meanwhile() or has_ended())

    def observe(self, is_done: Callable[[], object]) -> Observed:
        """Wait for the end of some work, and print what it has cost, also if it fails."""
        observed, steps, writes = Observed(), Counter[str](), self._writes
        files = [node.data_dir / "state" / DATA_FILE for node in self.cluster.running]
        sizes = {file: file.stat().st_size for file in files if file.exists() and file.stat().st_size > 1 << 20}
        disks = {node: own.disk_use() for node, own in self._machines.items()}
        cpu = {node.pid: cpu_seconds(node.pid) for node in self.cluster.running}
        term, first_write, first_error = self.leader.status()["term"], len(writes.waits), len(writes.errors)
        began = asked_at = time.monotonic()
        try:
            while not is_done():
                time.sleep(_LOOK_SECONDS)
                now = time.monotonic()
                if now - asked_at >= _STATUS_SECONDS:
                    steps.update(dict.fromkeys(self._ask(), now - asked_at))
                    asked_at = now
                if now - began > self.setup.patience_seconds:
                    raise Unfinished(f"not finished after {now - began:.0f} s")
                if self.setup.keeps_cache_empty:
                    self._empty_cache()
                for file, size in sizes.items():
                    with suppress(FileNotFoundError):  # a snapshot replaces the file
                        observed.growth = max(observed.growth, file.stat().st_size / size - 1)
        finally:
            observed.seconds = time.monotonic() - began
            print(f"  {observed.seconds:.1f} s; a file has grown by {observed.growth:.1%}")
            for node in self.cluster.running:
                observed.disk_use[node] = self._machines[node].disk_use() - disks[node]
                seconds = cpu_seconds(node.pid) - cpu.get(node.pid, 0)
                print(f"  {node.id}: {observed.disk_use[node]}, {seconds:.0f} s of CPU")
            for step, seconds in steps.items():
                print(f"  {step}: {seconds:.0f} s")
            waits, errors = sorted(writes.waits[first_write:]) or [0.0], writes.errors[first_error:]
            elections = max((report["term"] for report in self.reports.values()), default=term) - term
            print(
                f"  clients: {(len(waits) - 1) / observed.seconds:.0f} writes a second, median wait "
                f"{1000 * waits[len(waits) // 2]:.0f} ms, longest {1000 * waits[-1]:.0f} ms, {len(errors)} errors"
                f"{f' ({errors[0]})' if errors else ''}; {max(elections, 0)} elections"
            )
        return observed

    def _empty_cache(self) -> None:
        for node in self.cluster.nodes:
            with suppress(FileNotFoundError):  # a snapshot is renamed
                for file in node.data_dir.rglob(DATA_FILE):
                    drop_from_cache(file, sync=False)

    def _ask(self) -> Iterator[str]:
        """Refresh `reports`, and yield the present steps of long work."""
        for node in self.cluster.nodes:
            if node.process is not None and not node.running:
                raise Unfinished(f"{node.id} has ended with {node.process.poll()}\n{node.log_tail()}")
        for node in self.cluster.running:
            with suppress(AdminError):
                report = self.reports[node] = node.status(timeout=2.0)
                yield from (f"{node.id}, {work['kind']}, {work['step']}" for work in report.get("long_work") or ())


@contextmanager
def scene(
    setup: Setup,
    state: states.State,
    nodes: int,
    *,
    has_newcomer: bool = False,
    has_learner: bool = False,
    compare_interval: str = "0",
    write: Write | None = None,
    rate_factor: float = 1,
) -> Iterator[Scene]:
    """Start a cluster with this state. A newcomer is the last node, and has no data; a learner is the last member."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=setup.root)))
        cluster = setup.cluster(directory, nodes, [f"--storageCompareInterval={compare_interval}"])
        members = cluster.nodes[: nodes - has_newcomer]
        cluster.members = ",".join(f"{node.id}={node.address}" for node in members)
        learners = members[-1:] if has_learner else []
        states.install(state, members, learners, in_place=setup.in_place)
        machines = {node: stack.enter_context(cloud_machine(directory)) for node in cluster.nodes}
        for node, own in machines.items():
            node.launcher = own.launcher
        stack.enter_context(cluster)
        cluster.wait_until(lambda: all(node.ready() for node in members), "all members ready")
        cluster.wait_until(lambda: all(node.status() for node in cluster.nodes), "all nodes answer")
        address, rate = cluster.wait_for_leader().redis_address, rate_factor * setup.writes_per_second
        writes = stack.enter_context(writing(address, write or partial(random_overwrite, state.counts), rate))
        yield Scene(setup, cluster, machines, writes)
