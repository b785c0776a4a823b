"""Redis commands that this server does not support. Each returns an error that says what to use instead."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table import modules
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, NO_KEYS, Flag, KeySpan, Reply, all_databases

_COMMON: Final = Flag.LOADING | Flag.STALE | Flag.LOCAL
_ADMIN: Final = _COMMON | Flag.ADMIN | Flag.NOSCRIPT


def _refuse(
    name: str,
    arity: int,
    text: bytes,
    *,
    group: str = "server",
    flags: Flag = _ADMIN,
    keys: KeySpan = NO_KEYS,
    **fields: Any,
) -> None:
    """Declare a command that always returns the error `text`. `fields` are further fields of `Command`."""
    error = RedisError(text)

    @COMMANDS.command(
        name,
        arity=arity,
        flags=flags,
        keys=keys,
        group=group,
        refusal=text.decode().partition(" ")[2],
        **fields,
    )
    def refuse(_: Call) -> Reply:
        raise error


manual("""
    REPLICAOF
    since: 5.0.0, complexity: O(1)

    SLAVEOF
    since: 1.0.0, complexity: O(1)

    PSYNC
    since: 2.8.0, complexity: O(1)

    FAILOVER
    since: 6.2.0, complexity: O(1)
""")
_BY_RAFT: Final = b"ERR replication is managed by Raft; members are changed with RaftAdmin, not with this command"
_refuse("replicaof", 3, _BY_RAFT)
_refuse("slaveof", 3, _BY_RAFT)
NO_REPLICAS: Final = (
    b"ERR this server cannot have replicas; to copy keys while clients write, use the scan_reader of RedisShake with"
    b" ksn = true, and for a file use redis-cli --rdb or elastickv export"
)
_refuse("psync", -3, NO_REPLICAS, find_databases=all_databases)
_refuse("failover", -1, b"ERR leadership is transferred with RaftAdmin (LeadershipTransfer), not with FAILOVER")

manual("""
    MODULE
    since: 4.0.0, complexity: O(1)

    MODULE HELP
    since: 5.0.0, complexity: O(1)

    MODULE LOAD
    since: 4.0.0, complexity: O(1)

    MODULE LOADEX
    since: 7.0.0, complexity: O(1)

    MODULE UNLOAD
    since: 4.0.0, complexity: O(1)
""")
_NO_MODULES: Final = b"ERR this server cannot load modules"
_refuse("module", -2, _NO_MODULES, flags=Flag.LOCAL)
_refuse("module|help", 2, _NO_MODULES, flags=_COMMON)
_refuse("module|load", -3, _NO_MODULES, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOCAL)
_refuse("module|loadex", -3, _NO_MODULES, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOCAL)
_refuse("module|unload", 3, _NO_MODULES, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOCAL)


@manual("""
    MODULE LIST
    Returns the built-in modules that are turned on.
    since: 4.0.0, complexity: O(1)
    example: MODULE LIST
""")
@COMMANDS.command("module|list", arity=2, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOCAL, group="server")
def module_list(call: Call) -> Reply:
    return modules.announced(call.state.routes.has_modules)


def _secrets_of_migrate(argv: Sequence[bytes]) -> range:
    for at in range(6, len(argv)):
        if (option := argv[at].lower()) in (b"auth", b"auth2"):
            return range(at + 1, at + (2 if option == b"auth" else 3))
    return range(0)


def _find_migrated(argv: Sequence[bytes]) -> list[bytes]:
    """The keys of MIGRATE: one after the port, or several after KEYS; then the first must be empty."""
    at = 6
    while at < len(argv):
        option = argv[at].lower()
        if option == b"keys":
            return [] if argv[3] else list(argv[at + 1 :])
        at += {b"auth": 2, b"auth2": 3}.get(option, 1)
    return [argv[3]]


manual("""
    MIGRATE
    since: 2.6.0, complexity: O(1)
""")
_refuse(
    "migrate",
    -6,
    b"ERR keys are copied to another server with DUMP and RESTORE, not with MIGRATE",
    group="generic",
    flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.LOCAL | Flag.MOVABLEKEYS,
    keys=KeySpan(3, 3, 1),
    find_keys=_find_migrated,
    find_secrets=_secrets_of_migrate,
    key_access=("RW ACCESS DELETE",),
    categories=("dangerous",),
)
