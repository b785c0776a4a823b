# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Creates and removes small files and directories. A file appears whole, with its owner and mode, or not at all."""

from __future__ import annotations

import os
import shutil
import tempfile

from ansible.module_utils.basic import AnsibleModule


def read(path: str) -> str | None:
    try:
        with open(path, encoding="utf-8", errors="replace", newline="") as file:
            return file.read()
    except (FileNotFoundError, NotADirectoryError):
        return None


def write(module: AnsibleModule, path: str, content: str, mode: str = "0644", owner: str | None = None) -> bool:
    """This function and the following ones return whether they have changed something."""
    if read(path) == content:
        return _set_attributes(module, path, mode, owner)
    if not module.check_mode:
        descriptor, draft = tempfile.mkstemp(dir=os.path.dirname(path), prefix=".ansible-")
        try:
            with open(descriptor, "w", encoding="utf-8", newline="") as file:
                file.write(content)
                file.flush()
                os.fsync(descriptor)
            _set_attributes(module, draft, mode, owner)
            os.replace(draft, path)
        finally:
            remove(module, draft)
        module.set_default_selinux_context(path, False)
    return True


def make_directory(module: AnsibleModule, path: str, mode: str = "0755", owner: str | None = None) -> bool:
    missing = not os.path.isdir(path)
    if missing and module.check_mode:
        return True
    os.makedirs(path, exist_ok=True)
    return _set_attributes(module, os.path.realpath(path), mode, owner) or missing


def remove(module: AnsibleModule, path: str) -> bool:
    if not os.path.lexists(path):
        return False
    if not module.check_mode:
        if os.path.isdir(path) and not os.path.islink(path):
            shutil.rmtree(path)
        else:
            os.unlink(path)
    return True


def _set_attributes(module: AnsibleModule, path: str, mode: str, owner: str | None) -> bool:
    changed = module.set_owner_if_different(path, owner, False)
    changed = module.set_group_if_different(path, owner, changed)
    return bool(module.set_mode_if_different(path, mode, changed))
