"""COMMANDLOG and SLOWLOG: the last commands of this node that were slow or large. SLOWLOG shows the log `slow`."""

from __future__ import annotations

from functools import partial
from itertools import islice
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import RedisError, subcommand_syntax
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.table.stats import CommandLog

command = partial(COMMANDS.command, group="server", flags=Flag.ADMIN | Flag.LOADING | Flag.STALE | Flag.LOCAL)

_BAD_COUNT: Final = RedisError(b"ERR count should be greater than or equal to -1")
_BAD_TYPE: Final = RedisError(b"ERR type should be one of the following: slow, large-request, large-reply")

manual("""
    SLOWLOG
    A container for slow log commands.
    since: 2.2.12

    SLOWLOG HELP
    Returns helpful text about the different subcommands.
    since: 6.2.0, complexity: O(1)
    help:
    SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    GET [<count>]
        Return top <count> entries from the slowlog (default: 10, -1 mean all).
        Entries are made of:
        id, timestamp, time in microseconds, arguments array, client IP and port,
        client name
    LEN
        Return the length of the slowlog.
    RESET
        Reset the slowlog.
    HELP
        Print this help.

    COMMANDLOG
    A container for the logs of slow commands, large requests and large replies.
    since: 8.1.0

    COMMANDLOG HELP
    Returns helpful text about the different subcommands.
    since: 8.1.0, complexity: O(1)
    help:
    COMMANDLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    GET <count> (SLOW|LARGE-REQUEST|LARGE-REPLY)
        Return the newest <count> entries of a log, or all with -1. Each has an ID, a
        Unix time, microseconds or bytes, the arguments, and the address and name of
        the client.
    LEN (SLOW|LARGE-REQUEST|LARGE-REPLY)
        Return the number of entries in a log.
    RESET (SLOW|LARGE-REQUEST|LARGE-REPLY)
        Remove all entries of a log.
    HELP
        Print this help.
""")
container("slowlog", group="server")
container("commandlog", group="server")


def _chosen(call: Call) -> CommandLog:
    """Return the log that the last argument of COMMANDLOG names, or that of SLOWLOG."""
    state = call.state
    logs = {
        b"slow": state.logs.slow,
        b"large-request": state.logs.large_requests,
        b"large-reply": state.logs.large_replies,
    }
    name = b"slow" if call.argv[0].lower() == b"slowlog" else call.argv[-1].lower()
    if name not in logs:
        raise _BAD_TYPE
    return logs[name]


@manual("""
    COMMANDLOG GET count <type: SLOW | LARGE-REQUEST | LARGE-REPLY>
    Returns the newest entries of a command log.
    since: 8.1.0, complexity: O(N) where N is the number of entries returned
    example: COMMANDLOG GET 10 slow
""")
@command("commandlog|get", arity=4)
def get(call: Call) -> Reply:
    count = read_integer(call.argv[2], _BAD_COUNT) if len(call.argv) > 2 else 10
    if count < -1:
        raise _BAD_COUNT
    return [
        [entry.id, entry.unix_seconds, entry.value, entry.argv, entry.address, entry.client_name]
        for entry in islice(_chosen(call).entries, None if count == -1 else count)
    ]


@manual("""
    SLOWLOG GET [count]
    Returns the slow log's entries.
    since: 2.2.12, complexity: O(N) where N is the number of entries returned
    example: SLOWLOG GET
""")
@command("slowlog|get", arity=-2)
def slowlog_get(call: Call) -> Reply:
    if len(call.argv) > 3:
        raise subcommand_syntax(*call.argv[:2])
    return get(call)


@manual("""
    COMMANDLOG LEN <type: SLOW | LARGE-REQUEST | LARGE-REPLY>
    Returns the number of entries in a command log.
    since: 8.1.0, complexity: O(1)
    example: COMMANDLOG LEN slow

    SLOWLOG LEN
    Returns the number of entries in the slow log.
    since: 2.2.12, complexity: O(1)
    example: SLOWLOG LEN
""")
@command("commandlog|len", arity=3)
@command("slowlog|len", arity=2)
def length(call: Call) -> Reply:
    return len(_chosen(call).entries)


@manual("""
    COMMANDLOG RESET <type: SLOW | LARGE-REQUEST | LARGE-REPLY>
    Removes all entries of a command log.
    since: 8.1.0, complexity: O(N) where N is the number of entries in the log
    example: COMMANDLOG RESET slow

    SLOWLOG RESET
    Clears all entries from the slow log.
    since: 2.2.12, complexity: O(N) where N is the number of entries in the slowlog
    example: SLOWLOG RESET
""")
@command("commandlog|reset", arity=3)
@command("slowlog|reset", arity=2)
def reset(call: Call) -> Reply:
    _chosen(call).entries.clear()
    return OK
