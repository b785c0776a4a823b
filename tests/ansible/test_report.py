"""Which node continues a cluster that has lost its quorum, and what the verification and the status report."""

import json
from typing import Any

import pytest

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import filters

report = filters("elastickv_report")


def host(term: int, index: int, lost: str = "", cluster: str = "c") -> dict[str, Any]:
    data = {"cluster_id": cluster, "last_term": term, "last_index": index, "lost": lost, "members": ["n1"] * 7}
    return {"inspected": {"rc": 0, "stdout": json.dumps(data)}, "checked": {"data": {"state": "member"}}}


def failed(code: int, error: str, state: str = "member") -> dict[str, Any]:
    return {"inspected": {"rc": code, "stdout": "", "stderr": error}, "checked": {"data": {"state": state}}}


def survivors(*hosts: dict[str, Any]) -> Any:
    named = {f"n{number}": each for number, each in enumerate(hosts, 1)}
    return report.survivors(list(named), named, "inspected", "checked")


def test_the_newest_term_decides_before_the_index() -> None:
    found = survivors(
        host(3, 900),
        host(4, 100),
        host(4, 120),
        host(5, 999, lost="the log is missing"),
        failed(1, "/var/lib/elastickv is not the data directory of a node", "empty"),
        failed(1, "log entry 7 is damaged"),
    )
    assert (found["host"], found["cluster_id"], found["last_index"], found["refusal"]) == ("n3", "c", 120, "")
    assert found["table"] == [
        "n1: cluster c up to log entry 900 of term 3",
        "n2: cluster c up to log entry 100 of term 4",
        "n3: cluster c up to log entry 120 of term 4 (the newest data)",
        "n4: cluster c up to log entry 999 of term 5, but a part is lost: the log is missing",
        "n5: no usable data: /var/lib/elastickv is not the data directory of a node",
        "n6: no usable data: log entry 7 is damaged",
    ]


@pytest.mark.parametrize(("code", "error"), [(125, "No such image"), (1, "is in use by another process"), (137, "")])
def test_data_that_cannot_be_inspected_may_be_the_newest(code: int, error: str) -> None:
    found = survivors(host(1, 1), failed(code, error))
    assert found["host"] == ""
    assert "The data on n2 cannot be inspected" in found["refusal"]
    assert "elastickv:!n2" in found["refusal"]


def test_the_logs_of_different_clusters_are_not_compared() -> None:
    found = survivors(host(1, 1), host(9, 9, cluster="d"))
    assert found["host"] == ""
    assert "more than one cluster: c on n1; d on n2" in found["refusal"]


def test_a_majority_needs_no_recovery() -> None:
    assert "Most nodes have their data" in survivors(*[host(1, 1)] * 4)["refusal"]


def test_nodes_with_empty_disks_are_not_a_majority() -> None:
    found = survivors(*[host(0, 0)] * 4, host(1, 1))
    assert (found["host"], found["refusal"]) == ("n5", "")


def test_nobody_has_survived() -> None:
    found = survivors(failed(125, "No such image", "absent"), host(0, 0))
    assert (found["host"], found["cluster_id"]) == ("", "")
    assert "No host has usable data" in found["refusal"]


NODES = nodes_of()
VOTERS = {node["id"]: node["raft"] for node in NODES}
ANSWER = {"voters": VOTERS, "leader": VOTERS["n3"]}


@pytest.mark.parametrize(
    ("last", "problem"),
    [
        ([], "Only 2 of 3 nodes were verified"),
        ([ANSWER | {"voters": {"n1": VOTERS["n1"]}}], ": ansible-playbook elastickv.cluster.scale"),
        ([ANSWER | {"voters": VOTERS | {"n9": "a:1"}}], "'n9': 'a:1'}, but the inventory contains"),
        ([ANSWER | {"voters": VOTERS | {"n1": "a:1"}}], "The voters are {'n1': 'a:1'"),
        ([ANSWER | {"leader": VOTERS["n1"]}], "different leaders"),
        ([ANSWER | {"leader": ""}], "'n3': 'no leader'"),
    ],
)
def test_one_wrong_answer_fails_the_verification(last, problem):
    assert report.verify_problem([ANSWER] * 3, NODES, list(VOTERS)) == ""
    assert problem in report.verify_problem([ANSWER, ANSWER, *last], NODES, list(VOTERS))


def test_nodes_that_agree_on_having_no_leader_fail_the_verification():
    assert "no leader" in report.verify_problem([ANSWER | {"leader": ""}] * 3, NODES, list(VOTERS))


def test_an_excluded_host_may_be_a_member_or_not():
    assert report.verify_problem([ANSWER] * 2, NODES, ["n1", "n2"]) == ""
    two = {"voters": {name: VOTERS[name] for name in ("n1", "n2")}, "leader": VOTERS["n1"]}
    assert report.verify_problem([two] * 2, NODES, ["n1", "n2"]) == ""


def test_the_states_of_containers():
    facts = {
        "n1": {"reachable": True, "container": {"status": "running", "health": "healthy"}},
        "n2": {"reachable": True, "container": {}},
        "n3": {"reachable": False},
    }
    states = {"n1": "running (healthy)", "n2": "there is no container", "n3": "the host cannot be reached"}
    assert report.container_states(nodes_of(4), facts) == states
