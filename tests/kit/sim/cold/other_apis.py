"""The loads of DynamoDB and gRPC clients."""

from __future__ import annotations

import asyncio

from elastickv.dynamodb_api.tables import tables
from elastickv.kv.keyspace import prefix_end
from elastickv.long_work import Kind
from elastickv.pb import rawkv_pb2 as pb
from tests.kit.sim.cold.loads import CLIENTS, NUMBERS, RECORDS, Load, key, value
from tests.kit.sim.forwarding.connections import DynamoConnection, Trouble
from tests.kit.sim.server.grpc_calls import finished_call
from tests.kit.sim.violation import expect

TABLE = "items"
BY_ID = [{"AttributeName": "id", "KeyType": "HASH"}]
WRITTEN_AT_ONCE = 25
"""The most items of a BatchWriteItem."""


def item_key(number):
    return {"part": {"S": "all"}, "id": {"N": str(number)}}


def _filled_bytes(node):
    return {work.step: work.done_bytes for work in node.store.long_work.progress() if work.kind == Kind.FILLING}


class DynamoItems(Load):
    def __init__(self, cluster, rng):
        super().__init__(cluster, rng)
        cluster.thresholds["filled_items"] = 10

    async def call(self, operation, **request):
        connection = DynamoConnection(self.cluster, self.cluster.running_node())
        connection.open()
        reply = await connection.ask(operation, **request)
        expect(not isinstance(reply, Trouble), f"{operation} fails: {reply}")
        return reply

    async def write(self):
        await self.call(
            "CreateTable",
            TableName=TABLE,
            BillingMode="PAY_PER_REQUEST",
            KeySchema=[{"AttributeName": "part", "KeyType": "HASH"}, {"AttributeName": "id", "KeyType": "RANGE"}],
            AttributeDefinitions=[
                {"AttributeName": "part", "AttributeType": "S"},
                {"AttributeName": "id", "AttributeType": "N"},
            ],
        )
        await self._put_all()

    async def run(self):
        reads = [self._get_all, self._query] * 2
        await self.rng.choice([*reads, self._put_all, self._drop, self._fill, self._fill])()

    async def _put_all(self):
        batches = [
            [{"PutRequest": {"Item": item_key(number)}} for number in some]
            for some in self.shares(RECORDS // WRITTEN_AT_ONCE)
        ]
        await asyncio.gather(*(self.call("BatchWriteItem", RequestItems={TABLE: batch}) for batch in batches))

    async def _get_all(self):
        async def get(numbers):
            reply = await self.call("BatchGetItem", RequestItems={TABLE: {"Keys": [*map(item_key, numbers)]}})
            self._expect_items(reply["Responses"][TABLE], numbers)

        await asyncio.gather(*map(get, self.shares(self.rng.choice([5, CLIENTS]))))

    async def _query(self):
        condition = {"KeyConditionExpression": "part = :part", "ExpressionAttributeValues": {":part": {"S": "all"}}}
        operation, request = self.rng.choice([("Query", condition), ("Scan", {})])
        items, reply = [], {"LastEvaluatedKey": None}
        while "LastEvaluatedKey" in reply:
            start = {"ExclusiveStartKey": reply["LastEvaluatedKey"]} if reply["LastEvaluatedKey"] else {}
            reply = await self.call(operation, TableName=TABLE, **request, **start)
            items += reply["Items"]
        self._expect_items(items, NUMBERS)

    async def _drop(self):
        await self.call("DeleteTable", TableName=TABLE)
        await self.until_backlogs_are_empty()

    async def _fill(self):
        """Fill an index, a TTL index and a restored table together, while the leader changes."""
        backup = (await self.call("CreateBackup", TableName=TABLE, BackupName="backup"))["BackupDetails"]
        await self.call("RestoreTableFromBackup", BackupArn=backup["BackupArn"], TargetTableName="copy")
        index = {"IndexName": "by_id", "KeySchema": BY_ID, "Projection": {"ProjectionType": "ALL"}}
        await self.call(
            "UpdateTable",
            TableName=TABLE,
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}],
            GlobalSecondaryIndexUpdates=[{"Create": index}],
        )
        ttl = {"Enabled": True, "AttributeName": "ttl"}
        await self.call("UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification=ttl)
        await self.until(lambda leader: sum(done > 1000 for done in _filled_bytes(leader).values()) == 3)
        former = await self.cluster.serving()
        before = _filled_bytes(former)
        await self.cluster.change_leader()
        await self.until(lambda leader: len(_filled_bytes(leader)) == 3)
        after = _filled_bytes(await self.cluster.serving())
        expect(all(after[name] >= done for name, done in before.items()), f"filling falls from {before} to {after}")
        expect(not _filled_bytes(former), "a former leader still shows a filling")
        self.cluster.counts["fillings that another leader has continued"] += len(before)
        await self._put_all()
        await self.until(lambda leader: not _filled_bytes(leader))
        for source in ({"TableName": "copy"}, {"TableName": TABLE, "IndexName": "by_id"}):
            self._expect_items((await self.call("Scan", **source))["Items"], NUMBERS)
        leader = await self.cluster.serving()
        left = leader.store.view.peek(lambda view: list(view.scan(tables.POSITIONS, prefix_end(tables.POSITIONS))))
        expect(not left, "the position of a finished filling is still stored")

    def _expect_items(self, items, numbers):
        expect(sorted(int(item["id"]["N"]) for item in items) == sorted(numbers), "DynamoDB returns wrong items")


class RawKeys(Load):
    async def call(self, method, request):
        task = await finished_call(self.cluster, await self.cluster.serving(), f"RawKV/{method}", request)
        expect(task.exception() is None, f"{method} fails: {task.exception()}")
        return task.result()

    async def write(self):
        await asyncio.gather(*map(self._put, NUMBERS))

    async def run(self):
        chance = self.rng.random()
        if chance < 0.3:
            reply = await self.call("RawScanAt", pb.RawScanAtRequest(limit=RECORDS))
            expect({pair.value for pair in reply.kv} == {*map(value, NUMBERS)}, "RawScanAt returns wrong values")
        elif chance < 0.6:
            await asyncio.gather(*map(self.rng.choice([self._get_batch, self._write_batch]), self.shares(CLIENTS)))
        else:
            await asyncio.gather(*map(self.rng.choice([self._get, self._put]), self.shuffled()))

    async def _put(self, number):
        await self.call("RawPut", pb.RawPutRequest(key=key(number), value=value(number)))

    async def _get(self, number):
        reply = await self.call("RawGet", pb.RawGetRequest(key=key(number)))
        expect(reply.value == value(number), "RawGet returns a wrong value")

    async def _write_batch(self, numbers):
        mutations = [{"key": key(number), "value": value(number)} for number in numbers]
        await self.call("RawBatchWrite", pb.RawBatchWriteRequest(mutations=mutations))

    async def _get_batch(self, numbers):
        reply = await self.call("RawBatchGet", pb.RawBatchGetRequest(keys=map(key, numbers)))
        expect([one.value for one in reply.values] == [*map(value, numbers)], "RawBatchGet returns wrong values")


OTHER_LOADS = (DynamoItems, RawKeys)
