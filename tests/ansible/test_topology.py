"""Tests the values that are derived from the inventory, and the messages about its mistakes."""

from collections import UserString
from typing import Any

import pytest
import yaml

from tests.ansible.inventories import inventory
from tests.ansible.plugins import PROJECT, filters

topology, checks = filters("elastickv_topology"), filters("elastickv_inventory")

variables = filters("elastickv_variables")
SPECS = variables.specs_of()


def problems(hosts: dict[str, dict[str, Any]]) -> list[str]:
    """Return all mistakes that the controller can find."""
    found = [text for host, own in hosts.items() for text in variables.value_problems(own, host, list(own), SPECS)]
    return [*found, *checks.node_problems(list(hosts), hosts)]


def only(hosts: dict[str, dict[str, Any]]) -> str:
    found = problems(hosts)
    assert len(found) == 1, found
    return str(found[0])


@pytest.mark.parametrize("count", [1, 3, 4, 5, 7])
def test_the_guides_inventories_are_fine(count: int) -> None:
    assert problems(inventory(count)) == []


def test_no_hosts() -> None:
    assert "group elastickv is empty" in only({})


def test_the_maps_of_the_guide_to_the_letter() -> None:
    hosts = inventory(3)
    nodes = topology.topology(list(hosts), hosts)
    assert topology.raft_map(nodes, "redis") == (
        "10.0.0.11:50051=10.0.0.11:6379,10.0.0.12:50051=10.0.0.12:6379,10.0.0.13:50051=10.0.0.13:6379"
    )
    assert topology.member_list(nodes) == "n1=10.0.0.11:50051,n2=10.0.0.12:50051,n3=10.0.0.13:50051"


@pytest.mark.parametrize(("count", "quorum"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)])
def test_quorum(count: int, quorum: int) -> None:
    assert topology.quorum(count) == quorum


def test_even_and_tiny_clusters_are_warned_about() -> None:
    def warn(count: int) -> str:
        return " ".join(checks.static_warnings([f"n{i}" for i in range(count)]))

    assert "4 nodes tolerate 1 failure, as 3 nodes do; 5 nodes tolerate 2" in warn(4)
    assert "no failure" in warn(1)
    assert "no failure" in warn(2)
    assert warn(3) == warn(5) == warn(0) == ""


# ---- bad input: (change, host, value, remedy) -----------------------------------------------------------------------

BAD = {
    "duplicate ID": ({"n3": {"elastickv_id": "n2"}}, "n2 and n3", "ID n2", "elastickv_id"),
    "address of every interface": ({"n3": {"ansible_host": "0.0.0.0"}}, "n3", "0.0.0.0", "private address"),
    "IPv6 address of every interface": ({"n3": {"elastickv_address": "::"}}, "n3", '"::"', "private address"),
    "localhost": ({"n3": {"elastickv_address": "localhost"}}, "n3", "localhost", "private address"),
    "loopback among machines": ({"n3": {"elastickv_address": "127.0.0.1"}}, "n3", "127.0.0.1", "private address"),
    "an unusable ID": ({"n3": {"elastickv_id": "a,b=c"}}, "n3", "a,b=c", "use only letters"),
    "two listeners at one port": ({"n3": {"elastickv_redis_port": 8000}}, "n3", "8000", "use a different port"),
    "no port": ({"n3": {"elastickv_raft_port": 70000}}, "n3", "70000", "1 to 65535"),
    "unknown variable": ({"n3": {"elastickv_dta_path": "/x"}}, "n3", "elastickv_dta_path", "elastickv_data_path"),
    "relative path": ({"n3": {"elastickv_data_path": "data"}}, "n3", '"data"', "absolute path"),
    "root as data directory": ({"n3": {"elastickv_data_path": "/"}}, "n3", '"/"', "absolute path"),
    "a whole tree as data directory": ({"n3": {"elastickv_data_path": "/var"}}, "n3", '"/var"', "two levels"),
    "redis map without a member": (
        {"n3": {"elastickv_raft_redis_map": ",".join(f"10.0.0.{i}:50051=10.0.0.{i}:6379" for i in (11, 12, 13, 14))}},
        "n3", "n5 (10.0.0.15:50051)", "leave the variable empty"),
    "dynamo map without a member": (
        {"n3": {"elastickv_raft_dynamo_map": ",".join(f"10.0.0.{i}:50051=10.0.0.{i}:8000" for i in (11, 12, 13, 14))}},
        "n3", "n5 (10.0.0.15:50051)", "leave the variable empty"),
    "a map with a stranger": (
        {"n3": {"elastickv_raft_redis_map": ",".join(f"10.0.0.{i}:50051=10.0.0.{i}:6379" for i in range(11, 17))}},
        "n3", "10.0.0.16:50051", "remove it"),
    "firewall with a network that is none": (
        {"n3": {"elastickv_firewall_enabled": True, "elastickv_firewall_admin_networks": ["10.0.0.300/24"]}},
        "n3", "10.0.0.300/24", "such as"),
    "a flag that the inventory decides": (
        {"n3": {"elastickv_extra_flags": {"raftBootstrap": True}}}, "n3", "raftBootstrap", "remove it"),
    "a secret in the settings of the container": (
        {"n3": {"elastickv_node_environment": {"ELASTICKV_METRICS_TOKEN": "x"}, "elastickv_metrics_token": "y"}},
        "n3", "`docker inspect` shows",
        "use elastickv_metrics_token"),
    "only previous passwords": (
        {"n3": {"elastickv_redis_previous_passwords": ["x"]}}, "n3", "elastickv_redis_password is empty", "correct it"),
    "a password of two lines": (
        {"n3": {"elastickv_redis_password": "x\ny"}}, "n3", "elastickv_redis_password has a line", "correct it"),
    "a secret access key with a space": (
        {"n3": {"elastickv_dynamo_credentials": {"x": "y z"}}}, "n3", "elastickv_dynamo_credentials", "correct it"),
    "containers of one name on one machine": (
        {"n2": {"elastickv_machine": "m", "elastickv_data_path": "/var/lib/a", "elastickv_config_path": "/etc/el/a"},
         "n3": {"elastickv_machine": "m"}}, "n2 and n3", "elastickv_container_name", "use different values"),
}  # fmt: skip


@pytest.mark.parametrize("name", BAD)
def test_bad_input(name: str) -> None:
    changes, host, value, remedy = BAD[name]
    text = only(inventory(5, **changes))
    assert text.startswith(f"{host}:")
    assert value in text
    assert remedy in text


def test_duplicate_addresses_are_reported_for_each_listener() -> None:
    found = problems(inventory(5, n3={"ansible_host": "10.0.0.12"}))
    assert len(found) == 3
    assert all(text.startswith("n2 and n3: the address 10.0.0.12:") for text in found)


def test_all_problems_are_reported_together() -> None:
    hosts = inventory(
        5,
        n1={"elastickv_id": "n2"},
        n3={"ansible_host": "0.0.0.0"},
        n4={"elastickv_colour": "red"},
        n5={"elastickv_id": "!"},
    )
    assert len(problems(hosts)) == 4


def test_five_nodes_on_one_machine_may_use_loopback() -> None:
    hosts = {
        f"n{i}": {
            "ansible_host": f"127.0.0.1{i}", "elastickv_machine": "local", "elastickv_container_name": f"e-{i}",
            "elastickv_data_path": f"/var/lib/e/{i}", "elastickv_config_path": f"/etc/e/{i}",
        }
        for i in range(1, 6)
    }  # fmt: skip
    assert problems(hosts) == []


def test_the_ports_are_those_of_the_role() -> None:
    defaults = yaml.safe_load((PROJECT / "roles/elastickv/defaults/main.yml").read_text(encoding="utf-8"))
    assert {name: defaults[name] for name in topology.DEFAULTS} == topology.DEFAULTS


@pytest.mark.parametrize("written", ["a,b", " a , b, ", "[a, b]", "['a', \"b\"]", ["a", "b"], ("a", " b", "")])
def test_a_list_may_be_text_with_commas(written):
    assert topology.names(written) == ["a", "b"]


def test_one_value_is_a_list_of_one():
    """Before ansible-core 2.19, a text from a vault is a sequence of characters, but no str."""
    assert [topology.names(one) for one in (None, "", 7, "n1", UserString("n1"))] == [[], [], ["7"], ["n1"], ["n1"]]


def test_the_controller_need_not_know_the_names_of_the_machines():
    hosts = inventory(3, n3={"elastickv_address": "db3.invalid"})
    assert checks.node_problems(list(hosts), hosts) == []
