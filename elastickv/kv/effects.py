"""The changes of a log entry, and their encoding (proto/elastickv/pb/log.proto).

An entry contains the effects of commands (puts and deletes) and not the commands, so that nodes of different versions
arrive at the same state. When a batch writes a key several times, the entry has only the last value.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from elastickv.kv.batch import Receipts
from elastickv.kv.layers import Layer, Puts
from elastickv.pb.log_pb2 import Effects as _Effects


@dataclass(slots=True)
class Effects:
    """A decoded entry. The deletions of ranges are applied before the puts. A put of None deletes the key."""

    puts: Puts
    ranges: list[tuple[bytes, bytes]]
    timestamp: int
    receipts: dict[bytes, bytes] | None = None
    """By origin."""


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
    for one in receipts:
        message.receipt_origins.append(one.origin)
        message.receipts.append(one.encode())
    return message.SerializeToString() or _BARRIER


_BARRIER = _Effects(range_starts=[b"\0"], range_ends=[b"\0"]).SerializeToString()
"""An entry without effect that differs from the no-op: it deletes an empty range."""


def decode(data: bytes) -> Effects:
    """Decode the data of a log entry. Raises ValueError when the data is invalid."""
    message = _Effects()
    try:
        message.ParseFromString(data)
    except Exception as error:  # the base class of protobuf's DecodeError depends on the implementation
        raise ValueError(f"not an effects record: {error}") from error
    puts: Puts = dict(zip(message.put_keys, message.put_values, strict=True))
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
