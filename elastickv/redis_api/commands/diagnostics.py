"""LATENCY, MONITOR, MEMORY and DEBUG: diagnostics of this node."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Final

from elastickv.process import allocator
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.errors import NO_SUCH_KEY, NOT_A_FLOAT, SYNTAX, RedisError, unknown_subcommand
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import OK, Simple, Verbatim
from elastickv.redis_api.commands import latency_report
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.commands.info import databases_with_sizes, peak_bytes, resident_bytes
from elastickv.redis_api.execution.session import AsyncReply, Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import string_chunks
from elastickv.redis_api.values.collections import incarnation_of
from elastickv.redis_api.values.kind import RECORD_OVERHEAD
from elastickv.redis_api.values.kinds import KINDS

command = partial(COMMANDS.command, group="server")

_ADMIN: Final = Flag.ADMIN | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL
_MEMORY: Final = Flag.NONE | Flag.LOCAL

_USAGE_SYNTAX: Final = Syntax("SAMPLES count")
_SAMPLES: Final = 5
"""The default SAMPLES of MEMORY USAGE, as in Redis."""


# LATENCY

manual("""
    LATENCY
    A container for latency diagnostics commands.
    since: 2.8.13

    LATENCY HELP
    Returns helpful text about the different subcommands.
    since: 2.8.13, complexity: O(1)
    help:
    LATENCY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    DOCTOR
        Return a human readable latency analysis report.
    GRAPH <event>
        Return an ASCII latency graph for the <event> class.
    HISTORY <event>
        Return time-latency samples for the <event> class.
    LATEST
        Return the latest latency samples for all events.
    RESET [<event> ...]
        Reset latency data of one or more <event> classes.
        (default: reset all data for all event classes)
    HISTOGRAM [COMMAND ...]
        Return a cumulative distribution of latencies in the format of a histogram for the specified command names.
        If no commands are specified then all histograms are replied.
    HELP
        Print this help.
""")
container("latency", group="server")


@manual("""
    LATENCY LATEST
    Returns the latest latency samples for all events.
    since: 2.8.13, complexity: O(1)
    example: LATENCY LATEST
""")
@command("latency|latest", arity=2, flags=_ADMIN)
def latency_latest(call: Call) -> Reply:
    monitor = call.state.logs.latency
    return [
        [event.encode(), *history[-1], monitor.worst[event], *monitor.totals[event]]
        for event, history in monitor.events.items()
    ]


@manual("""
    LATENCY HISTORY event
    Returns timestamp-latency samples for an event.
    since: 2.8.13, complexity: O(1)
    example: LATENCY HISTORY command
""")
@command("latency|history", arity=3, flags=_ADMIN)
def latency_history(call: Call) -> Reply:
    event = call.argv[2].decode("latin-1")
    return [list(sample) for sample in call.state.logs.latency.events.get(event, ())]


@manual("""
    LATENCY RESET [event...]
    Resets the latency data for one or more events.
    since: 2.8.13, complexity: O(1)
    example: LATENCY RESET
    many: LATENCY RESET [e{j}]
""")
@command("latency|reset", arity=-2, flags=_ADMIN)
def latency_reset(call: Call) -> Reply:
    return call.state.logs.latency.reset([event.decode("latin-1") for event in call.argv[2:]])


@manual("""
    LATENCY HISTOGRAM [COMMAND:string...]
    Returns the cumulative distribution of latencies of a subset or all commands.
    since: 7.0.0, complexity: O(N) where N is the number of commands with latency information being retrieved.
    example: LATENCY HISTOGRAM get
    many: LATENCY HISTOGRAM [c{j} get]
""")
@command("latency|histogram", arity=-2, flags=_ADMIN)
def latency_histogram(call: Call) -> Reply:
    commands = call.state.commands
    names = [word.decode("latin-1").lower() for word in call.argv[2:]]
    if not names:
        chosen = list(commands.values())
    else:
        # A command with subcommands selects all of these.
        chosen = [
            stats
            for name in dict.fromkeys(names)
            if name.partition("|")[0] in COMMANDS or name in commands
            for stats in commands.values()
            if stats.name == name or stats.name.startswith(name + "|")
        ]
    return {
        stats.name.encode(): {b"calls": stats.calls, b"histogram_usec": stats.histogram()}
        for stats in chosen
        if stats.calls and call.state.logs.latency_tracking
    }


@manual("""
    LATENCY GRAPH event
    Returns a latency graph for an event.
    since: 2.8.13, complexity: O(1)
    example (may fail): LATENCY GRAPH none
""")
@command("latency|graph", arity=3, flags=_ADMIN)
def latency_graph(call: Call) -> Reply:
    event = call.argv[2].decode("latin-1")
    history = call.state.logs.latency.events.get(event)
    if not history:
        raise RedisError(b"ERR No samples available for event '%b'" % call.argv[2])
    return latency_report.graph(event, list(history), call.state.clock.wall_ms() // 1000).encode("latin-1")


@manual("""
    LATENCY DOCTOR
    Returns a human-readable latency analysis report.
    since: 2.8.13, complexity: O(1)
    example: LATENCY DOCTOR
""")
@command("latency|doctor", arity=2, flags=_ADMIN)
def latency_doctor(call: Call) -> Reply:
    return Verbatim(b"txt", latency_report.analysis(call.state.logs.latency).encode())


@manual("""
    MONITOR
    Listens for all requests received by the server in real-time.
    since: 1.0.0
    example (once): MONITOR
""")
@command("monitor", arity=1, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL | Flag.SESSION)
def monitor(call: Call) -> Reply:
    """Shows the commands of this node's clients until RESET or the end of the connection."""
    if call.session.in_exec:
        raise RedisError(b"ERR MONITOR isn't allowed for DENY BLOCKING client")
    call.state.monitors[call.session] = None
    return OK


# MEMORY

manual("""
    MEMORY
    A container for memory diagnostics commands.
    since: 4.0.0

    MEMORY HELP
    Returns helpful text about the different subcommands.
    since: 4.0.0, complexity: O(1)
    help:
    MEMORY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    DOCTOR
        Return memory problems reports.
    MALLOC-STATS
        Return internal statistics report from the memory allocator.
    PURGE
        Attempt to give unused memory back.
    STATS
        Return information about the memory usage of the server.
    USAGE <key> [SAMPLES <count>]
        Return memory in bytes used by <key> and its value.
    HELP
        Print this help.
""")
container("memory", group="server")


@manual("""
    MEMORY USAGE key [SAMPLES count]
    Estimates the memory usage of a key.
    since: 4.0.0, complexity: O(N) for N samples
    example (varies): MEMORY USAGE string
    example (varies): MEMORY USAGE hash
    large (varies): MEMORY USAGE <set|hash|zset|list|stream> SAMPLES 0
""")
@command("memory|usage", arity=-3, flags=Flag.READONLY, keys=KeySpan(2, 2, 1), key_access=("RO",))
def memory_usage(call: Call) -> Reply:
    """Estimates the size of the key, its record and its elements in the memtable. They need less space on disk."""
    argv = call.argv
    samples = _SAMPLES
    options = Options(_USAGE_SYNTAX, argv, 3)
    while options.next():
        samples = read_integer(options.value)
        if samples < 0:
            raise SYNTAX
    record = call.db.lookup(argv[2])
    if record is None:
        return None
    elements = 0 if incarnation_of(record.raw) is None else KINDS[record.type].memory(call.db, record, samples)
    return len(record.physical) + len(record.raw) + RECORD_OVERHEAD + elements


@manual("""
    MEMORY STATS
    Returns details about memory usage.
    since: 4.0.0, complexity: O(1)
    example: MEMORY STATS
""")
@command("memory|stats", arity=2, flags=_MEMORY)
def memory_stats(call: Call) -> Reply:
    memory = call.state.memory
    used = memory.used()
    output = sum(client.link.stats().output_bytes for client in call.session.clients.values())
    return {
        b"peak.allocated": memory.peak,
        b"total.allocated": used,
        b"clients.normal": output,
        b"keys.count": sum(database.sizes()[0] for database in databases_with_sizes(call)),
        b"dataset.bytes": used,
        b"allocator.resident": resident_bytes(),
    }


@manual("""
    MEMORY DOCTOR
    Outputs a memory problems report.
    since: 4.0.0, complexity: O(1)
    example: MEMORY DOCTOR
""")
@command("memory|doctor", arity=2, flags=_MEMORY)
def memory_doctor(call: Call) -> Reply:
    return Verbatim(b"txt", memory_report(call).encode())


def memory_report(call: Call) -> str:
    """Report memory that was not returned to the operating system, and replies that clients have not read."""
    used, output = resident_bytes(), sum(client.link.stats().output_bytes for client in call.session.clients.values())
    found = []
    if peak_bytes() > used * 1.5:
        found.append(
            f" * Peak memory: the peak was {peak_bytes() >> 20} MB, and {used >> 20} MB are in use now. Freed memory "
            "may not have been returned to the operating system; try MEMORY PURGE."
        )
    if output > used // 4:
        found.append(
            f" * Unread replies: clients have not read {output >> 20} MB yet. In CLIENT LIST, look for a high omem."
        )
    if not found:
        return "No memory problem was found on this node.\n"
    return "Possible memory problems on this node:\n\n" + "\n\n".join(found) + "\n"


@manual("""
    MEMORY MALLOC-STATS
    Returns the allocator statistics.
    since: 4.0.0, complexity: O(1)
    example: MEMORY MALLOC-STATS
""")
@command("memory|malloc-stats", arity=2, flags=_MEMORY | Flag.LOADING)
def memory_malloc_stats(_: Call) -> Reply:
    return Verbatim(b"txt", b"Stats not supported for the current allocator")


@manual("""
    MEMORY PURGE
    Asks the allocator to release memory.
    since: 4.0.0, complexity: O(N) where N is the number of live Python objects
    example (linear): MEMORY PURGE
""")
@command("memory|purge", arity=2, flags=_MEMORY | Flag.LOADING | Flag.SESSION)
def memory_purge(call: Call) -> Reply:
    """Returns free memory to the operating system, on a thread unless the reply cannot wait."""
    if not call.session.in_exec:
        return AsyncReply(_trim_on_thread())
    allocator.trim()
    return OK


async def _trim_on_thread() -> Reply:
    await asyncio.to_thread(allocator.trim)
    return OK


_DEBUG: Final = Flag.ADMIN | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE


@manual("""
    DEBUG
    A container for debugging commands.
    since: 1.0.0, complexity: Depends on subcommand.
""")
@command("debug", arity=-2, flags=_DEBUG)
def debug(call: Call) -> Reply:
    raise unknown_subcommand(call.argv[0], call.argv[1])


@manual("""
    DEBUG SLEEP seconds:double
    Replies after a number of seconds. Only this connection is blocked.
    since: 1.0.0
    example: DEBUG SLEEP 0
""")
@command("debug|sleep", arity=3, flags=_DEBUG | Flag.LOCAL | Flag.SESSION)
def debug_sleep(call: Call) -> Reply:
    seconds = string_to_float(call.argv[2])
    if seconds is None or seconds < 0:
        raise NOT_A_FLOAT
    if call.session.in_exec:
        raise RedisError(b"ERR DEBUG SLEEP inside MULTI is not allowed")
    return AsyncReply(_sleep(min(seconds, 86400.0)))


async def _sleep(seconds: float) -> Reply:
    await asyncio.sleep(seconds)
    return OK


@manual("""
    DEBUG OBJECT key
    Returns how the value of a key is stored.
    since: 1.0.0
    large (varies): DEBUG OBJECT hash
""")
@command("debug|object", arity=3, flags=_DEBUG | Flag.READONLY, keys=KeySpan(2, 2, 1), key_access=("RO",))
def debug_object(call: Call) -> Reply:
    record = call.db.lookup(call.argv[2])
    if record is None:
        raise NO_SUCH_KEY
    size = len(record.raw) + (string_chunks.opened(call.view, record).stored if record.chunked else 0)
    return Simple(b"type:%d serializedlength:%d deadline:%d" % (record.type, size, record.deadline))


@manual("""
    DEBUG ERROR message
    Returns the given error, for tests of client libraries.
    since: 1.0.0
    example (may fail): DEBUG ERROR x
""")
@command("debug|error", arity=3, flags=_DEBUG | Flag.LOCAL)
def debug_error(call: Call) -> Reply:
    raise RedisError(call.argv[2])
