"""CONFIG: reads and sets the parameters of redis.conf, which are declared in `parameters`."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from functools import partial
from typing import Final

from elastickv.config import parse_size
from elastickv.formats import needs_finalize
from elastickv.redis_api.acl.users import DEFAULT
from elastickv.redis_api.codecs import glob
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.codecs.patterns import Patterns
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.commands.parameters import PARAMETERS, Parameter
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.scripting.scripts import scripts_of
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply

command = partial(COMMANDS.command, group="server")

log = logging.getLogger(__name__)

_ADMIN: Final = Flag.ADMIN | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL


manual("""
    CONFIG
    A container for server configuration commands.
    since: 2.0.0, complexity: Depends on subcommand.

    CONFIG HELP
    Returns helpful text about the different subcommands.
    since: 5.0.0, complexity: O(1)
    help:
    CONFIG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    GET <pattern>
        Return parameters matching the glob-like <pattern> and their values.
    SET <directive> <value>
        Set the configuration <directive> to <value>, until the node stops.
    RESETSTAT
        Reset statistics reported by the INFO command.
    HELP
        Print this help.
""")
container("config", group="server")


@manual("""
    CONFIG GET parameter...
    Returns the effective values of configuration parameters.
    since: 2.0.0, complexity: O(N) when N is the number of configuration parameters provided
    history: 7.0.0 Added the ability to pass multiple pattern parameters in one call
    example: CONFIG GET maxmemory
    example: CONFIG GET *
    many: CONFIG GET [a*{j}]
""")
@command("config|get", arity=-3, flags=_ADMIN | Flag.REPEATABLE)
def config_get(call: Call) -> Reply:
    names: dict[bytes, list[str]] = {glob.checked(pattern).lower(): [] for pattern in call.argv[2:]}
    if len(names) == 1:
        wanted = glob.matcher(call.argv[2].lower())
        found = [name for name in PARAMETERS if wanted(name.encode())]
    else:
        patterns = Patterns(names)
        for name in PARAMETERS:
            for first in patterns.matching(name.encode())[:1]:
                names[first].append(name)
        found = [name for matched in names.values() for name in matched]
    # A name without wildcards is returned as the client has spelled it, so that the client finds it in the reply.
    spellings = {pattern.lower(): pattern for pattern in reversed(call.argv[2:])}
    return {spellings.get(name.encode(), name.encode()): _shown(call, name) for name in found}


def _shown(call: Call, name: str) -> bytes:
    """Unlike in Valkey, the permission to read settings does not reveal the password of the default user."""
    if name == "requirepass" and call.session.user.name != DEFAULT:
        return b""
    return str(PARAMETERS[name].show(call.state)).encode()


def _is_for_leader(argv: Sequence[bytes]) -> bool:
    names = {name.decode("latin-1").lower() for name in argv[2::2]}
    return any(PARAMETERS[name].at_leader for name in names if name in PARAMETERS)


def _same(text: str, shown: str) -> bool:
    """Whether both texts have the same value; "1mb" equals "1048576"."""
    if text.lower() == shown.lower():
        return True
    try:
        return parse_size(text) == parse_size(shown)
    except ValueError:
        return False


def _refused(name: bytes, reason: str) -> RedisError:
    return RedisError(b"ERR CONFIG SET failed (possibly related to argument '%b') - %b" % (name, reason.encode()))


def _settable(names: list[bytes]) -> list[Parameter]:
    """Look up the parameters. As in Redis, a wrong name is reported before any wrong value."""
    found: dict[str, Parameter] = {}
    for name in names:
        parameter = PARAMETERS.get(name.decode("latin-1").lower())
        if parameter is None:
            raise RedisError(b"ERR Unknown option or number of arguments for CONFIG SET - '%b'" % name)
        if parameter.parse is None:
            raise _refused(name, "can't set immutable config")
        if parameter.name in found:
            raise _refused(name, "duplicate parameter")
        found[parameter.name] = parameter
    return list(found.values())


def _value(call: Call, parameter: Parameter, text: bytes) -> object:
    """Parse a value, and check that the parameter may get it."""
    assert parameter.parse is not None
    name = parameter.name.encode()
    try:
        value = parameter.parse(text.decode("latin-1"))
    except ValueError as error:
        raise _refused(name, str(error)) from None
    if parameter.store is None and not _same(str(value), shown := str(parameter.show(call.state))):
        raise _refused(name, f"it can only be '{shown}': {parameter.reason}")
    if call.view.format_version < parameter.format_version:
        raise _refused(name, needs_finalize("this parameter", parameter.format_version))
    return value


def _secrets_of_set(argv: Sequence[bytes]) -> list[int]:
    """All after a name such as requirepass or masterauth: it may be misspelt, and the password may have a space."""
    names = [at for at, word in enumerate(argv) if b"pas" in word.lower() or b"auth" in word.lower()]
    return list(range(names[0] + 1, len(argv))) if names else []


@manual("""
    CONFIG SET <data: parameter value>...
    Sets configuration parameters in-flight.
    since: 2.0.0, complexity: O(N) when N is the number of configuration parameters provided
    history: 7.0.0 Added the ability to set multiple parameters in one call.
    example: CONFIG SET slowlog-max-len 128
""")
@command("config|set", arity=-4, flags=_ADMIN | Flag.AWAIT_COPY, at_leader=_is_for_leader, find_secrets=_secrets_of_set)
def config_set(call: Call) -> Reply:
    set_parameters(call, call.argv)
    return OK


def set_parameters(call: Call, argv: list[bytes]) -> None:
    """Execute CONFIG SET for all parameters or none: every value is parsed before the first one is stored."""
    if len(argv) % 2:
        raise SYNTAX
    names = [name.lower() for name in argv[2::2]]
    chosen = [
        (settable, _value(call, settable, text))
        for settable, text in zip(_settable(argv[2::2]), argv[3::2], strict=True)
    ]
    if call.session.forwarded_from:
        for name, (parameter, _) in zip(names, chosen, strict=True):
            if not parameter.at_leader and parameter.store is not None:
                # The parameter belongs to the client's own node, but this command was forwarded to the leader.
                raise _refused(name, "a parameter of one node, to be set apart from the cluster's")
    shared = {parameter.name: argv[3 + 2 * at] for at, (parameter, _) in enumerate(chosen) if parameter.shared}
    if shared:
        call.state.shared.write(shared)
    for parameter, value in chosen:
        if parameter.store is not None and parameter.changes_users:
            parameter.store(call.state, value)
        elif parameter.store is not None and not parameter.shared:
            call.state.when_kept(partial(parameter.store, call.state, value))
    call.state.when_kept(call.state.settings_changed)
    values = {name.decode("latin-1"): value for name, value in zip(names, argv[3::2], strict=True)}
    if "requirepass" in values:
        values["requirepass"] = b"(redacted)"
    call.session.record("CONFIG SET", values)


@manual("""
    CONFIG RESETSTAT
    Resets the server's statistics.
    since: 2.0.0, complexity: O(1)
    example: CONFIG RESETSTAT
""")
@command("config|resetstat", arity=2, flags=_ADMIN)
def config_resetstat(call: Call) -> Reply:
    state = call.state
    state.stats.reset()
    for command in state.commands.values():
        command.clear()
    databases = call.databases
    databases.hits = databases.misses = databases.expired = databases.expired_fields = databases.clearing.purged = 0
    databases.eviction.evicted = 0
    scripts_of(state).store.evicted = 0
    state.audit.refused.clear()
    state.memory.exceeded_ms = 0
    return OK


@manual("""
    CONFIG REWRITE
    since: 2.8.0, complexity: O(1)
""")
@command("config|rewrite", arity=2, flags=_ADMIN, refusal="settings come from flags, environment and file")
def config_rewrite(_: Call) -> Reply:
    raise RedisError(b"ERR The configuration comes from flags, environment and file; the server does not write it")
