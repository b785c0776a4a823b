"""What `elastickv doctor` finds, and what `elastickv top` shows. tests/e2e/test_top.py runs both with real nodes."""

from typing import Any

import pytest

from elastickv.admin.client import Member
from elastickv.admin.examination import about_machines, about_members
from elastickv.admin.load import busy, requests
from elastickv.admin.playbooks import PLAIN
from elastickv.tools import top
from tests.kit.fakes.reports import report, silent, three

HEALTHY = {
    "log_sync_p99": 0.01,
    "round_trip_p99": {"n2": 0.01},
    "memory_bytes": 8e9,
    "memory_free_bytes": 4e9,
    "samples": [],
}
WAITS_FOR_DISK = {"lasting_disk_wait_share": 0.6, "data_bytes": 40e9, "disk_read_bytes": 9e9}


def voters(*addresses: str) -> list[Member]:
    return [{"id": f"n{i}", "address": address, "suffrage": "voter"} for i, address in enumerate(addresses, 1)]


@pytest.mark.parametrize(
    ("addresses", "text"),
    [
        (["a:1", "b:1", "c:1"], None),
        (["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"], None),
        (["a:1"], "the cluster does not tolerate the loss of any node"),
        (["a:1", "b:1", "c:1", "d:1"], "4 voters tolerate no more failures than 3 voters"),
        (["a:1", "a:2", "c:1"], "2 nodes run on the same machine: a"),
    ],
)
def test_the_choice_of_the_members(addresses: list[str], text: str | None) -> None:
    reports = three(n1=report("n1", members=voters(*addresses)))
    assert [each.text for each in about_members(reports, PLAIN)] == ([text] if text else [])


def test_different_releases() -> None:
    assert [each.text for each in about_members(three(n2=report("n2", version="1.1")), PLAIN)] == [
        "the nodes run different releases: 1.0, 1.1"
    ]


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({}, None),
        ({"log_sync_p99": 0.25}, "the disk of n1 is slow: 1 % of the writes to its log took more than 250 ms"),
        ({"round_trip_p99": {"n2": 0.3}}, "n2 answered 1 % of the heartbeats after more than 300 ms"),
        ({"memory_free_bytes": 5e8}, "the machine of n1 has only 500 MB of free memory"),
        ({"memory_free_bytes": 5e8, "memory_limited": True}, "the container of n1 has only 500 MB of free memory"),
        (
            WAITS_FOR_DISK,
            "n1 needs more memory: requests wait for the disk 60 % of the time; it has 40,000 MB of data, and its "
            "machine has 8,000 MB of memory",
        ),
        (WAITS_FOR_DISK | {"lasting_disk_wait_share": 0.1}, None),
        (WAITS_FOR_DISK | {"disk_read_bytes": 3e9}, None),  # the page cache is still filling
        (WAITS_FOR_DISK | {"data_bytes": 3e9}, None),
        (
            {"samples": [[0, "", 1, "", 9.0, {}], [2000, "", 1, "", 1.9, {}]]},
            "n1 uses 95 % of a processor core, and cannot use much more",
        ),
    ],
)
def test_machines(changes: dict[str, Any], text: str | None) -> None:
    assert [each.text for each in about_machines({"n1": HEALTHY | changes})] == ([text] if text else [])


def sample(at: int, cpu: float, **loads: dict[str, int]) -> list[Any]:
    return [at, "leader", 3, "n1", cpu, {name.replace("_", " "): load for name, load in loads.items()}]


NODE = HEALTHY | {
    # The first sample is older than the ten seconds.
    "samples": [sample(0, 5.0, redis_reads={"40": 1}), sample(2000, 0.5), sample(4000, 0.5, redis_reads={"20": 400})],
    "rss": 85_000_000,
    "data_bytes": 1.4e9,
    "redis_clients": 7,
    "dynamodb_clients": 0,
    "slow_log": [{"at": 1e9, "us": 12_000, "client": "10.0.0.9:4711", "command": ["KEYS", "\xc3\xa4\x1b[2J"]}],
    "hot_keys": {"commands": 200, "keys": [[0, "often", 150]]},
}


def test_the_load_of_the_last_seconds() -> None:
    assert busy(NODE) == 0.25
    (reads,) = requests([NODE, NODE]).values()
    assert reads.per_second == 200
    assert 0.5e-3 < reads.quantile(0.5) < 1.1e-3


def test_top_names_the_requests_of_all_apis_also_if_the_nodes_know_different_ones() -> None:
    def node(*names: str) -> dict[str, Any]:
        return NODE | {"samples": [sample(0, 0), sample(2000, 0, **{name: {"20": 40} for name in names})]}

    figures = {
        "n1": node("future_reads", "grpc_writes", "grpc_reads"),
        "n2": node("grpc_reads", "dynamodb_writes", "redis_writes", "redis_reads"),
        "n3": node(),
    }
    reports = three(**{node_id: report(node_id, disk_free_bytes=80e9) for node_id in figures})
    rows = [line.split()[:3] for line in top._cluster(reports, figures, PLAIN) if line.endswith(" ms")]
    assert [" ".join(row) for row in rows] == [
        "Redis reads 20",
        "Redis writes 20",
        "DynamoDB writes 20",
        "gRPC reads 40",
        "gRPC writes 20",
        "future reads 20",
    ]


def test_the_pages_of_top() -> None:
    reports = three(n1=report("n1", disk_free_bytes=80e9), n2=report("n2", disk_free_bytes=80e9), n3=silent("n3"))
    lines = "\n".join(top._cluster(reports, {"n1": NODE}, PLAIN))
    assert "n1 is the leader in term 3; 2 of 3 nodes answer; 0 more may fail" in lines
    assert "n1    leader     25 %  85 MB   1.4 GB  80 GB      7              0                 0    1.0" in lines
    assert "n2    follower   -     -       -       80 GB      -              -                 0    1.0" in lines
    assert "n3    no answer  -" in lines
    assert "redis reads" not in lines
    assert "Redis reads  100" in lines
    assert "problem: n3 at c:1 does not answer: not reachable" in lines
    # Nothing that a client has sent can control the terminal.
    (missing, _, slow) = top._slow_log(reports, {"n1": NODE})
    assert slow.endswith("n1    12 ms     10.0.0.9:4711  KEYS \\xe4\\x1b[2J")
    assert missing == "This page lacks n2, n3."
    assert top._hot_keys(reports, {"n1": NODE})[2].split() == ["75.0", "%", "0", "often"]


def test_the_clients_of_all_nodes() -> None:
    def node(count: int, **changes: Any) -> dict[str, Any]:
        client = {"address": "a:7", "name": "", "user": "ann", "age": 600, "idle": 2, "command": "get", "memory": 2000}
        return {"clients": {"count": count, "largest": [client | changes]}}

    lines = top._clients(three(), {"n1": node(5000), "n2": node(1, memory=9e6, name="\x1b[2J"), "n3": NODE})
    assert lines == [
        "Redis clients: 5,001; these 2 have the most memory on their nodes, and --match finds others",
        "This page lacks n3.",
        "NODE  ADDRESS  USER  AGE         IDLE  MEMORY  LAST COMMAND  NAME",
        "n2    a:7      ann   10 minutes  2 s   9 MB    get           \\x1b[2J",
        "n1    a:7      ann   10 minutes  2 s   2 kB    get           -",
    ]
