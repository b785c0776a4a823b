"""Measures what a busy node does to its limits and to other clients.

    python -m tests.bench.bench_pressure [--only CASE ...] [--format 4] [--keys 500000]

Each case has a new node. With --format, that is the release of this format version, uncompiled.
"""

from __future__ import annotations

import argparse
import json
import random
import socket
import statistics
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from itertools import count, islice
from pathlib import Path

from elastickv.redis_api.codecs.resp import encode_command
from tests.formats.released import check_out
from tests.kit.clients.resp import words
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.ports import fresh_network

WORDS = [f"w{number}" for number in range(2000)]
_END = encode_command([b"ECHO", b"end-of-pipeline"])


class Pipelines:
    """Sends pipelines without parsing their replies, so that the client leaves the processor to the node."""

    def __init__(self, node):
        host, port = node.redis_address.split(":")
        self._socket = socket.create_connection((host, int(port)), timeout=300)

    def send(self, commands):
        """Return the number of error replies."""
        self._socket.sendall(b"".join(encode_command(words(*command)) for command in commands) + _END)
        replies = b"\n"
        while not replies.endswith(b"end-of-pipeline\r\n"):
            replies += self._socket.recv(1 << 16) or _closed()
        return replies.count(b"\n-")

    def send_all(self, commands, size=100):
        commands = iter(commands)
        while some := list(islice(commands, size)):
            assert not self.send(some)

    def close(self):
        self._socket.close()


def _closed():
    raise ConnectionError("the node has closed the connection")


@contextmanager
def in_background(*loops):
    """Call each function again and again in a thread of its own, until the block ends."""
    stop = threading.Event()

    def repeat(work):
        while not stop.is_set():
            work()

    with ThreadPoolExecutor(len(loops)) as pool:
        running = [pool.submit(repeat, work) for work in loops]
        try:
            yield
        finally:
            stop.set()
        for one in running:
            one.result()


def timed(work):
    began = time.perf_counter()
    work()
    return (time.perf_counter() - began) * 1000


def median_ms(work, times=21, pause=0.0):
    return statistics.median(timed(work) + (time.sleep(pause) or 0) for _ in range(times))


def command(client, line, *more):
    return client.execute_command(*line.split(), *more)


def documents(numbers, prefix="d:"):
    rng = random.Random(1)
    texts = [" ".join(rng.choices(WORDS, k=8)) for _ in range(10_007)]
    return (("HSET", f"{prefix}{number}", "text", texts[number % len(texts)], "n", number) for number in numbers)


def peak_of_cache(client, limit, writers, seconds=10):
    client.config_set("maxmemory", limit)
    client.config_set("maxmemory-policy", "allkeys-lru")
    peak, end = 0, time.monotonic() + seconds
    with in_background(*writers):
        while time.monotonic() < end:
            peak = max(peak, client.info("memory")["used_memory"])
            time.sleep(0.02)
    return max(peak, client.info("memory")["used_memory_peak"]) / limit


def transactions(node, client, options):
    """Four clients write 50 JSON documents with 1,536 numbers in each MULTI into a cache of 5 MB."""
    document = json.dumps({"vector": [round(random.random(), 6) for _ in range(1536)]}, separators=(",", ":"))
    numbers = count()

    def writer():
        pipelines = Pipelines(node)

        def write():
            sets = (("JSON.SET", f"k{next(numbers)}", "$", document) for _ in range(50))
            pipelines.send([("MULTI",), *sets, ("EXEC",)])

        return write

    peak = peak_of_cache(client, 5 << 20, [writer() for _ in range(4)])
    request = 50 * len(document) / (5 << 20)
    return f"peak {peak:.2f} of maxmemory, of which one request is {request:.2f}; {next(numbers)} writes"


def tenants(node, client, options):
    """Hashes of 2 KB in 50 indexes, in a cache of 6 MB."""
    for tenant in range(50):
        command(client, f"FT.CREATE i{tenant} PREFIX 1 t{tenant}: SCHEMA text TEXT")
    pipelines, numbers, refused = Pipelines(node), count(), []
    text = " ".join(random.choices(WORDS, k=370))

    def write():
        refused.append(pipelines.send([("HSET", f"t{n % 50}:{n}", "text", text) for n in islice(numbers, 10)]))

    peak = peak_of_cache(client, 6 << 20, [write])
    return f"peak {peak:.2f} of maxmemory; {sum(refused)} of {next(numbers)} writes refused; {client.dbsize()} keys"


def long_reads(node, client, options):
    """A search of about 50 ms beside eight clients that send long aggregations."""
    command(client, "FT.CREATE i SCHEMA text TEXT n NUMERIC")
    Pipelines(node).send_all(documents(range(60_000)))
    time.sleep(3)
    aggregation = "FT.AGGREGATE i * LOAD 1 @text APPLY upper(@text) AS upper GROUPBY 1 @upper REDUCE COUNT 0 LIMIT 0 1"
    results = 250
    while (alone := median_ms(search := _sender(node, f"FT.SEARCH i * LIMIT 0 {results}"), 5)) < 40:
        results += results // 4
    long_ms = timed(_sender(node, aggregation))
    with in_background(*(_sender(node, aggregation) for _ in range(8))):
        time.sleep(0.5)
        times = [timed(search) + (time.sleep(0.1) or 0) for _ in range(15)]
    beside = statistics.median(times)
    return (
        f"{alone:.0f} ms alone, {beside:.0f} ms (at most {max(times):.0f}) beside aggregations of {long_ms:.0f} ms: "
        f"{beside / alone:.1f} times"
    )


def _sender(node, line, *more):
    pipelines = Pipelines(node)

    def send():
        assert not pipelines.send([(*line.split(), *more)])

    return send


def bulk_load(node, client, options):
    """A search for two words while one client loads short hashes in pipelines of 100, and afterwards.

    Each word is in one of 250 documents, so that the search itself has little to do."""
    command(client, "FT.CREATE i SCHEMA text TEXT n NUMERIC")
    rng, searches = random.Random(2), Pipelines(node)

    def search():
        assert not searches.send([("FT.SEARCH", "i", " ".join(rng.sample(WORDS[:50], 2)))])

    during, writes, write = [], [], _sender(node, "SET other 1")
    with ThreadPoolExecutor(1) as pool:
        began = time.monotonic()
        load = pool.submit(Pipelines(node).send_all, documents(range(options.keys)))
        while not load.done():
            during.append(timed(search))
            writes.append(timed(write))
            time.sleep(0.1)
        load.result()
    rate = options.keys / (time.monotonic() - began)
    time.sleep(15)
    at_rest, loaded = median_ms(search, 51, 0.1), statistics.median(during)
    resident = node.metric("process_resident_memory_bytes")
    return (
        f"{loaded:.1f} ms during the load, {at_rest:.1f} ms at rest: {loaded / at_rest:.1f} times; SET "
        f"{statistics.median(writes):.1f} ms; {rate:.0f} documents a second; {resident / 2**20:.0f} MB resident"
    )


def edits(node, client, options):
    """JSON.NUMINCRBY of a member that is not indexed, and EXPIRE, in documents of 1 KB and 1 MB."""
    command(client, "FT.CREATE i ON JSON SCHEMA $.messages[*].text AS text TEXT")
    for key, messages in (("small", 10), ("large", 10_000)):
        texts = [{"text": " ".join(random.choices(WORDS, k=16))} for _ in range(messages)]
        command(client, f"JSON.SET {key} $", json.dumps({"views": 0, "messages": texts}))
    time.sleep(2)
    lines, seconds = [], count(10_000)
    for name, edit in (
        ("JSON.NUMINCRBY", lambda key: command(client, f"JSON.NUMINCRBY {key} $.views 1")),
        ("EXPIRE", lambda key: client.expire(key, next(seconds))),
    ):
        small, large = (median_ms(partial(edit, key), 101) for key in ("small", "large"))
        lines.append(f"{name} {small:.2f} and {large:.2f} ms: {large / small:.1f} times")
    return "; ".join(lines)


def new_indexes(node, client, options):
    """FT.CREATE for unused prefixes beside twice --keys other keys, until a search is answered."""
    Pipelines(node).send_all((("SET", f"other:{number}", number) for number in range(2 * options.keys)), 1000)
    time.sleep(5)

    def create(names):
        for name in names:
            command(client, f"FT.CREATE {name} PREFIX 1 {name}: SCHEMA text TEXT")
        for name in names:
            while Pipelines(node).send([("FT.SEARCH", name, "*")]):
                pass

    one, ten = timed(lambda: create(["one"])), timed(lambda: create([f"ten{n}" for n in range(10)]))
    return f"one index {one / 1000:.1f} s, ten indexes {ten / 1000:.1f} s"


def drop(node, client, options):
    """GET while FT.DROPINDEX with DD deletes a fifth of --keys documents."""
    command(client, "FT.CREATE i SCHEMA text TEXT n NUMERIC")
    Pipelines(node).send_all(documents(range(options.keys // 5)))
    waits, get = [], _sender(node, "GET other")
    with in_background(lambda: waits.append(timed(get)) or time.sleep(0.005)):
        dropping = timed(_sender(node, "FT.DROPINDEX i DD"))
    assert client.dbsize() == 0
    return f"DD takes {dropping / 1000:.1f} s; GET waits {max(waits):.0f} ms at most"


CASES = {case.__name__: case for case in (transactions, tenants, long_reads, bulk_load, edits, new_indexes, drop)}


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.bench.bench_pressure", description=__doc__.split("\n")[0])
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--format", type=int, help="measure the release of this format version")
    parser.add_argument("--keys", type=int, default=500_000, help="the documents of the bulk load")
    options = parser.parse_args()
    for name in options.only:
        with (
            tempfile.TemporaryDirectory(prefix="elastickv-pressure-") as root,
            LocalCluster(Path(root), nodes=1, base=f"{fresh_network()}11") as cluster,
        ):
            node = cluster["n1"]
            if options.format is not None:
                cluster.kill()
                node.wipe()
                node.release = check_out(options.format, Path(root, "release"))
                cluster.start()
            cluster.wait_until_ready()
            with node.redis(socket_timeout=300) as client:
                client.config_set("json-and-search", "yes")
                print(f"{name}: {CASES[name](node, client, options)}", flush=True)
            cluster.kill()


if __name__ == "__main__":
    main()
