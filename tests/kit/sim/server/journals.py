"""Transactions of DynamoDB and gRPC. Each appends a token of its own to two of three lists, or reads all of them.

So every read shows which writes it has seen, and in which order.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from contextlib import suppress
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Any

from elastickv.errors import Fault, KvError
from elastickv.pb import distribution_pb2
from elastickv.pb import transactionalkv_pb2 as pb
from tests.kit.sim.forwarding.connections import DynamoConnection, Trouble
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.grpc_calls import finished_call
from tests.kit.sim.violation import InjectedMemoryError, Violation, expect

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

NAMES = ("x", "y", "z")
TABLE = "journals"
Lists = dict[str, list[str]]


@dataclass
class Write:
    names: list[str]
    sent: int
    ended: float = inf
    """When it was acknowledged."""
    refused: bool = False


@dataclass
class Read:
    lists: Lists
    sent: int
    ended: int


def check_journals(writes: dict[str, Write], reads: list[Read]) -> None:
    """Raise Violation unless one order explains all reads and respects real time. The last read has the final data."""
    final = reads[-1].lists
    present = {token: writes[token] for tokens in final.values() for token in tokens}
    for token, write in writes.items():
        found = [name for name in NAMES for one in final[name] if one == token]
        allowed = [[]] if write.refused else [write.names] if write.ended < inf else [[], write.names]
        expect(found in allowed, f"{token} is in {found}, after {write}")
    operations = {**present, **dict(enumerate(reads))}
    order: TopologicalSorter[str | int] = TopologicalSorter()
    for name, one in operations.items():
        order.add(name, *[other for other, earlier in operations.items() if earlier.ended < one.sent])
    for number, read in enumerate(reads):
        for name, seen in read.lists.items():
            expect(seen == final[name][: len(seen)], f"{name} was {seen}, and is {final[name]} at the end")
            for earlier, later in pairwise([*seen, number, *final[name][len(seen) :]]):
                order.add(later, earlier)
    try:
        order.prepare()
    except CycleError as error:
        raise Violation(f"no order explains {[(name, operations[name]) for name in error.args[1]]}") from None


class Journals(ABC):
    def __init__(self, cluster: ServerCluster) -> None:
        self.writes: dict[str, Write] = {}
        self.reads: list[Read] = []
        self._cluster = cluster
        self._moment = cluster.history.moment

    @abstractmethod
    async def prepare(self, node: SimNode) -> None: ...

    @abstractmethod
    async def _append(self, node: SimNode, names: list[str], token: str) -> Trouble | None: ...

    @abstractmethod
    async def _read(self, node: SimNode) -> Lists | None: ...

    async def work(self) -> None:
        cluster, rng = self._cluster, self._cluster.rng
        while await cluster.next_request():
            if rng.random() < 0.3:
                await self.read(cluster.running_node())
                continue
            token = f"t{cluster.next_command()}"
            write = self.writes[token] = Write(sorted(rng.sample(NAMES, 2)), self._moment())
            trouble = await self._append(cluster.running_node(), write.names, token)
            cluster.counts[f"{type(self).__name__}: {trouble.value if trouble else 'committed'}"] += 1
            write.refused = trouble is Trouble.REFUSED
            if trouble is None:
                write.ended = self._moment()

    async def read(self, node: SimNode) -> bool:
        sent = self._moment()
        lists = await self._read(node)
        if lists is not None:
            self.reads.append(Read(lists, sent, self._moment()))
        return lists is not None


class _DynamoConnection(DynamoConnection):
    doomed_by = ""
    """A part of the error with which the request must fail."""

    def _trouble(self, status: int, error: str) -> Trouble:
        shed = self._cluster.aimed_faults.lacks_memory and "ProvisionedThroughputExceededException" in error
        failed = self._cluster.operations_fail and status == 500 and "outcome unknown" not in error
        if shed or failed or (self.doomed_by and self.doomed_by in error):
            return Trouble.REFUSED
        return super()._trouble(status, error)


class DynamoDB(Journals):
    async def _ask(self, node: SimNode, operation: str, doomed_by: str = "", **request: object) -> Any:
        connection = _DynamoConnection(self._cluster, node)
        connection.doomed_by = doomed_by
        connection.open()
        reply = await connection.ask(operation, **request)
        expect(not doomed_by or type(reply) is Trouble, f"{operation} has succeeded in spite of {doomed_by}")
        return reply

    async def prepare(self, node: SimNode) -> None:
        await self._ask(
            node,
            "CreateTable",
            TableName=TABLE,
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )

    async def _append(self, node: SimNode, names: list[str], token: str) -> Trouble | None:
        cluster = self._cluster
        update = {
            "UpdateExpression": "SET tokens = list_append(if_not_exists(tokens, :none), :new)",
            "ExpressionAttributeValues": {":none": {"L": []}, ":new": {"L": [{"S": token}]}},
        }
        actions = [{"Update": {**_item(name), **update}} for name in names]
        chance, doomed_by = cluster.rng.random(), ""
        if chance < 0.15:
            doomed_by = "ConditionalCheckFailed"
            actions.append({"ConditionCheck": {**_item("none"), "ConditionExpression": "attribute_exists(id)"}})
        elif chance < 0.3 and "large" in cluster.features:
            doomed_by = "--raftMaxEntryBytes"
            item = {"id": {"S": "large"}, "text": {"S": "x" * cluster.entry_bytes}}
            actions.append({"Put": {"TableName": TABLE, "Item": item}})
        reply = await self._ask(node, "TransactWriteItems", doomed_by, TransactItems=actions)
        return Trouble.REFUSED if doomed_by else reply if type(reply) is Trouble else None

    async def _read(self, node: SimNode) -> Lists | None:
        reply = await self._ask(node, "TransactGetItems", TransactItems=[{"Get": _item(name)} for name in NAMES])
        if type(reply) is Trouble:
            return None
        found = [one["Item"]["tokens"]["L"] if one else [] for one in reply["Responses"]]
        return {name: [token["S"] for token in tokens] for name, tokens in zip(NAMES, found, strict=True)}


def _item(name: str) -> dict[str, object]:
    return {"TableName": TABLE, "Key": {"id": {"S": name}}}


class GrpcJournals(Journals):
    LEAST_ENTRY_BYTES = 4 << 10

    async def _call(self, node: SimNode, path: str, request: object) -> Any:
        """Raises KvError for the errors that a fault explains."""
        task = await finished_call(self._cluster, node, path, request)
        error = task.exception()
        explained = getattr(error, "fault", None) in (Fault.NOT_LEADER, Fault.NO_QUORUM, Fault.OUTCOME_UNKNOWN)
        if self._cluster.aimed_faults.lacks_memory and isinstance(error, KvError):
            explained |= error.fault is Fault.OVERLOAD or "response would be too large" in error.message
        if (disk := self._cluster.slow_disk) and disk.kept_seconds < disk.latency_seconds:
            explained |= "the disk did not deliver" in str(error)  # a page is gone before the next one has come
        if self._cluster.operations_fail and isinstance(error, InjectedMemoryError):
            raise KvError(Fault.INTERNAL)  # the status of the call
        if self._cluster.operations_fail and isinstance(error, KvError):
            explained |= error.fault in (Fault.SHUTTING_DOWN, Fault.DISK_FULL, Fault.OVERLOAD, Fault.INTERNAL)
        expect(error is None or explained, f"{path} has failed with an error that no fault explains: {error!r}")
        return task.result()

    async def prepare(self, node: SimNode) -> None:
        """A missing key is an empty list."""


class TransactionalKV(GrpcJournals):
    async def _begin(self, node: SimNode) -> tuple[int, Lists]:
        ts = (await self._call(node, "Distribution/GetTimestamp", distribution_pb2.GetTimestampRequest())).timestamp
        found = await self._call(node, "TransactionalKV/Scan", pb.ScanRequest(start_key=b"x", limit=10, ts=ts))
        return ts, {name: [] for name in NAMES} | {one.key.decode(): one.value.decode().split() for one in found.kv}

    async def _append(self, node: SimNode, names: list[str], token: str) -> Trouble | None:
        try:
            ts, lists = await self._begin(node)
            changes = [{"key": name.encode(), "value": " ".join([*lists[name], token]).encode()} for name in names]
            prewrite = pb.PreWriteRequest(start_ts=ts, mutations=changes, lock_ttl=500)
            if (await self._call(node, "TransactionalKV/PreWrite", prewrite)).errors:
                return Trouble.REFUSED
            if self._cluster.rng.random() < 0.1:
                await self._call(node, "TransactionalKV/Rollback", pb.RollbackRequest(start_ts=ts))
                await self._call(node, "TransactionalKV/Commit", pb.CommitRequest(start_ts=ts))
                return Trouble.REFUSED
        except KvError:
            return Trouble.REFUSED
        try:
            done = await self._call(
                self._cluster.running_node(), "TransactionalKV/Commit", pb.CommitRequest(start_ts=ts)
            )
        except KvError as error:
            return Trouble.UNKNOWN if error.fault is Fault.OUTCOME_UNKNOWN else Trouble.REFUSED
        with suppress(KvError):
            if self._cluster.rng.random() < 0.3:
                again = await self._call(node, "TransactionalKV/Commit", pb.CommitRequest(start_ts=ts))
                expect(again.commit_ts == done.commit_ts, f"Commit has answered {done}, and then {again}")
        return None if done.success else Trouble.REFUSED

    async def _read(self, node: SimNode) -> Lists | None:
        try:
            return (await self._begin(node))[1]
        except KvError:
            return None
