"""Nodes and clients at public addresses, which are those for documentation, in network namespaces without a way out."""

import itertools
import socket
import subprocess
import threading
from contextlib import ExitStack, closing

import boto3
import pytest
import redis
from botocore.config import Config
from botocore.exceptions import ClientError

from elastickv.admin.client import AdminClient, AdminError
from elastickv.pb.raftadmin_pb2 import AddNonvoterRequest
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.namespace import Namespace
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv
from tests.kit.tools import program

pytestmark = pytest.mark.e2e

REFUSED = "runs in protected mode"


class Machine:
    def __init__(self, namespace):
        self.namespace = namespace

    def run(self, name, *words):
        command = [*self.namespace.launcher, program(name), *map(str, words)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        return (done.stdout + done.stderr).strip()

    def redis_cli(self, host, *words):
        return self.run("redis-cli", "-h", host, "--no-auth-warning", *words)

    def grpc(self, host, method, *options):
        return self.run("grpcurl", *(options or ["-plaintext"]), "-d", "{}", f"{host}:50051", method)

    def raw_put(self, host, *options):
        data = '{"key": "aw==", "value": "dg=="}'
        return self.run("grpcurl", *(options or ["-plaintext"]), "-d", data, f"{host}:50051", "RawKV/RawPut")

    def list_tables(self, url, secret="any", verify=None, certificate=None):
        config = Config(retries={"total_max_attempts": 1}, client_cert=certificate, proxies={})
        keys = {"aws_access_key_id": "shop", "aws_secret_access_key": secret}
        client = boto3.client("dynamodb", "us-east-1", endpoint_url=url, verify=verify, config=config, **keys)
        try:
            return self.namespace.call(client.list_tables)["TableNames"]
        except ClientError as error:
            return str(error)
        finally:
            client.close()

    def elastickv(self, *words):
        done = elastickv(*map(str, words), namespaces=[self.namespace.path])
        return done.returncode, done.stdout + done.stderr

    def connect(self, host):
        return self.namespace.call(lambda: socket.create_connection((host, 6379), 30))


class Internet:
    def __init__(self, stack, root):
        self.stack, self._root = stack, root
        self._numbers = itertools.count()
        self._switch = stack.enter_context(closing(Namespace()))
        self._switch.ip("link add switch type bridge", "link set switch up")

    def machine(self, address):
        namespace, port = self.stack.enter_context(closing(Namespace())), f"port{next(self._numbers)}"
        self._switch.ip(f"link add {port} type veth peer name eth0 netns {namespace.path}")
        self._switch.ip(f"link set {port} master switch up")
        namespace.ip("link set eth0 up")
        if ":" in address:
            namespace.ip(f"address add {address}/32 dev eth0 nodad")
        else:
            namespace.ip(f"address add {address}/32 dev eth0", "route add default dev eth0")
        return Machine(namespace)

    def cluster(self, nodes, *flags, base="192.0.2.11"):
        cluster = LocalCluster(self._root / base, nodes=nodes, base=base, extra_flags=flags, forks=True)
        self.stack.callback(cluster.kill)
        for node in cluster.nodes:
            self.place(node)
        return cluster

    def place(self, node):
        node.machine = self.machine(node.ip)
        node.namespaces = {"net": node.machine.namespace.path}
        node.own_flags.append("--metricsAddress=127.0.0.1:9090")


@pytest.fixture
def internet(tmp_path):
    with ExitStack() as stack:
        try:
            made = Internet(stack, tmp_path)
        except PermissionError:
            pytest.skip("this user may not create network namespaces")
        yield made


def wait_until_served(machine, node, *options):
    wait_until(lambda: machine.redis_cli(node.ip, *options, "SET", "k", "v") == "OK", f"{node.id} serves")


def test_an_api_serves_the_internet_only_while_it_has_credentials(internet, tmp_path):
    cluster = internet.cluster(2)
    cluster.start()
    n1, n2 = cluster.nodes
    outsider, neighbor = internet.machine("198.51.100.7"), internet.machine("100.64.0.7")
    url = f"http://{n2.dynamo_address}"
    for machine in (n1.machine, n2.machine, neighbor):
        wait_until_served(machine, n2)
        assert machine.list_tables(url) == []
        assert '"success": true' in machine.raw_put(n2.ip)
    assert neighbor.redis_cli(n2.ip, "CONFIG", "GET", "protected-mode").split() == ["protected-mode", "yes"]

    answers = outsider.redis_cli(n2.ip, "GET", "k"), outsider.list_tables(url), outsider.raw_put(n2.ip)
    for answer, error in zip(answers, ("DENIED", "AccessDeniedException", "PermissionDenied"), strict=True):
        assert all(part in answer for part in (error, REFUSED, "198.51.100.7", "--protectedMode=false")), answer
    assert REFUSED in outsider.grpc(n2.ip, "Distribution/GetTimestamp")
    assert n1.address in outsider.grpc(n2.ip, "RaftAdmin/GetConfiguration")

    # Each API is judged by its own credentials, and a follower follows at once.
    assert n1.machine.redis_cli(n1.ip, "CONFIG", "SET", "requirepass", "sesame") == "OK"
    assert outsider.redis_cli(n2.ip, "-a", "sesame", "GET", "k") == "v"
    assert REFUSED in outsider.list_tables(url)
    (tmp_path / "secret").write_text("a-long-enough-secret-of-the-shop\n")
    words = ["access-key", "set", "shop", "--permission=write", "--secretFile", tmp_path / "secret"]
    code, output = n1.machine.elastickv(*words, "--address", n1.address, "--raftDataDir", n1.data_dir)
    assert code == 0, output
    assert outsider.list_tables(url, "a-long-enough-secret-of-the-shop") == []
    assert REFUSED in outsider.raw_put(n2.ip)

    # A name is no credential.
    administer = ["-a", "sesame", "ACL", "SETUSER"]
    assert n1.machine.redis_cli(n2.ip, *administer, "guest", "on", "nopass", "+@all", "~*") == "OK"
    assert neighbor.redis_cli(n2.ip, "AUTH", "guest", "x") == "OK"
    assert outsider.redis_cli(n2.ip, "AUTH", "guest", "x").startswith("DENIED")
    assert "DENIED" in outsider.redis_cli(n2.ip, "HELLO", "3", "AUTH", "guest", "x")

    # A connection that waits for the password to go away gets nothing.
    with outsider.connect(n2.ip) as waiting, neighbor.connect(n2.ip) as near:
        for connection in (waiting, near):
            connection.sendall(b"GET k\r\n")
            assert connection.recv(100).startswith(b"-NOAUTH")
        assert n1.machine.redis_cli(n2.ip, *administer, "default", "nopass") == "OK"
        wait_until(lambda: REFUSED in outsider.redis_cli(n2.ip, "GET", "k"), "new connections are refused")
        assert waiting.recv(100) == b""
        near.sendall(b"GET k\r\n")
        assert near.recv(100) == b"$1\r\nv\r\n"


def test_a_cluster_grows_and_trusts_its_machines_only_without_credentials(internet):
    cluster = internet.cluster(1)
    (n1,) = cluster.nodes
    for number in (2, 3):
        cluster.nodes.append(Node(cluster, number, f"192.0.2.1{number}"))
        internet.place(cluster.nodes[-1])
    _, n2, n3 = cluster.nodes
    n3.own_flags.append("--raftRedisMap=")
    cluster.start()
    wait_until_served(n1.machine, n1)
    assert REFUSED in n2.machine.redis_cli(n1.ip, "GET", "k")
    code, output = n1.machine.elastickv("member", "add", "n2", n2.address, "--address", n1.address)
    assert code == 0, output
    assert n2.machine.redis_cli(n1.ip, "GET", "k") == "v"

    assert n1.machine.redis_cli(n1.ip, "ACL", "SETUSER", "shop", "on", ">sesame") == "OK"
    add = ["member", "add", "n3", n3.address, "--learner", "--address", n1.address]
    code, output = n2.machine.elastickv(*add)
    assert code == 1
    assert "the cluster has credentials" in output
    assert "--raftDataDir" in output
    assert "the cluster has credentials" in n2.machine.grpc(n2.ip, "RaftAdmin/LeadershipTransfer")
    code, output = n2.machine.elastickv(*add, "--raftDataDir", n2.data_dir)
    assert code == 0, output
    wait_until_served(n2.machine, n3)


def test_a_new_node_does_not_join_a_cluster_that_its_flags_do_not_name(internet):
    ours, other = internet.cluster(2), internet.cluster(1, base="198.51.100.7")
    n1, n2 = ours.nodes
    (foreign,) = other.nodes
    n2.start()
    foreign.start()
    wait_until_served(foreign.machine, foreign)
    foreign.machine.elastickv("member", "add", "n2", n2.address, "--learner", "--address", foreign.address)
    wait_until(lambda: "this new node runs in protected mode" in foreign.log_text(), "the other cluster is refused")
    assert REFUSED in foreign.machine.redis_cli(n2.ip, "PING")
    n1.start()
    wait_until_served(n1.machine, n2)


def test_a_certificate_is_a_credential(internet, tmp_path):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("n1", "n1", "elastickv-node", "192.0.2.11")
    files = f"--tlsCertFile={certificate}", f"--tlsKeyFile={key}", f"--tlsCaFile={authority.certificate}"
    cluster = internet.cluster(1, "--tls=allow", "--tlsAuthClients=optional", *files)
    cluster.start()
    (n1,) = cluster.nodes
    wait_until_served(n1.machine, n1)
    outsider, url, ca = internet.machine("198.51.100.7"), f"https://{n1.dynamo_address}", str(authority.certificate)
    certificate, key = map(str, authority.issue("client", "shop"))

    def get(**options):
        with redis.Redis(n1.ip, ssl=True, ssl_ca_certs=ca, retry=None, **options) as client:
            return outsider.namespace.call(lambda: client.get("k"))

    assert REFUSED in outsider.redis_cli(n1.ip, "GET", "k")
    with pytest.raises(redis.RedisError, match=REFUSED):
        get()
    assert REFUSED in outsider.list_tables(url, verify=ca)
    assert REFUSED in outsider.raw_put(n1.ip, "-cacert", ca)
    assert get(ssl_certfile=certificate, ssl_keyfile=key) == b"v"
    assert outsider.list_tables(url, verify=ca, certificate=(certificate, key)) == []
    assert '"success": true' in outsider.raw_put(n1.ip, "-cacert", ca, "-cert", certificate, "-key", key)

    assert n1.machine.redis_cli(n1.ip, "CONFIG", "SET", "requirepass", "sesame") == "OK"
    assert get(password="sesame") == b"v"


def test_the_flag_lifts_the_protection_also_for_ipv6(internet):
    cluster = internet.cluster(1, "--redisAddress=[2001:db8::11]:6379", "--raftRedisMap=")
    (n1,) = cluster.nodes
    n1.machine.namespace.ip("address add 2001:db8::11/32 dev eth0 nodad")
    outsider, over_ipv6 = internet.machine("198.51.100.7"), internet.machine("2001:db8:1::7")
    n1.start()
    wait_until(lambda: n1.machine.redis_cli("2001:db8::11", "SET", "k", "v") == "OK", "n1 serves")
    assert "2001:db8:1::7 is none of them" in over_ipv6.redis_cli("2001:db8::11", "GET", "k")

    n1.own_flags.append("--protectedMode=false")
    n1.restart()
    wait_until(lambda: over_ipv6.redis_cli("2001:db8::11", "GET", "k") == "v", "n1 serves everybody")
    assert over_ipv6.redis_cli("2001:db8::11", "CONFIG", "GET", "protected-mode").split() == ["protected-mode", "no"]
    wait_until(lambda: outsider.list_tables(f"http://{n1.dynamo_address}") == [], "DynamoDB serves everybody")
    assert '"success": true' in outsider.raw_put(n1.ip)


@pytest.mark.parametrize(
    "flag", ["redisRequirePassFile", "dynamoCredentialsFile", "grpcTokensFile", "metricsTokenFile"]
)
def test_a_file_that_only_the_leader_has_ends_the_trust_in_members(make_cluster, tmp_path, flag):
    (tmp_path / "credentials").write_text("a-long-enough-secret-of-the-shop admin\n")
    cluster = make_cluster(1, started=False)
    (n1,) = cluster.nodes
    n1.own_flags.append(f"--{flag}={tmp_path / 'credentials'}")
    n2 = Node(cluster, 2, f"{n1.ip}0")
    cluster.nodes.append(n2)
    cluster.start()
    cluster.wait_for_leader()
    add = ["member", "add", "n2", n2.address, "--learner", "--address", n1.address]
    assert "the cluster has credentials" in elastickv(*add).stderr
    elastickv(*add, "--raftDataDir", str(n1.data_dir), check=True)
    wait_until(n2.ready, "n2 is ready")
    with AdminClient(n2.address, 30) as client, pytest.raises(AdminError, match="the cluster has credentials"):
        client.change(AddNonvoterRequest(id="n3", address=f"{n1.ip}1:50051"))


def test_a_leader_without_access_keys_does_not_serve_a_client_that_a_follower_has_refused(internet, tmp_path):
    """The nodes get their first file with keys one after the other. A follower forwards what it cannot confirm."""
    (tmp_path / "keys").write_text("shop its-secret\n")
    cluster = internet.cluster(1)
    (n1,) = cluster.nodes
    n2 = Node(cluster, 2, "192.0.2.12")
    cluster.nodes.append(n2)
    internet.place(n2)
    n2.own_flags.append(f"--dynamoCredentialsFile={tmp_path / 'keys'}")
    cluster.start()
    wait_until_served(n1.machine, n1)
    n1.machine.elastickv("member", "add", "n2", n2.address, "--learner", "--address", n1.address)
    wait_until_served(n1.machine, n2)
    outsider, url = internet.machine("198.51.100.7"), f"http://{n2.dynamo_address}"
    assert outsider.list_tables(url, "its-secret") == []
    n1.pause()
    resuming = threading.Timer(0.6, n1.resume)  # longer than a follower waits for a confirmation
    resuming.start()
    answer = outsider.list_tables(url, "wrong")
    resuming.join()
    assert "UnrecognizedClientException" in answer or "InvalidSignatureException" in answer
