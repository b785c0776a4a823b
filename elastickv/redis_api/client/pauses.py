"""What makes clients wait: CLIENT PAUSE, a suspended job, too many uncommitted writes, background work, unsent
messages, memory that is not freed yet, changed users that are not parsed yet, a long turn of the event loop; and which
commands still run."""

from __future__ import annotations

from typing import Final

from elastickv.marks import reached
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.owner import Waiter
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.messages.pubsub import Kind
from elastickv.redis_api.scripting.scripts import scripts_of

_PUBLISHES: Final = {"publish": Kind.CHANNEL, "spublish": Kind.SHARD}


def admit(hub: Hub, client: Waiter, argv: Words) -> bool | bytes:
    """Return whether the command may run now, or the reply that it gets instead. Call this while `some_wait` is set."""
    state = hub.state
    if state.budget.crowded or state.users.is_behind or (state.turns.is_over and state.store.serving):
        hub.wait(client)
        return False
    overloaded = (state.view.overloaded or state.jobs.writes_wait) and state.store.serving
    congested = state.pubsub.congested()
    state.some_wait = state.databases.in_job or state.pause.active or overloaded or bool(congested)
    route = hub.router.get(argv)
    if route is None or not state.some_wait:
        return True
    if state.databases.in_job:
        admitted = _beside_job(client.session, route)
    elif not (state.pause.active or overloaded):
        kind = _PUBLISHES.get(route.name) if route.accepts(len(argv)) else None
        admitted = kind is None or not any(peer.receivers(kind, argv[1]) for peer in congested)
    else:
        admitted = (
            (not client.session.forwarded_from and route.name.startswith("client|"))
            or not route.accepts(len(argv))  # errors are not delayed
            or not ((state.pause.active and state.pause.for_all) or hub.router.may_write(client.session, route, argv))
        )
    if not admitted:
        hub.wait(client)
    return admitted


def _beside_job(session: Session, route: Route) -> bool | bytes:
    """Like `admit`, while a job is suspended. Most commands wait, and get the error BUSY once a script has exceeded its
    time limit."""
    engine = scripts_of(session.state).engine
    busy = engine.busy
    if route.allow_busy:
        return route.local or (busy if route.name == "watch" else engine.running) is not None
    if busy is None:
        reached("a request waits for a job")
        return False
    if route.executes_queue:
        session.end_transaction()
        busy = RedisError(b"EXECABORT Transaction discarded because of: " + busy.text)
    elif session.queue is not None:
        session.queue_failed = True
    session.state.stats.error(busy.text)
    return encode(busy)
