# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Refuses the settings of ansible-core that harm the playbooks, and that a play cannot override."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ansible import constants
from ansible.errors import AnsibleFilterError
from ansible.release import __version__

TAGS = frozenset(
    ("backup", "containers", "docker", "endpoint", "firewall", "image", "node", "preflight", "report", "verify")
)
"""The tags of the tasks that run by default. A test compares them with the playbooks."""


def _harmful(settings: Mapping[str, Any], version: tuple[int, ...]) -> Iterator[tuple[str, str]]:
    """Yield the name of each harmful setting, and what it would do."""
    run, skip = ({tag.strip() for tag in settings[name]} for name in ("TAGS_RUN", "TAGS_SKIP"))
    on_the_command_line = "while the run reports success (give tags on the command line)"
    if run and ("all" not in run or run & {"never", "processes", "tagged"}):
        yield "TAGS_RUN", f"would change which steps run, {on_the_command_line}"
    if skip & {*TAGS, "all", "always", "tagged", "untagged"}:
        yield "TAGS_SKIP", f"would leave out checks or steps, {on_the_command_line}"
    if settings["DEFAULT_PRIVATE_ROLE_VARS"]:
        yield "DEFAULT_PRIVATE_ROLE_VARS", "would hide the defaults of the roles from the playbooks"
    if settings["DEFAULT_KEEP_REMOTE_FILES"]:
        yield "DEFAULT_KEEP_REMOTE_FILES", "would leave passwords and keys in temporary files on the machines"
    if version >= (2, 19):  # it ignores the following settings
        return
    if not settings["DEFAULT_UNDEFINED_VAR_BEHAVIOR"]:
        yield "DEFAULT_UNDEFINED_VAR_BEHAVIOR", "would use the name of a missing variable as a password or a path"
    if settings["DEFAULT_NULL_REPRESENTATION"] is not None:
        yield "DEFAULT_NULL_REPRESENTATION", "would give a value to the variables that have none"


def _as_written(name: str) -> str:
    definition = constants.config.get_configuration_definitions()[name]
    ini = definition["ini"][0]
    return f"{ini['key']} in [{ini['section']}] of ansible.cfg, or {definition['env'][0]['name']},"


def problems(settings: Mapping[str, Any], version: tuple[int, ...]) -> list[str]:
    return [f"The setting {_as_written(name)} {harm}; remove it" for name, harm in _harmful(settings, version)]


def with_safe_settings(hosts: str) -> str:
    """Return the host pattern of a play, or fail. No tag can skip this check, unlike a task."""
    if found := problems(vars(constants), tuple(map(int, __version__.split(".")[:2]))):
        raise AnsibleFilterError(f"Nothing was changed. {'. '.join(found)}")
    return hosts


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_with_safe_settings": with_safe_settings}
