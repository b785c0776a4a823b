"""Flips a bit in the log of a running node while another node lags, and clients move money between accounts.

    python -m tests.e2e.log_damage --rounds 100 --seed 1

The damaged node is the leader, or a follower that then gets the leadership. A round ends when the lagging node has
caught up, the damaged node has repaired its log, and all nodes have the right sum. A run that fails keeps its files.
"""

from __future__ import annotations

import argparse
import shutil
import sys
import tempfile
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path
from random import Random

import redis

from tests.kit.clusters.damage import is_sound, last_repair
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import elastickv
from tests.kit.ports import fresh_network

ACCOUNTS = [f"account:{number}" for number in range(8)]
TOTAL = 1000 * len(ACCOUNTS)
PADDING_MEGABYTES = 18
"""A node keeps the newest 16 MB of its log in memory."""


def move_money(node: Node, name: str, rng: Random, stop: threading.Event) -> dict[str, str]:
    """Return the outcome of each transfer by its name. The transaction adds that name to the set `transfers`."""
    outcomes = {}
    with node.redis(retry=None) as client:
        for number in count():
            if stop.wait(0.02):
                break
            transfer, (source, target), amount = f"{name}:{number}", rng.sample(ACCOUNTS, 2), rng.randint(1, 50)
            try:
                client.pipeline().decrby(source, amount).incrby(target, amount).sadd("transfers", transfer).execute()
                outcomes[transfer] = "acknowledged"
            except redis.ResponseError as error:
                outcomes[transfer] = "unknown" if "outcome unknown" in str(error) else "refused"
            except (redis.ConnectionError, redis.TimeoutError):
                outcomes[transfer] = "unknown"
    return outcomes


def flip_a_bit(node: Node, marker: bytes, rng: Random) -> None:
    (path,) = (path for path in (node.data_dir / "log").iterdir() if marker in path.read_bytes())
    at = rng.randrange(len(marker))
    with path.open("r+b") as file:
        file.seek(path.read_bytes().index(marker) + at)
        file.write(bytes([marker[at] ^ 1 << rng.randrange(8)]))


def play(cluster: LocalCluster, rng: Random) -> str:
    """Play one round, and return whose log was damaged."""
    leader = cluster.wait_for_leader()
    lagging, follower = rng.sample(cluster.followers(), 2)
    victim, marker = rng.choice([leader, follower]), rng.randbytes(32)
    repair_before = last_repair(victim)
    lagging.kill()
    with leader.redis() as client:
        client.set("marker", marker)
        for _ in range(PADDING_MEGABYTES):
            client.set("padding", rng.randbytes(1 << 20))  # zeros would not be stored
    flip_a_bit(victim, marker, rng)
    elastickv("leader", f"--to={victim.id}", "--address", victim.address, check=True)
    lagging.start()
    cluster.wait_until(lambda: last_repair(victim) != repair_before, f"{victim.id} has repaired its log")
    cluster.wait_until(lambda: lagging.ready() and is_sound(cluster), "the nodes have the same data")
    for node in cluster.nodes:
        with node.redis() as client:
            assert sum(map(int, client.mget(ACCOUNTS))) == TOTAL, f"the sum at {node.id} is wrong"
            assert client.get("marker") == marker, f"{node.id} lacks the write of the damaged record"
    return "leader" if victim is leader else "follower"


def run(cluster: LocalCluster, rounds: int, rng: Random) -> Counter[str]:
    cluster.wait_until_ready()
    with cluster.nodes[0].redis() as client:
        client.mset(dict.fromkeys(ACCOUNTS, TOTAL // len(ACCOUNTS)))
    stop, counts = threading.Event(), Counter()
    with ThreadPoolExecutor(2 * len(cluster.nodes)) as pool:
        clients = [
            pool.submit(move_money, node, f"c{number}", Random(rng.random()), stop)
            for number, node in enumerate(2 * [*cluster.nodes])
        ]
        try:
            for number in range(1, rounds + 1):
                role = play(cluster, rng)
                counts[f"rounds with damage at a {role}"] += 1
                print(f"{number}: {role}", flush=True)
        finally:
            stop.set()
    with cluster.nodes[0].redis(decode_responses=True) as client:
        done = client.smembers("transfers")
    for transfer, outcome in (pair for one in clients for pair in one.result().items()):
        counts[f"transfers {outcome}"] += 1
        assert outcome == "unknown" or (transfer in done) == (outcome == "acknowledged"), f"{transfer} was {outcome}"
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.log_damage", description=__doc__.split("\n")[0])
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    root = Path(tempfile.mkdtemp(prefix="elastickv-log-damage-"))
    print(f"seed {arguments.seed}; the nodes are in {root}")
    with LocalCluster(root, nodes=3, base=f"{fresh_network()}11", extra_flags=("--console=false",)) as cluster:
        counts = run(cluster, arguments.rounds, Random(arguments.seed))
    for what, number in sorted(counts.items()):
        print(f"{number:6} {what}")
    shutil.rmtree(root)
    return 0


if __name__ == "__main__":
    sys.exit(main())
