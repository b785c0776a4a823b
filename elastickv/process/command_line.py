"""Overwrites parts of the command line of this process, which every user of the machine can read.

The arguments keep their places, because the image and the playbooks read the flags of a node from /proc. The library
setproctitle would join them with spaces.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Final

_ARG_START: Final = 48 - 3
"""The field `arg_start` of proc_pid_stat(5), counted from the first field after the name of the program."""


def overwrite(find: Callable[[Sequence[str]], Iterable[tuple[int, int, int]]]) -> None:
    """`find` yields the number of an argument, and the range of its characters. Python has copies of the arguments,
    which do not change. Does nothing on a system without the /proc of Linux."""
    try:
        words = Path("/proc/self/cmdline").read_bytes().split(b"\0")
        # Latin-1 has one character for each byte.
        parts = list(find([word.decode("latin-1") for word in words]))
        address = int(Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()[_ARG_START]) if parts else 0
    except (OSError, IndexError):
        return
    if address:
        import ctypes

        for number, start, end in parts:
            ctypes.memset(address + sum(len(word) + 1 for word in words[:number]) + start, ord("*"), end - start)
