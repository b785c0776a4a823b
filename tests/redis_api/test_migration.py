"""`elastickv import` and `elastickv export`, with a source that sends prepared data and a node with a manual clock."""

from __future__ import annotations

import asyncio
import io
import signal
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import redis.asyncio

from elastickv.redis_api.migration import command
from elastickv.redis_api.migration.expiry import POSTPONED_MS, with_postponed_expiry
from elastickv.redis_api.migration.rdb_file import Key, RdbReader
from elastickv.redis_api.migration.replication import ReplicationError
from tests.kit.redis_node import RedisNode

PAST, FUTURE = 1000, 4_000_000_000_123


@pytest.fixture(autouse=True)
def without_signal_handlers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(signal, "signal", lambda *_: None)


async def ask(node: RedisNode, text: str, database: int = 0) -> Any:
    client: Any = redis.asyncio.Redis(port=node.port, db=database)
    async with client:
        return await client.execute_command(*text.split())


async def run(node: RedisNode, subcommand: Any, *words: str) -> int:
    return int(await asyncio.to_thread(subcommand, [*words, "--redisAddress", f"127.0.0.1:{node.port}"], {}, print))


def ending(items: list[Any], end: type[BaseException]) -> Iterator[Any]:
    yield from items
    raise end


def use_source(monkeypatch: pytest.MonkeyPatch, rdb: Any, changes: list[str], end: type[BaseException]) -> None:
    commands = ending([(change.encode().split(), 1) for change in changes], end)
    source = SimpleNamespace(rdb=rdb, commands=lambda: commands, offset=0, close=lambda: None)
    monkeypatch.setattr(command, "Replication", lambda *_: source)


@pytest.mark.parametrize("end", [KeyboardInterrupt, ReplicationError])
async def test_keys_that_the_source_renews_are_not_lost(
    node: RedisNode, monkeypatch: pytest.MonkeyPatch, end: type[BaseException]
) -> None:
    await ask(node, "HSET own user ann")
    await ask(node, f"PEXPIREAT own {FUTURE}")
    payload = await ask(node, "DUMP own")
    keys = [Key(0, b"session", payload, PAST), Key(0, b"expired", payload, PAST), Key(0, b"lasting", payload, 0)]
    changes = [
        f"PEXPIREAT session {PAST + 1}",
        f"PEXPIREAT session {FUTURE} GT",
        "HSET session page 2",
        "SELECT 3",
        f"SET counter 5 PXAT {PAST}",
        "INCR counter",
        "RENAME counter renamed",
        f"PEXPIREAT renamed {FUTURE}",
    ]
    use_source(monkeypatch, keys, changes, end)
    assert await run(node, command.import_, "redis://old") == (0 if end is KeyboardInterrupt else 1)
    if end is ReplicationError:
        assert await ask(node, "EXISTS expired")
        for _ in range(2):
            assert await run(node, command.import_, "--finish") == 0
    assert await ask(node, "HLEN session") == 2
    times = [await ask(node, f"PEXPIRETIME {key}") for key in ("session", "expired", "lasting", "own")]
    assert times == [FUTURE, -2, -1, FUTURE]
    assert (await ask(node, "GET renamed", 3), await ask(node, "PEXPIRETIME renamed", 3)) == (b"6", FUTURE)


@pytest.mark.parametrize(
    ("sent", "forwarded"),
    [
        ("set px px nx px 5", f"set px px nx px {POSTPONED_MS + 5}"),
        ("SET k v EX 5 NX", f"SET k v EX {POSTPONED_MS // 1000 + 5} NX"),
        ("SETEX k 5 v", f"SETEX k {POSTPONED_MS // 1000 + 5} v"),
        ("RESTORE k 5 v ABSTTL", f"RESTORE k {POSTPONED_MS + 5} v ABSTTL"),
        ("RESTORE k 0 v", "RESTORE k 0 v"),
        ("SET k EX KEEPTTL", "SET k EX KEEPTTL"),
        (f"PEXPIREAT k {2**63 - 1}", f"PEXPIREAT k {2**63 - 1}"),
    ],
)
def test_only_the_time_of_a_command_is_postponed(sent: str, forwarded: str) -> None:
    assert with_postponed_expiry(sent.encode().split()) == forwarded.encode().split()


async def test_an_interrupted_copy_fails(node: RedisNode, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    use_source(monkeypatch, ending([], KeyboardInterrupt), [], KeyboardInterrupt)
    assert await run(node, command.import_, "redis://old") == 1
    monkeypatch.setattr(command, "export", lambda *_: ending([], KeyboardInterrupt))
    assert await run(node, command.export_, str(tmp_path / "dump.rdb")) == 1


async def test_all_databases_are_exported(node: RedisNode, tmp_path: Path) -> None:
    await ask(node, "SET a 1")
    await ask(node, "SET b 1", 3)
    file = tmp_path / "dump.rdb"
    assert await run(node, command.export_, str(file)) == 0
    assert [key[:2] for key in RdbReader(io.BytesIO(file.read_bytes()))] == [(0, b"a"), (3, b"b")]
