"""JSON documents on real nodes: python -m tests.bench.bench_json [rates] [edits] [pauses]

rates   JSON.SET and JSON.GET of 1 KB on three nodes, beside SET and GET, and beside Kvrocks with synced writes
edits   the CPU time of three nodes for changing one member of 10 MB and of 1 KB, and the bytes in the log
pauses  how long commands hold the event loops of three nodes, with documents of 30 MB
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from functools import partial
from itertools import product
from pathlib import Path
from random import Random
from statistics import median

import orjson
import redis

from elastickv import is_compiled
from images import conda_forge
from tests.bench.comparing.loads import CLIENTS, Endpoint, Load, redis_benchmark
from tests.bench.comparing.measuring import Meter
from tests.bench.comparing.servers import Server, Target, running_cluster
from tests.bench.growth.redis_cases import Client
from tests.bench.growth.servers import running_node, running_nodes
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.ports import free_port, fresh_network

MB = 1_000_000
KEYS = 10_000
ROUNDS = 5


def row(number):
    return {"id": number, "name": f"user {number}", "score": number / 8, "active": True, "tags": ["one", "two"]}


def rows(size):
    """A document of about this many bytes, and its number of rows."""
    count = size // len(orjson.dumps(row(size // 90)))
    return orjson.dumps({"version": 0, "rows": [row(number) for number in range(count)]}), count


def named(size):
    count = size // (len(orjson.dumps(row(size // 100))) + 14)
    return orjson.dumps({f"user{number}": row(number) for number in range(count)}), count


SMALL = rows(1000)[0].decode()


def fill(endpoint):
    with endpoint.redis() as client, client.pipeline(transaction=False) as pipeline:
        for number in range(KEYS):
            pipeline.set(f"string:{number:012}", SMALL)
            pipeline.execute_command("JSON.SET", f"json:{number:012}", "$", SMALL)
        pipeline.execute()


def load(*command, prepare=fill):
    options = ["-c", str(CLIENTS), "-r", str(KEYS), *command]
    return Load(command[0], CLIENTS, CLIENTS, lambda endpoint: partial(redis_benchmark, options, endpoint), prepare)


@contextmanager
def three_nodes():
    with (
        tempfile.TemporaryDirectory() as scratch,
        running_cluster(Path(scratch), nodes=3, base=fresh_network() + "11") as cluster,
    ):
        with cluster.target(load("PING"), False).endpoint.redis() as client:
            client.execute_command(*TURN_ON_MODULES)
        yield cluster


@contextmanager
def kvrocks():
    endpoint = Endpoint(("127.0.0.1", free_port()))
    with tempfile.TemporaryDirectory() as scratch:
        options = ["--bind", "127.0.0.1", "--port", str(endpoint.address[1]), "--dir", scratch]
        command = [conda_forge.program("kvrocks"), *options, "--rocksdb.write_options.sync", "yes"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                for _ in range(100):
                    try:
                        with endpoint.redis() as client:
                            assert client.config_get("*.sync") == {"rocksdb.write_options.sync": "yes"}
                        break
                    except redis.ConnectionError:
                        time.sleep(0.1)
                yield Server(lambda *_: Target(endpoint, [process.pid]))
            finally:
                process.kill()


def rates():
    pairs = [
        (load("JSON.SET", "json:__rand_int__", "$", SMALL), load("SET", "string:__rand_int__", SMALL)),
        (load("JSON.GET", "json:__rand_int__"), load("GET", "string:__rand_int__")),
    ]
    with three_nodes() as cluster, kvrocks() as other:
        for of_json, of_strings in pairs:
            meters = [Meter(cluster, of_json, 1), Meter(cluster, of_strings, 1), Meter(other, of_json, 1)]
            found = [[meter.sample().per_second for meter in meters] for _ in range(ROUNDS)]
            print(
                f"{of_json.name} of {len(SMALL)} bytes: {median(one[0] for one in found):,.0f} per second,"
                f" {median(one[0] / one[1] for one in found):.2f} of {of_strings.name},"
                f" {median(one[0] / one[2] for one in found):.2f} of Kvrocks"
            )


def edits(count=800):
    """Each edit changes a member of a random row. Without a pipeline, its commit is most of its cost."""
    rng = Random(1)
    shapes = {"array": (rows, "$.rows[{}].score"), "object": (named, "$.user{}.score")}
    documents = {(shape, size): make(size) for shape, (make, _) in shapes.items() for size in (1000, 10 * MB)}

    def edit(shape, size):
        path = shapes[shape][1].format(rng.randrange(documents[shape, size][1]))
        return ["JSON.SET", f"{shape}:{size}", path, rng.randrange(1000)]

    with running_node() as node:
        client = Client(node)
        written = {}
        for (shape, size), (text, _) in documents.items():
            client.send(["JSON.SET", f"{shape}:{size}", "$", text])
            before = node.counters(settle=True)[0]
            for _ in range(100):
                client.send(edit(shape, size))
            written[shape, size] = (node.counters()[0] - before) / 100
    with three_nodes() as cluster:
        target = cluster.target(load("PING"), False)
        with target.endpoint.redis() as client:
            for (shape, size), (text, _) in documents.items():
                client.execute_command("JSON.SET", f"{shape}:{size}", "$", text)

            def cpu(shape, size, depth):
                target.settle()
                before = target.cpu_seconds()
                for _ in range(count // depth):
                    with client.pipeline(transaction=False) as pipeline:
                        for _ in range(depth):
                            pipeline.execute_command(*edit(shape, size))
                        assert all(pipeline.execute())
                target.settle()
                return (target.cpu_seconds() - before) / count

            for shape, depth in product(shapes, (1, 16)):
                found = [(cpu(shape, 10 * MB, depth), cpu(shape, 1000, depth)) for _ in range(ROUNDS)]
                print(
                    f"one member in an {shape} of 10 MB, in pipelines of {depth}:"
                    f" {median(large for large, _ in found) * 1e6:.0f} µs,"
                    f" {median(large / small for large, small in found):.1f} times that of 1 KB;"
                    f" {written[shape, 10 * MB]:,.0f} bytes in the log"
                )


def pauses():
    documents = {
        "array": (lambda: rows(30 * MB)[0], "$.rows[*].score"),
        "object": (lambda: named(29 * MB)[0], "$.*.score"),
        "string": (lambda: orjson.dumps({"text": "a line\n" * (30 * MB // 8)}), "$.text"),
    }
    with running_nodes() as nodes:
        client = Client(nodes[0])
        for key, (make, path) in documents.items():
            commands = [
                *(["JSON.SET", key, "$", make()], ["JSON.GET", key], ["JSON.GET", key, path], ["DUMP", key]),
                *(["JSON.NUMINCRBY", key, path, 1], ["COPY", key, "copy"], ["JSON.CLEAR", key], ["DEL", "copy"]),
            ]
            for command in commands:
                for node in nodes:
                    node.settle()
                before = nodes[0].cpu_seconds()
                client.send(command, ["WAIT", 2, 0])
                spent = nodes[0].cpu_seconds() - before
                of_leader, *others = (1000 * node.counters(settle=True)[1] for node in nodes)
                title = " ".join(word for word in command[:3] if isinstance(word, str))
                print(
                    f"{title:40} CPU {spent * 1000:7.1f} ms, longest pause {of_leader:5.1f} ms,"
                    f" on a follower {max(others):5.1f} ms",
                    flush=True,
                )


def main():
    parts = {one.__name__: one for one in (rates, edits, pauses)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", help="default: all")
    names = parser.parse_args().parts or list(parts)
    if unknown := set(names) - parts.keys():
        parser.error(f"no such parts: {', '.join(sorted(unknown))}")
    print("compiled" if is_compiled() else "not compiled", "with Python", sys.version.split()[0])
    for name in names:
        parts[name]()


if __name__ == "__main__":
    main()
