"""The servers that a benchmark measures: clusters of Elastickv, and the references."""

from __future__ import annotations

import ctypes
import os
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from elastickv.pb.rawkv_pb2 import RawGetResponse
from images import conda_forge
from tests.bench import dynamodb_load
from tests.bench.comparing.grpc_calls import VALUE
from tests.bench.comparing.loads import Endpoint, Load, Protocol
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node, Ports
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base
from tests.kit.eventually import wait_until
from tests.kit.ports import free_port, fresh_network
from tests.kit.references import redis_server
from tests.kit.references.dynalite_server import running_dynalite

STATE_FILE = "state/data.mdb"
FLUSH_SECONDS = 1.5
"""For short measurements, nodes write their changes to the state after this time instead of five seconds. Each
measurement waits for that, so that it is charged with the CPU time, and the next one is not disturbed."""
_SYNC_EACH_WRITE = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")
"""Valkey does not rewrite its log, which would disturb other measurements."""


def cpu_seconds(pid: int) -> float:
    """Of all threads. The process's clock is much finer than the figures in /proc."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, f"the process {pid} has no CPU clock")
    return time.clock_gettime(clock.value)


@dataclass(frozen=True, slots=True)
class Target:
    """A server, as one measurement sees it."""

    endpoint: Endpoint
    pids: Sequence[int]
    """The first is that of the leader. With followers, the second is the one to which clients may connect."""
    settle: Callable[[], None] = lambda: None
    """Waits until the server has done all the work that the requests have caused."""

    def cpu_seconds(self) -> float:
        return sum(map(cpu_seconds, self.pids))


@dataclass(frozen=True, slots=True)
class Server:
    target: Callable[[Load, bool], Target]
    """The second argument says whether clients connect to a follower."""
    prepared: set[object] = field(default_factory=set)
    cluster: LocalCluster | None = None
    """Only Elastickv has it."""

    def prepare(self, load: Load) -> None:
        if load.prepare and load.prepare not in self.prepared:
            target = self.target(load, False)
            load.prepare(target.endpoint)
            self.prepared.add(load.prepare)
            target.settle()


def _wait_for_flush(cluster: LocalCluster, node: Node) -> str:
    """Return the role of the node. INFO costs it less CPU time than a status."""
    with node.redis() as client:
        info = {}

        def has_flushed() -> bool:
            info.update(client.info("elastickv"))
            return info["raft_flushed_index"] >= info["raft_applied_index"]

        cluster.wait_until(has_flushed, f"{node.id} writes its changes to the state")
    return info["raft_role"]


def fill_page_cache(node: Node) -> None:
    """Read the node's database file. The kernel may have dropped pages of an idle node, which slows its reads."""
    with (node.data_dir / STATE_FILE).open("rb", buffering=0) as file:
        while file.read(1 << 20):
            pass


@contextmanager
def _running(cluster: LocalCluster, round_trip_ms: int) -> Iterator[None]:
    with ExitStack() as stack:
        network = stack.enter_context(RoutedNetwork(cluster)) if round_trip_ms else None
        stack.enter_context(cluster).wait_until_ready()
        if network:
            network.delay(round_trip_ms / 2000)
        yield


@contextmanager
def running_cluster(
    directory: Path,
    *,
    secured: bool = False,
    lasting: bool = False,
    round_trip_ms: int = 0,
    flags: Sequence[str] = (),
    **options: Any,
) -> Iterator[Server]:
    """`options` are those of LocalCluster. A secured cluster has TLS between its nodes, too, and checks signatures.
    A distance between the nodes needs root."""
    if not lasting:
        flags = [f"--storageFlushInterval={FLUSH_SECONDS}s", *flags]
    if round_trip_ms:
        options["base"] = routed_base()
    cluster = LocalCluster(directory, extra_flags=flags, **options)
    authority = None
    if secured:
        issuer = Authority(directory)
        authority = issuer.certificate
        for node in cluster.nodes:
            node.own_flags = [*issuer.flags(node.id, node.ip, "prefer"), dynamodb_load.credentials_flag(directory)]

    def target(load: Load, at_follower: bool) -> Target:
        leader = cluster.wait_for_leader()
        nodes = [leader, *(node for node in cluster.nodes if node is not leader)]
        for node in nodes:
            fill_page_cache(node)

        def settle() -> None:
            roles = [_wait_for_flush(cluster, node) for node in reversed(nodes)]  # so the leader is seldom asked twice
            if roles[-1] != "leader":
                raise RuntimeError(f"the leader has changed during the measurement\n{leader.log_tail(5)}")

        port = cluster.ports.dynamo if load.dynamodb else cluster.ports.grpc if load.grpc else cluster.ports.redis
        endpoint = Endpoint((nodes[at_follower].ip, port), authority, Protocol.RAW_KV if load.grpc else Protocol.REDIS)
        return Target(endpoint, [node.pid for node in nodes], settle)

    with _running(cluster, round_trip_ms):
        yield Server(target, cluster=cluster)


class EtcdMember(Node):
    def flags(self) -> list[str]:
        peers, clients = f"http://{self.address}", f"http://{self.metrics_address}"
        return [
            *("--name", self.id, "--data-dir", str(self.data_dir), "--logger", "zap"),
            *("--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers),
            *("--listen-client-urls", clients, "--advertise-client-urls", clients),
            *("--initial-cluster", self._cluster.members.replace("=", "=http://")),
        ]

    def ready(self) -> bool:
        return self.running and self.http("/health")[0] == 200

    def leads(self) -> bool:
        return self.metric("etcd_server_is_leader") == 1


@cache
def built_etcd() -> Path:
    """Debian 12 and conda-forge only have etcd 3.4. This builds the release that etcd/go.mod names."""
    program = REPOSITORY / "build" / "etcd"
    command = [conda_forge.program("go"), "build", "-o", program, "go.etcd.io/etcd/server/v3"]
    subprocess.run(command, cwd=Path(__file__).with_name("etcd"), env=os.environ | {"CGO_ENABLED": "0"}, check=True)
    return program


@contextmanager
def running_etcd(directory: Path, nodes: int, round_trip_ms: int) -> Iterator[Server]:
    """With its default settings, with which it syncs each write."""
    ports, executable = Ports(grpc=2380, metrics=2379), [str(built_etcd())]
    base = routed_base() if round_trip_ms else f"{fresh_network()}11"
    cluster = LocalCluster(directory, nodes=nodes, base=base, ports=ports, executable=executable)
    cluster.nodes = [EtcdMember(cluster, number, node.ip) for number, node in enumerate(cluster.nodes, 1)]

    def target(_load: Load, at_follower: bool) -> Target:
        cluster.wait_until(lambda: any(node.leads() for node in cluster.nodes), "a leader of etcd")
        members = sorted(cluster.nodes, key=lambda node: not node.leads())
        return Target(
            Endpoint((members[at_follower].ip, ports.metrics), protocol=Protocol.ETCD), [node.pid for node in members]
        )

    with _running(cluster, round_trip_ms):
        yield Server(target)


@contextmanager
def running_bare_grpc(python: str, environment: Mapping[str, str]) -> Iterator[Server]:
    """A server that answers RawGet with a constant. Give it the Python and the environment of the nodes."""
    response = RawGetResponse(read_at_index=1, value=VALUE, exists=True).SerializeToString()
    command = [python, "-P", str(Path(__file__).with_name("bare_grpc.py")), response.hex()]
    with subprocess.Popen(command, env={**os.environ, **environment}, stdout=subprocess.PIPE) as process:
        try:
            endpoint = Endpoint(("127.0.0.1", int(process.stdout.readline())), protocol=Protocol.RAW_KV)
            yield Server(lambda *_: Target(endpoint, [process.pid]))
        finally:
            process.kill()


@contextmanager
def running_valkey(directory: Path) -> Iterator[Server]:
    """A server that syncs each write."""
    authority = Authority(directory)
    certificate, key = authority.issue("reference", "127.0.0.1")
    tls_port = free_port()
    options = [
        *_SYNC_EACH_WRITE,
        *("--dir", str(directory), "--tls-port", str(tls_port), "--tls-auth-clients", "no"),
        *("--tls-cert-file", str(certificate), "--tls-key-file", str(key)),
    ]
    with redis_server.running_redis_server(*options, server=redis_server.Server.VALKEY) as reference:
        plain = Endpoint((reference.host, reference.port))
        secured = Endpoint((reference.host, tls_port), authority.certificate)
        with plain.redis() as client:
            pid = client.info("server")["process_id"]
        yield Server(lambda load, _: Target(secured if load.secured else plain, [pid]))


@contextmanager
def running_replicated_valkey(directory: Path) -> Iterator[Server]:
    """A primary and two replicas that sync each write. Clients wait for the disks of the primary and of one replica."""
    with ExitStack() as stack:

        def start(name: str, *options: str) -> Endpoint:
            (directory / name).mkdir()
            options = (*_SYNC_EACH_WRITE, "--dir", str(directory / name), *options)
            reference = stack.enter_context(redis_server.running_redis_server(*options))
            return Endpoint((reference.host, reference.port), protocol=Protocol.REDIS_WITH_WAITAOF)

        primary = start("primary", "--repl-diskless-sync-delay", "0")
        replicas = [start(name, "--replicaof", *map(str, primary.address)) for name in ("replica1", "replica2")]
        clients = [stack.enter_context(endpoint.redis()) for endpoint in (primary, *replicas)]

        def replicas_have_synced() -> bool:
            clients[0].set("settled", 1)
            return clients[0].execute_command("WAITAOF", 1, 2, 100) == [1, 2]

        def settle() -> None:
            wait_until(replicas_have_synced, "both replicas of Valkey have synced all writes")

        settle()
        target = Target(primary, [client.info("server")["process_id"] for client in clients], settle)
        yield Server(lambda *_: target)


def _children() -> set[int]:
    return {int(pid) for path in Path("/proc/self/task").glob("*/children") for pid in path.read_text().split()}


@contextmanager
def running_dynamodb_reference() -> Iterator[Server]:
    before = _children()
    with running_dynalite() as url:
        (pid,) = _children() - before
        parts = urlsplit(url)
        target = Target(Endpoint((str(parts.hostname), int(parts.port or 0))), [pid])
        yield Server(lambda *_: target)
