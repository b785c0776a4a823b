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


def nearest_directory(path: str) -> str:
    while not os.path.isdir(path):
        path = os.path.dirname(path)
    return path


def settings_file() -> str:
    return os.environ.get("FSCRYPT_CONF", "/etc/fscrypt.conf")


def settings_problem() -> str:
    """With version 1, only root's processes would have the key."""
    text = paths.read(settings_file())
    if text is None or re.search(r'"policy_version"\s*:\s*"?2', text):
        return ""
    return f'{settings_file()} chooses encryption policies of version 1; set "policy_version" to "2" there'


class Fscrypt:
    def __init__(self, module: AnsibleModule) -> None:
        self._module = module

    def run(self, *words: str, lines: Sequence[str] = ()) -> str:
        """Keys are passed in `lines`, because every user can see a command line."""
        # Only the text of fscrypt's error tells a wrong key from other failures, so the text must not be translated.
        # Other programs keep their locale: in the locale C, findmnt may escape the letters of a path.
        in_english = ["env", "LC_ALL=C", "LANGUAGE=C"] if words[0] == "fscrypt" else []
        code, output, error = run_with_input(self._module, [*in_english, *words], "\n".join(lines))
        if code:
            error = " ".join(error.split())
            kind = WrongKeyError if "incorrect key" in error else EncryptionError
            raise kind(f"`{' '.join(words)}` has failed: {error}")
        return str(output)

    def mount_of(self, path: str) -> Mount:
        listed = self.run("findmnt", "--json", "--output=TARGET,SOURCE,FSTYPE", "--target", nearest_directory(path))
        return Mount(**json.loads(listed)["filesystems"][-1])

    def _set_up_machine(self) -> None:
        """An encrypted disk may also have moved to a new machine."""
        if not os.path.exists(settings_file()):
            self.run("fscrypt", "setup", "--quiet", "--time=250ms")

    def protector_of(self, path: str) -> str:
        """An operator may have added further protectors, which are left alone."""
        self._set_up_machine()
        found = re.search(r'(?m)^([0-9a-f]{16}) .*"elastickv [0-9a-f]+"', self.run("fscrypt", "status", path))
        if not found:
            raise EncryptionError(f"{path} is encrypted, but not by the playbooks; choose another directory")
        return f"{self.mount_of(path).target}:{found[1]}"

    def encrypt(self, empty: str, key: str, like: str = "") -> None:
        """Give an empty directory the policy of the directory `like`, or a new policy."""
        self._set_up_machine()
        root = self.mount_of(empty).target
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
        protector = f"--protector={self.protector_of(path)}"
        self.run("fscrypt", "metadata", "change-passphrase", "--quiet", protector, lines=[old, new])

    def flush(self, path: str) -> None:
        self.run("sync", "--file-system", path)
