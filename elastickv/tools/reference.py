"""Generates docs/commands.md from the declarations of the subcommands."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from elastickv.config.reference import flag_table
from elastickv.tools.frame import Tool

_HEAD = """\
# Subcommands

This page lists the subcommands of `elastickv` with their flags, which `elastickv help SUBCOMMAND` shows, too.
[Flags](flags.md#values) says how to write values, and [Compatibility](compatibility.md#subcommands) lists the exit
codes and the JSON output. `make docs` generates this page from `elastickv/cli.py` and `elastickv/tools`.

| subcommand | purpose |
|---|---|"""


def page(subcommands: Sequence[tuple[str, str, object]]) -> str:
    """Return the page as Markdown.

    Each subcommand has a name, a summary, and what runs it. Only `serve` is no Tool; it has a page of its own.
    """
    lines = [_HEAD]
    for name, summary, tool in subcommands:
        lines.append(f"| [`{name}`]({f'#{name}' if isinstance(tool, Tool) else 'flags.md'}) | {summary} |")
    lines += [line for *_, tool in subcommands if isinstance(tool, Tool) for line in _section(tool)]
    return "\n".join(lines) + "\n"


def _section(tool: Tool) -> Iterator[str]:
    yield f"\n## {tool.name}\n\n```\n{tool.usage.rstrip()}\n```"
    flags = {name: [f for part in action.flags() for f in part] for name, action in tool.actions.items()}
    # Each flag is listed once, below the names of the actions that have it.
    having = {
        f: ", ".join(f"`{name}`" for name in flags if f in flags[name])
        for action_flags in flags.values()
        for f in action_flags
    }
    for actions in dict.fromkeys(having.values()):
        yield "" if "" in tool.actions else f"\nFlags of {actions}:\n"
        yield from flag_table(f for f in having if having[f] == actions)
