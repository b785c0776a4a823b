"""The changes of a log entry, and their encoding (proto/elastickv/pb/log.proto).

An entry contains the effects of commands (puts and deletes) and not the commands, so that nodes of different versions
arrive at the same state. When a batch writes a key several times, the entry has only the last value.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import chain, islice
from typing import Final

from elastickv.kv.views.batch import Batch, Receipts
from elastickv.kv.views.layers import Layer, Puts
from elastickv.pb.log_pb2 import Effects as _Effects
from elastickv.process.buffers import Builder
from elastickv.thresholds import THRESHOLDS

_PUT_VALUE_TAG: Final = 0x2A
"""The Protobuf tag of `put_values`: field 5, length-delimited."""
_WITH_LENGTH: Final = 2


@dataclass(slots=True)
class Effects:
    """A decoded entry. The deletions of ranges are applied before the puts. A put of None deletes the key."""

    puts: Puts
    ranges: list[tuple[bytes, bytes]]
    timestamp: int
    receipts: dict[bytes, bytes] | None = None
    """The encoded replies to forwarded requests, by `Receipts.origin`."""


def encode(layer: Layer, timestamp: int = 0, receipts: Iterable[Receipts] = ()) -> bytes:
    """Encode a layer's writes as data of a log entry. Never empty, because an empty entry is the leader's no-op."""
    message = _Effects()
    puts = layer.puts
    if None in puts.values():
        message.deletes.extend([key for key, value in puts.items() if value is None])
        kept = {key: value for key, value in puts.items() if value is not None}
        message.put_keys.extend(kept.keys())
        message.put_values.extend(kept.values())
    else:
        message.put_keys.extend(puts.keys())
        message.put_values.extend(puts.values())  # type: ignore[arg-type]  # no value is None, as just checked
    for start, end in layer.ranges:
        message.range_starts.append(start)
        message.range_ends.append(end)
    message.timestamp = timestamp
    for receipt in receipts:
        message.receipt_origins.append(receipt.origin)
        message.receipts.append(receipt.encode())
    return message.SerializeToString() or _BARRIER


_BARRIER = _Effects(range_starts=[b"\0"], range_ends=[b"\0"]).SerializeToString()
"""An entry without effect that differs from the no-op: it deletes an empty range."""


class EffectsEncoder:
    """Encodes a batch that no longer changes, in steps.

    Protobuf messages that follow each other are one message, in which their repeated fields are joined. So each step
    encodes a part of the writes. Large values are copied only once, into the entry; the library would copy them three
    times.
    """

    def __init__(self, batch: Batch, step_bytes: int) -> None:
        self.batch = batch
        self._step_bytes = step_bytes
        rest = Layer()
        rest.ranges = batch.ranges
        self._end = encode(rest, batch.timestamp, () if batch.receipts is None else batch.receipts.values())
        self._steps = self._run()

    def step(self) -> bytes:
        """Return the data of the entry, or b"" while more steps are needed. A small batch needs only one."""
        data = next(self._steps)
        if data:
            self._steps = iter(())  # the generator refers to this object, which would keep the batch as garbage
        return data

    def _run(self) -> Iterator[bytes]:
        pieces: deque[bytes] = deque()
        writes = iter(self.batch.puts.items())
        size = len(self._end)
        while puts := dict(islice(writes, THRESHOLDS.step_writes)):
            encoded = self._pieces_of(puts)
            pieces += encoded
            size += sum(map(len, encoded))
            if len(puts) == THRESHOLDS.step_writes or size > self._step_bytes:
                yield b""
        pieces.append(self._end)
        builder = Builder(size)
        left = self._step_bytes
        while pieces:
            piece = memoryview(pieces.popleft())
            while len(piece) > left:
                builder.add(piece[:left])
                piece, left = piece[left:], self._step_bytes
                yield b""
            builder.add(piece)
            left -= len(piece)
        yield builder.finish()

    def _pieces_of(self, puts: Puts) -> list[bytes]:
        message = _Effects()
        message.deletes.extend([key for key, value in puts.items() if value is None])
        message.put_keys.extend([key for key, value in puts.items() if value is not None])
        values = [value for value in puts.values() if value is not None]
        if sum(map(len, values)) <= self._step_bytes:
            message.put_values.extend(values)
            return [message.SerializeToString()]
        pieces: list[bytes] = [message.SerializeToString()]
        for value in values:
            pieces.append(_value_header(len(value)))
            pieces.append(value)
        return pieces


def _value_header(size: int) -> bytes:
    header = [_PUT_VALUE_TAG]
    while size >= 0x80:
        header.append(size & 0x7F | 0x80)
        size >>= 7
    header.append(size)
    return bytes(header)


def _take_values(data: bytes, values: list[bytes]) -> bytes:
    """Append the put values of a large entry to `values`, and return the remaining fields. The Protobuf library would
    copy each value twice. But it is faster for many small fields, so only a limited number of fields is read here. The
    rest, and any invalid field, is left to the library."""
    others: list[bytes] = []
    copied = at = 0
    for _ in range(len(data) // THRESHOLDS.taken_field_bytes):
        start, end = _field_at(data, at)
        if not end:
            break
        if data[at] == _PUT_VALUE_TAG:
            others.append(data[copied:at])
            values.append(data[start:end])
            copied = end
        at = end
    return b"".join([*others, data[copied:]]) if values else data


def _field_at(data: bytes, at: int) -> tuple[int, int]:
    """Return where the content of a field begins and ends; (0, 0) unless it has a tag of one byte and a length."""
    size = 0
    if at < len(data) and data[at] & 0x87 == _WITH_LENGTH:
        for start in range(at + 1, min(at + 6, len(data))):
            size |= (data[start] & 0x7F) << 7 * (start - at - 1)
            if data[start] < 0x80:
                return (start + 1, start + 1 + size) if start + size < len(data) else (0, 0)
    return 0, 0


def decode(data: bytes) -> Effects:
    """Decode the data of a log entry. Raises ValueError when the data is invalid."""
    message = _Effects()
    first_values: list[bytes] = []
    if len(data) > THRESHOLDS.step_bytes:
        data = _take_values(data, first_values)
    try:
        message.ParseFromString(data)
    except Exception as error:  # the base class of protobuf's DecodeError depends on the implementation
        raise ValueError(f"not an effects record: {error}") from error
    values = chain(first_values, message.put_values) if first_values else message.put_values
    puts: Puts = dict(zip(message.put_keys, values, strict=True))
    for key in message.deletes:
        puts[key] = None
    ranges = [
        (start, end)
        for start, end in zip(message.range_starts, message.range_ends, strict=True)
        if not end or start < end
    ]
    origins = message.receipt_origins
    receipts = dict(zip(origins, message.receipts, strict=True)) if origins else None
    return Effects(puts, ranges, message.timestamp, receipts)
