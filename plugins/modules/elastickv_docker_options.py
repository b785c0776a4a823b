#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_docker_options
short_description: Merge options into the settings of the Docker engine
description:
  - Keeps all other options, and copies the former file to C(daemon.json.before-elastickv). It restarts nothing.
  - The options may have secrets, such as the password of a proxy. So the file is merged on the host, differences are
    shown without secrets, and only root may read a file that has one. No file gets a wider mode.
options:
  options:
    description: The options, as JSON. Of a mapping, Ansible would hide each number and word in all messages.
    type: str
    required: true
  path: {description: The file with the settings., type: path, default: /etc/docker/daemon.json}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Let containers survive a restart of the engine
  elastickv.cluster.elastickv_docker_options:
    options: "{{ {'live-restore': true} | to_json }}"
"""

RETURN = r"""
differs: {description: "Whether the file had other options, so the engine must restart.", type: bool, returned: success}
exposed: {description: "Whether other users could read a secret, or the copy of one.", type: bool, returned: success}
"""

import json
import os
import re
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths

SECRET = re.compile(
    r'(?<=")(?P<name>[^"]*(?:token|password|secret|auth)[^"]*":\s*")(?:\\.|[^"])+|[^"]+(?=@)', re.IGNORECASE
)
"""The value of an option with such a name, and all before an @, because the address of a proxy needs no scheme."""


def merged(present: Any, wanted: Any) -> Any:
    if not (isinstance(present, dict) and isinstance(wanted, dict)):
        return wanted
    return present | {name: merged(present.get(name), value) for name, value in wanted.items()}


def masked(text: str) -> str:
    return SECRET.sub(lambda found: f"{found['name'] or ''}********", text)


def mode_for(text: str) -> str:
    return "0644" if masked(text) == text else "0600"


def merge(module: AnsibleModule, path: str, wanted: Any) -> dict[str, Any]:
    copy, before, exposed = f"{path}.before-elastickv", paths.read(path) or "", False
    for file in (path, copy):
        if (text := paths.read(file)) and mode_for(text) == "0600" and os.stat(file).st_mode & 0o007:
            exposed |= paths.write(module, file, text, "0600")
    present = json.loads(before.strip() or "{}")
    # A different order or indentation of the same options must not restart the engine.
    if (options := merged(present, wanted)) == present:
        return {"changed": exposed, "differs": False, "exposed": exposed}
    after = json.dumps(options, indent=2, sort_keys=True) + "\n"
    paths.make_directory(module, os.path.dirname(path))
    if before:
        paths.write(module, copy, before, "0600")
    paths.write(module, path, after, mode_for(after))
    diff = {"before_header": path, "after_header": path, "before": masked(before), "after": masked(after)}
    return {"changed": True, "differs": True, "exposed": exposed, "diff": diff}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "options": {"type": "str", "required": True, "no_log": True},
            "path": {"type": "path", "default": "/etc/docker/daemon.json"},
        },
        supports_check_mode=True,
    )
    path = module.params["path"]
    try:
        module.exit_json(**merge(module, path, json.loads(module.params["options"])))
    except OSError as error:
        module.fail_json(msg=f"{path} cannot be changed: {error.strerror or error}")
    except ValueError as error:
        module.fail_json(msg=f"{path} was not changed, because it is not valid JSON: {error}")


if __name__ == "__main__":
    main()
