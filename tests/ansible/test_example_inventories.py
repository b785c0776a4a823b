"""The inventories that operators copy."""

import pytest
import yaml

from tests.ansible.plugins import PROJECT, filters

INVENTORIES = PROJECT / "inventories"


def variables_of(path):
    return yaml.safe_load(path.read_text(encoding="utf-8"))


@pytest.mark.parametrize("path", sorted(INVENTORIES.glob("**/vault.yml.example")), ids=lambda path: path.parts[-4])
def test_each_secret_that_is_copied_from_the_example_gets_a_warning(path):
    variables = {name.removeprefix("vault_"): value for name, value in variables_of(path).items() if value}
    warnings = filters("elastickv_inventory").static_warnings(["n1"], {"n1": variables})
    assert {text.split()[0] for text in warnings if "from vault.yml.example" in text} == set(variables)
    assert not any("change-" in text for text in warnings)


@pytest.mark.parametrize("name", ["production", "hardened", "zones", "five_nodes", "four_nodes", "second_cluster"])
def test_nodes_survive_a_restart_of_docker(name):
    variables = variables_of(INVENTORIES / name / "group_vars/elastickv/main.yml")
    assert variables["elastickv_docker_engine_options"]["live-restore"]


def test_the_alerts_of_production_have_a_receiver():
    variables = variables_of(INVENTORIES / "production/group_vars/elastickv_monitoring/main.yml")
    assert variables["elastickv_monitoring_receiver"]
