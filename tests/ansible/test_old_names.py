"""Inventories and playbooks that were written for earlier releases keep their effect (docs/compatibility.md)."""

import json
import socket
import sys
from typing import Any

import pytest
import yaml

from tests.ansible.controller import SHORT_OUTPUT
from tests.ansible.plugins import PROJECT, filters

topology, old_names = filters("elastickv_topology"), filters("elastickv_old_names")

OLD_VARIABLES = {
    "elastickv_rejoin_seconds": 123,
    "elastickv_node_log_max_size": "7m",
    "elastickv_node_log_max_file": 3,
    "elastickv_drill_program": "/opt/elastickv",
    "elastickv_drill_key": "survivor",
    "elastickv_drill_redis_cli": "valkey-cli",
}

VARIABLES = """
- hosts: elastickv
  gather_facts: false
  roles:
    - {role: elastickv_preflight, elastickv_preflight_hosts: false}
    - {role: elastickv_members, tags: [never]}
    - {role: elastickv_proof, tags: [never]}
    - {role: elastickv_verify, tags: [never]}
  tasks:
    - copy:
        dest: "{{ playbook_dir }}/result.json"
        content: >-
          {{ [elastickv_node_log_options, elastickv_members_join_seconds | int, elastickv_proof_program,
          elastickv_verify_host, _elastickv_nodes | elastickv_raft_map(door='redis')] | to_json }}
    - include_role: {name: elastickv_rejoin}
"""

MODULES = """
- hosts: elastickv
  gather_facts: false
  tasks:
    - elastickv_info: {nodes: "{{ nodes }}", wait: 60, stable: 0.2, tolerate_silent: 1}
      register: info
    - elastickv_info: {nodes: "{{ nodes | combine({'n4': silent}) }}", wait: 0.1, stable: 0, tolerate_silent: 1}
      register: too_many
      ignore_errors: true
    - elastickv_member: {nodes: "{{ nodes }}", id: n3, state: absent}
      register: removed
    - elastickv_leader: {nodes: "{{ nodes }}", target: n2}
    - copy:
        dest: "{{ playbook_dir }}/result.json"
        content: "{{ [info, too_many, removed, info | elastickv_status_table({'n3': 'stopped'})] | to_json }}"
"""


def play(controller, playbook, variables, **options):
    """Run a playbook from the project's directory with the short output. Return the output and result.json."""
    file = controller.write("play.yml", playbook)
    output = controller.run(controller.hosts(n1=variables), file, cwd=PROJECT, **SHORT_OUTPUT, **options)
    assert (controller.root / "result.json").exists(), output
    return output, json.loads((controller.root / "result.json").read_text())


@pytest.mark.e2e
def test_old_variables_have_their_effect_and_name_the_new_ones(controller):
    more = {"elastickv_verify_grpcurl": sys.executable, "elastickv_rejoin_host": "n9"}
    output, result = play(controller, VARIABLES, OLD_VARIABLES | more, fails=True)
    logs = {"max-size": "7m", "max-file": "3"}
    host = f"{controller.network}1"
    assert result == [logs, 123, "/opt/elastickv", "localhost", f"{host}:50051={host}:6379"]
    advice = yaml.safe_load((PROJECT / "roles" / "elastickv" / "vars" / "main.yml").read_text())
    assert set(advice["_elastickv_old_variables"]) == set(OLD_VARIABLES)
    for name, text in advice["_elastickv_old_variables"].items():
        assert output.count(f"[WARNING]: {name} is an old name; {text}") == 1
    assert "[WARNING]: elastickv_rejoin is an old name; use playbooks/scale.yml" in output
    assert 'Nothing was changed. elastickv_rejoin_host is "n9"; use one of n1' in output


@pytest.mark.e2e
def test_modules_work_without_a_program_and_with_their_short_names(controller):
    with controller.cluster(3) as cluster, socket.socket() as silent:
        silent.bind((f"{controller.network}4", 50051))
        cluster.wait_until_ready()
        cluster["n3"].stop()
        nodes = {node.id: node.address for node in cluster.nodes}
        variables = {"nodes": nodes, "silent": f"{controller.network}4:50051"}
        output, (info, too_many, removed, table) = play(controller, MODULES, variables)
        assert cluster["n2"].leads()
    assert (info["silent"], info["problems"]) == (["n3"], [])
    assert info["members"] == [{"id": id, "address": address, "suffrage": "voter"} for id, address in nodes.items()]
    assert too_many["failed"]
    assert f"n3 at {nodes['n3']} does not answer" in too_many["msg"]
    assert (removed["before"]["id"], removed["after"]) == ("n3", {})
    assert table[3].split()[:3] == ["n3", nodes["n3"], "stopped"]
    assert table[4] == f"{info['leader']} leads in term {info['term']}; 2 of 3 nodes answer; 0 more may fail"
    assert "tolerate_silent is an old name" in output
    assert "elastickv_status_table is an old name" in output


@pytest.mark.parametrize(
    ("place", "name", "new", "value"),
    [
        ("elastickv_extra_flags", "metricsTokenFile", "elastickv_metrics_token", "t"),
        ("elastickv_extra_flags", "dynamoCredentialsFile", "elastickv_dynamo_credentials", {"key": "secret"}),
    ],
)
def test_an_old_way_to_a_secret_is_only_refused_beside_the_new_one(place: str, name: str, new: str, value: Any) -> None:
    checks = filters("elastickv_inventory")
    own = {"ansible_host": "10.0.0.1", place: {name: "planted"}}
    assert checks.static_problems(["n1"], {"n1": own}, [place]) == []
    warning = checks.static_warnings(["n1"], {"n1": own})[-1]
    assert warning.startswith(name)
    assert warning.endswith(f"use {new}")
    [problem] = checks.static_problems(["n1"], {"n1": own | {new: value}}, [place, new])
    assert name in problem
    assert "planted" not in warning + problem


def test_the_cluster_is_queried_where_a_node_runs() -> None:
    hostvars = {name: {"elastickv_container_name": f"c{name}"} for name in ("n1", "n2", "n3", "n4", "n5")}
    nodes = topology.topology(list(hostvars), hostvars)
    assert old_names.running(nodes, hostvars) == []
    states: dict[str, Any] = {
        "n1": {"unreachable": True},
        "n2": {"exists": False, "container": None},
        "n3": {"container": {"State": {"Running": True, "Health": {"Status": "unhealthy"}}}},
        "n4": {"container": {"State": {"Running": True, "Health": {"Status": "healthy"}}}},
        "n5": {"container": {"State": {"Running": False, "Health": {"Status": "healthy"}}}},
    }
    seen = {host: own | {"__elastickv_own": states[host]} for host, own in hostvars.items()}
    chosen = [{"host": host, "program": ["docker", "exec", f"c{host}", "/app"]} for host in ("n4", "n3")]
    assert old_names.running(nodes, seen) == chosen
    assert old_names.running(nodes, seen, healthy=True) == chosen[:1]
    excluded = [{"item": node, **states[node["host"]]} for node in nodes]
    assert old_names.running(nodes, hostvars, excluded) == chosen


def test_during_an_upgrade_the_program_of_the_new_image_is_used() -> None:
    running = {"container": {"Image": "sha256:old", "State": {"Running": True}}}
    hostvars = {"n1": {"_elastickv_image_id": "sha256:new", "__elastickv_own": running}}
    nodes = topology.topology(["n1"], hostvars)
    [chosen] = old_names.running(nodes, hostvars)
    assert chosen["program"][:2] == ["docker", "run"]
    assert chosen["program"][-2:] == ["sha256:new", "/app"]
    running["container"]["Image"] = "sha256:new"
    assert old_names.running(nodes, hostvars) == [{"host": "n1", "program": ["docker", "exec", "elastickv", "/app"]}]


def test_the_program_of_another_image_uses_the_certificate_of_the_node() -> None:
    container = {"Image": "sha256:old", "Args": ["--tls=require"], "State": {"Running": True}}
    hostvars = {"n1": {"_elastickv_image_id": "sha256:new", "__elastickv_own": {"container": container}}}
    [chosen] = old_names.running(topology.topology(["n1"], hostvars), hostvars)
    assert "/etc/elastickv/tls:/run/tls:ro" in chosen["program"]
    assert "ELASTICKV_TLS_KEY_FILE=/run/tls/node.key" in chosen["program"]
