"""The command in which a follower forwards a transaction. Clients cannot use it, and COMMAND does not show it."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.codecs.errors import (
    EXEC_ABORT,
    unknown_command,
)
from elastickv.redis_api.codecs.replies import NULL_ARRAY
from elastickv.redis_api.commands.transactions import is_dirty
from elastickv.redis_api.execution.dispatch import queue_in
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.execution.transaction import run_queue
from elastickv.redis_api.table.registry import Flag, Registry, Reply

INTERNAL: Final = Registry()
_FLAGS: Final = Flag.INTERNAL | Flag.NOSCRIPT | Flag.NO_MULTI | Flag.SKIP_SLOWLOG | Flag.SESSION | Flag.RUNS_QUEUE


@INTERNAL.command("elastickv.exec", arity=-1, flags=_FLAGS, group="transactions")
def elastickv_exec(call: Call) -> Reply:
    """[number-of-words word ...]...

    Executes the queue of a transaction.
    """
    if not call.session.forwarded_from:
        raise unknown_command(call.argv)
    queue = queue_in(call.argv)
    if queue is None or not all(_may_be_forwarded(call, argv) for argv in queue):
        raise EXEC_ABORT
    dirty, watched = is_dirty(call), call.session.watched
    call.session.unwatch()
    return NULL_ARRAY if dirty else run_queue(call, queue, watched)


def _may_be_forwarded(call: Call, argv: list[bytes]) -> bool:
    """Whether ELASTICKV.EXEC may contain this command, given that the session is not the client's own."""
    route = call.state.routes.get(argv)
    return route is None or route.name == "select" or not (route.is_final(argv) or route.immediate or route.internal)
