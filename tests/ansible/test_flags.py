"""Tests the way from the variables of a host to the command of its node."""

import math

import pytest

from elastickv.config import FLAGS, load, read_command_line
from elastickv.config.quantities import parse_duration
from tests.ansible.inventories import inventory, nodes_of
from tests.ansible.plugins import filters

topology, flags = filters("elastickv_topology"), filters("elastickv_flags")


def test_the_flags_of_the_guide_to_the_letter() -> None:
    hosts = inventory(3)
    n1, n2, _ = topology.topology(list(hosts), hosts)
    settings = {"data_dir": "/var/lib/elastickv", "redis_map": "R", "members": "M", "bootstrap": True}
    assert " ".join(flags.flags(n1, settings)) == (
        "/app --address 10.0.0.11:50051 --redisAddress 10.0.0.11:6379 --dynamoAddress 10.0.0.11:8000 --raftId n1 "
        "--raftDataDir /var/lib/elastickv --raftRedisMap R --raftBootstrapMembers M --raftBootstrap"
    )
    assert flags.flags(n2, settings | {"bootstrap": False})[-2:] == ["--raftRedisMap", "R"]
    assert flags.flags(n2, {"data_dir": "/d", "redis_map": ""})[-2:] == ["--raftDataDir", "/d"]


def test_optional_flags() -> None:
    hosts = inventory(3)
    node = topology.topology(list(hosts), hosts)[0]
    settings = {
        "data_dir": "/d", "redis_map": "R", "dynamo_map": "D", "metrics_address": "a:1", "password_file": "/p",
        "credentials_file": "/c", "token_file": "/t", "extra": {"logLevel": "debug", "keep": True},
    }  # fmt: skip
    assert flags.flags(node, settings)[13:] == [
        "--raftDynamoMap", "D", "--metricsAddress", "a:1", "--redisRequirePassFile", "/p",
        "--dynamoCredentialsFile", "/c", "--metricsTokenFile", "/t", "--keep=true", "--logLevel=debug",
    ]  # fmt: skip


def test_the_programs_own_reader_understands_the_flags() -> None:
    """The flags of the playbooks must be the same as those of the program."""
    hosts = inventory(5)
    nodes = topology.topology(list(hosts), hosts)
    settings = {
        "data_dir": "/var/lib/elastickv", "bootstrap": True, "redis_map": topology.raft_map(nodes, "redis"),
        "dynamo_map": topology.raft_map(nodes, "dynamo"), "members": topology.member_list(nodes),
        "metrics_address": "127.0.0.1:9090", "extra": {"logLevel": "debug"},
    }  # fmt: skip
    line = read_command_line(flags.flags(nodes[0], settings)[1:], FLAGS.values())
    assert load(line.texts, {}).raft.id == "n1"


@pytest.mark.parametrize(
    ("networks", "tls", "told"),
    [(["10.0.1.0/24"], "off", True), (["10.0.1.0/24"], "prefer", False), ([], "off", False)],
)
def test_nodes_without_tls_are_told_about_client_networks(networks: list[str], tls: str, told: bool) -> None:
    (node,) = topology.topology(["n1"], inventory(1))
    command = flags.flags(node, {"data_dir": "/d", "tls": tls, "client_networks": networks})
    assert ("--remoteClients=true" in command) is told


NODES = nodes_of()
REDIS_MAP = ",".join(f"10.0.0.{i}:50051=10.0.0.{i}:6379" for i in (11, 12, 13))
VALUES = {
    "elastickv_raft_redis_map": ("auto", REDIS_MAP),
    "elastickv_raft_dynamo_map": ("a:1=b:2", "a:1=b:2"),
    "elastickv_metrics_address": ("127.0.0.1:9100", "127.0.0.1:9100"),
    "elastickv_redis_password": ("planted", "{}/secrets/redis-password"),
    "elastickv_dynamo_credentials": ({"shop": "planted"}, "{}/secrets/dynamo-credentials"),
    "elastickv_grpc_tokens": ({"planted": "read"}, "{}/secrets/grpc-tokens"),
    "elastickv_metrics_token": ("planted", "{}/secrets/metrics-token"),
    "elastickv_drain_seconds": ("7", "7s"),
    "elastickv_zone": (0, "0"),
    "elastickv_leader_zones": ("a, b", "a,b"),
}
"""A value of each variable, and the value of its flag."""


def given(variables, tls="off", process=False):
    """Return the flags as the node reads them."""
    words = flags.command(variables, NODES[0], NODES, tls, process=process)
    return dict(read_command_line(words, FLAGS.values()).texts)


@pytest.mark.parametrize(("process", "root"), [(False, "/run"), (True, "/etc/elastickv")])
@pytest.mark.parametrize("setting", flags.SETTINGS, ids=lambda setting: setting.variable)
def test_each_setting_reaches_containers_and_processes(setting, process, root):
    value, expected = VALUES[setting.variable]
    variables, expected = {setting.variable: value}, expected.format(root)
    assert setting.flag not in given({}, process=process)
    assert given(variables, process=process) == given({}, process=process) | {setting.flag: expected}
    assert list(flags.secrets(variables, f"{root}/secrets")["files"]) == ([expected] if setting.file else [])
    assert setting.variable in filters("elastickv_variables").specs_of()


def test_a_process_has_the_paths_of_its_host():
    node = nodes_of(1, n1={"elastickv_data_path": "/srv/data", "elastickv_config_path": "/srv/config"})[0]
    words = flags.command({}, node, [node], "require", process=True)
    assert {"/srv/data", "--tls=require", "--tlsKeyFile=/srv/config/tls/node.key"} <= set(words)
    assert {"/var/lib/elastickv", "--tlsKeyFile=/run/tls/node.key"} <= set(flags.command({}, node, [node], "require"))


def test_the_flags_that_the_roles_set_exist():
    assert set(flags.SET_BY_ROLE) <= set(FLAGS)


def test_extra_flags_as_people_write_them():
    extra = {"--logLevel": "debug", "raftLeaseReads": False, "maxClients": 7, "list": ["a", "b"]}
    words = flags.command({"elastickv_extra_flags": extra}, NODES[0], NODES, "off")
    assert words[-4:] == ["--list=a,b", "--logLevel=debug", "--maxClients=7", "--raftLeaseReads=false"]


@pytest.mark.parametrize(("networks", "told"), [("10.0.1.0/24,10.0.2.0/24", True), ("[]", False), ("", False)])
def test_client_networks_may_be_text(networks, told):
    assert ("remoteClients" in given({"elastickv_firewall_client_networks": networks})) is told


@pytest.mark.parametrize("duration", ["0", "90s", "1m30s", "2 min", "1.5h", "500 milliseconds", "2500ms", "1d", "90 S"])
def test_a_stopping_node_has_time_to_drain(duration):
    variables = {"elastickv_node_environment": {"ELASTICKV_DRAIN_TIME": duration}, "elastickv_drain_seconds": "0"}
    assert flags.stop_seconds(variables, 60) == 60 + math.ceil(parse_duration(duration))


def test_the_variable_for_draining_has_priority_over_the_environment():
    both = {"elastickv_node_environment": {"ELASTICKV_DRAIN_TIME": "90s"}, "elastickv_drain_seconds": 5}
    assert (given(both)["drainTime"], flags.stop_seconds(both, 60), flags.stop_seconds({}, 60)) == ("5s", 65, 60)


@pytest.mark.parametrize(("text", "size"), [("", 0), (None, 0), (512, 512), ("2GB", 2 << 30), ("1.5 MiB", 3 << 19)])
def test_sizes(text, size):
    assert flags.size_in_bytes(text) == size
