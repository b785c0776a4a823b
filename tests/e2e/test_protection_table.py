"""Measures each cell of the table "What each setting protects" in docs/security.md.

A node gets the flags, files and firewall that the playbooks make from the variables of a row. A stranger and an
application use it from another network namespace, in which an eavesdropper reads all packets.
"""

import json
import os
import re
import socket
import ssl
import subprocess
import sys
from base64 import b64encode
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import boto3
import jinja2
import pytest
import redis
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from redis.backoff import NoBackoff
from redis.retry import Retry

from tests.ansible.plugins import PROJECT, filters
from tests.docs.pages import text
from tests.kit.certificates import Authority
from tests.kit.clusters.namespace import Namespace
from tests.kit.eventually import wait_until
from tests.kit.tools import program

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")

NODE, APPLICATION, NEIGHBOR, INTERNET = "10.0.0.11", "10.0.1.5", "10.0.9.9", "198.51.100.7"
PASSWORD, ACCESS_KEY = "the-redis-password", "the-secret-access-key"
TOKEN = "<~^~{~}~^~>"
"""HTTP/2 compresses a header unless that makes the header longer, as with these characters."""
VALUES = {"Redis": "value-of-redis", "DynamoDB": "value-of-dynamodb", "gRPC": "value-of-grpc"}
VARIABLES = {
    "elastickv_redis_password": PASSWORD,
    "elastickv_dynamo_credentials": {"app": ACCESS_KEY},
    "elastickv_grpc_tokens": {TOKEN: "write"},
    "elastickv_tls": True,
    "elastickv_extra_flags": {"tlsAuthClients": "yes"},
    "elastickv_firewall_enabled": True,
}
WORKS, REFUSED, DROPPED = "reads and writes", "is refused", "cannot connect"
CONNECT_SECONDS = 1
"""The kernel completes a connection even while the node is busy."""


def rows():
    """Return each row with the variables that it and the rows above it name."""
    section = text("docs/security.md").partition("## What each setting protects")[2].partition("\n## ")[0]
    header, _, *lines = (line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("|"))
    assert header[1:] == [*VALUES, "an eavesdropper"]
    variables = {}
    for setting, *cells in lines:
        variables = variables | {name: VARIABLES[name] for name in re.findall(r"elastickv_\w+", setting)}
        stranger = INTERNET if "public address" in setting else NEIGHBOR
        yield pytest.param(variables, stranger, cells, id=re.sub(r"\W+", "-", setting)[:40])
    assert variables == VARIABLES


@dataclass
class Client:
    machine: Namespace
    address: str
    authority: Path | None
    certificate: tuple[Path, Path] | None = None
    has_secrets: bool = False

    def tries(self):
        """Return the cells for the three APIs."""
        self.machine.ip(f"route replace {NODE} dev eth0 src {self.address}")
        return [self.machine.call(self._redis), self.machine.call(self._dynamodb), self._grpc()]

    def _connects(self, port):
        try:
            socket.create_connection((NODE, port), CONNECT_SECONDS).close()
        except TimeoutError:
            return False
        return True

    def _ends_tls(self, port):
        """Whether the node refuses the client's certificate, after which grpcurl would try again for ten seconds."""
        context = ssl.create_default_context(cafile=self.authority)
        if self.certificate:
            context.load_cert_chain(*self.certificate)
        with context.wrap_socket(socket.create_connection((NODE, port), 60), server_hostname=NODE) as connection:
            with suppress(ssl.SSLError, ConnectionError):
                connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
                return not connection.recv(1)
            return True

    def _redis(self):
        if not self._connects(6379):
            return DROPPED
        options = {"password": PASSWORD if self.has_secrets else None, "retry": Retry(NoBackoff(), 0)}
        if self.authority:
            options |= {"ssl": True, "ssl_ca_certs": self.authority}
            options |= dict(zip(("ssl_certfile", "ssl_keyfile"), self.certificate or (), strict=False))
        with redis.Redis(NODE, socket_timeout=60, **options) as client:
            return _cell(
                redis.RedisError, lambda: client.get("key"), lambda: client.set("key", VALUES["Redis"]), client.info
            )

    def _dynamodb(self):
        if not self._connects(8000):
            return DROPPED
        config = Config(retries={"max_attempts": 0}, client_cert=self.certificate and tuple(map(str, self.certificate)))
        url = f"{'https' if self.authority else 'http'}://{NODE}:8000"
        key = {"aws_access_key_id": "app", "aws_secret_access_key": ACCESS_KEY if self.has_secrets else "a guess"}
        with closing(
            boto3.client("dynamodb", "us-east-1", endpoint_url=url, verify=self.authority, config=config, **key)
        ) as client:
            table = {"TableName": f"of-{self.address}"}
            return _cell(
                (BotoCoreError, ClientError),
                client.list_tables,
                lambda: client.create_table(
                    **table,
                    KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                    AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                    BillingMode="PAY_PER_REQUEST",
                ),
                lambda: client.put_item(**table, Item={"id": {"S": VALUES["DynamoDB"]}}),
            )

    def _grpc(self):
        if not self.machine.call(lambda: self._connects(50051)):
            return DROPPED
        if self.authority and self.machine.call(lambda: self._ends_tls(50051)):
            return REFUSED
        options = ["-cacert", self.authority] if self.authority else ["-plaintext"]
        options += ["-cert", self.certificate[0], "-key", self.certificate[1]] if self.certificate else []
        options += ["-H", f"authorization: Bearer {TOKEN}"] if self.has_secrets else []
        options += ["-import-path", PROJECT / "proto", *(f"-proto={one.name}" for one in PROJECT.glob("proto/*.proto"))]

        def call(method, **request):
            command = [*self.machine.launcher, program("grpcurl"), *options, "-d", json.dumps(request)]
            subprocess.run([*command, f"{NODE}:50051", method], capture_output=True, check=True, timeout=60)

        value = b64encode(VALUES["gRPC"].encode()).decode()
        refusal = subprocess.CalledProcessError
        data = _cell(
            refusal, lambda: call("RawKV/RawGet", key="a2V5"), lambda: call("RawKV/RawPut", key="a2V5", value=value)
        )
        others = {"reads the status": "RaftAdmin/GetConfiguration", "gets timestamps": "Distribution/GetTimestamp"}
        allowed = [cell for cell, method in others.items() if _cell(refusal, partial(call, method)) == WORKS]
        return ", ".join(allowed) if data == REFUSED and allowed else data


def _cell(refusal, *requests):
    accepted = []
    for request in requests:
        with suppress(refusal):
            request()
            accepted.append(request)
    return WORKS if len(accepted) == len(requests) else f"{len(accepted)} requests succeed" if accepted else REFUSED


def firewall(node):
    environment = jinja2.Environment(trim_blocks=True, undefined=jinja2.StrictUndefined)
    environment.filters |= {
        "elastickv.cluster._elastickv_names": list,
        "regex_replace": lambda value, pattern, replacement: re.sub(pattern, replacement, value),
        "selectattr": lambda items, name, _in, values: [item for item in items if item[name] in values],
        "extract": lambda name, mapping: mapping[name],
    }
    return environment.from_string(text("roles/elastickv_firewall/templates/firewall.nft.j2")).render(
        hostvars={"n1": {}},
        _elastickv_nodes=[node],
        _elastickv_on_machine=["n1"],
        _elastickv_firewall_table="elastickv",
        _elastickv_firewall_members=[NODE],
        _elastickv_firewall_endpoints=[],
        elastickv_firewall_admin_networks=[APPLICATION],
        elastickv_firewall_client_networks=[],
        elastickv_firewall_monitoring_networks=[],
    )


@contextmanager
def running_node(machine, variables, directory):
    host = {"ansible_host": NODE, "elastickv_config_path": str(directory), "elastickv_data_path": f"{directory}/data"}
    (node,) = nodes = filters("elastickv_topology").topology(["n1"], {"n1": host})
    flags = filters("elastickv_flags")
    (directory / "secrets").mkdir()
    for path, content in flags.secrets(variables, f"{directory}/secrets")["files"].items():
        Path(path).write_text(content)
    if "elastickv_firewall_enabled" in variables:
        machine.nft(firewall(node))
    words = flags.command(variables, node, nodes, "require" if "elastickv_tls" in variables else "off", True, True)
    log = directory / "log"
    command = [*machine.launcher, sys.executable, "-m", "elastickv", *words, "--requestTimeout=30s"]
    with log.open("wb") as output, subprocess.Popen(command, cwd=PROJECT, stdout=output, stderr=output) as process:
        try:
            wait_until(lambda: process.poll() is not None or "node started" in log.read_text(), "the node has started")
            assert process.poll() is None, log.read_text()
            yield
        finally:
            process.kill()


@contextmanager
def eavesdropping(machine):
    """Yield a function that returns all packets so far."""

    def packets():
        with suppress(BlockingIOError):
            while True:
                yield tap.recv(1 << 17)

    with machine.call(lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))) as tap:
        tap.setsockopt(socket.SOL_SOCKET, 33, 1 << 24)  # SO_RCVBUFFORCE
        tap.setblocking(False)
        yield lambda: b"".join(packets())


def seen_in(packets):
    assert len(packets) > 1000
    assert ACCESS_KEY.encode() not in packets
    data = sum(value.encode() in packets for value in VALUES.values())
    secrets = sum(secret.encode() in packets for secret in (PASSWORD, TOKEN))
    cells = {(0, 0): "sees nothing", (3, 0): "sees all data", (3, 2): "sees all data, the passwords and the tokens"}
    return cells.get((data, secrets), f"sees {data} values and {secrets} secrets")


@pytest.mark.parametrize(("variables", "stranger", "cells"), list(rows()))
def test_a_row_of_the_table_is_true(tmp_path, variables, stranger, cells):
    authority = Authority(tmp_path / "tls")
    for issued, name in zip(authority.node("n1", NODE), ("node.crt", "node.key"), strict=True):
        issued.rename(issued.with_name(name))
    trusted = authority.certificate if "elastickv_tls" in variables else None
    with closing(Namespace()) as machine, closing(Namespace()) as outside:
        machine.ip(f"link add eth0 type veth peer name eth0 netns {outside.path}", f"address add {NODE} dev eth0")
        outside.ip(
            *(f"address add {address} dev eth0" for address in (APPLICATION, NEIGHBOR, INTERNET)), "link set eth0 up"
        )
        machine.ip("link set eth0 up", "route add default dev eth0")
        certificate = authority.issue("application", "application") if trusted else None
        application = Client(
            outside, APPLICATION, trusted, certificate, has_secrets="elastickv_redis_password" in variables
        )
        with running_node(machine, variables, tmp_path):
            with eavesdropping(outside) as packets:
                assert application.tries() == [WORKS] * 3
                seen = seen_in(packets())
            assert [*Client(outside, stranger, trusted).tries(), seen] == cells
