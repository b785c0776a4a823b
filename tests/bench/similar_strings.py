"""Measures a script that gets many similar keys from KEYS, on three nodes and on Valkey.

    python -m tests.bench.similar_strings [--keys 100000 1000000] [--distinct] [--limit 300] [--memory 256mb]

The keys have 135 bytes, and differ only in a customer's number, of which Lua 5.1 hashes few digits. With --distinct,
they differ in the bytes that it hashes. A client of a follower sends the script, and SCRIPT KILL ends it after --limit
seconds. The pause is the slowest answer of any node to /livez.
"""

from __future__ import annotations

import argparse
import hashlib
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor, wait
from contextlib import suppress
from pathlib import Path

import redis

from tests.bench.pauses_at_limits import send, slowest_answer
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network
from tests.kit.references.redis_server import running_redis_server

SCRIPT = ["EVAL", "return #redis.call('KEYS', ARGV[1])", "0", "production:*"]
KEY_BYTES = 135


def key(number: int, *, distinct: bool) -> str:
    customer = hashlib.sha256(b"%d" % number).hexdigest() if distinct else f"{number:07}"
    return f"production:cache:views:customers:{customer}:".ljust(KEY_BYTES, "x")


def fill(client: redis.Redis, count: int, *, distinct: bool) -> None:
    for start in range(0, count, 1000):
        client.mset({key(number, distinct=distinct): "" for number in range(start, min(start + 1000, count))})


def reply_of(node: Node) -> str:
    with send(node, [SCRIPT]) as connection, connection.makefile("rb") as replies:
        connection.settimeout(None)
        return replies.readline().decode().strip()[:70] or "the connection was closed"


def on_valkey(count: int, *, distinct: bool) -> str:
    with running_redis_server() as reference, reference.client() as client:
        fill(client, count, distinct=distinct)
        began = time.monotonic()
        reply = client.execute_command(*SCRIPT)  # type: ignore[no-untyped-call]
        return f"{time.monotonic() - began:.2f} s, reply :{reply}"


def on_cluster(count: int, limit: float, memory: str, *, distinct: bool) -> str:
    flags = [f"--redisScriptMemory={memory}"]
    with (
        tempfile.TemporaryDirectory() as root,
        LocalCluster(Path(root), nodes=3, base=f"{fresh_network()}11", extra_flags=flags) as cluster,
        ProcessPoolExecutor(3) as probes,
        ThreadPoolExecutor(1) as sender,
    ):
        cluster.wait_until_ready()
        with cluster.wait_for_leader().redis() as client:
            fill(client, count, distinct=distinct)
        nodes, stop = [cluster.wait_for_leader(), *cluster.followers()], cluster.root / "stop"
        answers = [probes.submit(slowest_answer, node.metrics_address, stop) for node in nodes]
        try:
            began = time.monotonic()
            reply = sender.submit(reply_of, nodes[1])
            if not wait([reply], limit).done:
                with suppress(redis.RedisError), nodes[0].redis() as client:
                    client.script_kill()
            wait([reply])
            seconds = time.monotonic() - began
        finally:
            stop.touch()
        ended = sum(answer.exception() is not None for answer in answers)
        pause = f"{ended} nodes have ended" if ended else f"pause {max(answer.result() for answer in answers):.2f} s"
        return f"{seconds:.2f} s, {pause}, reply {reply.result()}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--distinct", action="store_true", help="use keys that Lua hashes well")
    parser.add_argument("--limit", type=float, default=300, help="kill the script after so many seconds")
    parser.add_argument("--memory", default="256mb", help="the value of --redisScriptMemory")
    options = parser.parse_args()
    for count in options.keys:
        print(f"{count} keys, Valkey:    {on_valkey(count, distinct=options.distinct)}", flush=True)
        result = on_cluster(count, options.limit, options.memory, distinct=options.distinct)
        print(f"{count} keys, Elastickv: {result}", flush=True)


if __name__ == "__main__":
    main()
