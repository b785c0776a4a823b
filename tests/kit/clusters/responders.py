"""The parts of a test network that the kernel does not have: a name server, and delay where there is no netem."""

from __future__ import annotations

import fcntl
import heapq
import os
import select
import socket
import struct
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
NOERROR, SERVFAIL, NXDOMAIN = 0, 2, 3


class Responder(ABC):
    """Answers each packet after `delay` seconds, in a thread."""

    def __init__(self, file: int) -> None:
        self.delay = 0.0
        self._file = file
        self._closed = False
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    @abstractmethod
    def _receive(self) -> Callable[[], object]:
        """Read a packet, and return the function that sends the answer."""

    def _run(self) -> None:
        waiting: list[tuple[float, int, Callable[[], object]]] = []
        while not self._closed:
            wait = min(waiting[0][0] - time.monotonic(), 0.1) if waiting else 0.1
            if select.select([self._file], [], [], max(wait, 0))[0]:
                send = self._receive()
                heapq.heappush(waiting, (time.monotonic() + self.delay, id(send), send))
            while waiting and waiting[0][0] <= time.monotonic():
                with suppress(OSError):  # the receiver has lost its power
                    heapq.heappop(waiting)[2]()

    def close(self) -> None:
        self._closed = True
        self._thread.join()


class DelayDevice(Responder):
    """A network device that gives each packet back to the kernel."""

    def __init__(self, name: str) -> None:
        file = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(file, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
        super().__init__(file)

    def _receive(self) -> Callable[[], object]:
        packet = os.read(self._file, 2048)
        return lambda: os.write(self._file, packet)

    def close(self) -> None:
        super().close()
        os.close(self._file)


class NameServer(Responder):
    def __init__(self, ip: str, addresses: dict[str, str]) -> None:
        self.addresses = addresses
        self.fails = False
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind((ip, 53))
        super().__init__(self._socket.fileno())

    def _receive(self) -> Callable[[], object]:
        query, client = self._socket.recvfrom(512)
        labels, end = [], 12
        while size := query[end]:
            labels.append(query[end + 1 : end + 1 + size].decode())
            end += 1 + size
        address = self.addresses.get(".".join(labels).lower(), "")
        code = SERVFAIL if self.fails else NOERROR if address else NXDOMAIN
        record = b""
        if code == NOERROR and query[end + 1 : end + 3] == b"\0\1":  # the type A
            record = struct.pack("!HHHIH4s", 0xC00C, 1, 1, 0, 4, socket.inet_aton(address))
        header = query[:2] + struct.pack("!5H", 0x8580 | code, 1, bool(record), 0, 0)
        return lambda: self._socket.sendto(header + query[12 : end + 5] + record, client)

    def close(self) -> None:
        super().close()
        self._socket.close()
