"""What the seeds could reach: the marks on rare branches (`elastickv.marks`), and the commands that use data."""

from __future__ import annotations

import re
from pathlib import Path

import elastickv
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.registry import Flag


def marks() -> set[str]:
    sources = Path(elastickv.__file__).parent.rglob("*.py")
    return {mark for path in sources for mark in re.findall(r'\breached\(\s*"([^"]+)"', path.read_text())}


def data_commands() -> set[str]:
    return {
        name
        for name, command in COMMANDS.items()
        if any(
            one.flags & (Flag.WRITE | Flag.READONLY | Flag.SCRIPT) for one in (command, *command.subcommands.values())
        )
    }
