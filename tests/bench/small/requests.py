"""The rates and costs of requests on one node. Each measurement yields its rows: a name and a figure."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager
from itertools import count, islice, takewhile
from pathlib import Path
from random import Random

import hiredis
import uvloop

from elastickv.storage.pages.layout import Database, Page
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.bench.small.data import Command, document
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.machines import DiskSpeed, Machine, drop_from_cache, machine
from tests.kit.large_data import contents
from tests.kit.processes import cpu_seconds

Rows = Iterator[tuple[str, float]]
_CLIENTS = 50
_SMALL_MEMORY, _LARGE_MEMORY = 384 << 20, 8 << 30
_COUNTED = DiskSpeed(reads_per_second=1_000_000, bytes_per_second=1 << 40)
_CLOUD_DISK = DiskSpeed(reads_per_second=3000, bytes_per_second=125_000_000)
_COLD_REQUESTS = 4000


def send(node: Node, commands: Iterable[Command], at_a_time: int = 16) -> int:
    """Let 50 clients send the commands, and return their number."""
    rest = iter(commands)

    async def client() -> int:
        reader, writer = await asyncio.open_connection(*node.redis_address.split(":"))
        parser, sent = hiredis.Reader(), 0
        while batch := list(islice(rest, at_a_time)):
            writer.write(b"".join(map(hiredis.pack_command, batch)))
            for _ in batch:
                while (reply := parser.gets()) is False:
                    received = await reader.read(1 << 20)
                    assert received, "the node has closed the connection"
                    parser.feed(received)
                assert not isinstance(reply, Exception), reply
            sent += len(batch)
        writer.close()
        return sent

    async def run() -> int:
        return sum(await asyncio.gather(*(client() for _ in range(_CLIENTS))))

    return uvloop.run(run())


def _save(node: Node) -> None:
    with node.redis(socket_timeout=600) as client:
        client.save()


def _cache_only_branches(file: Path) -> None:
    with closing(LmdbEngine(file.parent)) as engine, closing(engine.fixed_state()) as state:
        record, page_bytes = state._tree()
    drop_from_cache(file)
    with file.open("rb", buffering=0) as opened:
        os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        numbers = [Database.of(record).root]
        for _ in range(Database.of(record).depth - 1):
            pages = [Page(os.pread(opened.fileno(), page_bytes, number * page_bytes), number) for number in numbers]
            numbers = [page.child(index) for page in pages for index in range(page.count)]


class Measurements:
    def __init__(self, make_cluster: Callable[[], LocalCluster], seconds: float) -> None:
        self._make_cluster, self._seconds = make_cluster, seconds

    @contextmanager
    def _running(self, cluster: LocalCluster, memory_bytes: int, speed: DiskSpeed) -> Iterator[tuple[Node, Machine]]:
        (node,) = cluster.nodes
        with ExitStack() as stack:
            own = stack.enter_context(machine(cluster.root / node.id, memory_bytes, speed))
            own.host(node)
            stack.enter_context(cluster).wait_until_ready()
            yield node, own
            _save(node)
            cluster.stop()

    def _filled(self, commands: Iterable[Command]) -> tuple[LocalCluster, Path]:
        cluster = self._make_cluster()
        with self._running(cluster, _LARGE_MEMORY, DiskSpeed()) as (node, _):
            send(node, commands)
        return cluster, node.data_dir / "state/data.mdb"

    def rates(self) -> Rows:
        """The SETs include the flush of the last of them."""
        keys, values, rng = 400_000, [document(number, 1000) for number in range(50_000)], Random(1)
        cluster, _ = self._filled(("SET", number, values[number % len(values)]) for number in range(keys))
        with self._running(cluster, _LARGE_MEMORY, DiskSpeed()) as (node, _):
            for name, further in (("GET", tuple), ("SET", lambda: (rng.choice(values),))):
                began = time.monotonic()
                turns = takewhile(lambda _, end=began + self._seconds: time.monotonic() < end, count())
                sent = send(node, ((name, rng.randrange(keys), *further()) for _ in turns))
                _save(node)
                yield f"{name}s a second, 1 KB of JSON, cached", sent / (time.monotonic() - began)

    def _cold(self, cluster: LocalCluster, file: Path, loads: dict[str, Callable[[int], Command]]) -> Rows:
        for name, command in loads.items():
            _cache_only_branches(file)
            with self._running(cluster, _SMALL_MEMORY, _COUNTED) as (node, own):
                send(node, map(command, range(500)), 1)
                reads, cpu = own.disk_use().reads, cpu_seconds(node.pid)
                send(node, map(command, range(500, 500 + _COLD_REQUESTS)), 1)
                yield f"CPU µs, {name}", 1e6 * (cpu_seconds(node.pid) - cpu) / _COLD_REQUESTS
                _save(node)
                yield f"Disk reads, {name}", (own.disk_use().reads - reads) / _COLD_REQUESTS

    def cold(self) -> Rows:
        """Only the branch pages are cached."""
        values = [document(number, 3000) for number in range(20_000)]
        filled = self._filled(("SET", number, values[number % len(values)]) for number in range(200_000))
        yield from self._cold(*filled, {"GET of 3 KB of JSON": lambda number: ("GET", number)})

        rng, keys = Random(2), 150_000
        cluster, file = self._filled(("SET", key, rng.randbytes(rng.randrange(1000, 8000))) for key in range(keys))
        loads = {
            "GET of 1 to 8 random KB": lambda number: ("GET", number),
            "a missing key among them": lambda number: ("GET", f"missing:{number}"),
            "SET of a new key": lambda number: ("SET", f"new:{number}", "value"),
        }
        yield from self._cold(cluster, file, loads)

        drop_from_cache(file)
        with self._running(cluster, _SMALL_MEMORY, _COUNTED) as (node, own):
            often, rare, again_bytes = 10_000, 7000, 0
            for turn in range(12):
                before = own.disk_use().read_bytes
                send(node, (("GET", number) for number in range(often)))
                again_bytes += (own.disk_use().read_bytes - before) * (turn >= 4)
                send(node, (("GET", often + turn * rare + number) for number in range(rare)))
        yield "MB read again of 45 MB that are used often, beside 250 MB of other reads", again_bytes / 1e6

    def start(self) -> Rows:
        keys, rng, seconds = 600_000, Random(3), []
        cluster, file = self._filled(("SET", number, rng.randbytes(100)) for number in range(keys))
        for prepare in (Path.read_bytes, drop_from_cache):
            prepare(file)
            with self._running(cluster, _LARGE_MEMORY, _CLOUD_DISK) as (node, _):
                began = time.monotonic()
                send(node, (("SET", rng.randrange(keys), rng.randbytes(100)) for _ in range(keys // 2)))
                _save(node)
                seconds.append(time.monotonic() - began)
        yield "Rate of random SETs from an empty cache, beside a cached file", seconds[0] / seconds[1]

    def queue(self) -> Rows:
        """A read of the disk takes 1 ms. Other keys lie between those of the jobs."""
        rng = Random(4)
        for ids, action in (("numbers", "add"), ("UUIDs", "add-named")):
            cluster, slow = self._make_cluster(), DiskSpeed(read_milliseconds=1)
            with self._running(cluster, _LARGE_MEMORY, slow) as (node, _):
                send(node, (("SET", key, rng.randbytes(rng.randrange(1000, 3000))) for key in range(150_000)))
                contents.backlog(node, action, 6000)
            with self._running(cluster, _SMALL_MEMORY, slow) as (node, _):
                jobs = contents.backlog(node, "work", self._seconds / 2)
            yield f"BullMQ jobs a second from a cold backlog, with {ids} as IDs", jobs / (self._seconds / 2)
