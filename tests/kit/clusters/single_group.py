"""A group with one node on a real disk, in the process of the test."""

import asyncio
import random
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from elastickv.clock import SystemClock
from elastickv.runtime.group import Group
from elastickv.runtime.replica import Replica
from elastickv.runtime.settings import GroupSettings
from elastickv.runtime.store import GroupStore
from elastickv.storage.data_dir import DataDirectory
from tests.kit.fakes.in_memory_transport import InMemoryNetwork
from tests.kit.fakes.schedulers import LoopScheduler


@asynccontextmanager
async def single_group(path: Path, **changes: float) -> AsyncIterator[tuple[Group, GroupStore]]:
    settings = GroupSettings(
        node_id="n1",
        address="127.0.0.1:1",
        version="test",
        heartbeat_interval=0.02,
        election_timeout=0.1,
        request_timeout=2.0,
        map_bytes=64 << 20,
        disk_reserve_bytes=0,
        **changes,
    )
    data_dir = DataDirectory.open(path, "n1")
    replica = Replica(settings, data_dir, SystemClock(), asyncio.get_running_loop(), random.Random(1))
    group = Group(replica, InMemoryNetwork(LoopScheduler(), random.Random(1)).transport(settings.address))
    await group.start(bootstrap=True, members=())
    store = GroupStore(group)
    try:
        await store.wait_for_leader()
        yield group, store
    finally:
        await group.stop()
