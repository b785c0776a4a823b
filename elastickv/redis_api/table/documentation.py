"""The manual of each command, for COMMAND DOCS, HELP, docs/redis-commands.md and the tests of all commands.

It stands above the declaration, and is parsed when it is needed first:

    GETEX key [expiration: EX seconds | PERSIST]            the syntax (see `syntax`)
    Returns the string stored at a key.                     the summary; a refused command has none
    since: 6.2.0, complexity: O(1)                          the version of Redis or Valkey; 0.0.0 if neither has it
    history: 7.0.0 Option PERSIST.                          one line for each change
    key (string): SET string {'x'*length}                   how to create a key that examples use
    example: GETEX m{i} EX 1000                             calls that tests make (tests/kit/clients/examples.py)
    large: GETEX string EX 99

A line that is indented further continues the one before. In the entry of a subcommand HELP, the reply follows the line
`help:`. An empty line separates the entries of several commands.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from textwrap import dedent
from typing import Final

from elastickv.redis_api.table.registry import COMMANDS, Command, Handler
from elastickv.redis_api.table.syntax import Argument, parse_syntax

_TEXTS: Final[list[str]] = []
_EXAMPLE: Final = r"(key|example|large|many)(?: \((.+?)\))?: (.+)"
_ENTRY: Final = (
    r"(?P<syntax>.+)\n(?:(?P<summary>[A-Z].*)\n)?since: (?P<since>[\d.]+)(?:, complexity: (?P<complexity>.+))?\n"
    r"(?P<history>(?:history: .+\n)*)"
    rf"(?P<examples>(?:{_EXAMPLE}\n)*)"
)


@dataclass(frozen=True, slots=True)
class Documentation:
    summary: str
    since: str
    complexity: str
    history: list[tuple[str, str]]
    """(version, change) of each version that changed the command."""
    arguments: list[Argument]
    examples: list[tuple[str, str, str]]
    """(kind, notes, commands) of each example."""
    help: str

    @property
    def only_here(self) -> bool:
        return self.since == "0.0.0"


def manual(text: str) -> Callable[[Handler], Handler]:
    """Add entries to the manual. The result may decorate the handler; compiled modules have no docstrings."""
    _TEXTS.append(text)
    return lambda handler: handler


def documentation() -> Mapping[str, Documentation]:
    """The documentation by full name ("container|sub"). Parsing all of it takes too long for the event loop."""
    return {name: _parsed(name) for name in _entries()}


def documentation_of(command: Command) -> Documentation:
    return _parsed(command.name)


@cache
def _entries() -> dict[str, str]:
    found: dict[str, str] = {}
    for text in _TEXTS:
        for entry in text.strip("\n").split("\n\n"):
            syntax = entry.partition("\n")[0]
            command = COMMANDS.find(syntax.encode().split()[:2])
            if command is None or command.name in found:
                raise ValueError(f"{syntax.strip()}: the command is not declared, or is in the manual twice")
            found[command.name] = entry
    return found


@cache
def _parsed(name: str) -> Documentation:
    if name not in _entries():
        raise ValueError(f"{name}: the command is not in the manual")
    text, _, help = dedent(_entries()[name] + "\n").partition("help:\n")
    entry = re.fullmatch(_ENTRY, re.sub(r"\n +", " ", text))
    if entry is None:
        raise ValueError(f"{name}: the entry in the manual lacks a line, or has an unknown one")
    return Documentation(
        summary=entry["summary"] or "",
        since=entry["since"],
        complexity=entry["complexity"] or "",
        history=re.findall(r"history: (\S+) (.+)", entry["history"]),
        arguments=parse_syntax(entry["syntax"][len(name) :]),
        examples=re.findall(_EXAMPLE, entry["examples"]),
        help=help,
    )
