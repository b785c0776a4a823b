# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Encrypts a directory that has files. fscrypt encrypts only empty directories, so the files are copied.

The copy and the original change places in one system call. So whenever a run is interrupted, the path has all files,
and the draft beside it can be removed: it is either an unfinished copy or the obsolete original.
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager

from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_docker as docker
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_fscrypt import EncryptionError, Fscrypt

_AT_FDCWD, _RENAME_EXCHANGE = -100, 2


def draft_of(path: str) -> str:
    return os.path.join(os.path.dirname(path), f".{os.path.basename(path)}.encrypting")


def _used_bytes(path: str) -> int:
    total = 0
    for directory, _directories, names in os.walk(path):
        for name in names:
            try:
                total += os.lstat(os.path.join(directory, name)).st_blocks * 512
            except FileNotFoundError:  # the node still runs
                continue
    return total


def space_problem(path: str) -> str:
    needed = _used_bytes(path) * 11 // 10
    free = shutil.disk_usage(path).free + _used_bytes(draft_of(path))
    if needed <= free:
        return ""
    return f"the encrypted copy of {path} needs {needed >> 20} MiB, but {free >> 20} MiB are free; free some space"


@contextmanager
def stopped(fscrypt: Fscrypt, containers: Sequence[str]) -> Iterator[None]:
    """The containers start again also after a failure, because their directories are always complete."""
    with ExitStack() as stack:
        for name in containers:
            if docker.container(name).get("status") in ("running", "restarting", "paused"):
                stack.callback(fscrypt.run, "docker", "start", name)
                fscrypt.run("docker", "stop", name)
        yield


@contextmanager
def _without_node(path: str) -> Iterator[None]:
    """Hold the lock of a data directory. A node that somebody starts during the copy would lose its writes."""
    with ExitStack() as stack:
        if os.path.exists(lock := os.path.join(path, "LOCK")):
            try:
                fcntl.flock(stack.enter_context(open(lock, "rb")), fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise EncryptionError(f"{path} was not encrypted, because a process uses it; stop it") from None
        yield


def exchange(one: str, other: str) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.renameat2(_AT_FDCWD, os.fsencode(one), _AT_FDCWD, os.fsencode(other), _RENAME_EXCHANGE):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), other)


def replace_by_encrypted_copy(fscrypt: Fscrypt, path: str, encrypt: Callable[[str], None]) -> None:
    draft = draft_of(path)
    with _without_node(path):
        os.mkdir(draft, 0o700)
        try:
            encrypt(draft)
            fscrypt.run("cp", "--archive", "--no-target-directory", path, draft)
            fscrypt.flush(draft)
            exchange(draft, path)
        except (EncryptionError, OSError):
            shutil.rmtree(draft)
            raise
        fscrypt.flush(path)
        shutil.rmtree(draft)
