"""What site.yml says before it replaces a node of a release before 0.8.0."""

import logging
import socket
import struct

import pytest

from elastickv.observability.logs import JsonFormatter, TextFormatter
from tests.ansible.inventories import inventory, nodes_of
from tests.ansible.plugins import filters

upgrade = filters("elastickv_upgrade")

PASSWORD = {"elastickv_redis_password": "p"}
NOTHING = {"problems": [], "notices": []}
NODE = nodes_of()[0]


def seen(release="0.7.0", mode="0750", **more):
    labels = {"org.opencontainers.image.version": release}
    return {
        "container": {"image": "old", "arguments": [], "settings": {"labels": labels}},
        "image": {},
        "data": {"state": "member"},
        "paths": {"elastickv_data_path": {"permissions": f"10001 10001 {mode}"}},
    } | more


def table(*connections, state="01"):
    """Return the text of /proc/net/tcp or tcp6 for triples of a local address, a local port and a client."""

    def digits(address):
        packed = socket.inet_pton(socket.AF_INET6 if ":" in address else socket.AF_INET, address)
        return "".join(f"{word:08X}" for (word,) in struct.iter_unpack("<I", packed))

    lines = [f" 0: {digits(own)}:{port:04X} {digits(other)}:9C40 {state} 0" for own, port, other in connections]
    return "\n".join(["  sl  local_address rem_address   st", *lines])


def machine(host="n1", **files):
    return {"item": host, "files": {"tcp": table(), "tcp6": None, "passwd": "", "group": ""} | files}


def where(variables):
    hostvars = inventory(3, n2={"ansible_host": "203.0.113.2"}, n1=variables)
    hostvars |= {"e1": {"elastickv_endpoint_listen_address": "::"}, "app": {}}
    return {"elastickv": ["n1", "n2", "n3"], "elastickv_endpoint": ["e1", "app"]}, hostvars


def found(*examined, variables=None, logs=(), **facts):
    groups, hostvars = where(variables or {})
    return upgrade.findings(hostvars["n1"], NODE, groups, hostvars, {"n1": seen(**facts)}, examined, logs)


@pytest.mark.parametrize(
    ("host", "image", "expected"),
    [
        (seen(), "r.example/kv:0.8.0", True),
        (seen(image={"id": "new", "release": "0.8.0"}), "localhost/elastickv:0.8.0", True),
        (seen(image={"id": "old", "release": "0.7.0"}), "r.example/kv:latest", True),
        (seen(image={"id": "old", "release": "0.7.0"}), "r.example/kv@sha256:00", False),
        (seen("0.6.0"), "r.example/kv:0.7.0", False),
        (seen("0.8.0"), "r.example/kv:0.10.0", False),
        (seen(container={}), "r.example/kv:0.8.0", False),
        ({"reachable": False}, "r.example/kv:0.8.0", False),
    ],
)
def test_only_an_upgrade_from_an_earlier_release_is_examined(host, image, expected):
    assert upgrade.gets_protected_mode({"elastickv_image": image}, host) is expected


@pytest.mark.parametrize(("port", "api"), [(6379, "Redis"), (8000, "DynamoDB"), (50051, "gRPC")])
def test_a_connected_public_client_stops_the_upgrade(port, api):
    connected = machine(tcp=table(("10.0.0.11", port, "192.0.2.7")))
    (problem,) = found(connected)["problems"]
    assert problem.startswith(f"n1: {api} has no credentials, so 0.8.0 would refuse the clients")
    assert "(192.0.2.7)" in problem
    assert found(connected, variables={"elastickv_protected_mode": False}) == NOTHING


def test_connections_that_are_not_concerned():
    private, member, this_machine = "100.64.0.1", "203.0.113.2", "198.51.100.1"
    served = [("10.0.0.11", 6379, client) for client in (private, member, this_machine)]
    elsewhere = [(this_machine, 6379, "192.0.2.7"), ("10.0.0.11", 22, "192.0.2.7")]
    assert found(machine(tcp=table(*served, *elsewhere))) == NOTHING
    stranger = ("10.0.0.11", 6379, "192.0.2.7")
    assert found(machine(tcp=table(stranger, state="06"))) == NOTHING
    assert found(machine(tcp=table(stranger)), variables=PASSWORD) == NOTHING
    assert found(machine(tcp=table(stranger)), needs_credentials={"redis": True}) == NOTHING


def test_a_client_that_may_have_a_certificate_is_only_a_notice():
    variables = {"elastickv_tls": True, "elastickv_extra_flags": {"tlsAuthClients": "optional"}}
    result = found(machine(tcp=table(("10.0.0.11", 6379, "192.0.2.7"))), variables=variables)
    assert result["problems"] == []
    assert "unless they have certificates" in result["notices"][0]


def test_the_clients_of_an_endpoint_count():
    groups, hostvars = where({})
    facts = {"n1": seen("0.8.0"), "n2": seen(), "n3": seen()}
    assert [upgrade.machines({}, host, groups, hostvars, facts) for host in ("n2", "n3")] == [["n2", "e1"], ["n3"]]
    clients = table(("::ffff:10.0.0.21", 6380, "::ffff:192.0.2.7"), ("fd00::21", 6379, "2001:db8::7"))
    (problem,) = found(machine("e1", tcp6=clients))["problems"]
    assert problem.startswith("e1: Redis")
    assert "(192.0.2.7, 2001:db8::7)" in problem
    assert "e1: its connections cannot be read" in found({"item": "e1", "reachable": False})["notices"][0]


@pytest.mark.parametrize("formatter", [JsonFormatter("n1"), TextFormatter("n1")])
def test_callers_that_rely_on_the_machine_of_a_member(formatter):
    def log(role):
        fields = {"name": "elastickv.audit", "levelname": "INFO", "msg": "AddLearner"}
        record = logging.makeLogRecord(fields | {"client": "10.0.0.12:4711", "role": role, "details": {}})
        return [{"rc": 0, "stdout": "", "stderr": formatter.format(record)}]

    assert "(AddLearner from 10.0.0.12)" in found(logs=log("member"))["notices"][0]
    assert found(logs=log("cluster secret")) == NOTHING
    assert "its audit log cannot be read" in found(logs=[{"rc": 1}])["notices"][0]


def test_the_log_is_read_only_in_a_cluster_with_credentials():
    assert upgrade.log_commands({}, NODE, {"n1": seen()}) == []
    assert upgrade.log_commands({}, NODE, {"n1": seen(needs_credentials={"dynamo": True})})[0][1] == "logs"
    assert upgrade.log_commands({"elastickv_metrics_token": "t"}, NODE, {"n1": seen()})
    in_file = PASSWORD | {"elastickv_extra_flags": {"auditLogFile": "/var/lib/elastickv/audit"}}
    assert upgrade.log_commands(in_file, NODE, {"n1": seen()})[0][-1] == "/var/lib/elastickv/audit"


def test_the_metrics_token_in_the_console():
    token = {"elastickv_metrics_token": "t"}
    assert "only the page Cluster" in found(variables=token)["notices"][0]
    assert found(variables=token | PASSWORD) == NOTHING
    assert found(variables=token | {"elastickv_extra_flags": {"console": False}}) == NOTHING


def test_other_users_who_can_read_the_data():
    users = machine(passwd="kv:x:10001:10001::/:\nann:x:1000:10001::/:\n", group="kv:x:10001:bob,kv\nx:x:5:eve\n")
    assert found(users)["notices"][0].startswith("n1: ann, bob can read the files in /var/lib/elastickv now")
    assert found(machine(), mode="0755")["notices"][0].startswith("n1: all users can read")
    assert found(users, mode="0700") == NOTHING
