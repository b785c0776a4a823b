# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Asks the kernel whether a directory is encrypted. This needs neither the key nor the program fscrypt."""

from __future__ import annotations

import errno
import fcntl
import os
import struct
from contextlib import suppress

MISSING, PLAIN, LOCKED, ENCRYPTED = "missing", "not encrypted", "locked", "encrypted"
EXT4_FEATURES, KERNEL_CONFIGURATION = "/sys/fs/ext4/features", f"/boot/config-{os.uname().release}"

# From linux/fscrypt.h.
_GET_POLICY_EX, _GET_KEY_STATUS = 0xC0096616, 0xC080661A
_POLICY = struct.Struct("=QB7x16s")  # size, version, key identifier
_KEY_STATUS = struct.Struct("=I4x32s24xI60x")  # type of the key's name, that name, status
_POLICY_BYTES, _POLICY_V2, _BY_IDENTIFIER, _KEY_PRESENT = 24, 2, 2, 2


def _ask(path: str, request: int, argument: bytes) -> bytes:
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        return fcntl.ioctl(descriptor, request, argument)
    finally:
        os.close(descriptor)


def _read_policy(path: str) -> str:
    _size, version, identifier = _POLICY.unpack(_ask(path, _GET_POLICY_EX, _POLICY.pack(_POLICY_BYTES, 0, b"")))
    return str(identifier.hex()) if version == _POLICY_V2 else ""


def refusal_of(path: str) -> int:
    """Return the error number with which the kernel says that an existing directory cannot be encrypted, or 0."""
    try:
        _read_policy(path)
    except OSError as error:
        return 0 if error.errno == errno.ENODATA else error.errno or errno.EIO
    return 0


def kernel_lacks_encryption() -> bool:
    """Without the module ext4, only the configuration of the kernel tells. If nothing tells, the answer is no."""
    if os.path.isdir(EXT4_FEATURES):
        return not os.path.exists(os.path.join(EXT4_FEATURES, "encryption"))
    with suppress(OSError), open(KERNEL_CONFIGURATION, "rb") as file:
        return b"# CONFIG_FS_ENCRYPTION is not set" in file.read()
    return False


def policy_of(path: str) -> str:
    """Return the ID of the directory's encryption policy; empty if it has none of version 2."""
    try:
        return _read_policy(path)
    except OSError:
        return ""


def state_of(path: str) -> str:
    if not (policy := policy_of(path)):
        return PLAIN if os.path.lexists(path) else MISSING
    answer = _ask(path, _GET_KEY_STATUS, _KEY_STATUS.pack(_BY_IDENTIFIER, bytes.fromhex(policy), 0))
    return ENCRYPTED if _KEY_STATUS.unpack(answer)[2] == _KEY_PRESENT else LOCKED


def locked_problem(path: str) -> str:
    return (
        f"locked: {path} is encrypted, and its key is not loaded; unlock it: ansible-playbook elastickv.cluster.start"
    )
