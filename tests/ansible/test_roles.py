"""Checks conventions of the roles: complete argument specs, no ignored errors, and current READMEs."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from jinja2.nativetypes import NativeTemplate

from tests.ansible import role_docs
from tests.ansible.plugins import PROJECT, all_filters, filters

ROLES = role_docs.roles()
FOLDERS = ("roles", "playbooks", "inventories")
YAML = sorted(p for d in FOLDERS for p in (PROJECT / d).rglob("*.yml"))


def names(values: list[Path]) -> list[str]:
    return [str(value.relative_to(PROJECT)) for value in values]


def specs_of(role: Path) -> dict[str, Any]:
    return dict(role_docs.load(role / "meta" / "argument_specs.yml")["argument_specs"])


def options_of(*roles: Path) -> dict[str, Any]:
    entries = [entry for role in roles for entry in specs_of(role).values()]
    return {name: option for entry in entries for name, option in (entry.get("options") or {}).items()}


def tasks(found: list[dict[str, Any]], outer: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Return the tasks of a file or a play, each with the `delegate_to` of its blocks, and their `vars` in `sees`."""
    for own in found:
        task = outer | own | {"sees": outer.get("sees", {}) | own.get("vars", {})}
        yield task
        for part in ("block", "rescue", "always", "tasks", "pre_tasks", "post_tasks"):
            yield from tasks(own.get(part) or [], {key: task[key] for key in ("sees", "delegate_to") if key in task})


TEXTS = {file: file.read_text(encoding="utf-8") for file in YAML}
TASKS = [
    (file, task)
    for file in YAML
    if isinstance(loaded := yaml.load(TEXTS[file], yaml.CSafeLoader), list)
    for task in tasks(loaded, {})
]


def place(file: Path, task: dict[str, Any]) -> str:
    return f"{file.relative_to(PROJECT)}: {task.get('name')}"


@pytest.mark.parametrize("role", ROLES, ids=names(ROLES))
def test_defaults_and_specs_agree(role: Path) -> None:
    """Every default has a spec, every optional spec has a default, and the values are the same."""
    defaults = role_docs.load(role / "defaults" / "main.yml") or {}
    options = options_of(role)
    assert set(defaults) == {name for name, option in options.items() if not option.get("required")}
    for name, option in options.items():
        assert option.get("description"), name
        assert option.get("type"), name
        if "default" in option and option["default"] != defaults[name]:
            assert NativeTemplate(str(defaults[name])).render() == option["default"], name


@pytest.mark.parametrize("role", ROLES, ids=names(ROLES))
def test_every_spec_has_its_tasks(role: Path) -> None:
    for entry in specs_of(role):
        assert (role / "tasks" / f"{entry}.yml").exists()


INCLUDES = [
    (place(file, task), task[action], task.get("vars", {}))
    for file, task in TASKS
    for action in ("ansible.builtin.include_role", "ansible.builtin.import_role")
    if action in task
]


def test_every_entry_point_has_a_spec():
    entries = {role: specs_of(role) for role in ROLES}
    assert INCLUDES
    for where, include, _ in INCLUDES:
        entry = include.get("tasks_from", "main")
        pattern = re.sub(r"{{.*}}", "*", include["name"]).rpartition(".")[2]
        files = list(role_docs.ROLES.glob(f"{pattern}/tasks/{entry}.yml"))
        assert files, where
        assert all(entry in entries[file.parents[1]] for file in files), where


def test_roles_get_their_inputs_through_declared_variables():
    """A name with two underscores belongs to the task."""
    declared = options_of(*ROLES)
    given = [(where, name) for where, _, variables in INCLUDES for name in variables if name.startswith("_elastickv")]
    assert given
    assert [(where, name) for where, name in given if name not in declared] == []


def test_lists_may_be_text_with_commas():
    """Only the filter _elastickv_names makes a list of such a text. Plugins call it by themselves."""
    lists = [name for name, option in options_of(*ROLES).items() if option["type"] == "list" and name[0] != "_"]
    unfiltered = re.compile(
        rf"(?<![\w.'\"])({'|'.join(lists)})\b(?!( \| default\([^)]*\))?\s+\|\s+elastickv\.cluster\._elastickv_names)"
    )
    files = [*PROJECT.glob("roles/*/templates/*"), *(file for file in YAML if "meta" not in file.parts)]
    found = []
    for file in files:
        expressions = re.findall(r"(?s){{.*?}}|{%.*?%}", file.read_text(encoding="utf-8"))
        expressions += [str(task.get("when")) for where, task in TASKS if where == file]
        found += [
            f"{file.relative_to(PROJECT)}: {name}" for text in expressions for name, _ in unfiltered.findall(text)
        ]
    assert lists
    assert found == []


def test_readmes_are_current() -> None:
    assert role_docs.stale() == [], "run: python -m tests.ansible.role_docs"


def test_every_variable_of_an_inventory_is_known() -> None:
    known = filters("elastickv_variables").specs_of()
    for file in (PROJECT / "inventories").rglob("*.yml"):
        for name in re.findall(r"^\s*(elastickv_\w+):", file.read_text(encoding="utf-8"), re.MULTILINE):
            assert name in {*known, "elastickv_endpoint", "elastickv_monitoring"}, f"{file}: {name}"  # or a group


@pytest.mark.parametrize("file", YAML, ids=names(YAML))
def test_no_error_is_ignored_and_nothing_goes_through_a_shell(file: Path) -> None:
    text = file.read_text(encoding="utf-8")
    assert "ignore_errors" not in text
    assert not re.search(r"ansible\.builtin\.(shell|raw):", text)


def test_every_task_has_a_name() -> None:
    for file in (PROJECT / "roles").rglob("tasks/*.yml"):
        for task in role_docs.load(file) or []:
            assert task.get("name"), file


def test_the_result_of_a_task_that_cannot_fail_is_read_later():
    for number, (file, task) in enumerate(TASKS):
        if task.get("failed_when") is False:
            assert "register" in task, place(file, task)
            others = [text for other, text in TEXTS.items() if other != file and other.parents[1] == file.parents[1]]
            later = [str(one | {"register": "", "block": ""}) for where, one in TASKS[number + 1 :] if where == file]
            assert re.search(rf"\b{task['register']}\b", " ".join(later + others)), place(file, task)


def test_every_internal_variable_is_defined_somewhere():
    """Ansible notices a wrong name only when it gets there, which may be on the day of a disaster."""
    text = "\n".join(TEXTS.values())
    name = r"(?<![\w.])_+elastickv\w*[^\W_]\b"
    defined = {*re.findall(rf"({name}):", text), *re.findall(rf"(?:register|loop_var|index_var): ({name})", text)}
    assert set(re.findall(name, text)) - defined == set()


def filters_in(*folders: str) -> set[str]:
    """Return the full names that follow a pipe, or that are arguments of `map`, and the short names of filters."""
    call = re.compile(r"(?:\|\s*|map\(')(elastickv\.cluster\.\w+|_*elastickv_\w+)")
    files = [file for folder in folders for pattern in ("*.yml", "*.j2") for file in (PROJECT / folder).rglob(pattern)]
    return {name for file in files for name in call.findall(file.read_text(encoding="utf-8"))}


def test_every_filter_that_is_called_exists():
    """Ansible notices a wrong name only when it evaluates the expression."""
    assert filters_in(*FOLDERS, "molecule") - {f"elastickv.cluster.{name}" for name in all_filters()} == set()


def test_every_internal_filter_is_called():
    internal = {f"elastickv.cluster.{name}" for name in all_filters() if name.startswith("_")}
    assert internal
    assert internal - filters_in(*FOLDERS) == set()


def test_no_result_hides_a_variable():
    """What a task registers or sets as a fact overrides `vars` until the playbook ends."""
    stored = {task["register"] for _, task in TASKS if "register" in task}
    stored |= {name for _, task in TASKS for name in task.get("ansible.builtin.set_fact", ())}
    given = {name for _, task in TASKS for name in task["sees"]}
    given |= {name for file in PROJECT.glob("roles/*/vars/main.yml") for name in role_docs.load(file)}
    assert {name for name in stored & given if name.startswith("__")} == set()


MAY_ASK_WHAT_HAS_CHANGED = {
    "roles/elastickv_node/tasks/roll.yml: Determine whether the node must be changed": "that task only compares",
    "roles/elastickv_firewall/tasks/configure.yml: Wait until the cluster is healthy": (
        "otherwise this run has just seen that the cluster is healthy with these rules"
    ),
}


def test_no_step_depends_on_a_change_in_the_same_run():
    """After an interruption, the next run would find nothing to change, and leave the step out for ever."""
    change = re.compile(r"\bis (not )?changed?\b|[.'\"](changed|actions|loaded)\b")
    only_reported = ("name", "changed_when", "sees", "block", "rescue", "always", "tasks", "pre_tasks", "post_tasks")
    found = set()
    for file, task in TASKS:
        expressions = re.findall(r"(?s){{.*?}}", str([task[key] for key in task if key not in only_reported]))
        conditions = [str(task.get(key, "")) for key in ("when", "until", "failed_when")]
        if "notify" in task or "handlers" in task or change.search(" ".join(expressions + conditions)):
            found.add(place(file, task))
    for file in PROJECT.glob("roles/*/vars/main.yml"):
        found |= {f"{file}: {name}" for name, value in role_docs.load(file).items() if change.search(str(value))}
    assert found == set(MAY_ASK_WHAT_HAS_CHANGED)


def is_on_the_controller(task: dict[str, Any]) -> bool:
    host = str(task.get("delegate_to", ""))
    return "localhost" in host or "127.0.0.1" in host or task.get("connection") == "local" or "local_action" in task


def test_the_controller_needs_no_sudo():
    """The variable ansible_become of an inventory has precedence over `become: false`."""
    delegated = [(file, task) for file, task in TASKS if is_on_the_controller(task)]
    assert delegated
    assert [place(file, task) for file, task in delegated if task["sees"].get("ansible_become") is not False] == []


FOR_THE_CONTROLLER = {
    "elastickv_certificates": "the key of the authority is there",
    "elastickv_endpoint": "the key of the authority is there",
    "elastickv_image": "it builds the image on the controller",
    "elastickv_monitoring": "the key of the authority is there",
    "elastickv_proof": "its clients run on the controller if they can",
}


def test_the_controller_does_not_connect_to_nodes():
    """It may be behind a bastion host, so questions to the cluster are answered by a host whose node runs."""
    for file, task in TASKS:
        if is_on_the_controller(task) and not set(FOR_THE_CONTROLLER) & set(file.parts):
            local = {"ansible.builtin.copy", "ansible.builtin.file", "elastickv.cluster.elastickv_files", "block"}
            assert local & set(task), f"{place(file, task)}: delegate it to _elastickv_asked.host (roles/elastickv)"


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
        if not re.search(r"import_playbook: (proof_start|site|scale|parts/new_cluster)\.yml", TEXTS[file])
    }
    assert without == {"bundle", "drill", "proof_finish", "proof_start", "status", "verify"}
