"""The settings of ansible-core must not change what the playbooks do. test_rolling_changes.py shows it with nodes."""

import json

import pytest
import yaml
from ansible import constants

from tests.ansible.plugins import PROJECT, filters

settings = filters("elastickv_ansible_settings")

PLAYBOOKS = [PROJECT / "site.yml", *sorted(PROJECT.glob("playbooks/*.yml"))]
FILES = [*PLAYBOOKS, *sorted(PROJECT.glob("playbooks/parts/*.yml"))]
DEFAULTS = {name: one.get("default") for name, one in constants.config.get_configuration_definitions().items()}


def load(file):
    return yaml.load(file.read_text(encoding="utf-8"), yaml.CSafeLoader)


def first_play(file):
    imported = (first := load(file)[0]).get("ansible.builtin.import_playbook")
    return first_play(file.parent / imported) if imported else first


@pytest.mark.parametrize("file", FILES, ids=[str(file.relative_to(PROJECT)) for file in FILES])
def test_no_play_takes_a_keyword_from_the_settings(file):
    for play in (play for play in load(file) if "hosts" in play):
        fixed = {key: play.get(key) for key in ("gather_facts", "strategy", "timeout")}
        assert fixed == {"gather_facts": False, "strategy": "ansible.builtin.linear", "timeout": 0}, play["name"]
        assert "any_errors_fatal" in play, play["name"]


def test_every_playbook_begins_with_the_check_of_the_settings():
    unchecked = {file.stem for file in PLAYBOOKS if "_elastickv_with_safe_settings" not in first_play(file)["hosts"]}
    assert unchecked == {"proof_finish"}, "only the end of other playbooks"


def test_the_check_knows_all_tags():
    def tags(part):
        if isinstance(part, dict):
            return {*part.get("tags", ()), *tags(list(part.values()))}
        return set().union(*map(tags, part)) if isinstance(part, list) else set()

    files = [*FILES, *PROJECT.glob("playbooks/tasks/*.yml"), *PROJECT.glob("roles/*/tasks/*.yml")]
    assert tags([load(file) for file in files]) - {"always", "never", "processes"} == settings.TAGS


def test_no_default_is_merged_into_a_mapping_of_the_inventory():
    """With hash_behaviour = merge, the inventory could not remove a key of such a default."""
    defaults = [load(file) for file in PROJECT.glob("roles/*/defaults/main.yml")]
    assert [name for one in defaults for name, value in one.items() if value and isinstance(value, dict)] == []


@pytest.mark.parametrize(
    ("name", "value", "written", "in_new_releases"),
    [
        ("TAGS_RUN", ["web"], "run in [tags]", True),
        ("TAGS_RUN", ["all", "never"], "ANSIBLE_RUN_TAGS", True),
        ("TAGS_SKIP", ["debug", " firewall"], "skip in [tags]", True),
        ("DEFAULT_PRIVATE_ROLE_VARS", True, "private_role_vars", True),
        ("DEFAULT_KEEP_REMOTE_FILES", True, "keep_remote_files", True),
        ("DEFAULT_UNDEFINED_VAR_BEHAVIOR", False, "error_on_undefined_vars", False),
        ("DEFAULT_NULL_REPRESENTATION", "", "null_representation", False),
    ],
)
def test_a_harmful_setting_is_named(name, value, written, in_new_releases):
    [problem] = settings.problems(DEFAULTS | {name: value}, (2, 18))
    assert written in problem
    assert settings.problems(DEFAULTS | {name: value}, (2, 19)) == [problem] * in_new_releases


def test_the_tags_of_other_playbooks_do_no_harm():
    assert settings.problems(DEFAULTS | {"TAGS_RUN": ["all", "web"], "TAGS_SKIP": ["debug", "never"]}, (2, 17)) == []


@pytest.mark.e2e
def test_a_setting_cannot_skip_its_own_refusal(controller, tmp_path):
    controller.write("ansible.cfg", "[tags]\nskip = always\n")
    assert "Nothing was changed. The setting skip in [tags]" in controller.run(
        controller.hosts(), "site.yml", fails=True
    )
    assert not (tmp_path / "data").exists()


@pytest.mark.e2e
def test_the_roles_refuse_an_own_play_whose_hosts_do_not_wait_for_each_other(controller):
    play = {"hosts": "elastickv", "gather_facts": False, "roles": ["elastickv.cluster.elastickv"]}
    file = controller.write(
        "play.yml", json.dumps([play | {"strategy": "ansible.builtin.linear"}, play | {"strategy": "debug"}, play])
    )
    output = controller.run(controller.hosts(), file, fails=True, ANSIBLE_STRATEGY="host_pinned")
    assert output.count("Store the nodes") == 2
    assert "With the strategy host_pinned, the hosts do not wait for each other" in output
