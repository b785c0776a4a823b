"""Searches for secrets in outputs, and in the process list while playbooks run."""

from __future__ import annotations

import contextlib
import os
import threading
from base64 import b64encode
from collections.abc import Iterable
from types import TracebackType


def forms(secret: str) -> list[bytes]:
    """Return the secret as text, and the part of its Base64 form that does not depend on the text around it."""
    raw = secret.encode()
    encoded = [b64encode(b"\0" * shift + raw)[4 if shift else 0 : -4] for shift in range(3)]
    return [raw, *encoded]


def leaks(secrets: Iterable[str], text: str | bytes) -> list[str]:
    """Return the secrets that the text contains."""
    data = text.encode() if isinstance(text, str) else text
    return [secret for secret in secrets if any(form in data for form in forms(secret))]


class ProcessLists:
    """Looks at the command lines of all processes as long as the context manager is open."""

    def __init__(self, secrets: Iterable[str] = ()) -> None:
        self._secrets = list(secrets)
        self._lines: set[bytes] = set()
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._look)

    def __enter__(self) -> ProcessLists:
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._end.set()
        self._thread.join()

    def lines(self) -> list[bytes]:
        """Return all command lines that were seen so far."""
        return [line.replace(b"\0", b" ") for line in self._lines.copy()]

    @property
    def found(self) -> set[str]:
        """The command lines with a secret."""
        return {line.decode("utf-8", "replace") for line in self.lines() if leaks(self._secrets, line)}

    def _look(self) -> None:
        while not self._end.wait(0.02):
            for process in filter(str.isdecimal, os.listdir("/proc")):
                with contextlib.suppress(OSError), open(f"/proc/{process}/cmdline", "rb") as file:
                    self._lines.add(file.read())
