"""Tests how hosts are judged by the results of the module elastickv_host."""

import json
from typing import Any

import pytest

from tests.ansible import role_docs
from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import filters, module, run_module

judge = filters("elastickv_hosts")

LIMITS = {"disk_bytes": 1 << 30, "memory_bytes": 1 << 28, "fsync_ms": 100, "clock_seconds": 1.0}
NODE = nodes_of(1)[0]
GOOD: dict[str, Any] = {
    "now": 100.5,
    "ended": 100.6,
    "ports": {"raft": {"state": "free"}, "redis": {"state": "own"}},
    "peers": {"n2": "open", "n3": "refused"},
    "disk": {"free_bytes": 1 << 40, "measured_at": "/var/lib", "fsync_ms": 3.0},
    "memory_bytes": 1 << 34,
}


def host_problems(**changes: Any) -> list[str]:
    found = judge.host_problems(NODE, GOOD | changes, LIMITS, [100.0, 101.0])
    assert isinstance(found, list)
    return found


def test_a_good_host() -> None:
    assert host_problems() == []


@pytest.mark.parametrize(
    ("changes", "value", "remedy"),
    [
        ({"ports": {"redis": {"state": "taken", "by": "redis-server"}}}, "10.0.0.11:6379", "elastickv_redis_port"),
        ({"ports": {"raft": {"state": "not_local"}}}, "10.0.0.11", "configure the address on the host"),
        ({"peers": {"n2": "no answer within 2 s"}}, "cannot reach n2", "firewalls"),
        ({"peers": {"n2": "no answer"}, "files": {"firewall": "table"}}, "cannot reach n2", "--tags firewall"),
        ({"disk": {"free_bytes": 1 << 20, "measured_at": "/"}}, "1 MiB are free", "free some space"),
        ({"disk": GOOD["disk"] | {"fsync_ms": 250.0}}, "250 ms", "faster disk"),
        ({"disk": GOOD["disk"] | {"unwritable": "Read-only file system"}}, "Read-only", "writable"),
        ({"memory_bytes": 1 << 20}, "1 MiB of memory", "more"),
        ({"now": 103.0, "ended": 107.0}, "6.0 s from", "synchronize"),
        ({"now": 95.0, "ended": 95.1}, "5.0 s from", "synchronize"),
    ],
)
def test_bad_hosts(changes: dict[str, Any], value: str, remedy: str) -> None:
    found = host_problems(**changes)
    assert len(found) == 1, found
    assert found[0].startswith("n1:")
    assert value in found[0]
    assert remedy in found[0]


def test_a_new_machine_need_not_reach_the_members_yet():
    variables = {f"elastickv_preflight_{name}": str(limit) for name, limit in LIMITS.items()}
    seen = GOOD | {"reachable": True, "controller_clock": [100.0, 101.0], "peers": {"n2": "no answer within 2 s"}}
    decision = {"add": [], "replace": [], "refusals": []}
    assert "cannot reach n2" in judge.preflight(variables, NODE, seen, decision)[0]
    assert judge.preflight(variables, NODE, seen, decision | {"add": ["n1"]}) == []
    [problem] = judge.preflight(variables, NODE, {"reachable": False, "why": "timed out"}, decision)
    assert "(timed out); repair the connection, or exclude the host with --limit 'elastickv:!n1'" in problem


# ---- names ----------------------------------------------------------------------------------------------------------


def name_problems(on_n1, on_n2, **both):
    nodes = nodes_of(n1={"ansible_host": "db-1", **both}, n2=both, n3=both)
    resolved = {"n1": on_n1, "n2": on_n2}
    facts = {host: {"reachable": True, "resolved": {"db-1": found}} for host, found in resolved.items()}
    return judge.name_problems(nodes, facts | {"n3": {"reachable": False}})


def test_a_name_that_all_machines_know_is_an_address():
    assert name_problems(["10.0.0.11"], ["10.0.0.11"]) == []


def test_the_line_of_debian_in_etc_hosts_is_named():
    [problem] = name_problems(["127.0.1.1", "10.0.0.11"], ["10.0.0.11"])
    assert problem.startswith("n1: db-1 resolves to 127.0.1.1 on this machine")
    assert "set elastickv_address=10.0.0.11 for this host" in problem


def test_a_name_that_one_machine_does_not_know():
    [problem] = name_problems(["10.0.0.11"], [])
    assert problem.startswith('n1: address "db-1" does not resolve on n2')


def test_nodes_on_one_machine_may_have_names_for_loopback():
    assert name_problems(["127.0.1.1"], ["127.0.1.1"], elastickv_machine="one") == []


# ---- the Docker engine ----------------------------------------------------------------------------------------------

DEFAULTS = role_docs.load(role_docs.ROLES / "elastickv_docker_engine" / "defaults" / "main.yml")
NEW = {
    "debian": 12, "systemd": True, "apparmor": False, "programs": {"docker": False, "apparmor_parser": False},
    "docker_socket": False, "docker_installed": False, "docker_enabled": False, "docker_modules": True,
    "docker_outdated": False,
}  # fmt: skip
READY = NEW | dict.fromkeys(("docker_socket", "docker_installed", "docker_enabled"), True)
READY["programs"] = {"docker": True, "apparmor_parser": True}


@pytest.mark.parametrize(
    ("changes", "more"),
    [
        ({"debian": 12}, []),
        ({"debian": 0}, []),
        ({"debian": 13}, ["docker-cli"]),
        ({"debian": 13, "apparmor": True}, ["docker-cli", "apparmor"]),
        ({"apparmor": True}, ["apparmor"]),
        ({"apparmor": True, "programs": {"docker": False, "apparmor_parser": True}}, []),
        ({"docker_modules": False}, DEFAULTS["elastickv_docker_engine_python_packages"]),
    ],
)
def test_a_new_machine_gets_what_docker_only_recommends(changes, more):
    plan = judge.engine_plan(DEFAULTS, NEW | changes)
    assert plan["packages"] == [*DEFAULTS["elastickv_docker_engine_packages"], *more]
    assert (plan["start"], plan["needed"]) == (True, True)


def test_an_engine_without_its_command_gets_it():
    seen = READY | {"debian": 13, "programs": NEW["programs"]}
    assert judge.engine_plan(DEFAULTS, seen)["packages"] == ["docker-cli"]


def test_the_packages_of_another_source_are_not_mixed_with_those_of_debian():
    variables = DEFAULTS | {"elastickv_docker_engine_packages": "docker-ce, docker-ce-cli"}
    assert judge.engine_plan(variables, NEW | {"debian": 13})["packages"] == ["docker-ce", "docker-ce-cli"]


def test_only_other_options_change_a_running_engine(tmp_path):
    file = tmp_path / "daemon.json"
    file.write_text('{"b": {"x": 1, "y": 2}, "a": 1}')

    def plan(options):
        compared = run_module("elastickv_docker_options", options=json.dumps(options), path=str(file))
        return judge.engine_plan(DEFAULTS | {"elastickv_docker_engine_options": options}, READY, compared)

    assert not plan({})["needed"]
    assert not plan({"a": 1, "b": {"y": 2}})["needed"]
    assert plan({"b": {"y": 3}})["needed"]
    assert json.loads(file.read_text()) == {"a": 1, "b": {"x": 1, "y": 3}}


@pytest.mark.parametrize(("search", "refused"), [("true", True), (False, False), (None, False)])
def test_a_cpu_without_x86_64_v2_is_refused_if_search_is_turned_on(search: Any, refused: bool) -> None:
    variables = {f"elastickv_preflight_{name}": limit for name, limit in LIMITS.items()}
    seen = GOOD | {"reachable": True, "controller_clock": [100.0, 101.0], "missing_cpu_flags": ["sse4_2", "popcnt"]}
    decision = {"add": [], "replace": [], "refusals": []}
    problems = judge.preflight(variables | {"elastickv_json_and_search": search}, NODE, seen, decision)
    assert ["its CPU lacks sse4_2, popcnt" in problem for problem in problems] == [True] * refused


@pytest.mark.parametrize(
    ("account", "inventory", "refused"),
    [("ann", {}, True), ("", {}, False), ("ann", {"elastickv_user_id": 10001}, False)],
)
def test_a_person_with_the_default_id_of_the_node_is_refused(account, inventory, refused):
    variables = {f"elastickv_preflight_{name}": limit for name, limit in LIMITS.items()}
    variables |= {"elastickv_user_id": 10001, "hostvars": {NODE["host"]: inventory}}
    seen = GOOD | {"reachable": True, "controller_clock": [100.0, 101.0], "account": account}
    problems = judge.preflight(variables, NODE, seen, {"add": [], "replace": [], "refusals": []})
    assert ["the account ann has the ID 10001" in problem for problem in problems] == [True] * refused


def test_only_an_account_with_a_shell_counts_as_a_person():
    assert [module("elastickv_host").login_account(number) for number in (0, 65534, 1_999_999)] == ["root", "", ""]
