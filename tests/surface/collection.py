"""Finds the public names of the Ansible collection in a checkout."""

from __future__ import annotations

import configparser
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import yaml

from tests.ansible.plugins import load, use_checkout
from tests.surface.signatures import parameters


def _yaml(file: Path) -> Any:
    return yaml.load(file.read_text(encoding="utf-8"), yaml.CSafeLoader)


def _mappings(value: Any) -> Iterator[dict[str, Any]]:
    """Return all mappings in a YAML document."""
    if isinstance(value, dict):
        yield value
    for each in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from _mappings(each)


def _places(checkout: Path, in_collection: str, setting: str, beside_playbooks: str) -> Iterator[tuple[str, Path]]:
    """Return each directory in which Ansible finds roles or plugins, with the prefix for their names in the list."""
    if (checkout / "galaxy.yml").exists():
        yield "{namespace}.{name}.".format(**_yaml(checkout / "galaxy.yml")), checkout / in_collection
    settings = configparser.ConfigParser()
    settings.read(checkout / "ansible.cfg")
    if directory := settings["defaults"].get(setting):
        yield "", checkout / directory
    yield f"playbooks/{beside_playbooks}/", checkout / "playbooks" / beside_playbooks


def playbooks(checkout: Path) -> Iterator[str]:
    for file in (*checkout.glob("site.yml"), *checkout.glob("playbooks/*.yml")):
        name = file.relative_to(checkout)
        yield str(name)
        parts = list(_mappings(_yaml(file)))
        imported = [file.parent / path for each in parts if (path := each.get("ansible.builtin.import_tasks"))]
        parts += [each for tasks in imported for each in _mappings(_yaml(tasks))]
        yield from (f"{name} --tags {tag}" for each in parts for tag in each.get("tags", ()))


def roles(checkout: Path) -> Iterator[str]:
    """An entry point is public if it has an argument spec, or if a playbook shows its use."""
    for prefix, directory in _places(checkout, "roles", "roles_path", "roles"):
        yield from (prefix + file.parents[1].name for file in directory.glob("*/tasks/main.yml"))
    entries = {
        (file.parents[1].name, entry)
        for file in checkout.glob("roles/*/meta/argument_specs.yml")
        for entry in _yaml(file)["argument_specs"]
    }
    for file in checkout.glob("playbooks/*.yml"):
        used = [each for each in _mappings(_yaml(file)) if "tasks_from" in each]
        entries |= {(each["name"].rpartition(".")[2], each["tasks_from"]) for each in used}
    for role, entry in entries:
        if entry != "main" and (checkout / "roles" / role / "tasks" / f"{entry}.yml").exists():
            yield f"{role} tasks_from {entry}"


def variables(checkout: Path) -> Iterator[str]:
    for file in checkout.glob("roles/*/meta/argument_specs.yml"):
        for entry in _yaml(file)["argument_specs"].values():
            for name, option in (entry.get("options") or {}).items():
                if not name.startswith("_"):
                    yield name
                    yield from (f"{name} = {choice}" for choice in option.get("choices", ()))
    yield from _yaml(checkout / "roles" / "elastickv" / "vars" / "main.yml").get("_elastickv_old_variables", ())


def filters(checkout: Path) -> Iterator[str]:
    use_checkout(checkout)
    for prefix, directory in _places(checkout, "plugins/filter", "filter_plugins", "filter_plugins"):
        for file in directory.glob("*.py"):
            for name, function in load(file, f"surface_{file.stem}").FilterModule().filters().items():
                if name.startswith("_"):
                    continue
                # Jinja itself passes the first argument to such a function.
                called = partial(function, None) if hasattr(function, "jinja_pass_arg") else function
                yield prefix + name + ("" if "/" in prefix else parameters(called))


def modules(checkout: Path) -> Iterator[str]:
    use_checkout(checkout)
    for file in checkout.glob("playbooks/module_utils/*.py"):
        load(file, f"ansible.module_utils.{file.stem}")
    for prefix, directory in _places(checkout, "plugins/modules", "library", "library"):
        for file in directory.glob("*.py"):
            yield from [prefix + file.stem] if "/" in prefix else _module(prefix + file.stem, file)
    yield from (f"callback {file.stem}" for file in checkout.glob("plugins/callback/*.py"))


def _module(name: str, file: Path) -> Iterator[str]:
    module = load(file, f"surface_{file.stem}")
    with patch.object(module, "AnsibleModule", side_effect=InterruptedError) as created, suppress(InterruptedError):
        module.main()
    options = created.call_args.kwargs["argument_spec"]
    yield f"{name}(*, {', '.join(key + ('' if spec.get('required') else '=...') for key, spec in options.items())})"
    yield from (f"{name} {key} = {choice}" for key, spec in options.items() for choice in spec.get("choices", ()))
    yield from (f"{name} returns {key}" for key in yaml.safe_load(module.RETURN) or ())
