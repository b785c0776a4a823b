"""Older client libraries work through both Redis ports of the endpoint as they do with Valkey: `make older-clients`.

The program of each library connects to HOST and PORT, takes the same steps, and prints one line of `EXPECTED` for each.
The test creates the data, and is the other party of BLPOP, PUBLISH and SUBSCRIBE.

ELASTICKV_E2E_RELEASE can name another checkout, whose nodes then run.
"""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
import redis

from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.clusters.local_endpoint import LocalEndpoint
from tests.kit.ports import fresh_network
from tests.kit.references.redis_server import running_redis_server
from tests.older_clients.libraries import LIBRARIES, PROGRAMS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]  # building a program takes minutes on a busy machine

RELEASE = Path(os.environ.get("ELASTICKV_E2E_RELEASE", REPOSITORY))
ELEMENTS = 1000
"""The iterators get about 10 in each page."""
SECONDS = 60
"""A program that runs for longer is in an endless loop."""

EXPECTED = f"""\
scan {ELEMENTS}
hscan {ELEMENTS}
sscan {ELEMENTS}
zscan {ELEMENTS}
pipeline 5050
transaction 101 101
conflict aborted
eval {ELEMENTS}
evalsha 103
blpop job
timeout nothing
publish 1
message news of the test
"""


@dataclass(frozen=True)
class Target:
    host: str
    port: int
    direct: redis.Redis
    """A client of the leader, or of Valkey."""
    reached: list[redis.Redis]
    """Clients of the servers to which the port leads."""

    def connections(self) -> int:
        return sum(one.info("stats")["total_connections_received"] for one in self.reached)


@pytest.fixture(scope="module")
def targets(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Target]]:
    root = tmp_path_factory.mktemp("cluster")
    with ExitStack() as stack:
        cluster = LocalCluster(root, nodes=3, base=f"{fresh_network()}11", forks=True)
        for node in cluster.nodes:
            node.release = RELEASE
        stack.callback(cluster.kill)
        cluster.start_steady()
        cluster.wait_until_ready()
        leader, followers = cluster.wait_for_leader(), cluster.followers()
        direct, *others = (stack.enter_context(node.redis()) for node in (leader, *followers))
        # Only the followers are in the endpoint's zone, so that the second port tests forwarding.
        zones = {node.id: "far" if node is leader else "near" for node in cluster.nodes}
        endpoint = stack.enter_context(LocalEndpoint(cluster, root, zones=zones, elastickv_zone="near"))
        endpoint.wait_for_leader(leader)
        for node in followers:
            endpoint.wait_for(node, "follower, ready")
        valkey = stack.enter_context(running_redis_server())
        control = stack.enter_context(redis.Redis(valkey.host, valkey.port))
        yield {
            "valkey": Target(valkey.host, valkey.port, control, [control]),
            "leader": Target(endpoint.ip, 6379, direct, [direct]),
            "ready": Target(endpoint.ip, 6380, direct, others),
        }


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("programs")


def fill(client: redis.Redis) -> None:
    """The collections are too large for Valkey's compact encodings, and for one record here."""
    names = [f"element number {number}" for number in range(ELEMENTS)]
    client.flushall()
    client.script_flush()
    client.mset({f"key:{number}": number for number in range(ELEMENTS)})
    client.hset("hash", mapping=dict.fromkeys(names, "value"))
    client.sadd("set", *names)
    client.zadd("zset", {name: score for score, name in enumerate(names)})


def take_part(client: redis.Redis, program: subprocess.Popen[bytes]) -> None:
    """Push a job once the program is blocked, and publish once it has subscribed. Return when it has ended."""
    deadline = time.monotonic() + SECONDS
    pushed = published = False
    while program.poll() is None and time.monotonic() < deadline:
        if not pushed and client.info("clients")["blocked_clients"]:
            pushed = bool(client.rpush("jobs", "job"))
        published = published or (pushed and bool(client.publish("news", "news of the test")))
        time.sleep(0.02)


def run(command: list[str], target: Target, directory: Path) -> str:
    """Return what the program prints. If it fails, that ends with its errors."""
    fill(target.direct)
    environment = {"HOST": target.host, "PORT": str(target.port), "SCRIPT": (PROGRAMS / "scan.lua").read_text()}
    output, errors = directory / "output", directory / "errors"
    with target.direct.pubsub() as listener, output.open("wb") as out, errors.open("wb") as err:
        listener.subscribe("answers")
        assert listener.get_message(timeout=SECONDS)["type"] == "subscribe"
        command = ["setpriv", "--pdeathsig", "KILL", *command]
        program = subprocess.Popen(
            command, env=os.environ | environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err
        )
        try:
            take_part(target.direct, program)
            code = program.poll()
        finally:
            program.kill()
            program.wait()
        if code != 0:
            end = f"no end within {SECONDS} s" if code is None else f"exit code {code}"
            return f"{output.read_text()}{end}\n{errors.read_text()[:3000]}"
        assert listener.get_message(timeout=SECONDS)["data"] == b"hello"
        listener.unsubscribe()
        assert listener.get_message(timeout=SECONDS)["type"] == "unsubscribe"
    return output.read_text()


@pytest.mark.parametrize("name", ["valkey", "leader", "ready"])
@pytest.mark.parametrize("library", LIBRARIES)
def test_the_program_prints_the_same(
    targets: dict[str, Target], built: Path, tmp_path: Path, library: str, name: str
) -> None:
    target = targets[name]
    command, before = LIBRARIES[library].command(built), target.connections()
    printed = run(command, target, tmp_path)
    assert printed == EXPECTED, f"the program has printed:\n{printed}"
    assert target.connections() >= before + 2, "the port leads to other nodes"


@pytest.mark.parametrize("library", LIBRARIES)
def test_the_manual_names_the_version(library: str) -> None:
    """This also fails on another system than Debian 12, whose packages are not the ones to test."""
    one = LIBRARIES[library]
    page = (REPOSITORY / "docs/clients.md").read_text(encoding="utf-8").partition("## Older libraries")[2]
    (row,) = (line for line in page.splitlines() if line.startswith(f"| {one.name} "))
    assert one.version() in row.split("|")[2].replace(",", " ").split()
