"""Starts and stops a node.

Start: lock the data directory and check its identity, open the log and the state, start the listener for the other
members and gRPC, start Raft, then the Redis, DynamoDB and metrics listeners.

Stop, so that clients do not notice it: report that the node is not ready, transfer the leadership, and wait for
`--drainTime`. Then, within `--shutdownTimeout`, close the listeners, and each connection between two requests. At last
flush the state and close the data directory.
"""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import Awaitable
from typing import Any

from elastickv import __version__, is_compiled
from elastickv.app.credentials import Credentials
from elastickv.app.figures import NodeMetrics
from elastickv.app.parts import Parts
from elastickv.config import Address, Settings, parse_address
from elastickv.errors import KvError
from elastickv.network.addresses import loopback_warning
from elastickv.pb.console_pb2 import ObserveRequest
from elastickv.raft.types import Member, Role

_log = logging.getLogger("elastickv.app")


class StartError(Exception):
    """The node cannot start; the message is one line for the operator."""


class Node(Parts):
    """One running node."""

    def __init__(self, settings: Settings, loop: asyncio.AbstractEventLoop, rng: random.Random | None = None) -> None:
        self.stop_requested = asyncio.Event()
        self._drain_ended = asyncio.Event()
        """A second request to stop has ended the wait for --drainTime."""
        self.failed = ""
        """Why the node stopped by itself; empty when it was asked to stop."""
        super().__init__(settings, loop, rng or random.SystemRandom(), self.request_stop, self._observe)
        self.replica.on_fatal = self._on_fatal
        loop.set_exception_handler(self._on_unhandled)
        self.figures = NodeMetrics(self)
        self._credentials = Credentials(self, self.figures.server)
        self.reload_credentials = self._credentials.reload

    async def _observe(self, request: ObserveRequest) -> bytes:
        return await self.figures.for_consoles(request)

    def _on_fatal(self, reason: str) -> None:
        self.failed = reason
        self._drain_ended.set()
        self.request_stop()

    def _on_unhandled(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Stop the node after an unhandled MemoryError, which can interrupt any change. Other exceptions that get here
        do not stop the node, because a client that can cause one could then stop all nodes."""
        error = context.get("exception")
        if isinstance(error, MemoryError) and not self.group.stopped:
            self.replica.on_error(error)
        else:
            loop.default_exception_handler(context)

    def request_stop(self) -> None:
        """Stop the node in order, as after SIGTERM. A second call ends the wait for --drainTime."""
        if self.stop_requested.is_set():
            self._drain_ended.set()
        self.stop_requested.set()
        self.readiness.stop()
        self.grpc.drain()

    async def start(self) -> None:
        """Start Raft and all listeners. Raises StartError when a listener cannot be started."""
        settings = self.settings
        await self._listen_for_grpc()
        members = tuple(Member(member.id, str(member.address)) for member in settings.raft.bootstrap_members)
        await self.group.start(bootstrap=settings.raft.bootstrap, members=members)
        self._credentials.announce()
        while self.replica.lacks_metadata:  # without its users, this node would let everybody in
            if self.stop_requested.is_set():
                return
            await asyncio.sleep(settings.raft.heartbeat_interval)
        await _listen("Redis", "redisAddress", settings.redis.address, self.redis.start())
        await _listen("DynamoDB", "dynamoAddress", settings.dynamo.address, self.dynamo.start())
        self.readiness.start()
        await self._start_metrics()
        _log.info(
            "node started",
            extra={
                "version": __version__,
                "grpc": str(settings.grpc.address),
                "redis": str(settings.redis.address),
                "dynamodb": str(settings.dynamo.address),
                "data": str(self.data_dir.path),
                "cluster": self.data_dir.cluster_id,
            },
        )
        if not is_compiled():
            _log.info(
                "this node is not compiled; to save CPU time, use the image elastickv:%s "
                "or the manylinux wheel, which `make release` builds (docs/install.md)",
                __version__,
            )
        await self._check_own_name()

    async def _check_own_name(self) -> None:
        own, raft = self.settings.grpc.address, self.settings.raft
        if own.loopback:
            return
        members = [parse_address(member.address) for member in self.control.status().members]
        hosts = [address.host for address in members] + [address.host for _, address in raft.named_members]
        if warning := await asyncio.to_thread(loopback_warning, own.host, hosts, joins=not (members or raft.bootstrap)):
            _log.warning(warning)

    async def _listen_for_grpc(self) -> None:
        address = self.settings.grpc.address

        async def start() -> None:
            await self.port.start(address.host, address.port, await self.grpc.start())

        await _listen("gRPC", "address", address, start())

    async def _start_metrics(self) -> None:
        settings, address = self.settings.metrics, self.settings.metrics.address
        if address is None:
            return
        if settings.console:
            self.figures.recorder.start()
        try:
            await _listen("metrics", "metricsAddress", address, self.figures.server.start(address.host, address.port))
        except StartError as error:
            if settings.address_given:
                raise
            _log.warning("%s; the node runs without it, because --metricsAddress was not set", error)

    async def stop(self) -> None:
        """Stop the node. Everything but the final writes to the disk ends within --drainTime and --shutdownTimeout."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self.settings.node.shutdown_timeout - 0.5

        def remaining(reserved: float = 0.0) -> float:
            return max(0.0, deadline - reserved - loop.time())

        self.readiness.stop()
        await self._transfer_leadership(min(2.0, remaining()))
        if self.stop_requested.is_set() and self.settings.node.drain_time:
            deadline += await self._drain(self.settings.node.drain_time)
            await self._transfer_leadership(min(1.0, remaining()))  # it may have come back
        if self.figures.console is not None:
            await self.figures.console.close()
        await asyncio.gather(self.redis.stop(remaining(1.0)), self.dynamo.stop(remaining(1.0)))
        self.relay.server.stop()
        self.port.close()
        await self.grpc.stop(remaining())
        self.relay.client.stop()
        self.replica.begin_to_stop()
        await self.comparisons.stop()
        await self.hidden_space.stop()
        await self.transport.stop()
        self.figures.recorder.stop()
        await self.figures.server.close()
        await self.group.stop()
        _log.info("node stopped")

    async def _drain(self, seconds: float) -> float:
        """Continue to serve for this time, or until a second request to stop. Return how long that took."""
        loop = asyncio.get_running_loop()
        started = loop.time()
        _log.info(
            "this node continues to serve, so that load balancers notice that it stops", extra={"seconds": seconds}
        )
        try:
            async with asyncio.timeout(seconds):
                await self._drain_ended.wait()
        except TimeoutError:
            pass
        return loop.time() - started

    async def _transfer_leadership(self, seconds: float) -> None:
        group = self.group
        if group.replica.stopping:
            return  # after an emergency stop, the Raft core does no more work
        if group.replica.node.role is not Role.LEADER or len(group.replica.peers.voters) < 2 or not seconds:
            return
        try:
            await self.control.transfer_leadership(timeout=seconds)
        except KvError as error:
            _log.warning("the leadership could not be transferred: %s", error)


async def _listen(name: str, flag: str, address: Address, start: Awaitable[object]) -> None:
    try:
        await start
    except OSError as error:
        raise StartError(f"the {name} listener cannot be started at {address} (--{flag}): {error.strerror}") from error
