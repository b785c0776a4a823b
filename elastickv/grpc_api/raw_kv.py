"""The RawKV service: keys and values with older versions (`versions`). Followers forward the calls to the leader.

A scan over many keys is executed in several steps, so that other requests do not wait for it. All steps read at the
same timestamp, so the result is a consistent snapshot.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Final, Protocol

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.kv.long_requests.jobs import NO_MEMORY
from elastickv.kv.ports import Store
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.views.view import View
from elastickv.pb import rawkv_pb2 as pb
from elastickv.thresholds import THRESHOLDS

MAX_SCAN: Final = 1025
MAX_BATCH_KEYS: Final = 1024
"""A batch is executed in one step, for which other requests wait."""
RESPONSE_OVERHEAD: Final = 64 << 10
"""Bytes of a response that are reserved for other things than pairs."""
PAIR_BYTES: Final = 24
"""An upper limit for the bytes of a pair besides its key and value."""
_COPIES: Final = 3
"""A scan or a batch holds each pair three times: in its list, in the response, and in the serialized response."""

_PUT = Method("/RawKV/RawPut", pb.RawPutResponse, write=True)
_GET = Method("/RawKV/RawGet", pb.RawGetResponse, write=False)
_DELETE = Method("/RawKV/RawDelete", pb.RawDeleteResponse, write=True)
_LATEST = Method("/RawKV/RawLatestCommitTS", pb.RawLatestCommitTSResponse, write=False)
_SCAN = Method("/RawKV/RawScanAt", pb.RawScanAtResponse, write=False)
_BATCH_GET = Method("/RawKV/RawBatchGet", pb.RawBatchGetResponse, write=False)
_BATCH_WRITE = Method("/RawKV/RawBatchWrite", pb.RawBatchWriteResponse, write=True)


class Mutation(Protocol):
    """The fields that the mutations of RawBatchWrite and of PreWrite have."""

    key: bytes
    value: bytes
    delete: bool


class _Scan:
    """The pairs that a scan has read so far. Implements `process.budget.Holder`."""

    def __init__(self) -> None:
        self.pairs: list[tuple[bytes, bytes]] = []
        self.size = PAIR_BYTES
        self.dropped = False

    def held_bytes(self) -> int:
        return 0 if self.dropped else self.size

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self.pairs.clear()
        self.dropped = True
        return "a scan of gRPC was aborted"


class RawKv:
    def __init__(
        self,
        store: Store,
        calls: LeaderCalls,
        *,
        group_id: int = 1,
        max_value_bytes: int = 16 << 20,
        max_message_bytes: int = 64 << 20,
        retention_seconds: float = 1800.0,
        keys_per_turn: int = 4096,
    ) -> None:
        self._store = store
        self._calls = calls
        self._group_id = group_id
        self._max_value_bytes = max_value_bytes
        self._max_response_bytes = max_message_bytes - RESPONSE_OVERHEAD
        self.retention_ms = round(retention_seconds * 1000)
        self._keys_per_turn = keys_per_turn
        self._scans: dict[_Scan, None] = {}
        store.budget.sources.append(lambda: self._scans)
        self._put = calls.add(_PUT, _put)
        self._get = calls.add(_GET, self._read)
        self._delete = calls.add(_DELETE, _delete)
        self._latest = calls.add(_LATEST, _latest)
        self._scan_at = calls.add_long_read(_SCAN, self._scan)
        self._batch_get = calls.add(_BATCH_GET, self._read_batch)
        self._batch_write = calls.add(_BATCH_WRITE, _write_batch)

    def methods(self) -> Methods:
        return {
            "RawPut": Rpc(self.put, Callers.WRITERS),
            "RawGet": Rpc(self.get, Callers.READERS),
            "RawDelete": Rpc(self.delete, Callers.WRITERS),
            "RawLatestCommitTS": Rpc(self.latest_commit_ts, Callers.READERS),
            "RawScanAt": Rpc(self.scan_at, Callers.READERS),
            "RawBatchGet": Rpc(self.batch_get, Callers.READERS),
            "RawBatchWrite": Rpc(self.batch_write, Callers.WRITERS),
        }

    def check_pair(self, key: bytes, value: bytes) -> None:
        raw.check_key(key)
        if len(value) > self._max_value_bytes:
            raise KvError(Fault.TOO_LARGE, f"the value has {len(value)} bytes; the limit is {self._max_value_bytes}")

    def check_mutations(self, mutations: Iterable[Mutation]) -> None:
        keys = set()
        for number, mutation in enumerate(mutations, 1):
            key, value = mutation.key, mutation.value
            try:
                self.check_pair(key, value)
            except KvError as error:
                raise KvError(error.fault, f"mutation {number}: {error.message}") from None
            if value and mutation.delete:
                raise KvError(Fault.BAD_REQUEST, f"mutation {number} has both a value and delete")
            if key in keys:
                raise KvError(Fault.BAD_REQUEST, f"mutation {number} has the key of an earlier one")
            keys.add(key)

    def _pair_bytes_allowed(self) -> int:
        """The limit for the keys and values of one response."""
        return min(self._max_response_bytes, self._store.budget.limit // _COPIES)

    def _check_group(self, asked: int) -> None:
        if asked not in (0, self._group_id):
            raise KvError(
                Fault.NOT_FOUND, f"group {asked} does not exist; there is group {self._group_id} (and 0 for any)"
            )

    def commit_index(self, reported: int) -> int:
        """Return a committed index that includes the write that was just answered. `reported` is the index
        in the write's response."""
        return max(reported, self._calls.index)

    async def put(self, request: pb.RawPutRequest, context: Context) -> pb.RawPutResponse:
        self.check_pair(request.key, request.value)
        response: pb.RawPutResponse = await self._put(request, context)
        response.commit_index = self.commit_index(response.commit_index)
        return response

    async def get(self, request: pb.RawGetRequest, context: Context) -> pb.RawGetResponse:
        raw.check_key(request.key)
        self._check_group(request.group_id)
        response: pb.RawGetResponse = await self._get(request, context)
        return response

    def _read(self, view: View, request: pb.RawGetRequest) -> pb.RawGetResponse:
        value = raw.get(view, key=request.key, ts=request.ts, retention_ms=self.retention_ms)
        return pb.RawGetResponse(value=value or b"", exists=value is not None, read_at_index=self._store.applied.index)

    async def delete(self, request: pb.RawDeleteRequest, context: Context) -> pb.RawDeleteResponse:
        raw.check_key(request.key)
        response: pb.RawDeleteResponse = await self._delete(request, context)
        response.commit_index = self.commit_index(response.commit_index)
        return response

    async def batch_get(self, request: pb.RawBatchGetRequest, context: Context) -> pb.RawBatchGetResponse:
        _check_batch_size(len(request.keys))
        for number, key in enumerate(request.keys, 1):
            try:
                raw.check_key(key)
            except KvError as error:
                raise KvError(error.fault, f"key {number}: {error.message}") from None
        response: pb.RawBatchGetResponse = await self._batch_get(request, context)
        return response

    def _read_batch(self, view: View, request: pb.RawBatchGetRequest) -> pb.RawBatchGetResponse:
        keys, max_bytes = list(request.keys), self._pair_bytes_allowed()
        response = pb.RawBatchGetResponse(read_at_index=self._store.applied.index)
        add = response.values.add
        for value in raw.get_all(view, keys, request.ts, max_bytes=max_bytes, retention_ms=self.retention_ms):
            add(value=value, exists=value is not None)
        return response

    async def batch_write(self, request: pb.RawBatchWriteRequest, context: Context) -> pb.RawBatchWriteResponse:
        _check_batch_size(len(request.mutations))
        self.check_mutations(request.mutations)
        response: pb.RawBatchWriteResponse = await self._batch_write(request, context)
        response.commit_index = self._calls.index
        return response

    async def latest_commit_ts(self, request: pb.RawLatestCommitTSRequest, context: Context) -> Any:
        if request.key:
            raw.check_key(request.key)
        return await self._latest(request, context)

    async def scan_at(self, request: pb.RawScanAtRequest, context: Context) -> Any:
        self._check_group(request.group_id)
        check_limit(request.limit)
        return await self._scan_at(request, context)

    async def _scan(self, request: pb.RawScanAtRequest, timeout: float) -> pb.RawScanAtResponse:
        scan = _Scan()
        self._scans[scan] = None
        try:
            return await self._read_pairs(scan, request, timeout)
        finally:
            del self._scans[scan]

    def _read_page(self, scan: _Scan, read: Callable[[View], raw.Page], view: View) -> raw.Page:
        page = read(view)
        scan.pairs += page.pairs
        page.pairs.clear()  # so that `shed` frees the pairs
        scan.size += _COPIES * page.size
        self._store.budget.note(_COPIES * page.size)
        return page

    async def _read_pairs(self, scan: _Scan, request: pb.RawScanAtRequest, timeout: float) -> pb.RawScanAtResponse:
        pairs = scan.pairs
        start, end, ts = request.start_key, request.end_key, request.ts
        remaining_bytes = self._pair_bytes_allowed()
        retention_ms, changes = self.retention_ms, raw.NO_CHANGES
        while True:
            body = partial(
                raw.scan,
                start=start,
                end=end,
                limit=request.limit - len(pairs),
                ts=ts,
                reverse=request.reverse,
                keys_only=request.keys_only,
                max_visited=self._keys_per_turn,
                max_bytes=remaining_bytes,
                pair_bytes=PAIR_BYTES,
                retention_ms=retention_ms,
                max_ns=THRESHOLDS.slice_ns,
                changes=changes,
            )
            page = await self._calls.execute_here(partial(self._read_page, scan, body), timeout, write=False)
            if scan.dropped:
                raise KvError(Fault.OVERLOAD, NO_MEMORY)
            remaining_bytes -= page.size
            if page.resume is None:
                return pb.RawScanAtResponse(kv=[pb.RawKVPair(key=key, value=value) for key, value in pairs])
            await asyncio.sleep(0)
            # The last write may be older than the retention window, so only a purge ends a scan that has begun.
            ts, retention_ms, changes = page.ts, self._store.view.steady_ms, page.changes
            if request.reverse:
                end = page.resume
            else:
                start = page.resume


def _put(view: View, request: pb.RawPutRequest) -> pb.RawPutResponse:
    transactions.admit_write(view, request.key)
    raw.put(view, key=request.key, value=request.value)
    return pb.RawPutResponse(success=True)


def _delete(view: View, request: pb.RawDeleteRequest) -> pb.RawDeleteResponse:
    transactions.admit_write(view, request.key)
    raw.delete(view, key=request.key)
    return pb.RawDeleteResponse(success=True)  # this API also reports success when the key does not exist


def _write_batch(view: View, request: pb.RawBatchWriteRequest) -> pb.RawBatchWriteResponse:
    transactions.write_batch(view, new_values(request.mutations))
    return pb.RawBatchWriteResponse(success=True)


def new_values(mutations: Iterable[Mutation]) -> transactions.Mutations:
    return {mutation.key: None if mutation.delete else mutation.value for mutation in mutations}


def _check_batch_size(keys: int) -> None:
    if keys > MAX_BATCH_KEYS:
        raise KvError(Fault.TOO_LARGE, f"the batch has {keys} keys; the limit is {MAX_BATCH_KEYS}")


def _latest(view: View, request: pb.RawLatestCommitTSRequest) -> pb.RawLatestCommitTSResponse:
    ts = raw.latest_ts(view, key=request.key)
    return pb.RawLatestCommitTSResponse(ts=ts, exists=ts > 0)


def check_limit(limit: int) -> None:
    if limit == 0:
        raise KvError(Fault.BAD_REQUEST, f"limit is missing; ask for 1 to {MAX_SCAN} pairs")
    if not 0 < limit <= MAX_SCAN:
        raise KvError(Fault.BAD_REQUEST, f"limit {limit} is not between 1 and {MAX_SCAN}")
