"""Tests how the leaders of several clusters are spread, and when a machine with several clusters may go down."""

import json
from collections import Counter
from itertools import product

import pytest
from ansible.module_utils.basic import AnsibleModule

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import filters, module, run_module

clusters = module("elastickv_clusters")
NODES = nodes_of(3)
HOSTS = [node["host"] for node in NODES]


def status(cluster, leader="n1", *, size=3, silent=(), learners=(), zones=None, leader_zones=()):
    """Return what `elastickv status --json` says."""
    ids = [f"n{number + 1}" for number in range(size)]
    voters = [one for one in ids if one not in learners]
    quorum = len(voters) // 2 + 1
    return {
        "cluster_id": cluster,
        "leader": leader,
        "members": [
            {"id": one, "address": f"{one}:1", "suffrage": "voter" if one in voters else "learner"} for one in ids
        ],
        "nodes": [
            {
                "id": one,
                "reachable": one not in silent,
                "zone": (zones or {}).get(one, ""),
                "leader_zones": list(leader_zones),
            }
            for one in ids
        ],
        "intact": [one for one in ids if one not in silent],
        "quorum": quorum,
        "can_lose": max(len(set(voters) - set(silent)) - quorum, 0),
        "problems": [f"{one} does not answer" for one in silent],
    }


def moves(statuses, all_clusters=False, hosts=HOSTS):
    """The first cluster is that of the inventory."""
    containers = ["elastickv", *(f"elastickv-{one['cluster_id']}" for one in statuses[1:])]
    results = {
        host: {"nodes": [clusters.describe(name, host, one) for name, one in zip(containers, statuses, strict=True)]}
        for host in hosts
    }
    found = filters("elastickv_leaders").leader_moves(NODES, results, all_clusters)
    return {move["container"]: move["host"] for move in found}


def test_only_the_own_leader_moves_and_only_if_that_helps():
    assert moves([status("own"), status("a"), status("b", "n2")]) == {"elastickv": "n3"}
    assert moves([status("own", "n2"), status("a"), status("b")]) == {}
    assert moves([status("own"), status("a"), status("b", "n2"), status("c", "n3")]) == {}


def test_the_leaders_of_all_clusters_end_up_evenly_spread_from_any_start():
    for leaders in product(HOSTS, repeat=4):
        moved = moves([status(str(number), leader) for number, leader in enumerate(leaders)], all_clusters=True)
        names = ["elastickv", "elastickv-1", "elastickv-2", "elastickv-3"]
        after = dict(zip(names, leaders, strict=True)) | moved
        assert sorted(Counter(after.values()).values()) == [1, 1, 2]
        assert moves([status(str(number), one) for number, one in enumerate(after.values())], all_clusters=True) == {}


@pytest.mark.parametrize(
    "unfit",
    [
        {"silent": ["n2"]},
        {"learners": ["n2"]},
        {"zones": {"n1": "a", "n2": "b", "n3": "a"}, "leader_zones": ["a", "b"]},
    ],
)
def test_a_node_that_cannot_or_should_not_lead_is_passed_over(unfit):
    assert moves([status("own", **unfit), status("a")]) == {"elastickv": "n3"}


def test_nothing_moves_without_a_leader_or_to_hosts_that_were_not_asked():
    assert moves([status("own", ""), status("a")]) == {}
    assert moves([status("own"), status("a")], hosts=["n1"]) == {}


class Machine:
    """The machine n1, with a container for each status."""

    def __init__(self, monkeypatch, stopped=(), **statuses):
        self.statuses, self.stopped, self.changes = statuses, set(stopped), []
        self.disks, self.with_service = {}, set()
        monkeypatch.setattr(clusters.encryption, "state_of", lambda path: self.disks.get(path[1:], "not encrypted"))
        monkeypatch.setattr(clusters.boot, "is_enabled", lambda name: name in self.with_service)
        monkeypatch.setattr(clusters.docker, "container", self.container)
        monkeypatch.setattr(AnsibleModule, "run_command", self.run_command)
        monkeypatch.setattr(clusters.time, "sleep", lambda _: None)

    def container(self, name):
        is_locked = self.disks.get(name) == "locked"
        return {
            "running": name not in self.stopped and not is_locked,
            "status": "exited" if name in self.stopped else "restarting" if is_locked else "running",
            "arguments": ["/app", "--raftId", "n1"],
            "volumes": [f"/{name}:/var/lib/elastickv:rw"],
        }

    def run_command(self, words, **_):
        if words[1] == "start" or words[4] == "leader":
            self.changes.append(" ".join(words))
            return 0, "{}", ""
        found = self.statuses[words[2]]
        if not found or self.disks.get(words[2]) == "locked":
            return 1, "", "n1:1: not reachable"
        absent = "".join(word.removeprefix("--absent=") for word in words if word.startswith("--absent=")).split(",")
        return 0, json.dumps(found | {"problems": [t for t in found["problems"] if t.split()[0] not in absent]}), ""

    def step(self, step, **options):
        return run_module("elastickv_clusters", step=step, containers=list(self.statuses), wait=0, **options)


def test_the_leaders_leave_and_only_the_nodes_that_ran_come_back(monkeypatch):
    shop, jobs = status("shop", size=5, silent=["n5"]), status("jobs", "n2")
    machine = Machine(monkeypatch, stopped=["old"], shop=shop, jobs=jobs, old=None)
    left = machine.step("leave")["nodes"]
    machine.stopped |= {"shop", "jobs"}
    assert "failed" not in machine.step("return", left=left), "n5 was dead before"
    assert machine.changes == ["docker exec shop /app leader --from n1 --json", "docker start jobs shop"]


@pytest.mark.parametrize(
    ("jobs", "cause"),
    [
        (status("jobs", silent=["n3"]), "container jobs needs this machine. Without n1 only 1 of its 3 voters"),
        (None, "`elastickv status` has failed in the container jobs: n1:1: not reachable"),
    ],
)
def test_no_leader_moves_if_one_cluster_may_need_the_machine(monkeypatch, jobs, cause):
    machine = Machine(monkeypatch, shop=status("shop"), jobs=jobs)
    assert cause in machine.step("leave")["msg"]
    assert machine.changes == []


@pytest.mark.parametrize(
    "jobs",
    [status("jobs", size=1), status("jobs", "n2", size=4, learners=["n1"], silent=["n4"])],
    ids=["the only voter", "a learner"],
)
def test_a_machine_may_go_down_if_waiting_would_not_help(monkeypatch, jobs):
    machine = Machine(monkeypatch, jobs=jobs)
    assert ("failed" in machine.step("leave"), machine.changes) == (False, [])


def test_a_node_that_does_not_come_back_is_a_failure(monkeypatch):
    machine = Machine(monkeypatch, jobs=status("jobs", "n2"))
    left = machine.step("leave")["nodes"]
    machine.statuses["jobs"] = status("jobs", "n2", silent=["n1"])
    message = machine.step("return", left=left)["msg"]
    assert message.endswith("container jobs is not healthy after 0 s: n1 does not answer")


def test_a_cluster_that_cannot_be_asked_does_not_prevent_the_spreading_of_others(monkeypatch):
    machine = Machine(monkeypatch, shop=status("shop"), jobs=None)
    assert [node["container"] for node in machine.step("look")["nodes"]] == ["shop"]


def test_no_reboot_is_risked_beside_a_node_that_would_stay_locked(monkeypatch):
    machine = Machine(monkeypatch, stopped=["old"], shop=status("shop"), jobs=status("jobs"), old=None)
    machine.disks = {"jobs": "encrypted", "old": "locked"}
    assert "container jobs is encrypted, and would stay locked after a reboot" in machine.step("check")["msg"]
    assert "failed" not in machine.step("leave"), "a restart of Docker locks nothing"
    machine.with_service.add("jobs")
    assert "failed" not in machine.step("check"), "old was stopped on purpose"


@pytest.mark.parametrize("with_service", [set(), {"jobs"}])
def test_a_locked_neighbor_is_reported_as_locked_in_every_run(monkeypatch, with_service):
    machine = Machine(monkeypatch, jobs=status("jobs", "n2"))
    left = machine.step("leave")["nodes"]
    machine.disks, machine.with_service = {"jobs": "locked"}, with_service
    for result in (machine.step("return", left=left), machine.step("check"), machine.step("leave")):
        assert "the node in the container jobs is locked" in result["msg"]
        assert "elastickv.cluster.start" in result["msg"]
        assert ("journalctl -u jobs-unlock" in result["msg"]) == bool(with_service)


def test_a_neighbor_that_an_interrupted_run_has_left_stopped_is_not_forgotten(monkeypatch, tmp_path):
    machine, record = Machine(monkeypatch, jobs=status("jobs", "n2")), str(tmp_path / "record")
    machine.step("leave", record=record)
    machine.stopped.add("jobs")
    for step in ("check", "leave"):
        assert "container jobs has not come back after an earlier run" in machine.step(step, record=record)["msg"]
    machine.stopped.clear()
    machine.step("return", left=machine.step("leave", record=record)["nodes"], record=record)
    machine.stopped.add("jobs")
    assert "failed" not in machine.step("check", record=record), "now it was stopped on purpose"
