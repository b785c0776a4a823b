"""Chooses the loopback ports of a demo, and keeps other programs from taking them while a node is down."""

from __future__ import annotations

import errno
import random
import socket
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Final

from elastickv.tools.frame import Failure

HOST: Final = "127.0.0.1"

_BASE_PORTS: Final = range(20_000, 32_700, 50)
"""Linux gives the ports from 32768 on to outgoing connections, so those may be taken when a demo runs again."""


@dataclass(frozen=True, slots=True)
class Member:
    """The ID and the ports of a node."""

    number: int
    base_port: int

    @property
    def id(self) -> str:
        return f"n{self.number}"

    @property
    def redis_port(self) -> int:
        return self.base_port + self.number

    @property
    def dynamo_port(self) -> int:
        return self.redis_port + 10

    @property
    def grpc_port(self) -> int:
        return self.redis_port + 20

    @property
    def console_port(self) -> int:
        return self.redis_port + 30

    @property
    def grpc_address(self) -> str:
        return f"{HOST}:{self.grpc_port}"

    @property
    def dynamo_url(self) -> str:
        return f"http://{HOST}:{self.dynamo_port}"

    @property
    def console_url(self) -> str:
        return f"http://{HOST}:{self.console_port}"


class _PortInUse(Failure):
    """Another program has a port of the demo."""


def reserve_free_ports(nodes: int, resources: ExitStack) -> list[Member]:
    """Return the members of a new cluster. Their ports are reserved until `resources` is closed."""
    for base_port in random.sample(_BASE_PORTS, len(_BASE_PORTS)):
        try:
            return reserve_ports(nodes, base_port, resources, used_before=False)
        except _PortInUse:
            continue
    raise Failure(f"{HOST} has too few free ports between {_BASE_PORTS.start} and {_BASE_PORTS.stop}")


def reserve_ports(nodes: int, base_port: int, resources: ExitStack, *, used_before: bool = True) -> list[Member]:
    """Return the members with these ports, which are reserved until `resources` is closed. Raises Failure."""
    members = [Member(number, base_port) for number in range(1, nodes + 1)]
    with ExitStack() as sockets:
        for member in members:
            for port in (member.redis_port, member.dynamo_port, member.grpc_port, member.console_port):
                reservation = sockets.enter_context(socket.socket())
                # With SO_REUSEADDR, `bind` overlooks the closed connections of the last run, but also other demos.
                reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, used_before)
                try:
                    reservation.bind((HOST, port))
                except OSError as error:
                    if error.errno != errno.EADDRINUSE:
                        raise Failure(f"{HOST}:{port} cannot be used: {error.strerror}") from None
                    raise _PortInUse(
                        f"another program uses {HOST}:{port}, which belongs to {member.id} of this cluster; "
                        "stop that program, or start a new cluster in another directory"
                    ) from None
                # The node can listen at the same port, because this socket does not listen.
                reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, True)
        resources.push(sockets.pop_all())
    return members
