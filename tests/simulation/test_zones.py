"""The leadership returns to the preferred zones without flapping, and no write waits for a learner."""

import random
from dataclasses import replace
from itertools import pairwise

import pytest

from elastickv.raft.types import Kind
from elastickv.runtime.identity.peers import Peers
from tests.kit.compiled import needs_source
from tests.kit.sim.cluster import Cluster
from tests.kit.sim.node import SimNode
from tests.kit.sim.profile import draw
from tests.kit.sim.runner import first_violation
from tests.kit.sim.zones import Zones

OF = {"n1": "a", "n2": "b", "n3": "c"}
STABLE = 1.0
HOLD = 6 * STABLE


def preferring(*zones):
    return Zones(OF, dict.fromkeys(OF, zones), stable_timeouts=STABLE)


class Scenario(Cluster):
    """A cluster without random faults, in which `steps` moves the time."""

    def __init__(self, zones, steps, node=SimNode, **changes):
        calm = {"fault_seconds": 1e9, "loss": 0.0, "reordering": 0.0, "doubling": 0.0, "redis": False, "clients": 3}
        fast = {"delay_seconds": 0.002, "disk_seconds": 0.0001, "think_seconds": 1.0, "request_seconds": 3.0}
        profile = replace(draw(random.Random(0), 3, 2.0), **calm | fast | changes)
        super().__init__(2, profile=profile, zones=zones, node=node)
        self.thresholds, self._steps = {}, steps

    def _recover(self):
        self._steps(self)
        super()._recover()

    def sleep(self, seconds):
        self.world.run_until(self.world.now + seconds)

    def until_leads(self, id):
        """Return how long that took."""
        began = self.world.now
        self._wait(lambda: self.nodes[id].up and self.nodes[id].store.serving, began + 60, f"{id} does not lead", 0.05)
        return self.world.now - began

    def leaders(self):
        return list(self.invariants.leaders.values())

    def intercept(self, handle):
        """`handle` gets each message and the function that sends it."""
        send = self.network.send
        self.network.send = lambda link, message, to: handle(message, lambda: send(link, message, to))


def test_the_second_zone_leads_while_the_first_is_down():
    def steps(cluster):
        cluster.until_leads("n3")
        cluster.nodes["n3"].lose_power()
        cluster.until_leads("n2")
        assert cluster.nodes["n1"].control.status().facts["member_zones"]["n3"]["zone"] == "c"
        cluster.nodes["n3"].start()
        assert cluster.until_leads("n3") >= STABLE

    Scenario(preferring("c", "b"), steps).run()


def test_a_node_that_crashes_again_and_again_waits_longer_each_time():
    def steps(cluster):
        waits, node = [], cluster.nodes["n3"]
        for _ in range(4):
            waits.append(cluster.until_leads("n3"))
            node.crash()
            cluster.sleep(1.5)
            node.start()
        assert all(wait > STABLE * 2**number for number, wait in enumerate(waits[1:])), waits

    Scenario(preferring("c"), steps).run()


def test_transfers_that_fail_become_rare():
    def steps(cluster):
        attempts = []
        cluster.until_leads("n3")
        cluster.nodes["n3"].crash()
        cluster.sleep(2)
        cluster.nodes["n3"].start()

        def lose_two(message, send):
            if message.kind is not Kind.TIMEOUT_NOW or len(attempts) == 2:
                send()
            elif not attempts or cluster.world.now > attempts[-1] + 1.1:
                attempts.append(cluster.world.now)

        cluster.intercept(lose_two)
        cluster.until_leads("n3")
        pauses = [after - before for before, after in pairwise([*attempts, cluster.world.now])]
        assert all(pause > STABLE * 2 * 2**number for number, pause in enumerate(pauses)), pauses
        assert len(pauses) == 2

    Scenario(preferring("c"), steps).run()


@pytest.mark.parametrize("restarts", [False, True])
def test_a_transfer_on_request_lasts_for_a_while_or_until_the_former_leader_restarts(restarts):
    def steps(cluster):
        cluster.until_leads("n3")
        cluster.nodes["n3"].transfer("n2")
        cluster.until_leads("n2")
        if restarts:
            cluster.nodes["n3"].crash()
            cluster.nodes["n3"].start()
        assert (cluster.until_leads("n3") < HOLD * 0.9) == restarts

    Scenario(preferring("c"), steps).run()


def test_planned_restarts_do_not_make_the_wait_longer():
    def steps(cluster):
        node = cluster.nodes["n3"]
        cluster.until_leads("n3")
        for _ in range(4):
            node.transfer("n2")
            cluster.sleep(1)
            node.crash()
            node.start()
            assert cluster.until_leads("n3") < 4 * STABLE

    Scenario(preferring("c"), steps).run()


@pytest.mark.parametrize("fault", ["full disk", "stopping", "defragmentation"])
def test_the_leadership_does_not_return_to_a_node_that_is_not_fit(fault):
    def steps(cluster):
        node = cluster.nodes["n3"]
        cluster.until_leads("n3")
        if fault == "full disk":
            node.scarce_since = cluster.world.now
        else:
            node.transfer("")
        cluster.until_leads("n1")  # the second choice, although n2 has the higher ID
        if fault == "stopping":
            node.process.readiness.stop()
        terms = len(cluster.leaders())
        if fault == "defragmentation":
            with node.group.standing.occupied():
                cluster.sleep(2 * HOLD)
        else:
            cluster.sleep(2 * HOLD)
        assert len(cluster.leaders()) == terms
        assert cluster.nodes["n1"].control.status().facts["leader_zone_obstacle"] == "n3 is not ready to lead"
        if fault == "stopping":
            node.crash()

    Scenario(preferring("c", "a"), steps).run()


CIRCLE = replace(preferring(), preferred={"n1": ("b", "a", "c"), "n2": ("c", "b", "a"), "n3": ("a", "c", "b")})
"""Each node agrees with the next one that this is the better of the two."""


def test_nodes_that_prefer_each_other_do_not_pass_the_leadership_around():
    cluster = Scenario(CIRCLE, lambda cluster: cluster.sleep(5 * STABLE))
    cluster.run()
    assert cluster.leaders() == ["n1"]


@needs_source
def test_the_simulation_finds_a_leader_that_ignores_the_preference_of_the_others(monkeypatch):
    original = Peers.check

    def check(peers, peer, *, calling):
        return original(peers, replace(peer, leader_zones=peers._hello().leader_zones), calling=calling)

    monkeypatch.setattr(Peers, "check", check)
    cluster = Scenario(replace(CIRCLE, stable_timeouts=0.1), lambda cluster: None)
    assert "without a reason" in first_violation([cluster])[1]


class RoomyNode(SimNode):
    def settings(self):
        settings = super().settings()
        return replace(settings, raft=replace(settings.raft, max_inflight_bytes=16 << 20))


def test_no_write_waits_for_a_learner_and_a_far_one_can_be_promoted_under_load():
    def write_for(cluster, seconds):
        """Return the number of writes, one after the other."""
        leader, end, done = cluster.leader(), cluster.world.now + seconds, []

        async def write():
            while cluster.world.now < end:
                done.append(await leader.store.execute(lambda view: view.put(b"Eload", b"x")))

        leader.loop.create_task(write())
        cluster.world.run_until(end)
        return len(done)

    def lag(cluster):
        return cluster.leader().control.status().facts["member_lags"]["n4"]

    def steps(cluster):
        learner, leader = cluster.nodes["n4"], cluster.leader()
        usual = write_for(cluster, 0.3)
        learner.pause()
        assert write_for(cluster, 0.3) > 0.8 * usual
        cluster.sleep(2)
        assert 2 < lag(cluster)["seconds"] < 2.6
        learner.resume(learner.life)
        cluster.sleep(1)
        assert lag(cluster)["seconds"] < 0.1

        cluster.intercept(lambda message, send: cluster.world.after(0.3, send) if message.to == "n4" else send())
        assert write_for(cluster, 0.4) > usual
        assert lag(cluster)["entries"] > 64
        leader.loop.create_task(leader.control.add_voter("n4", learner.address, 0))
        write_for(cluster, 0.6)
        assert "n4" in leader.group.replica.peers.voters

    changes = {"log_retain": 5000, "max_append_bytes": 1 << 20, "log_cache_bytes": 1 << 20}
    Scenario(Zones(learners=1), steps, RoomyNode, **changes).run()
