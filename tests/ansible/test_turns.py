"""Tests which host is asked about the cluster, and in which order nodes may be stopped."""

import pytest

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import filters

turns = filters("elastickv_turns")
NODES = nodes_of(4)
IDS = [node["id"] for node in NODES]


def ids(nodes):
    return " ".join(node["id"] for node in nodes)


def test_the_host_that_has_answered_is_asked_first_unless_it_is_avoided():
    assert ids(turns.candidates(NODES, "n3", ["n1"], {})) == "n3 n2 n4 n1"
    assert ids(turns.candidates(NODES, "n3", ["n3"], {})) == "n1 n2 n4 n3"


def test_hosts_that_are_known_to_run_no_node_are_not_asked():
    facts = {
        "n1": {"reachable": False},
        "n2": {"container": {"running": False}},
        "n3": {"container": {"running": True}},
    }
    assert ids(turns.candidates(NODES, "n1", [], facts)) == "n3 n4"


def test_a_node_with_a_problem_only_answers_for_the_cluster_if_no_other_does():
    results = [
        {"item": NODES[0], "ask_another": True, "why": "there is no container"},
        {"item": NODES[1], "ask_another": True, "problems": ["amnesiac"], "program": ["second"]},
        {"item": NODES[2], "ask_another": False, "problems": [], "program": ["third"], "_ansible_no_log": False},
        {"item": NODES[3], "skipped": True},
    ]
    assert turns.answer(results, NODES) == {"status": {"problems": []}, "asked": {"host": "n3", "program": ["third"]}}
    assert turns.answer(results[:2], NODES)["asked"] == {"host": "n2", "program": ["second"]}


def test_without_an_answer_all_nodes_are_silent():
    found = turns.answer([{"item": NODES[0], "ask_another": True}], NODES)
    assert (found["asked"], found["status"]["leader"], turns.broken(found["status"])) == ({}, "", IDS)


def test_broken_nodes_are_changed_first_and_the_leader_last():
    status = {"leader": "n1", "silent": ["n4"], "nodes": [{"id": "n2", "problem": ""}, {"id": "n3", "problem": "full"}]}
    assert ids(turns.turns(NODES, status)) == "n3 n4 n2 n1"


@pytest.mark.parametrize(
    ("intact", "stopped", "allowed"),
    [("n1 n2 n3 n4", "n1", True), ("n1 n2 n3 n4", "n1 n2", False), ("n1 n2 n4", "n1", False), ("n1 n2", "n3 n4", True)],
)
def test_only_intact_voters_count_for_the_quorum(intact, stopped, allowed):
    members = [{"id": one, "suffrage": "learner" if one == "n4" else "voter"} for one in IDS]
    said = turns.without({"members": members, "intact": intact.split(), "quorum": 2}, stopped.split())
    refusal = f"Without {stopped.replace(' ', ', ')} only 1 of 3 voters would answer, and 2 are needed"
    assert said == ("" if allowed else refusal)


@pytest.mark.parametrize(
    ("stopped", "chosen", "problem"),
    [(["n1"], IDS[:3], "omit --limit"), ([], IDS, "no failure"), (["n9"], IDS, "inventory"), (IDS[:2], IDS, "only 1")],
)
def test_what_a_drill_cannot_stop(stopped, chosen, problem):
    assert problem in turns.drill_problem(stopped, IDS, chosen, False)
    assert turns.drill_problem(["n1"], IDS, IDS, False) == turns.drill_problem(IDS[:2], IDS, IDS, True) == ""
