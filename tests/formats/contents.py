"""Data of every type of all APIs, written through a node, and all that a node answers about them.

The data are written in three steps, so that a node can have some in its state, and changes of them only in its log.
"""

from __future__ import annotations

import time
from contextlib import closing
from random import Random

import boto3
import grpc
import pytest
import redis
from botocore.config import Config
from google.protobuf.message_factory import GetMessageClass

from elastickv.pb import distribution_pb2, rawkv_pb2, transactionalkv_pb2
from tests.formats import compression_and_removals, deadlines_and_spellings, filters_and_extensions, json_and_search
from tests.kit.eventually import wait_until

FLAG_PASSWORD = "in the flag"
PASSWORD = "changed"
"""Replaces the password of --redisRequirePass, which must not come back."""
ACCESS_KEY, SECRET_KEY = "KEPT", "only-for-these-tests"
YEAR_2100 = 4_102_444_800
SCRIPT = "return redis.call('GET', KEYS[1])"
UNCERTAIN = b"never acknowledged"
"""A key that may exist or not."""
SOON = 100
"""Some fields and items expire so many seconds after step 3: after the recording, and before the tests begin."""
EXPIRING_TABLE, EXPIRING_DATABASE = "expiring", 7
UNREAD_DATABASE = 9
"""Writes to this database change no answer of `read`."""
SERVICES = {
    name: service
    for module in (distribution_pb2, rawkv_pb2, transactionalkv_pb2)
    for name, service in module.DESCRIPTOR.services_by_name.items()
}

ITEM = {
    "text": {"S": "ä"}, "number": {"N": "1.5"}, "bytes": {"B": b"\0"}, "yes": {"BOOL": True}, "nothing": {"NULL": True},
    "list": {"L": [{"S": "x"}]}, "map": {"M": {"x": {"N": "1"}}}, "texts": {"SS": ["x", "y"]},
    "numbers": {"NS": ["1", "2"]}, "binaries": {"BS": [b"x"]},
}  # fmt: skip


def connect(node, password=PASSWORD, **options):
    """Return a client that returns the replies as they are."""
    client = node.redis(password=password, protocol=2, **options)
    client.response_callbacks.clear()
    return client


def _connect_for_search(node, database=json_and_search.DATABASE):
    return connect(node, db=database, single_connection_client=True)


def aws(node, service="dynamodb"):
    return boto3.client(
        service,
        "local",
        endpoint_url=f"http://{node.dynamo_address}",
        aws_access_key_id=ACCESS_KEY,
        aws_secret_access_key=SECRET_KEY,
        config=Config(retries={"total_max_attempts": 1}),
    )


def call(node, path, **fields):
    service, name = path.split("/")
    method = SERVICES[service].methods_by_name[name]
    request, response = GetMessageClass(method.input_type), GetMessageClass(method.output_type)
    with grpc.insecure_channel(node.address, [("grpc.enable_http_proxy", 0)]) as channel:
        send = channel.unary_unary(f"/{path}", request.SerializeToString, response.FromString)
        return send(request(**fields), timeout=30)


def _commit(node, transaction):
    start_ts = int(call(node, "RawKV/RawGet", key=b"start of " + transaction).value)
    reply = call(node, "TransactionalKV/Commit", start_ts=start_ts)
    return reply.success, reply.commit_ts, [error.reason for error in reply.errors]


# ---- writes ---------------------------------------------------------------------------------------------------------


def write(node, step, version):
    """Write the data of step 1, 2 or 3 to a cluster of this format version."""
    if step == 1:
        with connect(node, FLAG_PASSWORD) as client:
            client.execute_command("ACL", "SETUSER", "default", "resetpass", f">{PASSWORD}")
    with connect(node) as client:
        _write_redis(client.execute_command, step, Random(step))
    with connect(node, db=step) as client:
        client.execute_command("SET", "database", step)
        client.execute_command("ZADD", "flushed", *(word for n in range(300) for word in (n, n)))
        client.execute_command(*{1: ("SWAPDB", 1, 5), 2: ("FLUSHDB",), 3: ("PING",)}[step])
    with closing(aws(node)) as dynamodb:
        _write_dynamodb(dynamodb, step, version)
    for key in (b"changed", b"step %d" % step):
        call(node, "RawKV/RawPut", key=key, value=b"\0%d" % step)
    call(node, "RawKV/RawDelete", key=b"step %d" % (step - 2))
    if version >= 4:  # this waits for merges, so it comes before what expires soon
        with _connect_for_search(node) as client:
            json_and_search.write(client.execute_command, step)
        with connect(node) as client:
            client.execute_command("XRESTORE", "large stream", "CONSUMER", "group 1", f"consumer {step}", step, -1)
    if version >= 5:
        with _connect_for_search(node, filters_and_extensions.DATABASE) as client:
            filters_and_extensions.write(client.execute_command, step)
    if version >= 6:
        with _connect_for_search(node, deadlines_and_spellings.DATABASE) as client:
            deadlines_and_spellings.write(client.execute_command, step)
        changes = [
            {"key": b"job %d" % step, "value": b"%d" % step * 2000},
            {"key": b"job %d" % (step - 1), "delete": True},
        ]
        call(node, "RawKV/RawBatchWrite", mutations=changes)
    if version >= 7:
        with connect(node, db=compression_and_removals.DATABASE) as client:
            compression_and_removals.write(client.execute_command, step)
    if version >= 2:
        with connect(node) as client:
            _write_redis_of_format_2(client.execute_command, step)
        with connect(node, db=6) as client:
            client.execute_command("SETBIT", "larger than a log entry", step * 10**8, 1)
        _write_transactions(node, step)
        if step == 3:
            _write_what_expires_soon(node, version)
    if version >= 3:
        with closing(aws(node)) as dynamodb:
            dynamodb.tag_resource(ResourceArn=_first_stream(dynamodb), Tags=[{"Key": f"step {step}", "Value": "ä"}])


def _first_stream(dynamodb):
    return dynamodb.describe_table(TableName="table1")["Table"]["LatestStreamArn"]


def _write_redis(run, step, rng):
    long = f"{step}" * 500
    run("MSET", f"string {step}", b"\0\xff", long, "a long key", "", "an empty key", "changed", step)
    run("SET", f"expires {step}", "in 2100", "EXAT", YEAR_2100)
    run("DEL", f"string {step - 2}")
    run("INCRBY", "counter", 10**step)
    run("SETBIT", "bitmap", 1000 * step, 1)
    run("GEOADD", "places", 13 + step, 52, f"place {step}")
    for size, count in (("small", 3), ("large", 600)):
        numbers = range(step * 1000, step * 1000 + count)
        words = [f"word {n}" for n in numbers] + [long] * (size == "large")
        run("PFADD", f"{size} hyperloglog", *words)
        run("RPUSH", f"{size} list", *words)
        run("LPOP", f"{size} list")
        run("SADD", f"{size} set", *words)
        run("SADD", f"{size} set of numbers", *numbers)
        run("HSET", f"{size} hash", *(one for word in words for one in (word, step)))
        run("ZADD", f"{size} sorted set", *(one for word in words for one in (rng.randrange(1000) / 4, word)))
        for n in numbers[:110]:
            run("XADD", f"{size} stream", f"{n}-1", "n", n)
        run("EXPIREAT", f"{size} hash", YEAR_2100 + step)
    # A tree of three levels, and one that is a single leaf. Single changes are stored beside the leaves.
    for key, count in (("deep tree", 5000), ("one leaf", 60)):
        if step == 1:
            run("ZADD", key, *(one for n in range(count) for one in (n, n)), -1, long)
        for _ in range(90):
            member = rng.randrange(min(count, 400))
            run(*rng.choice([
                ("ZINCRBY", key, 2.5, member), ("ZREM", key, member), ("ZADD", key, member, f"{member} again"),
                ("ZADD", key, rng.randrange(count), member), ("ZADD", key, member, f"{member:0300}"),
            ]))  # fmt: skip
    run("COPY", "one leaf", f"copied leaf {step}")
    run("COPY", "large sorted set", f"copied tree {step}")
    run("ZREMRANGEBYRANK", "large sorted set", 100, 300)
    run("DEL", f"copied tree {step - 1}")
    run("XGROUP", "CREATE", "large stream", f"group {step}", 0)
    run("XREADGROUP", "GROUP", "group 1", f"consumer {step}", "COUNT", 5, "STREAMS", "large stream", ">")
    run("XDEL", "large stream", f"{step}050-1")
    run("ACL", "SETUSER", f"reader{step}", "on", f">password {step}", "~string*", "+@read", "(+set ~own)")
    run("SCRIPT", "LOAD", f"{SCRIPT} -- {step}")
    run("FUNCTION", "LOAD", f"#!lua name=library{step}\nredis.register_function('f{step}', function() return 7 end)")
    run("CONFIG", "SET", "hash-max-listpack-entries", 100 + step)


def _write_redis_of_format_2(run, step):
    for size, count in (("small", 3), ("large", 300)):
        key, fields = f"{size} hash with deadlines", [f"{step} {n:0{count // 6}}" for n in range(count)]
        run("HSET", key, "lasting", step, *(one for field in fields for one in (field, step)))
        run("HEXPIREAT", key, YEAR_2100 + step, "FIELDS", count, *fields)
        run("HPERSIST", key, "FIELDS", 1, fields[0])
        run("HSETEX", key, "EXAT", YEAR_2100 - step, "FIELDS", 2, "changed", step, f"{step}" * 500, "a long field")
    # Blocks, pages that hide a part of them, and a gap.
    if step == 1:
        run("SET", "chunks", "".join(f"{n // 100:7}" for n in range(20_000)), "EXAT", YEAR_2100)
    run("SETRANGE", "chunks", 65_530 * step, f"edited in step {step}")
    run("APPEND", "chunks", step)
    if step == 1:
        run("XGROUP", "CREATE", "jobs", "workers", 0, "MKSTREAM")
        run("XCFGSET", "jobs", "IDMP-DURATION", 86_400, "IDMP-MAXSIZE", 150)
    ids = [run("XADD", "jobs", "IDMP", "producer", f"{step} {n}", "*", "n", n) for n in range(140 if step == 1 else 9)]
    run("XADD", "jobs", "IDMPAUTO", "other producer", "*", "step", step)
    run("XREADGROUP", "GROUP", "workers", f"worker {step}", "CLAIM", 10**9, "STREAMS", "jobs", ">")
    run("XTRIM", "jobs", "ACKED", "MAXLEN", 0)  # remembers that so many entries are pending
    run("XNACK", "jobs", "workers", "FAIL", "IDS", 2, ids[5], ids[3])
    run("XACK", "jobs", "workers", ids[-2])
    run("ACL", "SETUSER", f"tenant{step}", "on", ">tenant", "~*", "+select", "+httl", "db=0,6", "(+get resetdbs)")
    run("FUNCTION", "LOAD", f"#!lua name=server{step}\nserver.register_function('s{step}', function() return 8 end)")
    run("CONFIG", "SET", "rdb-dialect", "redis")


def _write_transactions(node, step):
    for outcome in (b"committed", b"rolled back", b"expired", b"pending"):
        name = b"%b %d" % (outcome, step)
        call(node, "RawKV/RawPut", key=b"deleted by " + name, value=b"still there")
        start_ts = call(node, "Distribution/GetTimestamp").timestamp
        call(node, "RawKV/RawPut", key=b"start of " + name, value=b"%d" % start_ts)
        mutations = [{"key": name, "value": b"written"}, {"key": b"deleted by " + name, "delete": True}]
        ttl_ms = 1 if outcome == b"expired" else 600_000
        reply = call(node, "TransactionalKV/PreWrite", start_ts=start_ts, mutations=mutations, lock_ttl=ttl_ms)
        assert not reply.errors
        if outcome == b"rolled back":
            call(node, "TransactionalKV/Rollback", start_ts=start_ts)
        time.sleep(0.1)
        if outcome != b"pending":
            assert _commit(node, name)[0] == (outcome == b"committed")


def _write_what_expires_soon(node, version):
    deadline = int(time.time()) + SOON
    if version >= 5:
        with _connect_for_search(node, filters_and_extensions.DATABASE) as client:
            filters_and_extensions.write_what_expires(client.execute_command, deadline)
    if version >= 6:
        with _connect_for_search(node, deadlines_and_spellings.DATABASE) as client:
            deadlines_and_spellings.write_what_expires(client.execute_command, deadline)
    with connect(node, db=EXPIRING_DATABASE) as client:
        for key, value in (("small", 1), ("large", "x" * 10_000)):
            client.execute_command("HSETEX", key, "EXAT", deadline, "FIELDS", 2, "a", value, "b", value)
    with closing(aws(node)) as dynamodb:
        table = {"TableName": EXPIRING_TABLE}
        definitions = [{"AttributeName": "ttl", "AttributeType": "N"}]
        dynamodb.create_table(
            **table, KeySchema=_keys("ttl"), AttributeDefinitions=definitions, BillingMode="PAY_PER_REQUEST"
        )
        dynamodb.update_time_to_live(**table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ttl"})
        for ttl in (deadline, YEAR_2100):
            dynamodb.put_item(**table, Item={"ttl": {"N": str(ttl)}})


def _keys(*names):
    return [{"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)]


def _write_dynamodb(dynamodb, step, version):
    table = f"table{step}"
    dynamodb.create_table(
        TableName=table,
        KeySchema=_keys("a", "b"),
        AttributeDefinitions=[{"AttributeName": n, "AttributeType": t} for n, t in ("aS", "bN", "cB", "dS")],
        LocalSecondaryIndexes=[
            {"IndexName": "local", "KeySchema": _keys("a", "c"), "Projection": {"ProjectionType": "KEYS_ONLY"}}
        ],
        GlobalSecondaryIndexes=[
            {"IndexName": "global", "KeySchema": _keys("d", "b"), "Projection": {"ProjectionType": "ALL"}}
        ],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        Tags=[{"Key": "step", "Value": str(step)}],
        BillingMode="PAY_PER_REQUEST",
    )
    dynamodb.update_time_to_live(TableName=table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ttl"})
    if version:  # format 0 has no backups
        enabled = {"PointInTimeRecoveryEnabled": True}
        dynamodb.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=enabled)
        dynamodb.create_backup(TableName="table1", BackupName=f"before-step-{step}")

    def key(n):
        return {"a": {"S": "ab"[n % 2] * (1 + 600 * (n == 7))}, "b": {"N": str(n)}}

    for n in range(12):
        indexed = {"c": {"B": bytes([99 - n])}, "d": {"S": "d"}} if n % 3 else {}
        dynamodb.put_item(TableName=table, Item={**key(n), **indexed, **ITEM, "ttl": {"N": str(YEAR_2100)}})
    change = {"UpdateExpression": "SET d = :d", "ExpressionAttributeValues": {":d": {"S": f"step {step}"}}}
    dynamodb.transact_write_items(
        TransactItems=[
            {"Update": {"TableName": "table1", "Key": key(step), **change}},
            {"Delete": {"TableName": "table1", "Key": key(step + 3)}},
        ]
    )
    if step == 3:
        dynamodb.delete_table(TableName="table2")


# ---- reads ----------------------------------------------------------------------------------------------------------


def read(node, version):
    """Return the answers by the names of their requests, as texts."""
    found = {}
    for database in range(6):
        with connect(node, db=database) as client:
            found |= {f"{database} {name}": answer for name, answer in _read_keys(client.execute_command)}
    with connect(node) as client:
        run = client.execute_command
        found["users"] = run("ACL", "LIST")
        found["functions"] = sorted(run("FUNCTION", "LIST", "WITHCODE")), run("FCALL", "f1", 0)
        found["script"] = run("EVALSHA", redis.commands.core.Script(client, f"{SCRIPT} -- 1").sha, 1, "changed")
        found["setting"] = run("CONFIG", "GET", "hash-max-listpack-entries")
    with connect(node, "password 1", username="reader1") as client:
        found["as a user"] = client.execute_command("GET", "string 3")
    with closing(aws(node)) as dynamodb, closing(aws(node, "dynamodbstreams")) as streams:
        found |= _read_tables(dynamodb, streams)
    changed_at = call(node, "RawKV/RawLatestCommitTS", key=b"changed").ts
    for name, ts in (("raw", 0), ("raw before the last change", changed_at - 1)):
        found[name] = [(pair.key, pair.value) for pair in call(node, "RawKV/RawScanAt", limit=100, ts=ts).kv]
    if version >= 2:
        found |= _read_format_2(node)
    if version >= 3:
        with closing(aws(node)) as dynamodb:
            found["tags of a stream"] = dynamodb.list_tags_of_resource(ResourceArn=_first_stream(dynamodb))["Tags"]
    if version >= 4:
        with _connect_for_search(node) as client:
            found |= json_and_search.read(client.execute_command)
    if version >= 5:
        with _connect_for_search(node, filters_and_extensions.DATABASE) as client:
            found |= filters_and_extensions.read(client.execute_command)
    if version >= 7:
        with connect(node, db=compression_and_removals.DATABASE) as client:
            found |= compression_and_removals.read(client.execute_command)
    if version >= 6:
        with _connect_for_search(node, deadlines_and_spellings.DATABASE) as client:
            found |= deadlines_and_spellings.read(client.execute_command)
        jobs = [b"job 1", b"job 2", b"job 3"]
        last_written_at = call(node, "RawKV/RawLatestCommitTS", key=jobs[0]).ts  # from step 2 on, of its tombstone
        for ts in (0, last_written_at - 1):
            found[f"jobs at {ts}"] = [
                (job.exists, job.value) for job in call(node, "RawKV/RawBatchGet", keys=jobs, ts=ts).values
            ]
    return {name: repr(answer) for name, answer in found.items()}


def _read_keys(run):
    for key in sorted(set(run("KEYS", "*")) - {UNCERTAIN}):
        kind = run("TYPE", key).decode()
        yield f"{key} is", (kind, run("OBJECT", "ENCODING", key), run("PEXPIRETIME", key))
        if kind == "string":
            value = run("GET", key)
        elif kind == "list":
            value = run("LRANGE", key, 0, -1), run("LINDEX", key, 2)
        elif kind == "set":
            members = sorted(run("SMEMBERS", key))
            value = members, run("SMISMEMBER", key, *members)
        elif kind == "hash":
            fields = sorted(run("HKEYS", key))
            value = fields, run("HMGET", key, *fields)
        elif kind == "zset":
            ordered = run("ZRANGE", key, 0, -1, "WITHSCORES")
            ranks = [run("ZRANK", key, member) for member in ordered[::400]]
            value = ordered, ranks, run("ZMSCORE", key, *ordered[::2]), run("ZCOUNT", key, 50, 150)
        else:
            value = run("XINFO", "STREAM", key, "FULL", "COUNT", 0)
        yield f"{key} has", value


def _read_format_2(node):
    """Return what the other requests do not show of the records of format 2."""
    found = {}
    with connect(node) as client:
        run = client.execute_command
        for key in ("small hash with deadlines", "large hash with deadlines"):
            fields = sorted(run("HKEYS", key))
            found[key] = run("HLEN", key), run("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
        found["dialect"] = run("CONFIG", "GET", "rdb-dialect")
        found["function with server"] = run("FCALL", "s1", 0)
    with connect(node, db=6) as client:
        key = "larger than a log entry"
        found[key] = [
            client.execute_command(name, key, *rest) for name, *rest in (["STRLEN"], ["BITCOUNT"], ["BITPOS", 1])
        ]
    found["transactions"] = [_commit(node, name) for name in (b"committed 1", b"rolled back 1", b"expired 1")]
    return found


def _read_tables(dynamodb, streams):
    found = {"backups": dynamodb.list_backups()["BackupSummaries"]}
    for backup in found["backups"]:
        backup["BackupCreationDateTime"] = backup["BackupCreationDateTime"].timestamp()
    for table in set(dynamodb.list_tables()["TableNames"]) - {EXPIRING_TABLE}:
        about = dynamodb.describe_table(TableName=table)["Table"]
        found[f"{table} is"] = (
            [about[name] for name in ("TableId", "KeySchema", "ItemCount", "TableSizeBytes", "LocalSecondaryIndexes")],
            about["CreationDateTime"].timestamp(),
            dynamodb.describe_time_to_live(TableName=table)["TimeToLiveDescription"],
            dynamodb.list_tags_of_resource(ResourceArn=about["TableArn"])["Tags"],
        )
        for index in ({}, {"IndexName": "local"}, {"IndexName": "global"}):
            found[f"{table} {index} has"] = dynamodb.scan(TableName=table, **index)["Items"]
        key = {"a": {"S": "a"}, "b": {"N": "8"}}
        found[f"{table} item"] = dynamodb.get_item(TableName=table, Key=key)["Item"]
        arn = about["LatestStreamArn"]
        (shard,) = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        start = streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")
        found[f"{table} stream"] = [
            (record["eventName"], *map(record["dynamodb"].get, ("SequenceNumber", "OldImage", "NewImage")))
            for record in streams.get_records(ShardIterator=start["ShardIterator"])["Records"]
        ]
    return found


# ---- further work ---------------------------------------------------------------------------------------------------


def check_further_work(node, version):
    """Change the data of step 3 in ways that need the records which no read shows."""
    with connect(node) as client:
        run = client.execute_command
        members = run("ZRANGE", "deep tree", 0, -1)
        moved = members[:600:7]
        for member in moved:
            run("ZINCRBY", "deep tree", 10_000, member)
        assert run("ZRANGE", "deep tree", 0, -1) == [member for member in members if member not in moved] + moved
        if version >= 2:
            _check_redis_of_format_2(run)
    if version >= 4:
        with _connect_for_search(node) as client:
            json_and_search.check_further_work(client.execute_command)
    if version >= 5:
        with _connect_for_search(node, filters_and_extensions.DATABASE) as client:
            filters_and_extensions.check_further_work(client.execute_command)
    if version >= 6:
        with _connect_for_search(node, deadlines_and_spellings.DATABASE) as client:
            deadlines_and_spellings.check_further_work(client.execute_command)
    if version >= 7:
        with connect(node, db=compression_and_removals.DATABASE) as client:
            compression_and_removals.check_further_work(client.execute_command)
    if version < 2:
        return
    with pytest.raises(grpc.RpcError, match="FAILED_PRECONDITION"):
        call(node, "RawKV/RawPut", key=b"pending 3", value=b"locked")
    assert _commit(node, b"pending 3")[0]
    values = [call(node, "RawKV/RawGet", key=key).value for key in (b"pending 3", b"deleted by pending 3")]
    assert values == [b"written", b""]
    with pytest.raises(redis.ResponseError, match="database"), connect(node, "tenant", username="tenant1") as client:
        client.execute_command("SELECT", 1)
    # Only the indexes of deadlines lead to these.
    with connect(node, db=EXPIRING_DATABASE) as client, closing(aws(node)) as dynamodb:
        wait_until(lambda: client.execute_command("DBSIZE") == 0)
        wait_until(lambda: dynamodb.scan(TableName=EXPIRING_TABLE)["Items"] == [{"ttl": {"N": str(YEAR_2100)}}])


def _check_redis_of_format_2(run):
    text = run("GET", "chunks")
    run("SETRANGE", "chunks", 65_000, "x" * 535)
    assert run("GET", "chunks") == text[:65_000] + b"x" * 535 + text[65_535:]
    ids = [id for id, _ in run("XRANGE", "jobs", "-", "+")]
    assert run("XADD", "jobs", "IDMP", "producer", "3 8", "*", "n", 8) == ids[-2]
    assert run("XADD", "jobs", "IDMPAUTO", "other producer", "*", "step", 3) == ids[-1]
    ((_, released),) = run("XREADGROUP", "GROUP", "workers", "next", "CLAIM", 10**9, "STREAMS", "jobs", ">")
    assert [entry[1] for entry in released] == [[b"n", b"5"], [b"n", b"3"]]
    assert run("XTRIM", "jobs", "ACKED", "MAXLEN", 0) == 1
    assert [id for id, _ in run("XRANGE", "jobs", "-", "+")] == ids[:-3] + ids[-2:]
