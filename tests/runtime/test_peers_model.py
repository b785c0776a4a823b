"""After random membership changes, lost disks and connections, all nodes know whether they are members.

There is no Raft here. The configurations are a list that every member applies in order, each at its own pace.
"""

from dataclasses import replace
from random import Random

from elastickv.raft.confchange import changed, from_conf_state, to_conf_state
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep, ConfState, Member
from elastickv.runtime.identity.peers import Peers
from elastickv.transport.base import Hello

NAMES = ["n1", "n2", "n3", "n4"]


class Node:
    def __init__(self, name: str, instance: str) -> None:
        self.hello = Hello("", name, instance, f"at {name}", "1", fresh=True)
        self.peers = Peers(name, lambda: self.hello)

    @property
    def applied(self) -> int:
        return self.hello.configuration_index

    def apply(self, index: int, state: ConfState) -> None:
        self.hello = replace(self.hello, configuration_index=index, cluster_id="c", fresh=False)
        self.peers.configure(state)


class World:
    def __init__(self, random: Random) -> None:
        self.random = random
        self.disks = 0
        self.nodes = {name: self.new(name) for name in NAMES}
        members = tuple(Member(name, f"at {name}", self.nodes[name].hello.instance) for name in NAMES[:3])
        self.history = [ConfState(voters=tuple(NAMES[:3]), members=members)]
        for name in NAMES[:3]:
            self.nodes[name].apply(1, self.history[0])

    def new(self, name: str) -> Node:
        self.disks += 1
        return Node(name, f"disk {self.disks}")

    @property
    def newest(self) -> ConfState:
        return self.history[-1]

    def members(self) -> set[str]:
        return {member.id for member in self.newest.members}

    def change(self, *steps: ConfChangeStep) -> None:
        self.history.append(to_conf_state(changed(from_conf_state(self.newest), ConfChange(steps))))

    def leader(self) -> Node:
        """Return a voter that has applied all configurations, as a leader has before it makes a change."""
        node = self.nodes[self.random.choice(self.newest.voters)]
        self.catch_up(node, len(self.history))
        return node

    def catch_up(self, node: Node, index: int) -> None:
        for at in range(node.applied + 1, index + 1):
            node.apply(at, self.history[at - 1])

    def call(self, caller: Node, callee: Node) -> None:
        """As `transport.handshake` does it: the callee checks first."""
        if caller.peers.refused_by_peers or callee.hello.node_id not in caller.peers.members:
            return
        refusal = callee.peers.check(caller.hello)
        if refusal is not None:
            caller.peers.refused_us(callee.hello.node_id, refusal)
            return
        refusal = caller.peers.check(callee.hello)
        if refusal is not None:
            callee.peers.refused_us(caller.hello.node_id, refusal)

    def record(self) -> None:
        updates = self.leader().peers.updates()
        if updates:
            self.change(*updates)

    def step(self) -> None:
        random = self.random
        name = random.choice(NAMES)
        node = self.nodes[name]
        match random.randrange(8):
            case 0 if name in self.newest.voters and len(self.newest.voters) > 1:
                self.change(ConfChangeStep(ConfChangeKind.REMOVE, name))
            case 1 if name not in self.members():
                self.change(ConfChangeStep(ConfChangeKind.ADD_LEARNER, name, f"at {name}"))
            case 2 if name in self.newest.learners:
                recorded = next(member.instance for member in self.newest.members if member.id == name)
                if recorded == node.hello.instance:  # AddVoter waits for that
                    self.change(ConfChangeStep(ConfChangeKind.ADD_VOTER, name))
            case 3 if name not in self.newest.voters:
                self.nodes[name] = self.new(name)  # its disk is wiped
            case 4:
                self.record()
            case 5 if name in self.members():
                self.catch_up(node, random.randint(node.applied, len(self.history)))
            case _:
                self.call(node, self.nodes[random.choice([one for one in NAMES if one != name])])

    def settle(self) -> None:
        """Let all nodes connect to each other and all members apply the configurations, until nothing changes."""
        for _ in range(8):
            self.record()
            for node in self.nodes.values():
                for other in self.nodes.values():
                    if other is not node:
                        self.call(node, other)
            for name in self.members():
                if self.nodes[name].peers.exclusion is None:
                    self.catch_up(self.nodes[name], len(self.history))


def test_finally_members_take_part_and_removed_nodes_know_their_removal() -> None:
    for seed in range(1000):
        world = World(Random(seed))
        for _ in range(40):
            world.step()
        world.settle()
        for member in world.newest.members:
            node = world.nodes[member.id]
            assert node.peers.problem == "", f"seed {seed}: {member.id}"
            assert member.instance == node.hello.instance, f"seed {seed}: {member.id}"
        for name in set(NAMES) - world.members():
            node = world.nodes[name]
            if node.peers.members.keys() & world.members():  # otherwise it cannot learn of its removal
                assert node.peers.exclusion is not None, f"seed {seed}: {name}"
