"""Formats the tables of docs/problems.md from `catalog`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from elastickv.admin.catalog import LINK_REMEDIES, PLAYBOOK, SECTIONS, Entry, Way
from elastickv.problems import Code

_EXAMPLES: Final = {
    "node": "n2", "host": "n2", "clocks_are": "these clocks are", "them": "them", "container": "elastickv",
    "prefix": "elastickv",
    "task": "create", "request": "SWAPDB …", **dict.fromkeys(("cluster", "others", "zones", "time", "selection"), "…"),
}  # fmt: skip


def tables() -> dict[str, str]:
    """Return each table by the name that marks its place in the page."""
    found = {name: _section(entries) for name, entries in SECTIONS.items()}
    causes = [(f"`{cause}`", remedy) for cause, remedy in LINK_REMEDIES.items()]
    return found | {"links": _table(("cause", "what to do"), causes)}


def _section(entries: Mapping[Code, Entry]) -> str:
    heading = "message", "code", "meaning", "what to do"
    rows = [(entry.messages, f"`{code}`", entry.meaning, _advice(entry)) for code, entry in entries.items()]
    first = 0 if any(entry.messages for entry in entries.values()) else 1
    return _table(heading[first:], (row[first:] for row in rows))


def _advice(entry: Entry) -> str:
    lines = list(map(_way, entry.ways))
    lines += [f"*{when}:* {' '.join(map(_way, ways))}" for when, ways in entry.cases.items()]
    return "<br>".join(filter(None, (*lines, entry.more)))


def _way(way: Way) -> str:
    command = way.command
    if command.startswith(PLAYBOOK):
        playbook, space, options = command.removeprefix(PLAYBOOK).partition(" ")
        command = f"{playbook}.yml{space}{options}"
    return f"{way.remedy} {command and f'`{command}`'}".strip().format_map(_EXAMPLES)


def _table(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    head, *body = (f"| {' | '.join(row)} |" for row in (heading, *rows))
    return "\n".join((head, "|---" * len(heading) + "|", *body))
