"""Runs one seed: some seconds with faults, and then a check that the cluster recovers."""

from __future__ import annotations

import gc
import shutil
import tempfile
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from pathlib import Path
from random import Random
from unittest.mock import patch

from elastickv.drill.checker import Report, Verdict, check
from elastickv.drill.history import Outcome, Recorder
from elastickv.marks import REACHED
from elastickv.raft.types import Entry, EntryKind, HardState, Message, NodeId
from elastickv.redis_api.scripting.interrupts import Interrupts
from tests.kit.fakes.in_memory_transport import Faults
from tests.kit.sim.client import Client
from tests.kit.sim.faults import FaultSchedule
from tests.kit.sim.front_end import RedisClient
from tests.kit.sim.invariants import Invariants
from tests.kit.sim.loop import NodeClock, NodeLoop, World
from tests.kit.sim.network import SimNetwork
from tests.kit.sim.node import SimNode
from tests.kit.sim.page_cache import SlowDisk
from tests.kit.sim.probes import ask_early, renew_at_the_last_moment
from tests.kit.sim.profile import PACE_ERROR, Profile, draw
from tests.kit.sim.stream_faults import StreamFaults
from tests.kit.sim.streams import Streams
from tests.kit.sim.threads import SimThreads, slow_disk
from tests.kit.sim.thresholds import ENTRY_BYTES, draw_thresholds
from tests.kit.sim.time_corrections import TimeCorrections
from tests.kit.sim.upgrades import Upgrades
from tests.kit.sim.violation import Violation, logged_errors
from tests.kit.sim.zones import Zones
from tests.kit.thresholds import thresholds

RECOVERY_SECONDS = 60.0
"""Virtual seconds within which the cluster must be healthy again after the last fault."""
CHECK_SECONDS = 30.0
"""Time limit of the linearizability checker in real seconds. It usually needs a few milliseconds."""
NOTES = 400
MEMORY = Path("/dev/shm")
"""A file system in memory on Linux. On other systems, the simulated disks are ordinary files, which is slower."""


@dataclass(frozen=True, slots=True)
class Result:
    seed: int
    steps: int
    virtual_seconds: float
    operations: int
    acknowledged: int
    lease_reads: int
    snapshots: int
    """Number of snapshots that were installed."""
    flushes: int
    entries: int
    terms: int
    configurations: int
    digest: int
    """A hash of all results of the clients. The same seed results in the same digest."""
    decided: bool
    """Whether the check of the history ended in time. With many unknown outcomes, it can take exponentially long."""
    counts: dict[str, int] = field(default_factory=dict)
    """How often the events happened that a kind of run is meant to cause."""
    marks: tuple[str, ...] = field(default=(), compare=False, repr=False)
    """Those that were reached."""
    commands: tuple[str, ...] = ()
    """The Redis commands whose replies were compared with those of a real server, and were no errors."""


@contextmanager
def without_collections() -> Iterator[None]:
    """Nearly all objects live until the end of a run. It is cheapest to collect them once, when they are garbage."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.collect(1)
            gc.enable()


class Cluster:
    judges_readiness = False
    """Where nothing asks for it, its timer would only cost time."""
    compare_seconds = 86400.0
    script_bytes: int | None = None
    """--redisScriptMemory, if scripts are to reach it."""

    def __init__(
        self,
        seed: int,
        *,
        voters: int = 3,
        seconds: float = 12.0,
        node: type[SimNode] = SimNode,
        profile: Profile | None = None,
        upgrades: bool = False,
        zones: Zones | None = None,
    ) -> None:
        """Tests that inject bugs pass another class as `node`."""
        self.seed = seed
        self.rng = Random(f"{seed}/{voters}")
        buffer_bytes = (0, 1500, 0, 4000, 0)[seed % 5]
        more = {"upgrades": upgrades, "buffer_bytes": buffer_bytes, "time_corrections": seed % 7 == 6 and not upgrades}
        self.profile = profile or replace(draw(self.rng, voters, seconds), **more)
        self.thresholds = draw_thresholds(seed)
        self.entry_bytes = Random(f"entries/{seed}").choice(ENTRY_BYTES)
        self.slow_disk: SlowDisk | None = None
        """None if the whole state is in the page cache."""
        self._node_class = node
        self.connects_redis_servers = self.profile.redis
        """Whether the Redis servers know the addresses of the others. The relay does not need them."""
        self.show: Callable[[str], None] | None = None
        """Called with a description of every event."""
        self.world = World()
        self.root = Path()
        self.nodes: dict[NodeId, SimNode] = {}
        self.copies: list[SimNode] = []
        self.founders = [f"n{number}" for number in range(1, self.profile.voters + 1)]
        self.zones = zones or Zones()
        self.learners = [f"n{len(self.founders) + 1 + number}" for number in range(self.zones.learners)]
        """They are added at the beginning, and never promoted."""
        self.bootstrapping = self.founders[:1]
        """The nodes with --raftBootstrap."""
        self.invariants = Invariants(self.nodes)
        profile = self.profile
        self.network = SimNetwork(
            self.world,
            Random(self.rng.getrandbits(64)),
            Faults(
                min_delay_seconds=profile.delay_seconds / 20,
                max_delay_seconds=profile.delay_seconds,
                drop=profile.loss,
                duplicate=profile.doubling,
                reorder=profile.reordering,
            ),
        )
        self.recorder = Recorder(lambda: self.world.now)
        self._decided = False
        self.acknowledged = 0
        self.processes: list[NodeLoop] = []
        self.threads: list[SimThreads] = []
        self.tight_disks = Random(f"tight/{seed}").random() < 0.4
        """Whether followers must delete their states for snapshots."""
        self.lease_reads = self.snapshots = self.flushes = 0
        self._notes: deque[tuple[float, str, str, object]] = deque(maxlen=NOTES)
        self._commands = 0
        self.streams = Streams(self.world, self.network, Random(self.rng.getrandbits(64)))
        self.streams.splitting = 0.2 if profile.redis else 0.0
        self.stream_faults = StreamFaults(self, Random(f"streams/{seed}"))
        self.client_loop = self._make_client_loop()
        self.fault_schedule = FaultSchedule(self, self.rng)
        self.upgrades = Upgrades(self, Random(f"upgrades/{seed}")) if self.profile.upgrades else None
        self.time_corrections = TimeCorrections(self, Random(f"time/{seed}")) if profile.time_corrections else None
        kind = RedisClient if profile.redis else Client
        self.clients = [
            kind(self, f"c{number}", f"n{1 + number % profile.voters}", self.rng) for number in range(profile.clients)
        ]
        for client, learner in zip(reversed(self.clients), self.learners, strict=False):
            client.home = learner

    def _make_client_loop(self) -> NodeLoop:
        """Create the loop of the machine on which the clients run. Its network never fails."""
        threads = SimThreads(self.world, self.rng, 0.0)
        clock = NodeClock(self.world, 0.0, 1.0, 0.0)
        return NodeLoop("clients", self.world, clock, self.rng, threads, self.streams)

    # -- nodes --------------------------------------------------------------------------------------------------------

    def add_node(self, id: NodeId) -> SimNode:
        rng = self.rng
        pace = 1.0 + rng.uniform(-PACE_ERROR, PACE_ERROR)
        clock = NodeClock(self.world, rng.uniform(0, 1000), pace, rng.uniform(-0.2, 0.2))
        self.nodes[id] = self._node_class(self, id, clock)
        if self.upgrades is not None:
            self.upgrades.added(self.nodes[id])
        return self.nodes[id]

    def disk_of(self, node: SimNode) -> SlowDisk:
        return self.slow_disk.of_node(self.seed, node.id)

    def leader(self) -> SimNode | None:
        """Return the leader with the highest term, as an operator would determine it."""
        leading = [node for node in self.nodes.values() if node.up and node.leading]
        return max(leading, key=lambda node: node.group.replica.node.term, default=None)

    def change_in_flight(self) -> bool:
        """Whether a log contains a configuration change that may still be applied, or the configuration is joint and
        will be left automatically."""
        configurations = self.invariants.configurations
        if not configurations or self.invariants.newest_configuration.voters_outgoing:
            return True
        newest = max(configurations)
        return any(self.invariants.config_in_log(node) > newest for node in self.nodes.values())

    def members(self) -> list[NodeId]:
        return [member.id for member in self.invariants.newest_configuration.members]

    def started(self, node: SimNode) -> None:
        """Called for each new process."""
        if self.profile.redis:
            self.client_loop.create_task(ask_early(self, node))

    def node_stopped(self, node: SimNode, reason: str) -> None:
        """Called when a process stops because of an error."""
        self.world.fail(Violation(f"{node.id} stopped: {reason}"))

    def error_logged(self, violation: Violation) -> None:
        self.world.fail(violation)

    def next_command(self) -> int:
        self._commands += 1
        return self._commands

    # -- the run ------------------------------------------------------------------------------------------------------

    def run(self) -> Result:
        REACHED.clear()
        self.root = Path(tempfile.mkdtemp(prefix="elastickv-sim-", dir=MEMORY if MEMORY.is_dir() else None))
        # Setting up the Redis commands at each start would be a quarter of a run in which no client sends any.
        commands = nullcontext() if self.profile.redis else patch("elastickv.redis_api.server.COMMANDS", {})
        with without_collections(), logged_errors(self.error_logged), thresholds(**self.thresholds):
            try:
                # A real thread would interrupt scripts at moments that no seed determines.
                with slow_disk(), commands, patch.object(Interrupts, "start", lambda *_: None):
                    return self._run()
            finally:
                self._clear_away()

    def _run(self) -> Result:
        if self.upgrades is None and self.seed % 4 < 2:
            self.bootstrapping = self.founders
        for id in (*self.founders, *self.learners):
            self.add_node(id).start()
        for client in self.clients:
            client.begin()
        if self.profile.redis:
            self.client_loop.create_task(renew_at_the_last_moment(self))
            self.stream_faults.begin()
        self.fault_schedule.operator.begin()
        self.fault_schedule.begin()
        if self.upgrades is not None:
            self.upgrades.begin()
        if self.time_corrections is not None:
            self.time_corrections.begin()
        self.world.run_until(self.profile.seconds)
        self._recover()
        self._check_history()
        return self._result()

    def _clear_away(self) -> None:
        for node in (*self.nodes.values(), *self.copies):
            node.crash()
        for threads in self.threads:
            threads.clear_away()
        self.client_loop.kill()
        for process in (*self.processes, self.client_loop):
            process.clear_away()
        shutil.rmtree(self.root, ignore_errors=True)

    def _recover(self) -> None:
        """Repair all faults, and check that all members agree in time and that every node can write and read."""
        self.note("", "heal", None)
        self.fault_schedule.over = True
        self.network.heal()
        faults = self.network.faults
        faults.drop = faults.duplicate = faults.reorder = 0.0
        for node in list(self.nodes.values()):
            if not node.running:
                node.start()
            node.resume(node.life)
            node.threads.slow_until = 0.0
            node.disk_full = False
            node.scarce_since = 0.0
        deadline = self.world.now + RECOVERY_SECONDS
        self._repair_hanging_disks(deadline)
        wanted = self.acknowledged + 10
        self._wait(lambda: bool(self.invariants.configurations), deadline, "there is no cluster")
        members = self.members()
        # Redis clients keep their connections, and removed nodes refuse them for ever.
        stranded = self.profile.redis and all(client.home not in members for client in self.clients)
        for number, client in enumerate(self.clients):
            client.home = members[number % len(members)]
            if stranded:
                client.disconnect()

        def recovered() -> bool:
            return self.acknowledged >= wanted and self.fault_schedule.operator.done

        self._wait(recovered, deadline, "clients get no answers, or the operator cannot finish")
        if self.time_corrections is not None:
            self._wait(lambda: self.time_corrections.done, deadline, "the time is not right on all members")
        for client in self.clients:
            client.stopped = True
        self._wait(self._all_members_agree, deadline, "the nodes do not come to the same state")
        self._last_reads(deadline)
        if self.zones.of:
            deadline = self.world.now + RECOVERY_SECONDS
            self._wait(lambda: self.zones.is_settled(self), deadline, "the leader is not in the preferred zone")
            self.zones.check_quiet(self)

    def _repair_hanging_disks(self, deadline: float) -> None:
        """A leader whose syncs hang must first be replaced, if the other voters can do without it."""
        leader = self.leader()
        if leader is not None and leader.threads.hung and self.fault_schedule.operator.can_do_without_a_member():
            writer = Client(self, "writer", leader.id, self.rng)
            writer.stopped = True
            writer.ask("set", "written", "once", leader.id)
            self._wait(lambda: not leader.leading, deadline, f"{leader.id} leads although its syncs hang")
        for node in self.nodes.values():
            node.threads.hung = False

    def _last_reads(self, deadline: float) -> None:
        """Read all keys on every member as the last operations of the history. Refused reads are repeated, because
        there may be an election."""
        if self.profile.redis:
            return
        left = [(f"last-{id}", id, f"k{key}") for id in self.members() for key in range(self.profile.keys)]
        while left:
            self._wait(lambda: self.recorder.open == 0, deadline, "reads are not answered")
            for name, member, key in left:
                client = Client(self, name, member, self.rng)
                client.stopped = True
                client.ask("get", key, None, member, follower=True)
            self._wait(lambda: self.recorder.open == 0, deadline, "reads are not answered")
            answered = {(each.client, each.key) for each in self.recorder.history() if each.outcome is Outcome.OK}
            left = [each for each in left if (each[0], each[2]) not in answered]

    def _wait(self, condition: Callable[[], bool], deadline: float, complaint: str, step: float = 0.25) -> None:
        seconds = deadline - self.world.now
        while not condition():
            if self.world.now >= deadline:
                raise self._no_recovery(seconds, complaint)
            self.world.run_until(self.world.now + step)

    def _no_recovery(self, seconds: float, complaint: str) -> Violation:
        return Violation(f"no recovery within {seconds:.0f} s: {complaint}\n{self._describe_nodes()}")

    def _all_members_agree(self) -> bool:
        leader = self.leader()
        if leader is None:
            return False
        state, reached = leader.group.replica.conf_state, leader.group.replica.machine.index
        if (
            state.voters_outgoing
            or reached != leader.group.replica.node.last_index
            or leader.group.replica.view.forming
            or leader.group.replica.view.inflight  # a large batch is not in the log while it is encoded
        ):
            return False
        nodes = [self.nodes[member.id] for member in state.members]
        if any(node.group.replica.machine.index != reached for node in nodes):
            return False
        contents = self._contents(leader)
        for node in nodes:
            if self._contents(node) != contents or node.group.replica.conf_state != state:
                raise Violation(f"{leader.id} and {node.id} differ after {reached} entries")
        return True

    def _contents(self, node: SimNode) -> list[tuple[bytes, bytes]]:
        view = node.group.replica.view
        contents = list(view.scan(b"\0", b""))
        view.dependency = None
        return contents

    def _describe_nodes(self) -> str:
        lines = []
        for node in self.nodes.values():
            if not node.running:
                lines.append(f"  {node.id}: down")
                continue
            raw, state = node.group.replica.node, node.group.replica.conf_state
            with node.loop.inside():
                problem = node.control.status().problem
            lines.append(
                f"  {node.id}: {raw.role.value} of term {raw.term}, leader {raw.leader or '-'},"
                f" last {raw.last_index}, commit {raw.commit}, applied {node.group.replica.machine.index},"
                f" voters {','.join(state.voters)}, outgoing {','.join(state.voters_outgoing)},"
                f" learners {','.join(state.learners)}; {problem}"
            )
        return "\n".join(lines)

    def _check_history(self) -> None:
        report: Report = check(self.recorder.history(), timeout_seconds=CHECK_SECONDS)
        if report.verdict is Verdict.VIOLATION:
            raise Violation(str(report))
        self._decided = report.verdict is Verdict.LINEARIZABLE

    def _result(self) -> Result:
        for node in self.nodes.values():
            node.crash()
        history = self.recorder.history()
        return Result(
            seed=self.seed,
            steps=self.world.steps,
            virtual_seconds=self.world.now,
            operations=len(history),
            acknowledged=self.acknowledged,
            lease_reads=self.lease_reads,
            snapshots=self.snapshots,
            flushes=self.flushes,
            entries=max(self.invariants.committed, default=0),
            terms=len(self.invariants.leaders),
            configurations=len(self.invariants.configurations),
            digest=_digest("\n".join(map(str, history))),
            decided=self._decided,
            marks=tuple(REACHED),
        )

    def count(self, node: SimNode) -> None:
        """Add the statistics of a process that ends."""
        self.lease_reads += node.group.executor.lease_reads
        self.snapshots += node.group.snapshots.installed
        self.flushes += node.group.flushing.flushes

    # -- events -------------------------------------------------------------------------------------------------------

    def note(self, who: str, what: str, detail: object) -> None:
        """Record an event. It is only formatted when it is shown."""
        self._notes.append((self.world.now, who, what, detail))
        if self.show is not None:
            self.show(_text(self.world.now, who, what, detail))

    def settings(self) -> str:
        return (
            f"{self.profile}\n{self.zones}\n{self.slow_disk or 'the whole state is cached'}\n"
            f"entries of up to {self.entry_bytes} bytes, thresholds: {self.thresholds}"
        )

    def story(self, count: int = 60) -> str:
        """Return the last events as text."""
        return "\n".join(_text(*note) for note in list(self._notes)[-count:])


def _text(at: float, node: NodeId, what: str, detail: object) -> str:
    if isinstance(detail, Message):
        detail = short(detail)
    elif what == "ready":
        fields = [
            f"{name}={_value(getattr(detail, name))}"
            for name in (
                "number",
                "hard_state",
                "snapshot",
                "entries",
                "committed",
                "messages",
                "messages_after_append",
            )
            if getattr(detail, name)
        ]
        detail = " ".join(fields)
    return f"{at:9.4f} {node:3} {what} {'' if detail is None else detail}"


def _value(value: object) -> object:
    if isinstance(value, tuple):
        return "[" + ", ".join(str(_value(each)) for each in value) + "]"
    if isinstance(value, Message):
        return short(value)
    if isinstance(value, Entry):
        return f"{value.index}/{value.term}{'C' if value.kind is EntryKind.CONFIG else ''}"
    if isinstance(value, HardState):
        return f"{value.term}:{value.vote or '-'}:{value.commit}"
    return value


def short(message: Message) -> str:
    """Describe a message in one line, without fields that have their default value."""
    parts = [f"{message.sender}->{message.to} {message.kind.name.lower()} t{message.term}"]
    if message.index or message.log_term:
        parts.append(f"{message.index}/{message.log_term}")
    if message.entries:
        parts.append(f"+{len(message.entries)}")
    if message.commit:
        parts.append(f"commit={message.commit}")
    if message.reject:
        parts.append(f"reject hint={message.reject_hint}")
    if message.snapshot is not None:
        parts.append(f"snapshot={message.snapshot.index}/{message.snapshot.term}")
    if message.context:
        parts.append(f"context={message.context!r}")
    return " ".join(parts)


def _digest(text: str) -> int:
    """Return a hash. The results of `hash` would differ between processes."""
    from zlib import crc32

    return crc32(text.encode())
