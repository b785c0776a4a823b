#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_data
short_description: Move the data of a stopped node aside, or remove it
description:
  - The data directory itself stays, because it may be a mount point.
options:
  path:
    description: Data directory.
    type: path
    required: true
  state:
    description:
      - V(aside) moves the data to the new directory C(aside-<time>) in the data directory.
      - V(removed) removes it, together with all former data.
    type: str
    choices: [aside, removed]
    required: true
  cluster_id:
    description: Required for V(removed). The data of another cluster is refused.
    type: str
  aside:
    description: Name for the new directory instead of C(aside-<time>). It must begin with C(aside-), too.
    type: str
  replacement:
    description: Name of a directory C(aside-<name>) in the data directory, whose content then becomes the data.
    type: str
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Keep what is left of the data
  elastickv.cluster.elastickv_data:
    path: /var/lib/elastickv
    state: aside
"""

RETURN = r"""
aside: {description: The directory with the former data; empty when there was none., type: str, returned: success}
"""

import json
import os
import re
import tempfile
import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths


def move(source: str, names: list[str], target: str) -> None:
    # If this is interrupted, the target has no identity without its data.
    for name in sorted(names, key=lambda name: name == "identity.json"):
        os.rename(os.path.join(source, name), os.path.join(target, name))


def set_aside(path: str, names: list[str], name: str) -> str:
    aside = os.path.join(path, name or time.strftime("aside-%Y%m%dT%H%M%SZ", time.gmtime()))
    # If the names differ, this continues a move that was interrupted.
    if os.path.lexists(aside) and not (name and set(names).isdisjoint(os.listdir(aside))):
        aside = tempfile.mkdtemp(prefix=f"{aside}-")
    os.makedirs(aside, 0o700, exist_ok=True)
    move(path, names, aside)
    return aside


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "required": True},
            "state": {"type": "str", "choices": ["aside", "removed"], "required": True},
            "cluster_id": {"type": "str"},
            "aside": {"type": "str"},
            "replacement": {"type": "str"},
        },
        required_if=[("state", "removed", ["cluster_id"])],
        supports_check_mode=True,
    )
    p = module.params
    path, aside = p["path"], ""
    names = os.listdir(path) if os.path.isdir(path) else []
    source = os.path.join(path, p["replacement"]) if p["replacement"] and not module.check_mode else ""
    if source and not (p["state"] == "aside" and p["replacement"].startswith("aside-") and os.path.isdir(source)):
        module.fail_json(msg=f"{source} is not a directory aside-<name> that can replace the data; nothing was changed")
    if p["aside"] and not re.fullmatch("aside-[^/]+", p["aside"]):
        module.fail_json(msg=f"{p['aside']} is not a name aside-<name>; nothing was changed")
    if p["state"] == "removed":
        try:
            found = json.loads(paths.read(os.path.join(path, "identity.json")) or "{}").get("cluster_id")
        except (ValueError, AttributeError):
            found = "an identity.json that cannot be read"
        if found and found != p["cluster_id"]:
            module.fail_json(msg=f"{path} now contains {found}; its data was not removed")
        for name in sorted(names, key=lambda name: name == "identity.json"):
            paths.remove(module, os.path.join(path, name))
    else:
        names = [name for name in names if name != "lost+found" and not name.startswith("aside-")]
        # Without an identity, and with other names, these are the parts of the replacement that have moved already.
        begun = source and "identity.json" not in names and set(names).isdisjoint(os.listdir(source))
        if names and not begun and not module.check_mode:
            aside = set_aside(path, names, p["aside"])
    if source:
        move(source, os.listdir(source), path)
        os.rmdir(source)
    module.exit_json(changed=bool(names or p["replacement"]), aside=aside)


if __name__ == "__main__":
    main()
