"""The cluster was recovered on n1. Its former members n2 and n3 are lost, or have returned."""

import json

from elastickv import cli
from elastickv.admin.cluster import problems, summary, table, with_lag
from elastickv.admin.notices import notice_lines, notices
from elastickv.admin.playbooks import Playbooks
from tests.kit.fakes.reports import MEMBERS, NODES, report, silent

REPLACE = "ansible-playbook elastickv.cluster.scale -e elastickv_replace="


def recovered(**changes):
    return report("n1", **{"cluster_id": "new", "members": MEMBERS[:1]} | changes)


def returned(name, state="follower"):
    return report(name, cluster_id="former", state=state, leader_id="n2", term=9)


def test_two_leaders():
    reports = with_lag([returned("n2", "leader"), returned("n3"), recovered()])
    facts = summary(reports)
    assert (facts["leader"], facts["term"], facts["intact"]) == ("n1", 3, ["n1"])
    assert (
        facts["message"]
        == "n1 is the leader in term 3; 3 of 3 nodes answer, 2 of them for another cluster; 0 more may fail"
    )
    assert " ".join(table(facts)[1].split()) == "n2 b:1 leader 9 9 - 1.0 of another cluster, former"
    (found,) = notices(reports, problems(reports, NODES), 0, Playbooks(hosts={"n3": "db-3"}))
    assert (found.level, found.text) == ("problem", "more than one cluster: former, new")
    assert found.remedy.startswith("Each cluster accepts writes")
    assert [(way.remedy.partition(",")[0], way.command) for way in found.alternatives] == [
        ("To keep cluster new (n1)", f"{REPLACE}n2,db-3"),
        ("To keep cluster former (n2", f"{REPLACE}n1"),
    ]


def test_one_node_of_another_cluster_does_not_outweigh_a_working_one():
    reports = with_lag([returned("n3", "candidate"), report("n1"), report("n2")])
    (found,) = notices(reports, problems(reports), 0)
    assert [way.command for way in found.alternatives] == [f"{REPLACE}n3", ""]


def test_lost_machines_are_not_to_be_started():
    reports = with_lag([recovered(), silent("n2"), silent("n3")])
    text = "\n".join(notice_lines(notices(reports, problems(reports, NODES), 0)))
    assert "cluster.start" not in text
    assert "do not start it" in text
    assert f"{REPLACE}n2,n3" in text


def test_machines_that_only_try_to_connect():
    knocking = [{"id": name, "address": f"old-{name}:1", "cluster_id": "former"} for name in ("n1", "n2")]
    reports = with_lag([recovered(strangers=knocking)])
    (found,) = notices(reports, problems(reports), 0)
    assert found.level == "warning"
    assert found.text == "nodes of another cluster, former, try to connect: n1 at old-n1:1, n2 at old-n2:1"
    assert [way.command for way in found.alternatives] == [f"{REPLACE}n2"], "n1 is also the name of a member"


def test_a_given_address_of_another_cluster_with_the_name_of_a_member(two_nodes, capsys):
    first, second = two_nodes
    first.node.members = first.node.members[:1]
    second.node.stats |= {"node_id": "n1", "cluster_id": "former"}
    second.node.status.configuration_index = 99
    assert cli.main(["status", "--json", "--address", f"{first.address},{second.address}"]) == 1
    status = json.loads(capsys.readouterr().out)
    assert [(node["address"], node["cluster_id"], node["other_cluster"]) for node in status["nodes"]] == [
        (first.address, "c", False),
        (second.address, "former", True),
    ]
    assert status["problems"] == ["more than one cluster: c, former"]
