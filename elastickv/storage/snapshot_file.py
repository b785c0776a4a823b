"""Snapshots on the disk of their receiver: verifies and installs them.

A snapshot is a directory. It contains the file of `LmdbEngine.copy` and a `manifest.json` with the index, the
configuration, the cluster ID, and the size of the file. Before format 6, it also has the checksum of the file.

Installing a snapshot replaces the file of the state with one rename. The directory of the state stays, because it may
be a mount point or a symbolic link.
"""

from __future__ import annotations

import shutil
import threading
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import orjson
import xxhash

from elastickv.files import sync_path
from elastickv.formats import FileSince
from elastickv.long_work import Work
from elastickv.raft.types import SnapshotMeta
from elastickv.storage.codec import (
    VERSION,
    Corruption,
    load_object,
    snapshot_meta_from_dict,
    snapshot_meta_to_dict,
)
from elastickv.storage.engine import Applied
from elastickv.storage.io.durable import disk_faults, make_directory, remove_tree, rename
from elastickv.storage.pages.arriving import ArrivingFile
from elastickv.storage.pages.checking import check_compact_file

MANIFEST = "manifest.json"
_CHUNK = 1 << 20


@dataclass(frozen=True, slots=True)
class SnapshotPart:
    """One file of a snapshot."""

    name: str
    size: int
    checksum: str
    """xxh3-128, hexadecimal. Empty if the receiver checks the records instead (`RecordCheck`)."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The manifest of a complete snapshot."""

    directory: Path
    meta: SnapshotMeta
    conf_index: int
    cluster_id: str
    parts: tuple[SnapshotPart, ...]
    name: str = ""
    """Tells snapshots of the same index apart that have no checksum. Format 6."""

    @property
    def applied(self) -> Applied:
        """The last log entry of the state after this snapshot is installed."""
        return Applied(self.meta.index, self.meta.term, self.meta.conf_state, self.conf_index)

    @property
    def size_bytes(self) -> int:
        return sum(part.size for part in self.parts)


# -- the manifest -----------------------------------------------------------------------------------------------------


def encode_manifest(snapshot: Snapshot) -> bytes:
    record: dict[str, Any] = {
        "version": VERSION,
        **snapshot_meta_to_dict(snapshot.meta),
        "conf_index": snapshot.conf_index,
        "cluster_id": snapshot.cluster_id,
        "files": [{"name": part.name, "size": part.size, "xxh3_128": part.checksum} for part in snapshot.parts],
    }
    if snapshot.name:
        record |= {"version": FileSince.ONE_PASS_SNAPSHOTS, "name": snapshot.name}
    record["manifest_xxh3_128"] = _sum_of_record(record)
    return orjson.dumps(record, option=orjson.OPT_INDENT_2) + b"\n"


def decode_manifest(data: bytes, directory: Path) -> Snapshot:
    """Parse a manifest without checking the files."""
    record = load_object(data, f"the manifest of {directory}")
    if record.pop("manifest_xxh3_128", None) != _sum_of_record(record):
        raise Corruption(f"the manifest of {directory} is damaged: its checksum does not match")
    meta = snapshot_meta_from_dict(record)
    try:
        parts = tuple(
            SnapshotPart(_file_name(file["name"]), int(file["size"]), str(file["xxh3_128"])) for file in record["files"]
        )
        name = str(record.get("name", ""))
        return Snapshot(directory, meta, int(record["conf_index"]), str(record["cluster_id"]), parts, name)
    except (KeyError, TypeError, ValueError) as error:
        raise Corruption(f"the manifest of {directory} is damaged: {error!r}") from error


def read_manifest(directory: Path) -> Snapshot:
    try:
        data = (directory / MANIFEST).read_bytes()
    except FileNotFoundError:
        raise Corruption(f"the snapshot {directory} has no manifest") from None
    return decode_manifest(data, directory)


def _sum_of_record(record: dict[str, Any]) -> str:
    return xxhash.xxh3_128_hexdigest(orjson.dumps(record, option=orjson.OPT_SORT_KEYS))


def _file_name(name: Any) -> str:
    """Check the name of a file. Manifests come from other nodes, and files must not be outside of the directory."""
    if not isinstance(name, str) or name in ("", ".", "..", MANIFEST) or "/" in name or "\0" in name:
        raise ValueError(f"{name!r} is not a valid name for a file of a snapshot")
    return name


def checksum_of(path: Path) -> str:
    total = xxhash.xxh3_128()
    with path.open("rb") as file:
        while chunk := file.read(_CHUNK):
            total.update(chunk)
    return total.hexdigest()


def verify(directory: Path) -> Snapshot:
    """Check the manifest and the checksums of all files. Raises Corruption."""
    snapshot = read_manifest(directory)
    names = {part.name for part in snapshot.parts}
    for path in directory.iterdir():
        if path.name != MANIFEST and path.name not in names:
            raise Corruption(f"the snapshot {directory} contains {path.name}, which is not in its manifest")
    for part in snapshot.parts:
        path = directory / part.name
        size = path.stat().st_size if path.is_file() else None
        if size != part.size:
            found = "missing" if size is None else f"{size} bytes long"
            raise Corruption(f"{path} should have {part.size} bytes and is {found}")
        if (part.checksum or not snapshot.name) and checksum_of(path) != part.checksum:
            raise Corruption(f"{path} is damaged: its checksum does not match")
    return snapshot


class RecordCheck:
    """Checks a snapshot without a checksum. Implements `transport.base.SnapshotCheck`."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._arriving = ArrivingFile(directory)

    def feed(self, offset: int, data: bytes) -> None:
        self._arriving.feed(offset, data)

    def close(self) -> None:
        self._arriving.close()

    def finish(self, stop: threading.Event, work: Work) -> str:
        try:
            snapshot = verify(self._directory)
            if len(snapshot.parts) != 1:
                return f"it has {len(snapshot.parts)} files instead of one"
            applied = check_compact_file(self._directory / snapshot.parts[0].name, stop, work, self._arriving.checked)
        except Corruption as error:
            return error.message
        finally:
            self.close()
        if replace(applied, writer="") != snapshot.applied:
            return f"it has the state after entry {applied.index} instead of {snapshot.meta.index}"
        return ""


# -- installing -------------------------------------------------------------------------------------------------------


def install(directory: Path, state_dir: Path) -> Snapshot:
    """Verify a received snapshot and replace the state with it. Its file is moved, and `directory` is deleted.

    The engine of `state_dir` must be closed. After a crash at any time, `state_dir` contains the complete old or new
    state. The log must be replaced *after* this: when the state is newer than the log, the next start repairs it, but
    when the log begins after the end of the state, entries are lost.
    """
    snapshot = verify(directory)
    if len(snapshot.parts) != 1:
        raise Corruption(f"the snapshot {directory} has {len(snapshot.parts)} files instead of one")
    name = snapshot.parts[0].name
    draft = state_dir / f"{name}.draft"  # after a crash, the next start removes it
    with disk_faults("to install a snapshot"):
        make_directory(state_dir)
        shutil.move(directory / name, draft)
        sync_path(draft)
        rename(draft, state_dir / name)
        remove_tree(directory)
    return snapshot


def repair_install(state_dir: Path) -> None:
    """Complete or revert an installation of an earlier release, which replaced the whole directory, after a crash.

    `state.new` is complete once `state` has become `state.old`. Must be called before an engine is opened.
    """
    new, old = state_dir.with_name(state_dir.name + ".new"), state_dir.with_name(state_dir.name + ".old")
    if state_dir.exists():
        remove_tree(new)
        remove_tree(old)
    elif old.exists():
        rename(new if new.exists() else old, state_dir)
        remove_tree(old)
    else:
        remove_tree(new)
