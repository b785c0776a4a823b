"""The documentation of each command, for COMMAND DOCS, HELP and docs/redis-commands.md.

`docs/*.toml` has one file for each group of commands, with the fields of COMMAND DOCS. Arguments may omit two of them:
`display_text` defaults to the name, and `key_spec_index` to 0.
"""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib import resources
from typing import Any, Final

from elastickv.redis_api.table.registry import Command


@dataclass(frozen=True, slots=True)
class Documentation:
    summary: str = ""
    since: str = ""
    complexity: str = ""
    history: tuple[tuple[str, str], ...] = ()
    """(version, change) of each version that changed the command."""
    arguments: tuple[Mapping[str, Any], ...] = ()
    """The argument tree of COMMAND DOCS."""
    help: str = ""
    """The reply to HELP, for commands with subcommands."""


_FILES: Final = resources.files("elastickv.redis_api.table") / "docs"


@cache
def documentation() -> Mapping[str, Documentation]:
    """The documentation by full name ("container|sub"). Reading all of it takes too long for the event loop."""
    groups = [file.name.removesuffix(".toml") for file in _FILES.iterdir() if file.name.endswith(".toml")]
    return {name: documented for group in groups for name, documented in _of_group(group).items()}


def documentation_of(command: Command) -> Documentation:
    return _of_group(command.group)[command.name]


@cache
def _of_group(group: str) -> Mapping[str, Documentation]:
    found: dict[str, Documentation] = {}
    for name, members in tomllib.loads((_FILES / f"{group}.toml").read_text(encoding="utf-8")).items():
        members["history"] = tuple((version, text) for version, text in members.get("history", ()))
        members["arguments"] = tuple(map(_argument, members.get("arguments", ())))
        found[name] = Documentation(**members)
    return found


def _argument(given: dict[str, Any]) -> dict[str, Any]:
    argument = {"name": given.pop("name"), "type": given.pop("type")}
    if argument["type"] not in ("oneof", "block"):
        argument["display_text"] = argument["name"]
    if argument["type"] == "key":
        argument["key_spec_index"] = 0
    argument |= given
    if "arguments" in argument:
        argument["arguments"] = list(map(_argument, argument["arguments"]))
    return argument
