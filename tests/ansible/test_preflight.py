"""Runs site.yml with invalid inventories and hosts. It must fail before anything changes, and report what to do.

test_topology.py, test_variables.py, test_hosts.py and test_decision.py test each problem alone, without Ansible.
"""

import json
import re
import shlex
import socket

import pytest

from tests.ansible.controller import SHORT_OUTPUT

pytestmark = pytest.mark.e2e


@pytest.fixture
def refused(controller, tmp_path):
    def files():
        return {path for name in ("data", "config") for path in [*tmp_path.glob(name), *(tmp_path / name).rglob("*")]}

    def run(inventory, *words, more=(), **settings):
        before = files()
        output = controller.run(inventory, "site.yml", "--tags", "preflight", *more, fails=True, **settings)
        assert [word for word in ("Nothing was changed", *words) if word not in output] == [], output
        assert not re.search(r"changed=[1-9]", output)
        assert files() == before
        return output

    return run


def test_all_mistakes_of_the_inventory_come_in_one_report(controller, refused):
    first = f"{controller.network}1"
    network = "{{ hostvars['n1'].ansible_host }}/33"
    inventory = controller.hosts(
        4,
        n1={"elastickv_redis_prt": 7000, "elastickv_raft_redis_map": f"{first}:50051={first}:6379"},
        n2={"elastickv_id": "n1", "ansible_host": first, "elastickv_image_source": "pigeon"},
        n3={"elastickv_address": "0.0.0.0", "elastickv_raft_port": 0},
        n4={"elastickv_address": "localhost", "elastickv_firewall_enabled": True},
    )
    inventory["n4"]["elastickv_firewall_client_networks"] = [network]
    mistakes = [
        "n1: unknown variable elastickv_redis_prt",
        "n1: elastickv_raft_redis_map lacks n3",
        "n1 and n2: the ID n1",
        f"n1 and n2: the address {first}:50051",
        'n2: elastickv_image_source is "pigeon"',
        'n3: other nodes cannot connect to the address "0.0.0.0"',
        "n3: elastickv_raft_port is 0",
        'n4: other nodes cannot connect to the address "localhost"',
        f'n4: elastickv_firewall_client_networks has "{first}/33"',
    ]
    remedies = ["did you mean elastickv_redis_port?", "leave the variable empty", "elastickv_id", "private address"]
    output = refused(inventory, *mistakes, *remedies, "WARNING: 4 nodes tolerate 1 failure, as 3 nodes do")
    assert [mistake for mistake in mistakes if output.count(mistake) > 1] == []


AS_TYPED = """
elastickv_redis_port="6380"
elastickv_firewall_enabled=yes
elastickv_firewall_admin_networks=127.0.88.0/28
elastickv_firewall_client_networks=127.0.88.1/32,127.0.89.0/24
elastickv_node_memory=2GB
elastickv_tls=no
elastickv_redis_password=pä$$ w"o'rd #1 ñ
"""


def test_an_ini_file_has_only_its_real_mistake_and_the_short_output_shows_it_once(controller, refused):
    inventory = controller.ini(2, AS_TYPED + "elastickv_metrics_tokn=planted")
    output = refused(inventory, more=("-e", "elastickv_redis_previous_passwords=old-one"), **SHORT_OUTPUT)
    assert re.findall(r"(?:n\d, )*n\d: \w+ \w+", output) == ["n1, n2: unknown variable", "n1: failed at"]
    assert (output.count("did you mean elastickv_metrics_token?"), output.count("Nothing was changed")) == (1, 1)


def test_a_value_that_ansible_has_cut_off(controller, refused):
    refused(controller.hosts(), "contains a space", more=("-e", "elastickv_redis_password=two words"))


def test_another_name_for_the_group(controller, refused):
    refused(controller.ini(1, "", "db"), "no host in the group elastickv", "[elastickv:children]")


def test_an_address_that_the_host_does_not_have(controller, refused):
    """It is the only host, because another one would try to connect to this address."""
    inventory = controller.hosts(n1={"ansible_host": "192.0.2.7"})
    output = refused(inventory, "n1: the host does not have the address 192.0.2.7", "elastickv_address")
    assert "n1: Redis, DynamoDB and gRPC without credentials would listen on the public address 192.0.2.7" in output


def test_all_problems_of_new_hosts_come_in_one_report(controller, refused):
    """All hosts have the same clock, so a negative limit simulates a difference."""
    limits = {"clock_seconds": -1, "fsync_ms": 0, "disk_bytes": 1 << 60}
    variables = json.dumps({f"elastickv_preflight_{name}": limit for name, limit in limits.items()})
    with socket.create_server((f"{controller.network}1", 6379)), socket.socket() as no_sshd:
        no_sshd.bind((f"{controller.network}3", 0))
        away = {"ansible_connection": "ssh", "ansible_port": no_sshd.getsockname()[1], "ansible_ssh_retries": 0}
        output = refused(
            controller.hosts(4, n2={"elastickv_address": "db2..invalid"}, n3=away),
            *(f"n1: {controller.network}1:6379 is in use by another program", "elastickv_redis_port"),
            'n2: address "db2..invalid" does not resolve',
            *("n3: cannot be reached", "repair the connection"),
            "n4: is excluded by --limit",
            *("n1, n2: its clock differs by", "synchronize", "free some space", "Verdict FRESH"),
            more=("-e", variables, "--limit", "!n4"),
        )
    assert re.search(r"n1[, n\d]*: a synchronous write", output)


def test_data_of_another_cluster_node_and_program(controller, refused):
    files = controller.identities(3)
    files["n2"].write_text(json.dumps({"node_id": "n9", "instance": "i", "cluster_id": "d" * 32}))
    files["n3"].rename(files["n3"].with_name("holiday.jpg"))
    refused(
        controller.hosts(3),
        *("Verdict CONFLICT", f"{'d' * 32} at n2 (data)", "elastickv_replace=<hosts>"),
        *("n2: its data belongs to node n9", "correct the inventory"),
        *(f"n3: {files['n3'].parent} is not a data directory", "holiday.jpg", "move it away"),
    )


def test_a_lost_disk_is_not_a_new_cluster(controller, refused):
    controller.identities(3)["n1"].unlink()
    controller.write("config/n1/cluster.json", json.dumps({"cluster_id": "c" * 32, "node_id": "n1"}))
    output = refused(controller.hosts(3), "STOPPED", "n1: has lost the data")
    [offered] = re.findall(r"before it is replaced: (.*? -e elastickv_replace=n1)", output)
    output = controller.execute([*shlex.split(offered), "--list-hosts"], cwd="/")
    assert "playbooks/scale.yml" in output
    assert "hosts (3)" in output
