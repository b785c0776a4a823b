"""The runs of `server`, in which the state of one node is damaged. It must be repaired without an operator.

Whole pages are only destroyed where LMDB survives that. tests/kit/clusters/damage.py has the others, for processes.
"""

from __future__ import annotations

import re
from dataclasses import replace
from random import Random

from elastickv.storage.checksums import with_checksum
from elastickv.storage.compression.catalog import is_key_of_copy
from elastickv.storage.state.lmdb_engine import DATA, MARK
from tests.kit.sim import changing_values
from tests.kit.sim.changing_values import ChangingValues
from tests.kit.sim.cluster import RECOVERY_SECONDS
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.cluster import ServerCluster


class DamageCluster(ServerCluster):
    compare_seconds = 4.0

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._damage_rng = Random(f"damage/{seed}")
        self.profile = replace(self.profile, flush_seconds=0.02, think_seconds=0.4, buffer_bytes=0)
        self.features = [name for name in self.features if name not in ("previous format", "examples")]
        self._older = []
        self.tight_disks = False
        self._damage_at = self._damage_rng.randint(4, 16)
        self._changing = ChangingValues(self) if seed % 4 == 3 else None
        if self._changing:
            self.thresholds |= changing_values.THRESHOLDS

    async def _work(self) -> None:
        changing = self._changing and self.spawn(self._changing.work())
        await super()._work()
        if changing:
            await changing

    async def next_request(self, counted: bool = True) -> bool:
        if self._exchanges_left <= self._damage_at:
            self._damage_at = -1000
            self.world.after(0.0, self._damage)
        return await super().next_request(counted)

    def _damage(self) -> None:
        rng = self._damage_rng
        node = rng.choice([self.leader(), None]) or rng.choice(list(self.nodes.values()))
        if not node.running or node.group.replica.paused:
            return
        kind = rng.choice(["bits", "bits", "bits", "bits", "header", "other data"])
        self.note(node.id, "damage", kind)
        self.counts[f"damage: {kind}"] += 1
        environment = node.group.replica.engine._environment
        if kind == "other data":
            with environment._environment.begin(environment.handle(DATA), write=True) as transaction:
                transaction.put(b"\xfe", with_checksum(b"\xfe", b"only here"))
            return
        with (node.directory / "state/data.mdb").open("r+b", buffering=0) as file:
            if kind == "header":
                self.faults.kill(node, 0.1)
                file.write(bytes(8192))
                return
            with environment.begin(DATA) as transaction:
                records = list(transaction.cursor())
                beside_mark = transaction.cursor(environment.handle(MARK))
                records += [(key, stored) for key, stored in beside_mark if is_key_of_copy(key)]
            content, share = file.readall(), rng.choice([0.05, 0.3, 1.0])
            for key, stored in [one for one in records if rng.random() < share]:
                record = key + stored if key + stored in content else stored  # a large value has pages of its own
                back = 1 + int(rng.random() * len(record))
                for found in re.finditer(re.escape(record), content):
                    file.seek(found.end() - back)
                    file.write(bytes([content[found.end() - back] ^ 8]))
        if rng.random() < 0.3:
            self.world.after(rng.random(), lambda: self.fault_schedule.over or self.faults.kill(node, 0.1))

    def count(self, node: SimNode) -> None:
        super().count(node)
        self.counts[f"repairs of {node.id}"] = len(node.group.replica.data_dir.repairs)

    def _repair(self) -> None:
        super()._repair()
        for node in self.nodes.values():
            if not node.running:
                node.start()
        before = max(node.process.comparisons.results.began_ms for node in self.nodes.values())

        def agreed() -> bool:
            return all(node.process.comparisons.results.agreed_ms > before for node in self.nodes.values())

        self._wait(agreed, self.world.now + RECOVERY_SECONDS, "the nodes do not agree on their data")
        if self._changing:
            self._changing.check()
