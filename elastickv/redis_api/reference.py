"""Generates the table of commands in docs/redis-commands.md from their declarations."""

from __future__ import annotations

from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.documentation import documentation
from elastickv.redis_api.table.registry import Command


def supported(command: Command) -> bool:
    return not command.refusal


def _row(command: Command) -> str:
    names = [sub.name.partition("|")[2].upper() for sub in command.subcommands.values() if supported(sub)]
    documented = documentation()[command.name]
    what = documented.summary + (f" ({', '.join(names)})" if names else "")
    since = "only here" if documented.only_here else documented.since
    return f"| {command.name.upper()} | {since} | {what.replace('|', chr(92) + '|')} |"


def table() -> str:
    """Markdown with one table for each group, and the commands that are not supported."""
    groups = {name: command.group for name, command in COMMANDS.items()}
    present = [name for name, command in COMMANDS.items() if supported(command)]
    parts = [
        f"{len(present)} of the {len(groups)} known commands are supported. `since` is a version of Redis or Valkey."
    ]
    for group in sorted(set(groups.values())):
        names = sorted(name for name in groups if groups[name] == group)
        shown = [COMMANDS[name] for name in names if name in present]
        parts.append(f"## {group} ({len(shown)} of {len(names)})")
        if shown:
            parts.append("\n".join(["| command | since | what it does |", "|---|---|---|", *map(_row, shown)]))
        refused = [name.upper() for name in names if name in COMMANDS and name not in present]
        if refused:
            parts.append(f"These commands return an error that says what to use instead: {', '.join(refused)}.")
    return "\n\n".join(parts)
