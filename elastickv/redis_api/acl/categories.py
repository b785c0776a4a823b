"""ACL categories of commands. They follow from the group and the flags of a command; its declaration can add others."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Final

from elastickv.redis_api.table.registry import COMMANDS, Command, Flag

CATEGORIES: Final = (
    "keyspace",
    "read",
    "write",
    "set",
    "sortedset",
    "list",
    "hash",
    "string",
    "bitmap",
    "hyperloglog",
    "geo",
    "stream",
    "pubsub",
    "admin",
    "fast",
    "slow",
    "blocking",
    "dangerous",
    "connection",
    "transaction",
    "scripting",
    "json",
    "search",
    "bloom",
)
"""In the order in which Redis lists them."""

_BY_GROUP: Final = {
    "string": "string",
    "generic": "keyspace",
    "bitmap": "bitmap",
    "transactions": "transaction",
    "connection": "connection",
    "list": "list",
    "set": "set",
    "sorted-set": "sortedset",
    "hash": "hash",
    "hyperloglog": "hyperloglog",
    "stream": "stream",
    "geo": "geo",
    "scripting": "scripting",
    "json": "json",
    "search": "search",
    "suggestion": "search",
    "bf": "bloom",
}


def categories(command: Command) -> list[str]:
    """Return the categories of a command in Redis' order. For a container command (CONFIG, ACL) and some HELP
    subcommands they follow only from the flags."""
    name, flags = command.name, command.flags
    found = set(command.categories)
    group = _BY_GROUP.get(command.group)
    plain_help = name.endswith("|help") and command.group in ("pubsub", "server")
    if group is not None and name not in _WITHOUT_GROUP and not command.subcommands and not plain_help:
        found.add(group)
    if Flag.WRITE in flags:
        found.add("write")
    # As in Redis, scripting commands have neither @read nor @write: permissions are checked for the commands in the
    # script.
    if Flag.READONLY in flags and "scripting" not in found:
        found.add("read")
    if Flag.ADMIN in flags:
        found |= {"admin", "dangerous"}
    if Flag.PUBSUB in flags:
        found.add("pubsub")
    if Flag.BLOCKING in flags:
        found.add("blocking")
    found.add("fast" if Flag.FAST in flags else "slow")
    return sorted(found, key=CATEGORIES.index)


_WITHOUT_GROUP: Final = frozenset(("wait", "waitaof", "sort", "sort_ro"))


def all_commands(commands: Mapping[str, Command] = COMMANDS) -> Iterator[Command]:
    """Yield all commands, each followed by its subcommands."""
    for command in commands.values():
        yield command
        yield from command.subcommands.values()


@cache
def _commands_with_categories() -> list[tuple[Command, list[str]]]:
    """Cached, because this takes milliseconds and a node needs it for each category when it starts."""
    return [(command, categories(command)) for command in all_commands()]


@cache
def members(category: str) -> tuple[Command, ...]:
    """Return the commands of a category."""
    return tuple(command for command, names in _commands_with_categories() if category in names)


@cache
def command_bits() -> dict[str, int]:
    """Return a bit for the full name of each command. A set of commands is the sum of their bits."""
    return {command.name: 1 << place for place, command in enumerate(all_commands())}


@cache
def bits_by_name() -> dict[bytes, int]:
    """Return the commands that an ACL rule means, by what follows its sign: get, client, client|id, @read or @all."""
    meant = {command.name: (command, *command.subcommands.values()) for command in all_commands()}
    meant |= {f"@{category}": members(category) for category in CATEGORIES} | {"@all": tuple(all_commands())}
    return {name.encode(): sum(command_bits()[member.name] for member in commands) for name, commands in meant.items()}
