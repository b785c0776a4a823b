"""Finds the public names of the Ansible collection in a checkout."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import yaml

from tests.ansible.plugins import load, use_checkout

COLLECTION = "elastickv.cluster"


def _yaml(file: Path) -> Any:
    return yaml.load(file.read_text(encoding="utf-8"), yaml.CSafeLoader)


def _mappings(value: Any) -> Iterator[dict[str, Any]]:
    """Return all mappings in a YAML document."""
    if isinstance(value, dict):
        yield value
    for each in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from _mappings(each)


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
    yield from (f"{COLLECTION}.{file.parents[1].name}" for file in checkout.glob("roles/*/tasks/main.yml"))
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


def filters(checkout: Path) -> Iterator[str]:
    use_checkout(checkout)
    for file in checkout.glob("plugins/filter/*.py"):
        names = load(file, f"surface_{file.stem}").FilterModule().filters()
        yield from (f"{COLLECTION}.{name}" for name in names if not name.startswith("_"))


def modules(checkout: Path) -> Iterator[str]:
    use_checkout(checkout)
    for file in checkout.glob("plugins/modules/*.py"):
        yield from _module(f"{COLLECTION}.{file.stem}", file)
    yield from (f"callback {file.stem}" for file in checkout.glob("plugins/callback/*.py"))


def _module(name: str, file: Path) -> Iterator[str]:
    module = load(file, f"surface_{file.stem}")
    with patch.object(module, "AnsibleModule", side_effect=InterruptedError) as created, suppress(InterruptedError):
        module.main()
    options = created.call_args.kwargs["argument_spec"]
    yield name
    yield from (f"{name} {key}" for key in options)
    yield from (f"{name} without {key}" for key, spec in options.items() if not spec.get("required"))
    yield from (f"{name} {key} = {choice}" for key, spec in options.items() for choice in spec.get("choices", ()))
    yield from (f"{name} returns {key}" for key in yaml.safe_load(module.RETURN) or ())
