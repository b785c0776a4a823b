"""Runs several nodes of a Raft group in one process, with TCP on loopback, for tests of `runtime`."""

from __future__ import annotations

import asyncio
import random
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from elastickv.clock import Clock, SystemClock
from elastickv.converters.old_records import OldRecords
from elastickv.errors import KvError
from elastickv.formats import SUPPORTED, FormatRange
from elastickv.raft.types import Member
from elastickv.runtime.comparing.comparisons import Comparisons
from elastickv.runtime.control import GroupControl
from elastickv.runtime.group import Group
from elastickv.runtime.replica import Replica
from elastickv.runtime.settings import GroupSettings
from elastickv.runtime.store import GroupStore
from elastickv.storage.data_dir import DataDirectory
from elastickv.transport.settings import TransportSettings
from elastickv.transport.shared_port import SharedPort
from elastickv.transport.tcp_transport import TcpTransport
from tests.kit.eventually import eventually
from tests.kit.ports import free_port


@dataclass
class RunningNode:
    group: Group
    store: GroupStore
    control: GroupControl
    port: SharedPort
    comparisons: Comparisons | None = None


@dataclass
class GroupCluster:
    """`n1` always starts with the bootstrap flags, as in the guide."""

    root: Path
    size: int = 3
    changes: dict[str, float] = field(default_factory=dict)
    clocks: dict[str, Clock] = field(default_factory=dict)
    """Clocks of nodes that do not use the machine's clock."""
    formats: dict[str, FormatRange] = field(default_factory=dict)
    """The format versions of nodes with another release than this one."""
    compare_interval: float | None = None
    """Without it, the nodes take no part in comparisons of the data."""

    def __post_init__(self) -> None:
        self.members = {f"n{i}": Member(f"n{i}", f"127.0.0.1:{free_port()}") for i in range(1, self.size + 1)}
        self.running: dict[str, RunningNode] = {}

    def add_address(self, node_id: str) -> str:
        """Reserve an address for a node that is not one of the first members."""
        address = f"127.0.0.1:{free_port()}"
        self.members[node_id] = Member(node_id, address)
        return address

    async def start(self, *node_ids: str) -> None:
        for node_id in node_ids or tuple(self.members):
            await self._start(node_id)

    async def start_steady(self) -> None:
        """Start all nodes with an election timeout that a slow disk does not reach, and elect n1 without waiting."""
        self.changes["election_timeout"] = 5.0
        await self.start()
        n1 = self.running["n1"]
        await eventually(lambda: n1.group.replica.node.campaign() or n1.store.serving, timeout=60, pause=0.2)

    async def _start(self, node_id: str) -> None:
        address = self.members[node_id].address
        formats = self.formats.get(node_id, SUPPORTED)
        settings = GroupSettings(
            node_id=node_id,
            address=address,
            version=f"0.{formats.newest}.0",
            formats=formats,
            heartbeat_interval=0.03,
            request_timeout=3.0,
            map_bytes=64 << 20,
            **{"election_timeout": 0.3, "disk_reserve_bytes": 0, **self.changes},
        )
        data_dir = DataDirectory.open(self.root / node_id, node_id, formats)
        transport = TcpTransport(data_dir.incoming_dir, random.Random(), TransportSettings(snapshot_reserve_bytes=0))
        clock = self.clocks.get(node_id) or SystemClock()
        group = Group(Replica(settings, data_dir, clock, asyncio.get_running_loop(), random.Random()), transport)
        group.on_tick.append(OldRecords(group).tick)
        interval = self.compare_interval
        comparisons = None if interval is None else Comparisons(group, transport, interval)
        port = SharedPort(transport.accept)
        host, _, number = address.rpartition(":")
        await port.start(host, int(number))
        first = tuple(self.members.values())[: self.size]
        await group.start(bootstrap=node_id == "n1", members=first)
        self.running[node_id] = RunningNode(
            group, GroupStore(group), GroupControl(group, lambda: None), port, comparisons
        )

    async def stop(self, *node_ids: str) -> None:
        for node_id in node_ids or tuple(self.running):
            node = self.running.pop(node_id)
            node.port.close()
            if node.comparisons is not None:
                await node.comparisons.stop()
            await node.group.stop()

    def wipe(self, node_id: str) -> None:
        """Remove the data of a node."""
        shutil.rmtree(self.root / node_id)

    async def leader(self, timeout: float = 30.0) -> RunningNode:
        """Wait for a node that is the leader and accepts requests."""
        async with asyncio.timeout(timeout):
            while True:
                for node in self.running.values():
                    if node.store.serving:
                        return node
                await asyncio.sleep(0.01)

    async def lead(self, node_id: str) -> None:
        """Transfer the leadership to this node. An attempt fails if a sync takes longer than the election timeout."""
        async with asyncio.timeout(60):
            while (leader := await self.leader()) is not self.running[node_id]:
                with suppress(KvError):
                    await leader.control.transfer_leadership(node_id)
                await asyncio.sleep(0.01)

    async def put(self, key: bytes, value: bytes) -> None:
        """Write a value through the leader, and repeat this until it is acknowledged."""
        async with asyncio.timeout(30):
            while True:
                node = await self.leader()
                try:
                    await node.store.execute(lambda view: view.put(key, value))
                    return
                except KvError:
                    await asyncio.sleep(0.02)

    async def get(self, key: bytes) -> bytes | None:
        async with asyncio.timeout(30):
            while True:
                node = await self.leader()
                try:
                    return await node.store.execute(lambda view: view.get(key))
                except KvError:
                    await asyncio.sleep(0.02)

    async def converged(self, *node_ids: str) -> None:
        """Wait until these nodes have applied the same entries as the leader."""
        target = (await self.leader()).group.replica.machine.index
        names = node_ids or tuple(self.running)
        await eventually(lambda: all(self.running[one].group.replica.machine.index >= target for one in names))


@asynccontextmanager
async def cluster(path: Path, size: int = 3, **changes: float) -> AsyncIterator[GroupCluster]:
    made = GroupCluster(path, size, changes)
    try:
        yield made
    finally:
        await made.stop()
