#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_restic
short_description: Try the settings of restic, and change the password of its repository
description:
  - The role elastickv_backup takes these steps in their order. Each finds out by itself which password opens the
    repository, so they can be interrupted and repeated.
options:
  step:
    description:
      - V(try) opens and locks the repository. It fails unless this works or there is no repository.
      - V(prepare) compares the O(machines), and then creates the repository or adds the first password to it.
      - V(write) writes the settings, with the password that works, to a file for systemd.
      - V(retire) removes all passwords but the first from the repository, if that one works.
      - V(list), which stands alone, returns the clusters that have backups. It writes nothing, and does not fail.
    type: str
    choices: [try, prepare, write, retire, list]
    required: true
  settings:
    description: The result of the internal filter C(_elastickv_restic_settings).
    type: dict
    required: true
    suboptions:
      repository: {description: The repository., type: str, required: true}
      environment: {description: Further variables for restic., type: dict, required: true}
      flaw: {description: Why no repository may get the first password., type: str, required: true}
      passwords:
        description: The passwords that the repository may have, the wanted one first.
        type: list
        elements: dict
        required: true
        suboptions:
          password: {description: The password., type: str, required: true}
          misread_as: {description: How it differs from the one that was meant., type: str, required: true}
          previous: {description: Whether it comes from the previous password., type: bool, required: true}
  machines:
    description: For V(prepare), the result of V(try) by host. It is empty for a host that has not tried.
    type: dict
    default: {}
  path: {description: The file for V(write)., type: path}
  optional:
    description: Whether V(try) accepts that there is no repository, and V(write) that it cannot be opened.
    type: bool
    default: false
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Try the settings
  elastickv.cluster.elastickv_restic:
    step: try
    settings: "{{ inventory_hostname | elastickv.cluster._elastickv_restic_settings }}"
"""

RETURN = r"""
id: {description: ID of the repository; empty if there is none., type: str, returned: after V(try)}
ready: {description: Whether the first password opens it., type: bool, returned: after V(try)}
disk: {description: The own disk on which a new repository would be., type: str, returned: after V(try)}
clusters: {description: "By cluster ID, the Unix time of the newest backup.", type: dict, returned: after V(list)}
error: {description: Why the repository cannot be read., type: str, returned: after V(list)}
notice: {description: What the owner of the repository should know., type: str, returned: success}
"""

import ctypes
import json
import os
import re
import secrets
import shlex
import shutil
import socket
import subprocess
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths

TIMEOUT_SECONDS = 60
"""Newer releases of restic try a server for 15 minutes."""
LOCAL_FILE_SYSTEMS = ("btrfs", "ext2", "ext3", "ext4", "f2fs", "overlay", "tmpfs", "xfs", "zfs")
CLONE_NEWUTS = 0x04000000
KEPT = "The machines keep their settings for backups."


class Failed(Exception):
    """The message names the cause."""


class Missing(Failed):
    """There is no repository."""


class WrongPassword(Failed):
    """No key of the repository has this password."""


class Locked(Failed):
    """Another process has locked the repository."""


class Repository:
    def __init__(self, settings: dict[str, Any]) -> None:
        self.settings = settings
        self.passwords: list[dict[str, Any]] = settings["passwords"]
        self.wanted = self.passwords[0]

    def environment(self, password: dict[str, Any]) -> dict[str, str]:
        return {
            "RESTIC_REPOSITORY": self.settings["repository"],
            "RESTIC_PASSWORD": password["password"],
            "RESTIC_CACHE_DIR": "/var/cache/restic",
            **dict(sorted(self.settings["environment"].items())),
        }

    def restic(
        self, password: dict[str, Any], *words: str, text: str = "", first: Callable[[], None] | None = None
    ) -> str:
        # Like a service of systemd, it gets nothing from the session of Ansible, such as an SSH agent or a proxy.
        environment = {"PATH": search_path(), **self.environment(password)}
        options = shlex.split(environment.get("ELASTICKV_RESTIC_OPTIONS", ""))
        try:
            done = subprocess.run(
                ["restic", "--no-cache", *options, *words],
                env={name.encode(): value.encode() for name, value in environment.items()},
                input=text.encode(),
                cwd="/",
                capture_output=True,
                check=False,
                timeout=TIMEOUT_SECONDS,
                preexec_fn=first,
            )
        except subprocess.TimeoutExpired as late:
            kind = Missing if "bucket does not exist" in _shown(late.stderr) else Failed  # `restic init` creates it
            raise kind(f"restic has not finished in {TIMEOUT_SECONDS} s. {_shown(late.stderr)}") from None
        if not done.returncode:
            return done.stdout.decode()
        # Before restic 0.17, every error has the exit code 1, and all that concern the first file end with a question.
        said = _shown(done.stderr)
        if "wrong password" in said:
            raise WrongPassword(said)
        if "already locked" in said:
            raise Locked(said)
        absent = (
            re.search(r"(?i)no such file|(not|n't) exist|not ?found|\b404\b", said) and "access key" not in said.lower()
        )
        if done.returncode == 10 or (absent and "Is there a repository at" in said):
            raise Missing(f"elastickv_backup_repository has no repository that this machine can see. {said}")
        raise Failed(f"restic cannot use elastickv_backup_repository with elastickv_backup_environment. {said}")

    def open(self) -> tuple[dict[str, Any], str]:
        """Return the first password that works, and the ID of the repository. This writes nothing."""
        for password in self.passwords:
            try:
                return password, json.loads(self.restic(password, "cat", "config", "--no-lock"))["id"]
            except WrongPassword:
                continue
        raise Failed(
            "elastickv_backup_password does not open the repository, and neither does "
            "elastickv_backup_previous_password. To change the password, set the second to the present one."
        )

    def unlock(self, password: dict[str, Any]) -> None:
        """Remove the locks that nobody has renewed for 30 minutes.

        With this machine's host name, restic would also remove the locks of other machines that have the same name."""
        with suppress(subprocess.SubprocessError):  # without the privilege, a stale lock makes the next command fail
            self.restic(password, "unlock", first=_take_random_host_name)

    def keys(self, password: dict[str, Any]) -> dict[str, bool]:
        """Return the IDs of all keys, and for each whether this password has opened it."""
        listed = json.loads(self.restic(password, "key", "list", "--json", "--no-lock"))
        return {key["id"]: key["current"] for key in listed}

    def key_of(self, password: dict[str, Any]) -> str:
        try:
            return next(key for key, opened in self.keys(password).items() if opened)
        except WrongPassword:
            return ""


def _take_random_host_name() -> None:
    if ctypes.CDLL(None).unshare(CLONE_NEWUTS):
        raise PermissionError
    socket.sethostname(f"{secrets.token_hex(6)}-{socket.gethostname()}"[:64])


def search_path() -> str:
    """restic's own binary is usually in /usr/local/bin, where services look but sudo may not."""
    return f"{os.environ.get('PATH', os.defpath)}:/usr/local/bin"


def _shown(stderr: bytes | None) -> str:
    """Return the end of restic's message, without the passwords and signatures that URLs may contain."""
    text = re.sub(r", retrying after \S+:", ":", (stderr or b"").decode(errors="replace"))
    lines = list(dict.fromkeys(text.strip().splitlines()))
    return re.sub(r"(?<=://)\S*(?=@)|(?<=\?)\S+=\S+", "***", " ".join(lines[-8:]))


def _own_disk(repository: str) -> str:
    """Return a name for the file system of a new repository, if other machines do not have it by the network."""
    if re.match(r"(?!local:)\w+:", repository):
        return ""
    path = os.path.realpath(os.path.join("/", repository.removeprefix("local:")))
    for target in _mounts("--fstab"):
        if target.startswith("/") and f"{path}/".startswith(f"{target}/") and target not in _mounts():
            raise Failed(f"elastickv_backup_repository is in {target}, which is in /etc/fstab but not mounted.")
    while not os.path.exists(path):
        path = os.path.dirname(path)
    if list(_mounts("--target", path).values())[-1] not in LOCAL_FILE_SYSTEMS:
        return ""
    # Containers of one machine can share a local directory.
    return f"{paths.read('/proc/sys/kernel/random/boot_id')}{os.stat(path).st_dev}"


def _mounts(*words: str) -> dict[str, str]:
    command = ["findmnt", "--json", "--list", "--output", "TARGET,FSTYPE", *words]
    listed = subprocess.run(command, capture_output=True, check=False).stdout
    return {mount["target"]: mount["fstype"] for mount in json.loads(listed or "{}").get("filesystems", ())}


def try_settings(module: AnsibleModule, repository: Repository) -> dict[str, Any]:
    try:
        password, found = repository.open()
    except Missing:
        if not module.params["optional"]:
            raise
        return {"id": "", "ready": False, "disk": _own_disk(repository.settings["repository"])}
    if not module.check_mode:
        with suppress(Locked):  # another machine is removing old backups
            repository.restic(password, "cat", "config")  # its lock shows that the machine may write
    return {"id": found, "ready": password is repository.wanted, "disk": ""}


def _compare(machines: dict[str, dict[str, Any]]) -> None:
    tried = {host: result for host, result in machines.items() if "id" in result}
    groups: dict[str, list[str]] = {}
    for host, result in tried.items():
        groups.setdefault(result["id"], []).append(host)
    advice = "A directory must be one that all machines share; mount it first."
    if len(groups) > 1:
        seen = [f"{', '.join(hosts)}: {found[:8] or 'none'}" for found, hosts in groups.items()]
        raise Failed(f"The machines do not see the same repository ({'; '.join(seen)}). {advice}")
    disks = {host: result["disk"] for host, result in tried.items() if result["disk"]}
    # One machine may export its own disk to the others, but only they can show this.
    if len(set(disks.values())) > 1 or (len(disks) == len(tried) < len(machines)):
        raise Failed(f"No repository was created, because it would be on the own disk of {', '.join(disks)}. {advice}")


def prepare(module: AnsibleModule, repository: Repository) -> dict[str, Any]:
    _compare(module.params["machines"])
    if all(result.get("ready", True) for result in module.params["machines"].values()):
        return {}
    try:
        password = repository.open()[0]
    except Missing:
        password = None
    if flaw := repository.settings["flaw"]:
        if password is None or password["previous"]:
            raise Failed(f"elastickv_backup_password {flaw}.")
        return {}
    if module.check_mode:
        return {"changed": True}
    if password is None:
        repository.restic(repository.wanted, "init")
        return {"changed": True}
    repository.unlock(password)
    repository.restic(password, "key", "add", text=repository.wanted["password"] + "\n")
    notice = f"{_misread(password)} From now on, it is the one in the inventory." if password["misread_as"] else ""
    return {"changed": True, "notice": notice}


def _misread(password: dict[str, Any]) -> str:
    name = f"elastickv_backup_{'previous_' * password['previous']}password"
    return f"The repository was created with another password than {name} shows: {password['misread_as']}."


def write(module: AnsibleModule, repository: Repository) -> dict[str, Any]:
    try:
        password = repository.open()[0]
    except Failed:
        if not module.params["optional"]:
            raise
        password = repository.wanted | {"misread_as": ""}
    # Between double quotes, systemd reads all other characters as they are, also line ends.
    quoted = {name: re.sub(r'["\\]', r"\\\g<0>", value) for name, value in repository.environment(password).items()}
    text = "# Ansible managed\n" + "".join(f'{name}="{value}"\n' for name, value in quoted.items())
    repair = (
        "The playbooks can open it, but your copy of the password does not. To repair this, write the password in "
        "quotes and without a line end, and run backup.yml."
    )
    return {
        # On an encrypted node, the path is a link into an encrypted directory.
        "changed": paths.write(module, os.path.realpath(module.params["path"]), text, "0600"),
        "notice": f"{_misread(password)} {repair}" if password["misread_as"] else "",
    }


def retire(module: AnsibleModule, repository: Repository) -> dict[str, Any]:
    if repository.settings["flaw"] or len(repository.keys(repository.wanted)) == 1:
        return {}
    kept, changed = repository.key_of(repository.wanted), False
    for password in repository.passwords[1:]:
        while (key := repository.key_of(password)) not in ("", kept):
            if module.check_mode:
                return {"changed": True}
            repository.unlock(repository.wanted)
            repository.restic(repository.wanted, "key", "remove", key)
            changed = True
    return {"changed": changed}


def list_clusters(_module: AnsibleModule, repository: Repository) -> dict[str, Any]:
    try:
        words = ("snapshots", "--no-lock", "--json", "--host", "elastickv", "--tag", "elastickv")
        backups = json.loads(repository.restic(repository.open()[0], *words) or "[]") or []
    except Missing:
        backups = []
    except Failed as error:
        return {"error": str(error)}
    clusters: dict[str, float] = {}
    for backup in backups:
        cluster_id = next((tag.removeprefix("cluster=") for tag in backup["tags"] if tag.startswith("cluster=")), "")
        made = datetime.fromisoformat(re.sub(r"\.\d+", "", backup["time"]).replace("Z", "+00:00")).timestamp()
        clusters[cluster_id] = max(made, clusters.get(cluster_id, 0))
    return {"clusters": clusters}


STEPS = {"try": try_settings, "prepare": prepare, "write": write, "retire": retire, "list": list_clusters}


def main() -> None:
    password = {
        "password": {"type": "str", "required": True, "no_log": True},
        "misread_as": {"type": "str", "required": True},
        "previous": {"type": "bool", "required": True},
    }
    settings = {
        "repository": {"type": "str", "required": True},
        "environment": {"type": "dict", "required": True},
        "flaw": {"type": "str", "required": True},
        "passwords": {"type": "list", "elements": "dict", "required": True, "options": password, "no_log": True},
    }
    module = AnsibleModule(
        argument_spec={
            "step": {"type": "str", "choices": list(STEPS), "required": True},
            # In a part of an option, Ansible would log a secret that has a quote or a backslash.
            "settings": {"type": "dict", "required": True, "options": settings, "no_log": True},
            "machines": {"type": "dict", "default": {}},
            "path": {"type": "path"},
            "optional": {"type": "bool", "default": False},
        },
        required_if=[("step", "write", ["path"])],
        supports_check_mode=True,
    )
    given = module.params["settings"]
    module.no_log_values -= {
        given["flaw"],
        *(password["misread_as"] for password in given["passwords"]),
    }  # for the messages
    step, result = module.params["step"], {"changed": False, "notice": ""}
    if module.check_mode and not shutil.which("restic", path=search_path()):
        module.exit_json(**result)
    try:
        result |= STEPS[step](module, Repository(given))
    except Locked as error:
        module.fail_json(msg=f"The change of the password is not complete; run the playbook again later. {error}")
    except (Failed, OSError) as error:
        module.fail_json(msg=f"{error} {KEPT}" if step in ("try", "prepare") else str(error))
    module.exit_json(**result)


if __name__ == "__main__":
    main()
