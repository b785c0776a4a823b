"""ansible-doc describes the filters for operators. The names of the others begin with an underscore."""

import inspect
import json
import os
import subprocess

import jinja2
import pytest
import yaml

from tests.ansible.plugins import PLUGINS, all_filters, this_collection
from tests.kit.tools import program

FOR_OPERATORS = {name: function for name, function in all_filters().items() if not name.startswith("_")}


def test_exactly_the_filters_for_operators_have_a_page():
    pages = {path.stem for path in PLUGINS.glob("filter/*.yml")}
    assert pages == set(FOR_OPERATORS), "begin the new filter's name with an underscore, or describe it"


def test_ansible_doc_shows_each_filter(tmp_path):
    names = [f"elastickv.cluster.{name}" for name in FOR_OPERATORS]
    environment = os.environ | {"ANSIBLE_COLLECTIONS_PATH": str(this_collection(tmp_path))}
    command = [program("ansible-doc"), "--type", "filter", "--json", *names]
    done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=True)
    shown = json.loads(done.stdout)
    assert [name for name in names if not shown.get(name, {}).get("doc", {}).get("description")] == []
    assert b"WARNING" not in done.stderr


def documentation(name):
    return yaml.safe_load((PLUGINS / "filter" / f"{name}.yml").read_text(encoding="utf-8"))


@pytest.mark.parametrize("name", FOR_OPERATORS)
def test_the_options_are_the_parameters_of_the_filter(name):
    _, *parameters = inspect.signature(FOR_OPERATORS[name]).parameters.values()
    expected = [("_input", True), *((parameter.name, parameter.default is parameter.empty) for parameter in parameters)]
    options = documentation(name)["DOCUMENTATION"]["options"]
    assert [(key, option.get("required", False)) for key, option in options.items()] == expected


@pytest.mark.parametrize("name", FOR_OPERATORS)
def test_the_example_has_the_result_that_its_comment_shows(name):
    environment = jinja2.Environment(undefined=jinja2.StrictUndefined)
    environment.filters |= {f"elastickv.cluster.{key}": function for key, function in FOR_OPERATORS.items()}
    example = documentation(name)["EXAMPLES"]
    (template,) = yaml.safe_load(example).values()
    members = [{"id": "n1", "suffrage": "voter"}, {"id": "n2", "suffrage": "learner"}]
    result = environment.from_string(template).render(
        groups={"elastickv": ["n1", "n2"]},
        hostvars={"n1": {"ansible_host": "10.0.0.11"}, "n2": {"ansible_host": "10.0.0.12"}},
        info={"members": members, "lines": ["cluster 8b1f"]},
    )
    assert example.startswith(f"# {result}\n")
