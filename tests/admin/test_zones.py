"""What the tools say about zones and learners."""

import pytest

from elastickv.admin.advice import PROBLEM, Notice, with_feasible_remedies
from elastickv.admin.changes import choose_transferee
from elastickv.admin.cluster import problems, summary, table, with_lag
from elastickv.admin.examination import about_machines, about_zones
from elastickv.admin.notices import notices
from elastickv.admin.playbooks import Playbooks
from elastickv.admin.zones import zone_lines
from tests.kit.fakes.reports import report, three


def cluster(zones, down=(), leader_zones=(), **of_leader):
    """Each letter is a node in this zone: a capital one is a learner, and - has no zone."""
    places = {
        f"n{number}": {"zone": letter.lower().strip("-"), "leader_zones": list(leader_zones)}
        for number, letter in enumerate(zones, 1)
    }
    members = [
        {"id": id, "address": f"{id}:1", "suffrage": "learner" if letter.isupper() else "voter"}
        for id, letter in zip(places, zones, strict=True)
    ]
    reports = [
        {"id": id, "address": f"{id}:1", "reachable": False, "error": "not reachable"}
        if id in down
        else report(id, address=f"{id}:1", members=members, member_zones=places, **place)
        for id, place in places.items()
    ]
    reports[0].update(of_leader)
    return with_lag(reports)


def warnings(reports):
    return [notice.text for notice in about_zones(reports)]


@pytest.mark.parametrize(
    ("zones", "down", "survived"),
    [
        ("aabbc", (), "abc"),
        ("aabbc", ("n5",), "c"),
        ("aabbc", ("n4",), "bc"),
        ("aabbc", ("n3", "n4"), "b"),
        ("aaabb", (), "b"),
        ("aabb", (), ""),
        ("aaaBBB", (), "b"),
        ("ab-", (), ""),
    ],
)
def test_which_losses_the_cluster_survives(zones, down, survived):
    found = summary(cluster(zones, down))["zones"]
    assert "".join(zone["name"] for zone in found if zone["survives_loss"]) == survived


def test_the_zone_of_a_member_that_is_down_is_shown():
    facts = summary(cluster("bac", ["n2"], ["a", "b"], leader_zone_obstacle="n2 does not answer"))
    assert [line.split()[2] for line in table(facts)[:4]] == ["ZONE", "b", "a", "c"]
    assert list(zone_lines(facts)) == [
        "zone a (n2): the cluster survives its loss",
        "zone b (n1): its loss would now stop the cluster: 1 of 3 voters would be left",
        "zone c (n3): its loss would now stop the cluster: 1 of 3 voters would be left",
        "leader zones: a, b; the leader n1 is in b: n2 does not answer",
    ]


def test_a_voter_without_a_zone_may_be_in_any():
    assert "may stop the cluster" in next(zone_lines(summary(cluster("ab-"))))


def test_a_cluster_without_zones_hears_nothing_of_them():
    facts = summary(cluster("---"))
    assert "ZONE" not in table(facts)[0]
    assert [*zone_lines(facts), *warnings(facts["nodes"])] == []


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        (cluster("aabbc", ["n5"], ["a"]), []),
        (cluster("aaaBB", (), ["a", "b"]), []),
        (cluster("aab"), ["the cluster does not survive the loss of zone a, which has too many of the voters"]),
        (cluster("ab-"), ["the zone of n3 is not known"]),
        (cluster("abc", (), ["A"]), ["--leaderZones names the zone A, in which there is no member"]),
        (
            [cluster("abc", (), ["a"])[0], *cluster("abc")[1:]],
            ["the nodes have different --leaderZones: a on n1; none on n2, n3"],
        ),
    ],
)
def test_warnings_about_zones(reports, expected):
    assert warnings(reports) == expected


def test_a_learner_is_no_problem_unless_a_voter_is_expected():
    reports = cluster("aaaB")
    nodes = {one["id"]: one["address"] for one in reports}
    assert problems(reports) == problems(reports, nodes, learners=["n4"]) == []
    assert problems(reports, nodes, learners=["n3"]) == [
        "n3 is a voter, not a learner",
        "n4 does not vote: it is a learner",
    ]
    figures = {"log_sync_p99": 0, "round_trip_p99": {"n4": 0.3}, "memory_bytes": 1, "memory_free_bytes": 1}
    assert list(about_machines({"n1": figures | {"samples": []}}, ["n4"])) == []


def test_the_lag_of_learners():
    lags = {"n4": {"entries": 0, "seconds": 45.0}, "n5": {"entries": 7, "seconds": 600.0}}
    reports = cluster("aaaBB", ["n5"], member_lags=lags, commit_index=12)
    assert "3 (45.0 s)" in table(summary(reports))[4]
    assert "7 (600.0 s)" in table(summary(reports))[5]
    assert (reports[4]["lag"], reports[4]["lag_seconds"]) == (7, 600)
    texts = [notice.text for notice in notices(reports, [], 0)]
    assert texts == ["n4 has not applied the last 3 entries of the log yet, and is 45 s behind"]


def test_the_leader_proposes_its_successor():
    assert choose_transferee(three(n1=report("n1", successor="n2")), "n1") == "n2"
    assert choose_transferee(three(n1=report("n1", successor="gone")), "n1") == "n3"


def test_a_recovery_is_offered_when_only_learners_are_left():
    reports = cluster("aaaBBB", ["n1", "n2", "n3"])
    for one in reports[3:]:
        one.update(leader_id="")
    recovery = Notice(PROBLEM, "no leader", command="ansible-playbook elastickv.cluster.recover")
    assert with_feasible_remedies([recovery], reports, Playbooks("ansible-playbook")) == [recovery]
