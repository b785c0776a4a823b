"""Measures how long writes stop when the leader is killed or transfers its leadership, and whether writes are lost.

    python -m tests.e2e.failover --kills 30 --transfers 20
    python -m tests.e2e.failover --drill --kills 100

The cluster has five nodes with the guide's flags and the default timeouts. Several clients write, read, count and
compare-and-set. When a node is killed, the measured writer is connected to another one. test_failover.py runs the same
functions with fewer rounds.

With --drill, the clients are those of `elastickv drill`, leaders and followers are killed in turn, and the results and
the exit code are those of the drill.
"""

from __future__ import annotations

import argparse
import itertools
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

from elastickv.admin.client import AdminClient
from elastickv.drill import history, recording
from elastickv.drill.transaction_checker import LONG
from elastickv.drill.transaction_clients import round_seconds, sender_of_long
from elastickv.pb import raftadmin_pb2 as pb
from tests.kit.clients.load import Findings, Load
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node

ON_FOLLOWER, ON_LEADER = "follower", "leader"
"""The measured writers are named after the node to which they are connected."""
DRILL_PAUSE = 0.012


@dataclass(slots=True)
class Figures:
    """Seconds, except where the name says otherwise."""

    until_acknowledged: list[float] = field(default_factory=list)
    """From each kill to the first acknowledgement of a write that was sent after it."""
    gaps: dict[str, list[float]] = field(default_factory=lambda: {ON_FOLLOWER: [], ON_LEADER: []})
    """Longest time between two acknowledged writes of one client around each transfer."""
    quiet_gaps: dict[str, list[float]] = field(default_factory=lambda: {ON_FOLLOWER: [], ON_LEADER: []})
    """The same before each transfer, for comparison: a busy machine causes gaps, too."""
    slowest_request: float = 0.0
    """Of those that were acknowledged."""
    acknowledged: int = 0
    unknown: int = 0
    refused: int = 0
    failed_at_survivors: list[str] = field(default_factory=list)
    """Errors and closed connections of clients whose node was not the killed one."""
    failed_by_transfer: list[str] = field(default_factory=list)

    def add(self, load: Load) -> None:
        self.acknowledged += len(load.answers)
        self.unknown += len(load.unknown)
        self.refused += len(load.refused)
        self.slowest_request = max(self.slowest_request, *(answer.seconds for answer in load.answers))


def another(cluster: LocalCluster, node: Node, chance: random.Random) -> Node:
    return chance.choice([one for one in cluster.running if one is not node])


def kill_leaders(cluster: LocalCluster, load: Load, rounds: int, figures: Figures, chance: random.Random) -> None:
    """In each round, kill the leader, measure the time until a write is acknowledged, and start the node again."""
    for _ in range(rounds):
        load.new_keys()
        time.sleep(chance.uniform(0.2, 0.6))
        leader = cluster.wait_for_leader()
        load.steer(ON_FOLLOWER, another(cluster, leader, chance))
        load.wait_for_write(ON_FOLLOWER, asked_after=time.monotonic() + 0.05)
        troubles = len(load.troubles)
        killed_at = time.monotonic()
        leader.kill()
        answer = load.wait_for_write(ON_FOLLOWER, asked_after=killed_at)
        figures.until_acknowledged.append(answer.answered_at - killed_at)
        leader.start()
        cluster.wait_until(leader.ready, f"{leader.id} is back")
        figures.failed_at_survivors += [line for line in load.troubles[troubles:] if f" at {leader.id}," not in line]


def transfer(leader: Node) -> None:
    with AdminClient(leader.address, timeout=10.0) as client:
        client.change(pb.LeadershipTransferRequest())


def _wait_for_two_writes(load: Load) -> None:
    for client in (ON_FOLLOWER, ON_LEADER) * 2:
        load.wait_for_write(client, asked_after=time.monotonic())


def transfer_leadership(
    cluster: LocalCluster, load: Load, rounds: int, figures: Figures, chance: random.Random
) -> None:
    """Transfer the leadership in each round, with one writer connected to the leader and one to another node."""
    troubles = len(load.troubles)
    for _ in range(rounds):
        load.new_keys()
        leader = cluster.wait_for_leader()
        load.steer(ON_LEADER, leader)
        load.steer(ON_FOLLOWER, another(cluster, leader, chance))
        _wait_for_two_writes(load)
        quiet_since = time.monotonic()
        _wait_for_two_writes(load)
        time.sleep(0.6)
        begun_at = time.monotonic()
        transfer(leader)
        _wait_for_two_writes(load)
        time.sleep(0.3)
        ended_at = time.monotonic()
        for client in (ON_FOLLOWER, ON_LEADER):
            figures.quiet_gaps[client].append(load.longest_gap(client, quiet_since, begun_at))
            figures.gaps[client].append(load.longest_gap(client, begun_at - 0.2, ended_at))
        assert cluster.wait_for_leader() is not leader, f"{leader.id} leads again"
    figures.failed_by_transfer += load.troubles[troubles:]


def table(figures: Figures, findings: Findings) -> str:
    rows: list[tuple[str, str]] = []

    def times(what: str, seconds: Sequence[float]) -> None:
        if seconds:
            rows.append((what, f"median {statistics.median(seconds):6.3f} s   worst {max(seconds):6.3f} s"))

    if figures.until_acknowledged:
        rows.append(("kills -9 of the leader", str(len(figures.until_acknowledged))))
        times("  next acknowledged write after", figures.until_acknowledged)
        rows.append(("  failed requests at the other nodes", str(len(figures.failed_at_survivors))))
    if figures.gaps[ON_LEADER]:
        rows.append(("planned transfers", str(len(figures.gaps[ON_LEADER]))))
        for client in (ON_FOLLOWER, ON_LEADER):
            times(f"  longest gap, client on the {client}", figures.gaps[client])
            times("    without a transfer", figures.quiet_gaps[client])
        rows.append(("  failed requests", str(len(figures.failed_by_transfer))))
    rows.append(("requests acknowledged", str(figures.acknowledged)))
    rows.append(("  slowest", f"{figures.slowest_request:.3f} s"))
    rows.append(("requests of unknown outcome", str(figures.unknown)))
    rows.append(("requests refused", str(figures.refused)))
    report = findings.report
    rows.append(("history", f"{report.verdict.value}: {report.operations} operations on {report.keys} keys"))
    lost, back = len(findings.lost), len(findings.resurrected)
    rows.append(("ledger", f"{findings.ledger} acknowledged, {lost} lost; {back} refused ones there"))
    width = max(len(what) for what, _ in rows)
    return "\n".join(f"{what.ljust(width)}  {value}" for what, value in rows)


def run(
    cluster: LocalCluster,
    *,
    kills: int,
    transfers: int,
    seed: int = 1,
    say: Callable[[str], None] = lambda text: None,
    **pauses: float,
) -> tuple[Figures, Findings]:
    """Kill leaders, then transfer the leadership, on a cluster that was just started. `pauses` are for `Load`."""
    figures, chance = Figures(), random.Random(seed)
    cluster.wait_for_leader()
    cluster.wait_until_ready()
    with Load(cluster, writers=(ON_FOLLOWER, ON_LEADER), seed=seed, **pauses) as load:
        if kills:
            say(f"killing the leader {kills} times")
            kill_leaders(cluster, load, kills, figures, chance)
        if transfers:
            say(f"transferring the leadership {transfers} times")
            transfer_leadership(cluster, load, transfers, figures, chance)
    figures.add(load)
    say("checking what the clients saw")
    findings = load.findings(cluster.wait_for_leader(), seconds=300)
    assert not load.hung, load.hung
    assert not load.surprises, load.surprises
    return figures, findings


def kill_under_drill(cluster: LocalCluster, out: Path, kills: int, chance: random.Random) -> int:
    """Kill leaders and followers in turn while a drill runs, and return its exit code.

    Few kills at random times would interrupt a transaction, so each is aimed at a long one. The follower is the one
    that forwards it. Before the next kill, the node is ready again, and another long transaction was committed.
    """
    cluster.wait_until_ready()
    flags = [f"--address={cluster.wait_for_leader().address}", f"--out={out}", f"--pause={DRILL_PAUSE}s"]
    flags += ["--duration=0", "--roaming=0", "--sampleInterval=1s", "--checkTimeout=5m", "--longTransaction=80ms"]
    with subprocess.Popen([sys.executable, "-m", "elastickv", "drill", *flags]) as drill:
        try:
            cluster.wait_until((out / recording.RUN).exists, "the drill runs")
            nodes, seconds = recording.load(out).run.nodes, round_seconds(DRILL_PAUSE)
            durations: list[float] = []
            for kill in range(kills):
                cluster.wait_until(lambda seen=durations: _long_durations(out) != seen, "a long transaction")
                leader, durations = cluster.wait_for_leader(), _long_durations(out)
                for number in itertools.count(int(time.monotonic() / seconds) + 1):
                    sender = sender_of_long(number, nodes)
                    if sender is not None and (kill % 2 == 0 or sender.id != leader.id):
                        break
                victim = cluster[sender.id] if kill % 2 else leader
                at = number * seconds + chance.uniform(0.1, 0.9) * statistics.median(durations[-9:])
                time.sleep(max(0.0, at - time.monotonic()))
                victim.kill()
                text = f"kill {kill + 1}: {'leader' if victim is leader else 'follower'} {victim.id}"
                recording.append_event(out, text, recording.FAULT)
                durations = _long_durations(out)
                victim.start()
                cluster.wait_until_ready()
                assert cluster.running == cluster.nodes, "a node has ended by itself"
        finally:
            drill.terminate()  # it writes its report first
    return drill.returncode


def _long_durations(out: Path) -> list[float]:
    *lines, _incomplete = (out / recording.TRANSACTIONS).read_text().split("\n")
    operations = history.load(line for line in lines if f'"{LONG}"' in line)
    return [each.returned_at - each.invoked_at for each in operations if each.outcome is history.Outcome.OK]


def main(argv: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.failover", description=(__doc__ or "").split("\n")[0])
    parser.add_argument("--kills", type=int, default=30)
    parser.add_argument("--transfers", type=int, default=20)
    parser.add_argument("--nodes", type=int, default=5)
    parser.add_argument("--base", default="127.5.0.11", help="IP of the first node")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--drill", action="store_true", help="kill leaders and followers under `elastickv drill`")
    parser.add_argument("--release", type=Path, help="another checkout, whose code the nodes run")
    arguments = parser.parse_args(argv)
    with tempfile.TemporaryDirectory(prefix="elastickv-failover-") as root, ExitStack() as stack:
        cluster = LocalCluster(Path(root), nodes=arguments.nodes, base=arguments.base)
        for node in cluster.nodes:
            node.release = arguments.release or node.release
        stack.enter_context(cluster)
        if arguments.drill:
            out = REPOSITORY / "build" / "failover" / time.strftime("%Y%m%dT%H%M%S")
            return kill_under_drill(cluster, out, arguments.kills, random.Random(arguments.seed))
        figures, findings = run(
            cluster, kills=arguments.kills, transfers=arguments.transfers, seed=arguments.seed, say=_say
        )
        print(table(figures, findings))
    failed = figures.failed_at_survivors + figures.failed_by_transfer
    sound = not findings.lost and not findings.resurrected and not failed
    if findings.report.violations or not sound:
        print(findings.report, *failed, sep="\n", file=sys.stderr)
        return 1
    return 0


def _say(text: str) -> None:
    print(f"... {text}", file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
