"""What a renewed TTL adds to the archive, and what a change of one index costs beside many others."""

from __future__ import annotations

import subprocess
import time
from array import array
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from random import Random
from statistics import median

import redis

from tests.bench.growth.servers import cpu_seconds_at_rest
from tests.bench.upkeep.setup import Rows, Setup
from tests.kit.clusters.local_cluster import Node
from tests.kit.eventually import wait_until

_DOCUMENTS, _DIMENSIONS = 256, 256
_REWRITE_AGE_SECONDS = 72
"""At this age, the segment is due if it has a deleted document, and the default of search-erase-delay holds."""
_OBSERVED_SECONDS = 14
"""In this time, a new row is sealed and archived."""
_FEW, _MANY = 90, 900
_MOST_REPETITIONS, _MOST_SECONDS = 40, 10.0
_EXPIRING = 20
_REST_SECONDS = 0.01


@contextmanager
def _archive_of(setup: Setup, node: Node) -> Iterator[Path]:
    archive = node.data_dir.parent / "archive"
    flags = ["--address", node.address, "--raftDataDir", str(node.data_dir)]
    with (node.data_dir.parent / "archiver.log").open("wb") as log:
        command = [*setup.executable, "archive", str(archive), *flags]
        archiver = subprocess.Popen(command, env=setup.environment, stdout=log, stderr=log)
    try:
        wait_until(lambda: any(archive.rglob("*.backup")), "the archive has its first backup")
        yield archive
    finally:
        archiver.kill()
        archiver.wait()


def _growth(archive: Path, change: Callable[[], object]) -> int:
    def size_bytes() -> int:
        return sum(file.stat().st_size for file in archive.rglob("*.entries"))

    before = size_bytes()
    change()
    time.sleep(_OBSERVED_SECONDS)
    return size_bytes() - before


def renewed_ttl(setup: Setup) -> Rows:
    with setup.node() as node, node.redis(retry=None) as client:
        rng = Random(1)
        for number in range(_DOCUMENTS):
            vector = array("f", [rng.random() for _ in range(_DIMENSIONS)]).tobytes()
            client.hset(f"doc:{number}", mapping={"vector": vector, "views": 0})
            client.expire(f"doc:{number}", 3600)
        field = f"vector VECTOR FLAT 6 TYPE FLOAT32 DIM {_DIMENSIONS} DISTANCE_METRIC L2"
        client.execute_command("FT.CREATE", "index", "SCHEMA", *field.split())
        wait_until(lambda: client.info("search").get("search_segments") == 1, "the documents are sealed")
        due_at = time.monotonic() + _REWRITE_AGE_SECONDS
        with _archive_of(setup, node) as archive:
            time.sleep(max(0, due_at - time.monotonic() - 2 * _OBSERVED_SECONDS + 3))
            edit = _growth(archive, partial(client.hincrby, "doc:0", "views"))
            renewal = _growth(archive, partial(client.expire, "doc:1", 7200))
    yield "Bytes in the archive for a renewed TTL, beside an edit", f"{renewal / edit:.1f} times ({renewal} and {edit})"


def _cpu_seconds_after_upkeep(node: Node) -> float:
    """Wait until the node has finished the background work that a command has caused."""
    seconds = cpu_seconds_at_rest(node.pid)
    while True:
        time.sleep(_REST_SECONDS)
        before, seconds = seconds, cpu_seconds_at_rest(node.pid)
        if seconds - before < _REST_SECONDS / 50:
            return seconds


def _create(name: str, idle_seconds: int = 86400) -> str:
    return f"FT.CREATE {name} PREFIX 1 {name}: TEMPORARY {idle_seconds} SCHEMA text TEXT"


def _run_together(client: redis.Redis, commands: list[str]) -> None:
    with client.pipeline(transaction=True) as transaction:
        for command in commands:
            transaction.execute_command(*command.split())
        transaction.execute()


def _costs_of_commands(node: Node, client: redis.Redis) -> dict[str, float]:
    commands = [
        _create("measured"),
        "FT.ALTER measured SCHEMA ADD tag TAG",
        "FT.ALIASADD alias measured",
        "FT.ALIASDEL alias",
        "FT.DROPINDEX measured",
    ]
    samples: dict[str, list[float]] = {command.split()[0]: [] for command in commands}
    seconds, ends_at = _cpu_seconds_after_upkeep(node), time.monotonic() + _MOST_SECONDS
    for _ in range(_MOST_REPETITIONS):
        for command in commands:
            client.execute_command(*command.split())
            before, seconds = seconds, _cpu_seconds_after_upkeep(node)
            samples[command.split()[0]].append(seconds - before)
        if time.monotonic() > ends_at:
            break
    return {name: median(costs) for name, costs in samples.items()}


def _cost_of_expiry(node: Node, client: redis.Redis) -> float:
    names = [f"brief{number}" for number in range(_EXPIRING)]
    _run_together(client, [command for name in names for command in (_create(name, 3), f"HSET {name}:1 text word")])
    before = _cpu_seconds_after_upkeep(node)
    time.sleep(3)
    wait_until(lambda: not client.dbsize(), "the indexes have expired")
    return (_cpu_seconds_after_upkeep(node) - before) / _EXPIRING


def index_creation(setup: Setup) -> Rows:
    costs = []
    with setup.node() as node, node.redis(retry=None, socket_timeout=120) as client:
        for numbers in (range(_FEW), range(_FEW, _MANY)):
            _run_together(client, [_create(f"user{number}") for number in numbers])
            costs.append(_costs_of_commands(node, client) | {"an expiry": _cost_of_expiry(node, client)})
    for name, few in costs[0].items():
        many = costs[1][name]
        result = f"{many / few:.1f} times ({1000 * many:.2f} and {1000 * few:.2f} ms)"
        yield f"CPU time of {name}, {_MANY} indexes beside {_FEW}", result
