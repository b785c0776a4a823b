"""A disk whose reads take a given time, however many are in progress. A throttle could not show parallel reads.

nbdkit serves an image with the delay, nbdfuse shows that as a file, and a loop device without a cache of its own makes
it a disk for ext4. This needs root.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.kit.eventually import wait_until
from tests.kit.tools import program

THREADS = 64
"""The disk serves this many requests at a time."""


class NoDisk(Exception):
    """This user may not create devices or mount them."""


def _run(name: str, *arguments: object) -> str:
    command = [program(name), *map(str, arguments)]
    return subprocess.run(
        command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True
    ).stdout.strip()


def create_image(image: Path, size: int) -> None:
    with image.open("xb") as file:
        file.truncate(size)
    _run("mkfs.ext4", "-q", "-m", 0, "-b", 4096, "-E", "lazy_itable_init=0", "-N", 4096, image)


@contextmanager
def mounted(image: Path, directory: Path, read_milliseconds: int) -> Iterator[Path]:
    """Mount the image with nothing in the page cache. The result is the device."""
    if os.geteuid() or not all(os.access(device, os.W_OK) for device in ("/dev/fuse", "/dev/loop-control")):
        raise NoDisk("this user may not mount file systems")
    directory.mkdir(exist_ok=True)
    with ExitStack() as stack:
        file = stack.enter_context(_delayed(image, read_milliseconds))
        device = _run("losetup", "--find", "--show", "--direct-io=on", file)
        stack.callback(_run, "losetup", "--detach", device)
        _run("mount", "-t", "ext4", device, directory)
        stack.callback(wait_until, lambda: _is_unmounted(directory))
        yield Path(device)


def _is_unmounted(directory: Path) -> bool:
    """A process that was killed keeps its files open for a moment."""
    return not subprocess.run([program("umount"), directory], capture_output=True).returncode


@contextmanager
def _delayed(image: Path, read_milliseconds: int) -> Iterator[Path]:
    directory = image.with_suffix(".nbd")
    directory.mkdir(exist_ok=True)
    server = [program("nbdkit"), "-s", f"--threads={THREADS}", "--filter=delay", "file", image]
    command = [program("nbdfuse"), directory, "--command", *server, f"rdelay={read_milliseconds}ms"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as process:
        try:
            wait_until((directory / "nbd").exists)
            try:
                yield directory / "nbd"
            finally:
                wait_until(lambda: _is_unmounted(directory))
        except BaseException:
            process.terminate()  # it ends by itself only when it is unmounted
            raise
