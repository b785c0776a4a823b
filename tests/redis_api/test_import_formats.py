"""`import` and RESTORE with what each server writes: all forms, large values, foreign types, and damage."""

from __future__ import annotations

import asyncio
import io
import signal
import struct
import tracemalloc
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
import redis

from elastickv.redis_api.codecs import listpack, lzf, rdb
from elastickv.tools.import_ import import_
from elastickv.tools.losses import Losses
from elastickv.tools.migration import backlog, rdb_file
from elastickv.tools.migration.comparison import difference
from elastickv.tools.migration.databases import ask, read
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.pieces import Pieces
from elastickv.tools.migration.rdb_file import Key, LargeKey, RdbReader, RdbWriter
from elastickv.tools.migration.rdb_files import items_in
from elastickv.tools.migration.writing import KeyWriter
from tests.bench.fuzz_rdb import fuzz
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.rdb_samples import FUTURE, OLD_FORMS, saved_by
from tests.kit.references.redis_server import Server, running_redis_server

STRING = b"\x00\x01k\x01v"


@pytest.fixture(autouse=True)
def without_signal_handlers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(signal, "signal", lambda *_: None)


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> dict[Server | str, Path]:
    files: dict[Any, Path] = {server: saved_by(server, tmp_path_factory.mktemp("rdb")) for server in Server}
    return files | {"foreign": saved_by(Server.REDIS_8, tmp_path_factory.mktemp("rdb"), foreign=True)}


async def run(node: RedisNode, *words: object) -> int:
    return await asyncio.to_thread(import_, [*map(str, words), "--redisAddress", f"127.0.0.1:{node.port}"], {}, print)


async def with_client(node: RedisNode, work: Any, *arguments: object) -> Any:
    with redis.Redis(port=node.port, protocol=2) as client:
        return await asyncio.to_thread(work, client, *arguments)


async def one(node: RedisNode, text: str) -> Any:
    return (await with_client(node, ask, 0, [text.encode().split()]))[0]


def keys_in(data: bytes) -> list[Key]:
    return [key for key in RdbReader(io.BytesIO(data)) if isinstance(key, Key)]


def file_with(directory: Path, **payloads: bytes) -> Path:
    with (directory / "source.rdb").open("wb") as file:
        writer = RdbWriter(file.write)
        for name, payload in payloads.items():
            writer.key(Key(0, name.encode(), payload, FUTURE))
        writer.end()
    return Path(file.name)


def collection(kind: int, elements: list[bytes]) -> bytes:
    return rdb.dump_payload(kind, [rdb.length(len(elements)), *(rdb.length(len(each)) + each for each in elements)])


@pytest.mark.parametrize("in_pieces", [False, True])
@pytest.mark.parametrize("server", Server)
async def test_the_file_of_each_server_is_imported(
    node: RedisNode, saved: Any, server: Server, in_pieces: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    keys = keys_in(saved[server].read_bytes())
    assert len(keys) == 14
    if in_pieces:
        monkeypatch.setattr(rdb_file, "LARGE_BYTES", 0)
        monkeypatch.setattr("elastickv.redis_api.values.stream.kind.PENDING_AT_ONCE", 0)
    assert await run(node, saved[server]) == 0
    for key in keys:
        assert difference(key, *await with_client(node, read, key.database, [key.name])) == "", key.name
    assert await one(node, "ZRANGE zset 0 0 WITHSCORES") == [b"a", b"-inf"]
    times = [-1] * 3 if server is Server.REDIS_7_0 else [FUTURE, -1, FUTURE + 5]
    assert await one(node, "HPEXPIRETIME timed FIELDS 3 a b c") == times
    assert (await one(node, "XPENDING stream g"))[:3] == [3, b"1-1", b"3-1"], "also the entry that was deleted"
    assert await run(node, saved[server]) == 1, "existing keys are not replaced"
    assert await run(node, saved[server], "--replace") == 0
    assert await one(node, "LLEN list") == 3


async def test_old_forms_are_imported_from_a_file_without_a_checksum(node: RedisNode, tmp_path: Path) -> None:
    values = b"".join(b"%c\x01%d%b" % (each[0], number, each[1:-10]) for number, each in enumerate(OLD_FORMS))
    empty = b"\x02\x05empty\x00"
    seconds = b"\xfd" + struct.pack("<i", 2_100_000_000) + STRING
    (tmp_path / "old.rdb").write_bytes(b"REDIS0003\xfe\x00" + values + empty + seconds + b"\xff")
    assert await run(node, tmp_path / "old.rdb") == 0
    assert await one(node, "DBSIZE") == len(OLD_FORMS) + 1
    assert (await one(node, "HGETALL 2"), await one(node, "LRANGE 6 0 -1")) == ([b"a", b"x"], [b"a", b"2"])
    assert await one(node, "EXPIRETIME k") == 2_100_000_000


METADATA = b"\xf3\x01\x01abc\x02\x05\x05\x01a\x00"


@pytest.mark.parametrize(
    ("server", "start"),
    [
        (Server.REDIS_8, b"REDIS0014\xfe\x00\xf4\x01\x01\x00\xfc" + struct.pack("<q", FUTURE) + b"\xf8\x05" + METADATA),
        (Server.VALKEY, b"VALKEY080\xfe\x00\xf4\x01\x01\x00\xfc" + struct.pack("<q", FUTURE) + b"\xf9\x05"),
    ],
    ids=["Redis", "Valkey"],
)
def test_details_are_skipped_as_the_server_does(server: Server, start: bytes, tmp_path: Path) -> None:
    data = start + STRING + b"\xff" + bytes(8)
    (tmp_path / "dump.rdb").write_bytes(data)
    with running_redis_server("--dir", str(tmp_path), server=server) as loaded, loaded.client() as client:
        assert keys_in(data) == [
            Key(0, b"k", rdb.dump_payload(0, [client.dump("k")[1:-10]], 11), client.pexpiretime("k"))
        ]


def test_slots_that_arrive_and_data_of_modules_are_left_out_and_named() -> None:
    slots = b"\xf3\x28" + b"j" * 40 + b"\x01" + rdb.length(7629) + rdb.length(7630)  # the first is that of "k"
    module = b"\xf7\x81\xbd\xe7-\xa2\xbb\x1e\xb4\x00\x02\x02\x05\x01a\x04" + bytes(8) + b"\x00"
    file = io.BytesIO(b"VALKEY080" + slots + module + STRING + b"\x00\x01a\x01v\xff" + bytes(8))
    losses, shown = Losses(), []
    assert [key.name for key in items_in(file, losses, shown.append)] == [b"a"]
    assert [line[:44] for line in shown + losses.lines()] == [
        "warning: 2 slots were being moved to this no",
        "loss (modules): the module vectorset has dat",
    ]


@pytest.mark.parametrize(
    ("body", "what"),
    [
        (b"\x1c\x01\x00\x00\x03\x01a", b"an array"),
        (b"\x06\x81" + bytes(8), b"a value of the module type AAAAAAAAA"),
        (b"\xf3\x01\x00abc\x00\x00\x01v", b"a value with metadata of a module"),
    ],
)
def test_restore_names_what_it_refuses(client: DirectClient, body: bytes, what: bytes) -> None:
    error = client.error("RESTORE", "k", 0, rdb.dump_payload(body[0], [body[1:]], 14))
    assert error == b"ERR Bad data format: the payload for the key 'k' is %b, which is not supported" % what


def test_restore_skips_metadata_that_may_be_ignored(client: DirectClient) -> None:
    client.run("RESTORE", "k", 0, rdb.dump_payload(METADATA[0], [METADATA[1:], b"\x00\x01v"], 14))
    assert client.run("GET", "k") == b"v"


async def test_a_dry_run_lists_all_problems_and_writes_nothing(node: RedisNode, saved: Any, capsys: Any) -> None:
    assert await run(node, saved[Server.VALKEY], "--dryRun") == 0
    assert capsys.readouterr().out == "14 keys examined, and all would fit; nothing was written\n"
    await one(node, "SET list 1")
    assert await run(node, saved["foreign"], "--dryRun") == 1
    shown = capsys.readouterr()
    assert sorted(shown.out.splitlines()) == [
        "loss (keys): 3 would be left out",
        'the key "array" of database 3 is an array, which is not supported',
        'the key "list" exists in database 0 of the cluster; --replace would replace it',
        'the key "vectors" of database 3 is a vector set, which is not supported',
    ]
    assert "16 keys examined; problems: 3; nothing was written" in shown.err
    assert (await one(node, "DBSIZE"), await one(node, "FUNCTION LIST")) == (1, [])
    assert await run(node, saved["foreign"], "--replace") == 1
    assert "of database 3 is a" in capsys.readouterr().out
    node.databases.numbered = node.databases.numbered[:2]
    assert await run(node, saved[Server.VALKEY], "--dryRun") == 1
    shown = capsys.readouterr().out
    assert 'the library "f" exists' in shown
    assert "database 3 cannot be selected" in shown


async def test_collections_may_be_larger_than_a_write(node: RedisNode, tmp_path: Path) -> None:
    node.store.view.most_bytes = 400_000
    elements = [b"%01000d" % number for number in range(1200)]
    file = file_with(tmp_path, large=collection(1, elements), refused_at_first=collection(2, elements[:500]))
    assert await run(node, file, "--dryRun") == await run(node, file) == 0
    assert await one(node, "LRANGE large 0 -1") == elements
    assert (await one(node, "SCARD refused_at_first"), await one(node, "PEXPIRETIME large")) == (500, FUTURE)


async def test_strings_may_be_larger_than_a_write(node: RedisNode, tmp_path: Path) -> None:
    node.store.view.most_bytes = 400_000
    values = {"large": bytes(range(256)) * 5000, "sparse": bytes(900_000) + b"x" + bytes(5000), "just": b"x" * 400_000}
    file = file_with(tmp_path, **{name: rdb.dump_string(value) for name, value in values.items()})
    assert await run(node, file, "--dryRun") == await run(node, file) == 0
    for name, value in values.items():
        assert (await one(node, f"GET {name}"), await one(node, f"PEXPIRETIME {name}")) == (value, FUTURE)
    assert await one(node, "MEMORY USAGE sparse") < 2000


@pytest.mark.parametrize(
    ("payload", "cause"),
    [
        (rdb.dump_payload(0, [b"\xc3", rdb.length(20_000), rdb.length(1_100_000), b"\xff" * 20_000]), "is damaged"),
        (collection(1, [bytes(100_000)] * 12 + [bytes(500_000)]), "400000 are allowed (--raftMaxEntryBytes)"),
        (collection(1, [bytes(1_100_000)]), "an element has more than the 400000 bytes"),
        (
            rdb.dump_payload(18, [b"\x0d", *[b"\x01" + rdb.length(100_000) + bytes(100_000)] * 12, b"\x02\x01x"]),
            "is damaged",
        ),
    ],
    ids=["damaged string", "element", "huge element", "damaged"],
)
async def test_a_key_that_does_not_fit_is_named_and_no_part_stays(
    node: RedisNode, tmp_path: Path, capsys: Any, payload: bytes, cause: str
) -> None:
    node.store.view.most_bytes = 400_000
    for flags in ["--dryRun"], []:
        assert await run(node, file_with(tmp_path, k=payload), *flags) == 1
        shown = "".join(capsys.readouterr())
        assert 'the key "k" of database 0' in shown
        assert cause in shown
        assert await one(node, "DBSIZE") == 0


async def test_a_large_set_with_a_member_twice_is_refused(node: RedisNode, tmp_path: Path, capsys: Any) -> None:
    assert await run(node, file_with(tmp_path, k=collection(2, [bytes(100_000)] * 12))) == 1
    assert "it has 1 elements instead of 12" in capsys.readouterr().out


async def test_the_commands_of_an_append_only_file_are_not_lost_silently(
    node: RedisNode, tmp_path: Path, capsys: Any
) -> None:
    file = file_with(tmp_path)
    file.write_bytes(file.read_bytes() + b"*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n")
    assert await run(node, file) == 1
    assert "append-only file" in capsys.readouterr().out


def peak_of(work: Any) -> int:
    tracemalloc.start()
    try:
        work()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def test_a_large_list_is_read_in_bounded_memory(tmp_path: Path) -> None:
    file = file_with(tmp_path, k=collection(1, [bytes(50_000)] * 400))

    def work() -> None:
        with file.open("rb") as source:
            keys = (key for key in RdbReader(source).items() if isinstance(key, LargeKey))
            assert sum(len(command) - 2 for key in keys for command in Pieces(key, 1 << 20)) == 400

    assert peak_of(work) < 4_000_000


@pytest.mark.parametrize("value", [b"\x00\x81" + b"\x7f" * 8, b"\x01\x81" + b"\x7f" * 8, b"\x00\x80\x1f\xff\xff\xff"])
def test_a_damaged_length_takes_no_memory(value: bytes) -> None:
    def work() -> None:
        with pytest.raises(
            ValueError, match=r'incomplete or damaged: it ends at byte \d+, in the key "k" of database 0'
        ):
            keys_in(b"REDIS0011" + value[:1] + b"\x01k" + value[1:] + bytes(100))

    assert peak_of(work) < 2_000_000


def test_an_unknown_opcode_is_named() -> None:
    with pytest.raises(ValueError, match=r"unknown type or opcode 107 .* Redis Enterprise"):
        keys_in(b"REDIS0011" + bytes([107]) + b"\x01k" + bytes(100))


def compressed(data: bytes) -> bytes:
    packed = lzf.compress(data, len(data))
    assert packed is not None
    return b"\xc3" + rdb.length(len(packed)) + rdb.length(len(data)) + packed


def test_a_small_payload_with_a_huge_value_is_refused_early(client: DirectClient) -> None:
    client.store.view.most_bytes = 500_000
    entries = [item for number in range(300) for item in (b"2", b"0", b"%d" % number, b"", b"4")]
    node = listpack.encode([b"300", b"0", b"1", bytes(100_000), b"0", *entries])
    stream = [b"\x01\x10", bytes(16), compressed(node), rdb.length(300), b"\x01\x00\x00"]
    for payload in (
        rdb.dump_payload(1, [rdb.length(300), *[compressed(bytes(100_000))] * 300]),
        rdb.dump_payload(15, stream),
    ):

        def work(payload: bytes = payload) -> None:
            assert b"has more than the 500000 bytes" in client.error("RESTORE", "k", 0, payload)

        assert peak_of(work) < 4_000_000


def test_damaged_input_gets_an_error_for_the_user(saved: Any) -> None:
    outcomes = Counter(fuzz([saved[each].read_bytes() for each in (Server.VALKEY, "foreign")], cases=600, seed=1))
    assert outcomes["file: refused"] > 50
    assert outcomes["RESTORE: refused"] > 200


def test_the_backlog_keeps_the_order_across_memory_and_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backlog, "IN_MEMORY", 4)
    with backlog.Backlog() as pipe:
        for data in b"abc", b"def", b"ghi":
            pipe.put(data)
        assert pipe.read(2) + pipe.read(9) + pipe.read(9) == b"abcdef"
        pipe.put(b"jkl")
        assert pipe.read(4) + pipe.read(9) == b"ghijkl"
        pipe.put(b"m")
        pipe.end(EOFError())
        assert pipe.read(9) == b"m"
        with pytest.raises(EOFError):
            pipe.read(1)


async def test_a_file_on_standard_input_is_imported_once(
    node: RedisNode, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def piped(*, with_library: bool) -> int:
        file = io.BytesIO()
        writer = RdbWriter(file.write)
        if with_library:
            writer.function(b"#!lua name=own\nredis.register_function('own', function() return 7 end)")
        writer.key(Key(0, b"k", rdb.dump_payload(rdb.TYPE_STRING, [b"\x01v"]), 0))
        writer.end()
        file.seek(0)
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(file))
        return await run(node, "-")

    assert await piped(with_library=True) == 0
    assert capsys.readouterr().out.endswith("1 libraries of functions copied\n1 keys copied\n")
    assert (await one(node, "GET k"), await one(node, "FCALL own 0")) == (b"v", 7)
    for with_library in (True, False):
        assert await piped(with_library=with_library) == 1
        assert "already exists; --replace would replace it" in capsys.readouterr().out


async def test_a_value_that_is_too_new_for_the_cluster_is_named(node: RedisNode) -> None:
    key = Key(0, b"k", rdb.dump_payload(rdb.TYPE_STRING, [b"\x01v"], rdb.VALKEY_VERSION + 1), 0)
    with pytest.raises(TransferError, match='"k" of database 0 cannot be written: DUMP payload version'):
        await with_client(node, lambda client: list(KeyWriter(client, replace=False).write([key])))
