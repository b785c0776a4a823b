"""The interface of the storage engine: an ordered map of keys and values on disk, which contains the applied state.

`lmdb_engine` implements it. Keys have 1 to 511 bytes (a limit of LMDB; `kv.keyspace` shortens longer keys), values up
to 4 GiB. Keys are ordered by their bytes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Protocol

from elastickv.raft.types import ConfState


@dataclass(frozen=True, slots=True)
class Applied:
    """The last log entry in the state on disk. It is written in the same transaction as the data."""

    index: int = 0
    term: int = 0
    conf_state: ConfState = ConfState()
    conf_index: int = 0
    """Log index of the last membership change in `conf_state`."""
    writer: str = ""
    """Instance ID of the node that wrote this record. After installing a snapshot, this is the ID of another node until
    the first flush. The instance ID of this node proves that its log contained the entry `index`."""


@dataclass(frozen=True, slots=True)
class ErasingStep:
    """Limits how many records of deleted ranges one commit removes from the file."""

    records: int
    is_over: Callable[[], bool] = lambda: False
    """Whether the time of the step has passed. Called on the writer's thread."""


@dataclass(slots=True)
class WriteBatch:
    """Changes that are written atomically: first the ranges are deleted, then the puts are written."""

    applied: Applied
    puts: dict[bytes, bytes | None] = field(default_factory=dict)
    """None deletes the key."""
    ranges: list[tuple[bytes, bytes]] = field(default_factory=list)
    """Ranges [start, end) to delete. An empty end is the end of the keyspace."""
    format_version: int = 1
    """The format version of the cluster, which is used if it is newer than the version in `applied`."""
    adds_checksums: bool = False
    """Whether some of the records from before format version 3 get their checksums."""
    erasing: ErasingStep | None = None
    """How much of `ranges`, and of the ranges that earlier commits have left, is removed from the file. None: all of
    `ranges`, and nothing else."""


class ReadView(Protocol):
    """Reads a consistent state, which does not change before `Engine.refresh`."""

    def get(self, key: bytes) -> bytes | None: ...

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        """Yield the pairs with start <= key < end in order, or in descending order. An empty end is no limit.

        Pairs are read as they are needed. After `Engine.refresh`, the iterator continues on the old or on the new
        state.
        """
        ...


class FixedState(Protocol):
    """A state that does not change until `close`. Reads raise KvError(OVERLOAD) when it is no longer available."""

    in_use: AbstractContextManager[object]
    """Must be held, for a short time, while another thread than the event loop's uses the state."""

    def get(self, key: bytes) -> bytes | None: ...

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]: ...

    def close(self) -> None: ...


class Engine(ReadView, Protocol):
    """The storage engine.

    `get` and `scan` read the state as of the last `refresh`, on the event loop's thread. `write` waits for the disk, so
    it is called on a worker thread, and only once at a time.
    """

    def refresh(self) -> None:
        """Make reads return the latest writes. This is fast; call it on the event loop's thread."""
        ...

    def fixed_state(self) -> FixedState:
        """Fix the latest state, on the event loop's thread. Close it soon."""
        ...

    def applied(self) -> Applied:
        """Return the last log entry in the state on disk."""
        ...

    def write(self, batch: WriteBatch) -> list[tuple[bytes, bytes]]:
        """Write a batch atomically and durably, or raise KvError(DISK_FULL) and change nothing.

        What `batch.erasing` leaves of the ranges is noted as deleted (`deleted_ranges`). A state before format version
        7 cannot note it, so it is returned instead, and the caller writes it again. Therefore a batch with both
        `erasing` and `ranges` must have no puts, and must keep the applied index.
        """
        ...

    def size_bytes(self) -> int:
        """Return the disk usage in bytes."""
        ...

    def used_bytes(self) -> int:
        """Return the size of the stored data: `size_bytes` without the free space in the files.

        This is fast; call it on the event loop's thread.
        """
        ...

    def close(self) -> None: ...


MAX_KEY_BYTES = 511


def check_keys(keys: Iterable[bytes]) -> None:
    """Raise ValueError for a key that cannot be written. Reading such a key is allowed and finds nothing."""
    lengths = set(map(len, keys))
    if lengths and not 1 <= min(lengths) <= max(lengths) <= MAX_KEY_BYTES:
        wrong = next(length for length in lengths if not 1 <= length <= MAX_KEY_BYTES)
        raise ValueError(f"a key must have 1 to {MAX_KEY_BYTES} bytes, not {wrong}")
