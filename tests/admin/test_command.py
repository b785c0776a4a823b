"""`elastickv status`, `member` and `leader`, with nodes that give prepared answers."""

from __future__ import annotations

import json

import pytest

from elastickv import cli
from elastickv.admin import changes
from elastickv.admin.client import AdminClient
from elastickv.pb import raftadmin_pb2 as pb
from tests.admin.conftest import Served


def test_status_as_a_table(two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["status", "--address", two_nodes[1].address]) == 0
    header, leader, learner, summary, formats, cluster, data = capsys.readouterr().out.splitlines()
    assert data.startswith("data: records still lack checksums on n1")
    assert header.split() == ["NODE", "ADDRESS", "ROLE", "TERM", "APPLIED", "LAG", "VERSION", "REMARK"]
    assert leader.split() == ["n1", two_nodes[0].address, "leader", "3", "12", "0", "1.0"]
    assert learner.split() == ["n2", two_nodes[1].address, "learner", "3", "11", "1", "1.1"]
    assert summary == "n1 is the leader in term 3; 2 of 2 nodes answer; 0 more may fail"
    assert formats == "format version 1"
    assert cluster == "cluster c"


def test_status_as_json(two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["status", "--json", "--address", two_nodes[0].address]) == 0
    status = json.loads(capsys.readouterr().out)
    first, second = status["nodes"]
    assert (status["leader"], status["members"][1]["suffrage"]) == ("n1", "learner")
    assert (first["id"], first["state"], first["last_contact_seconds"]) == ("n1", "leader", 0)
    assert (second["applied_index"], second["lag"], second["last_contact_seconds"]) == (11, 1, 1.5)
    assert (second["version"], second["problem"]) == ("1.1", "")


def test_status_with_a_member_that_has_a_problem(
    two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]
) -> None:
    two_nodes[1].node.stats["problem"] = "amnesiac: its disk is new"
    assert cli.main(["status", "--address", two_nodes[0].address]) == 1
    assert "amnesiac: its disk is new" in capsys.readouterr().out


def test_status_of_a_node_that_was_removed(
    two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]
) -> None:
    two_nodes[0].node.members = two_nodes[1].node.members = two_nodes[0].node.members[:1]
    two_nodes[1].node.stats["problem"] = "removed: it was removed"
    assert cli.main(["status", "--address", two_nodes[1].address]) == 1
    said = capsys.readouterr().out
    assert f"n2    {two_nodes[1].address}  not a member" in said
    assert "removed: it was removed" in said


def test_status_with_an_unreachable_member(
    two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]
) -> None:
    two_nodes[0].node.members = [*two_nodes[0].node.members, ("n3", "127.0.0.1:1", "voter")]
    assert cli.main(["status", "--timeout=30s", "--address", two_nodes[0].address]) == 1
    said = capsys.readouterr().out
    assert "n3    127.0.0.1:1" in said
    assert "not reachable" in said
    assert "n1 is the leader in term 3; 2 of 3 nodes answer; 0 more may fail\n" in said
    assert said.endswith(
        "\nproblem: n3 at 127.0.0.1:1 does not answer: not reachable\n"
        "  Start the node.\n"
        "  ansible-playbook elastickv.cluster.start --limit n3\n"
        "  If the node has lost its data, or a new machine has taken its name in the inventory, replace the node.\n"
        "  ansible-playbook elastickv.cluster.scale -e elastickv_replace=n3\n"
        "  If the machine is permanently lost, delete its host from the inventory, and remove the node with this "
        "command. If you have put a host with a new name in its place, the command also adds that host.\n"
        "  ansible-playbook elastickv.cluster.scale -e elastickv_remove=n3\n"
    )
    assert cli.main(["status", "--absent=n3", "--address", f"127.0.0.1:1,{two_nodes[0].address}"]) == 0


def test_status_of_a_node_that_waits(
    two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    waiting = two_nodes[0]
    waiting.node.members = []
    waiting.node.stats["cluster_id"] = ""
    waiting.node.status = pb.RaftAdminStatusResponse(state=pb.RAFT_ADMIN_STATE_FOLLOWER, last_contact_nanos=-1)
    monkeypatch.setenv("ELASTICKV_ADDRESS", waiting.address)
    assert cli.main(["status"]) == 1
    said = capsys.readouterr().out
    assert (
        "There is no leader, so reads and writes fail; 1 of 1 nodes answer\nformat version 1\ncluster not created\n"
        in said
    )
    assert "\nproblem: there is no leader\n" in said
    assert "\nproblem: n1 does not belong to a cluster yet\n  Add the node. This has to wait until" in said


def test_status_of_an_unreachable_node(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["status", "--address", "127.0.0.1:1"]) == 1
    assert capsys.readouterr().err == (
        "elastickv: 127.0.0.1:1: not reachable; "
        "if the nodes run, the cause may be TLS: check --tlsCaFile, --tlsCertFile and --tlsKeyFile\n"
    )


def test_status_compares_the_members_with_the_expected_nodes(
    two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]
) -> None:
    first, second = two_nodes
    assert cli.main(["status", "--json", f"--nodes=n1={first.address},n3=127.0.0.1:1"]) == 1
    status = json.loads(capsys.readouterr().out)
    assert [node["id"] for node in status["nodes"]] == ["n1", "n3", "n2"]
    assert status["problems"] == [
        "n3 at 127.0.0.1:1 does not answer: not reachable",
        "n3 is not a member",
        "n2 is a member, but not expected",
    ]
    first.node.members = second.node.members = [(i, address, "voter") for i, address, _ in first.node.members]
    expected = f"--nodes=n1={first.address},n2={second.address}"
    assert cli.main(["status", expected, "--wait=10ms"]) == 1
    assert "problem: n2 has applied 11 of 12 entries" in capsys.readouterr().out
    second.node.status.applied_index = 12
    assert cli.main(["status", expected, "--wait=60s", "--stable=0s"]) == 0


def test_members_as_a_list(two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]) -> None:
    first, second = two_nodes
    assert cli.main(["member", "list", "--address", second.address]) == 0
    assert capsys.readouterr().out == f"n1  {first.address}  voter\nn2  {second.address}  learner\n"


def test_a_change_that_is_only_shown(two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]) -> None:
    """These nodes do not implement any change."""
    at = f"--address={two_nodes[1].address}"
    assert cli.main(["member", "add", "n3", "127.0.0.1:1", "--dryRun", at]) == 0
    assert cli.main(["member", "promote", "n2", "--dryRun", at]) == 0
    assert cli.main(["member", "demote", "n2", at]) == 0
    assert cli.main(["member", "remove", "n3", at]) == 0
    assert cli.main(["leader", at]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "n3 would become a voter",
        "n2 would become a voter",
        "n2 is a learner",
        "n3 is not a member",
        "n1 is the leader",
    ]
    assert cli.main(["member", "remove", "n1", at]) == 1
    assert cli.main(["member", "promote", "n9", at]) == 1
    assert cli.main(["leader", "--from=n1", at]) == 1
    assert capsys.readouterr().err.splitlines() == [
        "elastickv: the change is refused, because the cluster would lose its quorum: n1 is the only voter",
        "elastickv: n9 is not a member; the members are n1, n2",
        "elastickv: n1 is the leader, and no other voter answers",
    ]


def test_the_data_of_all_nodes_is_compared(
    two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    first, second = two_nodes
    status = ["status", "--digest", "--address", first.address]
    assert cli.main(status) == 0
    assert capsys.readouterr().out.endswith("\nn1, n2 have the same 5 records at index 12: c0ffee\n")
    second.node.data = "decaf"
    assert cli.main(status) == 1
    different = "the nodes have different data at index 12: n1 c0ffee (5 records), n2 decaf (5 records)"
    advice = "Keep a copy of the data directory of the node that differs. Then replace that node, or let the next"
    assert capsys.readouterr().out.endswith(f"\nproblem: {different}\n  {advice} regular comparison repair it.\n")
    assert cli.main([*status, "--json"]) == 1
    shown = json.loads(capsys.readouterr().out)
    assert shown["problems"] == [different]
    assert shown["digests"]["n2"] == {"index": 12, "digest": "decaf", "keys": 5, "redis_keys": None}

    def commit_more(seconds: float) -> None:
        first.node.status.commit_index += 1

    monkeypatch.setattr("elastickv.admin.cluster.time.sleep", commit_more)
    second.node.data, second.node.oldest_index = "c0ffee", 14
    assert cli.main(status) == 0, "another index is tried"
    assert "at index 14" in capsys.readouterr().out


def test_a_command_names_the_node_that_has_stopped_meanwhile(two_nodes, capsys, monkeypatch):
    two_nodes[0].node.stats |= {"format_version": "1", "next_format_version": "2"}
    monkeypatch.setattr(changes, "AdminClient", lambda address, *rest: AdminClient("127.0.0.1:1", *rest))
    assert cli.main(["finalize", f"--address={two_nodes[1].address}"]) == 1
    assert capsys.readouterr().err == "elastickv: 127.0.0.1:1: not reachable\n"


def test_an_upgrade_is_finalized(two_nodes: tuple[Served, Served], capsys: pytest.CaptureFixture[str]) -> None:
    stats, at = two_nodes[0].node.stats, f"--address={two_nodes[1].address}"
    assert cli.main(["finalize", at]) == 1
    assert capsys.readouterr().err == "elastickv: the leader n1 runs release 1.0, which is too old: upgrade it\n"

    stats |= {"format_version": "1", "next_format_version": "2", "upgrade_obstacle": "n2 does not answer"}
    assert cli.main(["finalize", at]) == 1
    assert capsys.readouterr().err == "elastickv: the upgrade to 2 cannot be finalized yet: n2 does not answer\n"
    assert cli.main(["status", at]) == 0
    assert "\nformat version 1; the upgrade to 2 cannot be finalized yet: n2 does not" in capsys.readouterr().out

    stats["upgrade_obstacle"] = ""
    assert cli.main(["status", at]) == 0
    assert (
        "\nformat version 1; the upgrade to 2 can be finalized with `elastickv finalize`\n" in capsys.readouterr().out
    )
    for flags, said in (
        (["--dryRun"], "the format version would change from 1 to 2"),
        (["--json"], '{\n  "changed": true,\n  "previous": 1,\n  "format_version": 2\n}'),
        ([], "there is no upgrade to finalize: the cluster uses the format version 2"),
    ):
        assert cli.main(["finalize", at, *flags]) == 0
        assert capsys.readouterr().out == f"{said}\n"
