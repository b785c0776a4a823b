"""The program with which systemd backs up a cluster on every machine, with the real restic. `docker` is replaced."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.forks import elastickv
from tests.kit.restic import create_repository

PROGRAM = Path(__file__).resolve().parents[2] / "roles/elastickv_backup/files/elastickv_backup.py"
DOCKER = """#!/bin/sh
# Runs the program of the image on this machine.
case "$1 $3 $4" in
    inspect*) echo sha256:1 ;;
    "exec cat "*) cat "$DATA/identity.json" ;;
    "exec /app backup") shift 3; exec {python} -m elastickv "$@" --address "$NODE" --raftDataDir "$DATA" ;;
    run*) until [ "$1" = verify ]; do shift; done; exec {python} -m elastickv "$@" --scratch {scratch} ;;
    *) exit 125 ;;
esac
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


@pytest.mark.slow
def test_failures_are_reported_and_backups_are_made_and_verified_once(machine: Machine) -> None:
    def failures() -> dict[str, Any]:
        status = elastickv("status", "--json", "--address", machine.address, check=True).stdout
        return dict(json.loads(status)["nodes"][0]["backup_failures"])

    machine.environment["RESTIC_PASSWORD"] = "wrong"
    machine.task("create", code=1)
    assert "wrong password" in failures()["create"]["reason"]
    machine.environment |= {"RESTIC_PASSWORD": "secret", "NODE": "127.0.0.1:1"}
    assert "docker exec elastickv /app … failed with exit code 1" in machine.task("create", code=1)
    assert machine.snapshots() == []
    machine.environment["NODE"] = machine.address
    assert "there is no backup" in machine.task("verify", code=1)

    for _ in range(3):
        assert "made the backup " in machine.task("create")
    assert list(failures()) == ["verify"]
    assert machine.snapshots() == [["elastickv"]] * 2
    before, after = re.findall("verified the backup (.*); its ID is now (.*)", machine.task("verify"))[0]
    assert json.loads(machine.run("restic", "snapshots", "--json", after))[0]["original"].startswith(before)
    assert "there is a verified backup" in machine.task("first")
    # This command locks the repository exclusively, as `restic forget` does, and waits for input.
    with subprocess.Popen(["restic", "key", "passwd"], stdin=subprocess.PIPE, env=machine.environment):
        machine.wait_for_lock()
        assert "is verified already" in machine.task("verify")
    assert machine.snapshots() == [["elastickv"], ["elastickv", "verified"]]
