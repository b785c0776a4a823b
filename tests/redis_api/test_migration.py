"""`elastickv import` and `elastickv export`, with prepared data and a node with a manual clock."""

from __future__ import annotations

import asyncio
import io
import re
import signal
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import redis.asyncio

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.commands import info
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.export import export_
from elastickv.tools.import_ import import_
from elastickv.tools.losses import Losses
from elastickv.tools.migration import databases, progress, to_file, writing
from elastickv.tools.migration.comparison import difference
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.expiry import CLIENT_NAME, POSTPONED_MS, Suspension
from elastickv.tools.migration.forwarding import CommandReplayer
from elastickv.tools.migration.lost_keys import LostKeys
from elastickv.tools.migration.own_data import OwnData
from elastickv.tools.migration.rdb_file import Key, RdbReader, RdbWriter
from elastickv.tools.migration.translation import for_clients
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.redis_server import RedisReference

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


async def follow(node: RedisNode, keys: list[Key], changes: list[str], losses: Losses | None = None) -> str:
    """Do what an import does with the data of a source. Return why a change has failed."""

    def work() -> str:
        with redis.Redis(port=node.port, protocol=2, client_name=CLIENT_NAME) as client:
            Suspension(client, "old")
            lost = LostKeys(losses or Losses(), print)
            list(writing.KeyWriter(client, replace=False, lost=lost).write(keys))
            forwarding = CommandReplayer(
                client, 0, lost, one_of_several=False, own=OwnData(client, (), lost, replace=False)
            )
            forwarding.run((change.encode().split(), end) for end, change in enumerate(["SELECT 0", *changes]))
            return forwarding.failure

    return await asyncio.to_thread(work)


def string(name: str, database: int = 0, expires_ms: int = 0, value: bytes = b"1") -> Key:
    return Key(database, name.encode(), rdb.dump_string(value), expires_ms)


def rdb_file(directory: Path, *keys: Key) -> str:
    with (directory / "source.rdb").open("wb") as file:
        writer = RdbWriter(file.write)
        for key in keys:
            writer.key(key)
        writer.end()
    return file.name


async def test_keys_that_the_source_renews_are_not_lost(node: RedisNode) -> None:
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
    assert await follow(node, keys, changes) == ""
    assert (await ask(node, "EXISTS expired"), await ask(node, "DBSIZE")) == (0, 4)
    for _ in range(2):
        assert await run(node, import_, "--finish") == 0
    assert await ask(node, "HLEN session") == 2
    times = [await ask(node, f"PEXPIRETIME {key}") for key in ("session", "expired", "lasting", "own")]
    assert times == [FUTURE, -2, -1, FUTURE]
    assert (await ask(node, "GET renamed", 3), await ask(node, "PEXPIRETIME renamed", 3)) == (b"6", FUTURE)


@pytest.mark.parametrize(
    ("sent", "forwarded"),
    [
        ("set px px nx px 5", "set px px nx px 5"),
        ("SET k v EXAT 1 XX PXAT 5", "SET k v XX PXAT 5"),
        ("SET k v IFEQ ex PXAT 5", "SET k v IFEQ ex PXAT 5"),
        ("MSETEX 2 ex 1 px 2 exat 4 NX exat 5", "MSETEX 2 ex 1 px 2 NX exat 5"),
        ("HSETEX k PXAT 4 PXAT 5 FIELDS 1 PX 5", "HSETEX k PXAT 5 FIELDS 1 PX 5"),
        ("SET k EX PXAT 5", "SET k EX PXAT 5"),
    ],
)
def test_only_the_last_time_of_a_command_is_forwarded(sent: str, forwarded: str) -> None:
    assert for_clients(sent.encode().split()) == [forwarded.encode().split()]


async def test_fields_that_the_source_renews_are_not_lost(node: RedisNode) -> None:
    fields = [(b"%d" % number, b"v", PAST) for number in range(2600)]
    payload = rdb_values.dump(RecordType.HASH, b"hashtable", [*fields, (b"lasting", b"v", 0)])
    changes = [f"HPEXPIREAT copied {FUTURE} FIELDS 1 7 GT", f"HSETEX new FIELDS 1 a 1 PXAT {PAST}", "HINCRBY new a 1"]
    changes += [f"HPEXPIREAT new {FUTURE} FIELDS 1 a", "HSETEX copied PXAT 1 PXAT 2 PXAT 3 FIELDS 1 8 v"]
    assert await follow(node, [Key(0, b"copied", payload, 0), string("plain")], changes) == ""
    assert await ask(node, "HLEN copied") == 2
    before = Key(0, b"new", await ask(node, "DUMP new"), 0)
    assert await run(node, import_, "--finish") == 0
    assert await ask(node, "HLEN copied") == 2
    assert await ask(node, "HPEXPIRETIME copied FIELDS 3 7 8 lasting") == [FUTURE, -2, -1]
    assert (await ask(node, "HGET new a"), await ask(node, "HPEXPIRETIME new FIELDS 1 a")) == (b"2", [FUTURE])
    await ask(node, f"HPEXPIREAT new {FUTURE + 1} FIELDS 1 a")
    assert (
        difference(before, before._replace(payload=await ask(node, "DUMP new"))) == "has other expiry times of fields"
    )


async def test_commands_of_streams_that_only_a_primary_may_send(node: RedisNode) -> None:
    changes = [f"XADD s IDMP p i {FUTURE}-1 a 1", "XADD s IDMP p i * a 1", "XADD gone MAXLEN = 0 IDMP p i 1-1 a 1"]
    changes += [f"XADD s IDMPAUTO p MAXLEN = 9 LIMIT 5 {FUTURE}-2 LIMIT 2", "XTRIM s MAXLEN = 2 LIMIT 5"]
    assert await follow(node, [], changes) == ""
    assert await ask(node, "XADD s IDMP p i * a 1") == b"%d-1" % FUTURE
    assert await ask(node, "XADD s IDMPAUTO p * LIMIT 2") == b"%d-2" % FUTURE
    assert await ask(node, "XLEN s") == 2


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ("ARSET k 0 a; RENAME k other", 'RENAME cannot be followed, because its key "k" is left out'),
        ("VADD k VALUES 1 1 e; MOVE k 1", "MOVE cannot be followed"),
        ("VADD k VALUES 1 1 e; SWAPDB 1 0", "SWAPDB cannot be followed"),
        ("CLUSTER FLUSHSLOT 5", "has moved or emptied slots"),
    ],
)
async def test_changes_that_cannot_be_followed_are_named(node: RedisNode, change: str, cause: str) -> None:
    with pytest.raises(TransferError, match=cause):
        await follow(node, [], change.split("; "))


async def test_the_changes_of_keys_that_are_left_out_are_left_out_too(node: RedisNode) -> None:
    await ask(node, "SET own 1")
    damaged, losses = Key(0, b"damaged", rdb.dump_payload(1, [b"\x02\x01a"]), 0), Losses()
    changes = ["INCR own", "RPUSH damaged b", "XGROUP CREATE damaged g 0 MKSTREAM", "TS.ADD damaged 1 1", "INCR b"]
    changes += ["VADD vectors VALUES 1 1 e", "DEL own a", "SELECT 1", "SET own 5"]
    assert await follow(node, [string("a"), string("own"), damaged, string("b")], changes, losses) == ""
    assert (await ask(node, "MGET own a b"), await ask(node, "DBSIZE")) == ([b"1", None, b"2"], 2)
    assert await ask(node, "GET own", 1) == b"5"
    assert re.findall(r'loss \(keys\): the key "(\w+)"', "\n".join(losses.lines())) == ["own", "damaged", "vectors"]


async def test_a_database_that_does_not_exist_changes_no_other(node: RedisNode) -> None:
    for keys, changes in ([string("k", 20)], []), ([], ["SELECT 20", "SET k 1"]):
        with pytest.raises(TransferError, match=r"database 20 .* --redisDatabases"):
            await follow(node, keys, changes)
        assert await ask(node, "DBSIZE") == 0


async def test_the_last_change_is_checked_too(node: RedisNode) -> None:
    assert 'LPUSH "größe" failed in the cluster: WRONGTYPE' in await follow(node, [string("größe")], ["LPUSH größe 1"])


def test_keys_stay_text_in_messages() -> None:
    assert key_text("größe\n".encode() + b"\xff") == '"größe\\n\\xff"'


def test_the_slot_sizes_of_redis_7_4_are_skipped(tmp_path: Path) -> None:
    data = Path(rdb_file(tmp_path, string("k"))).read_bytes()
    data = b"REDIS0012" + data[9:11] + b"\xf4\x5d\xcd\x01\x00" + data[11:-8] + bytes(8)
    assert [key[:2] for key in RdbReader(io.BytesIO(data))] == [(0, b"k")]


@pytest.mark.parametrize(
    ("commands", "change"),
    [
        (["SADD k b a 3 1"], "SREM k a"),
        (["HSET k b 1 a 2"], "HSET k a 3"),
        (["ZADD k 0.1 a inf b -0 c"], "ZINCRBY k 1e-12 a"),
        (["RPUSH k 1 2 " + "x" * 9000], "LSET k 0 2"),
        (["CONFIG SET hll-sparse-max-bytes 1", "PFADD k a b", "CONFIG SET hll-sparse-max-bytes 3000"], "PFADD k c"),
        (["XADD k 1-1 a b", "XGROUP CREATE k g 0", "XREADGROUP GROUP g c STREAMS k >"], "XACK k g 1-1"),
    ],
)
async def test_values_are_compared_whatever_their_encoding(
    node: RedisNode, redis_reference: RedisReference, commands: list[str], change: str
) -> None:
    with redis_reference.client() as old:
        old.delete("k")
        for text in commands:
            old.execute_command(*text.split())
            if not text.startswith("CONFIG"):
                await ask(node, text)
        original = Key(0, b"k", old.dump("k"), 0)
        old.delete("k")
    assert difference(original, original._replace(payload=await ask(node, "DUMP k"))) == ""
    await ask(node, change)
    assert difference(original, original._replace(payload=await ask(node, "DUMP k"))) == "has another value"


async def test_an_imported_file_is_compared(
    node: RedisNode, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(progress, "SECONDS_BETWEEN_REPORTS", 0)
    await ask(node, "SET own 1", 3)
    file = rdb_file(tmp_path, string("a"), string("expired", 0, PAST), string("b", 3, FUTURE))
    assert await run(node, import_, file) == 0
    first, second, *lines = capsys.readouterr().out.splitlines()
    assert re.fullmatch(r"2 keys copied, \d+ B of \d+ B \(\d+ %\), 0 s left", first)
    assert re.fullmatch(r"3 keys copied, (\d+ B) of \1 \(100 %\), 0 s left", second)
    assert lines == [
        "database 0: 2 keys in the file, 1 in the cluster (1 have expired)",
        "database 3: 1 keys in the file, 2 in the cluster (it also has other keys)",
        "2 of 2 compared values are equal",
        "3 keys copied",
    ]


FAULTS = [
    (lambda key: None, "database 0: 2 keys in the {}, 1 in the {}"),
    (lambda key: key._replace(payload=rdb.dump_string(b"2")), 'the key "b" has another value'),
    (lambda key: key._replace(expires_ms=FUTURE + 1), 'the key "b" has another expiry time'),
]


@pytest.mark.parametrize(("fault", "message"), FAULTS)
async def test_a_wrong_import_of_a_file_fails(
    node: RedisNode, tmp_path: Path, capsys: Any, monkeypatch: pytest.MonkeyPatch, fault: Any, message: str
) -> None:
    restore = writing.KeyWriter._restore
    monkeypatch.setattr(
        writing.KeyWriter,
        "_restore",
        lambda self, at, keys: restore(self, at, [keys[0], *filter(None, [fault(keys[1])])]),
    )
    assert await run(node, import_, rdb_file(tmp_path, string("a"), string("b", 0, FUTURE))) == 1
    assert message.format("file", "cluster") in capsys.readouterr().err


@pytest.mark.parametrize(("fault", "message"), FAULTS)
async def test_a_wrong_export_fails_and_keeps_the_former_file(
    node: RedisNode, tmp_path: Path, capsys: Any, monkeypatch: pytest.MonkeyPatch, fault: Any, message: str
) -> None:
    await ask(node, "MSET a 1 b 1")
    await ask(node, "ACL SETUSER default -sync")  # so the keys are read one by one
    write = RdbWriter.key
    monkeypatch.setattr(
        RdbWriter, "key", lambda self, key: (key := fault(key) if key.name == b"b" else key) and write(self, key)
    )
    file = tmp_path / "dump.rdb"
    file.write_text("former")
    assert await run(node, export_, str(file)) == 1
    assert message.format("cluster", "file") in capsys.readouterr().err
    assert file.read_text() == "former"


async def test_writes_during_an_export_are_no_difference(
    cluster: RedisCluster, tmp_path: Path, capsys: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = cluster.nodes["n2"]
    await ask(node, "MSET same 1 back 1 changed 1 deleted 1")
    await ask(node, "ACL SETUSER default -sync")

    def scan(client: redis.Redis, database: int) -> Any:
        with redis.Redis(port=node.port) as other:
            other.delete("back")
            yield from databases.scan(client, database)
            other.mset({"back": 1, "changed": 2, "new": 1})
            other.delete("deleted")
        leader = cluster.nodes["n1"].control  # which has no log
        status = replace(leader.raft_status(), last_log_index=leader.raft_status().last_log_index + 3)
        monkeypatch.setattr(leader, "raft_status", lambda: status)

    monkeypatch.setattr(to_file, "scan", scan)
    assert await run(node, export_, str(tmp_path / "dump.rdb"), "--acceptLoss=tables,grpc-keys") == 1
    shown = capsys.readouterr().out
    assert "\nloss (writes): the keys were read one by one" in shown
    assert "3 keys written to" in shown
    assert "3 keys of the sample have changed during the export" in shown
    assert "1 of 1 compared values are equal" in shown


async def test_an_interrupted_export_fails(node: RedisNode, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    def interrupted(*_: object) -> None:
        raise KeyboardInterrupt

    await ask(node, "SET a 1")
    monkeypatch.setattr(to_file, "read", interrupted)
    assert await run(node, export_, str(tmp_path / "dump.rdb")) == 1
    assert await asyncio.to_thread(lambda: list(tmp_path.iterdir())) == []


async def test_a_node_with_fewer_databases_exports_nothing(cluster: RedisCluster, tmp_path: Path, capsys: Any) -> None:
    await ask(cluster.nodes["n1"], "SET a 1", 9)
    cluster.nodes["n2"].databases.numbered = cluster.nodes["n2"].databases.numbered[:4]
    assert await run(cluster.nodes["n2"], export_, str(tmp_path / "dump.rdb")) == 1
    assert "database 9 cannot be selected" in capsys.readouterr().err


@pytest.fixture
def behind(cluster: RedisCluster, monkeypatch: pytest.MonkeyPatch) -> RedisNode:
    """A follower whose own state, which INFO shows, has no keys yet."""
    counted = info.databases_with_sizes
    monkeypatch.setattr(info, "databases_with_sizes", lambda call: counted(call) if call.state.store.serving else [])
    return cluster.nodes["n2"]


@pytest.mark.parametrize("rule", ["+@all", "-eval_ro -watch"])
async def test_all_databases_are_exported_through_any_node(behind: RedisNode, tmp_path: Path, rule: str) -> None:
    await ask(behind, f"ACL SETUSER default {rule}")
    await ask(behind, "SET a 1")
    await ask(behind, "SET b 1", 15)
    file = tmp_path / "dump.rdb"
    assert await run(behind, export_, str(file)) == 0
    assert [key[:2] for key in RdbReader(io.BytesIO(file.read_bytes()))] == [(0, b"a"), (15, b"b")]


async def test_finishing_reads_only_the_keys_with_a_ttl(node: RedisNode) -> None:
    await ask(node, f"SET a 1 PXAT {FUTURE + POSTPONED_MS}")
    await ask(node, f"HSETEX h PXAT {FUTURE + POSTPONED_MS} FIELDS 1 a 1")
    await ask(node, f"HSETEX h PXAT {FUTURE} FIELDS 1 done 1")
    assert await run(node, import_, "--finish") == 0
    assert [await ask(node, line) for line in ("PEXPIRETIME a", "HPEXPIRETIME h FIELDS 1 a")] == [FUTURE, [FUTURE]]
    assert "cmdstat_scan" not in str(await ask(node, "INFO commandstats"))


async def test_no_command_hides_a_suspension_that_it_leaves(node: RedisNode, tmp_path: Path, capsys) -> None:
    await follow(node, [], [])
    assert await run(node, import_, rdb_file(tmp_path, string("a"))) == 0
    assert "warning: expired keys are not removed until the import from old has ended" in capsys.readouterr().out
    await ask(node, "ACL SETUSER default -expirymode")
    assert await run(node, import_, "--finish") == 1
    assert "this user may not run EXPIRYMODE" in capsys.readouterr().err


async def test_all_databases_are_finished_through_any_node(behind: RedisNode) -> None:
    await ask(behind, f"SET a 1 PXAT {FUTURE + POSTPONED_MS}", 5)
    assert await run(behind, import_, "--finish") == 0
    assert await ask(behind, "PEXPIRETIME a", 5) == FUTURE


@pytest.mark.parametrize("password", ["new", "new ", "#old"])
async def test_the_lines_of_a_password_file_are_tried(password: str, node: RedisNode, tmp_path: Path) -> None:
    def protect() -> None:
        with redis.Redis(port=node.port, protocol=2) as client:
            client.execute_command("ACL", "SETUSER", "default", f">{password}")

    await asyncio.to_thread(protect)
    (tmp_path / "file").write_text("# Redis\r\n#old\r\nnew \r\n", "utf-16")
    assert await run(node, export_, str(tmp_path / "dump.rdb")) == 1
    assert await run(node, export_, str(tmp_path / "dump.rdb"), f"--redisRequirePassFile={tmp_path / 'file'}") == 0
