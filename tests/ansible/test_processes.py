"""Without a container engine, `make cluster` starts the nodes as processes, and all targets work in the same way."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.ansible.plugins import PROJECT
from tests.kit.clients.programs import redis_cli
from tests.kit.tools import program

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

    def configure(self, **variables: object) -> None:
        settings = {f"elastickv_{name}": value for name, value in variables.items()}
        (self.root / "inventories" / "local" / "group_vars" / "all.yml").write_text(yaml.safe_dump(settings))

    def make(self, *arguments: str) -> str:
        modules = os.pathsep.join([str(PROJECT), os.environ["PYTHONPATH"]])
        done = subprocess.run(
            # After a change of the lock file, make would install this temporary directory into the real .venv.
            ["make", "--assume-old=.venv/.cluster", *arguments],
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
    output = checkout.make("cluster-drill")
    assert "passed" in output
    assert "found: 0 half transactions, 0 lost updates" in output
    checkout.make("cluster-stop")

    output = checkout.make("cluster")
    assert "STOPPED: the whole cluster is stopped" in output
    assert redis_cli(f"{NETWORK}13", 6379, "GET", "kept") == "yes"

    [cluster_id] = re.findall(r"^ +cluster ([0-9a-f]{32})$", output, re.MULTILINE)
    checkout.make("cluster-remove", f"CLUSTER_ID={cluster_id}")
    assert not (checkout.root / "nodes").exists()


def test_processes_get_the_password_the_grpc_tokens_and_tls(checkout):
    tokens = {"planted-reader": "read"}
    checkout.configure(tls=True, redis_password="#planted-old", grpc_tokens=tokens, json_and_search=False)
    assert "3 of 3 nodes answer" in checkout.make("cluster")
    authority = str(checkout.root / "inventories" / "local" / "authority" / "ca.crt")

    def redis(*words):
        return redis_cli(f"{NETWORK}12", 6379, "--tls", "--cacert", authority, "--no-auth-warning", *words)

    def raw_get(*options):
        command = [program("grpcurl"), "-cacert", authority, *options, "-d", '{"key": "YQ=="}']
        return subprocess.run([*command, f"{NETWORK}12:50051", "RawKV/RawGet"], capture_output=True, timeout=60)

    assert redis("GET", "kept").startswith("NOAUTH")
    assert redis("-a", "#planted-old", "SET", "kept", "yes") == "OK"
    assert redis_cli(f"{NETWORK}12", 6379, "AUTH", "#planted-old") != "OK"
    assert b"the role read is needed" in raw_get().stderr
    assert raw_get("-H", "authorization: Bearer planted-reader").returncode == 0

    checkout.configure(tls=True, redis_password="planted-new", grpc_tokens=tokens)
    checkout.make("cluster")
    assert redis("AUTH", "#planted-old").startswith("WRONGPASS")
    assert redis("-a", "planted-new", "GET", "kept") == "yes"
    assert redis("-a", "planted-new", "JSON.SET", "document", "$", "1").startswith("ERR unknown command")
    assert "planted" not in (checkout.root / "build" / "ansible.log").read_text()
