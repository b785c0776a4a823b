"""Tests the decision which nodes to start (plugins/filter/elastickv_decision.py)."""

from itertools import product
from typing import Any

import pytest

from elastickv.formats import FORMATS, SUPPORTED
from elastickv.transport.base import AMNESIAC, REMOVED
from tests.ansible.plugins import filters
from tests.formats import released

decision = filters("elastickv_decision")

ID, OTHER = "c" * 32, "d" * 32
ABSENT = {"state": "absent"}
EMPTY = {"state": "empty"}
FOREIGN = {"state": "foreign", "why": "it contains photos, but no identity.json"}


def member(node: str, cluster_id: str = ID) -> dict[str, str]:
    return {"state": "member", "node_id": node, "cluster_id": cluster_id}


def node(
    name: str,
    data: dict[str, str] | None = None,
    container: str = "absent",
    marker: str = "",
    live: str | None = None,
    reachable: bool = True,
) -> dict[str, Any]:
    """`live` is the cluster ID that the running node reports, or None if it does not answer."""
    return {
        "host": name,
        "id": name,
        "reachable": reachable,
        "data": data or ABSENT,
        "marker": {"cluster_id": marker, "node_id": name} if marker else {},
        "container": {"state": container},
        "live": {"reachable": live is not None, "cluster_id": live or ""},
    }


def unreachable(name: str) -> dict[str, Any]:
    return node(name, {"state": "unknown"}, "unknown", reachable=False)


def well(name: str) -> dict[str, Any]:
    return node(name, member(name), "running", ID, ID)


def down(name: str) -> dict[str, Any]:
    return node(name, member(name), "stopped", ID)


NAMES = ["n1", "n2", "n3", "n4", "n5"]


def decide(*nodes: dict[str, Any], **wanted: Any) -> dict[str, Any]:
    result = decision.decide(list(nodes), **wanted)
    assert isinstance(result, dict)
    return result


def five(make: Any, **others: dict[str, Any]) -> dict[str, Any]:
    return decide(*(others.get(name) or make(name) for name in NAMES))


# ---- FRESH ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("data", [ABSENT, EMPTY])
def test_a_cluster_is_created_when_there_is_no_data(data: dict[str, str]) -> None:
    found = five(lambda name: node(name, data))
    assert (found["verdict"], found["bootstrap"], found["start"]) == ("FRESH", True, NAMES)


@pytest.mark.parametrize("silent", NAMES)
def test_no_cluster_is_created_while_a_host_is_unreachable(silent: str) -> None:
    found = five(node, **{silent: unreachable(silent)})
    assert (found["verdict"], found["proceed"], found["bootstrap"], found["start"]) == ("FRESH", False, False, [])
    assert found["refusals"][0].startswith(f"{silent}: cannot be reached")
    assert "repair the connection" in found["refusals"][0]


# ---- INTERRUPTED ----------------------------------------------------------------------------------------------------


def test_containers_without_a_cluster_are_an_interrupted_deployment() -> None:
    found = five(node, n1=node("n1", EMPTY, "running", live=""))
    assert (found["verdict"], found["bootstrap"]) == ("INTERRUPTED", True)
    assert found["start"] == NAMES  # n1 is started, too, because it may lack the flag


def test_identities_without_a_cluster_are_an_interrupted_deployment() -> None:
    fresh = {"state": "fresh", "node_id": "n1", "cluster_id": ""}
    found = five(node, n1=node("n1", fresh, "stopped"))
    assert (found["verdict"], found["bootstrap"]) == ("INTERRUPTED", True)


def test_an_incomplete_deployment_continues_without_the_flag() -> None:
    founded = {name: node(name, member(name), "running", live=ID) for name in ("n1", "n2", "n3")}
    found = five(node, **founded)
    assert (found["verdict"], found["bootstrap"], found["start"]) == ("INTERRUPTED", False, ["n4", "n5"])


def test_n1_that_lost_its_disk_during_the_deployment_creates_no_cluster() -> None:
    founded = {name: node(name, member(name), "running", live=ID) for name in ("n2", "n3")}
    found = five(node, **founded)
    assert (found["verdict"], found["bootstrap"]) == ("INTERRUPTED", False)


def test_an_interrupted_deployment_is_not_resumed_while_a_host_is_unreachable() -> None:
    founded = {name: node(name, member(name), "running", live=ID) for name in ("n1", "n2", "n3")}
    assert five(node, **founded, n5=unreachable("n5"))["proceed"] is False
    assert five(node, n1=node("n1", EMPTY, "running", live=""), n5=unreachable("n5"))["proceed"] is False


# ---- RUNNING --------------------------------------------------------------------------------------------------------


def test_a_running_cluster_needs_nothing() -> None:
    found = five(well)
    assert (found["verdict"], found["proceed"], found["start"], found["bootstrap"]) == ("RUNNING", True, [], False)
    assert found["cluster_id"] == ID


def test_a_cluster_that_was_started_by_hand_is_adopted() -> None:
    found = five(lambda name: node(name, member(name), "running", live=ID))
    assert (found["verdict"], found["proceed"], found["start"]) == ("RUNNING", True, [])


def test_a_running_cluster_tolerates_an_unreachable_host() -> None:
    found = five(well, n4=unreachable("n4"))
    assert (found["verdict"], found["proceed"]) == ("RUNNING", True)
    assert found["warnings"] == ["n4: cannot be reached and is not changed"]


# ---- STOPPED --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("container", ["stopped", "absent"])
def test_a_stopped_cluster_is_started_without_the_flag(container: str) -> None:
    found = five(lambda name: node(name, member(name), container, ID))
    assert (found["verdict"], found["start"], found["bootstrap"]) == ("STOPPED", NAMES, False)


def test_a_stopped_cluster_with_a_lost_disk_is_not_started() -> None:
    found = five(down, n1=node("n1", EMPTY, "stopped", ID))
    assert (found["verdict"], found["proceed"], found["bootstrap"]) == ("STOPPED", False, False)
    assert "n1: has lost the data" in found["refusals"][0]
    assert "elastickv_replace=n1" in found["refusals"][0]


def test_a_stopped_cluster_is_not_started_while_a_host_is_unreachable() -> None:
    assert five(down, n2=unreachable("n2"))["proceed"] is False


# ---- PARTIAL --------------------------------------------------------------------------------------------------------


def test_the_missing_nodes_of_a_cluster_are_started() -> None:
    found = five(well, n2=down("n2"), n5=down("n5"))
    assert (found["verdict"], found["start"], found["bootstrap"]) == ("PARTIAL", ["n2", "n5"], False)


@pytest.mark.parametrize("lost", NAMES)
def test_a_node_with_a_lost_disk_is_never_started_as_a_new_node(lost: str) -> None:
    found = five(well, **{lost: node(lost, ABSENT, "absent", ID)})
    assert (found["verdict"], found["proceed"], found["bootstrap"], found["start"]) == ("PARTIAL", False, False, [])
    assert f"elastickv_replace={lost}" in found["refusals"][0]


@pytest.mark.parametrize("make", [well, down])
def test_without_the_data_of_a_majority_only_a_recovery_helps(make: Any) -> None:
    """Nodes cannot be replaced without a leader, so the operator must not be sent there."""
    lost = {name: node(name, ABSENT, "absent", ID) for name in ("n2", "n4", "n5")}
    for wanted in ({}, {"scale": True, "replace": "n2,n4,n5"}):
        found = decide(*(lost.get(name) or make(name) for name in NAMES), **wanted)
        assert found["proceed"] is False
        (refusal,) = found["refusals"]
        assert refusal.startswith("n2, n4, n5: have lost their data.")
        assert refusal.endswith(": ansible-playbook elastickv.cluster.recover")


def test_all_lost_nodes_are_replaced_with_one_command() -> None:
    found = five(well, n2=node("n2", ABSENT, "absent", ID), n5=node("n5", ABSENT, "absent", ID))
    assert [text.partition("elastickv_replace=")[2] for text in found["refusals"]] == ["n2,n5", "n2,n5"]


def test_a_lost_disk_is_also_detected_while_the_container_runs() -> None:
    assert five(well, n1=node("n1", EMPTY, "running", ID, ""))["proceed"] is False


@pytest.mark.parametrize("marker", [ID, ""])
@pytest.mark.parametrize("reachable", [True, False])
def test_a_lost_disk_is_detected_when_the_node_has_the_cluster_id_again(marker: str, reachable: bool) -> None:
    """The data directory looks like that of any member. Only the node reports the loss."""
    risen = well("n1") | {"marker": {"cluster_id": marker, "node_id": "n1"} if marker else {}, "reachable": reachable}
    risen["live"] = {
        "reachable": True,
        "cluster_id": ID,
        "problem_code": AMNESIAC,
    }
    found = five(well, n1=risen)
    assert (found["verdict"], found["proceed"], found["start"]) == ("PARTIAL", False, [])
    assert [text for text in found["refusals"] if "elastickv_replace=n1" in text]


def test_a_new_host_is_only_added_on_request() -> None:
    nodes = [*map(knowing(well, *NAMES), NAMES), node("n6")]
    found = decide(*nodes)
    assert (found["verdict"], found["proceed"], found["add"]) == ("PARTIAL", False, [])
    assert "n6: is not a member" in found["refusals"][0]
    found = decide(*nodes, scale=True)
    assert (found["proceed"], found["add"], found["replace"], found["start"]) == (True, ["n6"], [], [])


def test_a_node_without_data_is_only_replaced_when_it_is_named() -> None:
    """Its disk may just not be mounted. A new machine has no marker, but its node ID is that of a member."""
    nodes = [node("n1"), *map(knowing(well, *NAMES), NAMES[1:])]
    for wanted in ({}, {"scale": True}, {"scale": True, "replace": "n2"}):
        found = decide(*nodes, **wanted)
        assert found["proceed"] is False
        assert "elastickv_replace=n1" in found["refusals"][0]
    found = decide(*nodes, scale=True, replace="n1")
    assert (found["proceed"], found["add"], found["replace"], found["start"]) == (True, [], ["n1"], [])


def test_a_node_with_its_data_is_never_replaced() -> None:
    found = decide(*map(knowing(well, *NAMES), NAMES), scale=True, replace=["n2"])
    assert (found["proceed"], found["replace"]) == (False, [])
    assert found["refusals"] == ["n2: still has its data, so it is not replaced; remove n2 from elastickv_replace"]


def test_a_node_to_replace_must_be_in_the_inventory() -> None:
    found = decide(*map(knowing(well, *NAMES), NAMES), scale=True, replace="n22")
    assert found["refusals"] == ["n22: is not in the inventory; correct elastickv_replace"]


# ---- members and inventory ------------------------------------------------------------------------------------------


def knowing(make: Any, *members: str) -> Any:
    """Return nodes whose configuration has these members."""

    def known(name: str) -> dict[str, Any]:
        made: dict[str, Any] = make(name)
        servers = [{"id": one, "address": f"{one}:50051", "suffrage": "voter"} for one in members]
        made["live"] |= {"members": servers, "configuration_index": 9}
        return made

    return known


def test_members_that_are_in_the_inventory_are_no_reason_to_stop() -> None:
    assert five(knowing(well, *NAMES))["proceed"] is True


@pytest.mark.parametrize("container", ["running", "stopped"])
def test_a_node_that_was_removed_is_only_added_again_on_request(container: str) -> None:
    removed = node("n5", member("n5"), container, ID)
    if container == "running":  # it has an old configuration, in which it is still a member
        removed = knowing(well, *NAMES)("n5")
        removed["live"] |= {"problem": f"{REMOVED}: node n5 is not a member", "configuration_index": 8}
    nodes = [*map(knowing(well, *NAMES[:4]), NAMES[:4]), removed]
    found = decide(*nodes)
    assert (found["proceed"], found["start"]) == (False, [])
    (refusal,) = found["refusals"]
    assert refusal.startswith(f"n5: is not a voter of cluster {ID} any more; ")
    assert refusal.endswith("add it again: ansible-playbook elastickv.cluster.scale")
    found = decide(*nodes, scale=True)
    assert (found["proceed"], found["add"], found["start"]) == (True, ["n5"], [])


def with_learner(name: str) -> dict[str, Any]:
    made: dict[str, Any] = knowing(well, *NAMES)(name)
    made["live"]["members"][-1]["suffrage"] = "nonvoter"
    return made


@pytest.mark.parametrize("data", [EMPTY, member("n5")])
def test_an_interrupted_addition_continues(data: dict[str, str]) -> None:
    found = decide(*map(with_learner, NAMES[:4]), node("n5", data, "running"), scale=True)
    assert (found["refusals"], found["add"]) == ([], ["n5"])


def test_an_interrupted_replacement_continues() -> None:
    def again(others: Any, last: dict[str, Any]) -> tuple[Any, ...]:
        found = decide(*map(others, NAMES[:4]), last, scale=True, replace="n5")
        return found["refusals"], found["replace"], found["add"], found["warnings"]

    noted = well("n5") | {"marker": {"cluster_id": ID, "node_id": "n5", "replaced": "yes"}}
    assert again(knowing(well, *NAMES[:4]), down("n5")) == ([], ["n5"], [], [])
    assert again(with_learner, noted) == ([], [], ["n5"], [])
    receiving = noted | {"data": {"state": "fresh", "node_id": "n5"}, "live": {"reachable": True, "cluster_id": ""}}
    assert again(with_learner, receiving) == ([], [], ["n5"], []), "it keeps what it has of the snapshot"
    assert again(knowing(well, *NAMES), receiving) == ([], ["n5"], [], []), "a voter without data must not stay one"
    assert again(knowing(well, *NAMES), noted) == ([], [], [], ["n5: an earlier run has replaced it already"])


def test_hosts_that_limit_excludes_are_called_so() -> None:
    def limited(host: str, **facts: Any) -> Any:
        nodes = [{"host": name, "id": name} for name in ("n1", "n2", "n3")]
        status = {"nodes": [{"id": name, "reachable": True, "cluster_id": ID} for name in ("n1", "n2")]}
        return decision.decide_for(nodes, {host: {"reachable": True, **facts}}, status, True, [])

    new = limited("n3", data=ABSENT)
    assert new["verdict"] == "UNKNOWN"
    assert [(text[:26], text[-12:]) for text in new["refusals"]] == [
        (f"{host}: is excluded by --limit", "omit --limit") for host in ("n1", "n2")
    ]
    old = limited("n1", data=member("n1"), marker={"cluster_id": ID}, container={"running": True})
    assert old["lines"][1:] == [f"{host}: is excluded by --limit and is not changed" for host in ("n2", "n3")]


def test_a_member_that_is_not_in_the_inventory_is_named() -> None:
    found = decide(*map(knowing(well, *NAMES), NAMES[:4]))
    assert found["proceed"] is False
    (refusal,) = found["refusals"]
    assert refusal.startswith(f"n5: is a member of cluster {ID} at n5:50051, but not in the inventory")
    assert "elastickv_remove=n5" in refusal


def test_without_reachable_hosts_the_verdict_is_unknown() -> None:
    found = five(unreachable)
    assert (found["verdict"], found["proceed"], found["bootstrap"]) == ("UNKNOWN", False, False)


# ---- CONFLICT -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("stranger", "words"),
    [
        (node("n3", member("n3", OTHER), "stopped"), "more than one cluster"),
        (node("n3", member("n3"), "stopped", OTHER), "more than one cluster"),
        (node("n3", member("n3"), "running", ID, OTHER), "more than one cluster"),
        (node("n3", member("n4"), "stopped", ID), "belongs to node n4"),
        (node("n3", FOREIGN), "is not a data directory"),
        ({**down("n3"), "marker": {"unreadable": "cut off"}}, "marker cannot be read"),
    ],
)
def test_data_of_different_clusters_is_a_conflict(stranger: dict[str, Any], words: str) -> None:
    for others in (well, down):
        found = five(others, n3=stranger)
        assert (found["verdict"], found["proceed"], found["bootstrap"]) == ("CONFLICT", False, False)
        assert found["start"] == []
        assert any(words in text for text in found["refusals"]), found["refusals"]
        assert all("n3" in text or "n1" in text for text in found["refusals"])


def test_foreign_files_prevent_a_new_cluster() -> None:
    found = five(node, n2=node("n2", FOREIGN))
    assert (found["verdict"], found["bootstrap"]) == ("CONFLICT", False)


# ---- all verdicts ---------------------------------------------------------------------------------------------------


def test_no_cluster_is_created_when_there_is_a_cluster_id() -> None:
    """Checks every combination of states of three nodes."""
    states: list[Any] = [
        node,
        well,
        down,
        unreachable,
        lambda name: node(name, EMPTY, "running", live=""),
        lambda name: node(name, EMPTY, "stopped", ID),
        lambda name: node(name, member(name), "absent"),
        lambda name: node(name, member(name, OTHER), "stopped"),
        lambda name: node(name, {"state": "fresh", "node_id": name, "cluster_id": ""}, "stopped"),
        lambda name: node(name, FOREIGN),
    ]
    verdicts = set()
    for makers in product(states, repeat=3):
        nodes = [make(name) for make, name in zip(makers, NAMES, strict=False)]
        found = decision.decide(nodes)
        verdicts.add(found["verdict"])
        seen = any(n["data"].get("cluster_id") or n["marker"] or n["live"]["cluster_id"] for n in nodes)
        hidden = any(not n["reachable"] for n in nodes)
        if found["bootstrap"]:
            assert not seen
            assert not hidden
        assert found["proceed"] == (not found["refusals"])
        assert found["proceed"] or not found["start"]
    assert verdicts == {"FRESH", "RUNNING", "STOPPED", "PARTIAL", "INTERRUPTED", "CONFLICT", "UNKNOWN"}


def test_data_of_format_0_are_migrated_only_when_none_of_their_nodes_runs():
    def cluster(*containers):
        return [
            node(name, member(name) | {"format_0": container != "new"}, container.replace("new", "running"), ID)
            for name, container in zip(("n1", "n2", "n3"), containers, strict=True)
        ]

    found = decision.decide(cluster("stopped", "running", "stopped"))
    assert (found["start"], found["migrate"]) == ([], [])
    assert found["refusals"][0].startswith("n2: run a release with data of format 0")
    assert ": ansible-playbook elastickv.cluster.stop" in found["refusals"][0]
    assert decision.decide(cluster("stopped", "stopped", "stopped"))["migrate"] == ["n1", "n2", "n3"]
    assert decision.decide(cluster("new", "new", "stopped"))["migrate"] == ["n3"]


# ---- clusters of earlier releases -----------------------------------------------------------------------------------

formats = filters("elastickv_formats")
THREE = NAMES[:3]


def of_releases(*states):
    """Each state has a release, a format version, and what the node does."""
    members = [{"id": name, "address": f"{name}:1", "suffrage": "voter"} for name in THREE]
    nodes = []
    for name, state in zip(THREE, states, strict=True):
        release, version, does = state.split()
        own = down(name) if does == "stopped" else node(name, member(name), "running", ID)
        own["data"]["format_version"] = int(version)
        own["container"]["release"] = release
        if does in ("leader", "follower", "excluded"):
            own["live"] = {"reachable": True, "cluster_id": ID, "state": does, "members": members}
            own["live"] |= {"version": release, "format_version": int(version)}
        if does == "excluded":
            own = unreachable(name) | {"excluded": True, "live": own["live"]}
        nodes.append(own)
    return nodes


def test_the_collection_knows_the_previous_release():
    previous = SUPPORTED.newest - 1
    known = (formats.OLDEST_FORMAT, formats.PREVIOUS_RELEASE, formats.PREVIOUS_COMMIT)
    assert known == (previous, FORMATS[previous].release, released.COMMITS[previous])


@pytest.mark.parametrize("scale", [False, True])
@pytest.mark.parametrize(
    ("states", "named", "version", "only_finalize"),
    [
        (("0.1.0 1 leader", "0.1.0 1 follower", "0.1.0 1 follower"), "n1, n2, n3", 1, False),
        (("0.6.0 6 leader", "0.6.0 6 follower", "0.6.0 6 stopped"), "n1, n2", 6, False),
        (("0.2.0 2 stopped", "0.2.0 2 stopped", "0.2.0 2 follower"), "n3", 2, False),
        (("0.2.0 2 stopped", "0.2.0 2 excluded", "0.2.0 2 excluded"), "n2, n3", 2, False),
        (("0.2.0 2 frozen", "0.2.0 2 stopped", "0.2.0 2 stopped"), "n1", 2, False),
        (("0.8.0 2 follower", "0.2.0 2 leader", "0.2.0 2 follower"), "n2, n3", 2, False),
        (("0.8.0 7 follower", "0.2.0 2 leader", "0.2.0 2 follower"), "n2, n3", 2, False),
        (("0.7.0 6 leader", "0.7.0 6 follower", "0.6.0 6 follower"), "n1, n2, n3", 6, False),
        (("0.7.0 6 leader", "0.7.0 6 follower", "0.7.0 6 follower"), "n1, n2, n3", 6, True),
        (("0.7.0 2 leader", "0.7.0 2 follower", "0.7.0 2 stopped"), "n1, n2", 2, True),
    ],
)
def test_a_cluster_that_runs_with_an_old_format_is_refused(states, named, version, only_finalize, scale):
    found = decision.decide(of_releases(*states), scale=scale)
    assert (found["proceed"], found["start"], found["renew"]) == (False, [], [])
    [refusal] = found["refusals"]
    assert refusal.startswith(f"{named}: the cluster runs with format version {version}, but this release needs 7")
    assert ("0.7.0 already" in refusal, "0.7.0 (commit 0dbdce68)" in refusal) == (only_finalize, not only_finalize)
    assert "`elastickv finalize`" in refusal
    assert refusal.endswith(": ansible-playbook elastickv.cluster.stop")


ALLOWED = {
    "all have stopped": (("0.2.0 2 stopped",) * 3, THREE, THREE),
    "the start was interrupted": (
        ("0.8.0 2 follower", "0.8.0 2 stopped", "0.8.0 2 stopped"),
        ["n2", "n3"],
        ["n2", "n3"],
    ),
    "the new nodes are starting": (("0.8.0 2 frozen",) * 3, [], []),
    "an old node has come back": (("0.8.0 7 leader", "0.8.0 7 follower", "0.2.0 2 follower"), [], []),
    "a node has missed finalize": (("0.7.0 7 follower", "0.7.0 7 stopped", "0.7.0 6 follower"), ["n2"], []),
    "the previous release": (("0.7.0 7 leader", "0.7.0 7 follower", "0.7.0 7 follower"), [], []),
    "the previous release has stopped": (("0.7.0 7 stopped",) * 3, THREE, []),
    "an upgrade, or the way back": (("0.8.0 7 leader", "0.7.0 7 follower", "0.8.0 7 stopped"), ["n3"], []),
}


@pytest.mark.parametrize("name", ALLOWED)
def test_which_clusters_of_earlier_releases_are_upgraded(name):
    states, start, renew = ALLOWED[name]
    found = decision.decide(of_releases(*states))
    assert (found["refusals"], found["start"], found["renew"]) == ([], start, renew)
    assert any("cannot go back" in text for text in found["warnings"]) == (name == "all have stopped")


def test_a_stopped_cluster_of_an_earlier_release_is_only_upgraded_as_a_whole():
    *chosen, _ = of_releases(*["0.2.0 2 stopped"] * 3)
    found = decide(*chosen, unreachable("n3") | {"excluded": True})
    assert (found["start"], found["renew"]) == ([], [])
    assert found["refusals"][0].endswith("omit --limit")


def test_a_node_of_the_previous_release_that_is_in_no_cluster_yet_has_no_old_format():
    new = node("n1", {"state": "fresh", "node_id": "n1", "format_version": 1}, "running", live="")
    new["live"] |= {"version": "0.7.0", "format_version": 1, "members": []}
    assert decide(new, node("n2"), node("n3"))["refusals"] == []
