"""The loads of DynamoDB and gRPC clients."""

from __future__ import annotations

import asyncio

from elastickv.dynamodb_api.tables import tables
from elastickv.errors import Fault, KvError
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import u64
from elastickv.kv.raw_kv import versions as raw
from elastickv.pb import rawkv_pb2 as pb
from tests.kit.sim.forwarding.connections import DynamoConnection, Trouble
from tests.kit.sim.pressure.clients import SERVED_SECONDS
from tests.kit.sim.pressure.loads import WRITERS, Load
from tests.kit.sim.pressure.machines import SMALL_DISK_BYTES
from tests.kit.sim.server.grpc_calls import finished_call
from tests.kit.sim.violation import expect

TABLE, INDEX = "items", "copies"
KEY_SCHEMA = [{"AttributeName": "id", "KeyType": "HASH"}]
ATTRIBUTES = [{"AttributeName": "id", "AttributeType": "N"}]
DONE, DISK_FULL, FAILED = "done", "disk full", "failed"


class _DynamoConnection(DynamoConnection):
    def _trouble(self, status, error):
        return DISK_FULL if DISK_FULL in error else super()._trouble(status, error)


class ApiClient:
    def __init__(self, cluster):
        self.cluster = cluster

    async def write(self, method, request):
        """Return False if the disk is full. Other errors are allowed only in a run with faults, and are retried."""
        deadline = self.cluster.world.now + SERVED_SECONDS
        while (outcome := await self.attempt(self.cluster.running_node(), method, request)) == FAILED:
            expect(self.cluster.has_faults or self.cluster.load.has_small_disks, f"{method} fails")
            expect(self.cluster.world.now < deadline, f"a client is not served: {method}")
            await asyncio.sleep(0.05)
        return outcome == DONE


class DynamoClient(ApiClient):
    def __init__(self, cluster):
        super().__init__(cluster)
        self._connections = {}

    async def attempt(self, node, method, request):
        connection = self._connections.setdefault(node.id, _DynamoConnection(self.cluster, node))
        connection.open()
        reply = await connection.ask(method, **request)
        return FAILED if isinstance(reply, Trouble) else DISK_FULL if reply == DISK_FULL else DONE

    async def prepare(self, **options):
        schema = {"KeySchema": KEY_SCHEMA, "AttributeDefinitions": ATTRIBUTES}
        await self.write("CreateTable", {"TableName": TABLE, "BillingMode": "PAY_PER_REQUEST", **schema, **options})
        ttl = {"Enabled": True, "AttributeName": "ttl"}
        await self.write("UpdateTimeToLive", {"TableName": TABLE, "TimeToLiveSpecification": ttl})

    async def create_index(self):
        """Add a global secondary index with a copy of each item."""
        index = {"IndexName": INDEX, "KeySchema": KEY_SCHEMA, "Projection": {"ProjectionType": "ALL"}}
        await self._update_index({"Create": index}, AttributeDefinitions=ATTRIBUTES)

    async def delete_index(self):
        await self._update_index({"Delete": {"IndexName": INDEX}})

    async def _update_index(self, update, **options):
        request = {"TableName": TABLE, "GlobalSecondaryIndexUpdates": [update], **options}
        expect(await self.write("UpdateTable", request), f"UpdateTable is refused: {update}")

    async def put(self, number, text, **attributes):
        item = {"id": {"N": str(number)}, "text": {"S": text}, **attributes}
        return await self.write("PutItem", {"TableName": TABLE, "Item": item})

    async def delete(self, number):
        return await self.write("DeleteItem", {"TableName": TABLE, "Key": {"id": {"N": str(number)}}})


class GrpcClient(ApiClient):
    async def attempt(self, node, method, request):
        try:
            (await finished_call(self.cluster, node, method, request)).result()
        except KvError as error:
            return DISK_FULL if error.fault is Fault.DISK_FULL else FAILED
        self.cluster.replied(1)
        return DONE

    async def prepare(self):
        """RawKV needs no table."""

    async def put(self, number, text):
        if number % 2:
            return await self._write_batch(key=b"%d" % number, value=text.encode())
        return await self.write("RawKV/RawPut", pb.RawPutRequest(key=b"%d" % number, value=text.encode()))

    async def delete(self, number):
        if number % 2:
            return await self._write_batch(key=b"%d" % number, delete=True)
        return await self.write("RawKV/RawDelete", pb.RawDeleteRequest(key=b"%d" % number))

    async def _write_batch(self, **mutation):
        mutations = [{"key": b"missing", "delete": True}, mutation]
        return await self.write("RawKV/RawBatchWrite", pb.RawBatchWriteRequest(mutations=mutations))


class DiskOfOtherApis(Load):
    """DynamoDB, gRPC or both fill the disk, and delete their data again."""

    has_small_disks = lasts_seconds = uses_grpc = True
    disk_bytes = SMALL_DISK_BYTES
    value_bytes = 6000

    async def run(self, operator):
        kinds = self.rng.choices([DynamoClient, GrpcClient], k=WRITERS)
        await DynamoClient(self.cluster).prepare()
        clients = [kind(self.cluster) for kind in kinds]
        written = await asyncio.gather(*map(self._fill, clients))
        await asyncio.gather(*map(self._delete, clients, written))
        await self.expect_recovery(operator)

    async def _fill(self, client):
        numbers = [self.next_number()]
        while await client.put(numbers[-1], self._text):
            numbers.append(self.next_number())
        return numbers

    async def _delete(self, client, numbers):
        for number in numbers:
            expect(await client.delete(number), f"a delete of a {type(client).__name__} is refused on a full disk")


class _Backlog(Load):
    """More clients write than one step of the background work can make up for."""

    uses_grpc = True
    clients = 12
    total = 480
    allowed_backlog = 200

    def __init__(self, cluster, rng):
        super().__init__(cluster, rng)
        cluster.thresholds |= {"lagging_ns": rng.choice([0, 2_000_000]), "debt_records": rng.choice([0, 10])}
        cluster.thresholds["housekeeping_records"] = 10

    async def run(self, operator):
        async def write(client):
            while self.written < self.total:
                self.written += 1
                await self.write(client)

        await self.client_class(self.cluster).prepare()
        await asyncio.gather(*(write(self.client_class(self.cluster)) for _ in range(self.clients)))

    def check(self, leader):
        backlog = leader.group.replica.view.peek(lambda view: sum(1 for _ in self.overdue_records(view)))
        expect(backlog <= self.allowed_backlog, f"{backlog} of {self.written} {self.records} are not removed")


class ItemExpiry(_Backlog):
    client_class, records = DynamoClient, "expired items"

    async def write(self, client):
        past = self.cluster.running_node().clock.wall_ms() // 1000 - 60
        await client.put(self.next_number(), "text", ttl={"N": str(past)})

    def overdue_records(self, view):
        for table in tables.all_tables(view):
            yield from view.scan(table.deadlines, table.deadlines + u64(view.now_ms // 1000))

    def check(self, leader):
        leader.process.dynamo.housekeeping._expiry.wake()  # the load is shorter than the pause between two searches
        super().check(leader)


class RawVersions(_Backlog):
    client_class, records = GrpcClient, "old versions"

    async def write(self, client):
        await client.put(self.rng.randrange(5), "text")

    def overdue_records(self, view):
        return view.scan(raw.PURGE, raw.PURGE + u64(earliest(view.steady_ms - int(self.raw_retention_seconds * 1000))))


OTHER_LOADS = (DiskOfOtherApis, ItemExpiry, RawVersions)
