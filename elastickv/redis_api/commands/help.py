"""Commands that have only subcommands, such as CONFIG, and their subcommand HELP."""

from __future__ import annotations

from functools import partial

from elastickv.redis_api.codecs.errors import unknown_subcommand
from elastickv.redis_api.codecs.replies import Simple
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import documentation_of
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply


def container(
    name: str, *, group: str, help_categories: tuple[str, ...] = (), module: str = "", format_version: int = 1
) -> None:
    """Declare a command and its subcommand HELP. The other subcommands must be declared after this."""
    command = partial(COMMANDS.command, group=group, module=module, format_version=format_version)
    command(name, arity=-2, flags=Flag.NONE)(_refuse)
    flags = Flag.LOADING | Flag.STALE | Flag.LOCAL
    command(f"{name}|help", arity=2, flags=flags, categories=help_categories)(help_lines)


def _refuse(call: Call) -> Reply:
    raise unknown_subcommand(call.argv[0], call.argv[1])


def help_lines(call: Call) -> Reply:
    """The text from the manual of the command."""
    command = COMMANDS[call.argv[0].decode().lower()].subcommands["help"]
    return [Simple(line.encode()) for line in documentation_of(command).help.splitlines()]
