"""Which inventories offer an API without credentials to public clients. test_preflight.py runs the refusal."""

import pytest

from tests.ansible.inventories import inventory
from tests.ansible.plugins import filters, module, module_utils

protected_mode = module_utils("elastickv_protected_mode")

PUBLIC = {f"n{n}": {"ansible_host": f"203.0.113.{n}"} for n in (1, 2, 3)}
FIREWALL = {"elastickv_firewall_enabled": True, "elastickv_firewall_admin_networks": ["10.0.0.0/28"]}
TOKENS = {"elastickv_grpc_tokens": {"t": "read"}}
CREDENTIALS = TOKENS | {"elastickv_redis_password": "p", "elastickv_dynamo_credentials": {"a": "s"}}
CERTIFICATES = {"elastickv_tls": True, "elastickv_extra_flags": {"tlsAuthClients": True}}
MEMBER = {"data": {"state": "member"}}
NOTHING = {"problems": [], "notices": []}


def where(variables=None, endpoint=None, **hosts):
    hostvars = {host: own | (variables or {}) for host, own in inventory(3, **hosts).items()}
    groups = {"elastickv": list(hostvars), "elastickv_endpoint": ["e1"] if endpoint else []}
    return groups, hostvars | {"e1": {"ansible_host": "10.0.0.21"} | (endpoint or {})}


def found(*settings, seen=None, restoring=False, **hosts):
    groups, hostvars = where(*settings, **hosts)
    facts = dict.fromkeys(groups["elastickv"], seen or {})
    return filters("elastickv_exposure").exposures(hostvars["n1"], facts, groups, hostvars, restoring)


def test_what_is_public():
    private = ["10.1.2.3", "172.31.0.0/16", "192.168.0.1/16", "100.127.0.1", "169.254.0.1", "127.0.0.2", "::1"]
    assert protected_mode.public([*private, "fd00::/8", "fe80::1%eth0", "::ffff:10.0.0.1", "a name"]) == []
    others = ["192.0.2.1", "198.18.0.1", "172.32.0.1", "10.0.0.0/7", "0.0.0.0/0", "::/0", "2001:db8::1"]
    assert protected_mode.public([*others, "::ffff:192.0.2.1"]) == [*others, "::ffff:192.0.2.1"]
    assert protected_mode.public(["192.0.2.1/32", "192.0.2.0/31"], ["192.0.2.1"]) == ["192.0.2.0/31"]


def test_a_public_address_is_refused_with_the_apis_and_the_remedies():
    assert found() == NOTHING
    assert found({"elastickv_redis_password": "p"}, **PUBLIC)["problems"] == [
        "n1: DynamoDB and gRPC without credentials would listen on the public address 203.0.113.1; set "
        "elastickv_dynamo_credentials and elastickv_grpc_tokens, or set elastickv_address to a private address, or "
        "admit only private networks with the firewall. To serve everybody without credentials, set "
        "elastickv_protected_mode: false"
    ]


def test_a_name_counts_with_all_its_addresses():
    (problem,) = found(n1={"ansible_host": "db1"}, seen={"resolved": {"db1": ["10.0.0.11", "2001:db8::1"]}})["problems"]
    assert "the public address 2001:db8::1 (db1)" in problem
    assert found(n1={"ansible_host": "db1"}, seen={"resolved": {"db1": ["10.0.0.11"]}}) == NOTHING


@pytest.mark.parametrize(
    "variables",
    [
        CREDENTIALS,
        CERTIFICATES,
        FIREWALL,
        FIREWALL | {"elastickv_firewall_client_networks": "203.0.113.2/32"},  # a member
        {"elastickv_protected_mode": "no"},
        {"elastickv_node_environment": {"ELASTICKV_PROTECTED_MODE": False}},
        TOKENS
        | {
            "elastickv_node_environment": {
                "ELASTICKV_REDIS_REQUIRE_PASS": "p",
                "ELASTICKV_DYNAMO_CREDENTIALS_FILE": "/keys",
            }
        },
    ],
)
def test_what_allows_public_addresses(variables):
    assert found(variables, **PUBLIC) == NOTHING


def test_certificates_count_only_if_no_client_can_do_without():
    assert found(CERTIFICATES | {"elastickv_tls_required": False}, **PUBLIC)["problems"]
    assert found(CERTIFICATES | {"elastickv_extra_flags": {"tlsAuthClients": "optional"}}, **PUBLIC)["problems"]


@pytest.mark.parametrize(("kind", "apis"), [("client", "Redis and DynamoDB"), ("admin", "Redis, DynamoDB and gRPC")])
def test_the_firewall_must_not_admit_public_clients(kind, apis):
    name = f"elastickv_firewall_{kind}_networks"
    (problem,) = found(FIREWALL | {name: ["10.0.1.0/24", "0.0.0.0/0"]})["problems"]
    assert problem.startswith(f"n1: {apis} without credentials would refuse the public clients that {name} admits (0.0")
    assert found(FIREWALL | {"elastickv_firewall_monitoring_networks": "192.0.2.9"}) == NOTHING, "it has a token"


def test_credentials_that_the_cluster_stores_count():
    assert found(TOKENS, seen=MEMBER | {"needs_credentials": {"redis": True, "dynamo": True}}, **PUBLIC) == NOTHING
    seen = MEMBER | {"needs_credentials": {"redis": False, "dynamo": True}}
    assert found(TOKENS, seen=seen, **PUBLIC)["problems"][0].startswith("n1: Redis without")


@pytest.mark.parametrize("state", [{"seen": MEMBER}, {"restoring": True}])
def test_credentials_that_cannot_be_known_prevent_no_start_and_no_restore(state):
    result = found(TOKENS, **state, **PUBLIC)
    assert result["problems"] == []
    assert "not known whether there are credentials for Redis and DynamoDB" in result["notices"][0]
    assert found(**state, **PUBLIC)["problems"][0].startswith("n1: gRPC without")


@pytest.mark.parametrize(
    ("endpoint", "text"),
    [
        ({"elastickv_endpoint_virtual_ip": "192.0.2.10/24"}, "offered at the public address 192.0.2.10"),
        ({"elastickv_endpoint_listen_address": "2001:db8::1"}, "offered at the public address 2001:db8::1"),
        ({"ansible_host": "192.0.2.21"}, "connects from the public address 192.0.2.21"),
    ],
)
def test_endpoints(endpoint, text):
    (problem,) = found({}, endpoint)["problems"]
    assert problem.startswith("e1: Redis, DynamoDB and gRPC without credentials")
    assert text in problem
    assert found(CREDENTIALS, endpoint) == NOTHING


def test_endpoints_that_work():
    assert found({}, {"ansible_host": "192.0.2.21", "elastickv_address": "10.0.0.21"}) == NOTHING
    assert found({}, {"elastickv_endpoint_listen_address": "0.0.0.0"}) == NOTHING
    assert found(FIREWALL, {"elastickv_endpoint_virtual_ip": "192.0.2.10"}) == NOTHING
    assert found(FIREWALL, {"ansible_host": "203.0.113.2"}, **PUBLIC) == NOTHING, "the machine of a member"


def test_the_endpoint_refuses_by_itself_if_no_node_is_in_the_play():
    def check(*settings):
        module("elastickv_endpoint").check_exposure(filters("elastickv_endpoint").endpoint("e1", *where(*settings)))

    refused, listens = module("elastickv_endpoint").Refused, "elastickv_endpoint_listen_address"
    with pytest.raises(refused, match=r"Redis and DynamoDB without credentials at public addresses \(192.0.2.10\)"):
        check(TOKENS, {listens: "192.0.2.10"})
    with pytest.raises(refused, match=r"to public addresses \(0.0.0.0/0\)"):
        check(FIREWALL | {"elastickv_firewall_client_networks": "0.0.0.0/0"}, {listens: "10.0.0.21"})
    check(FIREWALL, {listens: "192.0.2.10"})
    check({}, {listens: "0.0.0.0"})


@pytest.mark.parametrize(
    ("value", "release", "is_passed"), [(True, "0.8.0", False), ("no", "0.8.0", True), (False, "0.7.0", False)]
)
def test_the_flag_is_passed_only_if_it_is_needed_and_the_image_has_it(value, release, is_passed):
    nodes = filters("elastickv_topology").topology(["n1"], inventory(1))
    variables = {"elastickv_protected_mode": value, "_elastickv_host": {"image": {"release": release}}}
    words = filters("elastickv_flags").command(variables, nodes[0], nodes, "off")
    assert [word for word in words if "protected" in word] == ["--protectedMode=false"] * is_passed
