"""MULTI, EXEC, DISCARD, WATCH, UNWATCH.

The client's own node queues the commands (`dispatch`). EXEC executes the queue on the leader. No other write comes in
between, and all writes of the transaction are in one log entry.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.errors import (
    DISCARD_WITHOUT_MULTI,
    EXEC_ABORT,
    EXEC_WITHOUT_MULTI,
    NESTED_MULTI,
    WATCH_INSIDE_MULTI,
    RedisError,
)
from elastickv.redis_api.codecs.replies import NULL_ARRAY, OK, Raw, encode
from elastickv.redis_api.execution.atomic import atomically
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.policy import IN_EXEC
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.scripting.scripts import scripts_of
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, Flag, Reply
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="transactions")

_LONG_WORD_BYTES: Final = 256 << 10

_COMMON = Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.FAST | Flag.ALLOW_BUSY | Flag.SESSION


@command("multi", arity=1, flags=_COMMON | Flag.LOCAL | Flag.IMMEDIATE)
def multi(call: Call) -> Reply:
    session = call.session
    if session.queue is not None:
        raise NESTED_MULTI
    session.queue = []
    session.database_in_queue = call.db.number
    session.queue_failed = False
    session.update_mode()
    return OK


@command(
    "exec", arity=1, flags=Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.SKIP_SLOWLOG | Flag.SESSION | Flag.IMMEDIATE
)
def exec(call: Call) -> Reply:
    session = call.session
    queue = session.queue
    if queue is None:
        raise EXEC_WITHOUT_MULTI
    failed = session.queue_failed
    dirty = is_dirty(call)
    session.end_transaction()
    if failed:
        raise EXEC_ABORT
    if dirty:
        return NULL_ARRAY
    return run_queue(call, queue)


def is_dirty(call: Call) -> bool:
    """Whether a watched key has changed or expired since WATCH."""
    session = call.session
    if session.dirty or session.remote_watch:  # a former leader has watched the keys
        return True
    return any(watched.has_expired_since() for watched in session.watched.values())


def run_queue(call: Call, queue: list[list[bytes]]) -> Reply:
    """Execute the transaction and return its replies, or `Later` when it takes long.

    Other clients can then continue in between, but do not see its writes.
    """
    if len(queue) > THRESHOLDS.few_commands or any(
        len(argv) > THRESHOLDS.few_commands or _may_take_long(call, argv) for argv in queue
    ):
        return scripts_of(call.state).slices.run(lambda: _run_all(call, queue))
    return atomically(call.state, lambda: _run_all(call, queue))


def _may_take_long(call: Call, argv: list[bytes]) -> bool:
    for word in argv:
        if len(word) > _LONG_WORD_BYTES:
            return True
    try:
        return call.state.routes.find(argv).may_take_long
    except RedisError:
        return False  # queued by a node with another version


def _run_all(call: Call, queue: list[list[bytes]]) -> Reply:
    """Execute the commands. Each reply is encoded at once, because HELLO may change the protocol for later ones."""
    session, view = call.session, call.view
    large = call.state.large_replies.least
    session.in_exec = True
    try:
        replies: list[bytes] = []
        for argv in queue:
            if view.forming.size_bytes > view.most_bytes:
                view.check_size()  # so that a transaction that is too large ends early
            replies.append(encode(session.perform(call, argv, IN_EXEC), call.protocol))
            if len(replies[-1]) >= large:
                log_reply(session, argv, len(replies[-1]))
    finally:
        session.in_exec = False
    return Raw(b"*%d\r\n%b" % (len(replies), b"".join(replies)))


@command("discard", arity=1, flags=_COMMON | Flag.LOCAL | Flag.IMMEDIATE)
def discard(call: Call) -> Reply:
    if call.session.queue is None:
        raise DISCARD_WITHOUT_MULTI
    call.session.end_transaction()
    return OK


@command("watch", arity=-2, flags=_COMMON | Flag.IMMEDIATE | Flag.REPEATABLE, keys=ALL_KEYS, key_access=("RO",))
def watch(call: Call) -> Reply:
    session = call.session
    if session.queue is not None:
        raise WATCH_INSIDE_MULTI
    if not session.dirty:  # otherwise EXEC returns nil anyway
        for key in call.argv[1:]:
            session.watch(key)
    return OK


@command("unwatch", arity=1, flags=_COMMON | Flag.LOCAL | Flag.REPEATABLE)
def unwatch(call: Call) -> Reply:
    call.session.unwatch()
    return OK
