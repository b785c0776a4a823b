"""Nodes with --raftBootstrap create one cluster, and the simulation notices if they do not.

python -m tests.kit.sim --founding --seeds 1000        any number of seeds
"""

import pytest

from elastickv.runtime.members.bootstrap import Bootstrap
from tests.kit.compiled import needs_source
from tests.kit.sim.cluster import Result
from tests.kit.sim.forwarding.cluster import ForwardingCluster
from tests.kit.sim.founding import FoundingCluster
from tests.kit.sim.links.clients import Client
from tests.kit.sim.runner import first_violation, run_seed


def test_the_seeds_pass_and_founders_compete():
    marks = set()
    for seed in range(20):
        outcome = run_seed(seed, "founding")
        assert isinstance(outcome, Result), str(outcome)
        marks.update(outcome.marks)
    assert "a founder gives way to another one" in marks


def no_promises_are_needed(monkeypatch):
    monkeypatch.setattr(Bootstrap, "_lacking_promises", lambda *_: "")


def no_founder_gives_way(monkeypatch):
    original = Bootstrap.promise
    monkeypatch.setattr(Bootstrap, "promise", lambda self, to: self._replica.data_dir.promised_to or original(self, to))


BUGS = {
    no_promises_are_needed: (0, "a second cluster"),
    no_founder_gives_way: (0, "no cluster is created"),
}
"""A seed that has found the bug, which is tried first, and the violation."""


@pytest.mark.timeout(600)
@needs_source
@pytest.mark.parametrize("inject", BUGS)
def test_the_simulation_finds_the_bug(inject, monkeypatch):
    monkeypatch.setattr("tests.kit.sim.short_run.RECOVERY_SECONDS", 15.0)
    inject(monkeypatch)
    seed, violation = BUGS[inject]
    assert violation in str(first_violation(map(FoundingCluster, [seed, *range(500)])))


def test_a_node_that_has_long_had_no_cluster_refuses_at_once_and_stays_idle():
    class Alone(ForwardingCluster):
        def _run(self):
            self.add_node("n1").start()
            self.world.run_until(5.0)
            steps, client = self.world.steps, Client(self.nodes["n1"])
            client.send("INCR a")
            self.world.run_until(5.5)
            return client.received, self.world.steps - steps

    reply, steps = Alone(0, request_seconds=3.0).run()
    assert "CLUSTERDOWN no leader" in reply
    assert steps < 1000
