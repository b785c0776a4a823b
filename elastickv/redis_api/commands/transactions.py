"""MULTI, EXEC, DISCARD, WATCH, UNWATCH.

The client's own node queues the commands (`dispatch`). EXEC executes the queue on the leader. No other write comes in
between, and all writes of the transaction are in one log entry.
"""

from __future__ import annotations

from functools import partial

from elastickv.redis_api.codecs.errors import (
    DISCARD_WITHOUT_MULTI,
    EXEC_ABORT,
    EXEC_WITHOUT_MULTI,
    NESTED_MULTI,
    WATCH_INSIDE_MULTI,
)
from elastickv.redis_api.codecs.replies import NULL_ARRAY, OK
from elastickv.redis_api.execution import footprint
from elastickv.redis_api.execution.cold_keys import expect_keys
from elastickv.redis_api.execution.jobs import run_job
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.execution.transaction import run_queue
from elastickv.redis_api.execution.watches import Watches
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, Flag, Reply
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="transactions")


_COMMON = Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.FAST | Flag.ALLOW_BUSY | Flag.SESSION


@manual("""
    MULTI
    Starts a transaction.
    since: 1.2.0, complexity: O(1)
    example: MULTI ; SET m1 x ; EXEC
""")
@command("multi", arity=1, flags=_COMMON | Flag.LOCAL | Flag.IMMEDIATE)
def multi(call: Call) -> Reply:
    session = call.session
    if session.queue is not None:
        raise NESTED_MULTI
    session.open_queue([])
    session.database_in_queue = call.db.number
    session.queue_failed = False
    session.update_mode()
    return OK


@manual("""
    EXEC
    Executes all commands in a transaction.
    since: 1.2.0, complexity: Depends on commands in the transaction
    example: MULTI ; GET m1 ; EXEC
""")
@command(
    "exec",
    arity=1,
    flags=Flag.NOSCRIPT
    | Flag.LOADING
    | Flag.STALE
    | Flag.SKIP_SLOWLOG
    | Flag.SESSION
    | Flag.IMMEDIATE
    | Flag.RUNS_QUEUE,
)
def exec(call: Call) -> Reply:
    session = call.session
    queue = session.queue
    if queue is None:
        raise EXEC_WITHOUT_MULTI
    failed, dirty, watched = session.queue_failed, is_dirty(call), session.watched
    session.end_transaction()
    if failed:
        raise EXEC_ABORT
    return NULL_ARRAY if dirty else run_queue(call, queue, watched)


def is_dirty(call: Call) -> bool:
    """Whether a watched key has changed since WATCH, or a former leader has watched the keys."""
    return call.session.watch_failed or call.session.remote_watch


@manual("""
    DISCARD
    Discards a transaction.
    since: 2.0.0, complexity: O(N), when N is the number of queued commands
    example: MULTI ; DISCARD
""")
@command("discard", arity=1, flags=_COMMON | Flag.LOCAL | Flag.IMMEDIATE | Flag.DROPS_QUEUE)
def discard(call: Call) -> Reply:
    if call.session.queue is None:
        raise DISCARD_WITHOUT_MULTI
    call.session.end_transaction()
    return OK


@manual("""
    WATCH key...
    Monitors changes to keys to determine the execution of a transaction.
    since: 2.2.0, complexity: O(1) for every key.
    example: WATCH m{i}
    many: WATCH [k{j}]
""")
@command("watch", arity=-2, flags=_COMMON | Flag.IMMEDIATE | Flag.REPEATABLE, keys=ALL_KEYS, key_access=("RO",))
def watch(call: Call) -> Reply:
    session = call.session
    if session.queue is not None:
        raise WATCH_INSIDE_MULTI
    count = 0 if session.watched is None else len(session.watched.since_ms)
    if count + len(call.argv) - 1 > footprint.MAX_AT_ONCE:
        session.dirty = True  # a client that ignores the error must not commit without its watches
        raise footprint.TOO_MANY
    session.reserve(footprint.WATCH_BYTES * len(call.argv) + footprint.length_of(call.argv))
    # A follower answers the next reads, and must have every write that is too early to make EXEC fail.
    call.view.depend_on_all()
    session.dirty = session.dirty or call.databases.in_job  # only beside a script that is busy
    if session.watch_failed:  # EXEC returns nil anyway
        return OK
    if len(call.argv) > (THRESHOLDS.small_fetch_keys + 1 if call.view.cold.is_active else THRESHOLDS.many_arguments):
        return run_job(call, _watch_keys, True)  # like a write, it lets no key change before its end
    return _watch_keys(call)


def _watch_keys(call: Call) -> Reply:
    session = call.session
    watched = session.watched = session.watched or Watches(call.databases)
    try:
        expect_keys(call)
        for key in call.argv[1:]:
            watched.add(call.db, key)
    except BaseException:  # also if the job is aborted
        watched.changed = True
        raise
    return OK


@manual("""
    UNWATCH
    Removes all watches of the connection.
    since: 2.2.0, complexity: O(1)
    example: UNWATCH
""")
@command("unwatch", arity=1, flags=_COMMON | Flag.LOCAL | Flag.REPEATABLE)
def unwatch(call: Call) -> Reply:
    call.session.unwatch()
    return OK
