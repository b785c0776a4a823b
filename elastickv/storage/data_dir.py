"""The data directory of a node: its lock, its identity and its structure.

    LOCK             locked with flock by the process that uses the directory; has the report of a crash (`damage`)
    identity.json    node ID, instance ID, cluster ID and secret, format version
    cluster-secret   optional, from the operator: replaces the cluster secret at the next start, and is deleted then
    playbooks.json   optional, from the playbooks: how they were run (`admin.playbooks`)
    log/             the Raft log
    state/           the applied state (LMDB)
    incoming/        snapshots that are being received

log/ and state/ may be mount points or symbolic links. When state/ is on another file system, incoming/ is inside of
it, because it needs as much space as the state.

All of these are private. The directory itself stays as readable as it is, because `sudo rm -rf directory/*` removes
nothing if the shell of the operator cannot list it.

The identity is written first. It reveals a lost disk: a new directory has a new random instance ID, but the cluster
knows the old one. When a part of the data was lost (see `storage.losses`), the directory also gets a new instance ID,
so that the cluster refuses the node until it is replaced.
"""

from __future__ import annotations

import errno
import fcntl
import logging
import os
import re
import secrets
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import orjson

from elastickv import __version__
from elastickv.formats import SUPPORTED, FormatRange, newer
from elastickv.problems import Code, CodedError
from elastickv.storage.io.durable import disk_faults, make_directory, remove_tree, size_of_tree, write_file
from elastickv.storage.io.file_systems import same_mount, space
from elastickv.storage.io.private import make_private, stop_others_writing
from elastickv.storage.snapshot_file import repair_install

logger = logging.getLogger(__name__)

IDENTITY: Final = "identity.json"
SECRET_FILE: Final = "cluster-secret"
SPARE_FILE: Final = "spare.draft"
MIGRATING: Final = "migrating_from_format_0"
"""The identity has this key while the migration is unfinished."""


class DataDirectoryError(CodedError, ValueError):
    """The directory cannot be used; the message is for the operator."""


class DataDirectory:
    """The data directory, which is locked until `close`."""

    def __init__(self, path: Path, lock: int | None, identity: dict[str, Any]) -> None:
        """Call `open` instead."""
        self.path = path
        self._lock: int | None = lock
        self._identity = identity
        self._copies = path
        """The directory that contains incoming/."""
        self._file_systems: dict[Path, Path] = {}

    @classmethod
    def open(cls, path: Path | str, node_id: str, formats: FormatRange = SUPPORTED) -> DataDirectory:
        """Open and lock the directory, and create it if it does not exist.

        Raises DataDirectoryError when it is in use, damaged or belongs to another node, or when its format version is
        newer than `formats`, and KvError(DISK_FULL).
        """
        path = Path(path).absolute()
        if not node_id:
            raise DataDirectoryError("a node needs an ID")
        with disk_faults(f"to prepare {path}"):
            try:
                make_directory(path)
                lock = take_lock(path)
            except (PermissionError, NotADirectoryError) as error:
                raise DataDirectoryError(f"data directory {path} cannot be used: {error.strerror}") from error
            try:
                identity = _read_or_create_identity(path, node_id, formats)
                directory = cls(path, lock, identity)
                directory._prepare()
                directory._use_secret_file()
            except BaseException:
                os.close(lock)
                raise
        return directory

    @classmethod
    def open_to_read(cls, path: Path, node_id: str) -> DataDirectory:
        """Like `open`, for a directory that has an identity. Nothing is written, so it may be mounted read-only."""
        identity = _read_or_create_identity(path, node_id, SUPPORTED)
        try:
            lock = _locked(path, os.O_RDONLY)
        except FileNotFoundError:  # a copy of some files
            lock = None
        return cls(path, lock, identity)

    # -- identity -----------------------------------------------------------------------------------------------------

    @property
    def node_id(self) -> str:
        return str(self._identity["node_id"])

    @property
    def instance(self) -> str:
        """The random instance ID. It is chosen when the directory is created, and again after a loss of data."""
        return str(self._identity["instance"])

    @property
    def cluster_id(self) -> str:
        """Empty until the node creates or joins a cluster."""
        return str(self._identity["cluster_id"])

    @property
    def cluster_secret(self) -> bytes:
        """The secret that only the members of the cluster know. Empty until the node belongs to a cluster."""
        return str(self._identity["cluster_secret"]).encode()

    @property
    def promised_to(self) -> str:
        """The node that has this node's promise for creating the cluster (`runtime.members.bootstrap`), or nothing."""
        return str(self._identity.get("promised_to", ""))

    def set_promised_to(self, founder: str) -> None:
        self._rewrite({"promised_to": founder})

    def set_cluster(self, cluster_id: str, secret: bytes) -> None:
        """Record the cluster on disk. Its ID never changes."""
        if not cluster_id or not secret:
            raise ValueError("a cluster has an ID and a secret")
        if self.cluster_id == cluster_id:
            return
        if self.cluster_id:
            raise DataDirectoryError(
                f"data directory {self.path} belongs to cluster {self.cluster_id}, not to {cluster_id}"
            )
        self._rewrite({"cluster_id": cluster_id, "cluster_secret": secret.decode()})

    def begin_cluster(self, cluster_id: str, secret: bytes) -> None:
        """Record on disk that this node begins a new cluster with the data of another one."""
        self._rewrite({"cluster_id": cluster_id, "cluster_secret": secret.decode()})

    def _use_secret_file(self) -> None:
        if self.cluster_id and (secret := read_secret_file(self.path)):
            if secret != self._identity["cluster_secret"]:
                self._rewrite({"cluster_secret": secret})
                logger.warning("the cluster secret is now that of the file %s, which is deleted", SECRET_FILE)
            remove_tree(self.path / SECRET_FILE)

    def set_format(self, version: int) -> None:
        """Record on disk that files of this format version may follow. It is never lowered."""
        if version > self._identity["format"]:
            self._rewrite({"format": version, "release": __version__})

    # -- lost data ----------------------------------------------------------------------------------------------------

    @property
    def log_began(self) -> bool:
        """Whether the log was written to. If it is empty now, it was lost."""
        return bool(self._identity.get("log_began"))

    @property
    def lost(self) -> str:
        """Which part of its data this node has lost; empty when none, or when the member was replaced since."""
        return str(self._identity.get("lost", ""))

    def set_log_began(self) -> None:
        """Record on disk that the log was written to."""
        if not self.log_began:
            self._rewrite({"log_began": True})

    def set_lost(self, what: str) -> None:
        """Record that votes or acknowledged entries were lost, and choose a new instance ID."""
        self._rewrite({"lost": what, "instance": secrets.token_hex(16)})

    def clear_lost(self) -> None:
        """Record that the member was replaced: the configuration contains the new instance ID."""
        if self.lost:
            self._rewrite({"lost": ""})

    @property
    def awaited(self) -> tuple[int, int]:
        """Index and term of an entry, or zeros. A state that ends before it is deleted, or about to be deleted, to make
        room for a snapshot (`runtime.repair.making_room`)."""
        index, term = self._identity.get("awaited", (0, 0))
        return index, term

    def set_awaited(self, index: int, term: int) -> None:
        if (index, term) != self.awaited:
            self._rewrite({"awaited": [index, term]})

    @property
    def repairs(self) -> list[tuple[int, str]]:
        """When (Unix milliseconds) and why a damaged state was replaced, for the last ten times."""
        return [(unix_ms, reason) for unix_ms, reason in self._identity.get("repairs", ())]

    def add_repair(self, unix_ms: int, reason: str) -> None:
        self._rewrite({"repairs": [*self.repairs[-9:], (unix_ms, reason)]})

    def _rewrite(self, changes: dict[str, Any]) -> None:
        identity = self._identity | changes
        with disk_faults(f"to write to {self.path}"):
            write_identity(self.path, identity)
        self._identity = identity

    # -- structure ----------------------------------------------------------------------------------------------------

    @property
    def log_dir(self) -> Path:
        return self.path / "log"

    @property
    def state_dir(self) -> Path:
        return self.path / "state"

    @property
    def incoming_dir(self) -> Path:
        return self._copies / "incoming"

    def size_bytes(self) -> int:
        """Return the disk usage of the directory in bytes."""
        return size_of_tree(self.path)

    def space(self) -> tuple[int, int]:
        """Return the free space and the size of the file system of the directory itself, in bytes."""
        return space(self.path)

    def file_system_of(self, place: Path) -> Path:
        """Return the first of the data directory, state/ and log/ that is on the same file system as this place."""
        return self._file_systems.get(place, self.path)

    def space_of(self, place: Path) -> tuple[int, int]:
        """Like `space`, for the file system of `log_dir` or `state_dir`."""
        return self.space() if self.file_system_of(place) == self.path else space(place)

    def close(self) -> None:
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def _make_private(self) -> None:
        """Earlier releases and copies leave files that everybody can read. Unknown files are not this node's."""
        stop_others_writing(self.path)
        for pattern in ("LOCK", IDENTITY, SECRET_FILE, "log", "state", "incoming", "snapshots", "aside-*", "*.draft"):
            for path in self.path.glob(pattern):
                make_private(path)

    def _prepare(self) -> None:
        self._make_private()
        repair_install(self.state_dir)
        devices = {self.path.stat().st_dev: self.path}
        for place in (self.state_dir, self.log_dir):
            if place.is_symlink() and not place.exists():
                raise DataDirectoryError(f"{place} is a link to {place.readlink()}, which does not exist")
            make_directory(place)
            if not os.access(place, os.W_OK | os.X_OK):
                raise DataDirectoryError(f"{place} cannot be used: the user of this node may not write to it")
            self._file_systems[place] = devices.setdefault(place.stat().st_dev, place)
        if not same_mount(self.path, self.state_dir):
            self._copies = self.state_dir
        make_directory(self.incoming_dir)
        for leftover in self._leftovers():
            logger.info("removing %s, left over from an earlier run", leftover)
            remove_tree(leftover)

    def _leftovers(self) -> Iterator[Path]:
        kept = ("lost+found", "partial-")  # the transport resumes a partial snapshot, or deletes it
        yield from sorted(it for it in self.incoming_dir.iterdir() if not it.name.startswith(kept))
        # Earlier releases kept the snapshots that they sent on disk.
        yield from sorted(self._copies.glob("snapshots/*snapshot-*"))
        for place in (self.path, self.state_dir, self.log_dir):
            yield from sorted(it for it in place.glob("*.draft") if it.name != SPARE_FILE)


def require_unlocked(path: Path) -> None:
    """Raise DataDirectoryError if fscrypt has encrypted the directory, and the kernel lacks the key.

    Every file of such a directory seems to be missing. Only an attempt to create a file reveals the cause.
    """
    try:
        os.close(os.open(path, os.O_TMPFILE | os.O_WRONLY, 0o600))
    except OSError as error:
        _raise_if_key_is_missing(path, error)


def _raise_if_key_is_missing(path: Path, error: OSError) -> None:
    if error.errno == errno.ENOKEY:
        raise DataDirectoryError(
            f"locked: data directory {path} is encrypted, and its key is not loaded; unlock it with the playbook "
            "elastickv.cluster.start, or with `fscrypt unlock`",
            code=Code.LOCKED,
        ) from None


def has_data(place: Path) -> bool:
    """Report whether log/ or state/ contains more than a new file system does, and than what was put aside."""
    return place.is_dir() and any(
        it.name != "lost+found" and it.suffix != ".draft" and not it.name.startswith("aside-") for it in place.iterdir()
    )


def read_secret_file(path: Path) -> str:
    """Return the cluster secret that the operator has put into the directory; empty when there is none."""
    file = path / SECRET_FILE
    try:
        secret = file.read_text(encoding="utf-8-sig", errors="replace").strip()
    except FileNotFoundError:
        return ""
    except OSError as error:
        raise DataDirectoryError(f"{file} cannot be read: {error.strerror}") from error
    if not re.fullmatch("[!-~]{32,256}", secret):
        raise DataDirectoryError(
            f"{file} must contain one word of 32 to 256 ASCII characters, such as the output of `openssl rand -hex 32`"
        )
    return secret


def needs_migration(identity: object) -> bool:
    """Report whether the directory with this identity has format 0, entirely or in part."""
    if not isinstance(identity, dict):
        return False
    if MIGRATING in identity:
        return bool(identity.get("format") == 2)
    # Format 0 calls itself 1.
    return identity.keys() == {"format", "node_id", "instance", "cluster_id"} and identity["format"] == 1


def _locked(path: Path, flags: int) -> int:
    try:
        descriptor = os.open(path / "LOCK", flags | os.O_CLOEXEC, 0o600)
    except OSError as error:
        _raise_if_key_is_missing(path, error)
        raise
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        holder = os.pread(descriptor, 32, 0).decode(errors="replace").strip()
        os.close(descriptor)
        who = f" (process {holder})" if holder else ""
        raise DataDirectoryError(f"data directory {path} is in use by another process{who}") from None
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


def take_lock(path: Path) -> int:
    """Lock the directory until the returned descriptor is closed. Raises DataDirectoryError when it is in use."""
    descriptor = _locked(path, os.O_RDWR | os.O_CREAT)
    try:
        # The process ID is only for that message, so errors such as a full disk do not matter.
        os.ftruncate(descriptor, 0)
        os.pwrite(descriptor, f"{os.getpid()}\n".encode(), 0)
    except OSError:
        pass
    return descriptor


def _read_or_create_identity(path: Path, node_id: str, formats: FormatRange) -> dict[str, Any]:
    file = path / IDENTITY
    if not file.exists():
        for place in ("log", "state"):
            if has_data(path / place):
                raise DataDirectoryError(
                    f"data directory {path} contains data but {file.name} is missing: restore it, or replace the node"
                )
        identity = {
            "format": 1,  # every release can use the directory until its node has joined a cluster
            "node_id": node_id,
            "instance": secrets.token_hex(16),
            "cluster_id": "",
            "cluster_secret": "",
        }
        write_identity(path, identity)
        return identity
    try:
        identity = orjson.loads(file.read_bytes())
        version = int(identity["format"])
    except (ValueError, KeyError, TypeError) as error:
        raise DataDirectoryError(f"{file} is damaged: {error}", code=Code.DAMAGED) from error
    if version > formats.newest:
        raise DataDirectoryError(newer(f"data directory {path}", version, identity.get("release"), formats.newest))
    if identity.get("node_id", node_id) != node_id:
        raise DataDirectoryError(
            f"data directory {path} belongs to node {identity['node_id']!r}, but this node is {node_id!r}"
        )
    if needs_migration(identity):
        raise DataDirectoryError(
            f"data directory {path} has the format version 0: start its node once with this release, which migrates it"
        )
    for name in ("node_id", "instance", "cluster_id", "cluster_secret"):
        if not isinstance(identity.get(name), str):
            raise DataDirectoryError(f"{file} is damaged: {name} is missing", code=Code.DAMAGED)
    return dict(identity)


def write_identity(path: Path, identity: dict[str, Any]) -> None:
    write_file(path / IDENTITY, orjson.dumps(identity, option=orjson.OPT_INDENT_2) + b"\n", mode=0o600)
