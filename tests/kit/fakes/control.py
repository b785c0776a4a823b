"""A cluster control without a cluster."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator, Callable
from dataclasses import replace
from typing import Any

from elastickv.kv.ports import Defragmented, Digest, Leader, TimeCorrection
from elastickv.observability.status import ClusterStatus, MemberStatus
from tests.kit.fakes.store import FakeStore


def healthy_status(**changes: Any) -> ClusterStatus:
    """The status of node n1, which is the leader of three voters and a learner."""
    status = ClusterStatus(
        group_id=1,
        node_id="n1",
        instance="a1b2",
        cluster_id="c1",
        role="leader",
        term=7,
        leader_id="n1",
        leader_address="10.0.0.11:50051",
        commit_index=90,
        applied_index=88,
        flushed_index=80,
        first_log_index=11,
        last_log_index=91,
        last_log_term=7,
        snapshot_index=10,
        snapshot_term=3,
        pending_entries=2,
        configuration_index=42,
        pending_configuration_change=False,
        members=(
            MemberStatus("n1", "10.0.0.11:50051", True, "a1b2", True),
            MemberStatus("n2", "10.0.0.12:50051", True, "b2c3", False, 90, 0.01),
            MemberStatus("n3", "10.0.0.13:50051", True, "c3d4", False, 90, 0.02),
            MemberStatus("n4", "10.0.0.14:50051", False, "", False),
        ),
        last_contact_unix_nano=1_700_000_000_000_000_000,
        last_contact_seconds=0.0,
    )
    return replace(status, **changes)


class FakeControl:
    """Implements kv.ports.ClusterControl. Returns `index` or raises `fault` once the event `gate` is set, and records
    its `calls`. With a store, the role and the leader in the status are those of the store."""

    def __init__(self, status: ClusterStatus | None = None, store: FakeStore | None = None) -> None:
        self.current = status or healthy_status()
        self.store = store
        self.index = 43
        self.reports = 0
        """How often the whole status was built."""
        self.fault: Exception | None = None
        self.gate: asyncio.Event | None = None
        self.calls: list[tuple[object, ...]] = []
        self.timeouts: list[float | None] = []
        self.stopped = asyncio.Event()
        self.callbacks: list[Callable[[], None]] = []

    def status(self) -> ClusterStatus:
        self.reports += 1
        return self.raft_status()

    def raft_status(self) -> ClusterStatus:
        if self.store is None:
            return self.current
        leader = self.store.known_leader or Leader("", "")
        role = "leader" if self.store.serving else "follower"
        return replace(self.current, role=role, leader_id=leader.id, leader_address=leader.address)

    def become(self, **changes: Any) -> None:
        """Change the status and call the watchers."""
        self.current = replace(self.current, **changes)
        for callback in list(self.callbacks):
            callback()

    async def _answer(self, *call: object, timeout: float | None) -> int:
        self.calls.append(call)
        self.timeouts.append(timeout)
        if self.gate is not None:
            await self.gate.wait()
        if self.fault is not None:
            raise self.fault
        return self.index

    async def add_voter(self, node_id: str, address: str, previous_index: int, *, timeout: float | None = None) -> int:
        return await self._answer("add_voter", node_id, address, previous_index, timeout=timeout)

    async def add_learner(
        self, node_id: str, address: str, previous_index: int, *, timeout: float | None = None
    ) -> int:
        return await self._answer("add_learner", node_id, address, previous_index, timeout=timeout)

    async def promote_learner(
        self, node_id: str, previous_index: int, *, min_applied_index: int = 0, timeout: float | None = None
    ) -> int:
        return await self._answer("promote_learner", node_id, previous_index, min_applied_index, timeout=timeout)

    async def demote_voter(self, node_id: str, previous_index: int, *, timeout: float | None = None) -> int:
        return await self._answer("demote_voter", node_id, previous_index, timeout=timeout)

    async def remove_member(self, node_id: str, previous_index: int, *, timeout: float | None = None) -> int:
        return await self._answer("remove_member", node_id, previous_index, timeout=timeout)

    async def transfer_leadership(
        self,
        node_id: str = "",
        address: str = "",
        *,
        candidates: tuple[tuple[str, str], ...] = (),
        max_lag: int | None = None,
        timeout: float | None = None,
    ) -> None:
        await self._answer("transfer_leadership", node_id, address, candidates, max_lag, timeout=timeout)

    async def barrier(self, *, timeout: float | None = None) -> int:
        return await self._answer("barrier", timeout=timeout)

    async def verify_leader(self, *, timeout: float | None = None) -> None:
        await self._answer("verify_leader", timeout=timeout)

    async def finalize_upgrade(self, *, timeout: float | None = None) -> int:
        return await self._answer("finalize_upgrade", timeout=timeout)

    async def defragment(self, *, min_percent: int = 0, dry_run: bool = False, rewrite: bool = False) -> Defragmented:
        return Defragmented(100, await self._answer("defragment", min_percent, dry_run, timeout=None))

    async def digest(self, index: int = 0, *, timeout: float | None = None) -> Digest:
        return Digest(await self._answer("digest", index, timeout=timeout), "c0ffee", 5)

    async def backup(self) -> AsyncGenerator[bytes, None]:
        await self._answer("backup", timeout=None)
        for part in (b"one", b"two"):
            yield part

    async def correct_time(self, *, dry_run: bool = False, timeout: float | None = None) -> TimeCorrection:
        await self._answer("correct_time", dry_run, timeout=timeout)
        return TimeCorrection(9000, 1000)

    def steady_ms(self) -> int:
        return time.time_ns() // 10**6

    async def entries(self, after: int) -> tuple[bytes, int]:
        self.calls.append(("entries", after))
        return (b"one", 9) if after < 9 else (b"", 9)

    async def snapshot(self, *, timeout: float | None = None) -> int:
        return await self._answer("snapshot", timeout=timeout)

    async def shutdown(self) -> None:
        self.calls.append(("shutdown",))
        self.stopped.set()

    def watch(self, callback: Callable[[], None]) -> Callable[[], None]:
        self.callbacks.append(callback)
        return lambda: self.callbacks.remove(callback) if callback in self.callbacks else None
