"""Measures memory, disk space, start-up, snapshots and failover with much data.

    python -m tests.bench.bench_large_data [--keys 1000000] [--members 0] [--items 0] [--value-megabytes 0]

One node loads the data. Two others join and receive it as a snapshot. Then the leader is killed. It fails only if data
is missing.
"""

from __future__ import annotations

import argparse
import os
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import redis

from elastickv.admin.client import AdminClient
from elastickv.pb import raftadmin_pb2 as pb
from tests.bench import dynamodb_load
from tests.bench.compiled_nodes import BUILD, compile_nodes
from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import LocalCluster, Node

VALUE = b"x" * 100
AT_ONCE = 200
"""How many keys or members one command writes."""
COMMANDS = 20
"""How many such commands the client sends before it reads the replies."""
CONNECTIONS = 8
MEBIBYTE = 1 << 20


def show(what: str, value: object) -> None:
    print(f"{what:66} {value}", flush=True)


def sizes(node: Node) -> str:
    """Describe the memory and the disk space of a node. RssFile has mapped pages, which the kernel can reclaim."""
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{node.pid}/status").read_text().splitlines())
    memory, mapped = (int(fields[name].split()[0]) // 1024 for name in ("RssAnon", "RssFile"))
    files = [path.stat() for path in node.data_dir.rglob("*") if path.is_file()]
    disk = sum(file.st_blocks for file in files) * 512 // MEBIBYTE
    return f"{memory:,} MiB of memory, {mapped:,} MiB mapped, {disk:,} MiB on disk"


@contextmanager
def longest_pause(node: Node) -> Iterator[Callable[[], float]]:
    """Read a key again and again. The result returns how long the slowest read took, in seconds."""
    slowest = 0.0
    done = threading.Event()

    def read() -> None:
        nonlocal slowest
        with node.redis(socket_timeout=120) as reader:
            while not done.wait(0.01):
                began = time.monotonic()
                reader.get("probe")
                slowest = max(slowest, time.monotonic() - began)

    thread = threading.Thread(target=read)
    thread.start()
    try:
        yield lambda: slowest
    finally:
        done.set()
        thread.join()


@contextmanager
def loading(node: Node, count: int, what: str) -> Iterator[None]:
    """Show how fast the body writes `count` keys, members or items."""
    began = time.monotonic()
    with longest_pause(node) as slowest:
        yield
    seconds = time.monotonic() - began
    show(f"{count:,} {what}", f"{count / seconds:,.0f}/s, slowest read meanwhile {slowest() * 1000:.0f} ms")


def load(node: Node, what: str, count: int, write: Callable[[redis.client.Pipeline, range], object]) -> None:
    """Call `write` for successive parts of `range(count)`."""
    with loading(node, count, what), node.redis(socket_timeout=120) as writer:
        pipeline = writer.pipeline(transaction=False)
        for start in range(0, count, AT_ONCE):
            write(pipeline, range(start, min(start + AT_ONCE, count)))
            if len(pipeline) >= COMMANDS:
                pipeline.execute()
        pipeline.execute()


def load_items(node: Node, port: int, count: int) -> None:
    address = (node.ip, port)
    dynamodb_load.create_table(address)

    def requests() -> Iterator[bytes]:
        for start in range(0, count, 25):
            puts = [
                {"PutRequest": {"Item": {"p": {"S": f"p{n // 100}"}, "s": {"N": str(n % 100)}, "v": {"S": "x" * 100}}}}
                for n in range(start, min(start + 25, count))
            ]
            yield dynamodb_load.http("BatchWriteItem", {"RequestItems": {dynamodb_load.TABLE: puts}})

    with loading(node, count, "items"):
        dynamodb_load.send_all(address, requests(), CONNECTIONS)


def large_value(node: Node, size: int) -> None:
    value = os.urandom(MEBIBYTE) * size
    with longest_pause(node) as slowest, node.redis(socket_timeout=120) as client:
        began = time.monotonic()
        client.set("large", value)
        written = time.monotonic()
        assert client.get("large") == value
        read = time.monotonic()
    show(
        f"a value of {size} MiB",
        f"SET {written - began:.2f} s, GET {read - written:.2f} s, slowest read meanwhile {slowest() * 1000:.0f} ms",
    )


def first_answer(nodes: list[Node], what: str) -> float:
    """Show and return how many seconds it takes until a write succeeds through one of the nodes."""
    began = time.monotonic()
    while time.monotonic() < began + 600:
        for node in nodes:
            try:
                with node.redis(socket_timeout=1, retry=None) as client:
                    client.set("probe", "1")
                show(what, f"{time.monotonic() - began:.2f} s")
                return time.monotonic() - began
            except redis.RedisError:
                time.sleep(0.01)
    raise TimeoutError(f"waited in vain: {what}")


def join(cluster: LocalCluster, leader: Node, node: Node) -> None:
    node.start()
    cluster.wait_until(lambda: node.http("/livez")[0] == 200, "the new node is up")
    began = time.monotonic()
    with longest_pause(leader) as slowest:
        with AdminClient(leader.address, timeout=1800) as client:
            client.change(pb.AddVoterRequest(id=node.id, address=node.address))
        target = leader.status()["applied_index"]
        cluster.wait_until(lambda: node.status()["applied_index"] >= target, "the new node has all data", 1800)
    show(
        f"{node.id} joins and receives a snapshot",
        f"{time.monotonic() - began:.1f} s, slowest read meanwhile {slowest() * 1000:.0f} ms",
    )


def run(keys: int, members: int, items: int, value_megabytes: int) -> None:
    executable, environment = compile_nodes()
    with ExitStack() as stack:
        root = stack.enter_context(tempfile.TemporaryDirectory(dir=BUILD))
        cluster = LocalCluster(
            Path(root),
            nodes=3,
            base="127.0.88.11",
            extra_flags=["--raftMaxEntryBytes", f"{value_megabytes + 32}mb"],
            executable=executable,
            environment=environment,
        )
        first, *others = cluster.nodes
        cluster.members = f"{first.id}={first.address}"  # the others join later
        stack.callback(cluster.kill)
        first.start()
        cluster.wait_until_ready()

        load(
            first, "keys of 100 bytes", keys, lambda pipeline, part: pipeline.mset({b"key:%d" % n: VALUE for n in part})
        )
        if members:
            # The scores are in another order than the members.
            load(
                first,
                "members of a sorted set",
                members,
                lambda pipeline, part: pipeline.zadd("scores", {b"member:%d" % n: n * 7919 % members for n in part}),
            )
        if items:
            load_items(first, cluster.ports.dynamo, items)
        if value_megabytes:
            large_value(first, value_megabytes)
        time.sleep(5)  # until the last changes are flushed
        show(first.id, sizes(first))
        began = time.monotonic()
        first.stop(600)
        show(f"{first.id} stops", f"{time.monotonic() - began:.2f} s")
        first.start()
        first_answer([first], f"{first.id} starts and answers")
        first.kill()
        first.start()
        first_answer([first], f"{first.id} is killed, starts and answers")
        for node in others:
            join(cluster, first, node)
            show(node.id, sizes(node))
        first.kill()
        first_answer(others, f"{first.id} is killed, another node accepts a write")
        with others[0].redis(socket_timeout=60) as reader:
            assert reader.dbsize() == keys + 1 + bool(members) + bool(value_megabytes)
            assert not members or reader.zcard("scores") == members
        if items:
            table = dynamo_client.client(f"http://{others[0].dynamo_address}").describe_table(TableName="bench")
            assert table["Table"]["ItemCount"] == items


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--members", type=int, default=0, help="of a sorted set")
    parser.add_argument("--items", type=int, default=0, help="of a DynamoDB table")
    parser.add_argument("--value-megabytes", type=int, default=0, help="the size of one large value")
    arguments = parser.parse_args()
    run(arguments.keys, arguments.members, arguments.items, arguments.value_megabytes)


if __name__ == "__main__":
    main()
