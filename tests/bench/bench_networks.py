"""Measures what clients without retries notice when machines fall silent, or when the network is bad. This needs root.

    python -m tests.bench.bench_networks silence --leaders 50 --followers 50 --firewalls 20
    python -m tests.bench.bench_networks strain --minutes 10

silence  Machines lose their power while workers wait there, and a firewall forgets all connections. The clients use the
         other nodes. A pause is the longest time that one of them has waited for a reply.
strain   All cores are busy, packets get lost, and a further client writes and reads large values.

The nodes have the default flags, and only port 50051 is open between them. The exit code is 1 after an error, a closed
connection, a wrong counter or a lost job, and with `strain` also after an election or a dropped link.
"""

from __future__ import annotations

import argparse
import os
import random
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from itertools import cycle
from pathlib import Path
from statistics import median

import redis

from tests.bench.bench_failover import Outcome, cached_bytecode, vacate, wait_for_replies
from tests.kit.clients.counting import CountingGroups
from tests.kit.clients.listening import workers
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base

ELECTION_TIMEOUT = 1.0
JOBS = 20
LEADER, FOLLOWER, FIREWALL = "power losses of the leader", "power losses of a follower", "firewalls that forget"


def hurry(groups: CountingGroups) -> None:
    """The fault that follows meets many requests."""
    groups.take_longest_wait()
    groups.hurry(True)
    time.sleep(random.uniform(0.05, 0.1))


def lose_power(network: RoutedNetwork, groups: CountingGroups, victim: Node, survivor: Node) -> int:
    """Return how many of the jobs are lost that are pushed an election timeout later."""
    with workers(victim, "jobs", JOBS), survivor.redis(retry=None, socket_timeout=30) as client:
        hurry(groups)
        network.power_off(victim)
        groups.hurry(False)
        time.sleep(ELECTION_TIMEOUT)
        try:
            client.lpush("jobs", *range(JOBS))
            return JOBS - len(client.rpop("jobs", JOBS) or ())
        except redis.RedisError as error:
            groups.errors.append(f"jobs at {survivor.id}: {error!r}")
            return 0


def cause_faults(
    network: RoutedNetwork, groups: CountingGroups, kinds: list[str]
) -> tuple[dict[str, list[float]], int]:
    """Cause the faults in a random order. Return the pauses by kind of fault, and the number of lost jobs."""
    cluster = network.cluster
    places = cluster.followers()
    groups.start(places)
    pauses: dict[str, list[float]] = {kind: [] for kind in kinds}
    random.shuffle(kinds)
    lost = 0
    for number, kind in enumerate(kinds, 1):
        victim = random.choice(cluster.followers()) if kind == FOLLOWER else cluster.wait_for_leader()
        if kind == FIREWALL:
            hurry(groups)
            network.forget_connections()
            groups.hurry(False)
        else:
            vacate(cluster, groups, places, victim)
            lost += lose_power(network, groups, victim, random.choice(places))
        wait_for_replies(cluster, groups, 2)  # the first one may have been on its way
        pauses[kind].append(groups.take_longest_wait())
        if not victim.running:
            network.boot(victim)
            cluster.wait_until(victim.ready, f"{victim.id} is ready")
        cluster.wait_until_ready()
        failures = len(groups.errors) + len(groups.closed) + lost
        print(f"{number} of {len(kinds)}, {kind}: {pauses[kind][-1]:.2f} s, {failures} failures", file=sys.stderr)
    return pauses, lost


def silence(network: RoutedNetwork, groups: CountingGroups, options: argparse.Namespace) -> bool:
    kinds = [LEADER] * options.leaders + [FOLLOWER] * options.followers + [FIREWALL] * options.firewalls
    pauses, lost = cause_faults(network, groups, kinds)
    for kind, times in pauses.items():
        print(f"{len(times)} {kind}: the median pause is {median(times):.2f} s, the worst {max(times):.2f} s")
    print(f"{lost} of {JOBS * (options.leaders + options.followers)} jobs are lost")
    return not lost


def strain(network: RoutedNetwork, groups: CountingGroups, options: argparse.Namespace) -> bool:
    cluster = network.cluster

    def count() -> tuple[float, float]:
        term = max(node.metric("elastickv_raft_term") for node in cluster.nodes)
        return term, sum(node.metric("elastickv_links_dropped_total") for node in cluster.nodes)

    groups.start(cluster.nodes)
    before, values, nodes = count(), 0, cycle(cluster.nodes)
    network.lose(options.loss)
    with ExitStack() as stack:
        for _ in range(options.busy):
            loop = ["setpriv", "--pdeathsig", "KILL", sys.executable, "-c", "while True: pass"]
            stack.callback(stack.enter_context(subprocess.Popen(loop)).kill)
        end = time.monotonic() + 60 * options.minutes
        while time.monotonic() < end:
            node, value = next(nodes), os.urandom(options.megabytes << 20)
            began = time.monotonic()
            try:
                with node.redis(retry=None, socket_timeout=60) as client:
                    client.set("large", value)
                    if client.get("large") != value:
                        groups.errors.append(f"a large value at {node.id} is wrong")
                values += 1
            except redis.RedisError as error:
                groups.errors.append(f"a large value at {node.id}: {error!r}")
            print(f"a large value at {node.id}: {time.monotonic() - began:.1f} s", file=sys.stderr)
            time.sleep(1)
    elections, dropped = (now - then for then, now in zip(before, count(), strict=True))
    print(f"{values} values of {options.megabytes} MB; other clients waited up to {groups.take_longest_wait():.2f} s")
    print(f"{elections:g} elections\n{dropped:g} dropped links")
    return not elections and not dropped


def parse() -> argparse.Namespace:
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--nodes", type=int, default=5)
    common.add_argument("--pause", type=float, default=0.1, help="seconds between two requests of a client")
    common.add_argument("--release", type=Path, default=REPOSITORY, help="the directory with the package `elastickv`")
    common.add_argument("--keep", type=Path, help="a new directory in which the data and logs of the nodes remain")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    modes = parser.add_subparsers(required=True)
    mode = modes.add_parser("silence", parents=[common])
    mode.set_defaults(run=silence)
    for flag, kind in (("--leaders", LEADER), ("--followers", FOLLOWER), ("--firewalls", FIREWALL)):
        mode.add_argument(flag, type=int, default=3, help=kind)
    mode = modes.add_parser("strain", parents=[common])
    mode.set_defaults(run=strain)
    mode.add_argument("--minutes", type=float, default=1)
    mode.add_argument("--busy", type=int, default=os.cpu_count(), help="busy processes; 0 if you have your own load")
    mode.add_argument("--loss", type=int, default=1, help="percentage of the packets between nodes")
    mode.add_argument("--megabytes", type=int, default=20, help="size of the large values")
    return parser.parse_args()


def main() -> int:
    options = parse()
    groups = CountingGroups(options.pause)
    outcome = Outcome(groups.errors, groups.closed)
    with tempfile.TemporaryDirectory() as scratch:
        root = (options.keep or Path(scratch)).resolve()
        cluster = LocalCluster(root, nodes=options.nodes, base=routed_base(), environment=cached_bytecode(scratch))
        for node in cluster.nodes:
            node.release = options.release
        with RoutedNetwork(cluster) as network, cluster:
            network.admit_only(cluster.ports.grpc)
            cluster.wait_until_ready()
            try:
                passed = options.run(network, groups, options)
                groups.stop()
                outcome.counters = groups.counters(cluster.wait_for_leader())
            finally:
                print(outcome)
    return 1 if outcome.failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
