"""Loads much data into nodes, lets them start and join, and shows how long that takes."""

from __future__ import annotations

import base64
import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import redis

from elastickv.admin.client import AdminClient
from elastickv.pb import raftadmin_pb2 as pb
from tests.bench import dynamodb_load
from tests.kit.clusters.local_cluster import LocalCluster, Node

AT_ONCE = 200
"""How many keys or members one command writes."""
COMMANDS = 20
"""How many such commands the client sends before it reads the replies."""
CONNECTIONS = 8
MEBIBYTE = 1 << 20


def show(what: str, value: object) -> None:
    print(f"{what:66} {value}", flush=True)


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

    def item(number: int) -> dict[str, dict[str, str]]:
        value = base64.b64encode(os.urandom(100)).decode()
        return {"p": {"S": f"p{number // 100}"}, "s": {"N": str(number % 100)}, "v": {"B": value}}

    def requests() -> Iterator[bytes]:
        for start in range(0, count, 25):
            puts = [{"PutRequest": {"Item": item(number)}} for number in range(start, min(start + 25, count))]
            yield dynamodb_load.http("BatchWriteItem", {"RequestItems": {dynamodb_load.TABLE: puts}})

    with loading(node, count, "items"):
        dynamodb_load.send_all(address, requests(), CONNECTIONS)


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


def empty_page_cache(nodes: list[Node]) -> None:
    """Remove the states from the page cache. Pages that a process has mapped would stay, so the nodes restart."""
    for node in nodes:
        node.stop()
        with (node.data_dir / "state/data.mdb").open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        node.start()
        first_answer([node], f"{node.id} answers with an empty page cache")
