#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_encryption
short_description: Encrypt and unlock the directories of a node with fscrypt
description:
  - The directories of a node on one file system share a random key, which O(key) wraps.
  - Every step may be interrupted and repeated.
  - With systemd, O(key_command) runs as it does at boot, in a service that cannot read the encrypted directories.
options:
  step:
    description:
      - V(check) returns RV(problems). V(prepare), V(convert) and V(rotate) fail if there are any.
      - V(prepare) encrypts the directories that are missing or empty, and installs the service for O(key_command).
      - V(convert) also stops the containers, replaces the other directories by encrypted copies, and starts the
        containers again.
      - V(rotate) also does V(prepare), and replaces O(previous_key) by O(key).
      - V(try_key) fails unless the key would unlock the directories after a reboot. It changes nothing.
      - V(unlock) gives the key to the kernel.
      - V(remove) removes the service, the scratch space and the settings of restic, and replaces the data directory by
        an unencrypted one if it is empty.
    type: str
    choices: [check, prepare, convert, rotate, try_key, unlock, remove]
    required: true
  container: {description: Name of the node's container., type: str, required: true}
  data_path: {description: Data directory., type: path, required: true}
  config_path: {description: Directory in which the directories with secrets are., type: path, required: true}
  scratch_path: {description: Directory for temporary copies that only this node uses., type: path, required: true}
  archive_path: {description: "Directory of the archive, or with the secrets of its bucket.", type: str, default: ""}
  key: {description: "The key. If it is empty, O(key_command) provides it.", type: str, default: ""}
  previous_key: {description: A key that is tried if O(key) is wrong., type: str, default: ""}
  key_command: {description: Shell command that prints the key., type: str, default: ""}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Unlock the node
  elastickv.cluster.elastickv_encryption:
    step: unlock
    container: elastickv
    data_path: /var/lib/elastickv
    config_path: /etc/elastickv
    scratch_path: /var/lib/elastickv.scratch
    key: "{{ vault_elastickv_encryption_key }}"
"""

RETURN = r"""
states: {description: "By path: encrypted, locked, not encrypted or missing.", type: dict, returned: success}
pending: {description: The paths that are still to be encrypted., type: list, returned: success}
problems: {description: "What prevents the encryption, each with its remedy.", type: list, returned: success}
service_outdated:
  description: Whether V(check) has found no other problem, but the service for O(key_command) is missing or outdated.
  type: bool
  returned: success
notices: {description: What weakens the protection., type: list, returned: success}
"""

import errno
import fcntl
import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_encrypted_copy as copying
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_unlock_service as boot
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_encryption_state import (
    LOCKED,
    PLAIN,
    kernel_lacks_encryption,
    locked_problem,
    policy_of,
    refusal_of,
    state_of,
)
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_fscrypt import (
    EncryptionError,
    Fscrypt,
    Mount,
    WrongKeyError,
    has_settings,
    nearest_directory,
    settings_problem,
)

MACHINE_LOCK = "/run/elastickv-encryption.lock"
"""The nodes of a machine share the settings of fscrypt, and the module of an interrupted run may still be copying."""
LEAST_KEY_CHARACTERS = 20
SHARED_FILE_SYSTEM = re.compile(r"nfs4?|cifs|smb3|ceph|lustre|gfs2|ocfs2|9p|virtiofs|fuse(\..*)?")
NOTE = "The playbooks have encrypted directories of this node, and refuse an inventory without the key.\n"
AT_BOOT = "; it ran as it will at boot, without the variables of a login and without the encrypted directories"


class Keys:
    def __init__(self, module: AnsibleModule, directories: Sequence[str]) -> None:
        self._module, self._directories = module, directories
        self._given: str = module.params["key"].rstrip("\n")
        self._previous: str = module.params["previous_key"].rstrip("\n")
        self.command: str = module.params["key_command"]

    @cached_property
    def _printed(self) -> str:
        words, where = boot.with_timeout(self.command), ""
        code, output, error = 0, "", ""
        if boot.has_systemd():
            code, output, error = boot.run_as_at_boot(self._module, words, self._directories)
            where = AT_BOOT
        # A node must not stay locked for a command that works only after a login.
        if not where or (code and self._module.params["step"] == "unlock"):
            (code, output, error), where = self._module.run_command(words, expand_user_and_vars=False), ""
        if not code:
            return str(output).rstrip("\n")
        if where and (probe := boot.run_as_at_boot(self._module, ["true"]))[0]:
            raise EncryptionError(
                f"elastickv_encryption_key_command cannot be tried, because systemd-run fails: {probe[2].strip()}; "
                "it needs the package dbus"
            )
        what = f"has not ended within {boot.COMMAND_SECONDS} s" if code == 124 else f"has failed with status {code}"
        raise EncryptionError(f"elastickv_encryption_key_command {what}: {error.strip() or 'no message'}{where}")

    @property
    def current(self) -> str:
        key = self._given or self._printed
        if len(key) < LEAST_KEY_CHARACTERS or not key.isprintable():
            raise EncryptionError(
                f"the encryption key must be one line of at least {LEAST_KEY_CHARACTERS} printable characters; create "
                "one with `openssl rand -base64 32`"
            )
        return key

    def check(self) -> None:
        key = self.current
        if self.command and self._printed != key:
            raise EncryptionError(
                "elastickv_encryption_key_command prints another key than elastickv_encryption_key, so the node would "
                "stay locked after a reboot; correct one of them"
            )
        if self.command and not boot.has_systemd():
            raise EncryptionError("elastickv_encryption_key_command needs systemd; use elastickv_encryption_key")

    def first_accepted(self, path: str, attempt: Callable[[str], object]) -> str:
        for key in filter(None, (self.current, self._previous)):
            with suppress(WrongKeyError):
                attempt(key)
                return key
        raise EncryptionError(
            f"the encryption key does not open {path}; correct it. To change the key, also set "
            "elastickv_encryption_previous_key: ansible-playbook elastickv.cluster.rotate"
        )


def why_unsupported(path: str, mount: Mount, refusal: int) -> str:
    """The kernel comes first, because no other remedy helps without it."""
    if kernel_lacks_encryption():
        return "the kernel is built without CONFIG_FS_ENCRYPTION, as that of RHEL is; use LUKS (docs/encryption.md)"
    if mount.fstype != "ext4":
        return f"{path} is on {mount.fstype}, which cannot encrypt; use ext4, or LUKS (docs/encryption.md)"
    if refusal == errno.ENOTTY:
        return "the kernel is too old for the encryption; use Linux 5.4 or later, or LUKS (docs/encryption.md)"
    if refusal != errno.EOPNOTSUPP:
        return f"the kernel does not say whether {path} can be encrypted: {os.strerror(refusal)}"
    return (
        f"the file system at {mount.target} lacks the feature encrypt; add it, which keeps all files: "
        f"tune2fs -O encrypt {mount.source} (if the device is busy, unmount it first)"
    )


class Node:
    """The steps return whether they have changed something."""

    def __init__(self, module: AnsibleModule) -> None:
        p = module.params
        self.module, self.fscrypt = module, Fscrypt(module)
        self.data, self.config, self.scratch = (os.path.realpath(p[f"{n}_path"]) for n in ("data", "config", "scratch"))
        self.service = boot.UnlockService(module, p["container"], self.config)
        self.note = os.path.join(self.config, "encrypted")
        # The rest of the settings stays readable, because the firewall and the marker are needed without the key.
        secrets = [os.path.realpath(os.path.join(self.config, name)) for name in ("secrets", "tls", "backup")]
        self.directories, self.shared = [self.data, self.scratch, *secrets], list[str]()
        if archive := p["archive_path"] and os.path.realpath(p["archive_path"]):
            is_shared = SHARED_FILE_SYSTEM.fullmatch(self.fscrypt.mount_of(archive).fstype)
            (self.shared if is_shared else self.directories).append(archive)
        self.keys = Keys(module, self.directories)
        self.key_of_policy: dict[str, str] = {}

    def pending(self) -> list[str]:
        return [path for path in self.directories if not policy_of(path)]

    def one_per_policy(self) -> list[str]:
        return sorted({policy: path for path in reversed(self.directories) if (policy := policy_of(path))}.values())

    def key_of(self, path: str) -> str:
        if (policy := policy_of(path)) not in self.key_of_policy:
            self.key_of_policy[policy] = self.keys.first_accepted(path, lambda key: self.fscrypt.try_key(path, key))
        return self.key_of_policy[policy]

    def _askable(self) -> list[str]:
        """fscrypt does nothing without its settings, and check mode must not create them."""
        return self.one_per_policy() if has_settings() or not self.module.check_mode else []

    def problems(self) -> list[str]:
        found = [self._problem_of(path) for path in self.directories]
        found.append(of_settings := settings_problem(for_new_policy=bool(self.pending())))
        locked = [path for path in self.one_per_policy() if state_of(path) == LOCKED]
        try:
            self.keys.check()
            for path in () if locked or of_settings else self._askable():
                self.key_of(path)
            for path in () if any(found) else self.pending():
                self.fscrypt.root_of(path)
        except EncryptionError as error:
            found.append(str(error))
        return list(dict.fromkeys(filter(None, [*found, *map(locked_problem, locked)])))

    def try_key(self) -> bool:
        try:
            self.keys.check()
            for path in self._askable():
                self.key_of(path)
        except EncryptionError as error:
            raise EncryptionError(
                f"Nothing was changed, because a reboot could leave the node locked: {error}"
            ) from None
        return False

    def _problem_of(self, path: str) -> str:
        if outer := [other for other in self.directories if path.startswith(f"{other}/")]:
            return f"{path} is inside of {outer[0]}, so it cannot be encrypted by itself; choose another path"
        if os.path.lexists(path) and not os.path.isdir(path):
            return f"{path} is not a directory; move it away"
        for name in os.listdir(path) if os.path.isdir(path) else ():
            inner = os.path.join(path, name)
            if os.path.isdir(inner) and (os.path.islink(inner) or os.path.ismount(inner)):
                return f"{inner} is a link or a mount point, so it is not encrypted; move its files into {path}"
        return "" if policy_of(path) else self._problem_of_file_system(path)

    def _problem_of_file_system(self, path: str) -> str:
        mount = self.fscrypt.mount_of(path)
        if refusal := refusal_of(nearest_directory(path)):
            return why_unsupported(path, mount, refusal)
        if mount.read_only:
            return f"{path} cannot be encrypted, because the file system at {mount.target} is read-only"
        if mount.target == path:
            return f"{path} is a mount point, which cannot be encrypted; use a directory in it (docs/encryption.md)"
        if re.match("(/var)?/tmp/", path) and mount.target in ("/", "/tmp", "/var", "/var/tmp"):
            return f"{path} would lose its encryption when the system removes old temporary files; choose another path"
        return str(copying.space_problem(path)) if state_of(path) == PLAIN else ""

    def notices(self) -> Iterator[str]:
        for path in self.shared:
            yield f"{path} is on a shared file system, and stays unencrypted; an archive in object storage is encrypted"
        if any(key != self.keys.current for key in self.key_of_policy.values()):
            at_boot = ", so the key command cannot unlock the node after a reboot" if self.keys.command else ""
            yield (
                f"the previous encryption key is still in use{at_boot}; the playbook elastickv.cluster.rotate "
                "replaces it"
            )
        for swap in re.findall(r"(?m)^/(?!dev/zram)\S+", paths.read("/proc/swaps") or ""):
            yield f"the swap space {swap} may receive data of the node; turn it off, unless it is encrypted"

    def _encrypt(self, empty: str) -> None:
        like = next((path for path in self.one_per_policy() if os.stat(path).st_dev == os.stat(empty).st_dev), "")
        self.fscrypt.encrypt(empty, self.key_of(like) if like else self.keys.current, like)

    def prepare(self) -> bool:
        if self.module.check_mode and self.pending():
            return True
        os.makedirs(self.config, 0o755, exist_ok=True)
        changes = [paths.write(self.module, self.note, NOTE)]
        changes += [paths.remove(self.module, copying.draft_of(path)) for path in self.directories]
        for path in self.pending():
            if not os.path.isdir(path):
                paths.make_directory(self.module, path, "0711" if path == self.scratch else "0700")
            if not os.listdir(path):
                self._encrypt(path)
                changes.append(True)
        # Ansible's own user uploads a backup into a directory below the scratch space.
        changes.append(paths.make_directory(self.module, self.scratch, "0711"))
        return any([*changes, self._move_settings_of_restic(), self._update_service()])

    def _move_settings_of_restic(self) -> bool:
        """Only directories can be encrypted. With a link, the timers and operators find the file where it was."""
        link, target = os.path.join(self.config, "backup.env"), os.path.join("backup", "backup.env")
        if os.path.islink(link) and os.readlink(link) == target:
            return False
        if not self.module.check_mode:
            if (settings := paths.read(link)) is not None:
                paths.write(self.module, os.path.join(self.config, target), settings, "0600")
            paths.remove(self.module, draft := copying.draft_of(link))
            os.symlink(target, draft)
            os.replace(draft, link)
        return True

    def _update_service(self) -> bool:
        if not self.keys.command:
            return bool(self.service.remove())
        return bool(self.service.install(self.keys.command, self._unlock_commands()))

    def _unlock_commands(self) -> dict[str, list[str]]:
        return {path: self.fscrypt.unlock_command(path) for path in self._askable()}

    def service_outdated(self) -> bool:
        return bool(self.keys.command) and not self.service.is_current(self.keys.command, self._unlock_commands())

    def convert(self) -> bool:
        changed, container = self.prepare(), self.module.params["container"]
        if self.module.check_mode or not self.pending():
            return changed
        with copying.stopped(self.fscrypt, [f"{container}-archive", container]):
            for path in self.pending():
                copying.replace_by_encrypted_copy(self.fscrypt, path, self._encrypt)
                self._update_service()
        return True

    def rotate(self) -> bool:
        changed = self.prepare()
        outdated = [path for path in self._askable() if self.key_of(path) != self.keys.current]
        for path in () if self.module.check_mode else outdated:
            self.fscrypt.change_key(path, self.key_of(path), self.keys.current)
            self.fscrypt.flush(path)
            self.key_of_policy[policy_of(path)] = self.keys.current
        return changed or bool(outdated)

    def unlock(self) -> bool:
        locked = [path for path in self.one_per_policy() if state_of(path) == LOCKED]
        for path in () if self.module.check_mode else locked:
            try:
                self._unlock(path)
            except EncryptionError:
                if state_of(path) == LOCKED:  # otherwise, the service was faster
                    raise
        return bool(locked)

    def _unlock(self, path: str) -> None:
        command = self.fscrypt.unlock_command(path)
        self.keys.first_accepted(path, lambda key: self.fscrypt.run(*command, lines=[key]))

    def remove(self) -> bool:
        changes = [self.service.remove()]
        encrypted = [path for path in (self.scratch, os.path.join(self.config, "backup")) if policy_of(path)]
        changes += [paths.remove(self.module, path) for path in (*encrypted, *map(copying.draft_of, self.directories))]
        if policy_of(self.data) and not os.listdir(self.data):
            changes += [paths.remove(self.module, self.data), paths.make_directory(self.module, self.data)]
        return any([*changes, paths.remove(self.module, self.note)])


def run(module: AnsibleModule) -> dict[str, object]:
    node, step = Node(module), module.params["step"]
    problems = [] if step in ("try_key", "unlock", "remove") else node.problems()
    if problems and step != "check":
        raise EncryptionError(f"No directory was changed: {'. '.join(problems)}")
    return {
        "changed": step != "check" and getattr(node, step)(),
        "states": {path: state_of(path) for path in (*node.directories, *node.shared)},
        "pending": node.pending(),
        "problems": problems,
        "service_outdated": step == "check" and not problems and node.service_outdated(),
        "notices": list(node.notices()),
    }


def main() -> None:
    steps = ["check", "prepare", "convert", "rotate", "try_key", "unlock", "remove"]
    module = AnsibleModule(
        argument_spec={
            "step": {"type": "str", "choices": steps, "required": True},
            "container": {"type": "str", "required": True},
            "data_path": {"type": "path", "required": True},
            "config_path": {"type": "path", "required": True},
            "scratch_path": {"type": "path", "required": True},
            "archive_path": {"type": "str", "default": ""},
            "key": {"type": "str", "default": "", "no_log": True},
            "previous_key": {"type": "str", "default": "", "no_log": True},
            "key_command": {"type": "str", "default": "", "no_log": True},
        },
        supports_check_mode=True,
    )
    try:
        with open(os.open(MACHINE_LOCK, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            result = run(module)
    except (EncryptionError, OSError) as error:
        module.fail_json(msg=str(error))
    module.exit_json(**result)


if __name__ == "__main__":
    main()
