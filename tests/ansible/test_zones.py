"""Zones and learners in the inventory: its check, and the decisions of the playbooks."""

import json

import pytest
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader

from tests.ansible.inventories import inventory
from tests.ansible.plugins import PROJECT, filters, module, run_module

topology, checks, zones, flags, decision, turns, report, restore, sources = (
    filters(f"elastickv_{name}")
    for name in ("topology", "inventory", "zones", "flags", "decision", "turns", "report", "restore", "sources")
)
MAIN, STANDBY = ["n1", "n2", "n3"], ["n4", "n5", "n6"]
ALL = MAIN + STANDBY


def hosts_in(places="a b c s s s", learners=STANDBY, **shared):
    hosts = inventory(len(places.split()))
    for (host, own), zone in zip(hosts.items(), places.split(), strict=True):
        own |= {"elastickv_zone": zone.strip("-"), "elastickv_learner": host in learners}
        own |= {f"elastickv_{name}": value for name, value in shared.items()}
    return hosts


def nodes_in(*arguments, **options):
    hosts = hosts_in(*arguments, **options)
    return topology.topology(list(hosts), hosts)


def members(voters, ids=ALL):
    return [
        {"id": node["id"], "address": node["raft"], "suffrage": "voter" if node["id"] in voters else "learner"}
        for node in nodes_in()
        if node["id"] in ids
    ]


# ---- the inventory --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("written", "learner"),
    [(True, True), ("yes", True), ("True", True), (1, True), ("false", False), ("No", False), (None, False)],
)
def test_a_learner_as_people_write_it(written, learner):
    assert topology.placement({"elastickv_learner": written})["learner"] is learner


def test_the_defaults_add_no_flag():
    nodes = topology.topology(["n1"], inventory(1))
    defaults = {"elastickv_zone": "", "elastickv_leader_zones": [], "elastickv_learner": False}
    assert flags.command(defaults, nodes[0], nodes, "off")[-2:] == ["--raftDataDir", "/var/lib/elastickv"]


def test_only_voters_create_the_cluster():
    nodes = nodes_in(learners=MAIN)
    words = flags.command({}, nodes[3], nodes, "off", bootstrap=True)
    assert [member.partition("=")[0] for member in words[-2].split(",")] == STANDBY


@pytest.mark.parametrize(
    ("hosts", "words"),
    [
        (hosts_in("a - c"), "n2: has no elastickv_zone, but other hosts do"),
        (hosts_in("a b,c d"), 'n2: elastickv_zone is "b,c"'),
        (hosts_in("a", zone=False), "n1: elastickv_zone is read as False; put it in quotes"),
        (hosts_in(learners=ALL), "all hosts are learners"),
        (hosts_in(leader_zones="a, x"), "contains x, but no host is in this zone; remove it, or use a, b, c, s"),
        (hosts_in("- - -", leader_zones=["a"]), "or set elastickv_zone for all hosts"),
        (hosts_in("a b") | {"n1": hosts_in(leader_zones="a")["n1"]}, "different elastickv_leader_zones"),
    ],
)
def test_nonsense_is_refused(hosts, words):
    [problem] = checks.node_problems(list(hosts), hosts)
    assert words in problem


@pytest.mark.parametrize(
    ("hosts", "survived", "warnings"),
    [
        (hosts_in("- - -"), "", []),
        (hosts_in("a a b b c", []), "a b c", []),
        (hosts_in(leader_zones="a, s"), "a b c s", []),
        (hosts_in("a a a b b", []), "b", ["zone a, which has 3 of 5 voters (spread the voters over three zones)"]),
        (hosts_in("a a b b", []), "", ["4 nodes tolerate 1", "zone a, which has 2 of 4", "zone b, which has 2 of 4"]),
        (hosts_in("a a a s s s"), "s", ["zone a, which has 3 of 3 voters (recover.yml can then continue in s)"]),
        (hosts_in(learners=MAIN, leader_zones="a"), "a b c", ["continue in a, b, c", "no effect, because the voters"]),
        (hosts_in("- - - - -", ["n5"]), "", ["4 voters tolerate 1"]),
    ],
)
def test_the_preflight_says_which_zones_may_be_lost(hosts, survived, warnings):
    assert checks.node_problems(list(hosts), hosts) == []
    assert zones.survived_zones(topology.topology(list(hosts), hosts)) == survived.split()
    for words, found in zip(warnings, checks.static_warnings(list(hosts), hosts), strict=True):
        assert words in found


def test_the_example_survives_the_loss_of_each_zone():
    loaded = InventoryManager(DataLoader(), [str(PROJECT / "inventories" / "zones" / "hosts.yml")])
    hosts = {
        host.name: {name: value for group in host.groups for name, value in group.vars.items()} | host.vars
        for host in loaded.get_hosts("elastickv")
    }
    assert checks.node_problems(list(hosts), hosts) == checks.static_warnings(list(hosts), hosts) == []
    assert [node["id"] for node in topology.voters(topology.topology(list(hosts), hosts))] == MAIN


# ---- which nodes to start, add, promote and demote ------------------------------------------------------------------

RUNS = {
    "reachable": True,
    "data": {"state": "member", "cluster_id": "c"},
    "marker": {"cluster_id": "c"},
    "container": {"running": True},
}
STOPPED = RUNS | {"container": {"running": False}}
NEW = {"reachable": True, "data": {"state": "absent"}, "marker": {}, "container": {}}
WAITS = NEW | {"data": {"state": "fresh"}, "container": {"running": True}}
EXCLUDED = None


def decide(learners=STANDBY, voters=MAIN, ids=ALL, scale=False, replace="", leader="n1", **hosts):
    """`learners` are those of the inventory; `voters` and `ids` describe the members."""
    facts = {host: seen for host, seen in (dict.fromkeys(ALL, RUNS) | hosts).items() if seen}
    live = {"reachable": True, "cluster_id": "c", "configuration_index": 1, "members": members(voters, ids)}
    answering = [host for host in ids if facts.get(host, NEW)["data"]["state"] == "member" and facts[host] != STOPPED]
    status = {"nodes": [live | {"id": one, "state": "leader" if one == leader else "follower"} for one in answering]}
    return decision.decide_for(nodes_in(learners=learners), facts, status, scale, replace)


def steps(found):
    assert found["refusals"] == []
    return {step: found[step] for step in ("start", "add", "replace", "promote", "demote") if found[step]}


@pytest.mark.parametrize("scale", [False, True])
def test_learners_stay_learners(scale):
    assert (steps(decide(scale=scale)), decide(scale=scale)["verdict"]) == ({}, "RUNNING")
    assert steps(decide(scale=scale, n5=STOPPED)) == {"start": ["n5"]}
    assert steps(decide(scale=scale, n5=EXCLUDED)) == {}
    assert steps(decide(scale=scale, **dict.fromkeys(ALL, STOPPED))) == {"start": ALL}


def test_a_first_deployment_that_lacks_learners_is_not_complete():
    found = decide(ids=ALL[:4], **dict.fromkeys(ALL[:4], RUNS | {"marker": {}}), n5=WAITS, n6=NEW)
    assert (found["verdict"], found["bootstrap"], steps(found)) == ("INTERRUPTED", False, {"start": ["n6"]})


@pytest.mark.parametrize(("ids", "seen"), [(ALL[:5], NEW), (ALL[:5], WAITS), (ALL, WAITS), (ALL[:5], STOPPED)])
def test_only_scale_adds_a_learner(ids, seen):
    [refusal] = decide(ids=ids, n6=seen)["refusals"]
    assert refusal.startswith("n6: is not a member of cluster c")
    assert steps(decide(ids=ids, n6=seen, scale=True)) == {"add": ["n6"]}


@pytest.mark.parametrize("seen", [NEW, NEW | {"marker": {"cluster_id": "c"}}])
def test_a_whole_standby_site_that_has_lost_its_data_is_replaced(seen):
    lost = dict.fromkeys(STANDBY, seen)
    assert decide(scale=True, **lost)["refusals"][0].endswith("elastickv_replace=n4,n5,n6")
    assert steps(decide(scale=True, replace="n4,n5,n6", **lost)) == {"replace": STANDBY}


def test_learners_do_not_make_up_for_lost_voters():
    lost = dict.fromkeys(["n1", "n2"], NEW | {"marker": {"cluster_id": "c"}})
    for others in ({}, dict.fromkeys(ALL[2:], STOPPED)):
        assert decide(**lost, **others)["refusals"][0].endswith("elastickv.cluster.recover")


def test_only_scale_moves_the_voters():
    refusals = decide(MAIN)["refusals"]
    assert [text.partition(";")[0] for text in refusals] == [
        *(f"{host}: is a learner, but a voter in the inventory" for host in STANDBY),
        *(f"{host}: is a voter, but a learner in the inventory" for host in MAIN),
    ]


def test_a_move_demotes_the_leader_last_and_continues_after_each_step():
    voters, left = set(MAIN), [*STANDBY, "n2", "n3", "n1"]
    while left:
        found = steps(decide(MAIN, voters, scale=True))
        assert [*found.pop("promote", ()), *found.pop("demote", ())] == left
        assert not found
        voters ^= {left.pop(0)}
    assert steps(decide(MAIN, voters)) == {}


def test_no_voter_is_demoted_without_its_successors():
    [refusal] = decide(MAIN, scale=True, n5=EXCLUDED)["refusals"]
    assert refusal.startswith("n5: is excluded by --limit, so it cannot become a voter")
    assert not decide(MAIN, ids=MAIN, scale=True, **dict.fromkeys(STANDBY, EXCLUDED))["proceed"]


def test_a_move_leaves_an_excluded_voter_alone():
    assert steps(decide(MAIN, scale=True, n2=EXCLUDED)) == {"promote": STANDBY, "demote": ["n3", "n1"]}


def test_a_learner_that_has_begun_a_new_cluster_gives_its_vote_away():
    found = decide(voters=["n4"], ids=["n4"], scale=True, n1=NEW, n2=EXCLUDED, n3=EXCLUDED, n5=NEW, n6=NEW)
    assert steps(found) == {"add": ["n1", "n5", "n6"], "demote": ["n4"]}


# ---- quorums --------------------------------------------------------------------------------------------------------


def test_learners_may_always_be_stopped():
    status = {"members": members(MAIN), "intact": ["n1", *STANDBY], "quorum": 2}
    assert turns.without(status, STANDBY) == ""
    assert "only 0 of 3 voters" in turns.without(status, ["n1", "n4"])


def test_a_drill_only_counts_voters():
    assert turns.drill_problem(["n1", *STANDBY], ALL, ALL, False, STANDBY) == ""
    assert "tolerates only 1" in turns.drill_problem(["n1", "n2"], ALL, ALL, False, STANDBY)


def test_the_verification_expects_no_vote_of_a_learner():
    nodes = nodes_in()

    def problem(voters):
        answer = {"voters": {node["id"]: node["raft"] for node in voters}, "leader": nodes[0]["raft"]}
        return report.verify_problem([answer] * 6, nodes, ALL)

    assert problem(nodes[:3]) == ""
    assert problem(nodes[:4]).startswith("The voters are")


@pytest.mark.parametrize(
    ("leaders", "fine"), [("111", True), ("221", True), ("1-1", True), ("231", False), ("232", False)]
)
def test_the_leadership_may_return_to_its_zone_during_the_verification(leaders, fine):
    nodes = nodes_in("a b c", leader_zones="a")
    voters = {node["id"]: node["raft"] for node in nodes}
    answers = [{"voters": voters, "leader": voters.get(f"n{number}", "")} for number in leaders]
    assert (report.verify_problem(answers, nodes, MAIN) == "") is fine


# ---- the loss of the main site --------------------------------------------------------------------------------------

RECOVER = {"playbook": "recover", "cluster_id": "c", "source": "", "rehearsal": False}


def test_learners_are_no_majority_but_must_vote_in_the_new_cluster():
    def refusals(intact, learners):
        status = {"leader": "", "quorum": 2, "intact": intact, "answering": intact, "members": members(MAIN)}
        return restore.check({}, RECOVER, status | {"message": ""}, [], nodes_in(learners=learners)[3:])["problems"]

    assert refusals(STANDBY, MAIN) == refusals(ALL[2:], MAIN) == []
    assert refusals(ALL[1:], MAIN)[0].startswith("A majority")
    assert "no voter, because n4, n5, n6 are learners" in refusals(STANDBY, STANDBY)[0]


def newest(**last_indexes):
    known = [f"{member['id']}={member['address']}" for member in members(MAIN)]
    data = {"cluster_id": "c", "last_term": 2, "last_unix_ms": 0, "lost": "", "members": known, "learners": STANDBY}
    hostvars = {
        host: {"host": RUNS, "data": {"rc": 0, "stdout": json.dumps(data | {"node_id": host, "last_index": index})}}
        for host, index in last_indexes.items()
    }
    return sources.sources(list(hostvars), hostvars, "data", "host", request=RECOVER)


def test_the_newest_data_may_be_those_of_a_learner():
    found = newest(n3=7, n4=8, n5=9, n6=8)
    assert (found["host"], found["refusal"]) == ("n5", "")
    assert found["table"][2].endswith("(a learner) (the newest data)")
    record = restore.record_of({"cluster_id": "new"}, {}, RECOVER, found, 0)
    assert "Writes acknowledged after that are missing" in restore.report(record, MAIN, "/etc/elastickv")[1]
    assert newest(n1=7, n2=7)["refusal"].startswith("Most nodes have their data")


def stopped(**logs):
    """No node answers. Each has the last index of its log, and the learners that it knew."""
    data = {
        "cluster_id": "c",
        "last_term": 2,
        "last_unix_ms": 0,
        "lost": "",
        "members": [f"{one}={one}:1" for one in ALL[:5]],
    }
    hostvars = {}
    for host, (index, learners) in logs.items():
        own = data | {"node_id": host, "last_index": index, "learners": learners}
        hostvars[host] = {"host": STOPPED, "data": {"rc": 0, "stdout": json.dumps(own)}}
    return sources.sources(list(hostvars), hostvars, "data", "host", request=RECOVER)


def test_the_data_of_stopped_nodes_say_who_votes():
    found = stopped(n1=(7, MAIN), n2=(9, MAIN), n3=(8, MAIN))
    assert (found["host"], found["learner"], found["refusal"]) == ("n2", True, "")
    assert stopped(n1=(7, MAIN), n2=(7, MAIN), n4=(8, MAIN))["refusal"] == ""
    assert stopped(n4=(8, MAIN), n5=(8, MAIN))["refusal"].startswith("Most nodes have their data")


def test_a_survivor_that_has_missed_its_demotion_is_no_voter():
    assert stopped(n1=(5, STANDBY), n2=(5, STANDBY), n4=(9, MAIN))["refusal"] == ""


# ---- the modules ----------------------------------------------------------------------------------------------------

ADDRESSES = {node["id"]: node["raft"] for node in nodes_in()}


@pytest.mark.parametrize(
    ("learners", "flags"), [([], []), (["n9"], []), (["n4", "n9", "n6"], ["--learners=n4,n6"])], ids=str
)
def test_the_program_is_only_told_about_learners_among_the_nodes(learners, flags):
    assert module("elastickv_info").status_of(ADDRESSES, learners)[2:] == flags


def test_a_change_of_a_member_continues_with_a_new_leader(monkeypatch):
    answers = [
        (1, "", 'elastickv: reworded\n{"code": "not_leader"}'),
        (0, '{"changed": true, "before": {}, "after": {}}', ""),
    ]
    shared = module("elastickv_member").change.__globals__
    monkeypatch.setitem(shared, "output_of", lambda *_: answers.pop(0))
    assert run_module("elastickv_member", program=["app"], nodes=ADDRESSES, id="n2", address="x:1")["changed"]
