"""The stored bytes for each byte of keys and values."""

from __future__ import annotations

import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from random import Random

import orjson
import redis

from elastickv.storage.state.lmdb_engine import LmdbEngine
from images import conda_forge
from tests.bench.small.data import PUT_ITEM, Command, DataSet
from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network

FLUSHES = 16
CHURN_ROUNDS = 4
"""Each round replaces half of the records."""
_TABLE = "packages"
_ERASING = re.compile(r"^elastickv_storage_deleted_ranges\S* [1-9]", re.MULTILINE)


def _in_flushes(commands: Sequence[Command], send: Callable[[Sequence[Command]], object]) -> None:
    for part in range(FLUSHES):
        send(commands[len(commands) * part // FLUSHES : len(commands) * (part + 1) // FLUSHES])


def _pipeline(client: redis.Redis, commands: Sequence[Command]) -> None:
    pipeline = client.pipeline(transaction=False)
    for name, *words in commands:
        pipeline.execute_command("SET" if name == PUT_ITEM else name, *words)
    pipeline.execute()


def _item_request(command: Command) -> dict[str, object]:
    key = {"id": {"S": command[1]}}
    if command[0] != PUT_ITEM:
        return {"DeleteRequest": {"Key": key}}
    return {"PutRequest": {"Item": key | {name: {"S": text} for name, text in orjson.loads(command[2]).items()}}}


def _write(node: Node, commands: Sequence[Command]) -> None:
    with node.redis(socket_timeout=600) as client:
        if commands[0][0].endswith("Item"):
            with closing(dynamo_client.client(f"http://{node.dynamo_address}")) as dynamodb:
                if not dynamodb.list_tables()["TableNames"]:
                    dynamodb.create_table(
                        TableName=_TABLE,
                        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                        BillingMode="PAY_PER_REQUEST",
                    )
                for first in range(0, len(commands), 25):
                    requests = list(map(_item_request, commands[first : first + 25]))
                    assert not dynamodb.batch_write_item(RequestItems={_TABLE: requests})["UnprocessedItems"]
        else:
            _pipeline(client, commands)
        client.save()


def _used_bytes(cluster: LocalCluster, commands: Sequence[Command]) -> int:
    """Return the size of the file without its free pages, after these commands."""
    (node,) = cluster.nodes
    with cluster:
        cluster.wait_until_ready()
        _in_flushes(commands, lambda part: _write(node, part))
        cluster.wait_until(lambda: not _ERASING.search(node.http("/metrics")[1]), "the end of the deletions")
        cluster.stop()
    with closing(LmdbEngine(node.data_dir / "state")) as engine:
        return engine.used_bytes()


def of_elastickv(cluster: LocalCluster, data: DataSet, *, with_churn: bool) -> list[float]:
    """Return the figure after the records were written, and again after the churn."""
    numbers, rng = list(range(data.records)), Random(3)
    figures = [_used_bytes(cluster, list(map(data.command, numbers))) / sum(map(data.size_bytes, numbers))]
    if with_churn:
        commands = []
        for turn in range(CHURN_ROUNDS):
            for place in rng.sample(range(data.records), data.records // 2):
                old, numbers[place] = numbers[place], (turn + 1) * data.records + place
                commands += data.command(numbers[place]), data.removal(old)
        figures.append(_used_bytes(cluster, commands) / sum(map(data.size_bytes, numbers)))
    return figures


@contextmanager
def _kvrocks(directory: Path) -> Iterator[redis.Redis]:
    host = f"{fresh_network()}11"
    options = {"bind": host, "dir": directory, "rocksdb.compression": "snappy", "rocksdb.compression_start_level": 0}
    directory.mkdir()
    command = [
        conda_forge.program("kvrocks"),
        *(word for name, value in options.items() for word in (f"--{name}", str(value))),
    ]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as process:
        try:
            retry = redis.retry.Retry(redis.backoff.ConstantBackoff(0.1), 100)
            with redis.Redis(host, 6666, protocol=2, socket_timeout=600, retry=retry) as client:
                yield client
        finally:
            process.terminate()


def of_kvrocks(directory: Path, data: DataSet) -> float:
    """With Snappy on all levels, and fully compacted."""
    with _kvrocks(directory) as client:
        _in_flushes(list(map(data.command, range(data.records))), lambda part: _pipeline(client, part))
        client.execute_command("COMPACT")
        deadline = time.monotonic() + 600
        while client.info("rocksdb")["is_compacting"] == "yes":
            assert time.monotonic() < deadline, "Kvrocks does not end its compaction"
            time.sleep(0.1)
        stored_bytes = sum(file.stat().st_size for file in directory.rglob("*.sst"))
    assert stored_bytes
    return stored_bytes / sum(map(data.size_bytes, range(data.records)))
