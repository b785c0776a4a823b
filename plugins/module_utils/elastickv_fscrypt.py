# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the program fscrypt.

A *policy* has the random key that encrypts the files. A *protector* wraps that key with a passphrase, which is the key
of the inventory. Both are stored in the directory .fscrypt at the root of the file system.
"""

from __future__ import annotations

import json
import os
import re
import uuid
from collections.abc import Sequence
from typing import NamedTuple

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_encryption_state import policy_of
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_stdin import run_with_input


class EncryptionError(Exception):
    """Its text names the cause and the remedy."""


class WrongKeyError(EncryptionError):
    pass


class Mount(NamedTuple):
    target: str
    source: str
    fstype: str
    fsroot: str
    """The directory of the file system that is mounted. It is not / for a bind mount."""
    device: str
    read_only: bool


_CHANGE_KEY = ("fscrypt", "metadata", "change-passphrase", "--quiet")
# In a mount namespace of its own, the command finds a copy of the protector $2 in memory, instead of the directory $1.
_ON_A_COPY = 'exec 3<"$1/$2"; mount -t tmpfs -o mode=0700 tmpfs "$1"; cat <&3 >"$1/$2"; shift 2; exec "$@"'


def _is_within(path: str, directory: str) -> bool:
    return os.path.commonpath([path, directory]) == directory


def main_mount(mounts: Sequence[Mount]) -> Mount | None:
    """Choose among the mounts of one file system as fscrypt does (findMainMount in its filesystem/mountpoint.go): an
    outermost mount that shows, together with the mounts below it, all that the others show."""

    def shows_all(top: Mount) -> bool:
        below = [mount for mount in mounts if _is_within(mount.target, top.target)]
        return all(any(_is_within(mount.fsroot, shown.fsroot) for shown in below) for mount in mounts)

    tops = [top for top in mounts if not any(_is_within(top.target, other.target) for other in mounts if other != top)]
    fit = sorted(filter(shows_all, tops), key=lambda mount: mount.read_only)
    return fit[0] if len({mount.fsroot for mount in fit}) == 1 else None


def nearest_directory(path: str) -> str:
    while not os.path.isdir(path):
        path = os.path.dirname(path)
    return path


def settings_file() -> str:
    return os.environ.get("FSCRYPT_CONF", "/etc/fscrypt.conf")


def has_settings() -> bool:
    """`fscrypt setup` leaves an empty file if it is interrupted while it measures its hash."""
    return bool(paths.read(settings_file()))


def settings_problem(for_new_policy: bool) -> str:
    """With policies of version 1, only root's processes would have the key."""
    if not has_settings():
        return ""
    try:
        version = json.loads(paths.read(settings_file()) or "").get("options", {}).get("policy_version")
    except (ValueError, AttributeError):
        return f"{settings_file()} is damaged; delete it, and the playbooks create it again. It contains no key"
    if str(version) == "2" or not for_new_policy:
        return ""
    return f'{settings_file()} chooses encryption policies of version 1; set "policy_version" to "2" there'


class Fscrypt:
    def __init__(self, module: AnsibleModule) -> None:
        self._module = module
        self._root_of_device: dict[int, str] = {}

    def run(self, *words: str, lines: Sequence[str] = (), wrapper: Sequence[str] = ()) -> str:
        """Keys are passed in `lines`, because every user can see a command line."""
        # Only the text of fscrypt's error tells a wrong key from other failures, so the text must not be translated.
        # Other programs keep their locale: in the locale C, findmnt may escape the letters of a path.
        in_english = ["env", "LC_ALL=C", "LANGUAGE=C"] if words[0] == "fscrypt" else []
        code, output, error = run_with_input(self._module, [*wrapper, *in_english, *words], "\n".join(lines))
        if code:
            error = " ".join(error.split())
            kind = WrongKeyError if "incorrect key" in error else EncryptionError
            raise kind(f"`{' '.join(words)}` has failed: {error}")
        return str(output)

    def _mounts(self, *selection: str) -> list[Mount]:
        columns = "--output=TARGET,SOURCE,FSTYPE,FSROOT,MAJ:MIN,OPTIONS"
        listed = json.loads(self.run("findmnt", "--json", "--list", "--nofsroot", columns, *selection))["filesystems"]
        found = [
            Mount(m["target"], m["source"], m["fstype"], m["fsroot"], m["maj:min"], "ro" in m["options"].split(","))
            for m in listed
        ]
        return list({mount.target: mount for mount in found}.values())  # a later mount hides an earlier one

    def mount_of(self, path: str) -> Mount:
        return self._mounts("--target", nearest_directory(path))[-1]

    def root_of(self, path: str) -> str:
        """Return the directory in which fscrypt keeps .fscrypt for this path."""
        if (device := os.stat(nearest_directory(path)).st_dev) not in self._root_of_device:
            self._root_of_device[device] = self._find_root(path)
        return self._root_of_device[device]

    def _find_root(self, path: str) -> str:
        own = self.mount_of(path)
        same = [mount for mount in self._mounts() if mount.device == own.device and os.path.isdir(mount.target)]
        if not (main := main_mount(same)):
            raise EncryptionError(
                f"only parts of {own.source} are mounted, so fscrypt has no place for the keys of {path}; also mount "
                "the whole file system, and add it to /etc/fstab"
            )
        return str(main.target)

    def _set_up_machine(self) -> None:
        """An encrypted disk may also have moved to a new machine."""
        if not has_settings():
            self.run("fscrypt", "setup", "--quiet", "--force", "--time=250ms")
            self.flush(settings_file())  # the service needs the file after a power failure

    def protector_of(self, path: str) -> str:
        """An operator may have added further protectors, which are left alone."""
        self._set_up_machine()
        found = re.search(r'(?m)^([0-9a-f]{16}) .*"elastickv [0-9a-f]+"', self.run("fscrypt", "status", path))
        if not found:
            raise EncryptionError(f"{path} is encrypted, but not by the playbooks; choose another directory")
        return f"{self.root_of(path)}:{found[1]}"

    def encrypt(self, empty: str, key: str, like: str = "") -> None:
        """Give an empty directory the policy of the directory `like`, or a new policy."""
        self._set_up_machine()
        root = self.root_of(empty)
        if not os.path.isdir(os.path.join(root, ".fscrypt")):
            self.run("fscrypt", "setup", "--quiet", root)
        if like:
            options = [f"--policy={root}:{policy_of(like)}", f"--unlock-with={self.protector_of(like)}"]
        else:  # the name must differ from that of a protector which an interrupted run has left
            options = ["--source=custom_passphrase", f"--name=elastickv {uuid.uuid4().hex}"]
        mode = os.stat(empty).st_mode
        self.run("fscrypt", "encrypt", "--quiet", *options, empty, lines=[key])
        os.chmod(empty, mode)  # fscrypt has set 0700
        self.flush(empty)

    def unlock_command(self, path: str) -> list[str]:
        return ["fscrypt", "unlock", "--quiet", f"--unlock-with={self.protector_of(path)}", path]

    def change_key(self, path: str, old: str, new: str) -> None:
        self.run(*_CHANGE_KEY, f"--protector={self.protector_of(path)}", lines=[old, new])

    def try_key(self, path: str, key: str) -> None:
        """fscrypt has no command that only tests a key, so the key is changed to itself, in a copy of the protector."""
        root, _colon, name = (protector := self.protector_of(path)).rpartition(":")
        on_a_copy = ["unshare", "--mount", "sh", "-ec", _ON_A_COPY, "sh", f"{root}/.fscrypt/protectors", name]
        self.run(*_CHANGE_KEY, f"--protector={protector}", lines=[key, key], wrapper=on_a_copy)

    def flush(self, path: str) -> None:
        self.run("sync", "--file-system", path)
