"""With which data a lost cluster continues (plugins/filter/elastickv_sources.py)."""

import json

import pytest

from tests.ansible.plugins import filters

sources = filters("elastickv_sources")

NOON = 1_797_508_800_000
"""2026-12-17 12:00:00 UTC"""
BEGAN = NOON / 1000 + 600
MEMBERS = [f"n{number}=10.0.0.{number}:50051" for number in range(1, 8)]


def printed(value):
    return {"rc": 0, "stdout": json.dumps(value)}


def host(term, index, lost="", cluster="c", unix_ms=0):
    data = {"cluster_id": cluster, "last_term": term, "last_index": index, "lost": lost, "members": MEMBERS}
    checked = {"data": {"state": "member", "cluster_id": cluster}}
    return {"inspected": printed(data | {"last_unix_ms": unix_ms, "learners": []}), "checked": checked}


def failed(code, error, state="member"):
    return {"inspected": {"rc": code, "stdout": "", "stderr": error}, "checked": {"data": {"state": state}}}


def survivors(*hosts):
    named = {f"n{number}": each for number, each in enumerate(hosts, 1)}
    return sources.sources(list(named), named, "inspected", "checked")


def test_the_newest_term_decides_before_the_index() -> None:
    found = survivors(
        host(3, 900),
        host(4, 100),
        host(4, 120),
        host(5, 999, lost="the log is missing"),
        failed(1, "/var/lib/elastickv is not the data directory of a node", "empty"),
        failed(1, 'log entry 7 is damaged\n{"code": "damaged"}'),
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


def damaged(term, index, unix_ms=0):
    """`inspect` fails, but describes the log."""
    found = host(term, index, lost="the state is damaged", unix_ms=unix_ms)
    data = json.loads(found["inspected"]["stdout"]) | {"first_index": 1}
    return found | {"inspected": printed(data) | {"rc": 1, "stderr": "its state is damaged"}}


def test_a_newer_log_beside_a_damaged_state_is_only_given_up_on_purpose() -> None:
    found = survivors(host(2, 100), damaged(2, 200), damaged(2, 201))
    assert found["host"] == ""
    assert "the node on n3 cannot be used, but its log is newer than the node on n1" in found["refusal"]
    assert "elastickv recover c --stateFrom DIR --logFrom DIR" in found["refusal"]
    assert found["refusal"].endswith("-e elastickv_restore_source=n1")
    assert found["table"][1] == "n2: cluster c up to log entry 200 of term 2, but a part is lost: the state is damaged"
    assert compare(host(2, 100), damaged(2, 200), source="n1")["refusal"] == ""
    assert survivors(host(2, 100), damaged(2, 100), damaged(1, 200))["refusal"] == ""
    assert "its log is newer than the backup" in compare(damaged(2, 9, NOON + 1) | repository(NOON))["refusal"]
    assert compare(damaged(2, 9, NOON - 1) | repository(NOON))["refusal"] == ""


def test_damaged_data_are_known_by_their_code() -> None:
    found = survivors(host(1, 1), failed(1, 'reworded\n{"code": "damaged"}'))
    assert (found["host"], found["table"][1]) == ("n1", "n2: no usable data: reworded")


@pytest.mark.parametrize(
    ("code", "error"),
    [
        (125, "No such image"),
        (1, "is in use by another process"),
        (137, ""),
        (1, '/damaged is in use\n{"code": "failed"}'),
    ],
)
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


# ---- the archive and the backups ------------------------------------------------------------------------------------

EMPTY = {"inspected": {"skipped": True}, "checked": {"data": {"state": "absent"}}}
BROKEN = {"rc": 1, "stdout": "", "stderr": "connection refused"}


def span(term, index, unix_ms, cluster="c", first_ms=1, damage=""):
    end = {"last_ms": unix_ms, "last_term": term, "last_index": index, "damage": damage}
    return {"cluster_id": cluster, "first_ms": first_ms, **end}


def archive(*ranges):
    return {"archived": printed({"ranges": ranges})}


def repository(unix_ms, cluster="c", clusters=("c",)):
    latest = {"id": "0123456789", "cluster_id": cluster, "unix_ms": unix_ms} if unix_ms else None
    return {"listed": printed({"clusters": clusters, "latest": latest})}


def compare(*hosts, **given):
    named = {f"n{number}": each for number, each in enumerate(hosts, 1)}
    request = {"cluster_id": "c", "source": "", "rehearsal": False} | given
    return sources.sources(list(named), named, "inspected", "checked", "archived", "listed", request, BEGAN)


def test_an_archive_that_has_more_than_the_survivor_is_proposed():
    first = host(2, 2075, unix_ms=NOON) | archive(span(2, 2185, NOON + 25_000)) | repository(NOON - 3_600_000)
    found = compare(first, cluster_id="")
    assert found["table"] == [
        "n1: cluster c up to 2026-12-17 12:00:00 UTC, log entry 2075 of term 2",
        "archive: cluster c up to 2026-12-17 12:00:25 UTC, log entry 2185 of term 2 (the newest data)",
        "backup 01234567: cluster c up to 2026-12-17 11:00:00 UTC",
    ]
    assert "can begin with the archive" in found["refusal"]
    assert found["refusal"].endswith("-e elastickv_restore_cluster_id=c")
    assert compare(first)["refusal"] == ""


@pytest.mark.parametrize(
    ("node", "archived", "backup_ms", "kind"),
    [
        ((2, 101, NOON), (2, 100, NOON + 900), 1, "node"),  # the archive's time also passes between two entries
        ((2, 100, NOON), (2, 100, NOON + 900), 1, "node"),
        ((2, 120, NOON + 900), (3, 101, NOON), 1, "archive"),  # a deposed leader
        ((2, 100, NOON), (2, 101, NOON + 5), NOON + 6, "backup"),  # the archive had stopped
        ((2, 100, 0), (2, 99, NOON), NOON + 6, "node"),  # the image of the node gives no time
    ],
)
def test_the_newest_of_three(node, archived, backup_ms, kind):
    first = host(*node[:2], unix_ms=node[2]) | archive(span(*archived)) | repository(backup_ms)
    assert compare(first)["kind"] == kind


def test_each_machine_may_have_an_archive_of_its_own():
    found = compare(EMPTY | {"archived": BROKEN}, EMPTY | archive(span(2, 9, NOON)), EMPTY | archive(span(2, 8, 5)))
    assert (found["kind"], found["host"], found["refusal"]) == ("archive", "n2", "")


FIRST, RESTORED, UNRELATED = "1" * 16 + "a" * 16, "2" * 16 + "a" * 16, "b" * 32


def test_a_former_cluster_does_not_count_although_it_went_on_for_longer():
    stores = archive(span(9, 900, NOON + 9000, FIRST, first_ms=7), span(3, 100, NOON, RESTORED))
    stores |= repository(5, RESTORED, [FIRST, RESTORED])
    found = compare(host(9, 901, cluster=FIRST, unix_ms=NOON + 9000) | stores)
    assert (found["kind"], found["cluster_id"]) == ("archive", RESTORED)
    assert found["table"][0].endswith("(a former cluster)")
    assert found["refusal"].endswith(f"-e elastickv_restore_cluster_id={FIRST},{RESTORED}")


def test_a_cluster_that_has_never_taken_charge_is_not_passed_over():
    first = EMPTY | archive(span(2, 9, NOON, FIRST), span(3, 20, NOON + 9000, RESTORED, NOON))
    first |= repository(5, FIRST, [FIRST])
    assert f"Cluster {RESTORED} has later data than {FIRST}" in compare(first)["refusal"]
    found = compare(first, source=RESTORED, cluster_id="")
    assert (found["kind"], found["cluster_id"]) == ("archive", RESTORED)


@pytest.mark.parametrize("has_archive", [True, False])
def test_an_empty_cluster_that_has_taken_over_the_backups_is_not_proposed(has_archive):
    backups = [
        {"id": cluster, "cluster_id": cluster, "unix_ms": unix_ms, "counts": True}
        for cluster, unix_ms in ((FIRST, NOON - 5), (UNRELATED, NOON + 5))
    ]
    first = EMPTY | {"listed": printed({"clusters": [FIRST, UNRELATED], "backups": backups, "latest": backups[-1]})}
    if has_archive:
        first |= archive(span(2, 9263, NOON, FIRST), span(2, 13, NOON + 9000, UNRELATED, NOON))
    found = compare(first, cluster_id="")
    assert f"-e elastickv_restore_source={FIRST} or -e elastickv_restore_source={UNRELATED}" in found["refusal"]
    assert not [line for line in found["table"] if "former" in line or "newest" in line]
    found = compare(first, source=FIRST, cluster_id=FIRST)
    assert (found["kind"], found["cluster_id"], found["refusal"]) == ("archive" if has_archive else "backup", FIRST, "")
    # It may also be a cluster that an earlier release has restored.
    assert compare(first, cluster_id=UNRELATED)["refusal"] == ""


def test_an_archive_whose_end_is_damaged_must_be_chosen():
    first = host(2, 5) | archive(span(2, 9, NOON, damage="it lacks the log entries 10 to 10"))
    assert "The end of the archive is damaged" in compare(first)["refusal"]
    found = compare(first, source="archive")
    assert (found["refusal"], found["unix_ms"], bool(found["damage"])) == ("", NOON, True)
    before_a_backup = span(2, 3, 50, damage="it lacks the log entries 4 to 4")
    assert compare(EMPTY | archive(before_a_backup, span(2, 9, NOON, first_ms=60)))["refusal"] == ""


def test_a_cluster_without_any_data_leaves_those_of_the_one_before():
    found = compare(EMPTY | repository(NOON, "old", ["old", "c"]), cluster_id="old")
    assert (found["kind"], found["snapshot"], found["refusal"]) == ("backup", "01234567", "")


@pytest.mark.parametrize(("store", "name"), [("archived", "archive"), ("listed", "backup")])
def test_a_store_that_cannot_be_read_may_have_the_newest_data(store, name):
    first = host(1, 1) | {store: BROKEN}
    found = compare(first)
    assert f"The data in the {name} cannot be inspected" in found["refusal"]
    assert f"{name}: the data cannot be inspected: connection refused" in found["table"]
    assert (compare(first, source="n1")["host"], compare(first, source="n1")["refusal"]) == ("n1", "")
    assert "the usable sources are: n1" in compare(first, source=name)["refusal"]


def test_a_backup_without_a_cluster_is_confirmed_by_its_name():
    first = EMPTY | repository(NOON, "", [])
    assert compare(first, cluster_id="")["refusal"].endswith("-e elastickv_restore_source=backup")
    assert compare(first, cluster_id="", source="backup")["refusal"] == ""


def test_only_a_rehearsal_may_copy_a_cluster_that_still_runs():
    first = EMPTY | archive(span(2, 9, BEGAN * 1000 + 30_000))
    assert "Cluster c still runs somewhere" in compare(first)["refusal"]
    assert compare(first, cluster_id="", rehearsal=True)["refusal"] == ""


def test_a_backup_is_found_by_each_of_its_names():
    backups = [{"id": "aaaa", "original": ""}, {"id": "bbbb", "original": "cccc"}]
    listed = {"backups": backups, "latest": backups[0]}
    assert [sources.snapshot(listed, name) for name in ("latest", "bb", "cc")] == ["aaaa", "bb", "bbbb"]
    assert sources.snapshot({"backups": backups, "latest": None}, "latest") == ""
