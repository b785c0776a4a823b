"""Journals that use the batches and scans of RawKV.

A batch cannot read, so a list is a range of keys, in the order of their commit timestamps. The batch that appends a
token also deletes the token's *ticket*, which an earlier call has stored.
"""

from __future__ import annotations

from elastickv.errors import Fault, KvError
from elastickv.pb import distribution_pb2
from elastickv.pb import rawkv_pb2 as pb
from tests.kit.sim.forwarding.connections import Trouble
from tests.kit.sim.server.journals import NAMES, GrpcJournals
from tests.kit.sim.violation import expect

RANGE = {"start_key": b"batch/", "end_key": b"batch0", "limit": 1000}


def key_of(name, token):
    return f"batch/{token}/{name}".encode()


class RawBatches(GrpcJournals):
    def __init__(self, cluster):
        super().__init__(cluster)
        self._with_ticket = []
        self._commit_timestamps = {}
        self._snapshots = {}
        """The keys that existed at each timestamp."""

    async def _append(self, node, names, token):
        ticket = key_of("ticket", token)
        try:
            await self._call(node, "RawKV/RawPut", pb.RawPutRequest(key=ticket))
            self._with_ticket.append(token)
            await self._check_snapshot(node, await self._timestamp(node))
        except KvError:
            return Trouble.REFUSED
        mutations = [{"key": key_of(name, token)} for name in names]
        mutations.insert(1, {"key": ticket, "delete": True})
        try:
            await self._call(node, "RawKV/RawBatchWrite", pb.RawBatchWriteRequest(mutations=mutations))
        except KvError as error:
            return Trouble.UNKNOWN if error.fault in (Fault.OUTCOME_UNKNOWN, Fault.INTERNAL) else Trouble.REFUSED
        return None

    async def _timestamp(self, node):
        return (await self._call(node, "Distribution/GetTimestamp", distribution_pb2.GetTimestampRequest())).timestamp

    async def _scan(self, node, ts):
        request = pb.RawScanAtRequest(**RANGE, ts=ts, reverse=self._cluster.rng.random() < 0.3)
        return {pair.key for pair in (await self._call(node, "RawKV/RawScanAt", request)).kv}

    async def _get(self, node, ts):
        keys = [key_of(name, token) for token in self.writes for name in (*NAMES, "ticket")]
        response = await self._call(node, "RawKV/RawBatchGet", pb.RawBatchGetRequest(keys=keys, ts=ts))
        return {key for key, value in zip(keys, response.values, strict=True) if value.exists}

    async def _check_snapshot(self, node, ts):
        keys = await self._cluster.rng.choice([self._scan, self._get])(node, ts)
        expect(self._snapshots.setdefault(ts, keys) == keys, f"at {ts}, {self._snapshots[ts]} and then {keys} existed")

    async def _read(self, node):
        rng, with_ticket = self._cluster.rng, list(self._with_ticket)
        try:
            if self._snapshots:
                await self._check_snapshot(node, rng.choice(list(self._snapshots)))
            known = len(self.writes)
            keys = await rng.choice([self._scan, self._get])(node, 0)
            if len(self.writes) > known:  # RawBatchGet has not asked for the keys of the newest tokens
                keys = await self._scan(node, 0)
            for key in sorted(keys):
                await self._note_commit(node, key)
        except KvError:
            return None
        for token in with_ticket:
            is_appended = any(key_of(name, token) in keys for name in NAMES)
            expect(is_appended != (key_of("ticket", token) in keys), f"a part of the batch {token} is in {keys}")
        return {name: self._tokens(name, keys) for name in NAMES}

    async def _note_commit(self, node, key):
        _, token, name = key.decode().split("/")
        if name != "ticket":
            ts = (await self._call(node, "RawKV/RawLatestCommitTS", pb.RawLatestCommitTSRequest(key=key))).ts
            expect(self._commit_timestamps.setdefault(token, ts) == ts, f"the batch {token} has two timestamps")

    def _tokens(self, name, keys):
        return sorted((token for token in self.writes if key_of(name, token) in keys), key=self._commit_timestamps.get)
