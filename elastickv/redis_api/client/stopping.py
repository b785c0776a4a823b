"""Closes the connections of clients between two commands, because the node stops."""

from __future__ import annotations

from typing import Final, cast

from elastickv.network.closing import IDLE_SECONDS, has_unread_input, hold_back_output, until
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.session import Clients

IDLE_NS = int(IDLE_SECONDS * 1e9)
PIPELINE_GAP_NS: Final = 10_000_000
"""The parts of a pipeline arrive faster than this, one after the other."""


async def close_between_commands(clients: Clients, deadline: float) -> None:
    """Return when the clients of this node have no connections any more, or at the deadline (loop time)."""
    began: dict[Connection, int] = {}

    def all_closed() -> bool:
        own = [cast(Connection, session.link) for session in clients.values()]
        return not [connection for connection in own if not _try_to_close(connection, began)]

    await until(all_closed, deadline)


def _try_to_close(connection: Connection, began: dict[Connection, int]) -> bool:
    """Close the connection if the client waits for no reply and is not about to send a command. Return whether it is
    closed. `began` has the time of the first attempt, in `stopwatch_ns()`."""
    transport, session = connection.transport, connection.session
    assert transport is not None
    if connection.input.closed or transport.is_closing():
        return not transport.get_write_buffer_size()
    now = session.state.stopwatch_ns()
    if connection not in began:
        began[connection] = now
        hold_back_output(transport)
    # If the client has sent a command since the first attempt, it has not got the reply yet (`hold_back_output`).
    gap_ns = PIPELINE_GAP_NS if session.last_active_at > began[connection] else IDLE_NS
    if connection.forwarder.waits_for_keys:
        connection.forwarder.end_wait()
    elif (type(session.blocked) is BlockedClient and not connection.output.outbox) or (
        now - session.last_active_at > gap_ns and not _is_in_command(connection) and not has_unread_input(transport)
    ):
        connection.end_without_reply()
    return False


def _is_in_command(connection: Connection) -> bool:
    """Return whether the client waits for a reply, has sent a part of a command, or is in a transaction."""
    session = connection.session
    in_transaction = session.queue is not None or session.has_watched or session.remote_watch
    return connection.owes_replies() or not connection.input.parser.idle or in_transaction
