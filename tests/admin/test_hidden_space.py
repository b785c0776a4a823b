"""What `status` and `doctor` say about hidden space."""

import pytest

from elastickv.admin.cluster import problems
from elastickv.admin.notices import notices
from elastickv.observability.status import Hidden, from_stats, to_stats
from tests.docs.pages import text as page
from tests.kit.fakes.reports import report, silent, three

FULL = from_stats({}) | {"problem": "disk full: …", "problem_code": "disk_full"}
AT_LIMIT = from_stats({}) | {"problem_code": "", "warnings": ["…"], "warning_codes": ["maxmemory_reached"]}
ALMOST_FULL = {"disk_free_bytes": 1, "disk_bytes": 100}


def named(shortage, hidden_bytes, state_bytes=100e6):
    reports = three(n1=report("n1", **shortage | {"state_bytes": state_bytes, "hidden_bytes": hidden_bytes}))
    return [way.remedy for notice in notices(reports, problems(reports), 0) for way in notice.alternatives]


@pytest.mark.parametrize("shortage", [FULL, AT_LIMIT, ALMOST_FULL])
def test_the_large_reasons_are_named_with_what_frees_them(shortage):
    first, second = named(shortage, {"grpc_history": 6_123_456, "dynamodb_backups": 61e6, "redis_expired": 4e6})
    assert first.startswith("About 61 MB are items that only backups")
    assert "DeleteBackup" in first
    assert second.startswith("About 6.1 MB are old versions of gRPC keys")


def test_nothing_is_named_without_a_shortage_or_if_it_is_tiny():
    assert named({}, {"grpc_history": 90e6}) == []
    assert named(FULL, {"grpc_history": 90e3}, state_bytes=100e3) == []


def test_the_log_does_not_count_towards_maxmemory():
    assert (len(named(FULL, {"log_for_member": 50e6})), named(AT_LIMIT, {"log_for_member": 50e6})) == (1, [])


def test_other_releases():
    assert from_stats({})["hidden_bytes"] == {}
    later = from_stats(to_stats({"hidden_bytes": {"of_a_later_release": 50_000_000}}))["hidden_bytes"]
    assert named(FULL, later) == ["About 50 MB are kept as of_a_later_release."]


@pytest.mark.parametrize("reason", Hidden)
def test_each_reason_is_explained(reason):
    assert "kept as" not in named(FULL, {reason.value: 50e6})[0]
    assert f"| `{reason}` |" in page("docs/runbooks.md")


def test_only_a_member_that_does_not_answer_is_to_be_started():
    full = report("n1", **FULL | {"state_bytes": 100e6, "hidden_bytes": {"log_for_member": 50e6}})
    for n3, is_advised in ((report("n3"), False), (silent("n3"), True)):
        reports = three(n1=full, n3=n3)
        assert ("Start that member" in str(notices(reports, problems(reports), 0))) == is_advised


@pytest.mark.parametrize(("refusing", "can_delete"), [([], True), (["n2"], True), (["n2", "n3"], False)])
def test_deleting_is_advised_only_if_a_majority_can_write(refusing, can_delete):
    reports = [report(name, **FULL | {"disk_refuses_writes": name in refusing}) for name in ("n1", "n2", "n3")]
    remedies = [found.remedy for found in notices(reports, problems(reports), 0) if found.code == "disk_full"]
    assert [remedy.startswith("Delete data") for remedy in remedies] == [can_delete] * 3
