# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Implements the module elastickv_authority, because only the controller can decrypt a key."""

from __future__ import annotations

import shutil
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.parsing.vault import is_encrypted
from ansible.plugins.action import ActionBase

PATTERN = "*.key*"
IGNORED = f"# Private keys. After `ansible-vault encrypt`, a key may be committed with `git add --force`.\n{PATTERN}\n"


def git(directory: Path, *words: str, text: bytes = b"") -> str:
    """Return what Git prints; nothing outside of a repository."""
    if not shutil.which("git"):
        return ""
    command = ["git", "--literal-pathspecs", "-C", str(directory), *words]
    return subprocess.run(command, input=text, capture_output=True, check=False).stdout.decode(errors="replace").strip()


def warning_about(key: Path, plain: bytes) -> str:
    """Git names a text by its hash, so this finds the key under any name, and without showing it to anybody."""
    blob = git(key.parent, "hash-object", "--stdin", text=plain)
    if blob and git(key.parent, "log", "--all", "-1", "--format=%h", f"--find-object={blob}"):
        return (
            f"{key} was committed to Git without encryption, so everybody with a clone has it. Remove it with "
            "`git rm --cached`, and replace the CA (docs/tls.md)"
        )
    listed = git(key.parent, "ls-files", "--stage", "--cached", "--others", "--exclude-standard", "--", key.name)
    if listed and (blob in listed or key.read_bytes() == plain):
        return (
            f"{key} will be in the next commit of Git without encryption. Encrypt it with `ansible-vault encrypt` and "
            "add it again, or keep it out with `git rm --cached` and .gitignore"
        )
    return ""


class ActionModule(ActionBase):  # type: ignore[misc]  # Ansible has no types
    _requires_connection = False

    def run(self, tmp: None = None, task_vars: Any = None) -> dict[str, Any]:
        super().run(tmp, task_vars)
        options = {"path": {"type": "path", "required": True}, "signs": {"type": "bool", "default": False}}
        given = self.validate_argument_spec(options)[1]
        directory = Path(given["path"])
        if given["signs"] and (directory / "ca.crt").exists():
            try:
                self._plain(directory / "ca.key")
            except (OSError, AnsibleError) as error:
                why = error.strerror if isinstance(error, OSError) else "no vault password of this run decrypts it"
                remedy = (
                    "Put it back, or give its password, for example with --ask-vault-pass. If the key is lost, "
                    "move this directory away, and add -e elastickv_certificates_replace_authority=true (docs/tls.md)"
                )
                return {"failed": True, "msg": f"{directory}/ca.key cannot sign certificates: {why}. {remedy}"}
        changed, warnings = False, []
        try:
            changed = self._ignore_keys(directory)
        except OSError as error:  # the directory may be read-only
            if not directory.is_dir():
                return {"failed": True, "msg": f"{directory} cannot be created: {error.strerror}"}
        for key in sorted(directory.glob("*.key")):
            with suppress(OSError):
                changed |= self._hide(key)
            with suppress(OSError, AnsibleError):  # the key of a former CA may have another password
                plain = self._plain(key)
                if b"PRIVATE KEY-----" in plain and b"ENCRYPTED" not in plain:
                    warnings.append(warning_about(key, plain))
        return {"changed": changed, "in_git": list(filter(None, warnings))}

    def _plain(self, key: Path) -> bytes:
        text = key.read_bytes()
        return bytes(self._loader._vault.decrypt(text)) if is_encrypted(text) else text

    def _ignore_keys(self, directory: Path) -> bool:
        file = directory / ".gitignore"
        present = file.read_text(errors="replace") if file.exists() else ""
        if PATTERN in present.splitlines():
            return False
        if not self._task.check_mode:
            directory.mkdir(0o700, parents=True, exist_ok=True)
            with file.open("a") as end:
                end.write(("\n" if present and not present.endswith("\n") else "") + IGNORED)
        return True

    def _hide(self, key: Path) -> bool:
        """A copy or a clone has the mode 644. An operator may share the key with a group."""
        mode = key.stat().st_mode
        if not mode & 0o007 or is_encrypted(key.read_bytes()):
            return False
        if not self._task.check_mode:
            key.chmod(mode & 0o700)
        return True
