"""Tests the modules of the playbooks without a cluster. The host module examines this machine."""

import ast
import json
import os
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest
import yaml

from elastickv.converters import format_0
from elastickv.storage.data_dir import DataDirectory
from tests.ansible.plugins import PLUGINS, filters, load, module, run_module
from tests.formats import released

# ---- the modules that run the program -------------------------------------------------------------------------------

NODES = {"n1": "a:1", "n2": "b:1"}
PROGRAM = ["docker", "exec", "elastickv", "/app"]


def run(name: str, answer: str, error: str = "", **parameters: Any) -> Any:
    """Run a module with a program that gives this answer. Return its words, and how the module ended."""
    loaded = module(name)
    ansible = Mock(check_mode=parameters.pop("check_mode", False))
    ansible.run_command.return_value = (0 if answer else 1, answer, error)
    ansible.exit_json.side_effect = ansible.fail_json.side_effect = StopIteration

    def create(argument_spec: dict[str, dict[str, Any]], **_: Any) -> Any:
        ansible.params = {option: spec.get("default") for option, spec in argument_spec.items()}
        ansible.params |= {"program": PROGRAM, "nodes": NODES} | parameters
        return ansible

    with patch.object(loaded, "AnsibleModule", create), pytest.raises(StopIteration):
        loaded.main()
    [call] = ansible.run_command.call_args_list
    return " ".join(call.args[0]), ansible


def test_the_status_comes_from_the_program() -> None:
    unhealthy = json.dumps({"leader": "", "problems": ["there is no leader"]})
    words, ansible = run("elastickv_info", unhealthy, absent=["n3"])
    assert words.startswith("docker exec elastickv /app status --nodes=n1=a:1,n2=b:1 --absent=n3 --timeout=5.0")
    ansible.exit_json.assert_called_once_with(
        changed=False, program=PROGRAM, leader="", problems=["there is no leader"]
    )
    words, ansible = run("elastickv_info", unhealthy, wait=60)
    assert "--wait=17.0" in words, "the first round"
    assert "there is no leader" in ansible.fail_json.call_args.kwargs["msg"]


def test_the_status_of_a_cluster_of_format_0() -> None:
    """Its program does not know the flag --nodes."""
    ansible = Mock()
    ansible.params = {"program": ["old"]}
    members = [
        {"id": "n1", "address": "a:1", "suffrage": "voter", "error": "not reachable"},
        {"id": "n2", "address": "b:1", "suffrage": "voter", "state": "leader", "term": 3},
        {"id": "n3", "address": "c:1", "suffrage": "voter", "state": "follower", "term": 3},
    ]
    ansible.run_command.side_effect = [(1, "", "not reachable"), (1, json.dumps({"members": members}), "")]
    result = module("elastickv_info").ask_format_0(ansible, NODES)
    assert [result[name] for name in ("leader", "intact", "quorum", "can_lose")] == ["n2", ["n2", "n3"], 2, 0]
    assert "format 0" in result["problems"][0]
    assert ansible.run_command.call_args.args[0] == ["old", "status", "--address", "b:1", "--json"]


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        ({"state": "voter", "address": "c:1"}, "member add n3 c:1 --learner=false"),
        ({"state": "learner", "address": "c:1"}, "member add n3 c:1 --learner=true"),
        ({"state": "absent"}, "member remove n3"),
    ],
)
def test_members_are_changed_by_the_program(parameters: dict[str, str], words: str) -> None:
    done = json.dumps({"changed": True, "before": None, "after": None})
    command, ansible = run("elastickv_member", done, id="n3", **parameters)
    assert f"/app {words} " in command
    assert command.endswith(" --address a:1,b:1 --json")
    assert ansible.exit_json.call_args.kwargs["changed"]
    command, _ = run("elastickv_member", done, id="n3", check_mode=True, **parameters)
    assert " --dryRun " in command


@pytest.mark.parametrize(
    ("parameters", "words", "secret"),
    [
        ({}, "set shop", None),
        (
            {"secret": "s3cret", "permission": "write", "tables": ["a-*", "b"], "enabled": False},
            "set shop --permission=write --tables=a-*,b --enabled=false --secretFile=/dev/stdin",
            "s3cret",
        ),
        ({"secret": "s3cret", "state": "absent"}, "delete shop", None),
    ],
)
def test_access_keys_are_changed_by_the_program(parameters: dict[str, Any], words: str, secret: str | None) -> None:
    done = json.dumps({"changed": True, "before": None, "after": {"id": "shop"}, "secret": ""})
    command, ansible = run("elastickv_access_key", done, id="shop", **parameters)
    shell = 'sh -c "$@"; code=$?; cat >/dev/null; exit $code sh ' if secret else ""
    assert command == f"{shell}docker exec elastickv /app access-key {words} --address a:1,b:1 --json"
    assert "s3cret" not in command
    assert ansible.run_command.call_args.kwargs.get("data") == secret
    assert ansible.exit_json.call_args.kwargs["diff"] == {"before": {}, "after": {"id": "shop"}}
    command, _ = run("elastickv_access_key", done, id="shop", check_mode=True, **parameters)
    assert " --dryRun " in command


def test_defragmentation_in_check_mode_only_estimates() -> None:
    words, ansible = run("elastickv_defrag", '{"changed": true}', only=["n2"], check_mode=True)
    assert " defrag --only=n2 --minPercent=10 --address a:1,b:1 --dryRun " in words
    ansible.exit_json.assert_called_once_with(changed=True)


def test_an_error_of_the_program_is_the_error_of_the_module() -> None:
    words, ansible = run("elastickv_leader", "", "elastickv: there is no leader\n", away_from="n1")
    assert " leader --from n1 " in words
    assert ansible.fail_json.call_args.kwargs["msg"] == "there is no leader"


@pytest.mark.parametrize(
    ("name", "parameters"),
    [
        ("info", {}),
        ("leader", {"target": "n1"}),
        ("member", {"id": "n1", "state": "absent"}),
        ("access_key", {"id": "shop"}),
        ("defrag", {}),
    ],
)
def test_a_module_is_refused_without_a_program(name, parameters):
    result = run_module(f"elastickv_{name}", nodes=NODES, **parameters)
    assert result["failed"]
    assert "required" in result["msg"]
    assert "program" in result["msg"]


def test_an_unknown_option_is_refused():
    result = run_module("elastickv_info", program=PROGRAM, nodes=NODES, tolerate_silent=1)
    assert result["msg"].startswith("Unsupported parameters")


# ---- the host -------------------------------------------------------------------------------------------------------


def test_data_directories(tmp_path: Path) -> None:
    state = module("elastickv_host").data_state
    assert state(str(tmp_path / "none"))["state"] == "absent"
    assert state(str(tmp_path))["state"] == "empty"
    (tmp_path / "lost+found").mkdir()
    (tmp_path / "log").mkdir()
    assert state(str(tmp_path))["state"] == "empty"
    (tmp_path / "log" / "0123456789abcdef.segment").write_text("x")
    assert state(str(tmp_path))["state"] == "foreign"
    (tmp_path / "identity.json").write_text(json.dumps({"node_id": "n1", "instance": "i", "cluster_id": None}))
    assert state(str(tmp_path)) == {"state": "fresh", "node_id": "n1", "instance": "i", "cluster_id": ""}
    (tmp_path / "identity.json").write_text(json.dumps({"node_id": "n1", "instance": "i", "cluster_id": "c"}))
    assert state(str(tmp_path))["state"] == "member"
    (tmp_path / "identity.json").write_text("{")
    assert state(str(tmp_path))["state"] == "foreign"


def test_data_of_format_0_and_the_file_with_the_secret_are_found(tmp_path):
    state = module("elastickv_host").data_state
    released.unpack(0, tmp_path)
    path = tmp_path / "stopped/n1"
    assert state(str(path))["format_0"]
    assert state(str(path))["format_version"] == 1, "format 0 had this number in its identity"
    assert "secret_file" not in state(str(path))
    (path / "cluster-secret").write_text("s" * 64)
    assert state(str(path))["secret_file"] == str(path / "cluster-secret")
    format_0.migrate(path, "n1", "")
    DataDirectory.open(path, "n1").close()
    assert "format_0" not in state(str(path))
    assert state(str(path))["secret_file"] == str(path / "identity.json")


def test_files_of_other_programs_are_foreign(tmp_path: Path) -> None:
    (tmp_path / "holiday.jpg").write_text("x")
    found = module("elastickv_host").data_state(str(tmp_path))
    assert found["state"] == "foreign"
    assert "holiday.jpg" in found["why"]


def test_the_module_uses_the_names_in_real_data_directories(tmp_path: Path) -> None:
    """The module must use the same names as the node, which writes these files."""
    import inspect

    from elastickv.storage import data_dir

    source = inspect.getsource(data_dir)
    for name in ("identity.json", "node_id", "instance", "cluster_id"):
        assert name in source


def test_markers(tmp_path: Path) -> None:
    read = module("elastickv_host").read_marker
    assert read(str(tmp_path / "none")) == {}
    (tmp_path / "m").write_text('{"cluster_id": "c"}')
    assert read(str(tmp_path / "m")) == {"cluster_id": "c"}
    (tmp_path / "m").write_text("[")
    assert "unreadable" in read(str(tmp_path / "m"))


def test_ports() -> None:
    host = module("elastickv_host")
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen(1)
        endpoint = f"127.0.0.1:{taken.getsockname()[1]}"
        found = host.port_state(endpoint, "n1")
        assert found["state"] == "taken"
        assert "py" in found["by"]  # this test
    assert host.port_state(endpoint, "n1") == {"state": "free"}
    assert host.port_state("192.0.2.1:5000", "n1") == {"state": "not_local"}


@pytest.mark.parametrize(
    ("command", "own"),
    [
        (["/app", "--raftId", "n1"], True),
        (["/app", "-raftId=n1"], True),
        (["/app", "--raftId", "n11"], False),
        (["/app", "--raftId"], False),
        (["redis-server", "n1"], False),
        ([], False),
    ],
)
def test_a_node_knows_its_own_process(command: list[str], own: bool) -> None:
    assert module("elastickv_host").is_own(command, "n1") is own


def test_a_node_is_known_by_its_command_line_where_sockets_cannot_be_seen(monkeypatch: pytest.MonkeyPatch) -> None:
    host = module("elastickv_host")
    monkeypatch.setattr(host, "holder_of", lambda address, port: [])
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen(1)
        endpoint = f"127.0.0.1:{taken.getsockname()[1]}"
        sleeper = [sys.executable, "-c", "import time; time.sleep(60)", "--address", endpoint, "--raftId", "n1"]
        with subprocess.Popen(sleeper) as node:
            try:
                # Until exec, the child has its parent's command line.
                deadline = time.monotonic() + 10
                while endpoint.encode() not in Path(f"/proc/{node.pid}/cmdline").read_bytes():
                    assert time.monotonic() < deadline
                    time.sleep(0.01)
                assert host.port_state(endpoint, "n1") == {"state": "own"}
                assert host.port_state(endpoint, "n2") == {"state": "taken", "by": "an unknown process"}
            finally:
                node.kill()
        assert host.port_state(endpoint, "n1")["state"] == "taken"


def test_peers() -> None:
    state = module("elastickv_host").peer_state
    with socket.socket() as there:
        there.bind(("127.0.0.1", 0))
        endpoint = f"127.0.0.1:{there.getsockname()[1]}"
        assert state(endpoint) == "refused"
        there.listen(1)
        assert state(endpoint) == "open"
    assert state("db..example:50051") == "unresolved"


def test_disks(tmp_path: Path) -> None:
    found = module("elastickv_host").disk_state(str(tmp_path / "not" / "yet"), True)
    assert found["measured_at"] == str(tmp_path)
    assert found["fsync_ms"] >= 0
    assert os.listdir(tmp_path) == []


def test_names_are_resolved_and_files_are_read(tmp_path, monkeypatch):
    monkeypatch.setattr(module("elastickv_host").docker, "SOCKET", str(tmp_path / "none"))
    (tmp_path / "file").write_text("text")
    found = run_module(
        "elastickv_host",
        id="n1",
        data_path=str(tmp_path / "data"),
        marker=str(tmp_path / "marker"),
        names=["localhost", "10.0.0.1", "::1"],
        files={"there": str(tmp_path / "file"), "missing": str(tmp_path / "none")},
    )
    assert found["now"] <= found["ended"]
    assert list(found["resolved"]) == ["localhost"]
    assert (found["files"], found["docker_socket"]) == ({"there": "text", "missing": None}, False)


@pytest.mark.parametrize(
    ("text", "release"),
    [('ID=debian\nVERSION_ID="13"\n', 13), ("ID=debian\n", 99), ('ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"\n', 0)],
)
def test_the_release_of_debian(monkeypatch, text, release):
    monkeypatch.setattr(module("elastickv_host"), "read", lambda path: text)
    assert module("elastickv_host").debian_release() == release


# ---- the status -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("hosts", "line"),
    [
        ([{"marker": {"cluster_id": "c"}, "data": {"cluster_id": "c"}}, {"marker": {}, "data": {}}], "cluster c"),
        ([{"marker": {}, "data": {"state": "absent"}}], "cluster not created"),
        ([{"marker": {}, "data": {}}, {"unreachable": True}], "cluster unknown: a host cannot be reached"),
    ],
)
def test_the_id_of_a_stopped_cluster_is_read_from_its_disks(hosts: list[dict[str, Any]], line: str) -> None:
    lines = filters("elastickv_report").status_lines([], {"n1": "exited"}, hosts)
    assert lines == ["No node runs on a host that can be reached", line, "n1: exited"]


def test_containers_that_do_not_run_are_named() -> None:
    containers = {"n1": "running (healthy)", "n2": "running (unhealthy)", "n3": "the host cannot be reached"}
    lines = filters("elastickv_report").status_lines(["the table"], containers)
    assert lines == ["the table", "n2: running (unhealthy)", "n3: the host cannot be reached"]


MODULES = sorted(PLUGINS.glob("modules/*.py"))


@pytest.mark.parametrize("file", [*MODULES, *sorted(PLUGINS.glob("module_utils/*.py"))], ids=lambda file: file.stem)
def test_modules_have_the_syntax_of_the_oldest_python_on_hosts(file):
    tree = ast.parse(file.read_text(encoding="utf-8"), feature_version=(3, 9))
    assert "from __future__ import annotations" in map(ast.unparse, tree.body)


@pytest.mark.parametrize("name", [file.stem for file in MODULES])
def test_modules_document_what_they_accept(name: str) -> None:
    loaded = module(name)
    documentation = yaml.safe_load(loaded.DOCUMENTATION)
    options = documentation["options"]
    for fragment in documentation.get("extends_documentation_fragment", ()):
        shared = load(
            PLUGINS / "doc_fragments" / f"{fragment.rpartition('.')[2]}.py", "tests_fragment"
        ).ModuleDocFragment
        options = yaml.safe_load(shared.DOCUMENTATION)["options"] | options
    assert yaml.safe_load(loaded.RETURN)
    assert yaml.safe_load(loaded.EXAMPLES)
    with patch.object(loaded, "AnsibleModule", side_effect=InterruptedError) as new, pytest.raises(InterruptedError):
        loaded.main()
    accepted = new.call_args.kwargs["argument_spec"]
    assert set(accepted) == set(options)
    for option, described in options.items():
        for key in ("type", "required", "default", "choices"):
            assert accepted[option].get(key) == described.get(key), (option, key)


# ---- elastickv_bundle ----------------------------------------------------------------------------------------------


def test_a_bundle_has_the_output_of_commands_without_secrets(tmp_path: Path) -> None:
    secrets = tmp_path / "secrets"
    secrets.mkdir()
    (secrets / "redis-password").write_text("planted\nplanted-too\n")
    (secrets / "grpc-tokens").write_text("planted-token admin\n")
    commands = {
        "log.txt": ["echo", "admin uses planted-token, planted-too, planted"],
        "inspect.txt": ["echo", '["--metricsToken=planted=as-a-flag", "ELASTICKV_METRICS_TOKEN=in-the-environment"]'],
        "missing.txt": ["/no/such/program"],
        "slow.txt": ["sh", "-c", "echo begun; sleep 60"],
        "failed.txt": ["sh", "-c", "echo reason >&2; exit 3"],
    }
    loaded, ansible = module("elastickv_bundle"), Mock()
    ansible.params = {
        "commands": commands,
        "secrets": str(secrets),
        "directory": "n1",
        "dest": str(tmp_path / "n1.tar.gz"),
        "timeout": 3,
    }
    with patch.object(loaded, "AnsibleModule", return_value=ansible):
        loaded.main()
    ansible.exit_json.assert_called_once_with(changed=True, failed_commands=["missing.txt", "slow.txt", "failed.txt"])
    assert (tmp_path / "n1.tar.gz").stat().st_mode & 0o777 == 0o600
    subprocess.run(["tar", "-xf", "n1.tar.gz"], cwd=tmp_path, check=True)
    found = {name: (tmp_path / "n1" / name).read_text() for name in commands}
    assert found["log.txt"] == "admin uses ********, ********, ********\n"
    assert found["inspect.txt"] == '["--metricsToken=********", "ELASTICKV_METRICS_TOKEN=********"]\n'
    assert "No such file" in found["missing.txt"]
    assert found["slow.txt"] == "begun\n\nThe command did not end within 3 s.\n"
    assert found["failed.txt"] == "reason\n"


# ---- elastickv_verify ----------------------------------------------------------------------------------------------

GRPCURL = """case "$*" in
    *list) echo RaftAdmin ;;
    *GetConfiguration) echo '{"servers": [{"id": "n1", "address": "a:1"}, {"id": "n2", "suffrage": "NONVOTER"}]}' ;;
    *a:1*Leader) echo '{"address": "a:1"}' ;;
    *) echo "it is gone" >&2; exit 1 ;;
esac"""
REDIS_CLI = """if [ "$2" != open ] && [ "${REDISCLI_AUTH-}" != " it's \\s3cret " ]; then echo NOAUTH required
elif [ "$5" = SET ]; then echo OK; else echo ok; fi"""


def verify(**changes):
    programs = {"grpcurl": ["sh", "-c", GRPCURL, "grpcurl"], "redis_cli": ["sh", "-c", REDIS_CLI, "redis-cli"]}
    options = {"raft": "a:1", "redis": "a:2", "write_to": "b:2", "key": "it's a key", "password": " it's \\s3cret "}
    return run_module("elastickv_verify", **programs | options | changes)


def test_verification_tells_the_results_of_its_commands_apart(tmp_path, monkeypatch):
    monkeypatch.delenv("REDISCLI_AUTH", raising=False)
    assert (verify()["voters"], verify()["leader"]) == ({"n1": "a:1"}, "a:1")
    assert verify(raft="c:1")["msg"] == "RaftAdmin/Leader at c:1 has failed: it is gone"
    assert verify(password=None)["msg"] == 'SET at b:2 returned "NOAUTH required" instead of "OK".'
    assert verify(redis="open:2")["msg"] == 'GET at open:2 returned "ok" instead of "NOAUTH".'

    (tmp_path / "docker").write_text("#!/bin/sh\necho 'No such container' >&2\nexit 1\n")
    (tmp_path / "docker").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(module("elastickv_verify"), "WAIT_SECONDS", 0)
    unread = "more than a pipe holds " * 5000
    for password in ("short", unread):
        failure = verify(container="gone", password=password)
        assert failure["msg"] == "a:1 does not list the service RaftAdmin: No such container"
