"""The measurements. Each yields rows of the table: what is measured, and the result."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial

from tests.bench.large.scene import Setup
from tests.bench.majority.scene import Observed, documented_limit, scene
from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import Node
from tests.kit.clusters.machines import DiskSpeed
from tests.kit.large_data import states
from tests.kit.large_data.contents import TABLE

Rows = Iterator[tuple[str, str]]
USUAL = DiskSpeed(reads_per_second=3000, bytes_per_second=125_000_000)
THIRD = DiskSpeed(reads_per_second=1000, bytes_per_second=42_000_000)
_WARM_UP_SECONDS = 30.0


def _command(*words: str, db: int = 0) -> Callable[[Node], object]:
    def send(node: Node) -> None:
        # FT.DROPINDEX DD answers when the documents are gone, so nobody waits for a reply.
        with node.redis(db=db) as client:
            connection = client.connection_pool.get_connection()
            connection.send_command(*words)
            if connection.can_read(timeout=5):
                connection.read_response()

    return send


def _delete_table(node: Node) -> None:
    with closing(dynamo_client.client(f"http://{node.dynamo_address}", read_timeout=60)) as client:
        client.delete_table(TableName=TABLE)


DELETIONS = {
    "XTRIM": _command("XTRIM", "long-stream:0", "MAXLEN", "1000"),
    "DEL": _command("DEL", "long-stream:1"),
    "DeleteTable": _delete_table,
    "FLUSHDB": _command("FLUSHDB", db=1),
    "FT.DROPINDEX DD": _command("FT.DROPINDEX", "documents", "DD"),
}


@dataclass
class Measurements:
    setup: Setup
    state: states.State
    memory_bytes: int
    seconds: float

    def _summary(self, observed: Observed) -> str:
        share = max(observed.unflushed_bytes.values(), default=0) / documented_limit(self.memory_bytes)
        errors = f" ({observed.errors[0]})" if observed.errors else ""
        return (
            f"{observed.elections} elections, {len(observed.unready)} unready or ended nodes, "
            f"{len(observed.errors)} errors{errors}; {observed.writes_per_second:,.0f} writes a second, the longest "
            f"{observed.longest_write:.2f} s, of another client {observed.longest_other_write:.2f} s; "
            f"the longest pause {observed.longest_pause:.2f} s; unflushed changes {share:.2f} of the limit"
        )

    def deletions(self) -> Rows:
        with scene(self.setup, self.state, self.memory_bytes, [USUAL, THIRD, THIRD]) as running:
            leader = running.cluster.nodes[0]
            yield "No deletion", self._summary(running.observe(2 * _WARM_UP_SECONDS))
            for name, delete in DELETIONS.items():
                yield name, self._summary(running.observe(self.seconds, partial(delete, leader)))
                if len(running.cluster.running) < len(running.cluster.nodes):
                    return
                used = [
                    node.status()["state_bytes"] - node.status()["reclaimable_bytes"] for node in running.cluster.nodes
                ]
                print("  data in the files:", ", ".join(f"{size / 1e9:.2f} GB" for size in used))

    def _healthy_rate(self, third_disk: DiskSpeed) -> float:
        with scene(self.setup, self.state, self.memory_bytes, [USUAL, USUAL, third_disk], entry=1) as running:
            time.sleep(_WARM_UP_SECONDS)
            observed = running.observe(self.seconds)
        print(f"  three healthy nodes: {self._summary(observed)}")
        return observed.writes_per_second

    def slow_writes(self) -> Rows:
        # A limit of writes needs a loop device, which costs the shared cores time. So the healthy node has one, too.
        healthy = replace(USUAL, writes_per_second=1_000_000)
        return self._slow_follower("writes slowly", replace(USUAL, writes_per_second=500), healthy)

    def slow_reads(self) -> Rows:
        return self._slow_follower("reads slowly", replace(USUAL, reads_per_second=100), USUAL)

    def _slow_follower(self, what: str, disk: DiskSpeed, healthy_disk: DiskSpeed) -> Rows:
        healthy_rate = self._healthy_rate(healthy_disk)
        with scene(self.setup, self.state, self.memory_bytes, [USUAL, USUAL, disk], entry=1) as running:
            leader, _, slow = running.cluster.nodes
            time.sleep(_WARM_UP_SECONDS)
            observed = running.observe(self.seconds)
            share = observed.writes_per_second / healthy_rate
            yield f"A follower {what}", f"{share:.2f} of the rate of three healthy nodes; {self._summary(observed)}"
            if slow.running:
                print(f"  {slow.id} warns: {slow.status().get('warnings')}")
            observed = running.observe(_WARM_UP_SECONDS, leader.process.terminate)
            observed.unready.discard(leader.id)
            successor = running.cluster.leader()
            yield "Then the leader stops", f"{successor.id if successor else 'nobody'} leads; {self._summary(observed)}"
