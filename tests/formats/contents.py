"""Data of every type of all APIs, written through a node, and all that a node answers about them.

The data are written in three steps, so that a node can have some in its state, and changes of them only in its log.
"""

from __future__ import annotations

from contextlib import closing
from random import Random

import boto3
import grpc
import redis
from botocore.config import Config

from elastickv.pb import rawkv_pb2 as raw

FLAG_PASSWORD = "in the flag"
PASSWORD = "changed"
"""Replaces the password of --redisRequirePass, which must not come back."""
ACCESS_KEY, SECRET_KEY = "KEPT", "only-for-these-tests"
YEAR_2100 = 4_102_444_800
SCRIPT = "return redis.call('GET', KEYS[1])"
UNCERTAIN = b"never acknowledged"
"""A key that may exist or not."""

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


def aws(node, service="dynamodb"):
    return boto3.client(
        service,
        "local",
        endpoint_url=f"http://{node.dynamo_address}",
        aws_access_key_id=ACCESS_KEY,
        aws_secret_access_key=SECRET_KEY,
        config=Config(retries={"total_max_attempts": 1}),
    )


def call_raw(node, method, **fields):
    request, response = getattr(raw, f"Raw{method}Request"), getattr(raw, f"Raw{method}Response")
    with grpc.insecure_channel(node.address, [("grpc.enable_http_proxy", 0)]) as channel:
        call = channel.unary_unary(f"/RawKV/Raw{method}", request.SerializeToString, response.FromString)
        return call(request(**fields), timeout=30)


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
        call_raw(node, "Put", key=key, value=b"\0%d" % step)
    call_raw(node, "Delete", key=b"step %d" % (step - 2))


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


def read(node):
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
    changed_at = call_raw(node, "LatestCommitTS", key=b"changed").ts
    for name, ts in (("raw", 0), ("raw before the last change", changed_at - 1)):
        found[name] = [(pair.key, pair.value) for pair in call_raw(node, "ScanAt", limit=100, ts=ts).kv]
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


def _read_tables(dynamodb, streams):
    found = {"backups": dynamodb.list_backups()["BackupSummaries"]}
    for backup in found["backups"]:
        backup["BackupCreationDateTime"] = backup["BackupCreationDateTime"].timestamp()
    for table in dynamodb.list_tables()["TableNames"]:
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
