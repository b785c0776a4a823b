"""SYNC and REPLCONF: real programs download an RDB file, and real servers load it."""

from __future__ import annotations

import asyncio
import signal
import subprocess
import tracemalloc
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
import redis

from elastickv.errors import Fault, KvError
from elastickv.redis_api.commands import sync
from elastickv.redis_api.values import rdb_saving
from elastickv.tools.export import export_
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import pipeline
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually, wait_until
from tests.kit.references.redis_server import RedisReference, Server, running_redis_server
from tests.kit.tools import program

FUTURE = 4_000_000_000_123
LIBRARY = "#!lua name=kept\nredis.register_function('kept', function() return 7 end)"
REQUEST = pipeline("REPLCONF capa eof rdb-only 1", "SYNC")
LONG = b"k" * 600
QUESTIONS = [
    ("DBSIZE",),
    *(("GET", name) for name in ("", "number", "large", LONG, "expired")),
    *(("PEXPIRETIME", name) for name in ("number", LONG, "list300")),
    *(("LRANGE", f"list{size}", 0, -1) for size in (3, 300)),
    *(("SORT", f"set{size}", "ALPHA") for size in (3, 300)),
    *(("ZRANGE", f"zset{size}", 0, -1) for size in (3, 300)),
    *(("ZMSCORE", f"zset{size}", LONG, "low") for size in (3, 300)),
    *(("HMGET", f"hash{size}", LONG, *range(size)) for size in (3, 300)),
    *(("XRANGE", f"stream{size}", "-", "+") for size in (3, 300)),
    *(("XPENDING", f"stream{size}", "readers") for size in (3, 300)),
    ("XINFO", "GROUPS", "stream300"),
    ("XINFO", "GROUPS", "empty"),
    ("FCALL", "kept", 0),
]


def fill(client: DirectClient) -> None:
    client.run("MSET", "", "", "number", -12, "large", bytes(range(256)) * 1200)
    client.run("SET", LONG, "v", "PXAT", FUTURE)
    for size in (3, 300):
        words = [b"%d" % number * (1 + number % 30) for number in range(size)] + [LONG]
        client.run("RPUSH", f"list{size}", *words)
        client.run("SADD", f"set{size}", *words)
        client.run("ZADD", f"zset{size}", "-inf", "low", *(one for at, word in enumerate(words) for one in (at, word)))
        client.run("HSET", f"hash{size}", LONG, "v", *(one for at, word in enumerate(words) for one in (at, word)))
        for at, word in enumerate(words):
            client.run("XADD", f"stream{size}", f"{at + 1}-1", at % 2, word)
        client.run("XGROUP", "CREATE", f"stream{size}", "readers", 0)
        for consumer in ("ann", "bob"):
            client.run("XREADGROUP", "GROUP", "readers", consumer, "COUNT", size // 3, "STREAMS", f"stream{size}", ">")
        client.run("XDEL", f"stream{size}", "1-1")
    client.run("PEXPIREAT", "list300", FUTURE)
    client.run("XGROUP", "CREATE", "empty", "readers", "$", "MKSTREAM")
    client.run("FUNCTION", "LOAD", LIBRARY)


async def download(port: int, file: Path, *options: str, cli: str = "redis-cli") -> subprocess.CompletedProcess[str]:
    command = [program(cli), "-p", str(port), *(options or ("--rdb",)), str(file)]
    return await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, timeout=60)


def answers(file: Path, server: Server, questions: list[Any], database: int = 0) -> list[Any]:
    """What a server answers that was started with the file."""
    with running_redis_server("--dir", str(file.parent), "--dbfilename", file.name, server=server) as reference:
        client = reference.client(db=database)
        wait_until(lambda: b"loading:0" in client.execute_command("INFO", "persistence"), "the file is loaded")
        return [client.execute_command(*words) for words in questions]


async def ask(node: RedisNode, questions: list[Any]) -> list[Any]:
    client = redis.Redis(port=node.port, protocol=2)
    client.response_callbacks.clear()
    with client:
        return await asyncio.to_thread(lambda: [client.execute_command(*words) for words in questions])


@pytest.mark.parametrize(
    ("cli", "server"),
    [
        ("redis-cli", Server.REDIS_7_0),
        ("redis-cli", Server.REDIS_7_4),
        ("redis-cli-8.8", Server.REDIS_8),
        ("valkey-cli", Server.VALKEY),
    ],
)
async def test_servers_load_the_file(
    node: RedisNode, client: DirectClient, tmp_path: Path, cli: str, server: Server
) -> None:
    fill(client)
    file = tmp_path / "dump.rdb"
    assert (await download(node.port, file, cli=cli)).returncode == 0
    checked = await asyncio.to_thread(subprocess.run, [program("redis-check-rdb"), file], capture_output=True)
    assert b"Checksum OK" in checked.stdout
    assert await asyncio.to_thread(answers, file, server, QUESTIONS) == await ask(node, QUESTIONS)
    assert (await download(node.port, file, "--functions-rdb", cli=cli)).returncode == 0
    assert await asyncio.to_thread(answers, file, server, [("DBSIZE",), ("FCALL", "kept", 0)]) == [0, 7]


async def test_sync_alone_gets_the_size_first(node: RedisNode, client: DirectClient, tmp_path: Path) -> None:
    fill(client)
    await download(node.port, tmp_path / "dump.rdb")
    file = (tmp_path / "dump.rdb").read_bytes()
    reader, writer = await asyncio.open_connection("127.0.0.1", node.port)
    writer.write(pipeline("SYNC"))
    assert (await rest(reader)).lstrip(b"\n") == b"$%d\r\n%b" % (len(file), file)
    writer.close()


async def test_databases_that_the_node_does_not_have_are_included(tmp_path: Path) -> None:
    async with RedisNode() as node:
        wider = rdb_saving.Databases(node.store.view, 40, node.databases.rng)
        wider.load()
        wider.numbered[3].set_string(b"swapped", b"1")
        wider.swap(3, 20)
        wider.numbered[39].set_string(b"last", b"1")
        wider.save_sizes()
        node.store.settle()
        assert [db.number for db in rdb_saving.databases_with_keys(node.store.view)] == [20, 39]


async def test_expired_keys_are_left_out(node: RedisNode, client: DirectClient, tmp_path: Path) -> None:
    client.run("SET", "expired", 1, "PX", 10)
    client.run("SET", "lasting", 1)
    node.store.clock.advance(0.02)
    await download(node.port, tmp_path / "dump.rdb")
    data = (tmp_path / "dump.rdb").read_bytes()
    assert b"lasting" in data
    assert b"expired" not in data


async def begin(node: RedisNode, request: bytes = REQUEST) -> tuple[asyncio.StreamReader, asyncio.StreamWriter, bytes]:
    """Begin a download that is larger than the buffers of the sockets. Also return the mark."""
    reader, writer = await asyncio.open_connection("127.0.0.1", node.port)
    writer.write(request)
    await reader.readuntil(b"$EOF:")
    return reader, writer, (await reader.readline()).strip()


@pytest.fixture
def large(client: DirectClient) -> int:
    for _ in range(24):
        client.run("RPUSH", "list", *[bytes(1 << 16)] * 16)
    return 24 << 20


async def rest(reader: asyncio.StreamReader) -> bytes:
    parts = []
    try:
        while part := await reader.read(1 << 20):
            parts.append(part)
    except ConnectionResetError:
        pass
    return b"".join(parts)


async def test_a_slow_reader_gets_one_moment_in_little_memory(
    node: RedisNode, client: DirectClient, large: int
) -> None:
    client.select(1)
    client.run("SET", "key", "before")
    tracemalloc.start()
    try:
        reader, writer, mark = await begin(node, pipeline("HELLO 3", "SUBSCRIBE news") + REQUEST)
        await eventually(lambda: any(one.link.stats().output_bytes for one in node.server.hub.clients.values()))
        await until_idle()
        assert tracemalloc.get_traced_memory()[1] < large / 8
    finally:
        tracemalloc.stop()
    client.send("FLUSHALL", "SET key later", "PUBLISH news later")
    data = await rest(reader)
    assert data.endswith(mark)
    assert len(data) > large
    assert b"before" in data
    assert b"later" not in data
    writer.close()


@pytest.mark.usefixtures("large")
@pytest.mark.parametrize("cause", ["has not read", "needs the disk space", "being closed"])
async def test_a_download_that_is_ended_has_no_mark(
    node: RedisNode, client: DirectClient, monkeypatch: pytest.MonkeyPatch, caplog: Any, cause: str
) -> None:
    reader, writer, mark = await begin(node)
    if cause == "has not read":
        monkeypatch.setattr(sync, "STALLED_SECONDS", 0.01)
    elif cause == "being closed":
        max(node.server.hub.clients.values(), key=lambda one: one.id).link.close_after_replies()
    else:
        node.store.needs_space = True
    await eventually(lambda: not client.state.saves.downloads)
    assert cause in caplog.text
    assert mark not in await rest(reader)
    writer.close()


async def test_a_download_is_long_work(node: RedisNode, client: DirectClient) -> None:
    large = 24 << 20
    for number in range(large >> 16):
        client.run("SET", f"key{number}", bytes(1 << 16))
    reader, writer, _ = await begin(node)
    await eventually(lambda: any(work.total_bytes for work in node.store.long_work.progress()))
    (work,) = node.store.long_work.progress()
    assert (work.kind, work.step) == ("export", "sending")
    assert work.done_bytes < large / 2 < work.total_bytes < 2 * large
    await rest(reader)
    writer.close()
    assert node.store.long_work.progress() == []


@pytest.mark.parametrize("cli", ["redis-cli", "redis-cli-8.8", "valkey-cli"])
async def test_the_program_fails_if_the_file_is_not_complete(
    node: RedisNode, client: DirectClient, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, cli: str
) -> None:
    def replaced(*_: object) -> Iterator[bytes]:
        yield b"REDIS0010"
        raise KvError(Fault.OVERLOAD, "the database was replaced")

    client.run("SET", "a", 1)
    monkeypatch.setattr(rdb_saving, "file_parts", replaced)
    assert (await download(node.port, tmp_path / "dump.rdb", cli=cli)).returncode == 1


@pytest.mark.usefixtures("large")
async def test_downloads_are_limited_until_a_reader_vanishes(
    node: RedisNode, client: DirectClient, tmp_path: Path
) -> None:
    writers = [(await begin(node))[1] for _ in range(sync.MAX_DOWNLOADS)]
    refused = await download(node.port, tmp_path / "dump.rdb", "--functions-rdb")
    assert refused.returncode == 1
    assert "2 RDB files already" in refused.stderr
    for writer in writers:
        writer.transport.abort()
    await eventually(lambda: not client.state.saves.downloads)
    assert (await download(node.port, tmp_path / "dump.rdb", "--functions-rdb")).returncode == 0


async def test_a_node_without_a_leader_sends_nothing(cluster: RedisCluster, tmp_path: Path) -> None:
    follower = cluster.nodes["n2"]
    assert (await download(follower.port, tmp_path / "dump.rdb")).returncode == 0
    follower.store.known_leader = None
    assert "CLUSTERDOWN" in (await download(follower.port, tmp_path / "dump.rdb")).stderr


async def test_permissions(node: RedisNode, client: DirectClient, tmp_path: Path) -> None:
    client.run("ACL", "SETUSER", "job", "on", ">secret", "~*", "+@all", "-@admin")
    login = ("--user", "job", "--pass", "secret", "--rdb")
    assert (await download(node.port, tmp_path / "dump.rdb", *login)).returncode == 1
    client.run("ACL", "SETUSER", "job", "resetkeys", "~app:*", "+@all")
    assert "needs access to all keys" in (await download(node.port, tmp_path / "dump.rdb", *login)).stderr
    client.run("ACL", "SETUSER", "job", "+sync")
    assert (await download(node.port, tmp_path / "dump.rdb", *login)).returncode == 0
    client.run("ACL", "SETUSER", "job", "resetkeys", "-@all", "+sync", "+replconf")
    assert (await download(node.port, tmp_path / "dump.rdb", *login)).returncode == 0

    async def catch_up() -> None:
        client.run("ACL", "SETUSER", "job", "-sync")

    node.store.read_barrier = catch_up
    assert "NOPERM" in (await download(node.port, tmp_path / "dump.rdb", *login)).stderr


async def export(node: RedisNode, file: Path, *flags: str) -> int:
    words = [str(file), "--redisAddress", f"127.0.0.1:{node.port}", *flags]
    with mock.patch.object(signal, "signal"):
        return int(await asyncio.to_thread(export_, words, {}, print))


async def test_export_writes_the_same_when_the_node_has_caught_up(
    node: RedisNode, client: DirectClient, tmp_path: Path
) -> None:
    fill(client)
    await download(node.port, tmp_path / "cli.rdb")
    node.store.read_barrier = mock.AsyncMock(side_effect=[KvError(Fault.NO_QUORUM), None])
    assert await export(node, tmp_path / "export.rdb") == 0
    assert (tmp_path / "export.rdb").read_bytes() == (tmp_path / "cli.rdb").read_bytes()


async def test_export_needs_only_the_documented_permissions(
    node: RedisNode, client: DirectClient, tmp_path: Path, capsys: Any
) -> None:
    client.run("SET", "key", "value")
    client.run(
        "ACL", "SETUSER", "job", "on", ">secret", *["+sync", "+replconf", "~*", "+@read", "+select", "+function|list"]
    )
    (tmp_path / "password").write_text("secret")
    login = ("--redisUser", "job", "--redisRequirePassFile", str(tmp_path / "password"))
    assert await export(node, tmp_path / "dump.rdb", *login) == 0
    shown = capsys.readouterr()
    assert ("1 of 1 compared values are equal" in shown.out, shown.err) == (True, "")


async def test_export_keeps_the_former_file_if_the_download_is_ended(
    node: RedisNode, tmp_path: Path, capsys: Any
) -> None:
    (tmp_path / "dump.rdb").write_text("former")
    node.store.needs_space = True
    assert await export(node, tmp_path / "dump.rdb") == 1
    assert "the node has ended the download" in capsys.readouterr().err
    assert (tmp_path / "dump.rdb").read_text() == "former"


@pytest.mark.parametrize("elements", [600, 4000])
async def test_dump_of_a_large_collection_is_not_compressed(
    node: RedisNode, client: DirectClient, redis_reference: RedisReference, elements: int
) -> None:
    words = [b"%100d" % number for number in range(elements)]
    client.run("RPUSH", "list", *words)
    (payload,) = await ask(node, [("DUMP", "list")])
    assert payload == client.run("DUMP", "list"), "a transaction gets the same"
    assert words[-1] in payload
    with redis_reference.client() as reference:
        reference.execute_command("RESTORE", "large list", 0, payload, "REPLACE")
        assert reference.execute_command("LPOP", "large list", elements + 1) == words


def fill_expiring(node: RedisNode, client: DirectClient) -> list[Any]:
    """Return questions about the hashes."""
    questions: list[Any] = [("EXISTS", "all expired"), ("HGETALL", "no deadline left")]
    for size in (3, 600):
        client.run("HSET", size, *(word for number in range(size) for word in (number, "v" * 20)), "expired", 1)
        client.run("HPEXPIREAT", size, FUTURE, "FIELDS", 1, 0)
        client.run("HPEXPIREAT", size, FUTURE + 77, "FIELDS", 1, 1)
        questions += [("HLEN", size), ("HPEXPIRETIME", size, "FIELDS", 4, 0, 1, 2, "expired")]
    client.run("HSET", "all expired", "expired", 1)
    client.run("HSET", "no deadline left", "expired", 1, "lasting", 1)
    for key in (3, 600, "all expired", "no deadline left"):
        client.run("HPEXPIRE", key, 10, "FIELDS", 1, "expired")
    client.run("HSET", "far", "field", 1)
    client.run("HPEXPIREAT", "far", 1 << 60, "FIELDS", 1, "field")
    node.store.clock.advance(1)
    return questions


@pytest.mark.parametrize("server", [Server.VALKEY, Server.REDIS_7_4, Server.REDIS_8])
async def test_fields_keep_their_deadlines_in_both_dialects(
    node: RedisNode, client: DirectClient, tmp_path: Path, server: Server
) -> None:
    questions = fill_expiring(node, client)
    if server is not Server.VALKEY:
        client.run("CONFIG", "SET", "rdb-dialect", "redis")
    await download(node.port, tmp_path / "dump.rdb")
    expected = await ask(node, questions)
    payloads = await ask(node, [("DUMP", 3), ("DUMP", 600)])
    restoring = [("RESTORE", key, 0, payload, "REPLACE") for key, payload in zip((3, 600), payloads, strict=True)]
    asked = [("HPEXPIRETIME", "far", "FIELDS", 1, "field"), *questions, *restoring, *questions]
    far, *found = await asyncio.to_thread(answers, tmp_path / "dump.rdb", server, asked)
    assert found == [*expected, b"OK", b"OK", *expected]
    assert far == [1 << 60 if server is Server.VALKEY else (1 << 46) - 1]


async def test_export_never_drops_deadlines(node: RedisNode, client: DirectClient, tmp_path: Path, capsys: Any) -> None:
    fill_expiring(node, client)
    file = tmp_path / "dump.rdb"
    for flags, head in (((), b"VALKEY080"), (("--rdbDialect", "redis"), b"REDIS0012")):
        assert await export(node, file, *flags) == 0
        assert file.read_bytes().startswith(head)
    client.run("ACL", "SETUSER", "default", "-sync")
    assert await export(node, file) == 1
    assert "have deadlines; the user needs +sync" in capsys.readouterr().err


async def test_a_replica_is_told_what_to_use(node: RedisNode, tmp_path: Path) -> None:
    log = tmp_path / "log"
    options = ("--replicaof", "127.0.0.1", str(node.port), "--logfile", str(log))
    with running_redis_server(*options, server=Server.VALKEY):
        await eventually(
            lambda: any("aborted" in line and "RedisShake" in line for line in log.read_text().split("\n"))
        )


@pytest.mark.parametrize(
    ("commands", "error"),
    [
        (["PSYNC ? -1"], b"scan_reader of RedisShake"),
        (["REPLCONF capa eof", "SYNC"], b"scan_reader of RedisShake"),
        (["REPLCONF rdb-only 1", "RESET", "REPLCONF capa psync2", "SYNC"], b"scan_reader of RedisShake"),
        (["REPLCONF listening-port 6379"], b"scan_reader of RedisShake"),
        (["REPLCONF rdb-only"], b"syntax error"),
        (["REPLCONF rdb-only 2"], b"out of range"),
        (["REPLCONF rdb-filter-only keys"], b"Unsupported rdb-filter-only option: keys"),
        (["REPLCONF rdb-dialect other"], b"must be valkey or redis"),
        (["REPLCONF what ever"], b"Unrecognized REPLCONF option: what"),
        (["REPLCONF capa eof rdb-only 1", "MULTI", "SYNC"], b"not allowed inside a transaction"),
    ],
)
async def test_errors(client: DirectClient, commands: list[str], error: bytes) -> None:
    assert error in [client.send(command) for command in commands][-1]
