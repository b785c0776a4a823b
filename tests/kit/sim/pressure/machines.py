"""A node whose disk is as full as its files make it."""

from __future__ import annotations

import os
from dataclasses import replace

from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import Violation

RESERVE_BYTES = 512 << 10
RAW_RETENTION_SECONDS = 0.002
SMALL_DISK_BYTES = 4 * RESERVE_BYTES


def _size_of(directory):
    with os.scandir(directory) as entries:
        return sum(_size_of(entry) if entry.is_dir() else entry.stat().st_size for entry in entries)


class PressureNode(SimNode):
    def settings(self):
        settings = super().settings()
        return replace(
            settings,
            raft=replace(settings.raft, max_inflight_bytes=1 << 20),
            grpc=replace(settings.grpc, raw_retention=RAW_RETENTION_SECONDS),
            redis=replace(settings.redis, databases=1),
            storage=replace(settings.storage, reserve_bytes=RESERVE_BYTES),
        )

    def space(self):
        if not self.cluster.load.has_small_disks:
            return super().space()
        free = SMALL_DISK_BYTES - _size_of(self.directory)
        if free <= 0:
            self.cluster.world.fail(Violation(f"{self.id} has used up its reserve, so not even deletes work"))
        return free, SMALL_DISK_BYTES
