"""Without a container engine, `make cluster` starts the nodes as processes, and all targets work in the same way."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.ansible.plugins import PROJECT
from tests.kit.tools import redis_cli

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

NETWORK = f"127.{200 + os.getpid() % 50}.11."


class Checkout:
    """This project in another directory, with three nodes at other addresses."""

    def __init__(self, root: Path) -> None:
        self.root = root
        for path in PROJECT.iterdir():
            if path.name not in (".venv", "build", "inventories", "nodes"):
                (root / path.name).symlink_to(path)
        (root / ".venv").symlink_to(sys.prefix)
        (root / "inventories").mkdir()
        (root / "inventories" / "processes.yml").symlink_to(PROJECT / "inventories" / "processes.yml")
        local = root / "inventories" / "local"
        local.mkdir()
        settings = (PROJECT / "inventories" / "local" / "group_vars" / "elastickv.yml").read_text()
        (local / "group_vars").mkdir()
        (local / "group_vars" / "elastickv.yml").write_text(
            f"{settings}elastickv_drill_seconds: 5\nelastickv_drill_before_seconds: 1\n"
        )
        hosts = (PROJECT / "inventories" / "local" / "hosts.yml").read_text().partition("    n4:")[0]
        (local / "hosts.yml").write_text(hosts.replace("127.0.0.", NETWORK))

    def make(self, *arguments: str) -> str:
        modules = os.pathsep.join([str(PROJECT), os.environ["PYTHONPATH"]])
        done = subprocess.run(
            ["make", *arguments],
            cwd=self.root,
            env={**os.environ, "DOCKER_HOST": "unix:///nowhere", "PYTHONPATH": modules, "NO_COLOR": "1"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=300,
        )
        assert done.returncode == 0, done.stdout
        return done.stdout


@pytest.fixture
def checkout(tmp_path: Path) -> Iterator[Checkout]:
    checkout = Checkout(tmp_path)
    yield checkout
    if (tmp_path / "nodes").exists():
        checkout.make("cluster-stop")


def test_a_cluster_of_processes(checkout: Checkout) -> None:
    output = checkout.make("cluster")
    assert "unset it to use this machine's own engine. The nodes run as processes.\n" in output
    assert "3 of 3 nodes answer; 1 more may fail" in output
    redis_cli(f"{NETWORK}11", 6379, "SET", "kept", "yes")
    assert "passed" in checkout.make("cluster-drill")
    checkout.make("cluster-stop")

    output = checkout.make("cluster")
    assert "STOPPED: the whole cluster is stopped" in output
    assert redis_cli(f"{NETWORK}13", 6379, "GET", "kept") == "yes"

    [cluster_id] = re.findall(r"^ +cluster ([0-9a-f]{32})$", output, re.MULTILINE)
    checkout.make("cluster-remove", f"CLUSTER_ID={cluster_id}")
    assert not (checkout.root / "nodes").exists()


def test_the_old_targets_start_new_nodes_each_time(checkout: Checkout) -> None:
    arguments = ("--assume-old=.venv/.cluster", f"BASE={NETWORK}21")
    try:
        assert "make processes is an old name; use make cluster" in checkout.make("processes", *arguments)
        redis_cli(f"{NETWORK}21", 6379, "SET", "kept", "yes")
        checkout.make("processes", *arguments)
        assert redis_cli(f"{NETWORK}23", 6379, "EXISTS", "kept") == "0"
    finally:
        assert "changed: n1, n2, n3" in checkout.make("processes-stop", *arguments)
