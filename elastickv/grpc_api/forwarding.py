"""Calls the gRPC methods of other nodes, for administration. Calls for data use the relay instead (`leader_calls`).

Calls use the links between the nodes (`node_calls`). gRPC itself only connects for `Method.without_link`. Calls are
sent on established connections only, so that the outcome of a write is rarely unknown.
"""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

import grpc
import grpc.aio
from google.protobuf.message import Message

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import HOP_KEY, serialize
from elastickv.grpc_api.errors import Relayed, fault_of
from elastickv.grpc_api.node_calls import Metadata, call_node
from elastickv.kv.ports import Leader
from elastickv.kv.replication.forwarding import CONNECT_SECONDS
from elastickv.network.nodes import Network
from elastickv.network.tls import Tls
from elastickv.process.tasks import cancel

MAX_CHANNELS: Final = 16
"""How many gRPC channels to recent leaders are kept open. A group has few members, but their addresses may change."""

_NOT_EXECUTED: Final = frozenset(
    {
        grpc.StatusCode.UNIMPLEMENTED,
        grpc.StatusCode.RESOURCE_EXHAUSTED,
        grpc.StatusCode.UNAUTHENTICATED,
        grpc.StatusCode.PERMISSION_DENIED,
    }
)
"""Statuses with which gRPC or a proxy refuses a call before the method runs. They are passed on to the client."""

_LIKE_NOT_LEADER: Final = frozenset({Fault.NO_QUORUM, Fault.SHUTTING_DOWN})
"""Faults of the leader that are treated like NOT_LEADER: the call was not executed, and there may soon be
another leader."""


@dataclass(frozen=True, slots=True)
class Method:
    """An RPC that can be forwarded."""

    path: str
    response: type[Message]
    write: bool
    """Whether the call is a write, which must not be executed twice."""
    without_link: bool = False
    """Whether the call is repeated over a gRPC connection if the link fails. This is for calls that are safe to repeat,
    and must work when one of the two nodes is excluded or has just been removed."""
    format_version: int = 0
    """`LeaderCalls` refuses the call while the cluster has an older format, because the leader may not know it."""
    request: type[Message] | None = None
    """For a method that only the relay carries, and that is therefore in no service."""


class Forwarder:
    def __init__(
        self,
        network: Network,
        *,
        request_timeout: float = 5.0,
        max_message_bytes: int = 64 << 20,
        credentials: Callable[[str], tuple[tuple[str, str], ...]] = lambda path: (),
        tls: Tls | None = None,
    ) -> None:
        """`credentials` returns the metadata that other nodes require for a method."""
        self._network = network
        self._credentials = credentials
        self._tls = tls if tls is not None and tls.connects else None
        self._request_timeout = request_timeout
        self._options = (
            ("grpc.max_send_message_length", max_message_bytes),
            ("grpc.max_receive_message_length", max_message_bytes),
            ("grpc.enable_retries", 0),
            ("grpc.enable_http_proxy", 0),  # else gRPC would obey http_proxy and similar variables
            # By default gRPC would wait for up to two minutes until it tries to connect to a restarted leader again.
            ("grpc.initial_reconnect_backoff_ms", 100),
            ("grpc.min_reconnect_backoff_ms", 100),
            ("grpc.max_reconnect_backoff_ms", 1000),
            ("grpc.keepalive_time_ms", 10_000),
            ("grpc.keepalive_timeout_ms", 5_000),
        )
        self._channels: OrderedDict[str, grpc.aio.Channel] = OrderedDict()
        """The gRPC channels by address, least recently used first."""
        self._closing: set[asyncio.Task[None]] = set()
        self._closed = False

    async def send(
        self, method: Method, request: Message, leader: Leader, timeout: float, metadata: Metadata = ()
    ) -> Any:
        """Call the leader once. Raises KvError, as `execute_at_leader` expects it, or Relayed."""
        if self._closed:
            raise KvError(Fault.SHUTTING_DOWN, "this node is stopping; nothing was done")
        try:
            return method.response.FromString(await self._call(method, serialize(request), leader, timeout, metadata))
        except (TimeoutError, ConnectionError):
            raise KvError(Fault.NOT_LEADER, f"{leader.id} at {leader.address} cannot be reached") from None
        except grpc.aio.AioRpcError as error:
            raise _translate(leader, error) from None
        except grpc.aio.UsageError:  # the channel was closed
            if not self._closed:
                raise KvError(Fault.NOT_LEADER, "the connection to the leader was renewed") from None
            raise KvError(Fault.SHUTTING_DOWN, "this node is stopping; nothing was done") from None

    async def _call(self, method: Method, request: bytes, node: Leader, timeout: float, metadata: Metadata) -> bytes:
        loop, network = asyncio.get_running_loop(), self._network
        deadline = loop.time() + timeout
        metadata = ((HOP_KEY, "1"), *metadata, *self._credentials(method.path))
        try:
            return await call_node(
                network, node.id, method.path, request, metadata, timeout=timeout, silence=self._request_timeout
            )
        except (ConnectionError, grpc.aio.AioRpcError) as error:
            lost = isinstance(error, ConnectionError) or error.code() is grpc.StatusCode.UNAVAILABLE
            if not (lost and method.without_link):
                raise
        channel = self._channel(node.address)
        async with asyncio.timeout(min(CONNECT_SECONDS, timeout)):
            await channel.channel_ready()
        call: grpc.aio.UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary(method.path, None, None)
        return await call(request, timeout=max(0.0, deadline - loop.time()), metadata=metadata)

    def _channel(self, address: str) -> grpc.aio.Channel:
        if self._closed:
            raise KvError(Fault.SHUTTING_DOWN, "this node is stopping; nothing was done")
        channel = self._channels.get(address)
        if channel is None:
            channel = self._channels[address] = self._open(address)
            if len(self._channels) > MAX_CHANNELS:
                self._retire(self._channels.popitem(last=False)[1])
        self._channels.move_to_end(address)
        return channel

    def _open(self, address: str) -> grpc.aio.Channel:
        if self._tls is None:
            return grpc.aio.insecure_channel(address, options=self._options)
        credentials = grpc.ssl_channel_credentials(*self._tls.contents)
        options = (*self._options, ("grpc.ssl_target_name_override", self._tls.node_name))
        return grpc.aio.secure_channel(address, credentials, options=options)

    def renew_connections(self) -> None:
        """Use the new certificate for the following calls."""
        while self._channels:
            self._retire(self._channels.popitem()[1])

    def _retire(self, channel: grpc.aio.Channel) -> None:
        """Close a channel in the background, after its calls have ended."""
        task = asyncio.get_running_loop().create_task(channel.close(self._request_timeout))
        self._closing.add(task)
        task.add_done_callback(self._closing.discard)

    async def close(self) -> None:
        """Cancel all calls. The server has waited for its requests before."""
        self._closed = True
        await cancel(*self._closing)
        for channel in self._channels.values():
            await channel.close(None)
        self._channels.clear()


def _translate(leader: Leader, error: grpc.aio.AioRpcError) -> Exception:
    """Return the exception for a failed call."""
    fault = fault_of(error)
    if fault is not None:
        return KvError(Fault.NOT_LEADER, fault.message) if fault.fault in _LIKE_NOT_LEADER else fault
    code = error.code()
    details = error.details() or code.name
    if code in _NOT_EXECUTED:
        return Relayed(code, details)
    return KvError(Fault.OUTCOME_UNKNOWN, f"the call to the leader {leader.id} failed, outcome unknown: {details}")
