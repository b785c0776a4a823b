"""Sends random, truncated and modified requests without credentials to all listeners of a node.

    python -m tests.kit.clients.hostile --seconds 600 --seed 1

This starts a node with a password, credentials and a token, and attacks its Redis, DynamoDB, gRPC and metrics listeners
at the same time. It prints the node's memory and CPU time, the highest latency of normal clients, which have the
password, and how often the node was restarted. The seed determines the requests, but not their timing. The exit code is
1 if the node stopped or a request of a normal client failed.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import gzip
import random
import socket
import statistics
import struct
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from multiprocessing import get_context
from pathlib import Path

import orjson

from elastickv.dynamodb_api.operations import OPERATIONS
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.commands import COMMANDS
from tests.kit.clients.dynamo_client import client, post
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.processes import cpu_seconds, memory_mb

PASSWORD = "a-password"
CREDENTIALS = {"aws_access_key_id": "AKIAFRIEND", "aws_secret_access_key": "a-secret"}
LONGEST = 4 << 20
"""Maximum number of bytes in one attack."""
PAUSE = 0.02
"""Seconds between the requests of a normal client."""

_NUMBERS = [b"-1", b"0", b"1", b"17", b"65536", b"2147483647", b"2147483648", b"99999999999999999999"]
_GRPC_PATHS = [
    b"/RaftAdmin/Leader",
    b"/RaftAdmin/GetConfiguration",
    b"/RaftAdmin/AddVoter",
    b"/RawKV/RawGet",
    b"/RawKV/RawPut",
    b"/grpc.health.v1.Health/Check",
    b"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
    b"/No/Such",
]


# ---- requests --------------------------------------------------------------------------------------------------------


def of_redis(rng: random.Random) -> bytes:
    words = [b"a", b"", b"\r\n", b"default", b"x" * rng.randint(0, 20_000), *_NUMBERS]
    commands = []
    for _ in range(rng.choice([1, 1, 5, 100])):
        name = rng.choice(list(COMMANDS)).encode()
        argv = [name, *rng.choices(words, k=rng.randint(0, 12))]
        commands.append(encode_command(argv) if rng.random() < 0.8 else b" ".join(argv) + b"\n")
    return b"".join(commands)


def of_dynamodb(rng: random.Random) -> bytes:
    value = b'{"TableName":"t","Item":{"p":{"S":"a"},"l":{"L":[%b{}]}}}' % (
        rng.choice([b'{"N":"1"},', b"[],", b'"",', b'{"M":{"a":{"L":[]}}},']) * rng.choice([0, 1, 50, 100_000])
    )
    body = rng.choice([b"{}", b"", b"[" * 5000, orjson.dumps({"TableName": "t" * rng.randint(0, 300)}), value])
    headers = ""
    for _ in range(rng.choice([0, 0, 1, 1, 2, 30])):
        body = gzip.compress(body, 1)
        headers = "Content-Encoding: gzip" + (", gzip" if headers else "") + "\r\n"
    request = post(body, target=rng.choice(list(OPERATIONS)), headers=headers)
    if rng.random() < 0.1:
        request = request.replace(b"Content-Length: %d" % len(body), b"Content-Length: 16000000")
    return request * rng.choice([1, 1, 1, 20])


def of_metrics(rng: random.Random) -> bytes:
    path = rng.choice([b"/metrics", b"/livez", b"/readyz", b"/", b"/" + b"x" * 10_000])
    header = rng.choice([b"", b"Authorization: Bearer x\r\n", b"X: " + b"y" * rng.randint(0, 100_000) + b"\r\n"])
    return b"GET %b HTTP/1.1\r\nHost: a\r\n%b\r\n" % (path, header) * rng.choice([1, 1, 50])


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def of_grpc(rng: random.Random) -> bytes:
    """HTTP/2 frames: the connection preface of a client, and calls whose messages are random bytes."""
    parts = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", _frame(4, 0, 0, b"")]
    for stream in range(1, rng.choice([3, 3, 21, 401]), 2):
        path = rng.choice(_GRPC_PATHS)
        headers = b"\x83\x86\x04" + bytes((len(path),)) + path
        for name, value in ((b"content-type", b"application/grpc"), (b"te", b"trailers")):
            headers += b"\x00" + bytes((len(name),)) + name + bytes((len(value),)) + value
        parts.append(_frame(1, 4, stream, headers))
        message = rng.randbytes(rng.choice([0, 3, 100, 16_000]))
        length = rng.choice([len(message), len(message), 1 << 30, 0xFFFFFFFF])
        data = struct.pack(">BI", 0, length) + message
        parts.append(_frame(0, rng.choice([0, 1, 1]), stream, data))
    return b"".join(parts)


MAKERS: dict[str, Callable[[random.Random], bytes]] = {
    "redis": of_redis,
    "dynamodb": of_dynamodb,
    "grpc": of_grpc,
    "metrics": of_metrics,
}


def mutated(rng: random.Random, data: bytes) -> bytes:
    for _ in range(rng.choice([0, 1, 1, 2, 4])):
        start, end = sorted((rng.randint(0, len(data)), rng.randint(0, len(data))))
        match rng.randrange(6):
            case 0:
                data = data[:end]
            case 1:
                data = data[:start] + rng.randbytes(rng.randint(1, 8)) + data[start + 1 :]
            case 2:
                data = data[:start] + data[end:]
            case 3:
                data = data[:end] + data[start:]
            case 4:
                data = data[:start] + data[start : start + 20] * rng.choice([2, 1000, 50_000]) + data[end:]
            case 5:
                data = data[:start] + rng.choice(_NUMBERS) + data[start + 1 :]
        data = data[:LONGEST]
    return data


@dataclass(frozen=True, slots=True)
class Attack:
    pieces: list[bytes]
    ending: str
    """What the client does after sending: "close", "reset", "half" (it only closes its own side) or "stay" (it keeps
    the connection open)."""


def attacks(listener: str, seed: int) -> Iterator[Attack]:
    """Generate attacks without end. The same seed results in the same attacks."""
    rng = random.Random(f"{seed} {listener}")
    while True:
        data = rng.randbytes(rng.randint(1, 2000)) if rng.random() < 0.05 else mutated(rng, MAKERS[listener](rng))
        cuts = sorted(rng.randint(0, len(data)) for _ in range(rng.choice([0, 0, 1, 5, 50])))
        pieces = [data[start:end] for start, end in zip([0, *cuts], [*cuts, len(data)], strict=True)]
        yield Attack(pieces, rng.choice(["close", "close", "reset", "half", "stay"]))


# ---- connections -----------------------------------------------------------------------------------------------------


async def deliver(address: tuple[str, int], attack: Attack, staying: list[asyncio.StreamWriter]) -> None:
    """Send one attack. At most 100 connections stay open; then the oldest one is closed."""
    with contextlib.suppress(OSError, TimeoutError):
        reader, writer = await asyncio.open_connection(*address)
        try:
            async with asyncio.timeout(2):
                for piece in attack.pieces:
                    writer.write(piece)
                    await writer.drain()
                if attack.ending == "half":
                    writer.write_eof()
                await asyncio.wait_for(reader.read(1 << 16), 0.1)
        finally:
            if attack.ending == "reset":
                linger = struct.pack("ii", 1, 0)
                writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
            if attack.ending == "stay":
                staying.append(writer)
                writer = staying.pop(0) if len(staying) > 100 else None
            if writer is not None:
                writer.transport.abort() if attack.ending == "reset" else writer.close()


async def assault(
    addresses: dict[str, tuple[str, int]], seed: int, *, seconds: float = 1e9, count: int = sys.maxsize
) -> Counter[str]:
    """Attack all listeners at the same time, for `seconds` or with `count` attacks each, and return the number of
    attacks."""
    done: Counter[str] = Counter()
    until = time.monotonic() + seconds

    async def attack_one(listener: str) -> None:
        staying: list[asyncio.StreamWriter] = []
        for attack in attacks(listener, seed):
            if time.monotonic() > until or done[listener] >= count:
                break
            await deliver(addresses[listener], attack, staying)
            done[listener] += 1
            await asyncio.sleep(0)
        for writer in staying:
            writer.close()

    await asyncio.gather(*map(attack_one, addresses))
    return done


def addresses_of(node: Node) -> dict[str, tuple[str, int]]:
    texts = {
        "redis": node.redis_address,
        "dynamodb": node.dynamo_address,
        "grpc": node.address,
        "metrics": node.metrics_address,
    }
    return {name: (text.rpartition(":")[0], int(text.rpartition(":")[2])) for name, text in texts.items()}


def _attack_in_process(addresses: dict[str, tuple[str, int]], seed: int, seconds: float) -> None:
    done = asyncio.run(assault(addresses, seed, seconds=seconds))
    print("attacks:      " + ", ".join(f"{count} at {name}" for name, count in done.items()), flush=True)


# ---- normal clients --------------------------------------------------------------------------------------------------


@dataclass
class NormalClient:
    """Calls `ask` repeatedly, and records latencies and failures."""

    name: str
    ask: Callable[[], object]
    latencies: list[float] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(PAUSE):
            started = time.perf_counter()
            try:
                self.ask()
            except Exception as error:
                self.failures.append(f"{type(error).__name__}: {error}")
            self.latencies.append(time.perf_counter() - started)

    def __str__(self) -> str:
        half, worst = statistics.median(self.latencies) * 1e3, max(self.latencies) * 1e3
        failed = f", {len(self.failures)} failed: {self.failures[0]}" if self.failures else ""
        return f"{self.name:14}{len(self.latencies)} requests, median {half:.1f} ms, worst {worst:.0f} ms{failed}"


def normal_clients(node: Node) -> list[NormalClient]:
    redis = node.redis(password=PASSWORD, socket_timeout=60)
    dynamodb = client(f"http://{node.dynamo_address}", **CREDENTIALS)
    dynamodb.create_table(
        TableName="normal",
        AttributeDefinitions=[{"AttributeName": "p", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "p", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    )
    return [
        NormalClient("Redis SET", lambda: redis.set("normal", "x" * 100)),
        NormalClient("Redis GET", lambda: redis.get("normal")),
        NormalClient("PutItem", lambda: dynamodb.put_item(TableName="normal", Item={"p": {"S": "a"}})),
        NormalClient("gRPC Status", lambda: node.status(timeout=60)),
    ]


# ---- the node --------------------------------------------------------------------------------------------------------


def protected_node(root: Path, base: str) -> LocalCluster:
    """Return a cluster of one node that requires credentials."""
    credentials = root / "credentials"
    credentials.write_text(" ".join(CREDENTIALS.values()))
    flags = ["--redisRequirePass", PASSWORD, "--dynamoCredentialsFile", str(credentials), "--metricsToken", "a-token"]
    return LocalCluster(root, nodes=1, base=base, extra_flags=flags)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--base", default="127.66.0.11", help="address of the node")
    parser.add_argument("--only", nargs="*", choices=list(MAKERS), default=list(MAKERS), help="listeners to attack")
    arguments = parser.parse_args()
    restarts = 0
    with tempfile.TemporaryDirectory() as directory, protected_node(Path(directory), arguments.base) as cluster:
        node = cluster.wait_for_leader()
        cluster.wait_until_ready()
        clients = normal_clients(node)
        stop = threading.Event()
        threads = [threading.Thread(target=client.run, args=(stop,), daemon=True) for client in clients]
        for thread in threads:
            thread.start()
        first = highest = memory_mb(node.pid)
        spent, began = cpu_seconds(node.pid), time.monotonic()
        targets = {name: address for name, address in addresses_of(node).items() if name in arguments.only}
        attacker = get_context("spawn").Process(
            target=_attack_in_process, args=(targets, arguments.seed, arguments.seconds), daemon=True
        )
        attacker.start()
        while attacker.is_alive():
            attacker.join(0.2)
            if node.running:
                highest = max(highest, memory_mb(node.pid))
            else:
                restarts += 1
                print(node.log_tail())
                node.start()
        seconds = time.monotonic() - began
        stop.set()
        for thread in threads:
            thread.join()
        print(f"memory:       {first} MB before, {highest} MB at most, {memory_mb(node.pid)} MB after")
        print(f"processor:    {(cpu_seconds(node.pid) - spent) / seconds:.0%} of one, for {seconds:.0f} s")
        print(*clients, sep="\n")
        print(f"restarts:     {restarts}")
        print(f"tracebacks:   {node.log_text().count('Traceback')} in the log")
    return 1 if restarts or any(client.failures for client in clients) else 0


if __name__ == "__main__":
    sys.exit(main())
