"""What makes clients wait: CLIENT PAUSE, a script that takes long, and too many uncommitted writes; and which commands
still run."""

from __future__ import annotations

from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.owner import Waiter
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.execution.pending import Fixed, SelectAgain, Transaction
from elastickv.redis_api.scripting.scripts import scripts_of


def passes_pause(hub: Hub, connection: Waiter) -> bool:
    """Return whether the first command of the backlog may run although clients are paused."""
    state = hub.state
    if scripts_of(state).slices.suspended is not None and state.store.serving:
        return _passes_script(hub, connection)
    overloaded = state.view.overloaded and state.store.serving
    if not (state.paused or overloaded):
        state.paused_until = 0.0
        return True
    argv = connection.backlog[0]
    try:
        route = hub.router.find(argv)
    except RedisError:
        return True
    if connection.session.forwarded_from == "" and route.name.startswith("client|"):
        return True
    if not route.accepts(len(argv)) and type(argv) is not Transaction:
        return True  # errors are not delayed
    if not (state.paused and state.paused_all) and not hub.router.may_write(connection.session, route, argv):
        return True
    hub.wait(connection)
    return False


def _passes_script(hub: Hub, connection: Waiter) -> bool:
    """While a script runs, other clients wait, and get the error BUSY once the script has exceeded its time limit."""
    argv = connection.backlog[0]
    if type(argv) is Fixed or type(argv) is SelectAgain:
        return True
    try:
        route = hub.router.find(argv)
    except RedisError:
        return True
    if route.allow_busy or route.name == "elastickv.session":
        return True
    busy = scripts_of(hub.state).engine.busy
    if busy is None:
        hub.wait(connection)
        return False
    if route.name in ("exec", "elastickv.exec"):
        connection.session.end_transaction()
        busy = RedisError(b"EXECABORT Transaction discarded because of: " + busy.text)
    elif connection.session.queue is not None:
        connection.session.queue_failed = True
    hub.state.stats.error(busy.text)
    connection.backlog[0] = Fixed(encode(busy))
    return True
