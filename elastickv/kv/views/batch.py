"""The writes of one log entry, or of a request that can be undone."""

from __future__ import annotations

from itertools import islice
from typing import Final, Protocol

from elastickv.kv.views.layers import Layer

MAX_RECORD_FRAME: Final = 9
"""A log entry has at most this many bytes for a write, besides its key and its value (`kv.replication.effects`)."""


def _field_bytes(data: bytes) -> int:
    """The size of a field of Protobuf: a tag, the length in groups of seven bits, and the data."""
    size = len(data)
    return size + 2 if size < 128 else size + 1 + (size.bit_length() + 6) // 7


class Unwritten(Protocol):
    """A record that is still an object, which its owner may change (`View.put_unwritten`)."""

    def written(self) -> bytes:
        """Encode the record. May also put other records that belong to it. To change the object after this call, its
        owner must put it again."""
        ...


class BatchWaiter(Protocol):
    def release(self, ticket: Batch) -> None: ...

    def fail(self, ticket: Batch, fault: Exception) -> None: ...


class Receipts(Protocol):
    """The replies to the requests of one follower that a batch contains (see `elastickv.relay`)."""

    origin: bytes

    def encode(self) -> bytes: ...


class Batch(Layer):
    """The writes of one log entry, from the first request until the entry is applied. Replies can wait for it."""

    __slots__ = (
        "_key_bytes",
        "_measured_keys",
        "further_clients",
        "index",
        "must_log",
        "pins",
        "receipt_bytes",
        "receipts",
        "sequence",
        "spoiled",
        "timestamp",
        "unwritten",
        "waiters",
    )

    def __init__(self, sequence: int = 0) -> None:
        super().__init__()
        self._key_bytes = self._measured_keys = 0
        """The size of the first keys of `puts`, and their number."""
        self.sequence = sequence
        """Later batches of the same leader have greater numbers."""
        self.index = 0
        """The log index, once the batch is proposed."""
        self.timestamp = 0
        """The newest hybrid timestamp that a request of this batch received; 0 when there is none."""
        self.must_log = False
        """The batch is proposed even if it is empty, because reads wait for its commit as proof of leadership."""
        self.waiters: list[BatchWaiter] = []
        self.further_clients = 0
        """The number of waiting clients beyond `len(waiters)`. All clients of a follower share one waiter."""
        self.receipt_bytes = 0
        self.receipts: dict[object, Receipts] | None = None
        self.unwritten: dict[bytes, Unwritten] = {}
        """Records that are newer than those in `puts`. Only the forming batch has such records."""
        self.spoiled = False
        """The batch may contain a part of a request, so it is dropped instead of proposed (`View.spoil`)."""
        self.pins = False
        """Whether the request that owns this temporary layer has called `View.pin`."""

    def __bool__(self) -> bool:
        return bool(self.puts or self.unwritten or self.ranges or self.timestamp or self.must_log)

    def entry_bytes(self) -> int:
        """The size of the writes in a log entry. Takes time in proportion to their number."""
        size = self._range_bytes()
        for key, value in self.puts.items():
            size += _field_bytes(key) if value is None else _field_bytes(key) + _field_bytes(value)
        return size

    def most_entry_bytes(self) -> int:
        """An upper bound for `entry_bytes`, which looks only at the keys that are new since the last call."""
        new_keys = len(self.puts) - self._measured_keys
        if new_keys:
            self._key_bytes += sum(map(len, islice(reversed(self.puts), new_keys)))
            self._measured_keys += new_keys
        return self.size_bytes + self._key_bytes + MAX_RECORD_FRAME * len(self.puts) + self._range_bytes()

    def _range_bytes(self) -> int:
        return sum([_field_bytes(start) + _field_bytes(end) for start, end in self.ranges])

    def clear(self) -> None:
        super().clear()
        self._key_bytes = self._measured_keys = 0

    def wait(self, waiter: BatchWaiter) -> None:
        """Call `waiter` when the batch is committed or has failed. Two calls in a row with the same waiter count
        once."""
        waiters = self.waiters
        if not waiters or waiters[-1] is not waiter:
            waiters.append(waiter)
