"""RDB files that real servers have written, with values in every form, and payloads in the forms of old servers."""

from __future__ import annotations

import struct
from contextlib import suppress
from pathlib import Path

import redis

from elastickv.redis_api.codecs import rdb
from tests.kit.references.redis_server import Server, running_redis_server

FUTURE = 4_000_000_000_123
LONG = "long" * 20

_COMMANDS = f"""
SET string {LONG} PXAT {FUTURE} | SET number 70000 | RPUSH list 1 a {LONG} | SADD numbers 1 70000 | SADD small-set a 1
SADD set {LONG} a | ZADD small-zset 1.5 a 2 b | ZADD zset 0.1 {LONG} -inf a | HSET small-hash a 1 | HSET hash a {LONG}
HSET small-timed a 1 b 2 | HPEXPIREAT small-timed {FUTURE} FIELDS 1 a
HSET timed a {LONG} b 2 c 3 | HPEXPIREAT timed {FUTURE} FIELDS 1 a | HPEXPIREAT timed {FUTURE + 5} FIELDS 1 c
XADD stream 1-1 a 1 | XADD stream 2-1 a 2 | XADD stream 3-1 b 3 c 4 | XADD stream 4-1 a 5 | XGROUP CREATE stream g 0
XREADGROUP GROUP g c COUNT 3 STREAMS stream > | XDEL stream 2-1 | XNACK stream g FAIL IDS 1 3-1
XIDMPRECORD stream producer message 4-1 | PEXPIREAT stream {FUTURE} | SELECT 3 | SET other 1
"""
_FOREIGN = f"| ARSET array 0 a 1 1.5 {LONG} | ARINSERT array x | VADD vectors VALUES 2 1 1 e"


def saved_by(server: Server, directory: Path, *, foreign: bool = False) -> Path:
    """Each server executes the commands that it knows. `foreign` adds the types that only Redis 8 has."""
    file = directory / f"{server.name}.rdb"
    options = ["--dir", str(directory), "--dbfilename", file.name, "--maxmemory-policy", "allkeys-lfu"]
    with running_redis_server(*options, server=server) as reference, reference.client() as client:
        client.execute_command("FUNCTION", "LOAD", "#!lua name=f\nredis.register_function('f', function() end)")
        for command in (_COMMANDS + _FOREIGN * foreign).replace("|", "\n").splitlines():
            with suppress(redis.ResponseError):
                client.execute_command(*command.split() or ["PING"])
        client.save()
    return file


_ZIPLIST = struct.pack("<IIH", 16, 13, 2) + b"\x00\x01a\x03\xf3\xff"
OLD_FORMS = [
    rdb.dump_payload(1, [b"\x02\x01a\xc0\x02"], 6),
    rdb.dump_payload(3, [b"\x02\x01a\x031.5\x01b\xfe"], 6),
    rdb.dump_payload(9, rdb.string(b"\x01\x01a\x01\x02x??\xff"), 3),
    *(rdb.dump_payload(kind, rdb.string(_ZIPLIST), 6) for kind in (10, 12, 13)),
    rdb.dump_payload(14, [b"\x01", *rdb.string(_ZIPLIST)], 7),
]
