#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_files
short_description: Create and remove several small files and directories at once
description:
  - Does in one step what needs three for each file with M(ansible.builtin.copy). Use C(no_log) for secrets.
options:
  files:
    description: The files and directories, in the order in which they are changed.
    type: list
    elements: dict
    required: true
    suboptions:
      path: {description: Absolute path., type: path, required: true}
      state: {description: What the path should be., type: str, choices: [file, directory, absent], default: file}
      content: {description: Text of the file., type: str}
      mode:
        description:
          - Permissions. By default V(0644) for files and V(0755) for directories.
          - If the path exists, an octal mode gives its group and other users no permission that they lack now.
        type: str
      widen: {description: Give an existing directory its mode even if this is wider., type: bool, default: false}
      owner: {description: Name or ID of the user and the group. By default they are not set., type: str}
      group: {description: Name or ID of another group., type: str}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Write a secret
  elastickv.cluster.elastickv_files:
    files:
      - {path: /etc/elastickv/secrets, state: directory, mode: "0500", owner: "10001"}
      - {path: /etc/elastickv/secrets/metrics-token, content: "{{ token }}", mode: "0400", owner: "10001"}
  no_log: true
"""

RETURN = r"""
before: {description: "The former text of each changed file, by path.", type: dict, returned: success}
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths


def main() -> None:
    options = {
        "path": {"type": "path", "required": True},
        "state": {"type": "str", "choices": ["file", "directory", "absent"], "default": "file"},
        "content": {"type": "str"},
        "mode": {"type": "str"},
        "widen": {"type": "bool", "default": False},
        "owner": {"type": "str"},
        "group": {"type": "str"},
    }
    files = {"type": "list", "elements": "dict", "required": True, "options": options}
    module = AnsibleModule(
        argument_spec={"files": files | {"required_if": [("state", "file", ["content"])]}}, supports_check_mode=True
    )
    before, diff = {}, []
    for file in module.params["files"]:
        path, state, owner = file["path"], file["state"], file["owner"] or None
        try:
            former = paths.read(path) if state == "file" else None
            if state == "file":
                changed = paths.write(module, path, file["content"], file["mode"] or "0644", owner, file["group"])
            elif state == "directory":
                changed = paths.make_directory(
                    module, path, file["mode"] or "0755", owner, file["group"], file["widen"]
                )
            else:
                changed = paths.remove(module, path)
        except OSError as error:
            module.fail_json(msg=f"{path} cannot be changed: {error.strerror or error}")
        if changed:
            after = file["content"] if state == "file" else f"{state}\n"
            diff.append({"before_header": path, "after_header": path, "before": former or "", "after": after})
            before[path] = former or ""
    module.exit_json(changed=bool(diff), before=before, diff=diff)


if __name__ == "__main__":
    main()
