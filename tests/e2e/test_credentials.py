"""Passwords and access keys are changed while clients are connected: SIGHUP makes a node read their files again."""

import json
import signal
from collections.abc import Callable
from pathlib import Path

import pytest
import redis
from botocore.exceptions import ClientError

from elastickv.admin.client import AdminClient
from elastickv.pb import raftadmin_pb2 as pb
from tests.e2e.conftest import ClusterFactory
from tests.e2e.dynamodb import client
from tests.kit.clusters.local_cluster import Node

KEYS = {"AKIAOLD": "old-secret", "AKIANEW": "new-secret"}


def reload(*nodes: Node) -> None:
    for node in nodes:
        assert node.process is not None
        node.process.send_signal(signal.SIGHUP)


def passwords(node: Node) -> set[str]:
    """Return which of the passwords this node accepts."""
    accepted = set()
    for password in ("old", "new"):
        with node.redis(password=password, retry=None) as tried:
            try:
                tried.set(f"{node.id} {password}", 1)
                accepted.add(password)
            except redis.AuthenticationError:
                pass
    return accepted


def keys(node: Node) -> set[str]:
    """Return which of the access keys this node accepts."""
    accepted = set()
    for key, secret in KEYS.items():
        try:
            client(node, aws_access_key_id=key, aws_secret_access_key=secret).list_tables()
            accepted.add(key)
        except ClientError as error:
            if error.response["Error"]["Code"] != "UnrecognizedClientException":
                raise
    return accepted


def test_credentials_are_changed_without_a_restart(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    password_file, key_file = tmp_path / "passwords", tmp_path / "keys"
    password_file.write_text("old\n")
    key_file.write_text("AKIAOLD old-secret\n")
    flags = ["--redisRequirePassFile", str(password_file), "--dynamoCredentialsFile", str(key_file)]
    cluster = make_cluster(3, extra_flags=flags)
    first, *others = cluster.nodes

    def wait_for(what: set[str], found: Callable[[Node], set[str]]) -> None:
        cluster.wait_until(lambda: [found(node) for node in cluster.nodes] == [what] * 3, f"all nodes accept {what}")

    wait_for({"old"}, passwords)
    with first.redis(password="old") as connected:
        connection = connected.client_id()

        password_file.write_text("new\nold\n")
        key_file.write_text("AKIANEW new-secret\nAKIAOLD old-secret\n")
        reload(first)
        wait_for({"old", "new"}, passwords)
        assert connected.config_get("requirepass") == {"requirepass": "new"}
        reload(*others)
        wait_for({"AKIAOLD", "AKIANEW"}, keys)

        password_file.write_text("\nnew\n")
        key_file.write_text("AKIANEW new-secret\n")
        reload(first)
        cluster.wait_until(lambda: "its first line is empty" in first.log_text(), "the error is in the log")
        assert keys(first) == {"AKIAOLD", "AKIANEW"}
        assert passwords(first) == {"old", "new"}

        password_file.write_text("new\n")
        reload(*cluster.nodes)
        wait_for({"new"}, passwords)
        wait_for({"AKIANEW"}, keys)
        assert connected.client_id() == connection, "the connection was not closed"
    for node in cluster.nodes:
        cluster.wait_until(lambda node=node: "dynamodb_keys_removed" in node.log_text(), "the change is in the log")
        log = node.log_text()
        assert "old-secret" not in log
        assert "new-secret" not in log
        assert "Traceback" not in log


def test_the_audit_log_shows_who_has_changed_what(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    file = tmp_path / "audit.log"
    cluster = make_cluster(1, extra_flags=["--auditLogFile", str(file), "--logLevel=error"])
    (node,) = cluster.nodes
    with node.redis() as connection:
        connection.execute_command("ACL", "SETUSER", "shop", "on", ">planted-password", "~shop:*", "+@read")
        connection.config_set("requirepass", "planted-password")
    with (
        node.redis(username="shop", password="planted-password") as shop,
        pytest.raises(redis.exceptions.NoPermissionError),
    ):
        shop.acl_deluser("shop")
    with node.redis(password="planted-password") as connection:
        connection.acl_deluser("shop")
    with AdminClient(node.address, 10, node.secret) as client:
        client.change(pb.AddNonvoterRequest(id="n2", address="127.0.0.1:1"))
    lines = [json.loads(line) for line in file.read_text().splitlines()]
    assert [(line["message"], line.get("user")) for line in lines] == [
        ("ACL SETUSER", "default"), ("CONFIG SET", "default"), ("ACL DELUSER", "default"), ("AddNonvoter", None),
    ]  # fmt: skip
    assert lines[0]["details"] == {"name": "shop", "rules": ["on", "~shop:*", "+@read"], "passwords": 1}
    assert lines[-1]["details"] == {"id": "n2", "address": "127.0.0.1:1"}
    assert all(line["client"].startswith("127.") for line in lines)
    assert "planted-password" not in file.read_text()
