"""Copies the data of running nodes in all the ways of administrators, and compares each copy with the committed log."""

from __future__ import annotations

import asyncio
import io
from contextlib import aclosing, closing
from random import Random
from typing import TYPE_CHECKING

from elastickv.errors import KvError
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer
from elastickv.runtime.copies.digests import digest_of_pairs
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.log.archive_format import records_in
from tests.kit.sim.failing.download import Download, record_files
from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import InjectedMemoryError, expect

if TYPE_CHECKING:
    from tests.kit.sim.failing.cluster import FailingCluster

Pairs = list[tuple[bytes, bytes]]
KINDS = ("long_read", "backup", "digest", "archive", "download", "administer")
FROM_OUTSIDE = ("download", "administer")
"""These run on the loop of the clients, and the others on that of the node."""


class Copies:
    def __init__(self, cluster: FailingCluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._kinds = ["long_read", *rng.sample(KINDS, 2)]
        self._files: list[bytes] = []
        """What the RDB files must be that nodes have begun to send."""

    def started(self, node: SimNode) -> None:
        if "download" in self._kinds:
            record_files(self._cluster, node, self._files)

    def truth(self, index: int) -> Pairs:
        """Return the data after this log entry."""
        layer = Layer()
        merge_entries(layer, map(self._cluster.invariants.committed_entry, range(1, index + 1)))
        return sorted((key, value) for key, value in layer.puts.items() if value is not None)

    def check(self, what: str, index: int, pairs: Pairs) -> None:
        wrong = {key for key, _ in set(pairs) ^ set(self.truth(index))}
        expect(not wrong, f"{what} does not show the data after entry {index}: {sorted(wrong)[:5]}")

    async def work(self) -> None:
        """Begin a request now and then, mostly at the node that fails."""
        cluster, rng = self._cluster, self._rng
        while await cluster.next_request(counted=False):
            node = rng.choice([cluster.failure.node] * 2 + [None]) or rng.choice(list(cluster.nodes.values()))
            if node.up:
                kind = rng.choice(self._kinds)
                (cluster.client_loop if kind in FROM_OUTSIDE else node.loop).create_task(self._ask(node, kind))
            await asyncio.sleep(rng.random() * (0.02 + cluster.world.now / 10))

    async def _ask(self, node: SimNode, kind: str) -> None:
        cluster = self._cluster
        try:
            await getattr(self, f"_{kind}")(node)
        except (KvError, InjectedMemoryError) as error:
            cluster.note(node.id, f"no {kind}", error)
            cluster.counts[f"{kind}: refused"] += 1
        except Exception as error:
            cluster.world.fail(error)
        else:
            cluster.counts[f"{kind}: right"] += 1

    async def _download(self, node: SimNode) -> None:
        earlier = len(self._files)
        file = await Download(self._cluster, node).file()
        expect(file in self._files[earlier:], f"an RDB file from {node.id} does not show the moment of its SYNC")

    async def _long_read(self, node: SimNode) -> None:
        """Read from a view of the committed data as slowly as a client may: one half now, and the other much later."""
        await node.store.read_barrier()
        index = node.group.replica.machine.index
        view, _ = type(node.store).committed(node.store, lambda: None)  # not that of `record_files`
        with closing(view):
            first = list(view.scan(b"", b""))
            middle = first[len(first) // 2][0] if first else b""
            await asyncio.sleep(self._rng.choice([0.01, 0.1, 1.5]))
            pairs = [pair for pair in first if pair[0] < middle] + list(view.scan(middle, b""))
        self.check(f"a long read at {node.id}", index, pairs)

    async def _backup(self, node: SimNode) -> None:
        async with aclosing(node.control.backup()) as stream:
            parts = [part async for part in stream]
        reader = BackupReader(io.BytesIO(b"".join(parts)), "the backup")
        self.check(f"a backup of {node.id}", reader.header.index, list(reader.pairs()))

    async def _digest(self, node: SimNode) -> None:
        digest = await node.control.digest()
        right = digest_of_pairs(digest.index, [self.truth(digest.index)])
        expect(digest == right, f"{node.id} has {digest} instead of {right}")

    async def _archive(self, node: SimNode) -> None:
        """The reply has the next entries, or says where the archive must begin again."""
        after = self._rng.randint(0, node.group.replica.machine.index)
        data, last = await node.control.entries(after)
        for record in records_in(data):
            wanted = range(after + 1, last + 1) if record.entries else ()
            right = list(map(self._cluster.invariants.committed_entry, wanted))
            expect(list(record.entries) == right, f"{node.id} has other entries for an archive than {wanted}")

    async def _administer(self, node: SimNode) -> None:
        await self._cluster.administration.call_any(node)
