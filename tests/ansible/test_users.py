"""The modules for users and credentials, on a real node."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterator
from typing import Any

import pytest
import redis
from ansible.module_utils.testing import patch_module_args
from hypothesis import given
from hypothesis import strategies as st

from elastickv.redis_api.acl.categories import CATEGORIES, all_commands
from elastickv.redis_api.acl.rules import User
from elastickv.redis_api.commands import COMMANDS
from tests.ansible.plugins import filters, module
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network

USER = module("elastickv_user")
PATTERNS = st.lists(st.sampled_from(["a", "b*", "*", "%r~a", "%W~a", "%RW~b*", "%R~*", "~c", "%W~*"]), max_size=5)
RULES = st.lists(
    st.tuples(
        st.sampled_from("+-"),
        st.sampled_from(
            [*(f"@{name}" for name in CATEGORIES), *(one.name for one in all_commands(COMMANDS)), "@all", "GET"]
        ),
    ).map("".join)
    | st.sampled_from(["allcommands", "nocommands", "+select|1", "+ACL|whoami"]),
    max_size=6,
)


@given(PATTERNS, RULES)
def test_the_module_knows_how_the_server_shows_rules(patterns: list[str], commands: list[str]) -> None:
    """Otherwise the module would report a change each time."""
    keys, rules = USER.key_rules(patterns), USER.command_rules(commands)
    root = User(b"x").changed([word.encode() for word in [*keys, "-@all", *commands]]).root
    assert USER.key_rules(root.describe_keys().decode().split()) == keys
    assert root.describe_commands().decode().split() == rules
    applied = User(b"x").changed([word.encode() for word in rules]).root
    assert applied.describe_commands() == root.describe_commands()


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    directory = tmp_path_factory.mktemp("cluster")
    (directory / "keys").write_text("AKIA old-secret\n")
    flags = ["--redisRequirePass=admin-secret", "--dynamoCredentialsFile", str(directory / "keys")]
    with LocalCluster(directory, base=fresh_network() + "1", extra_flags=flags, nodes=1) as cluster:
        cluster.wait_until_ready()
        yield cluster.nodes[0]


Run = Callable[..., dict[str, Any]]


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Run:
    """Execute a module and return its result."""

    def execute(name: str, options: dict[str, Any], *, check: bool = False) -> dict[str, Any]:
        with patch_module_args(options | {"_ansible_check_mode": check}), pytest.raises(SystemExit):
            module(name).main()
        output = capsys.readouterr().out
        assert "-secret" not in output
        result: dict[str, Any] = json.loads(output)
        return result

    return execute


def test_a_user_is_created_changed_and_removed(node: Node, run: Run) -> None:
    login = {"login_host": node.ip, "login_password": "admin-secret", "name": "shop"}

    def user(options: dict[str, Any], *, check: bool = False) -> dict[str, Any]:
        return run("elastickv_user", login | options, check=check)

    def logs_in(password: str) -> bool:
        with node.redis(username="shop", password=password, retry=None) as client:
            try:
                return bool(client.ping())
            except redis.AuthenticationError:
                return False

    rules = {"keys": ["shop:*", "%R~prices:*"], "channels": ["shop:*"], "commands": ["+@all", "-@dangerous"]}
    created = rules | {"passwords": ["first-secret"]}
    expected = user(created, check=True)
    assert expected["changed"]
    assert not logs_in("first-secret")
    done = user(created)
    assert done["changed"]
    assert done["user"] == expected["user"]
    assert done["diff"]["before"] == {}
    assert logs_in("first-secret")
    assert not user(created)["changed"]

    both = {"passwords": ["second-secret", "first-secret"]}
    assert user(both)["diff"]["after"]["passwords"] == "2 (1 new)"
    assert logs_in("first-secret")
    assert logs_in("second-secret")
    assert not user(both)["changed"]
    assert not user({"passwords": ["third-secret"], "update_password": "on_create"})["changed"]
    assert user({"passwords": ["second-secret"], "enabled": False})["diff"]["before"]["passwords"] == "2 (1 removed)"
    assert not logs_in("second-secret")
    assert user({"enabled": True})["user"] == done["user"]
    assert not logs_in("first-secret")

    assert user({"state": "absent"}, check=True)["changed"]
    assert user({"state": "absent"})["changed"]
    assert not user({"state": "absent"})["changed"]
    assert "Unknown command" in user({"commands": ["+nosuch"]})["msg"]


def test_an_access_key_is_created_changed_and_deleted(node: Node, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ELASTICKV_RAFT_DATA_DIR", str(node.data_dir))  # as in the container of a node
    place = {"program": [sys.executable, "-m", "elastickv"], "nodes": {node.id: node.address}, "id": "shop"}

    def access_key(options: dict[str, Any], *, check: bool = False) -> dict[str, Any]:
        return run("elastickv_access_key", place | options, check=check)

    created = {"secret": "first-secret", "permission": "write", "tables": ["shop-*", "prices"]}
    expected = access_key(created, check=True)
    done = access_key(created)
    assert expected["changed"]
    assert done["changed"]
    shown = {"id": "shop", "permission": "write", "tables": ["prices", "shop-*"], "enabled": True}
    assert done["after"] == expected["after"] == shown
    assert done["diff"] == {"before": {}, "after": shown}
    assert not access_key(created)["changed"]
    valid = {"host": node.ip, "access_keys": {"shop": "first-secret"}, "passwords": ["admin-secret"]}
    assert run("elastickv_access", valid)["checks"] == 2
    assert not access_key({"enabled": False})["after"]["enabled"]
    assert "the access key shop of access_keys is not valid" in run("elastickv_access", valid)["msg"]
    assert access_key({"state": "absent"})["diff"]["after"] == {}
    assert not access_key({"state": "absent"})["changed"]
    assert len(access_key({})["secret"]) == 40
    assert "invalid the table" in access_key({"tables": ["a/b"]})["msg"]


def test_passwords_and_access_keys_are_tried(node: Node, run: Run) -> None:
    valid = {"passwords": ["admin-secret"], "access_keys": {"AKIA": "old-secret"}}
    former = {"former_passwords": ["other-secret"], "former_access_keys": {"AKIB": "old-secret", "AKIA": "new-secret"}}
    assert run("elastickv_access", {"host": node.ip, **valid, **former})["checks"] == 5
    turned = {f"former_{name}": secrets for name, secrets in valid.items()} | {
        name.removeprefix("former_"): secrets for name, secrets in former.items()
    }
    message = run("elastickv_access", {"host": node.ip, **turned})["msg"]
    for text in (
        "number 1 of passwords is not valid",
        "number 1 of former_passwords is still valid",
        "the access key AKIB of access_keys is not valid",
        "the access key AKIA of access_keys is not valid",
        "the access key AKIA of former_access_keys is still valid",
    ):
        assert text in message


def test_the_next_step_depends_on_what_is_valid() -> None:
    steps = filters("elastickv_report").valid_credentials
    assert steps(["a"], True, 0, []) == ["Valid are the current Redis password, the access key a, and no others"]
    both = steps(["b", "a"], True, 2, ["n5"])
    assert both[0].startswith("Valid are the current Redis password, 2 previous Redis passwords, the access key a, the")
    assert "remove elastickv_redis_previous_passwords" in both[1]
    assert "elastickv_dynamo_credentials" in both[2]
    assert both[3].startswith("Not changed: n5.")
