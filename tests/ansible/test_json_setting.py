"""The variable elastickv_json_and_search, with a real node. test_processes.py has it with TLS."""

import json

import pytest

from tests.ansible.controller import SHORT_OUTPUT
from tests.ansible.plugins import filters, run_module

PASSWORD = "planted-password"
PLAYBOOK = """
- hosts: elastickv
  gather_facts: false
  roles: [elastickv.cluster.elastickv]
  tasks:
    - ansible.builtin.import_role: {name: elastickv.cluster.elastickv_node, tasks_from: settings}
"""


@pytest.fixture
def node(controller):
    with controller.cluster(1, f"--redisRequirePass={PASSWORD}") as cluster:
        cluster.wait_until_ready()
        with cluster.nodes[0].redis(password=PASSWORD) as client:
            client.config_set("json-and-search", "no")
        yield cluster.nodes[0]


def setting(node):
    with node.redis(password=PASSWORD) as client:
        return client.config_get("json-and-search")["json-and-search"]


@pytest.mark.e2e
def test_the_variable_decides_only_if_it_is_set(controller, node):
    def run(*words, **variables):
        variables |= {"_elastickv_processes": True, "elastickv_redis_password": PASSWORD}
        hosts = controller.hosts(1, n1={"elastickv_data_path": str(node.data_dir)})
        playbook = controller.write("settings.yml", PLAYBOOK)
        return controller.run(hosts, playbook, "-e", json.dumps(variables), *words, **SHORT_OUTPUT)

    output = run("--check", "--diff", elastickv_json_and_search=True)
    assert ("+json-and-search yes" in output, setting(node)) == (True, "no")
    run(elastickv_json_and_search=True)
    assert setting(node) == "yes"
    run()
    assert setting(node) == "yes"
    run("-e", "elastickv_json_and_search=false")
    assert setting(node) == "no"


@pytest.mark.e2e
def test_the_module_changes_once_and_not_in_check_mode(node):
    def run(check_mode=False, **changes):
        options = {"value": "yes", "login_host": node.ip, "login_password": PASSWORD, "name": "json-and-search"}
        return run_module("elastickv_config", check_mode, **options | changes)

    predicted = run(check_mode=True)
    assert (predicted["changed"], predicted["diff"]["after"], setting(node)) == (True, "json-and-search yes\n", "no")
    assert [run()["changed"], run()["changed"], run(check_mode=True)["changed"]] == [True, False, False]
    assert "WRONGPASS" in run(login_password="the next one")["msg"]
    assert "failed" not in run(check_mode=True, login_password="the next one")
    assert "has no parameter other" in run(check_mode=True, name="other")["msg"]


@pytest.mark.parametrize(("value", "count"), [(None, 0), (True, 0), ("no", 0), ("maybe", 1)])
def test_the_variable_may_have_no_value(value, count):
    checks, variables = filters("elastickv_variables"), {"elastickv_json_and_search": value}
    assert len(checks.value_problems(variables, "n1", variables, checks.specs_of())) == count
