"""Clusters with TLS, and one that changes to it while clients use it."""

import json
import os
import signal
import socket
import ssl
import subprocess
import threading
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import redis

from elastickv import cli
from elastickv.admin.client import AdminClient
from elastickv.admin.cluster import ask, problems
from elastickv.admin.notices import notices
from elastickv.config import WITHOUT_TLS
from elastickv.drill.history import Outcome
from elastickv.drill.recording import load
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.transport.packets import PREFACE
from tests.e2e.conftest import ClusterFactory
from tests.kit.certificates import Authority
from tests.kit.clients.dynamo_client import client
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until
from tests.kit.forks import Running, elastickv
from tests.kit.ports import free_port
from tests.kit.tools import program

PASSWORD = "secret"
HTTP_2 = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"


class Writer:
    """Increments a counter all the time through one node, with TLS if the certificate of the authority is given."""

    def __init__(self, node: Node, authority: str | None = None) -> None:
        self.node = node
        self.authority = authority
        self.errors: list[str] = []
        self.count = 0
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        self.goes_on()

    def _run(self) -> None:
        options = {"ssl": True, "ssl_ca_certs": self.authority} if self.authority else {}
        with self.node.redis(password=PASSWORD, **options) as connection:
            while not self._done.wait(0.02):
                try:
                    connection.incr("counter")
                    self.count += 1
                except redis.RedisError as error:
                    if self.node.running:
                        self.errors.append(repr(error))
                    time.sleep(0.05)

    def goes_on(self) -> None:
        wanted = self.count + 3
        wait_until(lambda: self.errors or self.count >= wanted, "the client writes")

    def stop(self) -> int:
        self.goes_on()
        self._done.set()
        self._thread.join()
        return self.count


def restart(cluster: LocalCluster, node: Node, authority: Authority, mode: str) -> None:
    node.stop()
    node.own_flags = authority.flags(node.id, node.ip, mode)
    node.authority = authority.certificate if mode == "require" else None
    node.start()
    cluster.wait_until_ready()


def run(authority: Authority, *words: str) -> None:
    """Run a subcommand that connects with TLS."""
    certificate, key = authority.issue("operator", "operator")
    files = {"CA": authority.certificate, "CERT": certificate, "KEY": key}
    elastickv(*words, env=os.environ | {f"ELASTICKV_TLS_{n}_FILE": str(path) for n, path in files.items()}, check=True)


def check_status(node: Node, authority: Authority) -> None:
    run(authority, "status", "--wait=60s", "--stable=0s", "--address", node.address)


def test_a_running_cluster_changes_to_tls(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    """All nodes restart with one mode after the other. A client only notices the restart of its own node."""
    authority = Authority(tmp_path)
    cluster = make_cluster(3, extra_flags=["--redisRequirePass", PASSWORD])
    last = cluster.nodes[-1]
    total = 0
    for mode in ("allow", "prefer", "require"):
        writer = Writer(last, str(authority.certificate) if mode == "require" else None)
        for node in cluster.nodes[:-1]:
            restart(cluster, node, authority, mode)
        total += writer.stop()
        assert writer.errors == []
        restart(cluster, last, authority, mode)
    check_status(last, authority)
    with last.redis(password=PASSWORD, ssl=True, ssl_ca_certs=str(authority.certificate)) as connection:
        assert int(connection.get("counter") or 0) == total
        assert connection.config_get("*port")["tls-port"] == str(cluster.ports.redis)
    with last.redis(password=PASSWORD) as connection, pytest.raises(redis.RedisError, match="requires TLS"):
        connection.ping()
    for node in cluster.nodes:
        dynamodb = client(f"https://{node.dynamo_address}", verify=str(authority.certificate))
        assert dynamodb.list_tables()["TableNames"] == []


def test_certificates_and_authority_are_replaced_while_clients_write(
    make_cluster: ClusterFactory, tmp_path: Path
) -> None:
    """Each node reads its files again after SIGHUP: first all trust both authorities, then the certificates change."""
    old, new = Authority(tmp_path / "old"), Authority(tmp_path / "new")
    trusted = tmp_path / "trusted.pem"
    trusted.write_bytes(old.certificate.read_bytes())
    cluster = make_cluster(2, started=False, extra_flags=["--redisRequirePass", PASSWORD])
    for node in cluster.nodes:
        node.own_flags = [*old.flags(node.id, node.ip), "--tlsCaFile", str(trusted)]
        node.authority = trusted
    cluster.start()
    cluster.wait_until_ready()

    def reload(node: Node) -> None:
        done = "SIGHUP: passwords and credentials were changed"
        before = node.log_text().count(done)
        assert node.process is not None
        node.process.send_signal(signal.SIGHUP)
        cluster.wait_until(lambda: node.log_text().count(done) > before, "the node has read its files")

    follower = cluster.nodes[-1]
    writer = Writer(follower, str(old.certificate))
    trusted.write_bytes(old.certificate.read_bytes() + new.certificate.read_bytes())
    for node in cluster.nodes:
        reload(node)
    for node in cluster.nodes:
        for source, target in zip(new.node(node.id, node.ip), old.node(node.id, node.ip), strict=True):
            target.write_bytes(source.read_bytes())
        reload(node)
    trusted.write_bytes(new.certificate.read_bytes())
    for node in cluster.nodes:
        reload(node)
    writer.stop()
    assert writer.errors == []
    cluster.nodes[0].restart()  # connects to the others with its new certificate
    cluster.wait_until_ready()
    with pytest.raises(ssl.SSLCertVerificationError):
        ssl.get_server_certificate((follower.ip, cluster.ports.redis), ca_certs=str(old.certificate))
    assert ssl.get_server_certificate((follower.ip, cluster.ports.redis), ca_certs=str(new.certificate))
    check_status(follower, new)


def test_status_names_a_certificate_that_other_nodes_refuse(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    """Afterwards a follower removes itself, which ends the link that carries its call."""
    authority, other, both = Authority(tmp_path / "own"), Authority(tmp_path / "other"), tmp_path / "both.pem"
    both.write_bytes(authority.certificate.read_bytes() + other.certificate.read_bytes())
    cluster = make_cluster(3, started=False)
    for node in cluster.nodes:
        node.own_flags = authority.flags(node.id, node.ip, "prefer")
    cluster.start_steady()
    cluster.wait_until_ready()
    node = cluster.followers()[0]
    node.own_flags = [*other.flags(node.id, node.ip, "prefer"), "--tlsCaFile", str(both)]
    node.restart()

    def all_four_directions() -> bool:
        reports = ask({one.id: one.address for one in cluster.nodes}, 10)
        return sum("--tlsCaFile" in each.remedy for each in notices(reports, problems(reports), time.time())) == 4

    cluster.wait_until(all_four_directions, "status names the certificate", pause=0.3)
    cluster.wait_until(lambda: "has seen the certificate" in node.http("/readyz")[1], "/readyz names it")
    restart(cluster, node, authority, "prefer")

    leader, node = cluster.wait_for_leader(), cluster.followers()[0]
    with AdminClient(node.address, 20) as admin:
        future = admin.call(pb.RemoveServerRequest(id=node.id), pb.Future)
        assert admin.call(future, pb.AwaitResponse, "Await").error == ""
    cluster.wait_until(lambda: '"RemoveServer"' in leader.log_text(), "the audit log has the call")
    (record,) = [json.loads(line) for line in leader.log_text().splitlines() if '"RemoveServer"' in line]
    assert (record["role"], record["certificate"]) == ("cluster secret", f"elastickv-node, {node.id}")
    assert record["client"].startswith("127.")


def test_every_port_refuses_invalid_certificates(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    """The line in the log names the reason, the client and the port."""
    authority, other = Authority(tmp_path / "own"), Authority(tmp_path / "other")
    cluster = make_cluster(1, started=False)
    (node,) = cluster.nodes
    node.own_flags = [*authority.flags(node.id, node.ip), "--tlsAuthClients=yes"]
    node.start()
    check_status(node, authority)

    ports = cluster.ports
    request = b"GET /livez HTTP/1.1\r\nHost: node\r\n\r\n"
    requests = {ports.grpc: HTTP_2, ports.redis: b"PING\r\n", ports.dynamo: request, ports.metrics: request}

    def connect(port: int, files: tuple[Path, Path] | None, first: bytes = b"") -> bool:
        """Return whether the node answers. With TLS 1.3, the client gets a refusal of its certificate when it reads."""
        context = ssl.create_default_context(cafile=authority.certificate)
        if files is not None:
            context.load_cert_chain(*files)
        with (
            socket.create_connection((node.ip, port), timeout=60) as plain,
            context.wrap_socket(plain, server_hostname=node.ip) as connection,
        ):
            try:
                connection.sendall(first or requests[port])
                return connection.recv(1) != b""
            except (ssl.SSLError, ConnectionError):
                return False

    yesterday = datetime.now(UTC) - timedelta(days=1)
    refused = {
        "peer did not return a certificate": None,
        "unable to get local issuer certificate": other.node("n2", node.ip),
        "certificate has expired": authority.issue("expired", "app", expires=yesterday),
    }
    neighbour = authority.node("n2", node.ip, node_name="node.other-cluster")
    for port in requests:
        assert connect(port, neighbour), "every certificate of the authority is that of a client"
        for reason, files in refused.items():

            def is_refused(port: int = port, reason: str = reason, files: tuple[Path, Path] | None = files) -> bool:
                assert not connect(port, files)
                return any(reason in line and f'"port": {port}' in line for line in node.log_text().splitlines())

            cluster.wait_until(is_refused, f"a line about port {port}: {reason}", pause=0.2)
    assert not connect(cluster.ports.grpc, neighbour, first=PREFACE)


def test_a_stored_password_without_tls_causes_one_warning(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1, started=False)
    (node,) = cluster.nodes
    port = free_port()
    node.own_flags = [f"--redisAddress=0.0.0.0:{port}"]
    node.start()
    cluster.wait_until(lambda: "node started" in node.log_text(), "the node has started")
    with AdminClient(node.address, 10) as admin, redis.Redis("127.0.0.1", port) as connection:

        def warnings() -> str:
            return admin.call(pb.StatsRequest(), pb.StatsResponse).stats["warnings"]

        assert warnings() == ""
        connection.execute_command("ACL", "SETUSER", "shop", "on", f">{PASSWORD}")
        cluster.wait_until(lambda: warnings() == WITHOUT_TLS, "the status has the warning")
        connection.acl_deluser("shop")
        cluster.wait_until(lambda: warnings() == "", "the warning is gone")
        assert (
            cli.main(["access-key", "set", "shop", f"--address={node.address}", f"--raftDataDir={node.data_dir}"]) == 0
        )
        open_redis = "clients need credentials for DynamoDB, but whoever reaches the port can use Redis"
        cluster.wait_until(lambda: warnings() == open_redis, "the status says that Redis is open")
    node.stop()
    assert node.log_text().count(WITHOUT_TLS) == 1


def test_drills_and_migrations_with_client_certificates(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    cluster = make_cluster(1, started=False)
    (node,) = cluster.nodes
    node.own_flags = [*authority.flags(node.id, node.ip), "--tlsAuthClients=yes"]
    node.start()
    check_status(node, authority)
    out, (certificate, key) = tmp_path / "drill", authority.issue("drill", "drill")
    files = ["--tlsCaFile", authority.certificate, "--tlsCertFile", certificate, "--tlsKeyFile", key]
    with Running("drill", "--duration=0", "--address", node.address, "--out", out, *files) as drill:
        drill.until("clients use")
        wanted = {("get", Outcome.OK), ("set", Outcome.OK)}
        wait_until(lambda: wanted <= {(one.kind, one.outcome) for one in load(out).operations}, "a read and a write")
        drill.terminate()
        drill.ends(0)
    redis_address = f"{node.ip}:{cluster.ports.redis}"
    run(authority, "export", str(tmp_path / "dump.rdb"), "--redisAddress", redis_address)
    certificate, key = authority.issue("backup job", "job")
    tls = ["--tls", "--cacert", authority.certificate, "--cert", certificate, "--key", key]
    subprocess.run(
        [program("redis-cli"), "-u", f"redis://{redis_address}", *tls, "--rdb", tmp_path / "cli.rdb"], check=True
    )
    assert (tmp_path / "cli.rdb").read_bytes() == (tmp_path / "dump.rdb").read_bytes()
    run(authority, "import", str(tmp_path / "dump.rdb"), "--redisAddress", redis_address)


def test_certificates_give_grpc_clients_their_roles(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    cluster = make_cluster(2, started=False)
    (tmp_path / "tokens").write_text("")
    for node in cluster.nodes:
        node.own_flags = [*authority.flags(node.id, node.ip), "--grpcTokensFile", str(tmp_path / "tokens")]
        node.authority = authority.certificate
    cluster.start()
    cluster.wait_until_ready()

    def call(node: Node, role: str, method: str, data: str) -> str:
        certificate, key = authority.issue(role, f"{role}.elastickv-node")
        files = ["-cacert", str(authority.certificate), "-cert", str(certificate), "-key", str(key)]
        command = [program("grpcurl"), *files, "-d", data, node.address, method]
        return subprocess.run(command, capture_output=True, text=True, timeout=60).stderr

    put = "RawKV/RawPut", '{"key": "a2V5", "value": "a2V5"}'
    for node in cluster.nodes:  # followers forward the call with their own rights
        assert call(node, "write", *put) == ""
        assert call(node, "read", "RawKV/RawGet", '{"key": "a2V5"}') == ""
        assert "the role write is needed" in call(node, "read", *put)
        assert "the role read is needed" in call(node, "other", "RawKV/RawGet", '{"key": "a2V5"}')
