"""Calls of RawKV and of etcd. They are encoded before a measurement, so that the client takes little of the CPU."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from elastickv.pb import rawkv_pb2 as pb
from tests.bench.comparing.loads import VALUE_BYTES

VALUE = b"x" * VALUE_BYTES


class Call(NamedTuple):
    method: bytes
    message: bytes
    values: int = 0
    """How often the response must contain VALUE."""


def short_string(text: bytes) -> bytes:
    """Encode a string of up to 126 bytes, which HPACK and Protocol Buffers do alike."""
    assert len(text) < 127
    return bytes([len(text)]) + text


def _field(number: int, content: bytes) -> bytes:
    return bytes([number << 3 | 2]) + short_string(content)


def _pair(key: bytes) -> bytes:
    """In RawKV and in etcd, the key is field 1 and the value field 2."""
    return _field(1, key) + _field(2, VALUE)


def raw_get(key: bytes) -> Call:
    return Call(b"/RawKV/RawGet", _field(1, key), 1)


def raw_put(key: bytes) -> Call:
    return Call(b"/RawKV/RawPut", _pair(key))


def raw_batch_get(keys: Sequence[bytes]) -> Call:
    return Call(b"/RawKV/RawBatchGet", pb.RawBatchGetRequest(keys=keys).SerializeToString(), len(keys))


def raw_batch_put(keys: Sequence[bytes]) -> Call:
    return _raw_batch_write(pb.RawMutation(key=key, value=VALUE) for key in keys)


def raw_batch_delete(keys: Sequence[bytes]) -> Call:
    return _raw_batch_write(pb.RawMutation(key=key, delete=True) for key in keys)


def _raw_batch_write(mutations: Iterable[pb.RawMutation]) -> Call:
    return Call(b"/RawKV/RawBatchWrite", pb.RawBatchWriteRequest(mutations=mutations).SerializeToString())


def raw_scan_first(start: bytes, end: bytes) -> Call:
    return Call(b"/RawKV/RawScanAt", pb.RawScanAtRequest(start_key=start, end_key=end, limit=1).SerializeToString(), 1)


def etcd_get(key: bytes) -> Call:
    """Range is linearizable by default, also in a Txn."""
    return Call(b"/etcdserverpb.KV/Range", _field(1, key), 1)


def etcd_put(key: bytes) -> Call:
    return Call(b"/etcdserverpb.KV/Put", _pair(key))


def etcd_batch_get(keys: Sequence[bytes]) -> Call:
    return _etcd_txn((_field(1, _field(1, key)) for key in keys), len(keys))


def etcd_batch_put(keys: Sequence[bytes]) -> Call:
    """etcd refuses a Txn that puts a key twice."""
    return _etcd_txn((_field(2, _pair(key)) for key in keys), 0)


def _etcd_txn(operations: Iterable[bytes], values: int) -> Call:
    """Without comparisons, etcd executes the operations in field 2. Field 1 of an operation is a Range, and 2 a Put."""
    return Call(b"/etcdserverpb.KV/Txn", b"".join(_field(2, operation) for operation in operations), values)
