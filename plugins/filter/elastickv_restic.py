# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Turns the variables for backups into the settings of restic, with every password that the repository may have."""

from __future__ import annotations

import ast
import json
import re
import shlex
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

import yaml
from ansible.errors import AnsibleFilterError
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import mapping
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_variables import flaw
from jinja2 import pass_context

_AS_NUMBER = "the number or boolean that Ansible makes of it without quotes, as 342391 of 01234567 or True of yes"


def as_once_read(text: str) -> str:
    """Return what restic got from earlier releases. They wrote JSON, of whose escapes systemd undoes only two."""
    return re.sub(r'\\(["\\])', r"\1", json.dumps(text, ensure_ascii=False)[1:-1])


def _readings(value: Any) -> Iterator[tuple[str, str]]:
    """Yield each password that a repository may have got from this value, also before the value was corrected, and how
    it differs from the one that was meant."""
    if not hasattr(value, "strip"):
        yield str(value), "the word None" if value is None else _AS_NUMBER
        return
    meant = str(value).rstrip("\r\n")
    yield meant, ""
    written_out = as_once_read(meant)
    yield written_out, "the same, but with tabs and other control characters written as in JSON, such as \\t"
    yield written_out + "\\n", "the same, followed by a backslash and the letter n"
    yield written_out + "\\r\\n", "the same, followed by the four characters \\r\\n"
    yield as_once_read(str(value)), "the same, followed by \\n for each line end, with a backslash and a letter"
    for read in (yaml.safe_load, ast.literal_eval):  # inventories in YAML, and INI files
        with suppress(yaml.YAMLError, ValueError, SyntaxError, TypeError):
            if re.fullmatch(r"[\w.:+-]+", meant) and isinstance(number := read(meant), int | float):
                yield str(number), _AS_NUMBER


def _options(value: Any) -> list[str]:
    try:
        return [word for item in ([value] if isinstance(value, str) else value) for word in shlex.split(str(item))]
    except (ValueError, TypeError) as error:
        raise AnsibleFilterError(f"elastickv_backup_restic_options must be a list of options: {error}") from None


@pass_context
def restic_settings(variables: Any, _host: str) -> dict[str, Any]:
    """Return the option `settings` of the module elastickv_restic for the present host."""
    current, previous = (variables.get(f"elastickv_backup_{name}", "") for name in ("password", "previous_password"))
    passwords: dict[str, dict[str, Any]] = {}
    for value, is_previous in [(current, False), *([(previous, True)] if previous not in ("", None) else [])]:
        for text, like in _readings(value):
            if "\0" not in text:
                passwords.setdefault(text, {"password": text, "misread_as": like, "previous": is_previous})
    further = mapping(variables, "elastickv_backup_environment")
    environment = {str(name): str(value).rstrip("\r\n") for name, value in further.items()}
    repository = environment.pop("RESTIC_REPOSITORY", variables.get("elastickv_backup_repository", ""))
    if options := _options(variables.get("elastickv_backup_restic_options") or []):
        environment["ELASTICKV_RESTIC_OPTIONS"] = shlex.join(options)
    return {
        # Another reading would be another repository.
        "repository": as_once_read(str(repository)),
        "passwords": list(passwords.values()),
        "flaw": flaw(current) if current != "" else "",
        "environment": environment,
    }


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_restic_settings": restic_settings}
