"""Makes the passwords of --redisRequirePass those of the default user on all nodes.

The node sends them to the leader once after each start and each SIGHUP. So new passwords take effect when the first
node reads them. A change of the leader has no effect, and a password set by CONFIG SET requirepass stays valid until
the flag of a node changes (docs/decisions/0091).

The hashes are one line in a channel of their own, and so is the reply: +OK or an error.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final, cast

from elastickv.errors import KvError
from elastickv.kv.ports import Leader
from elastickv.network.nodes import Network
from elastickv.process.tasks import cancel
from elastickv.redis_api.cluster import older_nodes
from elastickv.redis_api.execution.state import ServerState

log = logging.getLogger(__name__)

SERVICE: Final = "redis passwords"
RETRY_SECONDS: Final = 0.2


class _Line(asyncio.Protocol):
    """One end of a channel that carries a single line in each direction."""

    def __init__(self) -> None:
        self.transport: asyncio.Transport
        self._data = b""
        self._ended = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._data += data
        if data.endswith(b"\n"):
            self._ended.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._ended.set()

    async def read(self) -> bytes:
        await self._ended.wait()
        if not self._data.endswith(b"\n"):
            raise ConnectionResetError("the channel has ended")
        return self._data[:-1]


class RequiredPassword:
    def __init__(self, state: ServerState, network: Network) -> None:
        self._state = state
        self._network = network
        self._announcing: asyncio.Task[None] | None = None
        self._answering: dict[asyncio.Task[None], None] = {}
        network.listen(SERVICE, self._accept)

    def announce(self) -> None:
        """Send the passwords of this node's flag to the leader, and retry until the leader has them."""
        if self._announcing is None or self._announcing.done():
            self._announcing = asyncio.create_task(self._announce(), name="announce the passwords")

    async def stop(self) -> None:
        await cancel(self._announcing, *self._answering)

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
                        reply = await self._send(leader, digests)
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

    async def _send(self, leader: Leader, digests: bytes) -> bytes:
        if self._network.is_older(leader.id):
            return await older_nodes.send_passwords(self._state, leader, digests)
        line = _Line()
        self._network.open(leader.id, SERVICE, line)
        try:
            line.transport.write(digests + b"\n")
            return await line.read()
        finally:
            line.transport.abort()

    # on the leader

    def _accept(self, node: str) -> _Line:
        line = _Line()
        task = asyncio.create_task(self._answer(line, node), name=f"passwords of {node}")
        self._answering[task] = None
        task.add_done_callback(self._answering.pop)
        return line

    async def _answer(self, line: _Line, node: str) -> None:
        try:
            await self._apply(await line.read(), node)
            line.transport.write(b"+OK\n")
        except (KvError, OSError) as error:
            line.transport.write(f"{error}\n".encode())
        finally:
            line.transport.close()

    async def _apply(self, digests: bytes, node: str) -> None:
        state = self._state
        await state.scheduler.execute(lambda _: state.users.require_passwords(digests, node))
