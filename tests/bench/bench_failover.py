"""Kills, freezes and cuts off the leader of five nodes, while clients without retries use the other four.

    python -m tests.bench.bench_failover --kills 200 --stops 50 --partitions 50 [--bullmq | --redisson]

The exit code is 1 unless there is no error and no closed connection, and each counter equals its number of replies.
Before a fault, the clients of the leader move to the node that has none. Partitions need root.
"""

from __future__ import annotations

import argparse
import os
import random
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import median

from tests.bench.library_groups import BullMqGroups, RedissonGroups
from tests.kit.clients.counting import Counter, CountingGroups, Groups
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base

Fault = Callable[[Node], AbstractContextManager[None]]


@contextmanager
def killed(node: Node) -> Iterator[None]:
    node.kill()
    node.start()
    yield


@contextmanager
def frozen(node: Node) -> Iterator[None]:
    node.pause()
    yield
    node.resume()


@contextmanager
def cut_off(network: RoutedNetwork, node: Node) -> Iterator[None]:
    network.separate(node)
    yield
    network.heal()


@dataclass(slots=True)
class Outcome:
    errors: list[str]
    closed: list[str]
    counters: list[Counter] = field(default_factory=list)
    pauses: dict[str, list[float]] = field(default_factory=dict)
    """By kind of fault: the seconds until all clients had new replies."""
    interrupted: int = 0
    """Requests whose stream to the leader was lost, according to the nodes."""

    @property
    def wrong(self) -> list[Counter]:
        return [counter for counter in self.counters if counter.replies != counter.stored]

    @property
    def failed(self) -> bool:
        return bool(self.errors or self.closed or self.wrong)

    def __str__(self) -> str:
        lines = [
            f"{len(times)} {kind}: all clients had new replies after {median(times):.2f} s, at most {max(times):.2f} s"
            for kind, times in self.pauses.items()
        ]
        if self.interrupted:
            lines.append(f"{self.interrupted} requests were interrupted")
        lines.append(f"{'':40}{'replies':>10}{'stored':>10}")
        for kind in dict.fromkeys(counter.name.partition(":")[0] for counter in self.counters):
            alike = [counter for counter in self.counters if counter.name.partition(":")[0] == kind]
            lines.append(f"{kind:40}{sum(one.replies for one in alike):10}{sum(one.stored for one in alike):10}")
        for what, found in (
            ("errors", self.errors),
            ("closed connections", self.closed),
            ("wrong counters", self.wrong),
        ):
            lines += [f"{len(found)} {what}", *(f"  {one}" for one in found[:20])]
        return "\n".join(lines)


def wait_for_replies(cluster: LocalCluster, groups: Groups, count: int, *, with_scripts: bool = True) -> None:
    progress = partial(groups.progress, with_scripts=with_scripts)
    before = progress()
    cluster.wait_until(
        lambda: all(now >= then + count for then, now in zip(before, progress(), strict=True)),
        "all clients get replies",
    )


def vacate(cluster: LocalCluster, groups: Groups, places: list[Node], node: Node) -> None:
    """Move the clients of this node to the one that has none. `places` has the node of each group."""
    if node in places:
        group = places.index(node)
        places[group] = next(free for free in cluster.nodes if free not in places)
        groups.move(group, places[group])


def cached_bytecode(directory: str) -> dict[str, str]:
    """With this environment, a killed node is back much sooner."""
    return {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": os.environ.get("PYTHONPYCACHEPREFIX", directory)}


def run(
    cluster: LocalCluster,
    groups: Groups,
    faults: Sequence[tuple[str, Fault]],
    say: Callable[[str], None] = lambda text: None,
) -> Outcome:
    """Apply each fault to the leader, until all clients have new replies. The cluster must be new and ready."""
    outcome = Outcome(groups.errors, groups.closed)

    def interrupted(node: Node) -> int:
        return int(node.metric("elastickv_relay_interrupted_requests_total"))

    places = cluster.followers()
    groups.start(places)
    try:
        wait_for_replies(cluster, groups, 1)
        for number, (kind, fault) in enumerate(faults, 1):
            leader = cluster.wait_for_leader()
            vacate(cluster, groups, places, leader)
            if fault is killed:
                outcome.interrupted += interrupted(leader)  # its metrics will start from 0
            groups.hurry(True)  # so that the fault meets many requests
            time.sleep(random.uniform(0.05, 0.1))
            began = time.monotonic()
            with fault(leader):
                groups.hurry(False)
                # The first reply may have been on its way. A script waits until a frozen leader answers again.
                wait_for_replies(cluster, groups, 2, with_scripts=fault is not frozen)
                if not groups.progress(with_scripts=fault is not frozen):
                    cluster.wait_for_leader(unlike=leader)
                outcome.pauses.setdefault(kind, []).append(time.monotonic() - began)
            if fault is frozen:
                wait_for_replies(cluster, groups, 2)
            cluster.wait_until(partial(is_back, cluster, leader), f"{leader.id} has caught up")
            failures = len(groups.errors) + len(groups.closed)
            say(
                f"{number} of {len(faults)}, {kind}, {leader.id}: {time.monotonic() - began:.1f} s, {failures} failures"
            )
    except BaseException:
        say(str(outcome))
        raise
    groups.stop()
    outcome.counters = groups.counters(cluster.wait_for_leader())
    outcome.interrupted += sum(map(interrupted, cluster.nodes))
    return outcome


def is_back(cluster: LocalCluster, node: Node) -> bool:
    """A leader that was frozen or cut off may still be ready, because it does not know of its successor yet."""
    return node.ready() and (not node.leads() or cluster.leader() is node)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kills", type=int, default=5, help="how often the leader gets SIGKILL")
    parser.add_argument("--stops", type=int, default=0, help="how often the leader gets SIGSTOP")
    parser.add_argument("--partitions", type=int, default=0, help="how often the leader is cut off")
    library = parser.add_mutually_exclusive_group()
    library.add_argument("--bullmq", action="store_true", help="the clients add and run jobs; needs node and npm")
    library.add_argument("--redisson", action="store_true", help="the clients take locks; needs java and mvn")
    parser.add_argument("--pause", type=float, default=0.1, help="seconds between two requests of a client")
    parser.add_argument("--election-timeout", default="1s", help="of the nodes; at least 300ms")
    parser.add_argument("--release", type=Path, default=REPOSITORY, help="the directory with the package `elastickv`")
    parser.add_argument("--base", default=routed_base(), help="IP of the first node")
    parser.add_argument("--keep", type=Path, help="a new directory in which the data and logs of the nodes remain")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch, ExitStack() as stack:
        groups: Groups = CountingGroups(options.pause)
        if options.bullmq:
            groups = BullMqGroups(options.pause)
        elif options.redisson:
            groups = RedissonGroups(options.pause, Path(scratch))
        flags = [f"--electionTimeout={options.election_timeout}"]
        root = (options.keep or Path(scratch)).resolve()
        cluster = LocalCluster(root, base=options.base, extra_flags=flags, environment=cached_bytecode(scratch))
        for node in cluster.nodes:
            node.release = options.release
        faults: list[tuple[str, Fault]] = [("kills", killed)] * options.kills + [("stops", frozen)] * options.stops
        if options.partitions:
            faults += [
                ("partitions", partial(cut_off, stack.enter_context(RoutedNetwork(cluster))))
            ] * options.partitions
        random.shuffle(faults)
        with cluster:
            cluster.wait_until_ready()
            outcome = run(cluster, groups, faults, partial(print, file=sys.stderr))
    print(outcome)
    return 1 if outcome.failed else 0


if __name__ == "__main__":
    sys.exit(main())
