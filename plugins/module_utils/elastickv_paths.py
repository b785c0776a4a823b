# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Creates and removes small files and directories. A file appears whole, with its owner and mode, or not at all.

A path that exists gives its group and other users no permission that they lack now.
"""

from __future__ import annotations

import contextlib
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


def _no_wider(path: str, mode: str) -> str:
    try:
        return f"{int(mode, 8) & (os.stat(path).st_mode | ~0o077):04o}"
    except (FileNotFoundError, NotADirectoryError, ValueError):  # a mode such as g+r says what it adds
        return mode


def write(
    module: AnsibleModule,
    path: str,
    content: str,
    mode: str = "0644",
    owner: str | None = None,
    group: str | None = None,
) -> bool:
    """This function and the following ones return whether they have changed something."""
    mode = _no_wider(path, mode)
    if read(path) == content:
        return _set_attributes(module, path, mode, owner, group)
    if not module.check_mode:
        descriptor, draft = tempfile.mkstemp(dir=os.path.dirname(path), prefix=".ansible-")
        try:
            with open(descriptor, "w", encoding="utf-8", newline="") as file:
                file.write(content)
                file.flush()
                os.fsync(descriptor)
            # With a narrow mode, a program may depend on the owner or the group of the former file.
            with contextlib.suppress(FileNotFoundError, PermissionError):
                os.chown(draft, (former := os.stat(path)).st_uid, former.st_gid)
            _set_attributes(module, draft, mode, owner, group)
            os.replace(draft, path)
        finally:
            remove(module, draft)
        module.set_default_selinux_context(path, False)
    return True


def make_directory(
    module: AnsibleModule,
    path: str,
    mode: str = "0755",
    owner: str | None = None,
    group: str | None = None,
    widen: bool = False,
) -> bool:
    missing = not os.path.isdir(path)
    if missing and module.check_mode:
        return True
    mode = mode if widen else _no_wider(path, mode)
    os.makedirs(path, int(mode, 8) if mode.isdigit() else 0o700, exist_ok=True)
    return _set_attributes(module, os.path.realpath(path), mode, owner, group) or missing


def remove(module: AnsibleModule, path: str) -> bool:
    if not os.path.lexists(path):
        return False
    if not module.check_mode:
        if os.path.isdir(path) and not os.path.islink(path):
            shutil.rmtree(path)
        else:
            os.unlink(path)
    return True


def _set_attributes(module: AnsibleModule, path: str, mode: str, owner: str | None, group: str | None) -> bool:
    changed = module.set_owner_if_different(path, owner, False)
    changed = module.set_group_if_different(path, group or owner, changed)
    return bool(module.set_mode_if_different(path, mode, changed))
