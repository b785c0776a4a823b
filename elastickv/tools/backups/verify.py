"""Proves that a backup can be used: restores it, compares the data, and reads keys of every type from a node."""

from __future__ import annotations

import http.client
import json
import os
import secrets
import socket
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, cast

import redis
import xxhash

from elastickv.clock import SystemClock
from elastickv.config.flags import ENVIRONMENT_PREFIX
from elastickv.dynamodb_api.model.signature import sign
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.keyspace import USERS_KEY
from elastickv.kv.view import View
from elastickv.metadata import access_keys
from elastickv.raft.types import Entry
from elastickv.redis_api.table import modules
from elastickv.redis_api.values.kinds import KINDS, TYPE_OF_REPLY
from elastickv.storage.backup_file import BackupReader, encode_pair
from elastickv.storage.codec import Corruption
from elastickv.storage.engine import WriteBatch
from elastickv.storage.lmdb_engine import LmdbEngine
from elastickv.tools.backups.index_check import check_dictionaries, check_indexes
from elastickv.tools.recovery.directories import restore

_START_SECONDS: Final = 120.0
_KEYS_OF_EACH_TYPE: Final = 3
_KEYS_TO_SEARCH: Final = 100_000
_MAX_DATABASES: Final = 1 << 14
_ID: Final = "verify"


@dataclass(frozen=True, slots=True)
class Verified:
    keys: int
    """The number of records, as in `elastickv backup`."""
    digest: str
    redis_keys: dict[str, int]
    """How many keys were read, by type."""
    dynamodb_tables: int
    """How many tables were read."""
    search_indexes: int
    """How many indexes were checked."""


def verify(reader: BackupReader, scratch: Path, later: Iterable[Sequence[Entry]] = ()) -> Verified:
    """Restore a backup into `scratch`, check the data, and read from a node that runs with them.

    Raises Corruption, KvError and OSError when the backup cannot be used. `scratch` must be empty.
    """
    raft, redis_port, dynamo_port = _free_ports(3)
    restore(reader, scratch, _ID, f"127.0.0.1:{raft}", later=later)
    assert reader.end is not None
    if not later and _digest(scratch) != reader.end.digest:
        raise Corruption("the restored data differs from the backup")
    with closing(LmdbEngine(scratch / "state")) as engine:
        view = View(engine, HybridClock(SystemClock()))
        indexes = check_indexes(view)
        check_dictionaries(view)
    _remove_credentials(scratch)
    password = secrets.token_hex(16)
    password_file, key_file = scratch / "password", scratch / "access-key"
    password_file.write_text(password)
    key_file.write_text(f"{_ID} {password}")
    flags = {
        "raftId": _ID,
        "raftDataDir": scratch,
        "address": f"127.0.0.1:{raft}",
        "redisAddress": f"127.0.0.1:{redis_port}",
        "dynamoAddress": f"127.0.0.1:{dynamo_port}",
        "redisRequirePassFile": password_file,
        "dynamoCredentialsFile": key_file,
        "metricsAddress": "",
        "redisDatabases": _MAX_DATABASES,
        "logLevel": "error",
    }
    with (
        _running([f"--{name}={value}" for name, value in flags.items()]) as process,
        closing(redis.Redis("127.0.0.1", redis_port, password=password, socket_timeout=60)) as client,
    ):
        _wait_until_it_answers(client, process)
        try:
            keys, tables = _read_redis(client), _read_dynamodb(dynamo_port, password)
        except (redis.RedisError, http.client.HTTPException) as error:
            raise Corruption(f"the restored data cannot be read: {error}") from error
        return Verified(reader.end.keys, reader.end.digest, keys, tables, indexes)


def _remove_credentials(path: Path) -> None:
    """Remove the users and access keys from the restored copy, so that the node has only those of its flags."""
    with closing(LmdbEngine(path / "state")) as engine:
        engine.write(WriteBatch(engine.applied(), {USERS_KEY: None, access_keys.RECORD: None}))


def _free_ports(count: int) -> list[int]:
    probes = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [int(probe.getsockname()[1]) for probe in probes]
    for probe in probes:
        probe.close()
    return ports


def _digest(path: Path) -> str:
    total = xxhash.xxh3_128()
    with closing(LmdbEngine(path / "state")) as engine:
        for key, value in engine.scan(b"", b""):
            total.update(encode_pair(key, value))
    return total.hexdigest()


@contextmanager
def _running(flags: Sequence[str]) -> Iterator[subprocess.Popen[bytes]]:
    # Settings for the nodes of a cluster do not apply to this one.
    environment = {name: value for name, value in os.environ.items() if not name.startswith(ENVIRONMENT_PREFIX)}
    command = [sys.executable, "-m", "elastickv", "serve", *flags]
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, env=environment)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def _wait_until_it_answers(client: redis.Redis, process: subprocess.Popen[bytes]) -> None:
    end = time.monotonic() + _START_SECONDS
    while True:
        try:
            client.dbsize()
            return
        except redis.RedisError as error:
            if process.poll() is not None or time.monotonic() > end:
                raise Corruption(f"a node does not start with the restored data: {error}") from error
            time.sleep(0.1)


def _read_redis(client: redis.Redis) -> dict[str, int]:
    """Read some keys of each type, in any database."""
    found: Counter[str] = Counter()
    for number, key in enumerate(_keys(client)):
        reply = cast(bytes, client.type(key))
        type = None if reply == b"none" else TYPE_OF_REPLY[reply]
        if type is not None and found[name := type.name.lower()] < _KEYS_OF_EACH_TYPE:
            kind = KINDS[type]
            if kind.module:  # its keys stay while it is turned off; this only changes the copy
                client.config_set(modules.SETTING, "yes")
            command, *arguments = kind.read_command
            client.execute_command(command, key, *arguments)  # type: ignore[no-untyped-call]
            found[name] += 1
        if number > _KEYS_TO_SEARCH:
            break
    return dict(found)


def _keys(client: redis.Redis) -> Iterator[bytes]:
    for name in client.info("keyspace"):
        client.select(int(name.removeprefix("db")))
        yield from client.scan_iter(count=1000)


def _read_dynamodb(port: int, secret: str) -> int:
    """Read an item of each table."""
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:

        def ask(operation: str, request: dict[str, Any]) -> Any:
            body = json.dumps(request).encode()
            headers = {
                "content-type": "application/x-amz-json-1.0",
                "host": f"127.0.0.1:{port}",
                "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
                "x-amz-target": f"DynamoDB_20120810.{operation}",
            }
            connection.request("POST", "/", body, {**headers, "authorization": sign(_ID, secret, headers, body)})
            response = connection.getresponse()
            answer = json.loads(response.read())
            if response.status != http.HTTPStatus.OK:
                raise Corruption(f"{operation} failed with the restored data: {answer}")
            return answer

        count = 0
        request: dict[str, Any] = {}
        while True:
            page = ask("ListTables", request)
            for table in page["TableNames"]:
                # A table that is being restored has no items yet.
                if ask("DescribeTable", {"TableName": table})["Table"]["TableStatus"] != "CREATING":
                    ask("Scan", {"TableName": table, "Limit": 1})
                    count += 1
            if "LastEvaluatedTableName" not in page:
                return count
            request = {"ExclusiveStartTableName": page["LastEvaluatedTableName"]}
