"""Scripts on a cluster of real processes: on followers, after changes of the leader, long ones, and killed ones."""

import threading
import time
from typing import Any

import pytest
import redis

from tests.e2e.conftest import ClusterFactory
from tests.e2e.failover import transfer
from tests.formats.contents import call
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until

LIBRARY = (
    "#!lua name=lib\n"
    "redis.register_function('add', function(keys, args) return redis.call('incrby', keys[1], args[1]) end)"
)
TURNS = "local x = 0 for i = 1, %d do x = x + i end "
FOREVER = "while true do end"


def ask(node: Node, *words: Any) -> Any:
    with node.redis(retry=None, socket_timeout=60) as client:
        return client.execute_command(*words)


class Running:
    """A command in a thread of its own."""

    def __init__(self, node: Node, *words: Any) -> None:
        self.outcome: Any = None
        self._thread = threading.Thread(target=self._run, args=(node, words))
        self._thread.start()

    def _run(self, node: Node, words: tuple[Any, ...]) -> None:
        try:
            with node.redis(socket_timeout=120.0, retry=None) as client:
                self.outcome = client.execute_command(*words)
        except redis.RedisError as error:
            self.outcome = error

    @property
    def ended(self) -> bool:
        return not self._thread.is_alive()

    def result(self) -> Any:
        self._thread.join(120)
        assert self.ended
        return self.outcome


def is_busy(node: Node) -> bool:
    with node.redis() as client:
        try:
            client.get("anything")
        except redis.ResponseError as error:
            return str(error).startswith("BUSY")
    return False


def test_scripts_and_libraries_survive_the_loss_of_the_leader(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    leader = cluster.wait_for_leader()
    one, other = (node for node in cluster.nodes if node is not leader)
    sha = ask(one, "SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])")
    assert ask(other, "EVAL", "return redis.call('set', KEYS[1], ARGV[1])", 1, "k", 5) in (b"OK", True)
    assert ask(one, "FUNCTION", "LOAD", LIBRARY) == b"lib"
    assert ask(other, "EVALSHA", sha, 1, "k") == 6
    assert ask(leader, "FCALL", "add", 1, "k", 4) == 10
    leader.kill()
    assert ask(one, "EVALSHA", sha, 1, "k") == 11
    assert ask(other, "FCALL", "add", 1, "k", 9) == 20
    with one.redis() as client:
        transaction = client.pipeline(transaction=True)
        transaction.evalsha(sha, 1, "k")
        transaction.fcall("add", 1, "k", 1)
        assert transaction.execute() == [21, 22]
    leader.start()
    cluster.stop()
    cluster.start()
    cluster.wait_until_ready()
    assert ask(leader, "EVALSHA", sha, 1, "k") == 23
    assert ask(one, "FCALL", "add", 1, "k", 7) == 30
    assert ask(other, "SCRIPT", "FLUSH")
    with pytest.raises(redis.exceptions.NoScriptError):
        ask(one, "EVALSHA", sha, 1, "k")


def test_a_long_script_outlasts_the_request_timeout_and_raft_goes_on(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3, extra_flags=("--redisBusyReplyThreshold=300", "--requestTimeout=3s"))
    leader = cluster.wait_for_leader()
    term = leader.status()["term"]
    follower = next(node for node in cluster.nodes if node is not leader)
    ask(follower, "SET", "k", "before")
    script = "redis.call('set', KEYS[1], 'during') while redis.call('get', 'never') do end " + FOREVER
    quiet = Running(follower, "EVAL", FOREVER, 0)
    wait_until(lambda: is_busy(leader), "others hear BUSY")
    wait_until(lambda: not is_busy(follower), "the follower answers reads itself")  # unless the leader has stalled
    until = time.monotonic() + 4.2  # longer than a request may take
    while time.monotonic() < until:
        assert not quiet.ended
        assert leader.status()["state"] == "leader"
        time.sleep(0.3)
    assert call(leader, "RawKV/RawPut", key=b"during the script", value=b"committed").success
    assert leader.status()["term"] == term
    assert is_busy(leader)
    assert ask(follower, "SCRIPT", "KILL") in (b"OK", True)
    assert "Script killed by user" in str(quiet.result())

    writing = Running(leader, "EVAL", script, 1, "k")
    wait_until(lambda: is_busy(leader), "others hear BUSY")
    with leader.redis() as client, pytest.raises(redis.ResponseError, match="UNKILLABLE"):
        client.execute_command("SCRIPT", "KILL")
    leader.kill()
    cluster.wait_for_leader(unlike=leader)
    assert isinstance(writing.result(), redis.RedisError)
    assert ask(follower, "GET", "k") == b"before"


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    return make_shared_cluster(3)


def test_a_long_script_is_atomic(cluster: LocalCluster) -> None:
    leader = cluster.wait_for_leader()
    ask(leader, "CONFIG", "SET", "busy-reply-threshold", 120_000)
    one, other = (node for node in cluster.nodes if node is not leader)
    script = (
        "local before = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], before + 1) "
        + TURNS % 15_000_000
        + "redis.call('set', KEYS[2], before + 1) return redis.call('get', KEYS[1])"
    )
    ask(one, "SET", "a", 0)
    running = [Running(node, "EVAL", script, 2, "a", "b") for node in (one, other, leader)]
    seen = []
    while not all(one.ended for one in running):
        seen.append(ask(one, "MGET", "a", "b"))
        time.sleep(0.01)
    assert {one.result() for one in running} == {b"1", b"2", b"3"}
    assert all(a == b or (a, b) == (b"0", None) for a, b in seen), "half a script was seen"
    assert ask(other, "MGET", "a", "b") == [b"3", b"3"]


def test_a_script_of_a_leader_that_hands_over_takes_effect_once(cluster: LocalCluster) -> None:
    script = "local count = redis.call('incr', KEYS[1]) " + TURNS % 50_000_000 + "return count"
    for count, at_leader in enumerate((True, False), 1):
        leader = cluster.wait_for_leader()
        ask(leader, "CONFIG", "SET", "busy-reply-threshold", 20)
        node = leader if at_leader else cluster.followers()[0]
        running = Running(node, "EVAL", script, 1, "count")
        wait_until(lambda leader=leader, running=running: running.ended or is_busy(leader), "the script runs")
        transfer(leader)
        assert running.result() == count
        assert ask(node, "GET", "count") == b"%d" % count
