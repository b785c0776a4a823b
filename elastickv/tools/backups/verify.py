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
from itertools import islice
from pathlib import Path
from typing import Any, Final

import redis
import xxhash

from elastickv.clock import SystemClock
from elastickv.config.flags import ENVIRONMENT_PREFIX
from elastickv.dynamodb_api.model.signature import sign
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.keyspace import USERS_KEY
from elastickv.kv.views.view import View
from elastickv.long_work import Kind, Work
from elastickv.metadata import access_keys
from elastickv.raft.types import Entry
from elastickv.redis_api.table import modules
from elastickv.redis_api.values.kinds import KINDS
from elastickv.storage.backup_file import BackupReader, encode_pair
from elastickv.storage.codec import Corruption
from elastickv.storage.engine import WriteBatch
from elastickv.storage.state.fixed_state import LmdbFixedState
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.long_scans import long_scans
from elastickv.tools.backups.index_check import check_dictionaries, check_indexes
from elastickv.tools.backups.key_sample import KeySample
from elastickv.tools.recovery.directories import restore

_START_SECONDS: Final = 120.0
_KEYS_OF_EACH_TYPE: Final = 3
_PAIRS_PER_STEP: Final = 1000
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


def verify(
    reader: BackupReader, scratch: Path, later: Iterable[Sequence[Entry]] = (), work: Work | None = None
) -> Verified:
    """Restore a backup into `scratch`, check the data, and read from a node that runs with them.

    Raises Corruption, KvError and OSError when the backup cannot be used. `scratch` must be empty.
    """
    work = work or Work(Kind.VERIFY)
    with _reserved_port() as raft_port:
        restore(reader, scratch, _ID, f"127.0.0.1:{raft_port}", later=later, work=work)
        assert reader.end is not None
        sample, indexes = _check(scratch, "" if later else reader.end.digest, reader.read_bytes, work)
        work.begin_step("reading from a node")
        with _reserved_port() as redis_port, _reserved_port() as dynamo_port:
            keys, tables = _read_from_node(scratch, sample, raft_port, redis_port, dynamo_port)
    return Verified(reader.end.keys, reader.end.digest, keys, tables, indexes)


def _read_from_node(
    scratch: Path, sample: KeySample, raft_port: int, redis_port: int, dynamo_port: int
) -> tuple[dict[str, int], int]:
    """Run a node with the restored data. Return how many keys of each type, and how many tables, were read."""
    _remove_credentials(scratch)
    password = secrets.token_hex(16)
    password_file, key_file = scratch / "password", scratch / "access-key"
    password_file.write_text(password)
    key_file.write_text(f"{_ID} {password}")
    flags = {
        "raftId": _ID,
        "raftDataDir": scratch,
        "address": f"127.0.0.1:{raft_port}",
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
            return _read_redis(client, sample), _read_dynamodb(dynamo_port, password)
        except (redis.RedisError, http.client.HTTPException) as error:
            raise Corruption(f"the restored data cannot be read: {error}") from error


def _check(path: Path, digest: str, size_bytes: int, work: Work) -> tuple[KeySample, int]:
    """Read the restored data, which must have this digest unless it is empty. Also return the number of indexes."""
    with long_scans(path / "state", work) as state:
        view = View(state, HybridClock(SystemClock()))
        sample = KeySample(view, time.time_ns() // 10**6)
        work.begin_step("comparing", size_bytes)
        found = _read_everything(state.fixed_state, sample, work)
        if digest and found != digest:
            raise Corruption("the restored data differs from the backup")
        work.begin_step("checking the indexes")
        indexes = check_indexes(view)
        check_dictionaries(view)
        return sample, indexes


def _remove_credentials(path: Path) -> None:
    """Remove the users and access keys from the restored copy, so that the node has only those of its flags."""
    with closing(LmdbEngine(path / "state")) as engine:
        engine.write(WriteBatch(engine.applied(), {USERS_KEY: None, access_keys.RECORD: None}))


@contextmanager
def _reserved_port() -> Iterator[int]:
    """The system gives this port to no other program during the block, which may last for hours."""
    with socket.socket() as reservation:
        reservation.bind(("127.0.0.1", 0))
        # The node can listen at the same port, because this socket does not listen.
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, True)
        yield reservation.getsockname()[1]


def _read_everything(state: LmdbFixedState, sample: KeySample, work: Work) -> str:
    """Test the checksum of each record, fill the sample, and return the digest."""
    total, pairs = xxhash.xxh3_128(), state.everything()
    while True:
        size = 0
        for key, value in islice(pairs, _PAIRS_PER_STEP):
            record = encode_pair(key, value)
            total.update(record)
            size += len(record)
            sample.offer(key, value)
        if not size:
            return total.hexdigest()
        work.advance(size)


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


def _read_redis(client: redis.Redis, sample: KeySample) -> dict[str, int]:
    """Read some keys of each type, in any database."""
    found: Counter[str] = Counter()
    for type, keys in sample.keys.items():
        kind, name = KINDS[type], type.name.lower()
        if kind.module:  # its keys stay while it is turned off; this only changes the copy
            client.config_set(modules.SETTING, "yes")
        for database, key in keys:
            client.select(database)
            if client.exists(key):  # it may have expired meanwhile
                command, *arguments = kind.read_command
                client.execute_command(command, key, *arguments)  # type: ignore[no-untyped-call]
                found[name] += 1
            if found[name] == _KEYS_OF_EACH_TYPE:
                break
    return dict(found)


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
