"""What the seeds could reach: the marks on rare branches (`elastickv.marks`), and the commands that use data."""

from __future__ import annotations

import re
from pathlib import Path

import elastickv
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.registry import Flag


def marks(*places: Path) -> set[str]:
    """Those in these files and directories, or all."""
    places = places or (Path(elastickv.__file__).parent,)
    sources = [path for place in places for path in (place.rglob("*.py") if place.is_dir() else [place])]
    return {mark for path in sources for mark in re.findall(r'\breached\(\s*"([^"]+)"', path.read_text())}


def data_commands() -> set[str]:
    return {
        name
        for name, command in COMMANDS.items()
        if any(
            one.flags & (Flag.WRITE | Flag.READONLY | Flag.SCRIPT) for one in (command, *command.subcommands.values())
        )
    }
