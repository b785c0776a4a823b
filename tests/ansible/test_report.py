"""What the verification and the status report."""

import pytest

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import filters

report = filters("elastickv_report")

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


@pytest.mark.parametrize(
    ("variables", "tls", "lines"),
    [
        ({"ansible_host": "db1"}, "require", ["ssh -L 9090:localhost:9090 db1", "https://localhost:9090"]),
        ({"ansible_connection": "local"}, "off", ["http://localhost:9090"]),
        ({"elastickv_metrics_address": ":9100", "elastickv_redis_password": "x"}, "off", ["http://10.0.0.11:9100"]),
        (
            {"elastickv_metrics_address": "0.0.0.0:9100"},
            "off",
            ["ssh -L 9100:10.0.0.11:9100 n1", "http://localhost:9100"],
        ),
        ({"elastickv_extra_flags": {"--console": False}}, "off", []),
        ({"elastickv_node_environment": {"ELASTICKV_METRICS_ADDRESS": ""}}, "off", []),
    ],
)
def test_the_way_to_the_console(variables, tls, lines):
    found = report.console_lines(variables, {"host": "n1", "address": "10.0.0.11"}, tls)
    assert [line.strip() for line in found[1:]] == lines
    assert bool(found) == bool(lines)
