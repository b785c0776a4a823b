"""Tests elastickv_cluster_name as people type it, and the names that follow from it."""

import re

import jinja2
import pytest

from tests.ansible import role_docs
from tests.ansible.inventories import inventory, nodes_of
from tests.ansible.plugins import PROJECT, filters

naming = filters("elastickv_cluster_name")


@pytest.mark.parametrize(
    ("written", "suffix"),
    [("", ""), (None, ""), ("  ", ""), ("shop", "-shop"), (" Web-Shop\n", "-web-shop"), (2, "-2"), ("a_b", "-a_b")],
)
def test_names_as_people_type_them(written, suffix):
    assert naming.suffix(written) == suffix
    assert naming.problem(["n1"], {"n1": {"elastickv_cluster_name": written}}) == ""


@pytest.mark.parametrize(
    ("written", "cause"),
    [
        *((name, "use letters and digits") for name in ("../etc", "web shop", "a.b", "-a", "a-", "café", ["a"])),
        (False, "put the name in quotes"),
        (1.10, "put the name in quotes"),
        ("x" * 31, "at most 30"),
        ("archive", 'contains "archive"'),
        ("shop-endpoint", 'contains "endpoint"'),
        ("elastickv-shop", 'contains "elastickv"'),
    ],
)
def test_an_invalid_name_is_explained_and_never_becomes_a_path(written, cause):
    assert cause in naming.problem(["n1"], {"n1": {"elastickv_cluster_name": written}})
    with pytest.raises(ValueError, match="elastickv_cluster_name"):
        naming.suffix(written)


def test_all_nodes_need_the_same_name():
    hosts = inventory(3, n1={"elastickv_cluster_name": "shop"}, n2={"elastickv_cluster_name": "Shop"})
    assert "(shop on n1, n2; none on n3)" in naming.problem(list(hosts), hosts)


def test_a_name_that_only_the_play_has_is_refused():
    variables = {"inventory_hostname": "n1", "elastickv_cluster_name": "shop", "hostvars": {"n1": {}}}
    check = filters("elastickv_variables").variable_problems
    assert "set it in the inventory" in check(variables, [])[0]
    assert check(variables | {"hostvars": {"n1": variables}}, []) == []


@pytest.mark.parametrize(("name", "named"), [("", "elastickv"), ("Shop", "elastickv-shop")])
def test_the_filters_and_the_role_have_the_same_defaults(name, named):
    [node] = nodes_of(1, n1={"elastickv_cluster_name": name})
    defaults = role_docs.load(role_docs.ROLES / "elastickv" / "defaults" / "main.yml")
    of_role = [
        jinja2.Template(defaults[f"elastickv_{key}"]).render(_elastickv_suffix=naming.suffix(name))
        for key in ("container_name", "data_path", "config_path")
    ]
    of_filter = [node["container"], node["data_path"], node["config_path"]]
    assert of_role == of_filter == [named, f"/var/lib/{named}", f"/etc/{named}"]


@pytest.mark.parametrize(("name", "service"), [("", "elastickv-endpoint"), ("shop", "elastickv-shop-endpoint")])
def test_the_endpoint_takes_the_name_from_the_nodes(name, service):
    groups = {"elastickv": ["n1"], "elastickv_endpoint": ["e1"]}
    hostvars = inventory(1, n1={"elastickv_cluster_name": name}) | {"e1": {}}
    assert filters("elastickv_endpoint").endpoint("e1", groups, hostvars)["service"] == service


def test_the_longest_name_fits_the_service_of_the_endpoint():
    service = f"elastickv{naming.suffix('x' * naming.MAX_CHARACTERS)}-endpoint"
    hostvars = inventory(1) | {"e1": {"elastickv_endpoint_service": service}}
    groups = {"elastickv": ["n1"], "elastickv_endpoint": ["e1"]}
    assert filters("elastickv_endpoint_problems").problems(groups, hostvars) == []


@pytest.mark.parametrize(
    "given", ["elastickv_cluster_name=shop", "a=1 elastickv_cluster_name='shop'", '{"elastickv_cluster_name": "shop"}']
)
def test_an_offered_command_keeps_a_name_from_the_command_line(monkeypatch, given):
    controller = filters("elastickv_controller")
    monkeypatch.setattr(controller.context, "CLIARGS", {"extra_vars": (given,)})
    assert controller.ansible_command(["hosts.yml"]).endswith(" -i hosts.yml -e elastickv_cluster_name=shop")


def test_no_role_has_a_path_or_a_name_that_all_clusters_of_a_machine_would_share():
    """After a colon and in --raftDataDir, /var/lib/elastickv is the path in the container."""
    fixed = re.compile(
        r"(?<![:=])/(etc|var|usr|run)/[\w/]*elastickv(?!\{\{|' ~ _elastickv_suffix|\w)"
        r"|\belastickv-(backup|proof|firewall|endpoint|archive|image|verify)\b(?!:)|inet elastickv"
    )
    files = [file for part in ("tasks", "vars", "defaults", "templates") for file in PROJECT.glob(f"roles/*/{part}/*")]
    found = [
        f"{file.relative_to(PROJECT)}: {line.strip()}"
        for file in files
        for line in file.read_text(encoding="utf-8").splitlines()
        if fixed.search(line) and not line.lstrip().startswith("#")
    ]
    assert files
    assert found == []
