"""When a restore may begin, how an interrupted one is recognised, and how machines of a former cluster return."""

import json
import shlex

import pytest

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import filters

restore, decision, report = (filters(f"elastickv_{name}") for name in ("restore", "decision", "report"))

REQUEST = {
    "playbook": "restore", "cluster_id": "old", "file": "", "snapshot": "", "archive": "",
    "to": "2026-12-17 14:05:00", "source": "", "rehearsal": False,
}  # fmt: skip
SILENCE = {"leader": "", "quorum": 0, "intact": [], "answering": [], "nodes": [], "message": ""}
CONTAINER = {"running": True, "status": "running", "health": ""}


def host(cluster="", record=None, running=False, marker=None):
    return {
        "reachable": True,
        "data": {"state": "member", "cluster_id": cluster} if cluster else {"state": "empty"},
        "marker": {"cluster_id": marker or cluster} if marker or cluster else {},
        "container": CONTAINER if running else {},
        "files": {"restore": record and json.dumps(record)},
    }


def hosts(*each):
    return {f"n{number}": one for number, one in enumerate(each, 1)}


def record(cluster="new", replaced="old", finished=False, **request):
    made = {"cluster_id": cluster, "restored_cluster_id": "old", "restored_unix_ms": 1_797_508_800_000}
    source = {"host": "n1", "text": "the archive"}
    return restore.record_of(made, hosts(host(replaced)), REQUEST | request, source, 0) | {"finished": finished}


def check(facts, status=SILENCE, **request):
    return restore.check(facts, REQUEST | request, status, [])


def decide(facts, replace=(), step="", leader="new"):
    members = [{"id": "n1", "suffrage": "voter", "address": ""}]
    live = {"id": "n1", "reachable": True, "state": "leader", "cluster_id": leader, "configuration_index": 1}
    status = {"nodes": [live | {"members": members}] if leader else []}
    return decision.decide_for(nodes_of(len(facts)), facts, status, True, replace, step)


def test_data_of_two_clusters_are_replaced_with_the_ids_that_the_refusal_names():
    facts = hosts(host("a"), host("b"), host())
    (refusal,) = check(facts)["problems"]
    assert check(facts, cluster_id=refusal.rpartition("=")[2])["problems"] == []
    assert check(facts, cluster_id="a")["problems"] == [refusal]


INTERRUPTED = {
    "the containers are removed": hosts(host("old", record()), host("old", record())),
    "the data are moved": hosts(host("new", record(), marker="old"), host("", record(), marker="old")),
    "the first node runs": hosts(host("new", record(), running=True), host("", record())),
    "all nodes run": hosts(host("new", record(), running=True), host("new", record(), running=True)),
}


@pytest.mark.parametrize("moment", INTERRUPTED)
def test_an_interrupted_restore_is_named_and_the_same_command_continues_it(moment):
    facts = INTERRUPTED[moment]
    assert check(facts) == {"record": record(), "problems": []}
    refused = decide(facts, leader="")
    assert (refused["verdict"], refused["proceed"]) == ("RESTORING", False)
    assert "a restore did not finish" in refused["refusals"][0]
    assert shlex.split(refused["refusals"][0].rpartition(": ")[2]) == [
        "ansible-playbook", "elastickv.cluster.restore",
        "-e", "elastickv_restore_cluster_id=old", "-e", 'elastickv_restore_to="2026-12-17 14:05:00"',
    ]  # fmt: skip
    assert report.status_lines([], {}, list(facts.values()), facts)[-1] == refused["refusals"][0]
    assert decide(facts, leader="", step="begin")["proceed"]


def test_another_request_begins_again_and_needs_the_new_id():
    facts = INTERRUPTED["the first node runs"]
    found = check(facts, to="10 minutes ago")
    assert not found["record"]
    assert "did not finish" in found["problems"][0]
    assert found["problems"][1].endswith("elastickv_restore_cluster_id=new")
    assert check(facts, to="10 minutes ago", cluster_id="new") == {"record": {}, "problems": []}


@pytest.mark.parametrize(
    "facts",
    [
        hosts(host("new", record(finished=True)), host("new", record())),
        hosts(host("new", record()), host("later")),  # n1 was away during a later restore
    ],
)
def test_a_restore_that_is_over_is_not_continued(facts):
    found = check(facts)
    assert not found["record"]
    assert "would be replaced" in found["problems"][0]


def test_prepared_data_on_a_new_machine_do_not_replace_a_cluster_that_has_returned():
    again = record(playbook="recover")
    facts = hosts(host("", again), host("old", again, running=True))
    assert "A majority" in check(facts, SILENCE | {"leader": "n2"}, playbook="recover")["problems"][0]


def test_the_former_cluster_goes_on_if_no_container_was_removed():
    facts = hosts(host("old", record(), running=True), host("old", record(), running=True))
    assert check(facts) == {"record": {}, "problems": []}
    assert decide(facts, leader="old")["proceed"]


def test_a_recovery_is_refused_while_there_is_a_leader_unless_it_is_continued():
    status, again = SILENCE | {"leader": "n1"}, record(playbook="recover")
    assert "A majority" in check(hosts(host("old")), status, playbook="recover")["problems"][0]
    assert check(hosts(host("new", again)), status, playbook="recover") == {"record": again, "problems": []}


def test_a_rehearsal_only_replaces_the_data_of_a_rehearsal():
    rehearsed = record(replaced="", finished=True, rehearsal=True)
    spare = hosts(host("new", rehearsed), host())
    assert check(spare, rehearsal=True)["problems"] == []
    assert restore.is_rehearsal(spare)
    for real in (host("old"), host("old", rehearsed), host("new", record(finished=True))):
        assert "n1 have the data of a real cluster" in check(hosts(real), rehearsal=True)["problems"][0]
        assert not restore.is_rehearsal(hosts(real))


def test_a_rehearsed_copy_stays_one():
    first = record(replaced="", finished=True, rehearsal=True)
    second = record("newer", replaced="new", rehearsal=True)
    assert restore.is_rehearsal(hosts(host("new", second, running=True)))
    added = host("new", restore.inherited(hosts(host("new", first | {"finished": False})), "new"))
    assert restore.is_rehearsal(hosts(added))
    assert not restore.unfinished(hosts(added))


def test_a_spare_machine_joins_the_live_cluster_and_not_the_other_way_round():
    copy = host("new", record(replaced="", finished=True, rehearsal=True), running=True)
    facts = hosts(host("old", running=True), copy)
    assert decide(facts, leader="old")["refusals"][0].startswith("n2: belongs to a former cluster")
    assert decide(facts, "n2", leader="old")["take_back"] == ["n2"]
    assert not decide(facts, "n1")["proceed"]


def test_no_playbook_leaves_excluded_nodes_running():
    for playbook in ("restore", "recover"):
        found = restore.check(hosts(host()), REQUEST | {"playbook": playbook}, SILENCE | {"answering": ["n3"]}, ["n3"])
        assert "These excluded nodes still answer: n3" in found["problems"][0]


def test_the_report_names_the_directory_and_the_time():
    text = "\n".join(restore.report(record(), ["n4", "n5"], "/etc/elastickv"))
    for part in ("as it was at 2026-12-17 12:00:00 UTC", "aside-19700101T000000Z", "Keep these machines off"):
        assert part in text
    assert "elastickv_replace=n4,n5" in text


RECOVERED = host("new", record(finished=True), running=True)


@pytest.mark.parametrize("returned", [host("old", running=True), host("old"), host(marker="old")])
def test_machines_of_the_former_cluster_are_noticed_and_taken_back(returned):
    facts = hosts(RECOVERED, returned, returned)
    refusals = decide(facts)["refusals"]
    assert [text.partition(",")[0] for text in refusals] == [f"n{n}: belongs to a former cluster" for n in (2, 3)]
    found = decide(facts, refusals[0].rpartition("=")[2])
    assert (found["proceed"], found["take_back"], found["add"]) == (True, ["n2", "n3"], ["n2", "n3"])
    assert found["joining_ids"] == ["n2", "n3"]


def test_the_new_cluster_is_not_given_up_for_the_former_one():
    found = decide(hosts(RECOVERED, host("old", running=True), host("old", running=True)), "n1")
    assert (found["proceed"], found["take_back"]) == (False, [])


def test_the_only_cluster_that_works_is_not_stopped():
    found = decide(hosts(RECOVERED, host("old", running=True)), "n2", leader="")
    assert "has no leader" in found["refusals"][0]


def test_without_a_record_the_operator_says_which_cluster_is_the_former_one():
    facts = hosts(host("new", running=True), host("old", running=True))
    assert "more than one cluster" in decide(facts)["refusals"][0]
    assert decide(facts, "n2")["take_back"] == ["n2"]


def test_data_with_a_time_in_the_future_are_pointed_out():
    made = {"cluster_id": "new", "restored_cluster_id": "old", "time_ahead_ms": 28_800_000}
    found = restore.record_of(made, hosts(host("old")), REQUEST, {"host": "n1", "text": "the archive"}, 0)
    assert "elastickv correct-time" in str(found)
