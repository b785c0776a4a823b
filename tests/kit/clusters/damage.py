"""Damages the state files of real nodes, and restarts the nodes that end, as systemd or Docker would."""

from __future__ import annotations

import mmap
import os
import struct
from collections.abc import Iterator
from pathlib import Path
from random import Random

import orjson

from elastickv.admin.client import AdminClient
from elastickv.admin.cluster import compare_data
from elastickv.pb import raftadmin_pb2 as pb
from tests.kit.clusters.local_cluster import LocalCluster, Node

PAGE = mmap.PAGESIZE
KINDS = ("bits", "zeros", "cut")


class StateFile:
    """A file of LMDB 0.9, as it was when this object was created. It is changed in place, so a node may use it."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "data.mdb"
        self.content = self.path.read_bytes()

    def write(self, offset: int, data: bytes) -> None:
        with self.path.open("r+b", buffering=0) as file:
            os.pwrite(file.fileno(), data, offset)

    def flip(self, offset: int, mask: int) -> None:
        self.write(offset, bytes([self.content[offset] ^ mask]))

    def zero(self, page: int) -> None:
        self.write(page * PAGE, bytes(PAGE))

    def find(self, text: bytes) -> list[int]:
        """Return all offsets of a text. Free pages may have it, too."""
        found = [self.content.index(text)]
        while (offset := self.content.find(text, found[-1] + 1)) >= 0:
            found.append(offset)
        return found

    def pages(self) -> dict[int, str]:
        """Return the kind of each page in use. The offsets are those of MDB_meta, MDB_page and MDB_node in mdb.c."""
        _, meta = max((self._number("Q", start + 144), start) for start in (0, PAGE))
        found = {0: "meta", 1: "meta"}
        waiting = [self._number("Q", meta + 80), self._number("Q", meta + 128)]  # the free pages, and the databases
        while waiting:
            page = waiting.pop()
            if page in found or self._number("Q", page * PAGE) != page:
                continue  # an empty tree, or earlier damage
            found[page] = "branch" if self._number("H", page * PAGE + 10) & 1 else "leaf"
            for node in self.nodes(page):
                low, flags = self._number("I", node), self._number("H", node + 4)
                value = node + 8 + self._number("H", node + 6)
                if found[page] == "branch":
                    waiting.append(low)
                elif flags == 2:
                    waiting.append(self._number("Q", value + 40))
                elif flags == 1:
                    first = self._number("Q", value)
                    end = min(first + (low + 15) // PAGE + 1, len(self.content) // PAGE)
                    found |= dict.fromkeys(range(first, end), "overflow")
        return found

    def nodes(self, page: int) -> Iterator[int]:
        """Yield the offsets of the entries of a branch or a leaf. Each has its key after 8 bytes."""
        start = page * PAGE
        for pointer in range(16, self._number("H", start + 12), 2):
            yield start + self._number("H", start + pointer)

    def _number(self, code: str, offset: int) -> int:
        fits = offset + struct.calcsize(code) <= len(self.content)
        return struct.unpack_from(code, self.content, offset)[0] if fits else 0

    def damage(self, kind: str, rng: Random) -> str:
        """Do one of KINDS, nine times out of ten to pages in use, and describe it."""
        used = self.pages()
        among = sorted(used) if rng.random() < 0.9 else range(len(self.content) // PAGE)
        pages = rng.choices(among, k=1 if kind == "cut" else rng.choice([1, 1, 2, 4]))
        done = []
        for page in pages:
            place = f"{used.get(page, 'free')} page {page}"
            if kind == "zeros":
                self.zero(page)
                done.append(f"zeroed {place}")
            elif kind == "cut":
                offset = rng.choice([0, rng.randrange(PAGE)])
                os.truncate(self.path, page * PAGE + offset)
                done.append(f"cut at byte {offset} of {place}")
            else:
                offset, bit = rng.randrange(152 if page < 2 else PAGE), rng.randrange(8)
                self.flip(page * PAGE + offset, 1 << bit)
                done.append(f"flipped bit {bit} in byte {offset} of {place}")
        return ", ".join(done)


def state_of(node: Node) -> StateFile:
    return StateFile(node.data_dir / "state")


def flip(node: Node, text: bytes) -> None:
    """Flip a bit in the first byte of a text, wherever the state has it."""
    file = state_of(node)
    for offset in file.find(text):
        file.flip(offset, 8)


def last_repair(node: Node) -> list[object]:
    """Return the time and the reason, or nothing."""
    return orjson.loads((node.data_dir / "identity.json").read_bytes()).get("repairs", [[]])[-1]


def flush(node: Node) -> None:
    """Let a node write its state and truncate its log, so that it can only read its data from the file."""
    with AdminClient(node.address, 60.0, node.secret) as client:
        client.change(pb.SnapshotRequest())


def restart_ended(cluster: LocalCluster) -> list[int]:
    """Start the nodes that have ended, and return their exit codes."""
    ended = [node for node in cluster.nodes if not node.running]
    codes = [node.wait(0) for node in ended]
    for node in ended:
        node.start()
    return codes


def is_sound(cluster: LocalCluster) -> bool:
    """Whether all nodes are ready and have equal digests. For these, each node reads its whole state."""
    ready = all(node.ready() for node in cluster.nodes)
    return ready and not compare_data({node.id: node.address for node in cluster.nodes}, cluster.nodes[0].secret)[1]
