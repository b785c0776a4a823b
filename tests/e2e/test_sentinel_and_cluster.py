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
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO, Any

import pytest

from tests.kit import tools
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.soak import IS_THOROUGH

pytestmark = pytest.mark.timeout(900)  # compiling the programs takes minutes on a busy machine

PROGRAMS = Path(__file__).parent / "failover_clients"
PASSWORD = "secret"
STEPS = 3
"""So many numbers must each client add before and after each kill."""


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("tls"))


@pytest.fixture(scope="module")
def java(tmp_path_factory: pytest.TempPathFactory, authority: Authority) -> list[str]:
    """The command of the Java programs, without the name of the class."""
    built = tmp_path_factory.mktemp("java")
    path = "-cp", f"{built}:{built}/lib/*"
    trust = "-file", str(authority.certificate), "-keystore", f"{built}/trusted.p12", "-storepass", "changeit"
    for name, *words in (
        ("mvn", "-B", "-q", tools.COPY_DEPENDENCIES, f"-DoutputDirectory={built}/lib"),
        ("javac", *path, "-proc:none", "-d", str(built), "Clients.java", "DefaultLettuce.java"),
        ("keytool", "-importcert", "-noprompt", *trust),
    ):
        tools.build([tools.program(name), *words], PROGRAMS / "java", JAVA_TOOL_OPTIONS=tools.QUICK_JAVA)
    trusted = f"-Djavax.net.ssl.trustStore={built}/trusted.p12", "-Djavax.net.ssl.trustStorePassword=changeit"
    return [tools.program("java"), *tools.QUICK_JAVA.split(), *path, *trusted]


@pytest.fixture(scope="module")
def programs(tmp_path_factory: pytest.TempPathFactory, request) -> dict[tuple[str, ...], list[str]]:
    """The command of the program for some libraries. Only a thorough run has those that need a compiler."""
    tools.npm_ci(PROGRAMS / "node")
    interpreted = {
        ("redis-py",): [sys.executable, str(PROGRAMS / "python" / "clients.py")],
        ("ioredis",): [tools.node(), str(PROGRAMS / "node" / "clients.mjs")],
    }
    if not IS_THOROUGH:
        return interpreted
    built = tmp_path_factory.mktemp("programs")
    # Go also compiles its standard library. This needs less time without optimisation and with fewer collections.
    go_build = [tools.program("go"), "build", "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w"]
    tools.build([*go_build, "-o", f"{built}/go", "."], PROGRAMS / "go", CGO_ENABLED="0", GOGC="400")
    java = request.getfixturevalue("java")
    return interpreted | {("go-redis",): [f"{built}/go"], ("jedis", "lettuce"): [*java, "Clients"]}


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


def wait_for_steps(cluster: LocalCluster, programs: list[Clients], when: str) -> None:
    wanted = [(one.added, name, number + STEPS) for one in programs for name, number in one.added.items()]
    cluster.wait_until(lambda: all(added[name] >= n for added, name, n in wanted), f"all clients write {when}", 120)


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


@pytest.mark.parametrize(
    ("secure", "kills"),
    [pytest.param(False, 2, id="open", marks=pytest.mark.slow), pytest.param(True, 1, id="with TLS and a password")],
)
def test_clients_follow_the_leader(make_cluster, programs, authority, tmp_path, logs, secure, kills) -> None:
    cluster = make_cluster(3, started=False, extra_flags=["--redisClusterEnabled"])
    trusted, password = (str(authority.certificate), PASSWORD) if secure else ("", "")
    if secure:
        for node in cluster.nodes:
            node.own_flags = [*authority.flags(node.id, node.ip), "--redisRequirePass", password]
            node.authority = authority.certificate
    cluster.start_steady()
    cluster.wait_until_ready()
    environment = {"NODES": ",".join(node.redis_address for node in cluster.nodes), "PASSWORD": password}
    environment |= {"AUTHORITY": trusted, "SSL_CERT_FILE": os.devnull}  # redis-py reads that for each connection
    logs.append(lambda: "\n".join(f"--- {log.name}\n{log.read_text()[-3000:]}" for log in tmp_path.glob("*.log")))
    options = {"password": password, "ssl": True, "ssl_ca_certs": trusted} if secure else {}
    with ExitStack() as stack:
        clients = []
        for libraries, command in programs.items():
            names = [f"{library}-{mode}" for library in libraries for mode in ("sentinel", "cluster")]
            clients.append(stack.enter_context(running(command, environment, names, tmp_path / f"{libraries[0]}.log")))
        logs.append(lambda: f"--- the last numbers of the clients\n{[one.added for one in clients]}")
        for _ in range(kills):
            wait_for_steps(cluster, clients, "before the leader is killed")
            leader = leader_of(cluster, options)
            leader.kill()
            wait_for_steps(cluster, clients, "after the leader was killed")
            leader.start()
            cluster.wait_until_ready()
    with cluster.nodes[0].redis(**options) as connection:
        for name, last in (pair for one in clients for pair in one.added.items()):
            assert set(map(int, connection.smembers(name))) >= set(range(last + 1)), name


@pytest.mark.slow
@pytest.mark.parametrize("unread_command", [False, True])
def test_lettuce_with_its_defaults_goes_on(make_cluster, java, tmp_path, logs, report_time, unread_command) -> None:
    cluster = make_cluster(3, steady=False, extra_flags=["--redisClusterEnabled"])
    environment = {"NODES": ",".join(node.redis_address for node in cluster.nodes)}
    errors = tmp_path / "lettuce.log"
    with running([*java, "DefaultLettuce"], environment, ["lettuce"], errors) as client:
        logs.append(lambda: errors.read_text()[-3000:])
        wait_for_steps(cluster, [client], "before the leader is killed")
        leader = leader_of(cluster, {})
        if unread_command:
            leader.pause()
            time.sleep(0.3)
        leader.kill()
        began = time.monotonic()
        wait_for_steps(cluster, [client], "while the former leader stays down")
        report_time(time.monotonic() - began, limit=3)
