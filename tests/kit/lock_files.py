"""Reads the lock files of Python packages."""

from __future__ import annotations

import re
from pathlib import Path


def pins(path: Path) -> dict[str, tuple[str, frozenset[str]]]:
    """Return the version and the hashes of each package."""
    found: dict[str, tuple[str, set[str]]] = {}
    name = ""
    for line in path.read_text(encoding="utf-8").splitlines():
        if match := re.match(r"([a-z0-9._-]+)==([^ ]+)", line):
            name = match[1]
            found[name] = (match[2], set())
        elif match := re.match(r"\s+--hash=(sha256:[0-9a-f]{64})", line):
            found[name][1].add(match[1])
    return {name: (version, frozenset(hashes)) for name, (version, hashes) in found.items()}
