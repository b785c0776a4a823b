"""Damages the state of one of three nodes in each round, while a client of each node checks every reply.

    python -m tests.e2e.damage --rounds 300 --seed 1

A round ends when the nodes' own comparison has agreed and all keys were read at the damaged node. The seed chooses the
faults, but what a page contains depends on the timing. The logs are kept if the run fails.
"""

from __future__ import annotations

import argparse
import resource
import shutil
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from random import Random

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from elastickv.admin.client import AdminError
from tests.kit.clusters.damage import KINDS, flush, is_sound, last_repair, restart_ended, state_of
from tests.kit.clusters.local_cluster import ClusterError, LocalCluster, Node
from tests.kit.ports import fresh_network

KEYS = 150
FLAGS = ("--storageCompareInterval=1s", "--storageFlushInterval=200ms", "--console=false")

WRONG, LOST, OPERATOR = FAILURES = ("a wrong value", "a lost write", "need of an operator")
MISSING, ERROR, CRASH, REPAIR = OTHERS = ("a key that seemed missing", "a client error", "a crash", "a repair")
LATE = "a repair of another node"
"""Damage that hides no data may be found in a later round."""

Note = Callable[[str, str], None]


class Client:
    """The only writer of its keys, so it knows their values. It repeats no request."""

    def __init__(self, node: Node, rng: Random, note: Note) -> None:
        self._node, self._rng, self._note = node, rng, note
        self._redis = node.redis(retry=Retry(NoBackoff(), 0), socket_timeout=30.0)
        self._lock = threading.Lock()
        first = {f"{node.id}:{number}": self._value() for number in range(KEYS)}
        self._redis.mset(first)
        self._possible = {key: {value} for key, value in first.items()}
        """A key has several after a write without a reply."""
        self.may_be_disconnected = False

    def _value(self) -> bytes:
        return self._rng.randbytes(6000 if self._rng.random() < 0.01 else self._rng.randint(20, 200))

    def run(self, stop: threading.Event) -> None:
        with self._redis:
            while not stop.wait(0.04):
                try:
                    with self._lock:
                        self._step()
                except redis.RedisError as error:
                    if not (self.may_be_disconnected and isinstance(error, redis.ConnectionError)):
                        self._note(ERROR, f"{self._node.id}: {error!r}")

    def _step(self) -> None:
        keys = self._rng.sample(list(self._possible), 10)
        for key, value in zip(keys, self._redis.mget(keys), strict=True):
            if value not in self._possible[key]:
                self._note(MISSING if value is None else WRONG, f"{key} at {self._node.id}")
        key, choice = self._rng.choice(list(self._possible)), self._rng.random()
        if choice < 0.2:
            value = self._value()
            self._possible[key].add(value)
            self._redis.set(key, value)
            self._possible[key] = {value}
        elif choice < 0.3:  # this makes what the leader reads the value of all nodes
            longer = {value + b"+" for value in self._possible[key]}
            self._possible[key] |= longer
            if self._redis.append(key, b"+") == 1:
                self._note(LOST, f"APPEND has taken {key} for missing")
                longer = {b"+"}
            self._possible[key] = longer

    def check_all(self, node: Node) -> None:
        with self._lock, node.redis() as reader:
            self._redis.ping()  # its connection may be from before a restart
            for key, value in zip(self._possible, reader.mget(list(self._possible)), strict=True):
                if value not in self._possible[key]:
                    self._note(LOST, f"{key} at {node.id} after the round")


class Rounds:
    def __init__(self, cluster: LocalCluster, rng: Random, patience: float) -> None:
        self._cluster, self._rng, self._patience = cluster, rng, patience
        self._seen: dict[str, str] = {}
        self.clients = {node: Client(node, Random(rng.random()), self._note) for node in cluster.nodes}

    def _note(self, what: str, example: str) -> None:
        self._seen.setdefault(what, example)

    def play(self, number: int) -> dict[str, str]:
        """Return what has happened in one round, with an example of each."""
        cluster, rng = self._cluster, self._rng
        role, state = rng.choice(["leader", "follower"]), rng.choice(["running", "running", "stopped", "killed"])
        node = cluster.wait_for_leader() if role == "leader" else rng.choice(cluster.followers())
        repairs = {one: last_repair(one) for one in cluster.nodes}
        self.clients[node].may_be_disconnected = True
        if rng.random() < 0.5:
            with suppress(AdminError):  # it may meet the damage of an earlier round
                flush(node)
        {"running": node.pause, "stopped": node.stop, "killed": node.kill}[state]()
        damage = state_of(node).damage(rng.choice(KINDS), Random(rng.random()))
        (node.resume if state == "running" else node.start)()
        print(f"{number}: {state} {role} {node.id}: {damage}", flush=True)
        damaged_at = time.time()
        try:
            cluster.wait_until(lambda: self._is_over(node, damaged_at), "the nodes agree", self._patience)
        except ClusterError:
            self._note(OPERATOR, node.log_tail(10))
        self.clients[node].may_be_disconnected = False
        for one, before in repairs.items():
            if (repair := last_repair(one)) != before:
                self._note(REPAIR if one is node else LATE, f"{one.id}: {repair[1]}")
        seen, self._seen = self._seen, {}
        return seen

    def _is_over(self, node: Node, damaged_at: float) -> bool:
        time.sleep(0.15)
        for code in restart_ended(self._cluster):
            self._note(CRASH, f"exit code {code}")
        with suppress(AdminError, redis.RedisError):
            if node.ready() and (node.status()["data_agreed"] or 0) > damaged_at and is_sound(self._cluster):
                for client in self.clients.values():
                    client.check_all(node)
                return True
        return False


def run(cluster: LocalCluster, count: int, rng: Random, patience: float) -> Counter[str]:
    cluster.wait_until_ready()
    rounds, stop, counts = Rounds(cluster, rng, patience), threading.Event(), Counter()
    with ThreadPoolExecutor(len(rounds.clients)) as pool:
        load = [pool.submit(client.run, stop) for client in rounds.clients.values()]
        try:
            while counts["rounds"] < count and not counts[OPERATOR]:
                counts["rounds"] += 1
                for what, example in rounds.play(counts["rounds"]).items():
                    counts[what] += 1
                    print(f"    {what}: {example}", flush=True)
        finally:
            stop.set()
        for client in load:
            client.result()
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.damage", description=__doc__.split("\n")[0])
    parser.add_argument("--rounds", type=int, default=300)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--patience", type=float, default=120, help="seconds until a round needs an operator")
    parser.add_argument("--release", type=Path, help="another checkout, whose code the nodes run")
    arguments = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    root, rng, counts = Path(tempfile.mkdtemp(prefix="elastickv-damage-")), Random(arguments.seed), Counter()
    print(f"seed {arguments.seed}; the nodes are in {root}")
    while (left := arguments.rounds - counts["rounds"]) > 0:  # a cluster that needs an operator is replaced
        cluster = LocalCluster(root / str(counts[OPERATOR]), nodes=3, base=f"{fresh_network()}11", extra_flags=FLAGS)
        for node in cluster.nodes:
            node.release = arguments.release or node.release
        with cluster:
            counts += run(cluster, left, rng, arguments.patience)
    for what in (*FAILURES, *OTHERS, LATE):
        print(f"{counts[what]:4} of {counts['rounds']} rounds with {what}")
    if any(counts[what] for what in FAILURES):
        return 1
    shutil.rmtree(root)
    return 0


if __name__ == "__main__":
    sys.exit(main())
