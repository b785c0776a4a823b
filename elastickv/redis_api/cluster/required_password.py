"""Makes the passwords of --redisRequirePass those of the default user on all nodes.

The node sends them to the leader once after each start and each SIGHUP. So new passwords take effect when the first
node reads them. A change of the leader has no effect, and a password set by CONFIG SET requirepass stays valid until
the flag of a node changes (docs/decisions/0091).

The hashes are one line in a channel of their own, and so is the reply: +OK or an error.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from elastickv.errors import KvError
from elastickv.network.nodes import Network
from elastickv.process.tasks import cancel
from elastickv.redis_api.cluster.line_service import LineService
from elastickv.redis_api.execution.state import ServerState

log = logging.getLogger(__name__)

SERVICE: Final = "redis passwords"
RETRY_SECONDS: Final = 0.2


class RequiredPassword:
    def __init__(self, state: ServerState, network: Network) -> None:
        self._state = state
        self._announcing: asyncio.Task[None] | None = None
        self._service = LineService(network, SERVICE, self._apply)

    def announce(self) -> None:
        """Send the passwords of this node's flag to the leader, and retry until the leader has them."""
        if self._announcing is None or self._announcing.done():
            self._announcing = asyncio.create_task(self._announce(), name="announce the passwords")

    async def stop(self) -> None:
        await cancel(self._announcing)
        await self._service.stop()

    async def _announce(self) -> None:
        state, store = self._state, self._state.store
        loop = asyncio.get_running_loop()
        report_at = loop.time() + state.facts.request_timeout
        while digests := state.users.pending_passwords:
            try:
                leader = await store.wait_for_leader()
                if store.serving:
                    await self._apply(digests, state.facts.id)
                else:
                    async with asyncio.timeout(state.facts.request_timeout):
                        reply = await self._service.ask(leader.id, digests)
                    if reply != b"+OK":
                        raise ConnectionRefusedError(reply.decode("utf-8", "replace"))
                    await store.read_barrier()
                state.users.passwords_sent(digests)
            except (KvError, OSError) as error:
                if loop.time() > report_at:
                    report_at = float("inf")
                    log.warning(
                        "--redisRequirePass has no effect on other nodes yet: it cannot be sent to the leader (%s)",
                        error,
                    )
                await asyncio.sleep(RETRY_SECONDS)

    async def _apply(self, digests: bytes, node: str) -> bytes:
        """Runs on the leader."""
        state = self._state
        await state.scheduler.execute(lambda _: state.users.require_passwords(digests, node))
        return b"+OK"
