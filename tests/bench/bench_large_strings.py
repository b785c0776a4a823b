"""Large strings on real nodes: python -m tests.bench.bench_large_strings [setbit] [whole] [pauses] [move] [bloom]

setbit  the rate of SETBIT on 12 MB and on 1 KB, and the CPU time of three nodes
whole   the CPU time of SET and GET of whole values
pauses  how long commands hold the event loop, with strings of up to 512 MB
move    exports and imports a string of 100 MB, and reads it through a follower
bloom   Redisson's RBloomFilter for 55 million elements; this needs `java` and `mvn`
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random
from statistics import median

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.growth.redis_cases import Client
from tests.bench.growth.servers import Target, running_node
from tests.bench.redisson_locks import PROGRAM, java_command
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.ports import fresh_network

MB = 1_000_000


@contextmanager
def three_nodes() -> Iterator[tuple[list[Target], Path]]:
    """The leader is first."""
    with (
        tempfile.TemporaryDirectory() as scratch,
        LocalCluster(Path(scratch), nodes=3, base=fresh_network() + "11") as cluster,
    ):
        cluster.wait_until_ready()
        nodes = [cluster.wait_for_leader(), *cluster.followers()]
        yield [Target(node.pid, node.ip, 6379) for node in nodes], Path(scratch)


def cpu_of(nodes: list[Target]) -> float:
    return sum(node.cpu_seconds() for node in nodes)


def setbit(seconds: float = 1.5, rounds: int = 3) -> None:
    """Each SETBIT changes a bit at a random place."""
    rng = Random(1)
    values = {b"1 KB": bytearray(rng.randbytes(1000)), b"12 MB": bytearray(rng.randbytes(12 * MB))}

    def measure(nodes: list[Target], clients: list[Client], key: bytes) -> tuple[float, float]:
        def send(client: Client) -> None:
            at = rng.randrange(8 * len(value))
            value[at >> 3] ^= (mask := 0x80 >> (at & 7))
            client.socket.sendall(encode_command([b"SETBIT", key, b"%d" % at, b"%d" % bool(value[at >> 3] & mask)]))

        value, done, cpu, began = values[key], 0, cpu_of(nodes), time.monotonic()
        for client in clients:
            send(client)
        running = True
        while running:
            running = time.monotonic() < began + seconds
            for client in clients:
                assert client.socket.recv(100) in (b":0\r\n", b":1\r\n")
                done += 1
                if running:
                    send(client)
        rate = done / (time.monotonic() - began)
        time.sleep(1.2)  # the flush belongs to these writes
        return rate, (cpu_of(nodes) - cpu) / done

    with three_nodes() as (nodes, _):
        Client(nodes[0]).send(*(["SET", key, bytes(value)] for key, value in values.items()))
        time.sleep(1.2)
        for count in (1, 50):
            clients = [Client(nodes[0]) for _ in range(count)]
            found = [[measure(nodes, clients, key) for key in values] for _ in range(rounds)]
            (small, small_cpu), (large, large_cpu) = (
                map(median, zip(*one, strict=True)) for one in zip(*found, strict=True)
            )
            print(
                f"SETBIT, {count} clients: {small:.0f} per second on 1 KB, {large:.0f} on 12 MB ({large / small:.2f});"
                f" CPU {small_cpu * 1e6:.0f} and {large_cpu * 1e6:.0f} µs ({small_cpu / large_cpu:.2f})"
            )


def whole() -> None:
    with running_node() as node:
        client = Client(node)
        for size in (100_000, MB):
            value, count = Random(1).randbytes(size), 100 * MB // size
            for name, *rest in (("SET", value), ("GET",)):
                before = node.cpu_seconds()
                for number in range(count):
                    client.send([name, f"{size}:{number % (count // 4)}", *rest])
                node.settle()
                print(f"{name} of {size} bytes: {(node.cpu_seconds() - before) / count * 1e6:.0f} µs")


def pauses() -> None:
    rng = Random(1)
    sources = [f"source{number}" for number in range(60)]
    with running_node() as node:
        client, part = Client(node), rng.randbytes(8 * MB)
        for key in sources:
            client.send(["SET", key, part])
        for _ in range(12):
            client.send(["APPEND", "100MB", part])
        client.send(["MSET", "short", "ab", "a", "ab" * 5000, "b", "ba" * 5000])
        for first in range(0, 30 * MB, MB):
            client.send(*(["SETBIT", "pages", 8 * at, 1] for at in range(first, first + MB, 900)))
        client.send(*(["SETBIT", "512MB", rng.getrandbits(32), 1] for _ in range(1000)))
        commands = [
            *(f"{name} {key}" for key in ("100MB", "pages", "512MB") for name in ("GET", "BITCOUNT", "DUMP", "DIGEST")),
            *("BITPOS source0 1 4000000", "GETRANGE 100MB 5 4000000", "GETRANGE pages 5 1300000", "GETEX 100MB EX 999"),
            *("LCS a b IDX", "LCS source0 short", f"BITOP OR new {' '.join(sources)}", "BITOP OR new 512MB short"),
            *("BITOP NOT new 512MB", "COPY source0 copy1", "COPY 512MB copy2", "COPY pages copy3", "COPY 100MB copy4"),
            *("DEL 100MB", "DEL pages"),
        ]
        for command in commands:
            node.settle()
            before = node.cpu_seconds()
            reply = client.send(command.split(), errors=True)
            spent = node.cpu_seconds() - before
            pause = node.counters(settle=True)[1]
            refused = ", refused" if isinstance(reply, Exception) else ""
            print(f"{command[:30]:30} CPU {spent * 1000:6.1f} ms, longest pause {pause * 1000:5.1f} ms{refused}")


def move() -> None:
    with three_nodes() as (nodes, scratch):
        client, part, file = Client(nodes[1]), Random(1).randbytes(MB), str(scratch / "dump.rdb")
        for _ in range(100):
            client.send(["APPEND", "k", part])
        for tool in ("export", "import"):
            address = f"{nodes[1].host}:6379"
            subprocess.run([sys.executable, "-m", "elastickv", tool, file, "--redisAddress", address], check=True)
            assert client.send(["GET", "k"]) == part * 100
            client.send(["DEL", "k"])


def bloom() -> None:
    with three_nodes() as (nodes, scratch):
        command = [*java_command(PROGRAM / "Bloom.java", scratch / "lib"), f"{nodes[1].host}:6379"]
        shown = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
        single, together, others, count, size = map(int, shown.split())
        assert (single, together, others) == (1000, 1000, 0), shown
        assert abs(count - 2000) < 10, shown
        print(f"a filter of {size} bytes has all 2000 elements, and none of 1000 others")


def main() -> None:
    parts = {one.__name__: one for one in (setbit, whole, pauses, move, bloom)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", help="default: all")
    names = parser.parse_args().parts or list(parts)
    if unknown := set(names) - parts.keys():
        parser.error(f"no such parts: {', '.join(sorted(unknown))}")
    for name in names:
        parts[name]()


if __name__ == "__main__":
    main()
