"""In each state of a cluster, only commands that can work are offered."""

import re
from functools import partial

import pytest

from elastickv.admin.cluster import with_lag
from elastickv.admin.examination import examine
from elastickv.admin.playbooks import Playbooks
from elastickv.config import WITHOUT_TLS, load
from elastickv.problems import Code, Problem
from tests.kit.fakes.reports import MEMBERS, report, silent

NOW = 1_800_000_000.0
FIGURES = {
    "log_sync_p99": 0, "round_trip_p99": {}, "memory_bytes": 1, "memory_free_bytes": 1, "samples": [],
    "events": [[int(NOW * 1000), "FLUSHALL", "a:1", ""]],
}  # fmt: skip
EVERYTHING_WRONG = {
    "warnings": [WITHOUT_TLS], "certificate_expires": 1.0, "certificate_renewal_due": 1.0,
    "backup_verified": 1.0, "archive_restorable": 1.0,
    "backup_failures": {"create": {"time": 1.0, "reason": "why"}}, "recent_repairs": 3, "version": "2.0",
    "next_format_version": 99, "time_error_seconds": 9.0, "agreeing_clocks": ["n1"],
    "strangers": [{"id": "n9", "address": "z:1", "cluster_id": "former"}],
    "members": [*MEMBERS, {"id": "n4", "address": "d:1", "suffrage": "voter"}],
}  # fmt: skip
PROBLEMS = (Code.AMNESIAC, Code.DAMAGED, Code.DISK_BROKEN, Code.REMOVED, Code.WRONG_VERSION, Code.AWAITS_MAJORITY)
NODES = {
    "silent": lambda name, **known: silent(name),
    "new": lambda name, **known: report(name, cluster_id="", members=[], leader_id=""),
    "foreign": lambda name, **known: report(name, cluster_id="other", leader_id=""),
    "sound": report,
    **{code.value: partial(report, problem=Problem(code, "why")) for code in PROBLEMS},
}
WITHOUT_A_LEADER = {"start", "site", "certificates", "recover", "journalctl", "docker logs"}
WITH_A_LEADER = WITHOUT_A_LEADER - {"recover"} | {
    "scale", "replace", "backup", "undo", "finalize", "correct-time", "archive", "systemctl"
}  # fmt: skip


def offered(leader, second, third):
    known = {"leader_id": "n1" if leader else ""}
    others = [NODES[kind](name, **known) for name, kind in (("n2", second), ("n3", third))]
    first = report("n1", state="leader" if leader else "follower", **known, **EVERYTHING_WRONG)
    reports = with_lag([first, *others, report("n4", **known, members=EVERYTHING_WRONG["members"])], "c")
    found = examine(reports, {"n1": FIGURES}, NOW, Playbooks("ansible-playbook -i hosts", container="kv"))
    return {way.command for notice in found for way in (notice, *notice.alternatives)} - {""}


def kinds(commands):
    pattern = r".*elastickv_(replace)=|.*elastickv\.cluster\.(\w+)|docker exec kv /app (\S+)|(docker logs|\S+)"
    return {next(filter(None, re.match(pattern, command).groups())) for command in commands}


@pytest.mark.parametrize("leader", [True, False])
def test_all_states(leader):
    seen = set()
    for states in ((second, third) for second in NODES for third in NODES):
        found = kinds(offered(leader, *states))
        seen |= found
        if "foreign" in states:
            assert not found & {"site", "scale", "backup", "undo"}, states
        if "amnesiac" in states:
            assert not found & {"site", "scale"}, states
        if "sound" in states:
            assert "recover" not in found, f"{states}: a majority is left"
    assert seen == (WITH_A_LEADER if leader else WITHOUT_A_LEADER)


def test_all_nodes_that_have_lost_their_data_are_replaced_together():
    commands = offered(True, "amnesiac", "amnesiac")
    assert [each.rpartition("=")[2] for each in commands if "n2" in each or "n3" in each] == ["n2,n3"]


@pytest.mark.parametrize(
    ("flags", "redis", "dynamodb", "open_ones"),
    [
        ("", True, False, "DynamoDB and gRPC"),
        ("", False, True, "Redis and gRPC"),
        ("", False, False, ""),
        ("--grpcTokensFile=tokens", True, True, ""),
        ("--grpcTokensFile=tokens", True, False, "DynamoDB"),
        ("--grpcTokensFile=tokens --dynamoAddress=localhost:8000", True, False, ""),
    ],
)
def test_an_open_api_beside_a_protected_one(flags, redis, dynamodb, open_ones):
    listeners = "raftId=n1 address=10.0.0.1:50051 redisAddress=0.0.0.0:6379 dynamoAddress=0.0.0.0:8000"
    warnings = load(dict(flag.removeprefix("--").split("=") for flag in f"{listeners} {flags}".split()), {}).open_apis(
        redis_password=redis, access_keys=dynamodb
    )
    assert [text.partition(" can use ")[2] for text in warnings] == [open_ones] * bool(open_ones)
    found = examine([report("n1", warnings=warnings)], {}, NOW, Playbooks())
    assert ["elastickv_dynamo_credentials" in each.remedy for each in found] == [True] * bool(open_ones)
