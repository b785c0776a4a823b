"""CPU time of a request without sockets: python -m tests.bench.bench_resp

Requests are passed to `Connection.data_received`, and the transport only counts the bytes of the replies. The first
results are for the parser, the other ones for everything between reading from and writing to the socket.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

from elastickv.clock import SystemClock
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.codecs.resp import Parser, encode_command
from tests.bench.nowhere import Nowhere
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.store import FakeStore

BURSTS = 4000
ROUNDS = 7


def best_ns(action: Callable[[], object]) -> float:
    """Return the nanoseconds per call in the fastest of several rounds."""
    best = float("inf")
    for _ in range(ROUNDS):
        started = time.perf_counter_ns()
        for _ in range(BURSTS):
            action()
        best = min(best, (time.perf_counter_ns() - started) / BURSTS)
    return best


def burst(name: str, depth: int) -> bytes:
    commands = []
    for number in range(depth):
        key = b"key:%012d" % number
        commands.append({"get": [b"GET", key], "set": [b"SET", key, b"x" * 64], "ping": [b"PING"]}[name])
    return b"".join(map(encode_command, commands))


async def main() -> None:
    node = RedisNode(store=FakeStore(SystemClock()))
    transport = Nowhere()
    connection = Connection(node.server.hub)
    connection.connection_made(transport)
    for number in range(16):
        connection.data_received(encode_command([b"SET", b"key:%012d" % number, b"x" * 64]))
    print(f"{'':14}{'parser':>12}{'whole':>12}   ns per command")
    for depth in (1, 16):
        for name in ("ping", "get", "set"):
            data = burst(name, depth)
            parser = Parser()
            parsing = best_ns(lambda data=data, parser=parser: parser.feed(data)) / depth

            def turn(data: bytes = data) -> None:
                connection.data_received(data)
                connection.hub.sender.send_all()

            whole = best_ns(turn) / depth
            print(f"{name + f' -P {depth}':14}{parsing:12.0f}{whole:12.0f}")


if __name__ == "__main__":
    asyncio.run(main())
