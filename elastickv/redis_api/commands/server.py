"""Commands for the databases and the node: DBSIZE, flushes, roles, snapshots, shutdown.

In the terms of Redis, the leader is the master and all other members are its replicas. Membership is changed with
RaftAdmin and not with REPLICAOF (see `unsupported`).
"""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from typing import Final

from elastickv.config import parse_address
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.metadata import events
from elastickv.observability.status import MemberStatus
from elastickv.redis_api.cluster.topology import topology
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import integer_between, positive, string_to_integer, timeout_milliseconds
from elastickv.redis_api.codecs.errors import (
    DB_OUT_OF_RANGE,
    NOT_AN_INTEGER,
    SYNTAX,
    RedisError,
)
from elastickv.redis_api.codecs.replies import NO_REPLY, OK, Simple
from elastickv.redis_api.codecs.resp import INT_MAX
from elastickv.redis_api.execution.session import AsyncReply, Call, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.tracking import FLUSHED
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, NO_KEYS, Flag, Reply, all_databases, timeout_at

command = partial(COMMANDS.command, group="server")

log = logging.getLogger(__name__)

_ADMIN: Final = Flag.ADMIN | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE
_POLL_SECONDS: Final = 0.005

_background: set[asyncio.Task[None]] = set()
"""Running snapshots. The event loop keeps only weak references to tasks, so they must be referenced here."""


@manual("""
    DBSIZE
    Returns the number of keys in the database.
    since: 1.0.0, complexity: O(1)
    large: DBSIZE
""")
@command("dbsize", arity=1, flags=Flag.READONLY | Flag.FAST, categories=("keyspace",))
def dbsize(call: Call) -> Reply:
    return call.db.sizes()[0]


def _flush_option(call: Call) -> None:
    """Check the option of FLUSHDB or FLUSHALL. ASYNC and SYNC have the same effect: one record is written, and the
    purge runs in the background."""
    argv = call.argv
    if len(argv) > 2 or (len(argv) == 2 and argv[1].upper() not in (b"ASYNC", b"SYNC")):
        raise SYNTAX


@manual("""
    FLUSHDB [flush-type: ASYNC@4.0.0 | SYNC@6.2.0]
    Removes all keys from the current database.
    since: 1.0.0, complexity: O(1); the keys are purged in the background
    large: FLUSHDB
""")
@command(
    "flushdb",
    arity=-1,
    flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.AT_ONCE,
    keys=NO_KEYS,
    categories=("keyspace", "dangerous"),
)
def flushdb(call: Call) -> Reply:
    _flush_option(call)
    call.databases.flush([call.db.number])
    events.note(call.databases.view, f"FLUSHDB {call.db.number}", *call.session.who())
    call.state.outgoing.append(FLUSHED)
    return OK


@manual("""
    FLUSHALL [flush-type: ASYNC@4.0.0 | SYNC@6.2.0]
    Removes all keys from all databases.
    since: 1.0.0, complexity: O(1) for each database; the keys are purged in the background
    large: FLUSHALL
""")
@command(
    "flushall",
    arity=-1,
    flags=Flag.WRITE | Flag.NEVER_GROWS,
    keys=NO_KEYS,
    categories=("keyspace", "dangerous"),
    find_databases=all_databases,
)
def flushall(call: Call) -> Reply:
    _flush_option(call)
    call.databases.flush(range(len(call.databases.numbered)))
    events.note(call.databases.view, "FLUSHALL", *call.session.who())
    call.state.outgoing.append(FLUSHED)
    return OK


@manual("""
    SWAPDB index1:integer index2:integer
    Swaps two Redis databases.
    since: 4.0.0, complexity: O(1)
    large: SWAPDB 0 1
""")
@command(
    "swapdb",
    arity=3,
    flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST,
    keys=NO_KEYS,
    categories=("keyspace", "dangerous"),
    find_databases=lambda argv: argv[1:3],
)
def swapdb(call: Call) -> Reply:
    first = integer_between(call.argv[1], -INT_MAX - 1, INT_MAX, RedisError(b"ERR invalid first DB index"))
    second = integer_between(call.argv[2], -INT_MAX - 1, INT_MAX, RedisError(b"ERR invalid second DB index"))
    count = len(call.databases.numbered)
    if not (0 <= first < count and 0 <= second < count):
        raise DB_OUT_OF_RANGE
    call.databases.swap(first, second)
    events.note(call.databases.view, f"SWAPDB {first} {second}", *call.session.who())
    call.state.outgoing.append(FLUSHED)
    return OK


@manual("""
    TIME
    Returns the server time.
    since: 2.6.0, complexity: O(1)
    example: TIME
""")
@command("time", arity=1, flags=Flag.LOADING | Flag.STALE | Flag.FAST | Flag.LOCAL)
def time(call: Call) -> Reply:
    """The cluster's time. In a script it is always the time at which the script began."""
    seconds, microseconds = divmod(call.script_time_us or call.state.clock.wall_us(), 1_000_000)
    return [b"%d" % seconds, b"%d" % microseconds]


# replication


def redis_address(state: ServerState, member: Leader | MemberStatus) -> tuple[str, int]:
    """Host and port of a member's Redis listener, or its Raft address when that is unknown."""
    address = parse_address(state.redis_address(member) or member.address)
    return address.host, address.port


def replicas(state: ServerState) -> list[MemberStatus]:
    """The members that are connected to the leader. Clients wait with WAIT for as many as INFO shows."""
    members = state.control.raft_status().members
    return [member for member in members if member.id != state.facts.id and member.connected and not member.refused]


@manual("""
    ROLE
    Returns the replication role.
    since: 2.8.12, complexity: O(1)
    example: ROLE
""")
@command(
    "role",
    arity=1,
    flags=Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.FAST | Flag.LOCAL,
    categories=("admin", "dangerous"),
)
def role(call: Call) -> Reply:
    state = call.state
    status = state.control.raft_status()
    if state.store.serving:
        slaves = []
        for member in replicas(state):
            host, port = redis_address(state, member)
            slaves.append([host.encode(), b"%d" % port, b"%d" % (member.match_index or 0)])
        return [b"master", status.last_log_index, slaves]
    leader = state.leader()
    if leader is None or leader.id == state.facts.id:
        return [b"slave", b"", 0, b"connect", -1]
    host, port = redis_address(state, leader)
    return [b"slave", host.encode(), port, b"connected", status.applied_index]


@manual("""
    WAIT numreplicas:integer timeout:integer
    Blocks until the asynchronous replication of all preceding write commands sent by the connection is completed.
    since: 3.0.0, complexity: O(1)
    example: WAIT 0 0
""")
@command("wait", arity=3, flags=Flag.BLOCKING | Flag.REPEATABLE, group="generic", categories=("connection",))
def wait(call: Call) -> Reply:
    """Waits until more members have the client's writes, and returns their number. A majority has them already."""
    number = string_to_integer(call.argv[1])
    if number is None:
        raise NOT_AN_INTEGER
    timeout = timeout_milliseconds(call.argv[2], call.now_ms)
    if call.session.in_exec:
        return _acknowledged(call.state, call.state.control.raft_status().last_log_index)
    return AsyncReply(_wait(call.session, number, _remaining_seconds(call, timeout)))


@manual("""
    WAITAOF numlocal:integer numreplicas:integer timeout:integer
    Blocks until all of the preceding write commands sent by the connection are written to the append-only file of the
        master and/or replicas.
    since: 7.2.0, complexity: O(1)
    example: WAITAOF 0 0 0
""")
@command(
    "waitaof",
    arity=4,
    flags=Flag.BLOCKING,
    group="generic",
    categories=("connection",),
    wait_seconds=timeout_at(-1, per_second=1000),
)
def waitaof(call: Call) -> Reply:
    """Waits until more members have synced the client's writes. This is the same as WAIT, because a member acknowledges
    only entries that it has synced."""
    if not 0 <= read_integer(call.argv[1]) <= 1:
        raise RedisError(b"ERR value is out of range, value must between 0 and 1")
    number = positive(call.argv[2])
    timeout = timeout_milliseconds(call.argv[3], call.now_ms)
    if call.session.in_exec:
        return [1, _acknowledged(call.state, call.state.control.raft_status().last_log_index)]
    return AsyncReply(_wait_synced(call.session, number, _remaining_seconds(call, timeout)))


def _remaining_seconds(call: Call, timeout_ms: int) -> float:
    """Return the seconds that are left of a timeout after changes of the leader; infinity for no timeout."""
    waited_ms = call.session.begin_waiting(call.argv, call.argv)
    return (timeout_ms - waited_ms) / 1000 if timeout_ms else float("inf")


async def _wait_synced(session: Session, number: int, timeout: float) -> object:
    return [1, await _wait(session, number, timeout)]


def _acknowledged(state: ServerState, index: int) -> int:
    return sum((member.match_index or 0) >= index for member in replicas(state))


async def _wait(session: Session, number: int, timeout: float) -> object:
    state = session.state
    loop = asyncio.get_running_loop()
    deadline = loop.time() + timeout
    for hook in state.store.hooks.before_waiting_for_all:
        hook()
    # First wait until all writes of this client are committed. Its replies have been sent then.
    while session.link.stats().output_parts and state.store.serving:  # noqa: ASYNC110 - no event signals this condition
        await asyncio.sleep(_POLL_SECONDS)
    index = state.control.raft_status().last_log_index
    while True:
        count = _acknowledged(state, index)
        if count >= number or loop.time() >= deadline:
            return count
        if not state.store.serving:
            raise KvError(Fault.NOT_LEADER)
        await asyncio.sleep(_POLL_SECONDS)


# snapshots


async def _snapshot(state: ServerState) -> None:
    await state.control.snapshot()
    state.saves.count += 1
    state.saves.last_unix = state.clock.wall_ms() // 1000


async def _save(state: ServerState) -> Reply:
    await _snapshot(state)
    return OK


async def _save_in_background(state: ServerState) -> None:
    state.saves.running = True
    started = state.saves.running_since = state.clock.monotonic()
    try:
        await _snapshot(state)
        state.saves.last_failed = False
        state.saves.failures = 0
    except KvError as error:
        state.saves.last_failed = True
        state.saves.failures += 1
        log.error("the snapshot that a client requested failed: %s", error.message)
    finally:
        state.saves.running = False
        state.saves.last_seconds = round(state.clock.monotonic() - started)


@manual("""
    SAVE
    Flushes the data of this node to disk and truncates the log.
    since: 1.0.0, complexity: O(N) where N is the total number of keys in all databases
    example (no reference): SAVE
""")
@command("save", arity=1, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.NO_MULTI | Flag.LOCAL | Flag.SESSION)
def save(call: Call) -> Reply:
    if call.state.saves.running:
        raise RedisError(b"ERR Background save already in progress")
    return AsyncReply(_save(call.state))


def _start_background_save(state: ServerState) -> None:
    if state.saves.running:
        raise RedisError(b"ERR Background save already in progress")
    task = asyncio.get_running_loop().create_task(_save_in_background(state))
    _background.add(task)
    task.add_done_callback(_background.discard)


@manual("""
    BGSAVE [operation: SCHEDULE@3.2.2 | CANCEL@8.1.0]
    Does the same as SAVE in the background.
    since: 1.0.0, complexity: O(1)
    example (may fail, no reference): BGSAVE
""")
@command("bgsave", arity=-1, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOCAL)
def bgsave(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 2 or (len(argv) == 2 and argv[1].upper() not in (b"SCHEDULE", b"CANCEL")):
        raise SYNTAX
    if argv[-1].upper() == b"CANCEL":
        if call.state.saves.running:
            raise RedisError(b"ERR a snapshot cannot be cancelled, because the Raft log is truncated with it")
        raise RedisError(b"ERR Background saving is currently not in progress or scheduled")
    _start_background_save(call.state)
    return Simple(b"Background saving started")


@manual("""
    BGREWRITEAOF
    Flushes the data of this node to disk and truncates the log in the background.
    since: 1.0.0, complexity: O(1)
    example (may fail, no reference): BGREWRITEAOF
""")
@command("bgrewriteaof", arity=1, flags=Flag.ADMIN | Flag.NOSCRIPT | Flag.LOCAL)
def bgrewriteaof(call: Call) -> Reply:
    _start_background_save(call.state)
    return Simple(b"Background append only file rewriting started")


@manual("""
    LASTSAVE
    Returns the Unix timestamp of the last successful save to disk.
    since: 1.0.0, complexity: O(1)
    example: LASTSAVE
""")
@command(
    "lastsave", arity=1, flags=Flag.LOADING | Flag.STALE | Flag.FAST | Flag.LOCAL, categories=("admin", "dangerous")
)
def lastsave(call: Call) -> Reply:
    return call.state.saves.last_unix


# the node


@manual("""
    SHUTDOWN [save-selector: NOSAVE | SAVE] [NOW]@7.0.0 [FORCE]@7.0.0 [SAFE]@9.0.0 [FAILOVER]@9.0.0 [ABORT]@7.0.0
    Transfers leadership if this node is the leader, waits for current requests, and stops this node.
    since: 1.0.0, complexity: O(1)
    example (may fail): SHUTDOWN ABORT
""")
@command("shutdown", arity=-1, flags=_ADMIN | Flag.NO_MULTI | Flag.ALLOW_BUSY | Flag.LOCAL | Flag.SESSION)
def shutdown(call: Call) -> Reply:
    """Stops this node. SAVE and NOSAVE make no difference, because acknowledged writes are always on disk. Nor does
    FAILOVER, because a leader always transfers its leadership."""
    options = [word.upper() for word in call.argv[1:]]
    known = {b"NOSAVE", b"SAVE", b"NOW", b"FORCE", b"ABORT", b"SAFE", b"FAILOVER"}
    if not set(options) <= known or {b"SAVE", b"NOSAVE"} <= set(options):
        raise SYNTAX
    if b"ABORT" in options:
        if len(options) > 1:
            raise SYNTAX
        raise RedisError(b"ERR No shutdown in progress.")
    if b"SAFE" in options and b"FORCE" not in options and _is_needed(call.state):
        raise RedisError(b"ERR Errors trying to SHUTDOWN: the other voters that are up would not be a majority")
    return AsyncReply(_shut_down(call.session))


def _is_needed(state: ServerState) -> bool:
    """Whether the other nodes cannot serve clients without this one. A node without other voters is like a standalone
    server, on which SAFE has no effect."""
    now = topology(state)
    votes = any(member.voter and member.id == state.facts.id for member in state.control.raft_status().members)
    return votes and now.quorum > 1 and now.voters_up <= now.quorum


async def _shut_down(session: Session) -> Reply:
    log.info("client %d requested the shutdown of this node", session.id)
    await session.state.control.shutdown()
    session.link.close_after_replies()
    return NO_REPLY
