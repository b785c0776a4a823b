"""Runs that begin with a release whose format is too old for this one. During all other faults, an operator tries this
release on single nodes, and takes it back. Then all nodes get it, at once or one by one."""

from __future__ import annotations

from random import Random

from elastickv.formats import SUPPORTED, FormatRange
from elastickv.raft.types import EntryKind
from elastickv.storage.codec import decode_conf_change
from tests.kit.sim.cluster import Cluster, Result
from tests.kit.sim.node import SimNode
from tests.kit.sim.profile import draw
from tests.kit.sim.violation import expect


class Replacements:
    """Takes the place of `upgrades.Upgrades`."""

    def __init__(self, cluster: Cluster, rng: Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._old = FormatRange(1, rng.choice([2, 3, SUPPORTED.oldest - 1]))
        self._for_good_at = rng.uniform(2.0, 6.0)
        self._spread = rng.choice([0.0, 0.3, 2.0])
        self._for_good = False

    def added(self, node: SimNode) -> None:
        node.formats = SUPPORTED if self._for_good else self._old

    def begin(self) -> None:
        self._cluster.world.after(0.3 + 0.7 * self._rng.random(), self._act)

    def _act(self) -> None:
        cluster = self._cluster
        for node in list(cluster.nodes.values()):
            if node.formats == SUPPORTED:
                self._restart(node, self._old)  # fails if its directory is too new
        if not cluster.invariants.configurations:
            self.begin()
        elif cluster.world.now >= self._for_good_at:
            self._for_good = True
            for node in cluster.nodes.values():
                cluster.world.after(self._spread * self._rng.random(), lambda node=node: self._restart(node, SUPPORTED))
        else:
            self._try(self._rng.choice(list(cluster.nodes.values())))
            self.begin()

    def _try(self, node: SimNode) -> None:
        """A node that is the only voter would raise the version."""
        if all(len(state.voters) > 1 for state in self._cluster.invariants.configurations.values()):
            self._restart(node, SUPPORTED)

    def _restart(self, node: SimNode, formats: FormatRange) -> None:
        self._cluster.note(node.id, "release", formats)
        node.formats = formats
        if node.running:
            node.crash()
            node.start()


class RaisingCluster(Cluster):
    def __init__(self, seed: int) -> None:
        rng = Random(f"raising/{seed}")
        voters = rng.choice([3, 3, 5])
        # The clients call the stores, because the APIs cannot run with the old format.
        profiles = iter(lambda: draw(rng, voters, 10.0), None)
        super().__init__(seed, voters=voters, profile=next(profile for profile in profiles if not profile.redis))
        self.upgrades = Replacements(self, rng)

    def started(self, node: SimNode) -> None:
        super().started(node)
        replica = node.group.replica

        def serving() -> None:
            version = replica.view.format_version
            expect(version in node.formats, f"{node.id} serves with the format version {version}")

        node.store.hooks.on_serving.append(serving)

    def _result(self) -> Result:
        committed = map(self.invariants.committed_entry, sorted(self.invariants.committed)[1:])
        changes = [decode_conf_change(entry.data) for entry in committed if entry.kind is EntryKind.CONFIG]
        raised = [change.format_version for change in changes if change.format_version]
        expect(raised == [SUPPORTED.oldest], f"the log raises the format version to {raised}")
        return super()._result()
