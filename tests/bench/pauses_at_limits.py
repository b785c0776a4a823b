"""Measures how long WATCH, ACL SETUSER and blocking commands at their limits keep nodes from answering.

    python -m tests.bench.pauses_at_limits [--through-follower]

Three nodes run, and /livez of each is asked every 10 ms. The figure is the slowest answer during a case. The exit
code is 1 if one takes longer than a quarter of the election timeout in each of three attempts, because other programs
can delay a node, too. It needs a quiet machine.
"""

from __future__ import annotations

import argparse
import http.client
import socket
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.execution.footprint import MAX_AT_ONCE
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.ports import fresh_network

LIMIT_SECONDS = 0.25
ATTEMPTS = 3
RULES, SELECTORS = 49_990, 9_999
KEYS = [f"key:{number}" for number in range(MAX_AT_ONCE - 2)]
WAIT = ["wait"]
"""The commands after this are sent by a second client, when the first one waits."""


def setting(rule: str, count: int) -> list[list[str]]:
    return [["ACL", "SETUSER", "large", *map(rule.format, range(count))], ["ACL", "DELUSER", "large"]]


def cases() -> Iterator[tuple[str, list[list[str]]]]:
    watch, commit = ["WATCH", *KEYS], [["MULTI"], ["SET", "a", "1"], ["EXEC"]]
    yield "WATCH and EXEC", [watch, *commit]
    yield "WATCH, SWAPDB and FLUSHALL", [watch, ["SWAPDB", "0", "1"], ["FLUSHALL"], ["UNWATCH"]]
    restricted = [["ACL", "SETUSER", "app", "on", ">app", "~key:*", "~a", "+@all"], ["AUTH", "app", "app"]]
    yield "WATCH of a user with key patterns", [*restricted, watch, *commit]
    yield "BLPOP until its timeout", [["BLPOP", *KEYS, "0.1"]]
    yield "BLPOP until a push", [["BLPOP", *KEYS, "0"], WAIT, ["RPUSH", KEYS[-1], "x"]]
    streams = ["XREAD", "BLOCK", "0", "STREAMS", *KEYS, *["$"] * len(KEYS)]
    yield "XREAD until an entry", [streams, WAIT, ["XADD", KEYS[-1], "*", "a", "b"]]
    for rule in ("~t:{}:*:x", "&t:{}:*:x", ">password{}", "+@read", "+select|{}", "+client"):
        yield f"ACL SETUSER {rule}", setting(rule, RULES)
    for rule in ("(~k{} +get)", "(~k{} +@read +@write +@slow -@admin)"):
        yield f"ACL SETUSER {rule}", setting(rule, SELECTORS)


def slowest_answer(address: str, stop: Path) -> float:
    connection, slowest = http.client.HTTPConnection(address, timeout=60), 0.0
    while not stop.exists():
        began = time.monotonic()
        connection.request("GET", "/livez")
        connection.getresponse().read()
        slowest = max(slowest, time.monotonic() - began)
        time.sleep(0.01)
    return slowest


def send(node: Node, commands: list[list[str]]) -> socket.socket:
    host, _, port = node.redis_address.rpartition(":")
    connection = socket.create_connection((host, int(port)), timeout=120)
    for words in [*commands, ["ECHO", "the end"]]:
        connection.sendall(encode_command([word.encode() for word in words]))
    return connection


def run(cluster: LocalCluster, node: Node, commands: list[list[str]]) -> None:
    at = commands.index(WAIT) if WAIT in commands else len(commands)
    first = send(node, commands[:at])
    if at < len(commands):
        with cluster.wait_for_leader().redis() as client:
            cluster.wait_until(lambda: client.info("clients")["total_blocking_keys"], "the client waits")
    for connection in (first, send(node, commands[at + 1 :])):
        with connection, connection.makefile("rb") as replies:
            while (line := replies.readline()) != b"the end\r\n":
                if not line or line.startswith(b"-"):
                    raise RuntimeError(f"the node has answered {line!r}")


def longest_pauses(
    cluster: LocalCluster, probes: ProcessPoolExecutor, commands: list[list[str]], *, through_follower: bool
) -> tuple[float, float]:
    """Return the slowest answer of the leader, and that of the followers."""
    nodes, stop = [cluster.wait_for_leader(), *cluster.followers()], cluster.root / "stop"
    answers = [probes.submit(slowest_answer, node.metrics_address, stop) for node in nodes]
    try:
        run(cluster, nodes[through_follower], commands)
        time.sleep(0.5)  # the followers apply the last entry
    finally:
        stop.touch()
    leader, *followers = [answer.result() for answer in answers]
    stop.unlink()
    return leader, max(followers)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--through-follower", action="store_true", help="send the commands to a follower")
    options, missed = parser.parse_args(), []
    with (
        tempfile.TemporaryDirectory() as root,
        LocalCluster(Path(root), nodes=3, base=f"{fresh_network()}11") as cluster,
        ProcessPoolExecutor(3) as probes,
    ):
        cluster.wait_until_ready()
        print(f"{'longest pause in ms':52} leader followers")
        for name, commands in cases():
            for _ in range(ATTEMPTS):
                leader, followers = longest_pauses(cluster, probes, commands, through_follower=options.through_follower)
                print(f"{name:52} {leader * 1000:6.0f} {followers * 1000:9.0f}", flush=True)
                if max(leader, followers) <= LIMIT_SECONDS:
                    break
            else:
                missed.append(name)
    for name in missed:
        print(f"ABOVE THE LIMIT of {LIMIT_SECONDS * 1000:.0f} ms: {name}")
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())
