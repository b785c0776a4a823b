"""How long a SET waits when a bulk write arrives during long background work."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from statistics import median

import redis

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.upkeep.setup import Rows, Setup
from tests.bench.upkeep.small_writes import small_writes
from tests.kit.clusters.local_cluster import ClusterError, Node

_BULK_KEYS = 10_000
_DOCUMENTS = 50_000
_LOADING_SECONDS, _SPARE_SECONDS = 10, 4
"""Keys with the same deadline are written for this long, and expire that much later."""
_HEAD_START_SECONDS = 1.5
"""Background work slows down writers only when it has been busy for a second."""
_WATCHED_SECONDS = 1.0
"""After the reply to the bulk write."""


class _BulkWrites:
    def __init__(self, node: Node, client: redis.Redis) -> None:
        self._node, self._client = node, client
        self._numbers = count()

    def request(self, deadline_ms: int = 0) -> bytes:
        """Encode an MSET of new keys, or with a deadline an MSETEX."""
        pairs = [word for _ in range(_BULK_KEYS) for word in (b"bulk:%d" % next(self._numbers), b"value")]
        if not deadline_ms:
            return encode_command([b"MSET", *pairs])
        return encode_command([b"MSETEX", b"%d" % _BULK_KEYS, *pairs, b"PXAT", b"%d" % deadline_ms])

    def send(self, request: bytes) -> None:
        connection = self._client.connection
        connection.send_packed_command([request])
        connection.read_response()

    def longest_wait(self, request: bytes) -> float:
        """Return the longest wait of another client's SET, in seconds. No encoding delays the thread of that client."""
        with small_writes(self._node) as writes:
            self.send(request)
            time.sleep(_WATCHED_SECONDS)
        if writes.refused:
            raise ClusterError(f"{writes.refused} SETs were refused")
        return writes.longest_seconds

    def usual_wait(self, deadline_ms: int = 0) -> float:
        return median(self.longest_wait(self.request(deadline_ms)) for _ in range(3))


def _comparison(beside: float, alone: float) -> str:
    return f"{beside / alone:.1f} times ({1000 * beside:.0f} ms, {1000 * alone:.0f} ms)"


def beside_dropping(setup: Setup) -> Rows:
    with (
        ThreadPoolExecutor(1) as pool,
        setup.node() as node,
        node.redis(retry=None, socket_timeout=60, single_connection_client=True) as client,
        node.redis(retry=None, socket_timeout=60) as dropping_client,
    ):
        client.config_set("json-and-search", "yes")
        client.execute_command("FT.CREATE products PREFIX 1 product: SCHEMA name TEXT price NUMERIC")
        for first in range(0, _DOCUMENTS, 1000):
            with client.pipeline(transaction=False) as pipeline:
                for number in range(first, first + 1000):
                    pipeline.hset(f"product:{number}", mapping={"name": f"product {number}", "price": number})
                pipeline.execute()
        time.sleep(_HEAD_START_SECONDS)  # for the last merges
        bulk = _BulkWrites(node, client)
        alone, request = bulk.usual_wait(), bulk.request()
        dropping = pool.submit(dropping_client.execute_command, "FT.DROPINDEX products DD")
        time.sleep(_HEAD_START_SECONDS)
        if dropping.done():
            raise ClusterError(f"the deletion has ended too soon, with {dropping.result()!r}")
        beside = bulk.longest_wait(request)
        yield (
            "Longest wait of a SET beside FT.DROPINDEX DD and an MSET, and beside the MSET alone",
            _comparison(beside, alone),
        )
        node.kill()  # instead of waiting for the end of the deletion


def beside_expiry(setup: Setup) -> Rows:
    with setup.node() as node, node.redis(retry=None, socket_timeout=60, single_connection_client=True) as client:
        bulk, tomorrow_ms = _BulkWrites(node, client), round(1000 * (time.time() + 86_400))
        alone, request = bulk.usual_wait(tomorrow_ms), bulk.request(tomorrow_ms)
        deadline, keys = time.time() + _LOADING_SECONDS + _SPARE_SECONDS, 0
        while time.time() < deadline - _SPARE_SECONDS:
            bulk.send(bulk.request(round(1000 * deadline)))
            keys += _BULK_KEYS
        if time.time() > deadline:
            raise ClusterError("keys have expired before all were written")
        time.sleep(deadline + _HEAD_START_SECONDS - time.time())
        if client.info("stats")["expired_keys"] == keys:
            raise ClusterError("the expiry has ended too soon")
        beside = bulk.longest_wait(request)
        yield (
            "Longest wait of a SET beside a mass expiry and an MSETEX, and beside the MSETEX alone",
            _comparison(beside, alone),
        )
