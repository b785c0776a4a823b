"""The program with which systemd backs up a cluster on every machine, with the real restic. `docker` is replaced."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.restic import create_repository

PROGRAM = Path(__file__).resolve().parents[2] / "roles/elastickv_backup/files/elastickv_backup.py"
DOCKER = """#!{python}
# Runs the program of the image on this machine.
import os, sys
if sys.argv[1] == "inspect":
    sys.exit(print("sha256:1"))
if sys.argv[3] == "cat":
    os.execvp("cat", ["cat", os.environ["DATA"] + "/identity.json"])
words = sys.argv[sys.argv.index("/app") + 1 :] if "/app" in sys.argv else sys.argv[sys.argv.index("verify") :]
words = ["{scratch}" if word == "/scratch" else word for word in words]
if words[0] == "backup":
    words += ["--address", os.environ["NODE"], "--raftDataDir", os.environ["DATA"]]
os.execv(sys.executable, [sys.executable, "-m", "elastickv", *words])
"""


class Machine:
    def __init__(self, root: Path, cluster: LocalCluster) -> None:
        (root / "scratch").mkdir()
        (root / "bin").mkdir()
        docker = root / "bin" / "docker"
        docker.write_text(DOCKER.format(python=sys.executable, scratch=root / "scratch"))
        docker.chmod(0o755)
        self.address = cluster.nodes[0].address
        self.wait_until = cluster.wait_until
        self.environment = {
            **os.environ,
            "PATH": f"{root / 'bin'}:{os.environ['PATH']}",
            "NODE": self.address,
            "DATA": str(cluster.nodes[0].data_dir),
            "RESTIC_REPOSITORY": str(root / "repository"),
            "RESTIC_PASSWORD": "secret",
            "RESTIC_CACHE_DIR": str(root / "cache"),
        }

    def run(self, *words: str, code: int = 0) -> str:
        done = subprocess.run(words, env=self.environment, capture_output=True, text=True, timeout=120)
        assert done.returncode == code, done.stderr
        return done.stderr if code else done.stdout

    def task(self, name: str, *options: str, code: int = 0) -> str:
        words = (name, "--address", self.address, "--keep=--keep-last=2", "--poll-seconds=0.5", *options)
        return self.run(sys.executable, str(PROGRAM), *words, code=code)

    def wait_for_lock(self) -> None:
        locks = Path(self.environment["RESTIC_REPOSITORY"]) / "locks"
        self.wait_until(lambda: any(locks.iterdir()), "the repository is locked", 60)

    def snapshots(self) -> list[list[str]]:
        """Return the tags of the backups in the repository."""
        listed = json.loads(self.run("restic", "snapshots", "--json"))
        return [[tag for tag in snapshot["tags"] if "=" not in tag] for snapshot in listed]


@pytest.fixture
def machine(tmp_path: Path, make_cluster: ClusterFactory) -> Machine:
    machine = Machine(tmp_path, make_cluster(1))
    create_repository(tmp_path / "repository", "secret")
    return machine


def test_backups_are_made_and_verified_once(machine: Machine) -> None:
    assert "there is no backup" in machine.task("verify", code=1)
    for _ in range(3):
        assert "made the backup " in machine.task("create")
    assert machine.snapshots() == [["elastickv"]] * 2
    before, after = re.findall("verified the backup (.*); its ID is now (.*)", machine.task("verify"))[0]
    assert json.loads(machine.run("restic", "snapshots", "--json", after))[0]["original"].startswith(before)
    assert "there is a verified backup" in machine.task("first")
    # This command locks the repository exclusively, as `restic forget` does, and waits for input.
    with subprocess.Popen(["restic", "key", "passwd"], stdin=subprocess.PIPE, env=machine.environment):
        machine.wait_for_lock()
        assert "is verified already" in machine.task("verify")
    assert machine.snapshots() == [["elastickv"], ["elastickv", "verified"]]


def test_a_failed_backup_is_reported_and_not_in_the_repository(machine: Machine) -> None:
    def failures() -> dict[str, Any]:
        status = machine.run(sys.executable, "-m", "elastickv", "status", "--json", "--address", machine.address)
        return dict(json.loads(status)["nodes"][0]["backup_failures"])

    machine.environment["RESTIC_PASSWORD"] = "wrong"
    machine.task("create", code=1)
    assert "wrong password" in failures()["create"]["reason"]
    machine.environment |= {"RESTIC_PASSWORD": "secret", "NODE": "127.0.0.1:1"}
    assert "docker exec elastickv /app … failed with exit code 1" in machine.task("create", code=1)
    assert machine.snapshots() == []
    machine.environment["NODE"] = machine.address
    machine.task("create")
    assert failures() == {}


def test_only_one_machine_makes_a_backup(machine: Machine, tmp_path: Path) -> None:
    """The second machine gets the password of the repository only when the first one has finished."""
    command = [sys.executable, str(PROGRAM), "create", "--delay", "1"]
    password = "sh -c 'touch waiting; until [ -e finished ]; do sleep 0.1; done; echo secret'"
    environment = machine.environment | {"RESTIC_PASSWORD_COMMAND": password}
    with subprocess.Popen(command, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, text=True) as second:
        try:
            machine.wait_until((tmp_path / "waiting").exists, "the second machine has begun")
            assert "made the backup " in machine.task("create")
        finally:
            (tmp_path / "finished").touch()
        assert "another machine has made the backup " in second.communicate(timeout=60)[0]
    assert len(machine.snapshots()) == 1


def test_another_machine_uses_the_repository(machine: Machine) -> None:
    """restic removes old backups only if no other machine uses the repository."""
    command = ["restic", "backup", "--quiet", "--stdin", "--host", "other"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, env=machine.environment):
        machine.wait_for_lock()
        assert "old backups were not removed: restic forget failed" in machine.task("create")
    assert "not removed" not in machine.task("create")


def test_a_machine_waits_for_a_backup_that_takes_longer_than_its_delay(machine):
    slow = ["restic", "backup", "--quiet", "--stdin", "--host", "elastickv", "--tag", "elastickv"]
    cluster_id = json.loads(Path(machine.environment["DATA"], "identity.json").read_bytes())["cluster_id"]
    slow += ["--tag", f"charge=0,cluster={cluster_id}"]
    with subprocess.Popen(slow, stdin=subprocess.PIPE, env=machine.environment) as first:
        machine.wait_for_lock()
        # It has begun at the same time as the first one.
        earlier = "import runpy, time; now = time.time; time.time = lambda: now() - 600"
        program = f"{earlier}; runpy.run_path('{PROGRAM}', run_name='__main__')"
        command = [sys.executable, "-c", program, "create", "--delay=0.1", "--poll-seconds=0.5"]
        with subprocess.Popen(command, env=machine.environment, stdout=subprocess.PIPE, text=True) as second:
            with pytest.raises(subprocess.TimeoutExpired):
                second.wait(4)
            first.communicate(b"data")
            assert "another machine has made the backup " in second.communicate(timeout=60)[0]
    assert len(machine.snapshots()) == 1


def test_a_lock_stays_until_restic_calls_it_stale(machine, tmp_path):
    """To the machine that waits, whose clock is ahead, the lock seems to be 20 minutes old."""
    calls, locks = tmp_path / "calls", tmp_path / "repository" / "locks"
    wrapper = tmp_path / "bin" / "restic"
    wrapper.write_text(f'#!/bin/sh\necho "$@" >>{calls}\nexec {shutil.which("restic")} "$@"\n')
    wrapper.chmod(0o755)
    ahead = "import runpy, time; now = time.time; time.time = lambda: now() + 1200"
    program = f"{ahead}; runpy.run_path('{PROGRAM}', run_name='__main__')"
    command = [sys.executable, "-c", program, "create", "--poll-seconds=0.1", "--keep=--keep-last=2"]
    with subprocess.Popen(["restic", "key", "passwd"], stdin=subprocess.PIPE, env=machine.environment) as owner:
        machine.wait_for_lock()
        with subprocess.Popen(command, env=machine.environment, stdout=subprocess.PIPE, text=True) as waiting:
            try:
                machine.wait_until(lambda: calls.read_text().count("list locks") > 1, "it has waited for the lock")
                assert (any(locks.iterdir()), "backup" in calls.read_text().split()) == (True, False)
            finally:
                owner.kill()
                owner.wait()
            assert "made the backup " in waiting.communicate(timeout=60)[0]
