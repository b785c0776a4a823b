"""A playbook takes no protection from a cluster, unless elastickv_remove_protection names it."""

import json
import re

import pytest

from tests.ansible.plugins import PROJECT, filters, module_utils, run_module

guard, found = filters("elastickv_protections"), module_utils("elastickv_protections")

CLOSED = {
    "elastickv_redis_password": "planted",
    "elastickv_dynamo_credentials": {"shop": "planted"},
    "elastickv_grpc_tokens": {"planted": "read"},
    "elastickv_metrics_token": "planted",
    "elastickv_tls": True,
    "elastickv_extra_flags": {"tlsAuthClients": "yes"},
    "elastickv_firewall_enabled": "yes",
    "elastickv_encryption_key": "planted",
}
NODE = {"raft": "a:1", "redis": "a:2", "dynamo": "a:3", "id": "n1", "config_path": "/c", "data_path": "/d"}
NEW = {"reachable": True, "data": {"state": "absent"}, "files": {}, "protections": []}


def deployed(variables):
    """Return the facts of a host whose container the roles have created with these variables."""
    tls = "require" if variables.get("elastickv_tls") else "off"
    arguments = filters("elastickv_flags").command(variables, NODE, [], tls)
    files = {"firewall": "rules" if variables.get("elastickv_firewall_enabled") else None}
    protections = found.of_container({"Args": arguments, "Config": {"Env": None}})
    return NEW | {"data": {"state": "member"}, "files": files, "protections": protections}


def refusals(variables, facts, host="n1", **more):
    return guard.opening_problems(variables, host, facts, **more)


@pytest.mark.parametrize(
    ("change", "option"),
    [
        ({"elastickv_redis_password": ""}, "redis_password"),
        ({"elastickv_dynamo_credentials": {}}, "dynamo_credentials"),
        ({"elastickv_grpc_tokens": {}}, "grpc_tokens"),
        ({"elastickv_metrics_token": ""}, "metrics_token"),
        ({"elastickv_tls": "no"}, "tls,required_tls,client_certificates"),
        ({"elastickv_tls_required": "false"}, "required_tls"),
        ({"elastickv_extra_flags": {}}, "client_certificates"),
        ({"elastickv_extra_flags": {"tlsAuthClients": "optional"}}, "client_certificates"),
        ({"elastickv_firewall_enabled": False}, "firewall"),
    ],
)
@pytest.mark.parametrize("host", ["n1", "joining"])
def test_only_the_printed_option_takes_a_protection_away(change, option, host):
    facts = {"n1": deployed(CLOSED), "joining": NEW, "away": {"reachable": False}}
    assert refusals(CLOSED, facts, host) == []
    [refusal] = refusals(CLOSED | change, facts, host)
    assert refusal.endswith(f"add -e elastickv_remove_protection={option} to this command")
    assert "planted" not in refusal
    assert refusals(CLOSED | change | {"elastickv_remove_protection": option}, facts, host) == []
    assert refusals(CLOSED | change | {"elastickv_remove_protection": option.split(",")}, facts, host) == []
    [refusal] = refusals(CLOSED | change | {"elastickv_remove_protection": "encryption"}, facts, host)
    assert f"={option},encryption to" in refusal


def test_a_member_need_not_be_like_the_others():
    facts = {"n1": deployed(CLOSED), "n2": deployed({})}
    assert refusals({}, facts, "n2") == []


def test_an_encrypted_node_stays_encrypted_and_so_does_a_new_one():
    facts = {"n1": deployed({}) | {"files": {"encrypted": "note"}}, "joining": NEW}
    named = {"elastickv_remove_protection": "encryption"}
    assert "the inventory has no key" in refusals(named, facts)[0]
    assert "elastickv_remove_protection=encryption" in refusals({}, facts, "joining")[0]
    assert refusals(named, facts, "joining") == refusals({"elastickv_encryption_key_command": "c"}, facts) == []


def test_a_role_checks_only_what_it_changes():
    """The variables of another role may be parameters of that role."""
    facts = {"n1": deployed(CLOSED)}
    assert refusals({"elastickv_firewall_enabled": True}, facts, part="firewall") == []
    assert refusals(CLOSED | {"elastickv_firewall_enabled": False}, facts, part="node") == []


def test_a_secret_may_move_from_a_flag_or_the_environment_to_its_variable():
    container = {"Args": ["--dynamoCredentialsFile=/f"], "Config": {"Env": ["ELASTICKV_METRICS_TOKEN=planted"]}}
    facts = {"n1": deployed({}) | {"protections": found.of_container(container)}}
    assert "=dynamo_credentials,metrics_token to" in refusals({}, facts)[0]
    moved = {"elastickv_dynamo_credentials": {"shop": "planted"}, "elastickv_metrics_token": "planted"}
    assert refusals(moved, facts) == []


def test_without_a_container_the_files_tell(tmp_path, monkeypatch):
    def protections():
        paths = {"data_path": str(tmp_path / "data"), "marker": str(tmp_path / "cluster.json")}
        return run_module("elastickv_host", id="n1", **paths)["protections"]

    monkeypatch.setattr(module_utils("elastickv_docker"), "SOCKET", str(tmp_path / "no-engine"))
    assert protections() == []
    for name in ("secrets/grpc-tokens", "tls/node.crt"):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).touch()
    assert protections() == ["grpc_tokens", "tls"]
    (tmp_path / "protections").write_text("redis_password\n")
    assert protections() == ["redis_password"]


def test_an_unknown_protection_is_a_mistake():
    [problem] = filters("elastickv_variables").value_problems({"elastickv_remove_protection": "all"}, "n1", [], {})
    assert 'elastickv_remove_protection has "all"; write some of redis_password, ' in problem


def test_the_endpoint_keeps_the_rules_of_the_firewall():
    closed = "frontend a\n    tcp-request connection reject unless admitted\n"
    endpoint = {"listen": "10.0.0.10", "admitted": {}}
    assert "-e elastickv_remove_protection=firewall" in found.endpoint_problem(closed, endpoint, [])
    assert found.endpoint_problem(closed, endpoint, ["firewall"]) == ""
    assert found.endpoint_problem("frontend a\n", endpoint, []) == ""
    assert found.endpoint_problem(closed, endpoint | {"listen": "::1"}, []) == ""
    assert found.endpoint_problem(closed, endpoint | {"admitted": {"redis": []}}, []) == ""
    assert found.ADMISSION in (PROJECT / "plugins/module_utils/elastickv_haproxy.py").read_text()


@pytest.mark.parametrize(
    ("name", "other"),
    [
        ("redis_password", "planted-2"),
        ("redis_previous_passwords", ["planted-2"]),
        ("dynamo_credentials", {"shop": "planted-2"}),
        ("grpc_tokens", {}),
        ("backup_password", "planted-2"),
    ],
)
def test_hosts_with_different_secrets_are_refused(name, other):
    hosts = {f"n{number}": CLOSED | {"ansible_host": f"10.0.0.{number}"} for number in (1, 2, 3)}
    hosts["n1"] |= {"elastickv_dynamo_credentials": {"shop": "planted\n"}, "elastickv_redis_previous_passwords": []}
    problems = filters("elastickv_inventory").node_problems
    assert problems(list(hosts), hosts) == []
    hosts["n2"] |= {f"elastickv_{name}": other}
    [problem] = problems(list(hosts), hosts)
    assert f"elastickv_{name} differs between the hosts (n1, n3; n2)" in problem
    assert "planted" not in problem


@pytest.mark.e2e
@pytest.mark.parametrize(
    "words",
    [
        ["site.yml"],
        ["site.yml", "--tags", "processes", "--skip-tags", "containers,preflight"],
        ["playbooks/rotate.yml"],
        ["playbooks/certificates.yml"],
        ["playbooks/restore.yml", "--skip-tags", "preflight", "-e", "elastickv_restore_file=backup"],
    ],
    ids=" ".join,
)
def test_a_stopped_cluster_is_not_opened(controller, tmp_path, words):
    controller.identities(1)
    controller.write("config/n1/protections", "grpc_tokens\n")
    output = controller.run(controller.hosts(n1={"elastickv_metrics_token": "token"}), *words, fails=True)
    assert "add -e elastickv_remove_protection=grpc_tokens to this command" in output
    assert not re.search(r"changed=[1-9]", output)
    assert [path.name for path in (tmp_path / "config/n1").iterdir()] == ["protections"]


@pytest.mark.e2e
def test_the_firewall_stays_without_the_preflight_checks(controller):
    rules = controller.write("firewall.nft", "rules")
    words = [
        "--tags",
        "firewall",
        "--skip-tags",
        "preflight",
        "-e",
        json.dumps({"_elastickv_firewall_file": str(rules)}),
    ]
    output = controller.run(controller.hosts(), "site.yml", *words, "--check", fails=True)
    assert "add -e elastickv_remove_protection=firewall to this command" in output


@pytest.mark.e2e
def test_backups_do_not_stop_using_tls(controller, tmp_path):
    controller.identities(1)
    controller.write("config/n1/protections", "tls\n")
    backups = {"elastickv_backup_repository": str(tmp_path / "repository"), "elastickv_backup_password": "password"}
    output = controller.run(controller.hosts(n1=backups), "playbooks/backup.yml", "--check", fails=True)
    assert "add -e elastickv_remove_protection=tls to this command" in output
