"""A node whose disk is as full as its files make it."""

from __future__ import annotations

import os
from dataclasses import replace
from math import inf

from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import Violation

RESERVE_BYTES = 512 << 10
SMALL_DISK_BYTES = 4 * RESERVE_BYTES
"""A smaller disk would have a smaller reserve."""


def _size_of(directory):
    with os.scandir(directory) as entries:
        return sum(_size_of(entry) if entry.is_dir() else entry.stat().st_size for entry in entries)


class PressureNode(SimNode):
    def __init__(self, cluster, id, clock):
        super().__init__(cluster, id, clock)
        self.disk_bytes = cluster.load.disk_bytes
        """What the files of the node may take."""
        self.left_by_other_program = inf
        """Like `disk_bytes`, while another program takes space."""

    def settings(self):
        settings = super().settings()
        return replace(
            settings,
            raft=replace(settings.raft, max_inflight_bytes=1 << 20),
            grpc=replace(settings.grpc, raw_retention=self.cluster.load.raw_retention_seconds),
            redis=replace(settings.redis, databases=1),
            # The values of the loads are monotonous, so they fill a disk much later if they are compressed.
            storage=replace(settings.storage, reserve_bytes=RESERVE_BYTES, compression=self.cluster.seed % 4 == 3),
        )

    def space(self):
        available = min(self.disk_bytes, self.left_by_other_program)
        if available == inf:
            return super().space()
        free = available - _size_of(self.directory)
        if free <= 0:
            self.cluster.world.fail(Violation(f"{self.id} has used up its reserve, so not even deletes work"))
        return free, max(available, SMALL_DISK_BYTES)

    def _size_that_leaves(self, free_bytes):
        """Free pages of the state count as free space. But the log cannot use them, so they count only for a part."""
        engine = self.group.replica.engine
        free_pages = engine.size_bytes() - engine.used_bytes() if self.running else 0
        return _size_of(self.directory) + free_bytes - min(free_pages, free_bytes // 4)

    def backlogs(self):
        """Return the chores that have a backlog, with its size. `Scheduler.backlog_of` would repeat an old figure as
        long as the pages are not cached."""
        view = self.group.replica.view
        with self.loop.inside():
            chores = [chore for scheduler in self.process.schedulers for chore in scheduler.chores]
            return {chore: size for chore in chores if (size := view.peek(lambda _, chore=chore: chore.backlog()))}

    def shrink_disk(self, room_bytes):
        """Leave this much room above the reserve."""
        self.disk_bytes = self._size_that_leaves(RESERVE_BYTES + room_bytes)

    def take_space(self, free_bytes):
        """Let another program take all space but this, and but that for the writes that the node has acknowledged. A
        node cannot flush these into space that is gone, whatever it does."""
        view = self.group.replica.view
        unflushed = view.unflushed_bytes + view.buffer.size_bytes if self.running else _size_of(self.directory / "log")
        left_bytes = self._size_that_leaves(free_bytes) + 3 * unflushed // 2
        self.left_by_other_program = min(self.left_by_other_program, left_bytes)
