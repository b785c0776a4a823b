"""What the clients of a benchmark send. Each load works with Elastickv and with its reference."""

from __future__ import annotations

import importlib
import random
import socket
import ssl
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import lru_cache, partial
from itertools import cycle, islice
from pathlib import Path
from statistics import median
from typing import NamedTuple

import redis

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench import dynamodb_load
from tests.kit.tools import program

CLIENTS, VALUE_BYTES, KEYS = 50, 64, 100_000
USER, PASSWORD = "shop", "the-password-of-the-benchmark"
RULES = ("~key:*", "+@read", "+@write", "+@connection", "-@dangerous")


class Protocol(Enum):
    """How the clients of `connections` write and read keys."""

    REDIS = auto()
    REDIS_WITH_WAITAOF = auto()
    RAW_KV = auto()
    ETCD = auto()


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Where clients connect."""

    address: tuple[str, int]
    authority: Path | None = None
    """With the certificate of an authority, the clients use TLS and credentials."""
    protocol: Protocol = Protocol.REDIS

    def redis(self) -> redis.Redis:
        tls = {"ssl": True, "ssl_ca_certs": str(self.authority)} if self.authority else {}
        return redis.Redis(*self.address, socket_timeout=60, **tls)


class Latency(NamedTuple):
    median_ms: float | None = None
    p99_ms: float | None = None

    @classmethod
    def of(cls, seconds: Sequence[float]) -> Latency:
        return cls(median(seconds) * 1000, sorted(seconds)[len(seconds) * 99 // 100] * 1000)


Client = Callable[[int], Latency | None]
"""Sends this many requests, or does this many jobs. Returns the latency if it knows it, and raises if one of them
fails."""


@dataclass(frozen=True, slots=True)
class Load:
    name: str
    clients: int | None
    """None for an application, which has its own connections."""
    unit: int
    """The number of requests is a multiple of this."""
    client: Callable[[Endpoint], Client]
    prepare: Callable[[Endpoint], None] | None = None
    """Writes the data that the load needs. It is called once for each server, also if several loads have it."""
    secured: bool = False
    dynamodb: bool = False
    grpc: bool = False
    round_trip_ms: int = 0
    """Between the nodes."""
    etcd: bool = False
    """Whether the client can use etcd, too."""


# ---- redis-benchmark ------------------------------------------------------------------------------------------------


def _write_keys(endpoint: Endpoint) -> None:
    """Write the keys of redis-benchmark, so that each GET finds a value."""
    with endpoint.redis() as client:
        for first in range(0, KEYS, 2000):
            client.mset({f"key:{number:012}": "x" * VALUE_BYTES for number in range(first, first + 2000)})
        client.execute_command("ACL", "SETUSER", USER, "on", f">{PASSWORD}", *RULES)


def redis_benchmark(options: Sequence[str], endpoint: Endpoint, requests: int) -> Latency:
    host, port = endpoint.address
    command = [program("redis-benchmark"), "-h", host, "-p", str(port), "-n", str(requests), "--csv"]
    if endpoint.authority:
        command += ["--tls", "--cacert", str(endpoint.authority), "--user", USER, "-a", PASSWORD]
    done = subprocess.run([*command, *options], capture_output=True, text=True, timeout=600)
    if done.returncode:
        raise RuntimeError(f"redis-benchmark failed: {done.stderr[-500:]}")
    # The first column has the command, whose quotes are not escaped.
    names, values = (line.strip('"').split('","') for line in done.stdout.splitlines())
    row = dict(zip(reversed(names), reversed(values), strict=False))
    return Latency(float(row["p50_latency_ms"]), float(row["p99_latency_ms"]))


def command(name: str, clients: int = CLIENTS, *, pipeline: int = 1, secured: bool = False, keys: int = KEYS) -> Load:
    options = ["-c", str(clients), "-P", str(pipeline), "-d", str(VALUE_BYTES), "-r", str(keys)]
    options += ["XADD", "stream:__rand_int__", "*", "field", "x" * VALUE_BYTES] if name == "XADD" else ["-t", name]
    name += f" -P {pipeline}" * (pipeline > 1) + " with TLS and ACL" * secured
    return Load(
        name,
        clients,
        clients * pipeline,
        lambda endpoint: partial(redis_benchmark, options, endpoint),
        _write_keys,
        secured=secured,
    )


# ---- bitmaps --------------------------------------------------------------------------------------------------------


def _write_bitmap(size: int, endpoint: Endpoint) -> None:
    """The first bit of each byte is 0, and the others are random."""
    with endpoint.redis() as client:
        client.set(f"bitmap:{size}", random.randbytes(size).translate(bytes(range(128)) * 2))


def _flip_bits(size: int, endpoint: Endpoint, requests: int) -> Latency:
    """Set random bits and clear them again, because a SETBIT that changes nothing need not write."""
    latencies: list[float] = []
    with socket.create_connection(endpoint.address, timeout=60) as connection, connection.makefile("rb") as replies:
        while left := requests - len(latencies):
            places = random.sample(range(size), min(size, left // 2))
            for bit, expected in ((b"1", b":0\r\n"), (b"0", b":1\r\n")):
                for place in places:
                    request = encode_command([b"SETBIT", b"bitmap:%d" % size, b"%d" % (place * 8), bit])
                    began = time.perf_counter()
                    connection.sendall(request)
                    if (reply := replies.readline()) != expected:
                        raise RuntimeError(f"SETBIT answered {reply!r} instead of {expected!r}")
                    latencies.append(time.perf_counter() - began)
    return Latency.of(latencies)


def _bitmap(name: str, size: int) -> Load:
    return Load(name, 1, 2, lambda endpoint: partial(_flip_bits, size, endpoint), partial(_write_bitmap, size))


# ---- applications and DynamoDB --------------------------------------------------------------------------------------


def _application(name: str, module: str) -> Load:
    def client(endpoint: Endpoint) -> Client:
        return partial(importlib.import_module(f"tests.bench.applications.{module}").run, endpoint.address)

    return Load(name, None, 50, client)


@lru_cache(maxsize=4)
def _signed_requests(operation: str, _period: float) -> list[bytes]:
    (load,) = (load for load in dynamodb_load.LOADS if load.operation == operation)
    rng = random.Random(1)
    return [dynamodb_load.http(operation, load.request(rng)) for _ in range(5000)]


def _write_items(endpoint: Endpoint) -> None:
    dynamodb_load.prepare(endpoint.address, endpoint.authority)


def operation(name: str, *, secured: bool = False) -> Load:
    def client(endpoint: Endpoint) -> Client:
        signed = _signed_requests(name, time.time() // 600)  # signatures expire after 15 minutes
        tls = ssl.create_default_context(cafile=endpoint.authority) if endpoint.authority else None
        # The handshakes may cost as much as thousands of requests, and vary too much to be subtracted.
        send = dynamodb_load.connect(endpoint.address, CLIENTS, tls)
        return lambda requests: Latency.of(send(islice(cycle(signed), requests)))

    title = name + " with TLS and signatures" * secured
    return Load(title, CLIENTS, CLIENTS, client, _write_items, secured=secured, dynamodb=True)


SET, GET = command("SET"), command("GET")
SINGLE_SET, SINGLE_GET = command("SET", 1), command("GET", 1)
PIPELINED_SET, PIPELINED_GET = command("SET", pipeline=16), command("GET", pipeline=16)
SECURED_SET, SECURED_GET = command("SET", secured=True), command("GET", secured=True)
SMALL_BITMAP, LARGE_BITMAP = _bitmap("SETBIT on 1 KB", 1000), _bitmap("SETBIT on 12 MB", 12_000_000)
BULLMQ, SIDEKIQ = _application("BullMQ job", "bullmq"), _application("Sidekiq job", "sidekiq")
FILE_SYSTEM = _application("File with WATCH and MULTI", "file_system")
PUT_ITEM, GET_ITEM = operation("PutItem"), operation("GetItem")
SECURED_PUT_ITEM, SECURED_GET_ITEM = operation("PutItem", secured=True), operation("GetItem", secured=True)
