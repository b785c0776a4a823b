"""Writes keys of every type that both APIs have in all releases, or checks that they have not changed.

    python -m tests.kit.clients.every_type write 10.213.67.13 FILE
    python -m tests.kit.clients.every_type check 10.213.67.13 FILE
    python -m tests.kit.clients.every_type digest 10.213.67.13

The Molecule scenarios use this. The password of Redis is in REDISCLI_AUTH. ELASTICKV_TLS_CA_FILE has the path of the
authority's certificate, or is empty without TLS. If the nodes need them, ELASTICKV_TLS_CERT_FILE and _KEY_FILE name the
client's certificate, and AWS's variables its access key. FILE contains what the nodes return after the data was
written. `digest` shows the number of all Redis keys, and a digest of them and their values.
"""

from __future__ import annotations

import hashlib
import json
import os
import sys
from pathlib import Path
from typing import Any

import boto3
import redis
from botocore.config import Config

PREFIX = "kept:"
TABLE = "kept"


def write(store: redis.Redis, dynamodb: Any) -> None:
    store.set(f"{PREFIX}string", b"\0\xff")
    store.setbit(f"{PREFIX}bitmap", 1000, 1)
    store.set(f"{PREFIX}expires", "in a year", ex=365 * 86_400)
    store.hset(f"{PREFIX}hash", mapping={f"field{i}": i for i in range(1000)})
    store.rpush(f"{PREFIX}list", *range(1000))
    store.sadd(f"{PREFIX}set", *range(1000))
    store.zadd(f"{PREFIX}sorted set", {f"member{i}": i / 3 for i in range(1000)})
    store.geoadd(f"{PREFIX}places", (13.4, 52.5, "Berlin"))
    store.pfadd(f"{PREFIX}hyperloglog", *range(1000))
    for i in range(100):
        store.xadd(f"{PREFIX}stream", {"n": i}, id=f"{i + 1}-1")
    store.xgroup_create(f"{PREFIX}stream", "readers", id="0")
    store.xreadgroup("readers", "first", {f"{PREFIX}stream": ">"}, count=10)
    store.function_load("#!lua name=kept\nredis.register_function('kept', function() return 'kept' end)")
    dynamodb.create_table(
        TableName=TABLE,
        KeySchema=[{"AttributeName": "a", "KeyType": "HASH"}, {"AttributeName": "b", "KeyType": "RANGE"}],
        AttributeDefinitions=[
            {"AttributeName": "a", "AttributeType": "S"},
            {"AttributeName": "b", "AttributeType": "N"},
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    values = {
        "text": {"S": "ä"}, "number": {"N": "1.5"}, "bytes": {"B": b"\0"}, "yes": {"BOOL": True},
        "nothing": {"NULL": True}, "list": {"L": [{"S": "x"}]}, "map": {"M": {"x": {"N": "1"}}},
        "texts": {"SS": ["x", "y"]}, "numbers": {"NS": ["1", "2"]}, "binaries": {"BS": [b"x"]},
    }  # fmt: skip
    for i in range(100):
        dynamodb.put_item(TableName=TABLE, Item={"a": {"S": "a"}, "b": {"N": str(i)}, **values})


def read(store: redis.Redis, dynamodb: Any) -> dict[str, str]:
    """Return the serialized values. Strings are read plainly, because releases compress their DUMP differently."""
    found = {
        key.decode(): repr(store.get(key) if store.type(key) == b"string" else store.dump(key))
        for key in sorted(store.scan_iter(f"{PREFIX}*", count=1000))
    }
    found["function"] = repr(store.fcall("kept", 0))
    found["expires"] = str(store.expiretime(f"{PREFIX}expires"))
    found["pending"] = repr(store.xpending(f"{PREFIX}stream", "readers"))
    found["items"] = repr(dynamodb.query(
        TableName=TABLE, KeyConditionExpression="a = :a", ExpressionAttributeValues={":a": {"S": "a"}}
    )["Items"])  # fmt: skip
    return found


def digest(store: redis.Redis) -> str:
    total = hashlib.sha256()
    keys = sorted(set(store.scan_iter(count=1000)) - {b"elastickv:health"})  # each playbook gives it a new deadline
    for key in keys:
        total.update(repr((key, store.dump(key), store.pexpiretime(key))).encode())
    return f"{len(keys)} keys {total.hexdigest()}"


def clients(
    redis_address: str,
    dynamo_address: str,
    password: str = "",
    authority: str = "",
    certificate: tuple[str, str] | None = None,
    access_key: tuple[str, str] = ("a", "a"),
) -> tuple[redis.Redis, Any]:
    """Return a client for each API. They use TLS if the certificate of the authority is given."""
    host, _, port = redis_address.rpartition(":")
    tls: dict[str, Any] = {"ssl": True, "ssl_ca_certs": authority} if authority else {}
    tls |= dict(zip(("ssl_certfile", "ssl_keyfile"), certificate or (), strict=False))
    return redis.Redis(host, int(port), password=password or None, socket_timeout=10, **tls), boto3.client(
        "dynamodb",
        "local",
        endpoint_url=f"{'https' if authority else 'http'}://{dynamo_address}",
        verify=authority or None,
        aws_access_key_id=access_key[0],
        aws_secret_access_key=access_key[1],
        config=Config(client_cert=certificate),
    )


def clients_of_environment(host: str) -> tuple[redis.Redis, Any]:
    get = os.environ.get
    certificate = (get("ELASTICKV_TLS_CERT_FILE", ""), get("ELASTICKV_TLS_KEY_FILE", ""))
    return clients(
        f"{host}:6379",
        f"{host}:8000",
        os.environ["REDISCLI_AUTH"],
        os.environ["ELASTICKV_TLS_CA_FILE"],
        certificate if all(certificate) else None,
        (get("AWS_ACCESS_KEY_ID", "a"), get("AWS_SECRET_ACCESS_KEY", "a")),
    )


def main(action: str, host: str, file: str = "") -> int:
    store, dynamodb = clients_of_environment(host)
    if action == "digest":
        sys.stdout.write(f"{digest(store)}\n")
        return 0
    if action == "write":
        write(store, dynamodb)
        Path(file).write_text(json.dumps(read(store, dynamodb)), encoding="utf-8")
        return 0
    before, now = json.loads(Path(file).read_text(encoding="utf-8")), read(store, dynamodb)
    changed = [name for name in before.keys() | now.keys() if before.get(name) != now.get(name)]
    sys.stdout.write(f"{len(before)} values, changed: {', '.join(sorted(changed)) or 'none'}\n")
    return 1 if changed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
