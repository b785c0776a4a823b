"""Moves data of every type from each server into a cluster and back to Valkey, both times while clients write.

    python -m tests.bench.migration_proof [--list-mb 200] [--nodes 3] [--servers VALKEY REDIS_8]

After each move, all keys are compared. They are read with ordinary commands, and not with the code of the import. The
way back is `going_back`, which sends the commands of RedisShake's scan reader. Any difference ends the program.
"""

from __future__ import annotations

import argparse
import hashlib
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

import redis

from elastickv.redis_api.table.registry import Flag
from tests.kit.clients.examples import examples, on_own_keys, reference_of
from tests.kit.clients.going_back import going_back
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network
from tests.kit.references.redis_server import Server, running_redis_server

DATABASES = (0, 3)
LIBRARY = "#!lua name=moved\nredis.register_function('moved', function() return 1 end)"
PAGE = 1000
SHORT_MS = 40

WRITES = """
SET string{k} {v} | SET string{k} {v} PX {short} | SETEX string{k} 9000 {v} | APPEND string{k} {v}
GETEX string{k} EX 8000 | SET string{k} {v} IFEQ {v} EX 7000 | SET string{k} {v} IFNE EX KEEPTTL
MSETEX 2 string{k} {v} string{j} {v} EX 6000 | MSETEX 1 string{k} {v} XX PX {short}
INCRBYFLOAT float 0.25 | INCREX counter EX 5000 | INCR counter | SETBIT bits{k} {n} 1 | BITOP DIFF bits{k} bits{j} bits0
PFADD visitors {n} | RPUSH large-list {n} | LPOP large-list | LPUSH list{k} {v} | LMOVE list{k} list{j} LEFT RIGHT
EXPIRE list{k} 9000 | SADD set{k} {n} | SPOP set{k} | SINTERSTORE set{k} set{j} | ZINCRBY zset{k} 0.1 {v}
ZPOPMIN zset{k} | ZUNIONSTORE zset{k} 1 zset{j} AGGREGATE COUNT | GEOADD places {k} {j} {n} | RENAME hash{k} hash{j}
COPY zset{k} zset{j} | HSET hash{k} {v} 1 | HINCRBY hash{k} {v} 1 | HINCRBYFLOAT hash{k} float 0.5 | HDEL hash{k} {v}
HSETNX hash{k} {v} 2 | HEXPIRE hash{k} 9000 FIELDS 2 {v} 0 | HPEXPIRE hash{k} {short} NX FIELDS 1 {v}
HEXPIRE hash{k} 9500 FIELDS 1 {v} GT | HPERSIST hash{k} FIELDS 1 {v} | HGETEX hash{k} EX 8000 FIELDS 1 {v}
HGETDEL hash{k} FIELDS 1 {v} | HSETEX hash{k} FNX EX 7000 FIELDS 1 {v} 1 | HSETEX hash{k} FIELDS 1 {v} 1 PX {short}
HEXPIRE large-hash 9000 FIELDS 1 {n} | XADD stream{k} * n {n} | XADD stream{k} MAXLEN ~ 50 LIMIT 500 * n {n}
XTRIM stream{k} MAXLEN ~ 20 LIMIT 500 | XADD stream{k} IDMP producer {v} * n {n}
XADD stream{k} IDMPAUTO automatic * n {v} | XCFGSET stream{k} IDMP-DURATION 900
XREADGROUP GROUP group {v} COUNT 2 STREAMS stream{k} > | XAUTOCLAIM stream{k} group {v} 0 0 COUNT 1
XACK stream{k} group {id} | XDEL stream{k} {id} | XNACK stream{k} group FAIL IDS 1 {id}
XACKDEL stream{k} group IDS 1 {id} | XDELEX stream{k} ACKED IDS 1 {id} | XADD large-stream * n {n}
XREADGROUP GROUP group late COUNT 1 STREAMS large-stream >
""".strip().replace("\n", " | ").split(" | ")  # fmt: skip
"""These meet each other's values and deadlines. Each server executes those that it knows."""
EXAMPLES = [
    on_own_keys(one, f"example{number}:")
    for number, one in enumerate(examples("example", "large"))
    # Redis does not tell its replicas that a consumer has read its pending entries again.
    if one.command.flags & Flag.WRITE and reference_of(one.command) and not one.text.endswith("STREAMS stream 0")
]


def connect(host: str, port: int, database: int = 0) -> Any:
    client = redis.Redis(host, port, db=database, protocol=2, socket_timeout=120)
    client.response_callbacks.clear()
    return client


def execute(client: Any, commands: Any) -> list[Any]:
    pipeline = client.pipeline(transaction=False)
    for words in commands:
        pipeline.execute_command(*words)
    return pipeline.execute(raise_on_error=False)


def random_write(rng: random.Random, template: str) -> list[str]:
    numbers = {"k": rng.randrange(4), "j": rng.randrange(4), "v": rng.randrange(6), "n": rng.randrange(1000)}
    return template.format(**numbers, short=rng.randint(1, SHORT_MS), id=f"{rng.randint(1, 12)}-1").split()


def fill(host: str, port: int, list_mb: float) -> None:
    """Besides the list, one collection of each type is large enough to be written in pieces."""
    rng = random.Random(1)
    size = max(int(list_mb * 100), 150)
    padding = "x" * (1_200_000 // size + 1)
    for database in DATABASES:
        with connect(host, port, database) as client:
            execute(client, (("XADD", f"stream{k}", f"{id}-1", "n", id) for k in range(4) for id in range(1, 13)))
            execute(client, (("XGROUP", "CREATE", f"stream{k}", "group", 0) for k in range(4)))
            execute(client, (random_write(rng, each) for each in WRITES * 4 if "large-" not in each))
    with connect(host, port) as client:
        client.execute_command("FUNCTION", "LOAD", LIBRARY)
        for _ in range(round(list_mb * 10)):
            client.rpush("large-list", *(rng.randbytes(500).hex() for _ in range(100)))
        for start in range(0, size, PAGE):
            numbers = range(start, min(start + PAGE, size))
            execute(client, (("SADD", "large-set", f"{n}{padding}") for n in numbers))
            execute(client, (("ZADD", "large-zset", n / 7, f"{n}{padding}") for n in numbers))
            execute(client, (("HSET", "large-hash", n, padding) for n in numbers))
            execute(client, (("HEXPIRE", "large-hash", 9000 + n, "FIELDS", 1, n) for n in numbers[::3]))
            execute(client, (("XADD", "large-stream", f"{n + 1}-1", "n", padding) for n in numbers))
        client.execute_command("XGROUP", "CREATE", "large-stream", "group", 0)
        client.execute_command(
            "XREADGROUP", "GROUP", "group", "early", "COUNT", size // 2, "STREAMS", "large-stream", ">"
        )
        client.execute_command("XDEL", "large-stream", "2-1")
        client.expire("large-set", 9000)


@contextmanager
def clients_writing(host: str, port: int, skipped: str = "") -> Iterator[Counter[str]]:
    """Yield how often each command has succeeded. Each of WRITES is tried at least four times, each example once."""
    done: Counter[str] = Counter()
    ended, failures = threading.Event(), []
    templates = [each for each in WRITES if not skipped or skipped not in each]

    def work() -> None:
        rng, rounds = random.Random(2), 0
        try:
            with connect(host, port, DATABASES[0]) as one, connect(host, port, DATABASES[1]) as other:
                while rounds < 4 or not ended.wait(0.25):
                    rounds += 1
                    commands = [random_write(rng, each) for each in rng.sample(templates, len(templates))]
                    commands += chain.from_iterable(EXAMPLES[rounds % 4 :: 4])
                    answers = execute(one if rounds % 2 else other, commands)
                    done.update(
                        c[0] for c, each in zip(commands, answers, strict=True) if not isinstance(each, Exception)
                    )
        except redis.RedisError as error:
            failures.append(error)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield done
    finally:
        ended.set()
        thread.join()
    assert not failures, failures
    time.sleep(2 * SHORT_MS / 1000)  # no key may expire during the comparison


def pages(read: Callable[[int], list[Any]]) -> Iterator[Any]:
    start = 0
    while page := read(start):
        yield from page
        start += PAGE


def fields_of(ask: Any, key: bytes) -> Iterator[Any]:
    words = ask("HGETALL", key)
    pairs = sorted(zip(words[::2], words[1::2], strict=True))
    for start in range(0, len(pairs), PAGE):
        page = pairs[start : start + PAGE]
        try:
            deadlines = ask("HPEXPIRETIME", key, "FIELDS", len(page), *(field for field, _ in page))
        except redis.ResponseError as error:
            if "unknown command" not in str(error):
                raise
            deadlines = [-1] * len(page)
        yield from zip(page, deadlines, strict=True)


def stream_of(ask: Any, key: bytes) -> Iterator[Any]:
    start = b"-"
    while page := ask("XRANGE", key, start, "+", "COUNT", PAGE):
        yield from page
        start = b"(" + page[-1][0]
    info = ask("XINFO", "STREAM", key)
    yield [info[info.index(name) + 1] for name in (b"last-generated-id", b"entries-added")]
    for group in ask("XINFO", "GROUPS", key):
        yield group[1], group[group.index(b"last-delivered-id") + 1]
        for id, consumer, _idle, deliveries in ask("XPENDING", key, group[1], "-", "+", 10**9):
            yield id, consumer, deliveries


def parts_of(ask: Any, key: bytes, type: bytes) -> Any:
    match type:
        case b"string":
            return [ask("PFCOUNT" if ask("GETRANGE", key, 0, 3) == b"HYLL" else "GET", key)]
        case b"list":
            return pages(lambda start: ask("LRANGE", key, start, start + PAGE - 1))
        case b"set":
            return sorted(ask("SMEMBERS", key))
        case b"zset":
            words = ask("ZRANGE", key, 0, -1, "WITHSCORES")
            return zip(words[::2], map(float, words[1::2]), strict=True)
        case b"hash":
            return fields_of(ask, key)
    assert type in (b"stream", b"none"), f"parts_of cannot read the type {type!r} of the key {key!r}"
    return stream_of(ask, key) if type == b"stream" else []


def contents(host: str, port: int) -> dict[Any, Any]:
    """Return the deadline, type, number of elements and digest of each key."""
    found: dict[Any, Any] = {}
    for database in DATABASES:
        with connect(host, port, database) as client:
            ask = client.execute_command
            for key in ask("KEYS", "*"):
                type, digest, count = ask("TYPE", key), hashlib.sha1(), 0
                for part in parts_of(ask, key, type):
                    digest.update(b"%d %b" % (len(part), part) if isinstance(part, bytes) else repr(part).encode())
                    count += 1
                if count:  # Valkey keeps a hash for a moment after its last field has expired
                    found[database, key] = ask("PEXPIRETIME", key), type, count, digest.hexdigest()
            found["function"] = 0, None, ask("FCALL", "moved", 0)
    return found


def compare(one: dict[Any, Any], other: dict[Any, Any], later_ms: int = 0) -> str:
    """The deadline of a key may differ by `later_ms`."""
    different = {}
    for key in {*one, *other}:
        mine, theirs = one.get(key), other.get(key)
        if not (mine and theirs and mine[1:] == theirs[1:] and abs(theirs[0] - mine[0]) <= later_ms):
            different[key] = mine, theirs
    assert not different, f"{len(different)} keys differ: {different}"
    return f"all {len(one) - 1} keys with {sum(each[2] for each in one.values()) - 1} elements are equal"


def peak_mb(pid: int) -> int:
    return int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) >> 10


def move_in(host: str, port: int, node: Node) -> str:
    command = [
        sys.executable,
        "-m",
        "elastickv",
        "import",
        f"redis://{host}:{port}",
        "--redisAddress",
        node.redis_address,
    ]
    started = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        assert process.stdout is not None
        try:
            with clients_writing(host, port) as during:
                shown = ""
                while "now following the changes" not in shown:
                    line = process.stdout.readline()
                    assert line, shown
                    shown += line
            seconds, memory = time.monotonic() - started, peak_mb(process.pid)
            with clients_writing(host, port) as later:
                pass
            process.send_signal(signal.SIGINT)
            shown += process.stdout.read()
            assert process.wait() == 0, shown
        finally:
            process.kill()
    writes = during + later
    return f"copied in {seconds:.0f} s with {memory} MB, under {writes.total()} writes of {len(writes)} commands"


def prove_way_in(server: Server, node: Node, list_mb: float, show: Callable[[str], object]) -> None:
    """The cluster of `node` is emptied first. Raises AssertionError."""
    ours = node.ip, int(node.redis_address.rpartition(":")[2])
    with connect(*ours) as client:
        execute(client, [("FLUSHALL",), ("FUNCTION", "FLUSH")])
    with running_redis_server("--repl-diskless-sync-delay", "0", server=server) as source:
        fill(source.host, source.port, list_mb)
        show(f"{server.value}, in:   {move_in(source.host, source.port, node)}")
        show(f"{server.value}, in:   {compare(contents(source.host, source.port), contents(*ours))}")


def prove_way_back(server: Server, node: Node, show: Callable[[str], object]) -> None:
    """The data came from `server`, with `prove_way_in`."""
    ours = node.ip, int(node.redis_address.rpartition(":")[2])
    with running_redis_server(server=Server.VALKEY) as target:
        started = time.monotonic()
        # The tool copies a whole key again after each change, so it cannot follow a large one that changes often.
        with ExitStack() as stack:
            with clients_writing(*ours, skipped="large-") as writes:
                stack.enter_context(going_back(node.redis_address, target.port))
            with clients_writing(*ours, skipped="large-") as later, connect(*ours) as client:
                client.rpush("large-list", "last")
        writes += later
        seconds = time.monotonic() - started
        show(
            f"{server.value}, back: copied in {seconds:.0f} s, under {writes.total()} writes of {len(writes)} commands"
        )
        # It copies the remaining time of a key, which ends later by the time of the copy.
        result = compare(contents(*ours), contents(target.host, target.port), later_ms=round(seconds * 1000))
        show(f"{server.value}, back: {result}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list-mb", type=float, default=200)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--servers", nargs="+", choices=Server.__members__, default=list(Server.__members__))
    options = parser.parse_args()
    for name in options.servers:
        with (
            tempfile.TemporaryDirectory() as directory,
            LocalCluster(Path(directory), nodes=options.nodes, base=f"{fresh_network()}11") as cluster,
        ):
            cluster.wait_until_ready()
            node = (cluster.followers() or cluster.nodes)[0]
            show = partial(print, flush=True)
            prove_way_in(Server[name], node, options.list_mb, show)
            prove_way_back(Server[name], node, show)


if __name__ == "__main__":
    main()
