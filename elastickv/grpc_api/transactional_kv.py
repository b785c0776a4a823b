"""The TransactionalKV service (`kv.raw_kv.transactions`). Followers forward the calls to the leader.

Put, Get, Delete and Scan are executed and forwarded as the calls of RawKV.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

from elastickv.errors import Fault, KvError
from elastickv.formats import Since
from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.grpc_api.raw_kv import RawKv, check_limit, new_values
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.raw_kv.transactions import MAX_TTL_MS, Failure
from elastickv.kv.views.view import View
from elastickv.pb import rawkv_pb2
from elastickv.pb import transactionalkv_pb2 as pb

DEFAULT_TTL_MS: Final = 30_000

_PREWRITE = Method("/TransactionalKV/PreWrite", pb.PreCommitResponse, write=True)
_COMMIT = Method("/TransactionalKV/Commit", pb.CommitResponse, write=True)
_ROLLBACK = Method("/TransactionalKV/Rollback", pb.RollbackResponse, write=True)
_NOTE_REFUSAL = Method(
    "/TransactionalKV/NoteRefusal",
    pb.CommitResponse,
    write=True,
    format_version=Since.REFUSED_PREWRITES,
    request=pb.CommitRequest,  # its keys are the fingerprints of the refused mutations
)
_NO_LEADER: Final = frozenset({Fault.NOT_LEADER, Fault.NO_QUORUM, Fault.OUTCOME_UNKNOWN, Fault.SHUTTING_DOWN})
"""After these faults, a refusal cannot be recorded either."""


class TransactionalKv:
    def __init__(self, raw_kv: RawKv, calls: LeaderCalls) -> None:
        self._raw = raw_kv
        self._prewrite = calls.add(_PREWRITE, self._execute_prewrite)
        self._commit = calls.add(_COMMIT, self._execute_commit)
        self._rollback = calls.add(_ROLLBACK, self._execute_rollback)
        self._note_refusal = calls.add(_NOTE_REFUSAL, self._execute_note_refusal)

    def methods(self) -> Methods:
        return {
            "Put": Rpc(self.put, Callers.WRITERS),
            "Get": Rpc(self.get, Callers.READERS),
            "Delete": Rpc(self.delete, Callers.WRITERS),
            "Scan": Rpc(self.scan, Callers.READERS),
            "PreWrite": Rpc(self.prewrite, Callers.WRITERS),
            "Commit": Rpc(self.commit, Callers.WRITERS),
            "Rollback": Rpc(self._rollback, Callers.WRITERS),
        }

    async def put(self, request: pb.PutRequest, context: Context) -> pb.PutResponse:
        done = await self._raw.put(rawkv_pb2.RawPutRequest(key=request.key, value=request.value), context)
        return pb.PutResponse(commit_index=done.commit_index, success=done.success)

    async def get(self, request: pb.GetRequest, context: Context) -> pb.GetResponse:
        found = await self._raw.get(rawkv_pb2.RawGetRequest(key=request.key, ts=request.ts), context)
        return pb.GetResponse(read_at_index=found.read_at_index, value=found.value, exists=found.exists)

    async def delete(self, request: pb.DeleteRequest, context: Context) -> pb.DeleteResponse:
        done = await self._raw.delete(rawkv_pb2.RawDeleteRequest(key=request.key), context)
        return pb.DeleteResponse(commit_index=done.commit_index, success=done.success)

    async def scan(self, request: pb.ScanRequest, context: Context) -> pb.ScanResponse:
        check_limit(request.limit)  # RawKV's field is signed
        wanted = rawkv_pb2.RawScanAtRequest(
            start_key=request.start_key, end_key=request.end_key, limit=request.limit, ts=request.ts
        )
        found = await self._raw.scan_at(wanted, context)
        return pb.ScanResponse(kv=[pb.Kv(key=pair.key, value=pair.value) for pair in found.kv])

    async def prewrite(self, request: pb.PreWriteRequest, context: Context) -> Any:
        try:
            self._check_prewrite(request)
            return await self._prewrite(request, context)
        except KvError as error:
            if request.mutations and error.fault not in _NO_LEADER:
                refused = transactions.fingerprints(new_values(request.mutations).items())
                with suppress(KvError):  # the client needs the first cause
                    await self._note_refusal(pb.CommitRequest(start_ts=request.start_ts, keys=refused), context)
            raise

    def _execute_note_refusal(self, view: View, request: pb.CommitRequest) -> pb.CommitResponse:
        transactions.note_refusal(view, request.start_ts, request.keys, self._raw.retention_ms)
        return pb.CommitResponse()

    def _check_prewrite(self, request: pb.PreWriteRequest) -> None:
        if request.lock_ttl > MAX_TTL_MS:
            raise KvError(Fault.BAD_REQUEST, f"lock_ttl is {request.lock_ttl} ms; the limit is {MAX_TTL_MS}")
        if not request.mutations:
            raise KvError(Fault.BAD_REQUEST, "there are no mutations; a transaction that only reads needs no PreWrite")
        transactions.check_count(len(request.mutations))
        self._raw.check_mutations(request.mutations)

    def _execute_prewrite(self, view: View, request: pb.PreWriteRequest) -> pb.PreCommitResponse:
        mutations = new_values(request.mutations)
        ttl_ms = request.lock_ttl or DEFAULT_TTL_MS
        failures = transactions.prewrite(view, request.start_ts, mutations, ttl_ms, self._raw.retention_ms)
        return pb.PreCommitResponse(errors=map(_key_error, failures))

    async def commit(self, request: pb.CommitRequest, context: Context) -> pb.CommitResponse:
        transactions.check_count(len(request.keys))
        for key in request.keys:
            raw.check_key(key)
        response: pb.CommitResponse = await self._commit(request, context)
        if response.success:
            response.commit_index = self._raw.commit_index(response.commit_index)
        return response

    def _execute_commit(self, view: View, request: pb.CommitRequest) -> pb.CommitResponse:
        outcome = transactions.commit(view, request.start_ts, list(request.keys), self._raw.retention_ms)
        if isinstance(outcome, Failure):
            return pb.CommitResponse(errors=[_key_error(outcome)])
        return pb.CommitResponse(success=True, commit_ts=outcome)

    def _execute_rollback(self, view: View, request: pb.RollbackRequest) -> pb.RollbackResponse:
        return pb.RollbackResponse(success=transactions.rollback(view, request.start_ts, self._raw.retention_ms))


def _key_error(failure: Failure) -> pb.KeyError:
    return pb.KeyError(
        message=failure.message, retryable=failure.retryable, reason=failure.reason.name, key=failure.key
    )
