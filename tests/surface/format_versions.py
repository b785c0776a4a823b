"""A command, type or operation that the last release lacks needs the next format version, so that all nodes know it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path

from elastickv.formats import FORMATS, SUPPORTED

CHANGELOG = Path(__file__).parents[2] / "CHANGELOG.md"
HOW_TO_ADD_A_VERSION = 'step 2 of "Change a format" in docs/recipes.md'


def last_released() -> int:
    """Return the newest format version that a release has. Only the exact mark in the changelog keeps one open."""
    heading = f"## {FORMATS[SUPPORTED.newest].release} (not released yet)"
    return SUPPORTED.newest - (heading in CHANGELOG.read_text(encoding="utf-8").splitlines())


def violations(declared: Mapping[str, int], released_names: Collection[str]) -> list[str]:
    """Return what must be changed in the declarations."""
    released = last_released()
    advice = f"declare it with format_version={released + 1}"
    if released == SUPPORTED.newest:
        advice = f"add the version {released + 1} ({HOW_TO_ADD_A_VERSION}), and {advice}"
    messages = []
    for name, version in sorted(declared.items()):
        if name not in released_names and not released < version <= SUPPORTED.newest:
            messages.append(f"The {name} is new, and release {FORMATS[released].release} does not know it: {advice}.")
        elif name in released_names and version > released:
            messages.append(f"The {name} is released, so it must work before `finalize`: remove its format_version.")
    return messages
