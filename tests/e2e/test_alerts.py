"""Real faults raise the alerts of monitoring/alerts.yml in a real Prometheus, and the alerts end after the repair.

Minutes are shortened to seconds. This shows how long each alert takes with the real rules (an hour):

    ELASTICKV_REAL_MINUTES=1 pytest -m e2e -n 3 --dist worksteal --timeout 5000 -rP tests/e2e/test_alerts.py
"""

from __future__ import annotations

import json
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import redis

from elastickv.admin.client import AdminClient, AdminError
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.storage.engine import WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.e2e.conftest import ClusterFactory
from tests.e2e.failover import transfer
from tests.kit import prometheus
from tests.kit.certificates import NODE_NAME, Authority
from tests.kit.clusters.damage import flip, flush, state_of
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import elastickv
from tests.kit.small_disk import SmallDisk, mounted

pytestmark = pytest.mark.slow

REAL = bool(os.environ.get("ELASTICKV_REAL_MINUTES"))
LONGEST = 4500 if REAL else 60
RULES = Path(__file__).resolve().parents[2] / "monitoring" / "alerts.yml"
MAX_CLIENTS = 30
LAG = 5000 if REAL else 50


@dataclass
class World:
    cluster: LocalCluster
    prometheus: prometheus.Prometheus
    disk: SmallDisk
    """The disk of n3."""
    authority: Authority
    directory: Path


@pytest.fixture(scope="module")
def world(make_shared_cluster: ClusterFactory, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    directory = tmp_path_factory.mktemp("prometheus")
    authority = Authority(directory / "authority")
    flags = [f"--redisMaxClients={MAX_CLIENTS}", "--storageCompareInterval=1s"]
    cluster = make_shared_cluster(started=False, steady=False, extra_flags=flags)
    for node in cluster.nodes:
        node.own_flags = authority.flags(node.id, node.ip, "prefer")
    rules = directory / "alerts.yml"
    rules.write_text(
        RULES.read_text(encoding="utf-8").replace("match_index > 5000", f"match_index > {LAG}"), encoding="utf-8"
    )
    if not REAL:
        prometheus.shorten(rules)
    interval = "15s" if REAL else "1s"
    targets = {"targets": [node.metrics_address for node in cluster.nodes], "labels": {"cluster": "elastickv"}}
    configuration = {
        "global": {"scrape_interval": interval, "evaluation_interval": interval},
        "rule_files": [str(rules)],
        "scrape_configs": [{"job_name": "elastickv", "static_configs": [targets]}],
    }
    (directory / "prometheus.yml").write_text(json.dumps(configuration), encoding="utf-8")
    with (
        mounted(cluster["n3"].data_dir, 256) as disk,
        prometheus.running(directory, f"{cluster['n1'].ip}:9099") as running,
    ):
        cluster.start()
        cluster.wait_until_ready()
        yield World(cluster, running, disk, authority, directory)
        cluster.kill()


@contextmanager
def repeated(work: Callable[[], object], pause: float) -> Iterator[None]:
    """Call a function again and again in a thread, in spite of errors."""
    done = threading.Event()

    def run() -> None:
        while not done.wait(pause):
            with suppress(redis.RedisError, OSError):
                work()

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@contextmanager
def requests(node: Node, *words: str) -> Iterator[None]:
    """Send a command ten times per second."""
    with node.redis(retry=None) as client, repeated(lambda: client.execute_command(*words), pause=0.1):
        yield


def administer(world: World, *words: str) -> str:
    """Run a command of `elastickv` until it succeeds, because it fails during an election. Return its output."""
    node, outputs = world.cluster["n1"], []

    def succeeds() -> bool:
        done = elastickv(*words, "--address", node.address)
        outputs.append(done.stdout)
        return done.returncode == 0

    world.cluster.wait_until(succeeds, " ".join(words), pause=0.5)
    return outputs[-1]


@contextmanager
def two_of_three_nodes_killed(world: World) -> Iterator[None]:
    left, *killed = world.cluster.nodes
    for node in killed:
        node.kill()
    with requests(left, "GET", "key"):
        yield
    for node in killed:
        node.start()


@contextmanager
def full_disk(world: World) -> Iterator[None]:
    world.disk.fill(leave_bytes=4 << 20)
    yield
    world.disk.empty()


@contextmanager
def faulty_follower(world: World, **faults: str) -> Iterator[Node]:
    """Run a follower with the faults of tests/kit/fakes/faulty_machine. Yields the leader."""
    cluster = world.cluster
    node = cluster.followers()[0]
    node.stop()
    node.start(**faults)
    yield cluster.wait_for_leader()
    node.kill()
    node.start()


@contextmanager
def slow_disk_and_wrong_clock(world: World) -> Iterator[None]:
    with faulty_follower(world, SLOW_SYNC="0.4", WRONG_CLOCK="2") as leader, requests(leader, "SET", "key", "value"):
        yield


@contextmanager
def hanging_disk(world: World) -> Iterator[None]:
    with faulty_follower(world, SLOW_SYNC="0.1", HANGING_SYNC="1") as leader, leader.redis() as client:
        for _ in range(LAG):  # each write is one log entry
            client.incr("entries")
        with requests(leader, "INCR", "entries"):
            yield


@contextmanager
def suspended_learner(world: World) -> Iterator[None]:
    voter, node = world.cluster["n1"], world.cluster.followers()[-1]
    secret = f"--raftDataDir={voter.data_dir}"
    administer(world, "member", "demote", node.id, secret)
    node.pause()
    with requests(voter, "SET", "key", "value"):
        yield
    node.resume()
    administer(world, "member", "promote", node.id, secret)


@contextmanager
def broken_disk(world: World) -> Iterator[None]:
    node = world.cluster.followers()[0]
    with faulty_follower(world, FAULTS=str(world.directory)):
        world.cluster.wait_until_ready()
        fault = world.directory / f"{node.pid}.broken"
        fault.touch()  # the comparisons write to the log
        yield
        fault.unlink()
        world.cluster.wait_until(lambda: not node.metric("elastickv_storage_disk_broken"), "the disk works again")


@contextmanager
def other_data_and_no_third_voter(world: World) -> Iterator[None]:
    cluster, overdue = world.cluster, "elastickv_storage_comparison_overdue"
    different, missing = cluster.followers()
    missing.kill()
    # Otherwise the last comparison could have a majority, and the other data would be repaired at once.
    cluster.wait_until(lambda: any(one.metric(overdue) for one in cluster.running), "comparisons lack a voter", LONGEST)
    different.stop()
    with closing(LmdbEngine(different.data_dir / "state")) as engine:
        engine.write(WriteBatch(engine.applied(), {b"\xfe": b"only here"}))
    different.start()
    yield
    missing.start()


def store_a_value(world: World, node: Node) -> bytes:
    value = os.urandom(16)
    world.cluster.wait_until_ready()
    with node.redis() as client:
        client.set("to be damaged", value)

    def is_flushed() -> bool:
        flush(node)
        return value in state_of(node).content

    world.cluster.wait_until(is_flushed, "the value is in the state")
    return value


@contextmanager
def damage_without_a_leader(world: World) -> Iterator[None]:
    node = world.cluster.followers()[0]
    value, others = store_a_value(world, node), [one for one in world.cluster.nodes if one is not node]
    for one in others:
        one.pause()
    flip(node, value)
    with suppress(AdminError), AdminClient(node.address, 60.0) as client:
        client.call(pb.DigestRequest(), pb.DigestResponse)
    yield
    for one in others:
        one.resume()


@contextmanager
def repeated_damage(world: World) -> Iterator[None]:
    cluster, metric = world.cluster, "elastickv_storage_recent_repairs"
    node = max(cluster.nodes, key=lambda one: one.metric(metric))
    for repairs in range(int(node.metric(metric)), 3):
        flip(node, store_a_value(world, node))
        cluster.wait_until(lambda before=repairs: node.metric(metric) > before, "a comparison has it repaired")
    yield
    node.stop()
    file = node.data_dir / "identity.json"
    identity = json.loads(file.read_bytes())
    identity["repairs"] = [(unix_ms - 30 * 86_400_000, reason) for unix_ms, reason in identity["repairs"]]
    file.write_text(json.dumps(identity), encoding="utf-8")
    node.start()
    cluster.wait_until_ready()


@contextmanager
def stuttering_follower(world: World) -> Iterator[None]:
    node = world.cluster.followers()[0]

    def stop_and_go() -> None:
        node.pause()
        time.sleep(0.4)
        node.resume()

    with repeated(stop_and_go, pause=0.1):
        yield


@contextmanager
def leader_changes(world: World) -> Iterator[None]:
    def changes() -> bool:
        leader = world.cluster.wait_for_leader()
        try:
            transfer(leader)
        except AdminError:  # a node has stalled for an election timeout
            return False
        world.cluster.wait_for_leader(unlike=leader)
        return True

    counter = 'elastickv_raft_leader_changes_seen_total{node_id="n1"}'
    world.cluster.wait_until(lambda: world.prometheus.query(counter), "Prometheus knows the number before the changes")
    for _ in range(5):
        world.cluster.wait_until(changes, "the leadership is transferred")
    yield


@contextmanager
def old_certificate(world: World) -> Iterator[None]:
    node = world.cluster["n1"]
    for days in (10, 825):
        world.authority.issue(node.id, node.id, NODE_NAME, node.ip, expires=datetime.now(UTC) + timedelta(days=days))
        os.kill(node.pid, signal.SIGHUP)
        if days == 10:
            yield


@contextmanager
def follower_without_tls(world: World) -> Iterator[None]:
    """It reaches the others, but they cannot connect to it."""
    node = world.cluster.followers()[0]
    flags, node.own_flags = node.own_flags, []
    node.restart()
    world.cluster.wait_until_ready()
    yield
    node.own_flags = flags
    node.restart()


@contextmanager
def no_backup(world: World) -> Iterator[None]:
    yield
    node, file = world.cluster["n1"], str(world.directory / "backup")
    administer(world, "backup", file, "--raftDataDir", str(node.data_dir))
    administer(world, "verify", file)


@contextmanager
def failed_backup(world: World) -> Iterator[None]:
    administer(world, "backup", "--failed", "wrong password", "--task", "verify")
    yield
    assert " ago: wrong password" in administer(world, "status")
    administer(world, "backup", "--succeeded", "--task", "verify")


@contextmanager
def too_little_memory(world: World) -> Iterator[None]:
    node = world.cluster["n1"]
    with node.redis() as client, requests(node, "SET", "key", "value"):
        client.config_set("maxmemory", 1)
        yield
        client.config_set("maxmemory", 0)


@contextmanager
def too_many_connections(world: World) -> Iterator[None]:
    def connect() -> redis.Redis:
        client = world.cluster["n1"].redis(retry=None)
        with ExitStack() as stack:
            stack.callback(client.close)
            client.ping()
            stack.pop_all()
        return client

    with ExitStack() as stack:
        with suppress(redis.RedisError):
            while True:
                stack.enter_context(connect())
        with repeated(connect, pause=0.2):
            yield


@contextmanager
def leader_that_cannot_seal(world: World) -> Iterator[None]:
    cluster = world.cluster
    node = cluster.followers()[0]
    with faulty_follower(world, OLD_CPU="1"), node.redis(socket_timeout=LONGEST, retry=None) as client:
        cluster.wait_until_ready()
        administer(world, "leader", f"--to={node.id}", f"--raftDataDir={cluster['n1'].data_dir}")
        client.execute_command("FT.CREATE", "index", "PREFIX", 1, "indexed", "SCHEMA", "number", "NUMERIC")
        client.eval("for n = 1, 4000 do redis.call('HSET', 'indexed', 'number', n) end", 0)
        yield


@contextmanager
def leader_with_a_small_page_cache(world: World) -> Iterator[None]:
    cluster = world.cluster
    node = cluster.followers()[0]
    with faulty_follower(world, SLOW_READ="0.2"):
        store_a_value(world, node)
        administer(world, "leader", f"--to={node.id}", f"--raftDataDir={cluster['n1'].data_dir}")
        with requests(node, "SCAN", "0"):
            yield


Fault = Callable[[World], AbstractContextManager[None]]

TOGETHER: list[dict[Fault, list[str]]] = [
    {
        no_backup: ["NoVerifiedBackup"],
        failed_backup: ["BackupFailed"],
        old_certificate: ["CertificateExpires"],
        too_little_memory: ["MaxmemoryReached"],
        full_disk: ["DiskFull", "DiskAlmostFull"],
    },
    {follower_without_tls: ["LinkFault"]},
    {slow_disk_and_wrong_clock: ["SlowLogSync", "ClockWrong"]},
    {hanging_disk: ["FollowerLags"]},
    {suspended_learner: ["LearnerLags"]},
    {broken_disk: ["DiskBroken"]},
    {other_data_and_no_third_voter: ["DataDiffer", "ComparisonOverdue"]},
    {damage_without_a_leader: ["StateDamaged"]},
    {repeated_damage: ["RepairedOften"]},
    {leader_that_cannot_seal: ["SealingIsBehind", "SearchUpkeepFails"]},
    {leader_with_a_small_page_cache: ["WaitsForDisk"]},
    {too_many_connections: ["ConnectionsRefused"], stuttering_follower: ["SlowNetwork"]},
    {
        leader_changes: ["LeaderChangesOften"],
        two_of_three_nodes_killed: ["NoLeader", "NodeDown", "NodeNotReady", "RequestsFail"],
    },
]
"""Faults that do not raise each other's alerts happen at the same time, unless the times are measured."""
CASES = [dict([one]) for faults in TOGETHER for one in faults.items()] if REAL else TOGETHER


@pytest.mark.parametrize("faults", CASES, ids=lambda faults: "-".join(fault.__name__ for fault in faults))
def test_a_fault_raises_alerts_and_its_repair_ends_them(world: World, faults: dict[Fault, list[str]]) -> None:
    alerts = [alert for some in faults.values() for alert in some]

    def wait(fires: bool) -> dict[str, float]:
        """Wait until all alerts fire, or none. Return how long each of them took."""
        began, seconds = time.monotonic(), dict[str, float]()

        def all_done() -> bool:
            firing = {one["alertname"] for one in world.prometheus.query('ALERTS{alertstate="firing"}')}
            for alert in alerts:
                if alert not in seconds and (f"Elastickv{alert}" in firing) == fires:
                    seconds[alert] = time.monotonic() - began
            return len(seconds) == len(alerts)

        world.cluster.wait_until(all_done, f"{'all' if fires else 'none'} of {', '.join(alerts)}", LONGEST, 0.25)
        return seconds

    world.cluster.wait_until_ready()
    with ExitStack() as stack:
        for fault in faults:
            stack.enter_context(fault(world))
        raised = wait(True)
    cleared = wait(False)
    for alert in alerts:
        sys.stdout.write(f"{alert}: raised after {raised[alert]:.0f} s, cleared after {cleared[alert]:.0f} s\n")
