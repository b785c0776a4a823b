# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The files on a machine that let only one run of ansible-playbook change a node."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import shlex
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from glob import escape, glob
from typing import Any

from ansible.module_utils.basic import AnsibleModule

LEASE_SECONDS = 1800


def holder_of(path: str) -> dict[str, Any]:
    try:
        with open(path, encoding="utf-8") as file:
            status = os.fstat(file.fileno())
            is_own_user = status.st_uid == os.getuid()  # every user may create files in the directory
            return {**json.load(file), "age": time.time() - status.st_mtime} if is_own_user else {}
    except (OSError, ValueError, TypeError):
        return {}


def hold(path: str, run: dict[str, Any], ended: str, force: bool) -> dict[str, Any]:
    """Return the other holder, if there is one."""
    holder = holder_of(path)
    if holder and holder.get("id") not in (run["id"], ended) and not force:
        remaining = LEASE_SECONDS - holder["age"]
        if remaining > 0 or holder.get("controller") == run["controller"]:
            return holder | {"remaining": remaining}
    with tempfile.NamedTemporaryFile("w", dir=os.path.dirname(path), delete=False) as draft:
        json.dump(run, draft)
    os.replace(draft.name, path)
    return {}


@contextmanager
def _lock_files(module: AnsibleModule) -> Iterator[str]:
    """Yield the prefix of the paths of this user's locks, and keep other modules away from the files meanwhile."""
    directory = "/run/lock" if os.access("/run/lock", os.W_OK) else "/tmp"
    try:
        descriptor = os.open(directory, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield f"{directory}/elastickv-playbook-{os.getuid()}-"
        finally:
            os.close(descriptor)
    except OSError as error:
        module.fail_json(msg=f"The lock for playbooks cannot be written: {error}")


def take(module: AnsibleModule, name: str, run: dict[str, Any], ended: str | None, force: bool) -> dict[str, Any]:
    """Take or renew a lock. Return the other holder, if there is one. `ended` is the ID of a run that has ended."""
    with _lock_files(module) as prefix:
        return hold(prefix + hashlib.sha256(name.encode()).hexdigest()[:16], run, ended or "", force)


def renewal(run_id: str) -> str:
    """Return a shell command that renews all locks that the run still has on a machine."""
    files = " ".join(f"{directory}/elastickv-playbook-$(id -u)-*" for directory in ("/run/lock", "/tmp"))
    return f"grep -lsF -e {shlex.quote(json.dumps(run_id))} {files} | xargs touch -c"


def release(module: AnsibleModule, run: dict[str, Any]) -> None:
    """End all locks of the run on this machine."""
    with _lock_files(module) as prefix:
        for path in glob(f"{escape(prefix)}*"):
            if holder_of(path).get("id") == run["id"]:
                os.unlink(path)
