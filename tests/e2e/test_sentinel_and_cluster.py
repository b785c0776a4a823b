"""Clients that are configured for Redis Sentinel or Redis Cluster follow the leader by themselves.

The programs in `failover_clients` run each client library in both modes, with the addresses that the cluster had at the
start. Each client adds the numbers 0, 1, 2 … to a set that is named after it, one after the other. Then it reads the
number again, from a replica if the library can do this, and prints the name and the number. After an error, it repeats
the same number. It never connects anew itself: this is the task of the library.
"""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any

import pytest

from tests.e2e.conftest import ClusterFactory
from tests.kit import tools
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import LocalCluster, Node

pytestmark = pytest.mark.timeout(900)  # compiling the programs takes minutes on a busy machine

PROGRAMS = Path(__file__).parent / "failover_clients"
PASSWORD = "secret"
KILLS = 2
STEPS = 5
"""So many numbers must each client add before and after each kill."""


def build(command: list[str], directory: Path, **environment: str) -> None:
    """Install or compile a program. The output is shown if this fails."""
    done = subprocess.run(
        command,
        cwd=directory,
        env=os.environ | environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == 0, done.stdout[-3000:]


Prepare = Callable[[Path, Path | None], list[str]]
"""Installs the libraries and returns the command of the program. The arguments are a new directory and, if the cluster
has TLS, the certificate of the authority."""


def python(scratch: Path, authority: Path | None) -> list[str]:
    return [sys.executable, str(PROGRAMS / "python" / "clients.py")]


def node(scratch: Path, authority: Path | None) -> list[str]:
    tools.npm_ci(PROGRAMS / "node")
    return [tools.node(), str(PROGRAMS / "node" / "clients.mjs")]


def go(scratch: Path, authority: Path | None) -> list[str]:
    build([tools.program("go"), "build", "-o", str(scratch / "clients"), "."], PROGRAMS / "go", CGO_ENABLED="0")
    return [str(scratch / "clients")]


def java(scratch: Path, authority: Path | None) -> list[str]:
    copy = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
    build([tools.program("mvn"), "-B", "-q", copy, f"-DoutputDirectory={scratch}/lib"], PROGRAMS / "java")
    options = ["-cp", f"{scratch}/lib/*"]
    if authority is not None:
        trusted = scratch / "trusted.p12"
        key_tool = ["keytool", "-importcert", "-noprompt", "-alias", "authority", "-storepass", "changeit"]
        build([*key_tool, "-file", str(authority), "-keystore", str(trusted)], scratch)
        options += [f"-Djavax.net.ssl.trustStore={trusted}", "-Djavax.net.ssl.trustStorePassword=changeit"]
    return [tools.program("java"), *options, str(PROGRAMS / "java" / "Clients.java")]


LIBRARIES: dict[Prepare, tuple[str, ...]] = {
    python: ("redis-py",),
    node: ("ioredis",),
    go: ("go-redis",),
    java: ("jedis", "lettuce"),
}


class Clients:
    """A program that is running. `added` has the last number that each client has added."""

    def __init__(self, output: IO[str], names: list[str]) -> None:
        self.added = dict.fromkeys(names, -1)
        self._output = output
        self.thread = threading.Thread(target=self._read)
        self.thread.start()

    def _read(self) -> None:
        for line in self._output:
            name, _, number = line.partition(" ")
            assert int(number) == self.added[name] + 1
            self.added[name] += 1

    def wait_for_steps(self, cluster: LocalCluster, when: str) -> None:
        wanted = {name: number + STEPS for name, number in self.added.items()}
        cluster.wait_until(
            lambda: all(self.added[name] >= number for name, number in wanted.items()),
            f"all clients write {when}",
            timeout=120,
        )


def leader_of(cluster: LocalCluster, options: dict[str, Any]) -> Node:
    with cluster.nodes[0].redis(**options) as connection:
        ip, _ = connection.sentinel_get_master_addr_by_name("mymaster")
    return next(one for one in cluster.nodes if one.ip == ip.decode())


@contextmanager
def running(command: list[str], environment: dict[str, str], names: list[str], errors: Path) -> Iterator[Clients]:
    with errors.open("wb") as log:
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command],
            env=os.environ | environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=log,
            text=True,
        )
    assert process.stdout is not None
    clients = Clients(process.stdout, names)
    try:
        yield clients
    finally:
        process.kill()
        process.wait()
        clients.thread.join()
        process.stdout.close()


@pytest.fixture(scope="module", params=["open", "with TLS and a password"])
def cluster(
    request: pytest.FixtureRequest, make_shared_cluster: ClusterFactory, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[LocalCluster]:
    secure = request.param != "open"
    flags = ["--redisClusterEnabled", *(["--redisRequirePass", PASSWORD] if secure else [])]
    cluster = make_shared_cluster(3, started=False, extra_flags=flags)
    if secure:
        authority = Authority(tmp_path_factory.mktemp("tls"))
        for one in cluster.nodes:
            one.own_flags = authority.flags(one.id, one.ip)
            one.authority = authority.certificate
    cluster.start()
    cluster.wait_until_ready()
    yield cluster
    cluster.kill()


@pytest.mark.parametrize("prepare", LIBRARIES, ids=lambda prepare: prepare.__name__)
def test_clients_follow_the_leader(
    cluster: LocalCluster,
    prepare: Prepare,
    tmp_path: Path,
    logs: list[Callable[[], str]],
) -> None:
    authority = cluster.nodes[0].authority
    password = PASSWORD if authority else ""
    command = prepare(tmp_path, authority)
    environment = {
        "NODES": ",".join(one.redis_address for one in cluster.nodes),
        "PASSWORD": password,
        "AUTHORITY": str(authority or ""),
    }
    options = {"password": password, "ssl": True, "ssl_ca_certs": str(authority)} if authority else {}
    names = [f"{library}-{mode}" for library in LIBRARIES[prepare] for mode in ("sentinel", "cluster")]
    errors = tmp_path / "errors"
    logs.append(lambda: "--- errors of the clients\n" + errors.read_text(errors="replace")[-5000:])
    with running(command, environment, names, errors) as clients:
        logs.append(lambda: f"--- the last numbers of the clients\n{clients.added}")
        for _ in range(KILLS):
            clients.wait_for_steps(cluster, "before the leader is killed")
            leader = leader_of(cluster, options)
            leader.kill()
            clients.wait_for_steps(cluster, "after the leader was killed")
            leader.start()
            cluster.wait_until_ready()
    with cluster.nodes[0].redis(**options) as connection:
        for name, last in clients.added.items():
            found = connection.smembers(name)
            assert not [number for number in range(last + 1) if b"%d" % number not in found], name
