"""Causes random faults.

Each kind of fault is a method. A seed uses some of them (`profile`). Every fault is repaired after some time, so that
the cluster can make progress.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from itertools import product
from random import Random
from typing import TYPE_CHECKING

from elastickv.errors import KvError
from elastickv.raft.types import NodeId
from elastickv.transport.base import LOST_LOG, Refusal
from tests.kit.sim.copies import Copy
from tests.kit.sim.node import SimNode
from tests.kit.sim.operator import Operator
from tests.kit.sim.profile import PACE_ERROR

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster


class FaultSchedule:
    def __init__(self, cluster: Cluster, rng: random.Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self.operator = Operator(cluster, rng)
        self.over = False
        self._kinds: dict[str, Callable[[], None]] = {
            "crash": self._crash,
            "power_cut": self._power_cut,
            "partition": self._partition,
            "isolate_leader": self._isolate_leader,
            "one_way": self._one_way,
            "bridge": self._bridge,
            "pause": lambda: self._pause(self._any()),
            "pause_leader": lambda: self._pause(self._cluster.leader() or self._any()),
            "slow_disk": self._slow_disk,
            "transfer": self._transfer,
            "member": self.operator.change_something,
            "lose_disk": self.operator.lose,
            "lose_log": lambda: self.operator.lose("log"),
            "lose_state": lambda: self.operator.lose("state"),
            "full_disk": self._full_disk,
            "scarce_disk": self._scarce_disk,
            "wall_clock": self._wall_clock,
            "snapshot": self._snapshot,
            "pace": self._pace,
            "packet_loss": self._packet_loss,
            "reset": self._reset,
            "lease_expiry": self._lease_expiry,
            "repeated_leader_loss": self._repeated_leader_loss,
            "paused_leader": self._paused_leader,
            "paused_voters": self._paused_voters,
            "paused_machine": self._paused_machine,
            "hanging_sync": self._hanging_sync,
            "copy": self._copy,
            "false_blame": self._false_blame,
            "move": self.operator.move,
        }

    def begin(self) -> None:
        self._wait()

    def _wait(self) -> None:
        profile = self._cluster.profile
        self._cluster.world.after(self._rng.expovariate(1.0) * profile.fault_seconds, self._cause_fault)

    def _cause_fault(self) -> None:
        if self.over:
            return
        kind = self._rng.choice(self._cluster.profile.faults)
        self._cluster.note("", "fault", kind)
        self._kinds[kind]()
        self._wait()

    def _any(self) -> SimNode:
        return self._rng.choice(list(self._cluster.nodes.values()))

    def _while(self, mean: float) -> float:
        return self._rng.expovariate(1.0) * mean

    # -- processes and disks ------------------------------------------------------------------------------------------

    def _crash(self) -> None:
        leader = self._cluster.leader()
        node = leader if leader is not None and self._rng.random() < 0.4 else self._any()
        self._rng.choice([node.crash, node.crash, node.lose_power])()
        self._restart(node, self._while(self._cluster.profile.down_seconds))

    def making_room(self, follower: SimNode) -> None:
        """Kill a follower while it deletes its state for a snapshot or soon after, or its leader, or both."""
        cluster = self._cluster

        def crash(node: SimNode | None) -> None:
            if node is not None and node.running and not self.over:
                node.crash()
                self._restart(node, self._while(cluster.profile.down_seconds))

        for node in (follower, cluster.leader()) if "crash" in cluster.profile.faults else ():
            if self._rng.random() < 0.3:
                cluster.world.after(self._while(10 * cluster.profile.disk_seconds), lambda node=node: crash(node))

    def _power_cut(self) -> None:
        """Stop all nodes at the same time."""
        for node in list(self._cluster.nodes.values()):
            node.lose_power()
            self._restart(node, self._while(0.5))

    def _restart(self, node: SimNode, delay: float) -> None:
        def start() -> None:
            if not node.running:
                node.start()

        self._cluster.world.after(delay, start)

    def _pause(self, node: SimNode, *, with_clock: bool = False) -> None:
        node.pause(with_clock=with_clock)
        life = node.life
        self._cluster.world.after(self._while(1.2), lambda: node.resume(life))

    def _paused_machine(self) -> None:
        """Pause a virtual machine together with its clock, if the cluster is set up for that."""
        cluster = self._cluster
        with_clock, leader = not cluster.profile.lease_reads, cluster.leader()
        if self._rng.random() < 0.5:
            self._paused_leader(with_clock=with_clock)
        else:
            self._pause(leader if leader and self._rng.random() < 0.5 else self._any(), with_clock=with_clock)

    def _hanging_sync(self) -> None:
        """Let no write of a node reach its disk for some time, or until the cluster has recovered without it."""
        cluster = self._cluster
        leader = cluster.leader()
        if leader is None or any(node.running and node.threads.hung for node in cluster.nodes.values()):
            return
        threads = (leader if self._rng.random() < 0.6 else self._any()).threads
        threads.hung = True

        def repair() -> None:
            if not self.over:
                threads.hung = False

        cluster.world.after(self._while(5.0), repair)

    def _copy(self) -> None:
        """Copy the disks of one node or of all, and later run the copies at other addresses for a while."""
        cluster, rng = self._cluster, self._rng
        if len(cluster.copies) > 3:
            return
        for node in list(cluster.nodes.values()) if rng.random() < 0.2 else [self._any()]:
            if node.group.replica.fresh:
                continue  # it has nothing of a member
            copy = Copy(node, len(cluster.copies))
            cluster.copies.append(copy)
            delay = self._while(1.0)
            self._restart(copy, delay)
            cluster.world.after(delay + 0.2 + self._while(1.0), copy.crash)

    def _false_blame(self) -> None:
        """Tell a node that it has lost log entries, as a node does that has mistaken another machine for it."""
        node, other = self._any(), self._any()
        if node.running:
            node.loop.call_soon(node.group.peer_refused_us, other.id, Refusal(LOST_LOG, "a false claim"))

    def _slow_disk(self) -> None:
        self._any().threads.slow_until = self._cluster.world.now + self._while(3.0)

    def _full_disk(self) -> None:
        """Fill the disk of a node for some time, so that all writes fail."""
        node = self._any()
        node.disk_full = True

        def empty() -> None:
            node.disk_full = False

        self._cluster.world.after(self._while(2.0), empty)

    def _scarce_disk(self) -> None:
        """Fill the disk of a node up to its reserve, so that it must only accept deletions."""
        node = self._any()
        if node.scarce_since:
            return
        node.scarce_since = self._cluster.world.now

        def enlarge() -> None:
            node.scarce_since = 0.0

        self._cluster.world.after(2.0 + self._while(3.0), enlarge)

    def _snapshot(self) -> None:
        """Request a snapshot, a compaction of the log and a defragmentation, as an operator does."""
        node = self._any()
        rewrite = Random(f"rewrite/{self._cluster.seed}/{self._cluster.world.now}").random() < 0.5

        async def make() -> None:
            try:
                await node.control.snapshot()
                await node.control.defragment(rewrite=rewrite)
            except KvError as error:
                self._cluster.note(node.id, "no snapshot or defragmentation", error)

        if node.up:
            node.loop.create_task(make())

    def _wall_clock(self) -> None:
        """Change the wall clock of a node, usually only for some time. The clocks of a majority stay right, because the
        cluster depends on that."""
        clock = self._any().clock
        others = [node.clock for node in self._cluster.nodes.values() if node.clock is not clock]
        wrong = sum(abs(other.wall) >= 1 for other in others)
        if wrong + 1 > (self._cluster.profile.voters - 1) // 2:
            return
        before = clock.wall
        change = self._rng.choice([-1, 1]) * self._rng.choice([1.0, 100.0, 1e9])
        clock.wall = max(before + change, -1.5e9)  # Linux refuses times before 1970
        if self._rng.random() < 0.7:

            def correct() -> None:
                clock.wall = before

            self._cluster.world.after(self._while(3.0), correct)

    def _pace(self) -> None:
        self._any().clock.set_pace(1.0 + self._rng.uniform(-PACE_ERROR, PACE_ERROR))

    # -- network ------------------------------------------------------------------------------------------------------

    def _cut(self, links: list[tuple[NodeId, NodeId]]) -> None:
        self._cut_for(links, 0.2 + self._while(2.0))

    def _cut_for(self, links: list[tuple[NodeId, NodeId]], seconds: float) -> None:
        if self.over:
            return  # the run has ended since this was scheduled
        repair = self._cluster.network.cut_links(links)
        self._cluster.note("", "cut", links)
        self._cluster.world.after(seconds, repair)

    def _partition(self) -> None:
        one: list[NodeId] = []
        other: list[NodeId] = []
        for node in self._cluster.nodes:
            (one if self._rng.random() < 0.5 else other).append(node)
        self._cut([*product(one, other), *product(other, one)])

    def _isolate_leader(self) -> None:
        leader = self._cluster.leader() or self._any()
        others = [node for node in self._cluster.nodes if node != leader.id]
        self._cut([*product([leader.id], others), *product(others, [leader.id])])

    def _one_way(self) -> None:
        """Cut the network of a node in one direction."""
        node = self._any().id
        others = [other for other in self._cluster.nodes if other != node and self._rng.random() < 0.7]
        self._cut(list(product([node], others)) if self._rng.random() < 0.5 else list(product(others, [node])))

    def _bridge(self) -> None:
        """Separate two halves of the cluster, but keep one node connected to both."""
        nodes = list(self._cluster.nodes)
        self._rng.shuffle(nodes)
        middle = nodes[1:]
        half = len(middle) // 2
        one, other = middle[:half], middle[half:]
        self._cut([*product(one, other), *product(other, one)])

    def _packet_loss(self) -> None:
        """Lose, duplicate and reorder many messages for a short time."""
        network, profile = self._cluster.network, self._cluster.profile
        faults = network.faults
        faults.drop, faults.duplicate, faults.reorder = 0.4, 0.3, 0.3

        def restore() -> None:
            if not self.over:
                faults.drop, faults.duplicate, faults.reorder = profile.loss, profile.doubling, profile.reordering

        self._cluster.world.after(self._while(1.0), restore)

    def _reset(self) -> None:
        """Reset connections of a running leader. Sometimes its network is cut immediately afterwards. So the others
        believe that it has stopped, while it still has a lease."""
        cluster, rng = self._cluster, self._rng
        node = cluster.leader() or self._any()
        others = [other for other in cluster.nodes if other != node.id and rng.random() < 0.8]
        for other in others:
            cluster.stream_faults.reset(node.id, other)
        if rng.random() < 0.5:
            # The last heartbeat may still be answered, so that the lease is as long as possible.
            links = [*product([node.id], others), *product(others, [node.id])]
            cluster.world.after(rng.random() * 0.1, lambda: self._cut_for(links, 2.0))

    # -- sequences of faults that would rarely happen by chance -------------------------------------------------------

    def _lease_expiry(self) -> None:  # noqa: C901
        """Test that a lease ends in time. One node loses its connection to the leader, while the others confirm the
        lease. When that node is about to start an election, the leader loses its connection to the others, too. Before
        that, they may have been restarted or paused, or the leadership may have been transferred."""
        cluster, rng = self._cluster, self._rng
        leader = cluster.leader()
        others = [node for node in cluster.nodes if leader is None or node != leader.id]
        if leader is None or not others:
            return
        leader_id, rival = leader.id, rng.choice(others)
        self._cut_for([(leader_id, rival), (rival, leader_id)], 4.0)
        restarts, pause, handover = rng.random() < 0.4, rng.random() < 0.3, rng.random() < 0.3
        if pause and restarts:  # a restart would undo the pause
            self._paused_voters()
            return
        resets = rng.random() < 0.5
        isolate_after = 0.7 + rng.random() * 1.5
        pause_seconds = min(isolate_after, 0.5 + rng.random() * 0.5)

        def resume_and_isolate() -> None:
            if self.over:
                return
            for node in paused:
                node.resume(node.life)
            if handover:
                cluster.nodes[leader_id].transfer(rng.choice(others))
                # The leader does not hear of the election.
                delay = rng.random() * 2 * cluster.profile.delay_seconds
                cluster.world.after(delay, lambda: self._cut_for(list(product(others, [leader_id])), 2.0))
            else:
                # This leaves time for the responses of the resumed nodes.
                cluster.world.after(0.05 if paused else 0.0, isolate)

        def isolate() -> None:
            if self.over:
                return
            links = [*product([leader_id], others), *product(others, [leader_id])]
            if resets:
                # The others believe that the leader has stopped, and vote as soon as its lease may have ended.
                for node in others:
                    cluster.stream_faults.reset(leader_id, node)
            cluster.world.after(0.05 if resets else 0.0, lambda: self._cut_for(links, 2.0))
            if restarts:
                for node in others:
                    if node != rival:
                        cluster.nodes[node].crash()
                        self._restart(cluster.nodes[node], 0.02 + rng.random() * 0.1)

        paused: list[SimNode] = []

        def pause_others() -> None:
            if pause and not self.over:
                paused.extend(cluster.nodes[node] for node in others if node != rival)
                for node in paused:
                    node.pause()

        cluster.world.after(isolate_after - pause_seconds, pause_others)
        cluster.world.after(isolate_after, resume_and_isolate)

    def _paused_voters(self) -> None:
        """Pause the followers for an election timeout. They answer the heartbeats of that time, and get no more."""
        cluster, leader = self._cluster, self._cluster.leader()
        if leader is None:
            return
        others = {node.id: node for node in cluster.nodes.values() if node is not leader}
        for node in others.values():
            node.pause()

        def resume() -> None:
            for node in others.values():
                node.resume(node.life)
            self._cut_for(list(product([leader.id], others)), 1.0)
            back = list(product(others, [leader.id]))
            cluster.world.after(2 * cluster.profile.delay_seconds, lambda: self._cut_for(back, 1.0))

        cluster.world.after(self._rng.uniform(1.0, 1.4), resume)

    def _paused_leader(self, *, with_clock: bool = False) -> None:
        """Pause a leader while responses to its heartbeats arrive, and cut its network before it is resumed."""
        leader = self._cluster.leader()
        if leader is None:
            return
        others = [node for node in self._cluster.nodes if node != leader.id]
        links = [*product([leader.id], others), *product(others, [leader.id])]
        life, rng = leader.life, self._rng
        leader.pause(with_clock=with_clock)
        self._cluster.world.after(0.1 * rng.random(), lambda: self._cut_for(links, 3.0))
        self._cluster.world.after(0.2 + rng.random() * (2.5 if with_clock else 1), lambda: leader.resume(life))

    def _repeated_leader_loss(self) -> None:
        """For some time, stop or disconnect each new leader while it sends its first entries. This results in logs as
        in figure 3.7 of the thesis."""
        cluster, rng = self._cluster, self._rng
        until = cluster.world.now + self._while(8.0)

        def elected(node: SimNode) -> None:
            if self.over or cluster.world.now > until or rng.random() < 0.2:
                return
            life = node.life

            def stop_or_isolate() -> None:
                if life != node.life or self.over:
                    return
                if rng.random() < 0.6:
                    node.crash()
                    self._restart(node, self._while(0.3))
                else:
                    others = [other for other in cluster.nodes if other != node.id and rng.random() < 0.7]
                    self._cut_for([*product([node.id], others), *product(others, [node.id])], self._while(1.5))

            cluster.world.after(self._while(3.0 * cluster.profile.delay_seconds), stop_or_isolate)

        cluster.invariants.on_election = elected

    # -- leadership ---------------------------------------------------------------------------------------------------

    def _transfer(self) -> None:
        leader = self._cluster.leader()
        if leader is not None:
            leader.transfer(self._any().id)
