"""Nodes and subcommands under seccomp filters, and under the unit for systemd that the guide has."""

import json
import os
import re
import signal
import subprocess
import sys
import sysconfig
import tarfile
import uuid
from contextlib import ExitStack
from pathlib import Path

import pytest

from elastickv.process import system_calls
from tests.docs.pages import PROJECT, text
from tests.kit.call_filter import allowing_only, forbidding
from tests.kit.eventually import wait_until
from tests.kit.tools import program, start_docker

GUIDE = text("docs/guide.md").partition("## Without containers")[2]
CONFIG, UNIT = (re.search(f"```{kind}\n(.*?)```", GUIDE, re.DOTALL)[1] for kind in ("yaml", "ini"))
ELASTICKV = (sys.executable, "-m", "elastickv")
UNSEEN = "the node cannot see the page cache, so each read of the disk delays all clients"
SCRIPT = "for i = 1, 3000 do redis.call('SET', i, string.rep('v', 1000)) end return 'written'"
REQUESTS = f"""EVAL "{SCRIPT}" 0
FT.CREATE books PREFIX 1 book: SCHEMA title TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2
HSET book:1 title Dune v aaaabbbb
HSET book:2 title Emma v ccccdddd
FT.SEARCH books "*=>[KNN 1 @v $v]" PARAMS 2 v ccccdddd RETURN 1 title DIALECT 2
"""
"""These load the libraries with native code that a node loads only when it needs them."""


def run(*words, input=""):
    done = subprocess.run(list(map(str, words)), input=input, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def work_with(prefix, elastickv, host, data_dir, scratch):
    """Use a node, with `prefix` before each command. Return the warnings of `doctor` about the system."""
    replies = run(*prefix, program("redis-cli"), "-h", host, input=REQUESTS).split()
    assert replies == ["written", "OK", "2", "2", "1", "book:2", "title", "Emma"]
    member = ("--address", f"{host}:50051", "--raftDataDir", data_dir)
    run(*prefix, *elastickv, "defrag", *member)
    made = json.loads(run(*prefix, *elastickv, "backup", f"{scratch}/backup", "--json", *member))
    found = json.loads(run(*prefix, *elastickv, "verify", f"{scratch}/backup", "--json", "--scratch", scratch))
    assert found["digest"] == made["digest"]
    command = [*prefix, *elastickv, "doctor", "--json", *map(str, member)]
    notices = json.loads(subprocess.run(command, capture_output=True, timeout=300).stdout)["notices"]
    assert "too_few_voters" in [notice["code"] for notice in notices]
    return [notice["text"] for notice in notices if notice["code"] in ("page_cache_unseen", "system_call_forbidden")]


def started_under(launcher, make_cluster):
    cluster = make_cluster(1, started=False)
    (node,) = cluster.nodes
    node.launcher = launcher
    node.start()
    cluster.wait_until_ready()
    return node


def messages_of(node):
    return [json.loads(line)["message"] for line in node.log_text().splitlines()]


@pytest.mark.parametrize("action", ["SIGSYS", "EPERM"])
def test_a_node_and_subcommands_do_without_the_optional_calls(make_cluster, tmp_path, action):
    calls = ["mincore", "fadvise64", "fallocate", "syncfs", "setpriority"]
    launcher = forbidding(calls, action)
    node = started_under(launcher, make_cluster)
    warnings = [each.removeprefix("n1: ") for each in work_with(launcher, ELASTICKV, node.ip, node.data_dir, tmp_path)]
    assert f"{UNSEEN}: the system call mincore is forbidden ({action})" in warnings
    assert sorted(re.findall(rf"call (\w+) is forbidden \({action}\)", "\n".join(warnings))) == sorted(calls)
    assert set(warnings) <= set(messages_of(node))
    assert node.stop() == 0


RARE_WORK = """
import asyncio, pathlib, sys
from elastickv.console.drills import Drills
from elastickv.errors import KvError
from elastickv.storage.io.file_systems import release_deleted

release_deleted(pathlib.Path(sys.argv[1]))
drills = Drills(None, None, None)
drills._command = lambda *_: ["echo", "the clients have run"]
drills._change_leader = lambda directory: asyncio.sleep(0)
try:
    asyncio.run(drills._drill(pathlib.Path(sys.argv[1]), "", ""))
except KvError as error:
    print(error.message)
"""


def test_drills_and_the_release_of_space_do_without_their_calls(tmp_path):
    launcher = forbidding(["syncfs", "setpriority"], "SIGSYS")
    assert run(*launcher, sys.executable, "-c", RARE_WORK, tmp_path) == "the clients have run\n"


@pytest.mark.parametrize("calls", [["listen"], ["pipe2"]], ids=["listen", "child processes"])
def test_a_node_that_is_killed_for_another_call_has_said_what_that_means(make_cluster, calls):
    """The pipes to the child that tries the calls come directly after the message."""
    (node,) = make_cluster(1, started=False).nodes
    node.launcher = forbidding(calls, "SIGSYS")
    node.start()
    assert node.wait(120) == -signal.SIGSYS
    assert "if the node ends with SIGSYS (exit code 159), the filter forbids a call" in node.log_text()


def test_no_child_process_is_started_without_a_filter(monkeypatch):
    monkeypatch.setattr(Path, "read_bytes", lambda path: b"NoNewPrivs:\t0\nSeccomp:\t0\nSeccomp_filters:\t0\n")
    monkeypatch.setattr(subprocess, "run", lambda *_, **__: pytest.fail("a process was started"))
    assert system_calls.forbidden.__wrapped__() == {}


def test_calls_that_cannot_be_tried_are_not_made(monkeypatch):
    monkeypatch.setattr(system_calls, "are_filtered", lambda: True)
    monkeypatch.setattr(sys, "executable", "/no/such/python")
    reasons = system_calls.forbidden.__wrapped__()
    assert tuple(reasons) == system_calls.OPTIONAL
    assert reasons["mincore"] == "the system call mincore cannot be tried (No such file or directory)"


def calls_in(names):
    """Expand the groups of systemd, such as @system-service."""
    for name in names:
        if name.startswith("@"):
            lines = run(program("systemd-analyze"), "syscall-filter", name).splitlines()[1:]
            yield from calls_in(line.strip() for line in lines if line.strip() and "#" not in line)
        else:
            yield name


def test_the_filter_of_the_unit_allows_every_call(make_cluster, tmp_path):
    """The unit lets a forbidden call fail, which a library might conceal. Here it kills the process."""
    (allowed,) = re.findall(r"^SystemCallFilter=(.*)", UNIT, re.MULTILINE)
    launcher = allowing_only(set(calls_in(allowed.split())), "SIGSYS")
    node = started_under(launcher, make_cluster)
    assert work_with(launcher, ELASTICKV, node.ip, node.data_dir, tmp_path) == []
    assert node.stop() == 0


@pytest.fixture
def machine(tmp_path, logs):
    """A container without a network, in which the systemd of this machine runs. Yields the words that run a command
    there. Its image has only a few files, because /usr is mounted."""
    start_docker()
    program("systemd-analyze")
    name = f"elastickv-unit-{uuid.uuid4().hex[:8]}"
    python = f"/opt/python/bin/python{sysconfig.get_python_version()}"
    files = {
        "etc/passwd": "root:x:0:0::/:/bin/sh\nelastickv:x:900:900::/:/bin/false\n",
        "etc/group": "root:x:0:\nelastickv:x:900:\n",
        "etc/machine-id": uuid.uuid4().hex,
        "etc/elastickv/node.yml": re.sub(",n2=.*", "", CONFIG).replace("10.0.0.11", "127.0.0.11"),
        "etc/systemd/system/elastickv.service": UNIT,
        "opt/elastickv/bin/elastickv": "#!/bin/sh\nexport PYTHONPATH=/opt/source:/opt/packages "
        f'LD_LIBRARY_PATH=/opt/python/lib\nexec {python} -m elastickv "$@"\n',
    }
    root = tmp_path / "root"
    for path, content in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(content)
    (root / "var/tmp").mkdir(parents=True)
    for path in root.rglob("*"):
        path.chmod(0o755 if path.is_dir() or path.parent.name == "bin" else 0o644)
    for link in ("bin", "sbin", "lib", "lib64"):
        (root / link).symlink_to(f"usr/{link}")
    with tarfile.open(tmp_path / "root.tar", "w") as archive:
        for path in root.iterdir():
            archive.add(path, path.name)
    mounts = {
        "/usr": "/usr",
        "/opt/python": sys.base_prefix,
        "/opt/packages": os.path.realpath(sysconfig.get_path("purelib")),
        "/opt/source": PROJECT,
    }
    with ExitStack() as stack:
        run("docker", "import", tmp_path / "root.tar", name)
        stack.callback(run, "docker", "image", "rm", name)
        run(
            *("docker", "create", "--name", name, "--network=none", "--cgroupns=private", "--env=container=docker"),
            *("--cap-add=SYS_ADMIN", "--cap-add=NET_ADMIN", "--tmpfs=/run", "--tmpfs=/tmp"),
            *("--security-opt=seccomp=unconfined", "--security-opt=apparmor=unconfined"),
            *(f"--volume={source}:{target}:ro" for target, source in mounts.items()),
            *(name, "/bin/sh", "/opt/source/molecule/node/init.sh"),
        )
        stack.callback(run, "docker", "rm", "--force", name)
        run("docker", "start", name)
        inside = ("docker", "exec", "--interactive", name)
        logs.append(lambda: subprocess.getoutput(f"docker logs {name}; docker exec {name} journalctl -n 60"))
        yield inside


def test_the_unit_runs_a_node(machine):
    def succeeds(*words):
        return subprocess.run([*machine, *words], stdin=subprocess.DEVNULL, capture_output=True).returncode == 0

    def shown(name):
        return run(*machine, "systemctl", "show", "--value", "--property", name, "elastickv").strip()

    def answers():
        return succeeds("redis-cli", "-e", "-h", "127.0.0.11", "SET", "key", "value")

    wait_until(lambda: succeeds("systemctl", "is-active", "basic.target"), "systemd runs")
    assert run(*machine, "sh", "-c", "systemd-analyze verify elastickv.service 2>&1") == ""
    run(*machine, "systemctl", "enable", "--now", "elastickv")
    wait_until(answers, "the node answers")
    assert "Seccomp:\t2" in run(*machine, "cat", f"/proc/{shown('MainPID')}/status")
    assert shown("OOMPolicy") == "continue"
    assert work_with(machine, ["/opt/elastickv/bin/elastickv"], "127.0.0.11", "/var/lib/elastickv", "/var/tmp") == []
    run(*machine, "systemctl", "reload", "elastickv")
    assert (answers(), shown("NRestarts")) == (True, "0")

    run(*machine, "systemctl", "kill", "--signal=KILL", "elastickv")
    wait_until(lambda: shown("NRestarts") == "1" and answers(), "systemd restarts the node")
    assert run(*machine, "redis-cli", "-h", "127.0.0.11", "HGET", "book:1", "title") == "Dune\n"
    run(*machine, "systemctl", "stop", "elastickv")
    assert (shown("Result"), shown("ExecMainStatus")) == ("success", "0")
