"""Snapshots in directories: as a source for a transport, and as a receiver has them."""

import threading
from pathlib import Path

import xxhash

from elastickv.long_work import Kind, Work
from elastickv.runtime.repair.outgoing_snapshot import OutgoingSnapshot
from elastickv.storage.snapshot_file import Snapshot, read_manifest
from elastickv.storage.state.lmdb_engine import LmdbEngine


class DirectorySource:
    """Implements `SnapshotSource` with the files of a directory."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.work = Work(Kind.SENDING_SNAPSHOT)

    def require_open(self) -> None:
        """The files stay."""

    def scan(self, stop: threading.Event) -> list[tuple[str, int, bytes]]:
        paths = sorted(self._directory.iterdir())
        return [(path.name, path.stat().st_size, xxhash.xxh3_128_digest(path.read_bytes())) for path in paths]

    def read(self, name: str, offset: int, size: int, stop: threading.Event) -> bytes:
        with (self._directory / name).open("rb") as file:
            file.seek(offset)
            return file.read(size)


def received(engine: LmdbEngine, directory: Path, cluster_id: str = "") -> Snapshot:
    """Write a snapshot of the engine to a new directory."""
    directory.mkdir()
    snapshot, stop = OutgoingSnapshot(engine, cluster_id), threading.Event()
    for name, size, _ in snapshot.scan(stop):
        (directory / name).write_bytes(snapshot.read(name, 0, size, stop))
    snapshot.close("it is written")
    return read_manifest(directory)
