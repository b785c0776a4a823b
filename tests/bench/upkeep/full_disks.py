"""How soon a node with a full disk accepts writes again when its data are gone."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from random import Random

import grpc
import redis

from elastickv.pb import rawkv_pb2
from tests.bench.upkeep.setup import Rows, Setup
from tests.bench.upkeep.small_writes import is_accepted
from tests.kit.clusters.local_cluster import ClusterError, Node
from tests.kit.small_disk import SmallDisk, mounted

_MEBIBYTES = 80
_PATIENCE_SECONDS = 25
_FULL_SECONDS = 3
"""A disk is full when it refuses data for this long. A shorter refusal may end with a flush, which shortens the log."""
_FIELD_SECONDS = 22
_TAKEN_BYTES, _TAKEN_SECONDS = 7 << 20, 3


@contextmanager
def _node_on_small_disk(setup: Setup) -> Iterator[tuple[Node, SmallDisk]]:
    with setup.cluster() as cluster, mounted(cluster.nodes[0].data_dir, _MEBIBYTES) as disk, cluster:
        cluster.wait_until_ready()
        yield cluster.nodes[0], disk


def _fill(write: Callable[[int], object]) -> int:
    """Call `write` with one number after the other until the disk is full. Return how many calls have succeeded."""
    written, written_at = 0, time.monotonic()
    while time.monotonic() < written_at + _FULL_SECONDS:
        try:
            write(written)
        except (redis.ResponseError, grpc.RpcError) as error:
            if "disk full" not in str(error):
                raise
            time.sleep(0.1)
        else:
            written, written_at = written + 1, time.monotonic()
    return written


def _time_until_writable(client: redis.Redis) -> str:
    began = time.monotonic()
    while not is_accepted(client):
        if time.monotonic() > began + _PATIENCE_SECONDS:
            return f"still refused after {_PATIENCE_SECONDS} s"
        time.sleep(0.1)
    return f"{time.monotonic() - began:.1f} s"


def expired_fields(setup: Setup) -> Rows:
    """Another program takes a part of the reserve before the fields expire."""
    with _node_on_small_disk(setup) as (node, disk), node.redis(retry=None) as client:
        client.config_set("json-and-search", "yes")
        client.execute_command("FT.CREATE unrelated PREFIX 1 unrelated: SCHEMA name TEXT")
        deadline, value = round(time.time()) + _FIELD_SECONDS, Random(0).randbytes(32_000)
        _fill(lambda number: client.execute_command("HSETEX", number, "EXAT", deadline, "FIELDS", 1, "field", value))
        disk.fill(leave_bytes=disk.free_bytes() - _TAKEN_BYTES)
        time.sleep(_TAKEN_SECONDS)
        disk.empty()
        if time.time() > deadline:
            raise ClusterError("the fields have expired too soon")
        time.sleep(max(0, deadline - time.time()))
        yield "Until SET works on a full disk whose hashes have expired, beside an index", _time_until_writable(client)


def deleted_grpc_keys(setup: Setup) -> Rows:
    with (
        _node_on_small_disk(setup) as (node, _),
        node.redis(retry=None) as client,
        grpc.insecure_channel(node.address, [("grpc.enable_http_proxy", 0)]) as channel,
    ):
        put = channel.unary_unary("/RawKV/RawPut", rawkv_pb2.RawPutRequest.SerializeToString)
        delete = channel.unary_unary("/RawKV/RawDelete", rawkv_pb2.RawDeleteRequest.SerializeToString)
        value = Random(0).randbytes(32_000)
        keys = _fill(lambda number: put(rawkv_pb2.RawPutRequest(key=b"%d" % number, value=value), timeout=30))
        for number in range(keys):
            delete(rawkv_pb2.RawDeleteRequest(key=b"%d" % number), timeout=30)
        yield "Until SET works on a full disk whose gRPC keys were deleted", _time_until_writable(client)
