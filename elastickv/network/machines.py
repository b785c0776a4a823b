"""Judges the IP address of a client: whether it is private, and whether it belongs to a member's machine."""

from __future__ import annotations

import asyncio
import ipaddress
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import lru_cache
from typing import Final

Ip = ipaddress.IPv4Address | ipaddress.IPv6Address

_PRIVATE: Final = tuple(
    map(ipaddress.ip_network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"))
)
"""Python's `is_private` also has ranges that are only reserved, such as those for documentation."""
RESOLVED_SECONDS: Final = 10.0
"""The addresses of a host name are cached for this time."""
LOOKUP_SECONDS: Final = 2.0
"""How long a client waits for DNS. After that, the last known addresses count."""


def ip_of(client: str) -> str:
    """Return the IP address in a client's host:port, or "" for an unknown client."""
    return client.rpartition(":")[0].strip("[]")


def parse_ip(text: str) -> Ip:
    """Parse an IP address without its zone. An IPv4 address that is mapped to IPv6 becomes IPv4 again."""
    address = ipaddress.ip_address(text.partition("%")[0])
    return getattr(address, "ipv4_mapped", None) or address


@lru_cache(maxsize=1024)
def is_private(ip: str) -> bool:
    """Whether this is a private, link-local or loopback address."""
    address = parse_ip(ip)
    return address.is_loopback or address.is_link_local or any(address in network for network in _PRIVATE)


def is_own(address: Ip) -> bool:
    """Whether the address belongs to this machine, in which case the kernel chooses it as the source address of a
    connection to that address."""
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
        probe.connect((str(address), 9))  # sends nothing
        return parse_ip(probe.getsockname()[0]) == address
    return False


class _Host:
    """The addresses of an IP address or a host name."""

    def __init__(self, name: str) -> None:
        self._name = name
        self.addresses: frozenset[Ip] = frozenset()
        self._lookup: asyncio.Task[None] | None = None
        self._valid_until = float("-inf")
        with suppress(ValueError):
            self.addresses, self._valid_until = frozenset({parse_ip(name)}), float("inf")

    def lookup(self) -> asyncio.Task[None] | None:
        """Return the lookup that renews the addresses, or None if they are recent. Only one runs at a time, because a
        lookup that hangs keeps its thread."""
        loop = asyncio.get_running_loop()
        if self._lookup is None and loop.time() >= self._valid_until:
            self._lookup = loop.create_task(self._look_up(loop))
        return self._lookup

    async def _look_up(self, loop: asyncio.AbstractEventLoop) -> None:
        with suppress(OSError, UnicodeError):
            found = await loop.getaddrinfo(self._name, None, type=socket.SOCK_STREAM)
            self.addresses = frozenset(parse_ip(str(entry[4][0])) for entry in found)
        self._lookup, self._valid_until = None, loop.time() + RESOLVED_SECONDS


class Machines:
    """This machine and those of the members."""

    def __init__(self, hosts: Callable[[], Iterable[str]]) -> None:
        """`hosts` returns the IP addresses or host names of the members."""
        self.hosts = hosts
        self._known: dict[str, _Host] = {}

    async def have(self, ip: str) -> bool:
        address = parse_ip(ip)
        if address.is_loopback or is_own(address):
            return True
        self._known = known = {name: self._known.get(name) or _Host(name) for name in self.hosts()}
        if lookups := [lookup for host in known.values() if (lookup := host.lookup()) is not None]:
            await asyncio.wait(lookups, timeout=LOOKUP_SECONDS)
        return any(address in host.addresses for host in known.values())
