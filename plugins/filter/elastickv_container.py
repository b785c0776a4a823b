# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Recognizes an unchanged container from the facts of its host, which saves a call of docker_container."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import texts

NO_SETTINGS = ("name", "pull", "state", "command_handling")
"""Options of docker_container that say how the module works."""


def runs_with(host: Mapping[str, Any], options: Mapping[str, Any]) -> bool:
    """Report whether the container certainly runs with these options of community.docker.docker_container.

    `host` is a result of elastickv_host. False only means that docker_container has to decide.
    """
    container = host.get("container")
    if not container or container["status"] != "running" or container["image"] != host["image"].get("id"):
        return False
    # The facts do not have the environment, so any variable counts as a difference.
    found = {**container["settings"], "env": {}}
    return all(name in NO_SETTINGS or (name in found and _matches(found[name], options[name])) for name in options)


def _matches(found: Any, wanted: Any) -> bool:
    if isinstance(wanted, Mapping):  # the image adds labels, and the engine adds options of the log
        return all(found.get(key) == value for key, value in texts(wanted).items())
    if isinstance(wanted, list):
        return bool([str(word) for word in wanted] == found)
    return str(wanted) == str(found)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_runs_with": runs_with}
