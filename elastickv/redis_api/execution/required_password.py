"""Makes the passwords of --redisRequirePass those of the default user on all nodes.

The node sends them to the leader once after each start and each SIGHUP. So new passwords take effect when the first
node reads them. A change of the leader has no effect, and a password set by CONFIG SET requirepass stays valid until
the flag of a node changes (docs/decisions/0073).
"""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from typing import Final

from elastickv.config import parse_address
from elastickv.errors import KvError
from elastickv.kv.ports import Leader
from elastickv.kv.view import View
from elastickv.network.tls import options_for_nodes
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.execution.state import ServerState

log = logging.getLogger(__name__)

RETRY_SECONDS: Final = 0.2


async def announce_passwords(state: ServerState) -> None:
    """Send the passwords of this node's flag to the leader, and retry until the leader has them."""
    users, store = state.users, state.store
    loop = asyncio.get_running_loop()
    report_at = loop.time() + state.facts.request_timeout
    while digests := users.pending_passwords:
        try:
            leader = await store.wait_for_leader()
            if store.serving:
                await state.jobs.wait_for_turn()
                await store.execute(partial(_apply, state, digests))
            else:
                async with asyncio.timeout(state.facts.request_timeout):
                    await _send_to_leader(state, leader, digests)
                await store.read_barrier()
            users.passwords_sent(digests)
        except (KvError, OSError, TimeoutError) as error:
            if loop.time() > report_at:
                report_at = float("inf")
                log.warning(
                    "--redisRequirePass has no effect on other nodes yet: it cannot be sent to the leader (%s)", error
                )
            await asyncio.sleep(RETRY_SECONDS)


def _apply(state: ServerState, digests: bytes, _: View) -> None:
    state.users.require_passwords(digests, state.facts.id)


async def _send_to_leader(state: ServerState, leader: Leader, digests: bytes) -> None:
    address = state.redis_address(leader)
    if not address:
        raise ConnectionRefusedError(f"{leader.id} has no Redis listener that other nodes can reach")
    listener = parse_address(address)
    reader, writer = await asyncio.open_connection(listener.host, listener.port, **options_for_nodes(state.facts.tls))
    try:
        words = [b"ELASTICKV.REQUIREPASS", state.facts.id.encode(), digests, state.node_secret]
        writer.write(encode_command(words))
        answer = await reader.readline()
    finally:
        writer.close()
    if answer != b"+OK\r\n":
        raise ConnectionRefusedError(answer.decode("utf-8", "replace").strip())
