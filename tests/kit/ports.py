"""Finds free ports and loopback addresses for servers in tests."""

from __future__ import annotations

import os
import socket
from itertools import count, cycle, islice
from typing import Final

_WORKER: Final = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
_PORTS: Final = range(12_000 + _WORKER % 20 * 1000, 13_000 + _WORKER % 20 * 1000)
"""Each process of pytest has its own. The system chooses the ports of clients from 32768 on, so none of these."""
_next_ports: Final = islice(cycle(_PORTS), os.getpid() * 383 % len(_PORTS), None)
"""Runs at the same time begin at different ports, because a port stays free until its server has started."""
_RUN: Final = os.getppid() if "PYTEST_XDIST_WORKER" in os.environ else os.getpid()
"""The same in all workers of a run."""
_NUMBERS: Final = count(1)


def free_port() -> int:
    """Return a port on which no program listens, and which the system gives to no client."""
    for port in islice(_next_ports, len(_PORTS)):
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise AssertionError("all ports are in use")


def fresh_network() -> str:
    """Return a part of 127.0.0.0/8 ("127.x.y.") that no other test uses, and hardly any other run on this machine."""
    return f"127.{64 + (_RUN + _WORKER) % 128}.{next(_NUMBERS)}."
