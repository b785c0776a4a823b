"""The inventories that operators copy."""

import pytest
import yaml

from tests.ansible.plugins import PROJECT, filters

INVENTORIES = PROJECT / "inventories"


def variables_of(path):
    return yaml.safe_load(path.read_text(encoding="utf-8"))


@pytest.mark.parametrize("path", sorted(INVENTORIES.glob("**/vault.yml.example")), ids=lambda path: path.parts[-4])
def test_each_secret_that_is_copied_from_the_example_is_refused(path):
    variables = {name.removeprefix("vault_"): value for name, value in variables_of(path).items() if value}
    problems = filters("elastickv_variables").secret_problems(variables)
    assert {text.split()[0] for text in problems if "from vault.yml.example" in text} == set(variables)
    assert not any("change-" in text for text in problems)


def test_a_cluster_can_get_rid_of_the_secrets_of_the_example():
    problems = filters("elastickv_variables").secret_problems
    former = {"redis_previous_passwords": ["change-me"], "backup_previous_password": "change-this-password"}
    passwords = former | {"redis_password": "new", "backup_password": "new"}
    assert problems({f"elastickv_{name}": value for name, value in passwords.items()}) == []
    keys = {"elastickv_dynamo_credentials": {"app-one": "change-me-too", "app-two": "new"}}
    assert (len(problems(keys)), problems(keys | {"_elastickv_rotates": True})) == (1, [])
    assert problems({"elastickv_grpc_tokens": {"change-this-token": "admin"}, "_elastickv_rotates": True})


@pytest.mark.parametrize("path", sorted(INVENTORIES.glob("**/vault.yml.example")), ids=lambda path: path.parts[-4])
def test_no_secret_of_an_example_has_a_default(path):
    used = variables_of(path.with_name("main.yml"))
    secrets = [name for name, value in variables_of(path).items() if value]
    assert [used[name.removeprefix("vault_")] for name in secrets] == [f"{{{{ {name} }}}}" for name in secrets]


@pytest.mark.e2e
def test_an_example_without_its_vault_is_refused(controller):
    main = "group_vars/elastickv/main.yml"
    controller.write(main, (INVENTORIES / "five_nodes" / main).read_text())
    output = controller.run(controller.hosts(), "site.yml", "--check", fails=True)
    assert "no value for elastickv_redis_password, elastickv_dynamo_credentials, elastickv_grpc_tokens," in output
    assert "need the file group_vars/elastickv/vault.yml" in output


@pytest.mark.parametrize("name", ["production", "hardened", "zones", "five_nodes", "four_nodes", "second_cluster"])
def test_nodes_survive_a_restart_of_docker(name):
    variables = variables_of(INVENTORIES / name / "group_vars/elastickv/main.yml")
    assert variables["elastickv_docker_engine_options"]["live-restore"]


def test_the_alerts_of_production_have_a_receiver():
    variables = variables_of(INVENTORIES / "production/group_vars/elastickv_monitoring/main.yml")
    assert variables["elastickv_monitoring_receiver"]
