"""Hashes whose fields have deadlines come from Valkey and Redis with DUMP and RESTORE, and go back to Valkey."""

from __future__ import annotations

import pytest

from elastickv.redis_api.codecs import listpack, rdb
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import Server, running_redis_server

LATE = 4_102_444_800_000
DEADLINES = (b"HPEXPIRETIME", b"h", b"FIELDS", b"3", b"a", b"b", b"c")


@pytest.mark.parametrize("server", [Server.VALKEY, Server.REDIS_7_4, Server.REDIS_8], ids=lambda one: one.value)
def test_payloads_of_real_servers(server: Server) -> None:
    ours = DirectClient.alone()
    with running_redis_server(server=server) as reference:
        theirs = BlockingClient(reference.port)
        for value in (b"small", b"large" * 2000):
            theirs.one(b"HSET", b"h", b"a", b"1", b"b", value, b"c", b"")
            theirs.one(b"HPEXPIREAT", b"h", b"%d" % (LATE + 70_000), b"FIELDS", b"1", b"a")
            theirs.one(b"HPEXPIREAT", b"h", b"%d" % LATE, b"FIELDS", b"1", b"c")
            ours.run("RESTORE", "h", 0, decode(theirs.one(b"DUMP", b"h")), "REPLACE")
            assert ours.run("HGETALL", "h") == {b"a": b"1", b"b": value, b"c": b""}
            assert ours.run(*DEADLINES) == [LATE + 70_000, -1, LATE]
            if server is Server.VALKEY:
                assert theirs.one(b"RESTORE", b"h", b"0", ours.run("DUMP", "h"), b"REPLACE") == b"+OK\r\n"
                assert decode(theirs.one(*DEADLINES)) == [LATE + 70_000, -1, LATE]
            if server is Server.REDIS_7_4:
                # No server writes the types of the release candidates any more, but this one reads them.
                for payload in payloads_of_release_candidates():
                    assert theirs.one(b"RESTORE", b"h", b"0", payload, b"REPLACE") == b"+OK\r\n"
                    ours.run("RESTORE", "h", 0, payload, "REPLACE")
                    assert ours.run(*DEADLINES) == decode(theirs.one(*DEADLINES)) == [LATE, -1, -2]
        theirs.close()


def payloads_of_release_candidates() -> list[bytes]:
    return [
        rdb.dump_payload(22, [b"\x02", rdb.length(LATE), b"\x01a\x01x", b"\x00\x01b\x01y"], 12),
        rdb.dump_payload(23, rdb.string(listpack.encode([b"a", b"x", b"%d" % LATE, b"b", b"y", b"0"])), 12),
    ]


@pytest.mark.parametrize(
    "payload",
    [
        rdb.dump_payload(22, [b"\x01\x01a\x01x", (-2).to_bytes(8, "little", signed=True)], rdb.VALKEY_VERSION),
        rdb.dump_payload(22, [b"\x01\x01a\x01x", bytes(7)], rdb.VALKEY_VERSION),
        rdb.dump_payload(22, [b"\x02", (b"\x01a\x01x" + LATE.to_bytes(8, "little")) * 2], rdb.VALKEY_VERSION),
        rdb.dump_payload(24, [LATE.to_bytes(8, "little"), b"\x01", rdb.length(1 << 63), b"\x01a\x01x"], 12),
        rdb.dump_payload(25, [bytes(8), *rdb.string(listpack.encode([b"a", b"x"]))], 12),
        rdb.dump_payload(25, [bytes(8), *rdb.string(listpack.encode([b"a", b"x", b"soon"]))], 12),
    ],
    ids=["negative", "cut", "twice", "too late", "no deadline", "no number"],
)
def test_damaged_payloads_are_refused(payload: bytes) -> None:
    assert DirectClient.alone().error("RESTORE", "h", 0, payload).startswith(b"ERR Bad data format")
