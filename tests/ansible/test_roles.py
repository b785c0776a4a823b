"""Checks conventions of the roles: complete argument specs, no ignored errors, and current READMEs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jinja2
import pytest
import yaml

from tests.ansible import role_docs
from tests.ansible.plugins import PROJECT

ROLES = role_docs.roles()
FOLDERS = ("roles", "playbooks", "inventories")
YAML = sorted(p for d in FOLDERS for p in (PROJECT / d).rglob("*.yml"))


def names(values: list[Path]) -> list[str]:
    return [str(value.relative_to(PROJECT)) for value in values]


@pytest.mark.parametrize("role", ROLES, ids=names(ROLES))
def test_defaults_and_specs_agree(role: Path) -> None:
    """Every default has a spec, every optional spec has a default, and the values are the same."""
    defaults = role_docs.load(role / "defaults" / "main.yml") or {}
    specs = role_docs.load(role / "meta" / "argument_specs.yml")["argument_specs"]
    options: dict[str, Any] = {}
    for entry in specs.values():
        options |= entry.get("options") or {}
    assert set(defaults) == {name for name, option in options.items() if not option.get("required")}
    for name, option in options.items():
        assert option.get("description"), name
        assert option.get("type"), name
        if "default" in option and option["default"] != defaults[name]:
            # The default may read the old name of the variable.
            without_old_names = jinja2.Template(json.dumps(defaults[name])).render()
            assert "| default(" in str(defaults[name]), name
            assert without_old_names.strip('"') == json.dumps(option["default"]), name


@pytest.mark.parametrize("role", ROLES, ids=names(ROLES))
def test_every_entry_point_has_a_spec(role: Path) -> None:
    specs = role_docs.load(role / "meta" / "argument_specs.yml")["argument_specs"]
    for entry in specs:
        assert (role / "tasks" / f"{entry}.yml").exists()


def test_readmes_are_current() -> None:
    assert role_docs.stale() == [], "run: python -m tests.ansible.role_docs"


def test_every_variable_of_an_inventory_is_known() -> None:
    from tests.ansible.plugins import filters

    known = set(filters("elastickv_topology").known_options(str(PROJECT / "roles")))
    for file in (PROJECT / "inventories").rglob("*.yml"):
        for name in re.findall(r"^\s*(elastickv_\w+):", file.read_text(encoding="utf-8"), re.MULTILINE):
            assert name in known, f"{file}: {name}"


@pytest.mark.parametrize("file", YAML, ids=names(YAML))
def test_no_error_is_ignored_and_nothing_goes_through_a_shell(file: Path) -> None:
    text = file.read_text(encoding="utf-8")
    assert "ignore_errors" not in text
    assert not re.search(r"ansible\.builtin\.(shell|raw):", text)


def test_every_task_has_a_name() -> None:
    for file in (PROJECT / "roles").rglob("tasks/*.yml"):
        for task in yaml.safe_load(file.read_text(encoding="utf-8")) or []:
            assert task.get("name"), file


def test_tasks_that_cannot_fail_register_their_result() -> None:
    """Later tasks must check the result of a task with `failed_when: false`."""
    for file in (PROJECT / "roles").rglob("tasks/*.yml"):
        text = file.read_text(encoding="utf-8")
        assert text.count("failed_when: false") <= text.count("register:"), file


def tasks(found: list[dict[str, Any]], delegated: str = "") -> Iterator[tuple[dict[str, Any], str]]:
    """Return the tasks of a file or a play, with the host to which each one is delegated."""
    for task in found:
        host = str(task.get("delegate_to", delegated))
        yield task, host
        for part in ("block", "rescue", "always", "tasks", "pre_tasks", "post_tasks"):
            yield from tasks(task.get(part) or [], host)


FOR_THE_CONTROLLER = {
    "elastickv_certificates": "the key of the authority is there",
    "elastickv_image": "it builds the image on the controller",
    "elastickv_monitoring": "the key of the authority is there",
    "elastickv_proof": "its clients run on the controller if they can",
}


@pytest.mark.parametrize("file", YAML, ids=names(YAML))
def test_the_controller_does_not_connect_to_nodes(file: Path) -> None:
    """It may be behind a bastion host, so questions to the cluster are answered by a host whose node runs."""
    loaded = role_docs.load(file)
    if not isinstance(loaded, list) or set(FOR_THE_CONTROLLER) & set(file.parts):
        return
    for task, host in tasks(loaded):
        local = {"ansible.builtin.copy", "ansible.builtin.file"}
        if "localhost" in host or "127.0.0.1" in host or task.get("connection") == "local" or "local_action" in task:
            assert local & set(task), f"{task.get('name')}: delegate it to _elastickv_asked.host (roles/elastickv)"


def test_a_later_backup_does_not_replace_the_one_of_the_same_day() -> None:
    defaults = role_docs.load(PROJECT / "roles" / "elastickv_backup" / "defaults" / "main.yml")
    assert "--keep-within=2d" in defaults["elastickv_backup_keep"]


def test_all_containers_use_the_log_driver_of_the_inventory() -> None:
    drivers = {found for file in YAML for found in re.findall(r" log_driver: (.*)", file.read_text(encoding="utf-8"))}
    assert drivers == {'"{{ elastickv_node_log_driver }}"'}


def test_every_playbook_that_changes_something_can_be_proved() -> None:
    """A playbook may also get the proof from another one that it imports."""
    without = {
        file.stem
        for file in (PROJECT / "playbooks").glob("*.yml")
        if not re.search(r"import_playbook: (proof_start|site|scale)\.yml", file.read_text(encoding="utf-8"))
    }
    assert without == {"bundle", "drill", "proof_finish", "proof_start", "status", "verify"}
