"""What the endpoints get from the inventory, and what is refused. tests/e2e/test_endpoint.py runs HAProxy."""

import socket
import subprocess

import pytest

from tests.ansible import role_docs
from tests.ansible.plugins import PROJECT, filters, module, module_utils
from tests.kit.tools import program

endpoints = filters("elastickv_endpoint")
checks = filters("elastickv_endpoint_problems")
haproxy = module_utils("elastickv_haproxy")

SHARED = {"elastickv_endpoint_virtual_ip": "10.0.0.10"}


def inventory(nodes=None, own=None, **hosts):
    """Return the groups and variables of n1 to n3, e1 and e2. `nodes` is for all nodes, and `own` for e1 and e2."""
    hostvars = {f"n{n}": {"ansible_host": f"10.0.0.1{n}", **(nodes or {})} for n in (1, 2, 3)}
    hostvars |= {f"e{n}": {"ansible_host": f"10.0.0.2{n}", **(own or {})} for n in (1, 2)}
    groups = {"elastickv": ["n1", "n2", "n3"], "elastickv_endpoint": ["e1", "e2"]}
    return groups, {host: variables | hosts.get(host, {}) for host, variables in hostvars.items()}


def ids(endpoint, key="id"):
    return [node["id"] for node in endpoint["nodes"] if node[key]]


def test_the_filter_has_the_defaults_of_the_role():
    defaults = role_docs.load(PROJECT / "roles/elastickv_endpoint/defaults/main.yml")
    public = {name.removeprefix("elastickv_endpoint_"): value for name, value in defaults.items() if name[0] != "_"}
    del public["service"]  # it follows from the name of the cluster: test_cluster_name.py
    assert public == endpoints.DEFAULTS


def test_an_inventory_without_the_group_is_not_concerned():
    groups, hostvars = inventory()
    del groups["elastickv_endpoint"]
    for function in (endpoints.machine_addresses, endpoints.certificate_names, checks.problems, checks.warnings):
        assert function(groups, hostvars) == []


@pytest.mark.parametrize("written", ["10.0.0.10", "10.0.0.10/24", " 10.0.0.10 "])
def test_machines_with_the_same_virtual_ip_are_peers(written):
    where = inventory(own=SHARED, e2={"elastickv_endpoint_virtual_ip": written})
    first, second = (endpoints.endpoint(host, *where) for host in ("e1", "e2"))
    assert (first["peers"], second["peers"]) == (["10.0.0.22"], ["10.0.0.21"])
    assert first["listen"] == second["listen"] == "10.0.0.10"
    assert first["router_id"] == second["router_id"] == 10
    assert first["priority"] != second["priority"]
    assert checks.problems(*where) == []


@pytest.mark.parametrize(
    ("zone", "preferred"), [("b", ["n2"]), ("standby", ["n3"]), ("", ["n1", "n2"]), ("x", ["n1", "n2"])]
)
def test_the_own_zone_is_preferred_and_otherwise_the_voters(zone, preferred):
    where = inventory(
        own={"elastickv_zone": zone},
        n1={"elastickv_zone": "a"},
        n2={"elastickv_zone": "b"},
        n3={"elastickv_zone": "standby", "elastickv_learner": "yes"},
    )
    assert ids(endpoints.endpoint("e1", *where), "preferred") == preferred


def test_hosts_that_may_run_a_former_cluster_get_no_clients():
    where = inventory(n2={"_elastickv_status": {"members": [{"id": "n2"}], "answering": ["n2"]}})
    assert ids(endpoints.endpoint("e1", *where)) == ["n2"]
    joined = endpoints.endpoint("e1", *where, ["n1", "n2", "n3"], ["n3"])
    assert (ids(joined), ids(joined, "running")) == (["n1", "n2"], ["n2"])


@pytest.mark.parametrize(
    ("running", "wanted", "with_tls"),
    [
        (None, "off", False),
        (None, "require", True),
        ("off", "prefer", False),
        ("off", "require", False),
        ("prefer", "require", True),
        ("require", "prefer", True),
        ("prefer", "off", False),
    ],
)
def test_the_checks_work_before_and_after_a_change_of_tls(running, wanted, with_tls):
    nodes = {"elastickv_tls": wanted != "off", "elastickv_tls_required": wanted == "require"}
    container = running and {"running": True, "arguments": [f"--tls={running}"] * (running != "off")}
    where = inventory(nodes | {"_elastickv_host": {"container": container}})
    assert endpoints.endpoint("e1", *where)["tls_checks"] is with_tls
    assert endpoints.tls_changes(*where) is bool(running)


def test_the_rules_of_the_firewall_apply_at_a_virtual_ip():
    firewall = {
        "elastickv_firewall_enabled": True,
        "elastickv_firewall_admin_networks": "10.0.9.1/28",
        "elastickv_firewall_client_networks": ["10.0.1.0/24"],
    }
    admitted = endpoints.endpoint("e1", *inventory(firewall, SHARED))["admitted"]
    assert {"10.0.9.0/28", "10.0.0.11", "10.0.0.22"} <= set(admitted["grpc"])
    assert set(admitted["redis"]) - set(admitted["grpc"]) == {"10.0.1.0/24"}
    assert endpoints.endpoint("e1", *inventory(firewall))["admitted"] == {}
    assert endpoints.endpoint("e1", *inventory(own=SHARED))["admitted"] == {}


def test_the_certificates_and_the_urls_have_the_names():
    where = inventory(
        {"elastickv_tls": True, "elastickv_redis_password": "planted"},
        e1={"elastickv_endpoint_virtual_ip": "fd00::10", "elastickv_endpoint_names": "db.example.com, DNS:db"},
        e2={"elastickv_endpoint_grpc_ready_port": "0"},
    )
    assert endpoints.certificate_names(*where) == ["DNS:db.example.com", "DNS:db", "IP:fd00::10", "IP:127.0.0.1"]
    lines = [" ".join(line.split()) for line in endpoints.url_lines(["e1", "e2"], *where)]
    assert lines[:2] == [
        "Give these URLs to applications:",
        "Redis, the leader rediss://:PASSWORD@db.example.com:6379/0",
    ]
    assert lines[7] == "Give these URLs to the applications on e2:"
    assert lines[-2:] == ["DynamoDB, any ready node https://127.0.0.1:8001", "gRPC, the leader 127.0.0.1:50051"]


def test_a_proof_needs_an_endpoint_that_its_clients_reach():
    assert endpoints.proof_address("n1", *inventory(own=SHARED)) == "10.0.0.10:6379"
    assert (
        endpoints.proof_address("e2", *inventory(own={"elastickv_endpoint_redis_leader_port": 0})) == "127.0.0.1:6380"
    )
    assert endpoints.proof_address("localhost", *inventory()) == ""


WITHOUT_GRPC = {"elastickv_endpoint_grpc_leader_port": 0, "elastickv_endpoint_grpc_ready_port": 0}


@pytest.mark.parametrize(
    ("variables", "text"),
    [
        ({"elastickv_endpoint_virtual_ipp": "10.0.0.10"}, "did you mean elastickv_endpoint_virtual_ip?"),
        ({"elastickv_endpoint_virtual_ip": "db.example.com"}, "A DNS name belongs into elastickv_endpoint_names"),
        ({"elastickv_endpoint_virtual_ip": "10.0.0.10:6379"}, "without a port"),
        ({"elastickv_endpoint_virtual_ip": "10.0.0.12"}, "which is the address of n2"),
        (SHARED | {"elastickv_endpoint_listen_address": "0.0.0.0"}, "has no effect with"),
        ({"elastickv_endpoint_listen_address": "127.0.0.1:6379"}, "write an IP address without a port"),
        ({"elastickv_endpoint_names": "https://db"}, "write DNS names"),
        ({"elastickv_endpoint_redis_ready_port": 6379}, "are both 6379"),
        ({"elastickv_endpoint_redis_ready_port": 70000}, "use a port from 1 to 65535"),
        ({"elastickv_endpoint_redis_ready_port": "off"}, "write a whole number"),
        ({"elastickv_endpoint_check_seconds": "1s"}, "without a unit"),
        ({"elastickv_endpoint_check_seconds": 0}, "from 0.5 to 60"),
        ({"elastickv_endpoint_router_id": 256}, "from 1 to 255"),
        ({"elastickv_endpoint_service": "haproxy"}, "with this prefix"),
        ({"ansible_host": "10.0.0.11"}, "every gRPC client of the endpoint could change the members"),
        ({"elastickv_machine": "n1"}, "every gRPC client of the endpoint could change the members"),
    ],
)
def test_mistakes_are_named(variables, text):
    (problem,) = checks.problems(*inventory(e1=variables))
    assert problem.startswith("e1: ")
    assert text in problem


def test_the_machine_of_a_node_can_have_an_endpoint_without_grpc_at_another_address():
    beside = WITHOUT_GRPC | {"ansible_host": "10.0.0.11"}
    assert checks.problems(*inventory(e1=beside)) == []
    found = checks.problems(*inventory(e1=beside | {"elastickv_endpoint_listen_address": "0.0.0.0"}))
    assert [problem.partition(", which the node n1 uses")[0][-4:] for problem in found] == ["6379", "8000"]


def test_settings_in_the_wrong_place_are_named():
    assert "has no effect on a node" in checks.problems(*inventory(SHARED))[0]
    assert checks.problems(*inventory(SHARED, SHARED)) == [], "the group all has them"
    (problem,) = checks.problems(*inventory(own=SHARED, e2={"elastickv_endpoint_router_id": 7}))
    assert "differs from that of e1" in problem


def test_warnings():
    drains = {"elastickv_drain_seconds": 2}
    assert checks.warnings(*inventory(drains, SHARED)) == []
    assert "set elastickv_drain_seconds to 2" in checks.warnings(*inventory())[0]
    assert "add a second host" in checks.warnings(*inventory(drains, e1=SHARED))[0]
    assert "no node is in the zone x" in checks.warnings(*inventory(drains, e1={"elastickv_zone": "x"}))[0]


def test_haproxy_accepts_ipv6_and_the_rules_of_the_firewall_without_a_warning(tmp_path):
    nodes = {"ansible_host": "fd00::11", "elastickv_firewall_enabled": True}
    endpoint = endpoints.endpoint("e1", *inventory(nodes, {"elastickv_endpoint_virtual_ip": "fd00::10/64"}))
    file = tmp_path / "haproxy.cfg"
    file.write_text(haproxy.configuration(endpoint, PROJECT / "roles/elastickv_endpoint/files", "/run/test"))
    done = subprocess.run([program("haproxy"), "-c", "-dW", "-f", file], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


def test_the_port_of_another_program_is_refused_even_if_it_could_be_shared():
    installer = module("elastickv_endpoint")
    with socket.create_server(("127.0.0.1", 0), reuse_port=True) as other:
        number = other.getsockname()[1]
        endpoint = {
            "listen": "127.0.0.1",
            "virtual_ip": "",
            "ports": [{"api": "redis", "target": "ready", "number": number}],
        }
        with pytest.raises(installer.Refused, match="set elastickv_endpoint_redis_ready_port to a free port"):
            installer.check_ports(endpoint, "")
        installer.check_ports(endpoint, f"frontend own\n    bind 127.0.0.1:{number}\n")
