"""The commands that `status`, `doctor` and `top` offer work as they are pasted."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

from elastickv import cli
from elastickv.admin.catalog import CATALOG
from elastickv.admin.cluster import problems
from elastickv.admin.examination import about_members
from elastickv.admin.notices import notices
from elastickv.admin.playbooks import PLAIN, read_playbooks
from tests.admin.conftest import Served
from tests.kit.fakes.playbooks import FOR_A_DEAD_NODE, PROGRAM, note_playbooks
from tests.kit.fakes.reports import report, silent, three


@pytest.mark.parametrize("tool", ["status", "doctor", "top"])
def test_the_three_ways_for_a_dead_node(
    tool: str,
    two_nodes: tuple[Served, Served],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    note_playbooks(tmp_path)
    monkeypatch.setenv("ELASTICKV_RAFT_DATA_DIR", str(tmp_path))  # as in the image
    monkeypatch.setattr("elastickv.admin.load.ask_load", lambda *_, **__: ({}, {}))
    first = two_nodes[0]
    first.node.members = [*first.node.members, ("n3", "127.0.0.1:1", "voter")]
    cli.main([tool, "--address", first.address])
    commands = [line.strip() for line in capsys.readouterr().out.splitlines() if "ansible-playbook" in line]
    assert commands[:3] == FOR_A_DEAD_NODE
    assert all(command.startswith(PROGRAM) for command in commands)


def test_every_offered_playbook_exists_and_gets_the_inventory(tmp_path: Path) -> None:
    playbooks = note_playbooks(tmp_path)
    reports = three(
        n2=report("n2", version="1.1", certificate_expires=1.0, certificate_renewal_due=1.0, backup_verified=1.0),
        n3=silent("n3"),
    )
    found = [*notices(reports, problems(reports), 1e9, playbooks), *about_members(reports, playbooks)]
    assert [each.command.removeprefix(f"{PROGRAM} ").split()[0] for each in found] == [
        f"elastickv.cluster.{name}" for name in ("start", "certificates", "backup", "site")
    ]
    commands = [
        way.command for entry in CATALOG.values() for ways in (entry.ways, *entry.cases.values()) for way in ways
    ]
    names = {each.split()[0].rpartition(".")[2] for each in commands if each.startswith("elastickv.cluster.")}
    assert "recover" in names
    assert names <= {path.stem for path in (Path(__file__).parents[2] / "playbooks").glob("*.yml")}


@pytest.mark.parametrize(
    "content",
    [
        None,
        b"",
        b"\xff",
        b'{"command": "ansible-pl',
        b"[]",
        b'{"command": 1, "hosts": {}}',
        b'{"command": "", "hosts": {}}',
        b'{"command": "a\\nb", "hosts": {}}',
        b'{"command": "a", "hosts": []}',
    ],
)
def test_without_a_usable_file_the_command_is_plain(content: bytes | None, tmp_path: Path) -> None:
    if content is not None:
        (tmp_path / "playbooks.json").write_bytes(content)
    command = read_playbooks(tmp_path).command("start", "--limit {host}", "n3")
    assert command == "ansible-playbook elastickv.cluster.start --limit n3"


@pytest.mark.parametrize("name", ["n3;reboot", "$(reboot)", "`reboot`", "n'3"])
def test_a_name_is_one_word_for_the_shell(name: str) -> None:
    command = PLAIN.command("scale", "-e elastickv_remove={node}", name)
    assert command.endswith("'")
    assert shlex.split(command)[2:] == ["-e", f"elastickv_remove={name}"]


@pytest.mark.parametrize("name", ["{{lookup('pipe','id')}}", "n1,n2", "n*", "@file", "--help", "n3\x1b[2J", "a b=c"])
def test_there_is_no_command_for_a_name_that_ansible_would_interpret(name: str) -> None:
    assert PLAIN.command("scale", "-e elastickv_remove={node}", name) == ""


@pytest.mark.parametrize(("container", "program"), [("kv-n1", "docker exec kv-n1 /app"), ("--rm", "elastickv")])
def test_a_subcommand_is_offered_for_the_container_of_the_node(tmp_path, container, program):
    (tmp_path / "playbooks.json").write_text(json.dumps({"command": "x", "hosts": {}, "container": container}))
    assert read_playbooks(tmp_path).tool("finalize") == f"{program} finalize"


@pytest.mark.parametrize(("name", "unit"), [("shop", "elastickv-shop"), ("", "elastickv"), ("a;b", "elastickv")])
def test_the_offered_units_are_those_of_the_cluster_with_this_name(tmp_path, name, unit):
    (tmp_path / "playbooks.json").write_text(json.dumps({"command": "x", "hosts": {}, "cluster_name": name}))
    failed = {"backup_failures": {"create": {"time": 1, "reason": "no space"}}, "applied_index": 10}
    [found] = notices(three(n2=report("n2", **failed)), [], 2, read_playbooks(tmp_path))
    assert found.command == f"journalctl -u {unit}-backup-create --since -2d"
    assert [way.command for way in found.alternatives] == [f"systemctl start {unit}-backup-create"]
