"""Typical requests. Each case has keys of its own, so that no case finds what another one has left in a cache."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench import dynamodb_load
from tests.bench.comparing import grpc_calls
from tests.bench.comparing.grpc_calls import Call
from tests.kit.clusters.local_cluster import Node

VALUE = "x" * 64
SCRIPT = """
local job = cjson.decode(ARGV[1])
job.attempt = redis.call('HINCRBY', KEYS[1], 'attempts', 1)
job.owner = redis.call('HGET', KEYS[1], 'owner')
redis.call('HSET', KEYS[1], 'data', cjson.encode(job))
redis.call('EXPIRE', KEYS[1], 100000)
return redis.call('HLEN', KEYS[1])
"""
_SCRIPT_SHA1 = hashlib.sha1(SCRIPT.encode()).hexdigest()
JOB = '{"user":4711,"to":"user4711@example.com","subject":"Welcome","tags":["new","en"]}'
_FIELDS = " ".join(f"field{number} value{number}" for number in range(10))
BATCH = 16

Request = bytes | Call


@dataclass(frozen=True, slots=True)
class Case:
    name: str
    request: Callable[[str], Request]
    """Returns the request for a key."""
    fill: Sequence[Callable[[str], Request]]
    """The requests that write a key before it is used."""
    reads: bool
    pipeline: int = 1
    grpc: bool = False
    single: Case | None = None
    """The single call that stands in for a batch in a release without batches, so that the batch has a ratio, too."""

    def without_batches(self) -> Case:
        return replace(self.single, name=self.name) if self.single else self


def _command(template: str, key: str) -> bytes:
    return encode_command(template.replace("KEY", key).encode().split())


def _put_item(key: str) -> bytes:
    item = {"p": {"S": key}, "s": {"N": "1"}, "v": {"S": VALUE}}
    return dynamodb_load.http("PutItem", {"TableName": dynamodb_load.TABLE, "Item": item})


def _get_item(key: str) -> bytes:
    primary = {"p": {"S": key}, "s": {"N": "1"}}
    return dynamodb_load.http("GetItem", {"TableName": dynamodb_load.TABLE, "Key": primary, "ConsistentRead": True})


def _raw_put(key: str) -> Call:
    return grpc_calls.raw_put(key.encode())


def _raw_get(key: str) -> Call:
    return grpc_calls.raw_get(key.encode())


def _raw_batch(call: Callable[[Sequence[bytes]], Call], key: str) -> Call:
    return call([f"{place}:{key}".encode() for place in range(BATCH)])


def prepare_node(node: Node) -> None:
    """Load the script, and create the table."""
    with node.redis(socket_timeout=600) as client:
        client.script_load(SCRIPT)
    host, port = node.dynamo_address.split(":")
    dynamodb_load.create_table((host, int(port)))


def _redis(name: str, request: str, fill: Sequence[str], *, reads: bool, pipeline: int = 16) -> Case:
    title = name + f" -P {pipeline}" * (pipeline > 1)
    return Case(title, partial(_command, request), tuple(partial(_command, one) for one in fill), reads, pipeline)


_STRING, _HASH = [f"SET KEY {VALUE}"], [f"HSET KEY owner shop {_FIELDS}"]
_LIST, _SORTED_SET = ["DEL KEY", "RPUSH KEY a b c d e"], ["DEL KEY", "ZADD KEY 1 a 2 b 3 c 4 d 5 e"]
PIPELINED_SET = _redis("SET", f"SET KEY {VALUE}", _STRING, reads=False)
_RAW_GET = Case("RawGet", _raw_get, (_raw_put,), reads=True, grpc=True)
_RAW_PUT = Case("RawPut", _raw_put, (_raw_put,), reads=False, grpc=True)
_BATCH_GET, _BATCH_PUT = partial(_raw_batch, grpc_calls.raw_batch_get), partial(_raw_batch, grpc_calls.raw_batch_put)
CASES = (
    _redis("GET", "GET KEY", _STRING, reads=True, pipeline=1),
    _redis("GET", "GET KEY", _STRING, reads=True),
    _redis("miss", "GET KEY:missing", _STRING, reads=True),
    _redis("SET", f"SET KEY {VALUE}", _STRING, reads=False, pipeline=1),
    PIPELINED_SET,
    _redis("SET EX", f"SET KEY {VALUE} EX 100000", _STRING, reads=False),
    _redis("INCR", "INCR KEY", ["SET KEY 1"], reads=False),
    _redis("HGETALL", "HGETALL KEY", _HASH, reads=True),
    _redis("HSET", "HSET KEY field5 changed", _HASH, reads=False),
    _redis("LPUSH", f"LPUSH KEY {VALUE}", _LIST, reads=False),
    _redis("ZINCRBY", "ZINCRBY KEY 1 c", _SORTED_SET, reads=False),
    _redis("script with cjson", f"EVALSHA {_SCRIPT_SHA1} 1 KEY {JOB}", _HASH, reads=False, pipeline=1),
    Case("GetItem", _get_item, (_put_item,), reads=True),
    Case("PutItem", _put_item, (_put_item,), reads=False),
    _RAW_GET,
    _RAW_PUT,
    Case(f"RawBatchGet of {BATCH}", _BATCH_GET, (_BATCH_PUT,), reads=True, grpc=True, single=_RAW_GET),
    Case(f"RawBatchWrite of {BATCH}", _BATCH_PUT, (_BATCH_PUT,), reads=False, grpc=True, single=_RAW_PUT),
)
"""The cases of gRPC come last, so that the end of their connections is charged to no other case."""
