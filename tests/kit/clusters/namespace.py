"""A network namespace without a name. The kernel removes it with its last user, even if the test run is killed."""

from __future__ import annotations

import ctypes
import os
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TypeVar

from tests.kit.tools import program

CLONE_NEWNET = 0x40000000
T = TypeVar("T")


def ip(*commands: str, launcher: Sequence[str] = ()) -> None:
    subprocess.run([*launcher, program("ip"), "-batch", "-"], input="\n".join(commands), text=True, check=True)


def _in_thread(system_call: str, arguments: Sequence[int], action: Callable[[], T]) -> T:
    """The system call changes the namespace of a thread, so it gets one that ends afterwards."""

    def run() -> T:
        if getattr(ctypes.CDLL(None, use_errno=True), system_call)(*arguments):
            raise OSError(ctypes.get_errno(), f"network namespaces need root: {os.strerror(ctypes.get_errno())}")
        return action()

    with ThreadPoolExecutor(1) as pool:
        return pool.submit(run).result()


class Namespace:
    def __init__(self) -> None:
        """Only 127.0.0.1 is local here; the rest of 127.0.0.0/8 can be routed. Raises PermissionError."""
        self._file = _in_thread("unshare", [CLONE_NEWNET], lambda: os.open("/proc/thread-self/ns/net", os.O_RDONLY))
        self.path = f"/proc/{os.getpid()}/fd/{self._file}"
        self.launcher = [program("nsenter"), f"--net={self.path}"]
        self.ip("link set lo up", "address del 127.0.0.1/8 dev lo", "address add 127.0.0.1/32 dev lo")
        self.set("ipv4/conf/all/route_localnet", 1)

    def close(self) -> None:
        os.close(self._file)

    def call(self, action: Callable[[], T]) -> T:
        """The sockets and devices that `action` opens belong to this namespace."""
        return _in_thread("setns", [self._file, CLONE_NEWNET], action)

    def set(self, setting: str, value: int) -> None:
        self.call(lambda: Path("/proc/sys/net", setting).write_text(str(value)))

    def ip(self, *commands: str) -> None:
        ip(*commands, launcher=self.launcher)

    def nft(self, *commands: str) -> None:
        """The commands take effect together."""
        subprocess.run([*self.launcher, program("nft"), "-f", "-"], input="\n".join(commands), text=True, check=True)
