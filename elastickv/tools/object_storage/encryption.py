"""Encrypts the objects of a bucket with age (https://age-encryption.org/v1).

`key.age` is an identity file of age, which is encrypted with the password. All other objects are encrypted for this
identity. Its public key is stored nowhere, so only those who know the password can write an object that it opens. The
first line of an object's plain text is its name, so none can take the place of another.
"""

from __future__ import annotations

import hashlib
import logging
import re
import threading
from collections import deque
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final, TypeVar

import pyrage

from elastickv.config import UsageError, secret_files
from elastickv.config.redaction import path_of_secret
from elastickv.config.text_files import unquoted
from elastickv.process import retrying
from elastickv.storage.codec import Corruption
from elastickv.tools.object_storage.s3 import CONNECTIONS, Conflict, ListedObject, Objects

_log = logging.getLogger(__name__)

T = TypeVar("T")

KEY: Final = "key.age"
_PASSWORD: Final = "ELASTICKV_ARCHIVE_PASSWORD"
_LEAST_WORK_FACTOR: Final = 18
"""scrypt then needs 256 MB."""
_AHEAD_BYTES: Final = 32 << 20
_PATIENCE_SECONDS: Final = 60.0
"""A long transfer goes on if the server is back within this time."""


class DamagedKey(PermissionError):
    pass


class WrongPassword(PermissionError):
    pass


def passwords_in(environment: Mapping[str, str]) -> list[str]:
    """Return the password, and those that the archive may still have. Raises UsageError."""
    text, file = environment.get(_PASSWORD, "").strip(), environment.get(f"{_PASSWORD}_FILE", "")
    if bool(text) == bool(file):
        raise UsageError(f"an archive in object storage is encrypted: set either {_PASSWORD}_FILE or {_PASSWORD}")
    path = path_of_secret(Path(file))
    try:
        return [text] if text else secret_files.passwords(path)[0]
    except ValueError as error:
        raise UsageError(f'invalid value "{path}" for {_PASSWORD}_FILE: {error}') from None


def create_key(objects: Objects, password: str) -> None:
    """Create the key of the archive. If two processes do this at the same time, the first key stays."""
    with suppress(Conflict):
        objects.put(KEY, _wrapped(f"{pyrage.x25519.Identity.generate()}\n".encode(), password), "")


def _wrapped(identity: bytes, password: str) -> bytes:
    if _bare(password) != password:
        _log.warning("the password of the archive includes its quotes, or what looks like the name of a variable")
    # age chooses the cost of scrypt by one short measurement, which a busy moment spoils.
    attempts: list[bytes] = []
    while len(attempts) < 3 and not (attempts and _work_factor(attempts[-1]) >= _LEAST_WORK_FACTOR):
        attempts.append(pyrage.passphrase.encrypt(identity, password))
    best = max(attempts, key=_work_factor)
    if _work_factor(best) < _LEAST_WORK_FACTOR:
        _log.warning(
            "this machine is slow or busy, so scrypt protects the password of the archive with only %d MB; use a long "
            "random password",
            1 << _work_factor(best) >> 10,
        )
    return best


def _work_factor(key: bytes) -> int:
    """Return the cost of scrypt from the key's second line, `-> scrypt <salt> <binary logarithm of the cost>`."""
    return int(key.split(b"\n")[1].split()[-1])


def _bare(password: str) -> str:
    """Return what a shell makes of a line that `docker run --env-file` or a password file passes on as it is."""
    return unquoted(re.sub(rf"^(export\s+)?{_PASSWORD}\s*=", "", password))


def _other_readings(password: str) -> list[str]:
    """Return the variants of a password with and without quotes and the variable's name, which the archive may have."""
    bare = _bare(password)
    readings = (bare, f'"{bare}"', f"'{bare}'", f"{_PASSWORD}={bare}")
    return [reading for reading in readings if reading != password]


def change_password(objects: Objects, passwords: Sequence[str]) -> bool:
    """Encrypt the key with the first password. Return whether the key had another password before."""
    changed = False
    while True:
        data, version = objects.get(KEY)
        identity, password = _open_key(objects, data, passwords)
        if password == passwords[0]:
            return changed
        changed = True
        with suppress(Conflict):
            objects.put(KEY, _wrapped(identity, passwords[0]), version)


def _open_key(objects: Objects, data: bytes, passwords: Sequence[str]) -> tuple[bytes, str]:
    for password in [*passwords, *_other_readings(passwords[0])]:
        # age refuses a key that takes much longer than a second. It measures this, so a busy moment can mislead it.
        for _ in range(5):
            try:
                return pyrage.passphrase.decrypt(data, password), password
            except pyrage.DecryptError as error:
                reason = str(error).partition("\n")[0]
            if not reason.startswith("Excessive work"):
                break
        else:
            raise PermissionError(f"this machine is too slow or too busy to open {objects.text}/{KEY}: {reason}")
        if reason != "Decryption failed":
            raise DamagedKey(f"{objects.text}/{KEY} is damaged: {reason}")
    raise WrongPassword(f"the password does not open the archive {objects.text}")


class EncryptedObjects:
    """The objects of a bucket in plain text. Threads may share this."""

    def __init__(self, objects: Objects, passwords: Sequence[str]) -> None:
        """Raises FileNotFoundError if there is no key."""
        self.objects = objects
        self._key, _ = objects.get(KEY)
        identity, password = _open_key(objects, self._key, passwords)
        if password not in passwords:
            _log.warning(
                "the password of the archive differs from the given one by quotes or the name of the variable; "
                "`elastickv archive --changePassword` makes it the given one"
            )
        self._identity = pyrage.x25519.Identity.from_str(identity.decode().strip())
        self._recipient = self._identity.to_public()
        self.fingerprint = hashlib.sha256(str(self._recipient).encode()).hexdigest()[:16]

    def key_has_changed(self) -> bool:
        """Return whether `key.age` has changed, as it does with a new password.

        Raises FileNotFoundError if the key is gone, because nothing can be restored then.
        """
        return self.objects.get(KEY)[0] != self._key

    def get(self, name: str) -> tuple[bytes | None, str]:
        """Return the content, or None if it is damaged, and the version."""
        for _ in range(2):  # without TLS, nothing else notices damage on the way
            data, version = self.objects.get(name)
            with suppress(pyrage.DecryptError):
                own_name, _line_feed, content = pyrage.decrypt(data, [self._identity]).partition(b"\n")
                return content if own_name == name.encode() else None, version
        return None, version

    def read(self, name: str) -> bytes:
        """Return the content of an object. Raises Corruption if it cannot be decrypted."""
        content, _ = self.get(name)
        if content is None:
            raise Corruption(f"{self.objects.text}/{name} is damaged: it cannot be decrypted")
        return content

    def put(self, name: str, content: bytes, replaces: str | None = None) -> str:
        """See `Objects.put`."""
        return self.objects.put(name, pyrage.encrypt(b"%s\n%s" % (name.encode(), content), [self._recipient]), replaces)

    def get_all(self, wanted: Iterable[ListedObject]) -> Generator[bytes | None, None, None]:
        """Yield the contents in order, and fetch the next ones meanwhile."""
        ahead: deque[tuple[Future[tuple[bytes | None, str]], int]] = deque()
        pool, ended = ThreadPoolExecutor(CONNECTIONS), threading.Event()
        try:
            for listed in wanted:
                ahead.append((pool.submit(retry_transfer, partial(self.get, listed.name), ended), listed.size))
                while len(ahead) >= CONNECTIONS or sum(size for _, size in ahead) > _AHEAD_BYTES:
                    yield ahead.popleft()[0].result()[0]
            while ahead:
                yield ahead.popleft()[0].result()[0]
        finally:
            ended.set()
            pool.shutdown(wait=False, cancel_futures=True)


def retry_transfer(request: Callable[[], T], ended: threading.Event) -> T:
    """Repeat a request of a long transfer while the server is away, unless the transfer has ended."""
    return retrying.with_retry(
        request, lambda error: isinstance(error, ConnectionError), pause=1.0, timeout=_PATIENCE_SECONDS, ended=ended
    )
