"""Simulates one machine with a production `Node`, a disk in memory and faults."""

from __future__ import annotations

import errno
import math
import shutil
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, TypeVar

from greenlet import getcurrent

from elastickv.app import Node
from elastickv.config.kinds import Address, Member, parse_address
from elastickv.config.settings import (
    DynamoSettings,
    GrpcSettings,
    MetricsSettings,
    NodeSettings,
    RaftSettings,
    RedisSettings,
    Settings,
    StorageSettings,
)
from elastickv.errors import KvError
from elastickv.formats import SUPPORTED
from elastickv.raft.ready import Ready
from elastickv.raft.types import Entry, Message, NodeId, Role
from elastickv.runtime.control import GroupControl
from elastickv.runtime.group import Group
from elastickv.runtime.replica import Replica
from elastickv.runtime.settings import GroupSettings
from elastickv.runtime.store import GroupStore
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.io.durable import disk_error
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.log.segment import Record
from elastickv.storage.pages.checking import DATA
from elastickv.storage.state.environment import LmdbEnvironment, WriteTransaction
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.sim.front_end import port_of
from tests.kit.sim.loop import NodeClock, NodeLoop
from tests.kit.sim.network import SimTransport
from tests.kit.sim.page_cache import CachedState, PageCache, PagedState
from tests.kit.sim.profile import (
    CLOCK_DRIFT,
    ELECTION_SECONDS,
    HEARTBEAT_SECONDS,
    LEASE_WINDOW_SECONDS,
    TICKS_PER_HEARTBEAT,
)
from tests.kit.sim.threads import SimThread, SimThreads
from tests.kit.sim.transport import StreamTransport

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

T = TypeVar("T")

DISK_BYTES = 1 << 30
RESERVE_BYTES = 16 << 20
PORTS = range(1, 10)
"""The Raft address of a node is its ID with one of these ports. It begins with the first, and moves to the next."""
REDIS_MAP = {f"n{number}:{port}": f"127.0.0.1:{port_of(f'n{number}')}" for number in range(1, 8) for port in PORTS}


class ProcessRandom(Random):
    """Random names come from a generator of their own, so that a new one does not change the timing of all seeds."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.randbytes = Random(f"names/{seed}").randbytes


class SimDirectory(DataDirectory):
    """A data directory in memory. The simulation determines its free space."""

    node: SimNode

    def space(self) -> tuple[int, int]:
        return self.node.space()


class SimReplica(Replica):
    """The production class with a disk that can be full or slow. The page cache of the real machine has no effect."""

    def __init__(self, node: SimNode, settings: GroupSettings, data_dir: SimDirectory, rng: Random) -> None:
        self.node_of = node
        super().__init__(settings, data_dir, node.clock, node.loop, rng)
        node.limit_log(self.log)

    def _damaged(self, reason: str) -> None:
        if isinstance(getcurrent(), SimThread):  # the node cannot tell it from the thread of its loop
            self.loop.call_soon(self.on_damage, reason)
        else:
            self.on_damage(reason)

    def open_engine(self) -> LmdbEngine:
        engine = super().open_engine()
        self.node_of.limit_disk(engine._environment)
        return engine

    def flushed_state(self) -> CachedState:
        return self._behind_cache(self.engine)

    def fixed_state(self) -> CachedState:
        return self._behind_cache(self.engine.fixed_state())

    def page_faults(self) -> int:
        cache = self.node_of.page_cache
        return 0 if cache is None else cache.faults

    def _behind_cache(self, state: object) -> CachedState:
        cache = self.node_of.page_cache
        return CachedState(state) if cache is None else PagedState(state, cache)


class SimGroup(Group):
    """The production class, which the invariants check."""

    def __init__(self, node: SimNode, replica: SimReplica) -> None:
        self.node_of = node
        super().__init__(replica, node.transport, node.threads)

    def _handle(self, ready: Ready) -> None:
        self.node_of.invariants.handed_out(self.node_of, ready)
        super()._handle(ready)

    def handle_rest(self, ready: Ready) -> None:
        if ready.snapshot is not None:
            self.node_of.invariants.installed(self.node_of)
        super().handle_rest(ready)

    def _apply(self, entries: tuple[Entry, ...]) -> None:
        self.node_of.invariants.applies(self.node_of, entries)
        super()._apply(entries)

    def _apply_config(self, entry: Entry) -> None:
        super()._apply_config(entry)
        self.node_of.invariants.configured(self.node_of, entry.index, self.replica.conf_state)


class SimProcess(Node):
    """The production node with the disk, clock, threads and network of a simulated machine. Only its gRPC listener is
    not started, because gRPC has its own threads and sockets."""

    def __init__(self, machine: SimNode, rng: Random) -> None:
        self._machine = machine
        super().__init__(machine.settings(), machine.loop, rng)

    def _open_group(self, settings: GroupSettings, loop: NodeLoop, rng: Random) -> SimGroup:
        machine, profile = self._machine, self._machine.cluster.profile
        # These have no flags.
        settings = replace(
            settings,
            version=f"0.{machine.formats.newest}.0",
            formats=machine.formats,
            ticks_per_heartbeat=TICKS_PER_HEARTBEAT,
            lease_window=LEASE_WINDOW_SECONDS,
            clock_drift=CLOCK_DRIFT,
            flush_chunk_keys=profile.flush_chunk_keys,
            log_cache_bytes=profile.log_cache_bytes,
            log_segment_bytes=4 << 10,
            least_log_retain=profile.log_retain,
            page_cache_bytes=Random(f"page cache/{machine.cluster.seed}/{machine.id}").choice([0, 0, 0, 1 << 40]),
            stable_timeouts=machine.cluster.zones.stable_timeouts,
        )
        if profile.buffer_bytes:
            settings = replace(
                settings,
                memtable_bytes=profile.buffer_bytes,
                unbuffered_bytes=1400,
                buffer_seconds=5,
                buffer_entries=60,
            )
        directory = SimDirectory.open(machine.directory, machine.id, machine.formats)
        directory.node = machine
        if profile.redis:
            self.transport = StreamTransport(machine, directory.incoming_dir, rng)
        else:
            self.transport = SimTransport(machine, machine.cluster.network, machine.address, directory.incoming_dir)
        machine.transport = self.transport
        return SimGroup(machine, SimReplica(machine, settings, directory, rng))

    def _limit_memory(self, shares: object) -> None:
        """The memory of the real process must not influence a run."""

    async def _listen_for_grpc(self) -> None:
        address, streams = self.settings.grpc.address, self._machine.cluster.streams
        streams.listen(self._machine.loop, self.port._listener._protocol, address.port, streams.ip_of(address.host))

    async def _check_own_name(self) -> None:
        """The names of simulated machines must not reach the real resolver."""

    def _on_fatal(self, reason: str) -> None:
        self._machine.cluster.node_stopped(self._machine, reason)


class SimNode:
    """A machine. `group` belongs to the current or the last process."""

    def __init__(self, cluster: Cluster, id: NodeId, clock: NodeClock) -> None:
        self.cluster = cluster
        self.id = id
        self.address = f"{id}:{PORTS[0]}"
        self.redis_port = port_of(id)
        self.invariants = cluster.invariants
        self.lost_data = False
        """Whether a fault has ever removed a part of its data directory."""
        self.log_is_damaged = False
        """Whether a fault may have damaged a record of its log."""
        self.clock = clock
        self.running = False
        self.paused = False
        self.life = 0
        self.formats = SUPPORTED
        """The format versions that its release knows."""
        self.disk_full = False
        """Whether all writes to the disk fail."""
        self.scarce_since = 0.0
        """Since when the free space is smaller than the reserve, or 0."""
        self.refused_at = -math.inf
        """When a write to the disk last failed."""
        self._disks = 0
        self.directory = Path()
        self.new_disk()
        self.loop: NodeLoop
        self.threads: SimThreads
        self.page_cache: PageCache | None = None
        """None if the whole state is cached."""
        self.process: SimProcess
        self.group: SimGroup
        self.store: GroupStore
        self.control: GroupControl
        self.transport: SimTransport | StreamTransport

    @property
    def up(self) -> bool:
        return self.running and not self.paused

    @property
    def leading(self) -> bool:
        return self.running and self.group.replica.node.role is Role.LEADER

    # -- process ------------------------------------------------------------------------------------------------------

    def start(self) -> None:
        """Start a process with the data on the disk."""
        assert not self.running
        cluster, profile = self.cluster, self.cluster.profile
        rng = ProcessRandom(cluster.rng.getrandbits(64))
        self.life += 1
        cluster.network.without_power.discard(self.id)
        self.running, self.paused = True, False
        cluster.note(self.id, "start", self.life)
        self.threads = SimThreads(cluster.world, rng, profile.disk_seconds)
        self.loop = NodeLoop(self.id, cluster.world, self.clock, rng, self.threads, cluster.streams)
        self.page_cache = cluster.slow_disk and PageCache(self, cluster.disk_of(self))
        cluster.processes.append(self.loop)
        cluster.threads.append(self.threads)
        with self.loop.inside():
            process = self.process = SimProcess(self, rng)
            self.group, self.store, self.control = process.group, process.store, process.control
            self.relay = process.relay
            if not profile.redis:
                self.relay.client.stop()  # the clients call the stores, so its stream would only cost time
            if not cluster.judges_readiness:
                process.readiness.start = lambda: None
            self.invariants.started(self)
            self.loop.create_task(process.start())
        cluster.started(self)

    def settings(self) -> Settings:
        """Return what the flags of this node would be."""
        cluster, profile = self.cluster, self.cluster.profile
        return Settings(
            raft=RaftSettings(
                id=self.id,
                data_dir=self.directory,
                bootstrap=self.id in cluster.bootstrapping,
                bootstrap_members=tuple(Member(one, Address(one, 1)) for one in cluster.founders),
                redis_map=REDIS_MAP if cluster.connects_redis_servers else {},
                zone=cluster.zones.of.get(self.id, ""),
                leader_zones=cluster.zones.preferred.get(self.id, ()),
                heartbeat_interval=HEARTBEAT_SECONDS,
                election_timeout=ELECTION_SECONDS,
                lease_reads=profile.lease_reads,
                max_append_bytes=profile.max_append_bytes,
                max_entry_bytes=cluster.entry_bytes,
                max_inflight_bytes=1 << 10,
                snapshot_entries=profile.snapshot_entries,
                log_retain=None if profile.scales_log else profile.log_retain,
            ),
            grpc=GrpcSettings(address=parse_address(self.address)),
            redis=RedisSettings(
                address=Address("127.0.0.1", self.redis_port),
                cluster_wide_clients=True,
                script_memory=cluster.script_bytes,
            ),
            dynamo=DynamoSettings(address=Address("127.0.0.1", self.redis_port + 1000)),
            metrics=MetricsSettings(address=None, console=False),
            storage=StorageSettings(
                flush_interval=profile.flush_seconds,
                map_bytes=64 << 20,
                reserve_bytes=RESERVE_BYTES,
                compare_interval=cluster.compare_seconds,
            ),
            node=NodeSettings(request_timeout=profile.request_seconds),
        )

    def crash(self) -> None:
        """Kill the process, as with kill -9. The disk keeps its state."""
        if not self.running:
            return
        self.cluster.note(self.id, "crash", self.life)
        self.cluster.count(self)
        self.running = self.paused = False
        self.clock.go_on()
        self.loop.kill()
        self.threads.kill()
        if isinstance(self.transport, SimTransport):
            self.transport.kill()
        self.cluster.streams.killed(self.loop)
        if not self.group.stopped:
            self.group.replica.engine._environment.close()
            self.group.replica.log.close()
            self.group.replica.data_dir.close()

    def lose_power(self) -> None:
        """Like `crash`, but no kernel tells the other nodes, and the machine is silent until it is started."""
        self.cluster.network.without_power.add(self.id)
        self.crash()

    def pause(self, *, with_clock: bool = False) -> None:
        """Pause the process, as with SIGSTOP, or `with_clock` as a hypervisor does."""
        if self.up:
            self.cluster.note(self.id, "pause with clock" if with_clock else "pause", self.life)
            if with_clock:
                self.clock.stop()
            self.paused = True
            self.loop.pause()
            self.threads.pause()

    def resume(self, life: int) -> None:
        if self.paused and life == self.life:
            self.cluster.note(self.id, "resume", self.life)
            self.paused = False
            self.clock.go_on()
            self.threads.resume()
            self.loop.resume()

    def move(self) -> None:
        """Give a stopped process another address."""
        port = parse_address(self.address).port
        self.address = f"{self.id}:{PORTS[port % len(PORTS)]}"

    def transfer(self, target: NodeId) -> None:
        """Request a leadership transfer, as an operator does."""

        async def hand_over() -> None:
            try:
                await self.control.transfer_leadership(target)
            except KvError as error:
                self.cluster.note(self.id, "no transfer", error)

        if self.up:
            self.cluster.note(self.id, "transfer", target)
            self.loop.create_task(hand_over())

    # -- disk ---------------------------------------------------------------------------------------------------------

    def space(self) -> tuple[int, int]:
        """Return the free and the total bytes of the disk."""
        if self.disk_full:
            return 0, DISK_BYTES
        return RESERVE_BYTES // 2 if self.scarce_since else DISK_BYTES // 2, DISK_BYTES

    def new_disk(self) -> None:
        """Replace the disk of a stopped process with an empty one."""
        self._disks += 1
        self.directory = self.cluster.root / f"{self.id}-{self._disks}"

    def is_too_tight_for(self, message: Message) -> bool:
        """Whether this snapshot only fits when the old state is deleted."""
        return self.cluster.tight_disks and message.snapshot.conf_state.format_version >= 2

    def limit_disk(self, environment: LmdbEnvironment) -> None:
        """Let writes of this environment fail while the disk is full, and take the time of a slow disk."""
        transact = environment.transact

        def charged(body: Callable[[WriteTransaction], T]) -> T:
            def counted(transaction: WriteTransaction) -> tuple[T, int]:
                before = transaction.stat(environment.handle(DATA))["entries"]
                return body(transaction), max(before - transaction.stat(environment.handle(DATA))["entries"], 0)

            result, removed_records = transact(counted)
            self.page_cache.charge_commit(removed_records, self.group.flushing.writing_keys)
            return result

        def limited(body: Callable[[WriteTransaction], T]) -> T:
            if self.disk_full and self.running:
                self.refused_at = self.cluster.world.now
                raise disk_error("a write", errno.ENOSPC)
            self.threads.wait_while_hung()
            return charged(body) if self.page_cache and isinstance(getcurrent(), SimThread) else transact(body)

        environment.transact = limited

    def limit_log(self, log: DiskLog) -> None:
        """Let writes of the log fail while the disk is full."""
        write = log._write

        def limited(record: Record) -> None:
            if self.disk_full and self.running:
                self.refused_at = self.cluster.world.now
                raise disk_error("a write", errno.ENOSPC)
            write(record)

        log._write = limited

    def lose(self, part: str) -> None:
        """Remove a subdirectory of the data directory."""
        self.lost_data = True
        shutil.rmtree(self.directory / part, ignore_errors=True)
