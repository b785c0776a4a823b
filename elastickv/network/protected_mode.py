"""Protected mode: an API that needs no credentials does not serve the internet (docs/decisions/0144-trust.md).

An *outsider* is a client that has no verified certificate, and whose address is neither private nor that of a member's
machine. With --protectedMode=false, nobody is an outsider.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final, cast

from elastickv.network.closing import end_output
from elastickv.network.machines import Machines, is_private
from elastickv.process.descriptors import are_scarce

log = logging.getLogger(__name__)

CATCH_UP_SECONDS: Final = 1.0
"""Before a node refuses a client, it waits this long for credentials and members that it may not have yet."""
REFUSED_SECONDS: Final = 10.0
"""A refused client has this time to send its request and to read the reason."""
REPORT_SECONDS: Final = 60.0
"""The log has at most one line about each API in this time, because the internet is full of port scanners."""


def explanation(ip: str, lack: str, remedy: str) -> str:
    """Return the message for a refused client."""
    return (
        f"Elastickv runs in protected mode: {lack}, so only clients at private addresses and on the machines of the "
        f"members are served, and {ip or 'this client'} is none of them. To connect from there, {remedy}, or use TLS "
        "with a client certificate. If a firewall keeps strangers out, you can instead start the nodes with "
        "--protectedMode=false (elastickv_protected_mode: false)"
    )


def ip_of(transport: asyncio.BaseTransport) -> str:
    """Return the IP address of a client; empty if the connection has already been reset."""
    peer = transport.get_extra_info("peername")
    return str(peer[0]) if peer else ""


class ProtectedMode:
    def __init__(self, machines: Machines | None = None) -> None:
        """Without `machines`, the mode is off."""
        self._machines = machines
        self._reported_at: dict[str, float] = {}

    @property
    def enabled(self) -> bool:
        return self._machines is not None

    def is_insider_at_once(self, ip: str, *, certified: bool) -> bool:
        """Whether the client is no outsider, as far as that is known without asking for the members."""
        return self._machines is None or certified or (bool(ip) and is_private(ip))

    async def is_outsider(self, ip: str, *, certified: bool) -> bool:
        """`ip` is empty for a client whose address is unknown."""
        if self._machines is None or self.is_insider_at_once(ip, certified=certified):
            return False
        return not (ip and await self._machines.have(ip))

    async def refuses_founder(self, transport: asyncio.BaseTransport) -> str:
        """Return why a node without a cluster must not follow this caller; empty if it may. A node whose flags name no
        other member cannot tell the members from strangers."""
        if self._machines is None or not any(self._machines.hosts()):
            return ""
        if not await self.is_outsider(ip_of(transport), certified=is_certified(transport)):
            return ""
        reason = (
            f"this new node runs in protected mode, and {ip_of(transport)} is neither a private address nor in its "
            "--raftRedisMap. Add the calling member to that flag, use TLS, or set --protectedMode=false"
        )
        self.report("nodes", reason)
        return reason

    def report(self, api: str, reason: str) -> None:
        now = asyncio.get_running_loop().time()
        if now - self._reported_at.get(api, float("-inf")) >= REPORT_SECONDS:
            self._reported_at[api] = now
            log.warning("a client was refused: %s", reason, extra={"api": api})


def is_certified(transport: asyncio.BaseTransport) -> bool:
    """Whether the client has a certificate. The handshake has verified it."""
    return bool(transport.get_extra_info("peercert"))


@dataclass(frozen=True, slots=True)
class Entrance:
    """What protected mode needs to know of an API whose connections it admits."""

    api: str
    lack: str
    remedy: str
    """`lack` and `remedy` are for `explanation`."""
    is_open: Callable[[], bool]
    """Whether the API needs no credentials, as far as this node knows."""
    catch_up: Callable[[], Awaitable[None]]
    """Waits a short time until this node has the newest credentials and members."""
    protocol: Callable[[bool], asyncio.Protocol]
    """Creates the protocol of an admitted client. The argument says whether the client is an outsider."""
    refusal: Callable[[str], bytes]
    """Encodes a message as an error of the API."""


class Gate(asyncio.Protocol):
    """A new connection, until it is passed to the API's own protocol or refused."""

    def __init__(self, mode: ProtectedMode, entrance: Entrance) -> None:
        self._mode = mode
        self._entrance = entrance
        self._received = b""
        self._refusal: bytes | None = None
        """None until the client is refused, and empty once it has been told."""
        self._pending: asyncio.Task[None] | asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        ip, certified = ip_of(transport), is_certified(transport)
        if self._mode.is_insider_at_once(ip, certified=certified):
            self._admit(is_outsider=False)
        elif are_scarce(transport):
            self._transport.abort()
        else:
            self._pending = asyncio.create_task(self._judge(ip), name="protected mode")

    async def _judge(self, ip: str) -> None:
        mode, entrance = self._mode, self._entrance
        is_outsider = await mode.is_outsider(ip, certified=False)
        if is_outsider and entrance.is_open():
            await entrance.catch_up()
            is_outsider = await mode.is_outsider(ip, certified=False)
        if self._transport.is_closing():
            return
        if is_outsider and entrance.is_open():
            reason = explanation(ip, entrance.lack, entrance.remedy)
            mode.report(entrance.api, reason)
            self._refusal = entrance.refusal(reason)
            self._pending = asyncio.get_running_loop().call_later(REFUSED_SECONDS, self._transport.abort)
            if self._received:
                self._refuse()
        else:
            self._admit(is_outsider=is_outsider)

    def _admit(self, *, is_outsider: bool) -> None:
        transport, protocol = self._transport, self._entrance.protocol(is_outsider)
        transport.set_protocol(protocol)
        protocol.connection_made(transport)
        if self._received and not transport.is_closing():
            transport.resume_reading()
            protocol.data_received(self._received)

    def _refuse(self) -> None:
        """Answer the first request, and ignore the rest. Closing would make the client lose the answer."""
        if self._refusal:
            self._transport.write(self._refusal)
            self._refusal = b""
            self._transport.resume_reading()
            end_output(self._transport)

    def data_received(self, data: bytes) -> None:
        if self._refusal is None:
            self._received += data
            self._transport.pause_reading()
        else:
            self._refuse()

    def connection_lost(self, error: Exception | None) -> None:
        if self._pending is not None:
            self._pending.cancel()


OFF: Final = ProtectedMode()
