"""The estimates of hidden space. The true size is what the product's own purge takes out of an LMDB file."""

import asyncio
import logging
import struct
import threading
from contextlib import closing
from itertools import count
from random import Random

import pytest

from elastickv.app.hidden_space import monitor
from elastickv.app.hidden_space.monitor import ESTIMATORS, HiddenSpace
from elastickv.app.hidden_space.survey import DRAWS, surveying
from elastickv.dynamodb_api.tables import streams, tables
from elastickv.kv.keyspace import EXPIRY, FIELD_EXPIRY
from elastickv.kv.raw_kv import versions as raw
from elastickv.observability.status import Hidden
from elastickv.redis_api.search.rows.catalog import CATALOG_KEY
from elastickv.redis_api.values import field_expiry
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.pages.samples import TreeSamples
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.dynamo_store import DynamoStore
from tests.kit.clients.searching import SearchClient
from tests.kit.clusters.group_cluster import GroupCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.clusters.single_group import single_group
from tests.kit.eventually import eventually
from tests.kit.fakes.view import FakeView

SMALL_BYTES = 16 << 10


class Scales:
    def __init__(self, directory):
        self._directories = (directory / str(number) for number in count())

    def weigh(self, view, without=()):
        """Return the size of the view's records in a file, and the estimates."""
        records = {key: value for key, value in view.scan(b"", b"") if not key.startswith(without)}
        with closing(LmdbEngine(next(self._directories))) as engine:
            engine.write(WriteBatch(Applied(), records, format_version=3))
            with closing(engine.fixed_state()) as snapshot:
                with surveying(snapshot, view.now_ms, threading.Event(), Random(1)) as survey:
                    estimates = {reason: estimate(survey) for reason, estimate in ESTIMATORS.items()}
                return engine.used_bytes(), estimates

    def check(self, view, reason, free):
        """The estimate for this reason is about what `free` frees, and no other reason claims that space."""
        size_before, before = self.weigh(view)
        free()
        size_after, after = self.weigh(view)
        freed = size_before - size_after
        assert freed > 4 * SMALL_BYTES
        assert freed / 2 < before.pop(reason) < freed * 2
        assert max(*before.values(), *after.values()) < SMALL_BYTES


@pytest.fixture
def scales(tmp_path):
    return Scales(tmp_path)


# gRPC


@pytest.mark.parametrize(
    ("keys", "size", "replaced", "deleted"),
    [(3000, 10, 0, 3000), (3000, 100, 2000, 0), (600, 3000, 0, 600), (3000, 3000, 30, 0), (20, 100_000, 10, 5)],
)
def test_old_versions_of_grpc_keys(scales, keys, size, replaced, deleted):
    view = FakeView()
    for number in [*range(keys), *range(replaced)]:
        raw.put(view, b"k%d" % number, bytes(size))
    for number in range(deleted):
        raw.delete(view, b"k%d" % number)
    scales.check(view, Hidden.GRPC_HISTORY, lambda: raw.purge(view, view.timestamp(), 10**6))


# DynamoDB


def create_table(store, name, **options):
    store.call(
        "CreateTable",
        TableName=name,
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
        **options,
    )


def put_items(store, table, number=200):
    for key in range(number):
        store.call("PutItem", TableName=table, Item={"pk": {"S": str(key)}, "v": {"S": "v" * 1000}})


def purge_tables(store):
    while store.view.run(lambda view: tables.Purge().step(view, 10**6)):
        pass


@pytest.fixture
def dynamo():
    store = DynamoStore()
    create_table(store, "other")
    put_items(store, "other", 400)
    return store


def test_stream_records(scales, dynamo):
    create_table(dynamo, "orders", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
    put_items(dynamo, "orders")
    dynamo.clock.advance(25 * 3600)
    scales.check(dynamo.view, Hidden.DYNAMODB_STREAMS, lambda: dynamo.view.run(lambda view: streams.trim(view, 10**6)))


def test_a_deleted_table(scales, dynamo):
    create_table(dynamo, "orders")
    put_items(dynamo, "orders")
    dynamo.call("DeleteTable", TableName="orders")
    scales.check(dynamo.view, Hidden.DYNAMODB_DELETED, lambda: purge_tables(dynamo))


@pytest.mark.parametrize("is_deleted", [False, True])
def test_what_a_backup_keeps(scales, dynamo, is_deleted):
    create_table(dynamo, "orders")
    put_items(dynamo, "orders", 400)
    arn = dynamo.call("CreateBackup", TableName="orders", BackupName="old")["BackupDetails"]["BackupArn"]
    put_items(dynamo, "orders", 100)
    if is_deleted:
        dynamo.call("DeleteTable", TableName="orders")

    def free():
        dynamo.call("DeleteBackup", BackupArn=arn)
        purge_tables(dynamo)

    scales.check(dynamo.view, Hidden.DYNAMODB_BACKUPS, free)


# Redis


def pairs(prefix, number, size):
    return [word for at in range(number) for word in (f"{prefix}{at}", "v" * size)]


def clear(client):
    databases = client.databases
    while databases.expire_due(10**6) + field_expiry.expire_due(databases, 10**6, 10**6) + databases.purge(10**6):
        client.store.settle()


@pytest.fixture
def client():
    """Has data in another database, which are not hidden, although they have deadlines."""
    client = DirectClient.alone()
    client.select(1)
    client.run("MSET", *pairs("string", 500, 500))
    client.run("HSETEX", "hash", "EX", 1000, "FIELDS", 500, *pairs("field", 500, 500))
    client.run("EXPIRE", "hash", 1000)
    client.select(0)
    return client


def strings(client):
    for number in range(1500):
        client.run("SET", number, "v", "EX", 1)


def large_hash(client):
    client.run("HSET", "large", *pairs("field", 1000, 300))
    client.run("EXPIRE", "large", 1)


def small_hashes(client):
    for number in range(400):
        client.run("HSETEX", number, "EX", 1, "FIELDS", 2, *pairs("field", 2, 200))


def parts_of_small_hashes(client):
    for number in range(400):
        client.run("HSET", number, *pairs("kept", 8, 50))
        client.run("HSETEX", number, "EX", 1, "FIELDS", 5, *pairs("field", 5, 50))


def part_of_large_hash(client):
    client.run("HSETEX", "large", "EX", 1000, "FIELDS", 1500, *pairs("kept", 1500, 200))
    client.run("HSETEX", "large", "EX", 1, "FIELDS", 500, *pairs("field", 500, 200))


def keys_and_their_fields(client):
    small_hashes(client)
    for number in range(400):
        client.run("EXPIRE", number, 1)


@pytest.mark.parametrize(
    "fill", [strings, large_hash, small_hashes, parts_of_small_hashes, part_of_large_hash, keys_and_their_fields]
)
def test_expired_keys_and_fields(scales, client, fill):
    fill(client)
    client.sleep(2000)
    scales.check(client.store.view, Hidden.REDIS_EXPIRED, lambda: clear(client))


@pytest.mark.parametrize("fill", [strings, large_hash])
def test_a_flushed_database_whose_keys_have_also_expired(scales, client, fill):
    fill(client)
    client.run("FLUSHDB", "ASYNC")
    client.sleep(2000)
    scales.check(client.store.view, Hidden.REDIS_DELETED, lambda: clear(client))


def test_one_large_deleted_collection_among_many_empty_ones(scales, client):
    large_hash(client)
    client.run("DEL", "large")
    for number in range(8 * DRAWS):
        client.databases.clearing.drop(b"%08d" % number)
    _, estimates = scales.weigh(client.store.view)
    assert estimates[Hidden.REDIS_DELETED] == pytest.approx(1000 * 340, rel=0.5)


async def test_deleted_documents_in_a_segment(scales, monkeypatch):
    async def size_of_index(documents, deleted):
        async with RedisNode() as node:
            client = SearchClient(node)
            monkeypatch.setattr(THRESHOLDS, "block_rows", documents)
            client.do("FT.CREATE index SCHEMA vector VECTOR FLAT 6 TYPE FLOAT32 DIM 256 DISTANCE_METRIC L2")
            for number in range(documents):
                client.run("HSET", number, "vector", struct.pack("256f", *range(number, number + 256)))
            await client.upkeep()
            if deleted:
                monkeypatch.setattr(THRESHOLDS, "block_rows", deleted)
                client.run("DEL", *range(deleted))
                await client.upkeep()
            return scales.weigh(client.store.view)

    size_with_deleted, estimates = await size_of_index(300, 120)
    freed = size_with_deleted - (await size_of_index(180, 0))[0]
    assert freed / 2 < estimates[Hidden.SEARCH_DELETED] < freed * 2


def test_a_file_in_the_middle_of_a_flush_lacks_records_that_others_refer_to(scales, client):
    for fill in (large_hash, small_hashes):
        fill(client)
    client.store.view.put(CATALOG_KEY, b'[[0, "index without a manifest", 7, 0, []]]')
    for value in (b"old", b"new"):
        raw.put(client.store.view, b"key", value)
    client.sleep(2000)
    for lacking in (b"R", b"E", b"r", b"h", (EXPIRY, FIELD_EXPIRY)):
        assert min(scales.weigh(client.store.view, without=lacking)[1].values()) >= 0


def test_the_work_does_not_grow_with_the_data(scales, monkeypatch):
    draws = []
    draw = TreeSamples.draw
    monkeypatch.setattr(TreeSamples, "draw", lambda *arguments: draws.append(1) or draw(*arguments))
    view = FakeView()
    for _ in range(20 * DRAWS):
        raw.put(view, b"key", b"value")
    scales.weigh(view)
    assert len(draws) < 2 * DRAWS


# the monitor


async def test_the_log_entries_that_a_member_and_an_archive_lack(tmp_path, monkeypatch):
    cluster = GroupCluster(tmp_path)
    try:
        await cluster.start()
        await cluster.lead("n1")
        await cluster.put(b"key", bytes(500_000))
        await cluster.converged()
        await cluster.stop("n3")
        group = cluster.running["n1"].group
        for _ in range(10):
            await cluster.put(b"key", bytes(10_000))
        needed = [group.replica.log.last_index() - 3]
        monkeypatch.setattr(group.replica.archives, "needed", lambda _: needed)
        space = HiddenSpace(group)
        await space.measure()
        assert space.figures[Hidden.LOG_FOR_MEMBER] == pytest.approx(100_000, rel=0.3)
        assert space.figures[Hidden.LOG_FOR_ARCHIVE] == pytest.approx(40_000, rel=0.3)
        await cluster.start("n3")
        await eventually(lambda: space.figures[Hidden.LOG_FOR_MEMBER] == 0)  # without another measurement
    finally:
        await cluster.stop()


async def test_a_failed_estimate_leaves_out_only_its_figure(tmp_path, monkeypatch, caplog):
    async with single_group(tmp_path) as (group, _):
        space = HiddenSpace(group)
        await space.measure()
        assert space.figures == dict.fromkeys(Hidden, 0)
        monkeypatch.setitem(monitor.ESTIMATORS, Hidden.GRPC_HISTORY, lambda _: 1 / 0)
        with caplog.at_level(logging.WARNING):
            await space.measure()
        assert set(space.figures) == set(Hidden) - {Hidden.GRPC_HISTORY}
        assert "hidden space was not measured: ZeroDivisionError" in caplog.text


async def test_an_estimate_runs_on_a_thread_and_ends_when_the_disk_needs_its_pages(tmp_path, monkeypatch):
    began, may_read = threading.Event(), threading.Event()

    def slow(survey):
        began.set()
        assert may_read.wait(60)
        return len(survey.view.get(b"key") or b"")

    monkeypatch.setitem(monitor.ESTIMATORS, Hidden.GRPC_HISTORY, slow)
    async with single_group(tmp_path) as (group, store):
        space = HiddenSpace(group)
        measuring = asyncio.create_task(space.measure())
        assert await asyncio.to_thread(began.wait, 60)
        for hook in store.hooks.on_no_space_for_reads:
            hook()
        may_read.set()
        await measuring
        assert set(space.figures) == set(Hidden) - {Hidden.GRPC_HISTORY}
