"""COMMAND: information about commands, derived from their declarations.

It omits our own flags, the internal flags of Redis, and the commands that nodes send to each other.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from functools import cache
from itertools import repeat
from typing import Any, Final

from elastickv.redis_api.acl.categories import all_commands, categories
from elastickv.redis_api.acl.permissions import access_of
from elastickv.redis_api.codecs import glob
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.codecs.replies import Members, Raw, Simple, encode
from elastickv.redis_api.commands.help import help_lines
from elastickv.redis_api.execution.session import AsyncReply, Call
from elastickv.redis_api.table.documentation import documentation_of, manual
from elastickv.redis_api.table.registry import COMMANDS, Command, Flag, Handler, KeySpec, Reply
from elastickv.thresholds import THRESHOLDS

_COMMON: Final = Flag.LOADING | Flag.STALE | Flag.LOCAL

SHOWN_FLAGS: Final = {
    Flag.WRITE: b"write",
    Flag.READONLY: b"readonly",
    Flag.DENYOOM: b"denyoom",
    Flag.ADMIN: b"admin",
    Flag.PUBSUB: b"pubsub",
    Flag.NOSCRIPT: b"noscript",
    Flag.BLOCKING: b"blocking",
    Flag.LOADING: b"loading",
    Flag.STALE: b"stale",
    Flag.SKIP_MONITOR: b"skip_monitor",
    Flag.SKIP_SLOWLOG: b"skip_slowlog",
    Flag.FAST: b"fast",
    Flag.NO_AUTH: b"no_auth",
    Flag.NO_MANDATORY_KEYS: b"no_mandatory_keys",
    Flag.NO_MULTI: b"no_multi",
    Flag.MOVABLEKEYS: b"movablekeys",
    Flag.ALLOW_BUSY: b"allow_busy",
}

_NO_KEYS: Final = RedisError(b"ERR The command has no key arguments")
_INVALID_COMMAND: Final = RedisError(b"ERR Invalid command specified")
_INVALID_ARGUMENTS: Final = RedisError(b"ERR Invalid arguments specified for command")
_INVALID_ARITY: Final = RedisError(b"ERR Invalid number of arguments specified for command")


def key_specs(command: Command) -> list[dict[bytes, object]]:
    """The key specifications of COMMAND INFO. Keys with the same access are one range."""
    if command.key_specs:
        return [_key_spec(spec) for spec in command.key_specs]
    span = command.keys
    if not span.first:
        return []
    access = command.key_access or ("RW",)
    end = span.last - span.first + 1 if span.last >= 0 else None
    specs = []
    for number, words in enumerate(access):
        is_last = number + 1 == len(access)
        last = 0 if not is_last else span.last if end is None else end - number - 1
        specs.append(KeySpec(words, span.first + number, last=last, step=span.step if is_last else 1))
    return [_key_spec(spec) for spec in specs]


def _key_spec(spec: KeySpec) -> dict[bytes, object]:
    flags = [word if word in ("RO", "RW", "OW", "RM") else word.lower() for word in spec.access.split()]
    shown: dict[bytes, object] = {b"notes": spec.notes.encode()} if spec.notes else {}
    shown[b"flags"] = Members(Simple(flag.encode()) for flag in flags)
    if spec.index:
        shown[b"begin_search"] = {b"type": b"index", b"spec": {b"index": spec.index}}
    elif spec.keyword:
        search = {b"keyword": spec.keyword.encode(), b"startfrom": spec.start_from}
        shown[b"begin_search"] = {b"type": b"keyword", b"spec": search}
    else:
        shown[b"begin_search"] = shown[b"find_keys"] = {b"type": b"unknown", b"spec": {}}
        return shown
    if spec.counted is not None:
        count, first, step = spec.counted
        found: dict[bytes, object] = {b"keynumidx": count, b"firstkey": first, b"keystep": step}
        shown[b"find_keys"] = {b"type": b"keynum", b"spec": found}
    else:
        found = {b"lastkey": spec.last, b"keystep": spec.step, b"limit": spec.limit}
        shown[b"find_keys"] = {b"type": b"range", b"spec": found}
    return shown


def describe(command: Command) -> list[object]:
    """The ten fields of COMMAND INFO."""
    flags = Members(Simple(name) for flag, name in SHOWN_FLAGS.items() if flag in command.flags)
    if command.find_keys is not None and command.key_specs and Flag.MOVABLEKEYS not in command.flags:
        flags.append(Simple(b"movablekeys"))
    span = command.keys
    return [
        command.name.encode(),
        command.arity,
        flags,
        span.first,
        span.last,
        span.step,
        Members(Simple(b"@" + name.encode()) for name in categories(command)),
        Members(),
        Members(key_specs(command)),
        [describe(sub) for sub in command.subcommands.values()] or Members(),
    ]


def _sub(name: str, arity: int) -> Callable[[Handler], Handler]:
    return COMMANDS.command(f"command|{name}", arity=arity, flags=_COMMON, group="server", categories=("connection",))


@manual("""
    COMMAND
    Returns detailed information about all commands.
    since: 2.8.13, complexity: O(N) where N is the total number of commands
""")
@COMMANDS.command("command", arity=-1, flags=_COMMON, group="server", categories=("connection",))
def command(call: Call) -> Reply:
    return _of_all(call, b"*%d\r\n" % len(_offered(call)), _encoded_info)


def _offered(call: Call) -> list[str]:
    return [name for name, declared in COMMANDS.items() if call.state.routes.offers(declared)]


def _named(call: Call, name: bytes) -> Command | None:
    found = COMMANDS.named(name)
    return found if found is not None and call.state.routes.offers(found) else None


@cache
def _encoded_info(name: str, protocol: int) -> bytes:
    return encode(describe(COMMANDS[name]), protocol)


@cache
def _encoded_docs(name: str, protocol: int) -> bytes:
    return encode(name.encode()) + encode(document(COMMANDS[name]), protocol)


def _of_all(call: Call, header: bytes, encoded: Callable[[str, int], bytes]) -> Reply:
    """A reply about all commands, which many clients ask for when they connect. It is built in steps until its parts
    are cached."""
    parts, end = [header], call.state.stopwatch_ns() + THRESHOLDS.slice_ns
    rest = map(encoded, _offered(call), repeat(call.protocol))

    async def finish() -> Reply:
        for part in rest:
            parts.append(part)
            await asyncio.sleep(0)
        return Raw(b"".join(parts))

    for part in rest:
        parts.append(part)
        if not call.session.in_exec and call.state.stopwatch_ns() > end:
            return AsyncReply(finish())
    return Raw(b"".join(parts))


@manual("""
    COMMAND COUNT
    Returns a count of commands.
    since: 2.8.13, complexity: O(N) where N is the number of commands to look up
    example: COMMAND COUNT
""")
@_sub("count", 2)
def command_count(call: Call) -> Reply:
    return len(_offered(call))


@manual("""
    COMMAND INFO [command-name...]
    Returns information about one, multiple or all commands.
    since: 2.8.13, complexity: O(N) where N is the number of commands to look up
    example: COMMAND INFO
    example: COMMAND INFO get
    many: COMMAND INFO [get]
""")
@_sub("info", -2)
def command_info(call: Call) -> Reply:
    names = call.argv[2:]
    if not names:
        return command(call)
    found = {name: describe(declared) for name in set(names) if (declared := _named(call, name)) is not None}
    if len(names) > len(found) + THRESHOLDS.many_arguments:  # repeated names cost a copy, and not their encoding
        encoded = {name: Raw(encode(description, call.protocol)) for name, description in found.items()}
        call.session.reserve(2 * sum(len(encoded[name].encoded) for name in names if name in encoded))
        return [encoded.get(name) for name in names]
    return [found.get(name) for name in names]


@manual("""
    COMMAND LIST [FILTERBY <filterby: MODULE module-name | ACLCAT category | PATTERN pattern>]
    Returns a list of command names.
    since: 7.0.0, complexity: O(N) where N is the number of commands to look up
    example: COMMAND LIST
""")
@_sub("list", -2)
def command_list(call: Call) -> Reply:
    argv = call.argv
    offered = list(filter(call.state.routes.offers, all_commands()))
    if len(argv) == 2:
        return [declared.name.encode() for declared in offered]
    if len(argv) != 5 or argv[2].upper() != b"FILTERBY":
        raise SYNTAX
    kind, value = argv[3].upper(), argv[4]
    if kind == b"MODULE":
        return [
            declared.name.encode()
            for declared in offered
            if declared.module and declared.module.lower().encode() == value.lower()
        ]
    if kind == b"ACLCAT":
        category = value.decode("latin-1").lower()
        return [declared.name.encode() for declared in offered if category in categories(declared)]
    if kind == b"PATTERN":
        wanted = glob.matcher(glob.checked(value, nocase=True), nocase=True)
        return [declared.name.encode() for declared in offered if wanted(declared.name.encode())]
    raise SYNTAX


def _argument(tree: Mapping[str, Any]) -> dict[bytes, object]:
    shown: dict[bytes, object] = {}
    for member, value in tree.items():
        if member == "arguments":
            shown[b"arguments"] = [_argument(child) for child in value]
        elif member == "flags":
            shown[b"flags"] = Members(Simple(flag.encode()) for flag in value)
        elif isinstance(value, int):
            shown[member.encode()] = value
        else:
            shown[member.encode()] = str(value).encode()
    return shown


def document(one: Command) -> dict[bytes, object]:
    """The entry of COMMAND DOCS for a command."""
    documented = documentation_of(one)
    shown: dict[bytes, object] = {
        b"summary": (documented.summary or f"Not supported: {one.refusal}.").encode(),
        b"since": documented.since.encode(),
        b"group": one.group.encode(),
        b"complexity": documented.complexity.encode(),
    }
    if one.module:
        shown[b"module"] = one.module.encode()
    if documented.history:
        shown[b"history"] = Members([version.encode(), text.encode()] for version, text in documented.history)
    if documented.arguments:
        shown[b"arguments"] = [_argument(argument) for argument in documented.arguments]
    if one.subcommands:
        shown[b"subcommands"] = {sub.name.encode(): document(sub) for sub in one.subcommands.values()}
    return shown


@manual("""
    COMMAND DOCS [command-name...]
    Returns documentary information about one, multiple or all commands.
    since: 7.0.0, complexity: O(N) where N is the number of commands to look up
    example: COMMAND DOCS
    example: COMMAND DOCS get
    many: COMMAND DOCS [get]
""")
@_sub("docs", -2)
def command_docs(call: Call) -> Reply:
    names = call.argv[2:]
    if not names:
        count = len(_offered(call))
        header = b"%%%d\r\n" % count if call.protocol == 3 else b"*%d\r\n" % (2 * count)
        return _of_all(call, header, _encoded_docs)
    found = {declared.name: declared for name in names if (declared := _named(call, name)) is not None}
    return {name.encode(): document(declared) for name, declared in found.items()}


def _parsed(call: Call) -> tuple[Command, list[bytes]]:
    """Parse the command in the arguments of GETKEYS. Returns its declaration and its argv."""
    argv = call.argv[2:]
    found = COMMANDS.find(argv)
    if found is None or not call.state.routes.offers(found):
        raise _INVALID_COMMAND
    if (not found.keys.first and found.find_keys is None) or found.key_access == ("NOT_KEY",):
        raise _NO_KEYS
    if not found.accepts(len(argv)):
        raise _INVALID_ARITY
    return found, argv


def _keys(found: Command, argv: list[bytes]) -> list[bytes]:
    keys = found.keys_of(argv)
    if not keys and found.group != "scripting":
        raise _INVALID_ARGUMENTS
    return keys


@manual("""
    COMMAND GETKEYS command [arg...]
    Extracts the key names from an arbitrary command.
    since: 2.8.13, complexity: O(N) where N is the number of commands to look up
    example: COMMAND GETKEYS GET m1
    many: COMMAND GETKEYS MGET [k{j}]
""")
@_sub("getkeys", -3)
def command_getkeys(call: Call) -> Reply:
    return _keys(*_parsed(call))


@manual("""
    COMMAND GETKEYSANDFLAGS command [arg...]
    Extracts the key names and access flags for an arbitrary command.
    since: 7.0.0, complexity: O(N) where N is the number of commands to look up
    example: COMMAND GETKEYSANDFLAGS GET m1
    many: COMMAND GETKEYSANDFLAGS MGET [k{j}]
""")
@_sub("getkeysandflags", -3)
def command_getkeysandflags(call: Call) -> Reply:
    found, argv = _parsed(call)
    keys = _keys(found, argv)
    access = access_of(found, argv) or ("RW",)
    return [
        [
            key,
            Members(
                Simple((word if word in ("RO", "RW", "OW", "RM") else word.lower()).encode())
                for word in access[min(position, len(access) - 1)].split()
            ),
        ]
        for position, key in enumerate(keys)
    ]


manual("""
    COMMAND HELP
    Returns helpful text about the different subcommands.
    since: 5.0.0, complexity: O(N) where N is the number of commands to look up
    help:
    COMMAND <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    (no subcommand)
        Return details about all commands.
    COUNT
        Return the total number of commands in this server.
    LIST [FILTERBY (MODULE <name>|ACLCAT <category>|PATTERN <pattern>)]
        Return a list of all commands in this server.
    INFO [<command-name> ...]
        Return details about commands.
    DOCS [<command-name> ...]
        Return documentation details about commands.
    GETKEYS <full-command>
        Return the keys from a full command.
    GETKEYSANDFLAGS <full-command>
        Return the keys and the access flags from a full command.
    HELP
        Print this help.
""")
_sub("help", 2)(help_lines)
