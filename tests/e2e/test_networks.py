"""What clients and operators see when the network between real nodes fails, or a machine falls silent.

ELASTICKV_E2E_RELEASE can name another checkout, whose nodes and tools then run.
"""

import json
import os
import subprocess
import time
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from uuid import uuid4

import pytest
import redis

from tests.kit.clients.listening import Listener, wait_until_messages_flow, workers
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, entering
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv

RELEASE = Path(os.environ.get("ELASTICKV_E2E_RELEASE", REPOSITORY))
MAX_CLIENTS = 40
FLUSH = "invalidate _"


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    flags = [f"--redisMaxClients={MAX_CLIENTS}"]
    root = tmp_path_factory.mktemp("cluster")
    cluster = LocalCluster(root, nodes=3, base=routed_base(), extra_flags=flags, forks=True)
    for node in cluster.nodes:
        node.release = RELEASE
    try:
        net = RoutedNetwork(cluster, host_names=True)
    except PermissionError:
        pytest.skip("this user may not create network namespaces")
    with net:
        yield net


@pytest.fixture
def net(shared, logs):
    """The network works, and all nodes are ready."""
    cluster = shared.cluster
    logs.extend(node.log_tail for node in cluster.nodes)
    shared.heal()
    for node in cluster.nodes:
        if node.running:
            node.resume()
        else:
            shared.boot(node)
        prefer(node)
    cluster.wait_until(lambda: all(map(writes, cluster.nodes)), "all nodes take writes", 90)
    wait_until_messages_flow(cluster)
    cluster.wait_until(lambda: not any(map(faults, cluster.nodes)), "all links work", pause=0.2)
    return shared


@pytest.fixture
def nodes(net):
    """The leader, and the two followers."""
    leader = net.cluster.wait_for_leader()
    return leader, *(node for node in net.cluster.nodes if node is not leader)


@pytest.fixture
def key():
    return uuid4().hex


@pytest.fixture
def listen():
    """Connects with RESP3, and waits for the replies to some commands."""
    with ExitStack() as stack:

        def connect(node, *commands):
            listener = stack.enter_context(closing(Listener(node)))
            listener.send("HELLO 3", *commands, "ECHO done")
            listener.expect("done ")
            return listener

        yield connect


def prefer(node):
    """The tests need the default timeouts, which a node must not miss because other programs use the CPU."""
    for thread in Path(f"/proc/{node.pid}/task").iterdir():
        with suppress(PermissionError, ProcessLookupError):
            os.setpriority(os.PRIO_PROCESS, int(thread.name), -15)


def call(node, *words):
    with node.redis(retry=None, socket_timeout=60) as client:
        return client.execute_command(*words)


def writes(node):
    try:
        return call(node, "SET", "several packets", bytes(5000))
    except redis.RedisError:
        return False


def faults(node):
    """Return the series of the metric for the links that do not work."""
    lines = node.http("/metrics")[1].splitlines()
    return [line for line in lines if line.startswith("elastickv_link_fault{") and float(line.split()[-1])]


def tool(net, node, *words):
    words = [*words, "--address", node.address]
    if RELEASE == REPOSITORY:
        done = elastickv(*words, namespaces=net.namespaces.values())
    else:
        command = [*entering(net.namespaces, RELEASE), *net.cluster.executable, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    if "--json" not in words:
        print(*words, f"exits with {done.returncode}:", done.stdout, done.stderr)  # noqa: T201
    return done


def lead(net, node):
    wait_until(lambda: tool(net, node, "leader", f"--to={node.id}").returncode == 0, f"{node.id} leads")


def wait_until_unready(node, reason=""):
    def says_so():
        code, text = node.http("/readyz")
        return code == 503 and reason in text

    try:
        wait_until(says_so, f"{node.id} is not ready: {reason}")
    finally:
        print(node.id, node.http("/readyz"))  # noqa: T201


def wait_for_fault(net, source, target, cause):
    """Wait until `status` names this fault. Return all that it names."""
    found = set()

    def named():
        reports = json.loads(tool(net, source, "status", "--json").stdout)["nodes"]
        found.clear()
        found.update((f["source"], f["target"], f["cause"]) for one in reports for f in one.get("link_faults", ()))
        return (source.id, target.id, cause) in found

    net.cluster.wait_until(named, f"status says that {source.id} cannot reach {target.id}: {cause}", pause=0.5)
    return found


def assert_messages_arrive(listener, key, publisher):
    listener.send("CLIENT TRACKING ON", f"GET {key}", f"SUBSCRIBE {key}")
    listener.expect("subscribe")
    invalidation = f"invalidate *1 $32 {key}"
    for _ in range(3):  # a follower that connects to a new leader invalidates all keys, which ends their tracking
        call(publisher, "SET", key, "new")
        wait_until(lambda: "invalidate" in listener.received(), "the client gets an invalidation")
        if FLUSH not in listener.received():
            break
        listener.send(f"GET {key}", "ECHO again")
        listener.expect("again")
    listener.expect(invalidation)
    call(publisher, "PUBLISH", key, "news")
    listener.expect("news")


@pytest.mark.parametrize("fault", ["power loss", "SIGSTOP"])
def test_the_workers_of_a_silent_node_get_no_jobs(net, nodes, key, fault, report_time):
    leader, follower, _ = nodes
    with workers(follower, key, 20), workers(leader, key, 1) as (alive,):
        if fault == "SIGSTOP":
            follower.pause()
        else:
            net.power_off(follower)
        began = time.monotonic()
        wait_until(lambda: follower.id not in leader.status()["heard_members"], "the leader notices it")
        report_time(time.monotonic() - began, limit=3)
        call(leader, "LPUSH", key, *["job"] * 20)
        assert call(leader, "LLEN", key) >= 19
        alive.expect("job")


@pytest.mark.parametrize("fault", ["SIGSTOP", "power"])
def test_a_script_is_repeated_unless_the_process_of_the_leader_hangs(net, nodes, key, fault):
    leader, follower, _ = nodes
    script = ("EVAL", "return redis.call('incr', KEYS[1])", 1, key)
    with follower.redis(retry=None, socket_timeout=60) as client:
        assert client.execute_command(*script) == 1
        if fault == "SIGSTOP":
            leader.pause()
            with pytest.raises(redis.RedisError, match="the leader hung"):
                client.execute_command(*script)
        else:
            net.power_off(leader)
        assert client.execute_command(*script) == 2


def test_nodes_need_only_one_port(net, nodes, listen, key):
    leader, follower, other = nodes
    net.admit_only(net.cluster.ports.grpc)
    follower.restart()
    wait_until_messages_flow(net.cluster)
    for publisher in (leader, other):
        assert_messages_arrive(listen(follower), key, publisher)
    assert_messages_arrive(listen(leader), key, follower)


@pytest.mark.parametrize(("refuse", "cause"), [(False, "no_answer"), (True, "refused")])
def test_a_follower_that_cannot_dial_serves_under_a_new_leader(net, nodes, listen, key, refuse, cause):
    _, follower, other = nodes
    net.stop_new_connections(source=follower, refuse=refuse)
    lead(net, other)
    assert call(follower, "INCR", key) == 1

    net.forget_connections()
    wait_for_fault(net, follower, other, cause)
    net.cluster.wait_until_ready()
    assert call(follower, "INCR", key) == 2
    wait_until_messages_flow(net.cluster)
    assert_messages_arrive(listen(follower), key, other)


def test_clients_only_wait_when_a_firewall_forgets_all_connections(net, nodes, listen, key, report_time):
    clients = [listen(node) for node in nodes]
    net.forget_connections()
    began = time.monotonic()
    for client in clients:
        client.send(f"INCR {key}")
    wait_until(lambda: all(client.received() for client in clients), "all clients have a reply")
    report_time(time.monotonic() - began, limit=3)
    assert sorted(client.received() for client in clients) == [":1 ", ":2 ", ":3 "]


def test_the_limit_for_clients_does_not_keep_nodes_out(net, nodes, listen, key):
    leader, follower, _ = nodes
    listener = listen(follower)
    leader.kill()
    net.cluster.wait_for_leader()
    with ExitStack() as stack:
        crowd = [stack.enter_context(closing(Listener(follower))) for _ in range(MAX_CLIENTS)]
        crowd[-1].expect("max number of clients")
        leader.start()
        net.cluster.wait_until_ready()
        lead(net, leader)
        net.cluster.wait_until_ready()
        assert_messages_arrive(listener, key, leader)


def test_messages_arrive_although_the_name_server_is_slow(net, nodes, listen, key):
    leader, follower, _ = nodes
    net.name_server.delay = 1.5
    follower.restart()
    wait_until_messages_flow(net.cluster)
    assert_messages_arrive(listen(follower), key, leader)


def test_a_failover_needs_no_name_server(net, nodes, key):
    leader, *followers = nodes
    net.name_server.fails = True
    net.power_off(leader)
    net.cluster.wait_for_leader()
    assert [call(node, "INCR", key) for node in followers] == [1, 2]
    net.forget_connections()
    wait_until(lambda: all(map(writes, followers)), "the nodes have dialled the last known addresses")


def test_a_blocked_client_of_a_follower_gets_invalidations(nodes, listen, key):
    leader, follower, _ = nodes
    client = listen(follower, "CLIENT TRACKING ON", f"GET {key}")
    client.send(f"SET {key}:waits 1", f"BLPOP {key}:jobs 0")
    wait_until(lambda: call(leader, "EXISTS", f"{key}:waits"), "the client waits")
    call(leader, "SET", key, "new")
    client.expect(f"invalidate *1 $32 {key}")


def test_a_worker_keeps_waiting_if_its_node_returns(net, nodes, key):
    leader, follower, _ = nodes
    with workers(follower, key, 1) as (worker,):
        net.separate(follower)
        wait_until(lambda: follower.id not in leader.status()["heard_members"], "the leader notices it")
        call(leader, "LPUSH", key, "job")
        assert call(leader, "LLEN", key) == 1
        net.heal()
        worker.expect("job")


def test_a_follower_that_is_cut_off_sends_its_clients_away(net, nodes, listen, key, report_time):
    leader, follower, _ = nodes
    caching, subscriber = listen(follower, "CLIENT TRACKING ON", f"GET {key}"), listen(follower, f"SUBSCRIBE {key}")
    logged = len(follower.log_text())
    net.separate(follower)
    began = time.monotonic()
    caching.expect(FLUSH)
    report_time(time.monotonic() - began, limit=1.5, what="until the cache is flushed")
    wait_until(subscriber.disconnected, "the subscriber is disconnected")
    wait_until_unready(follower, f"{follower.id} cannot reach {leader.id}")
    wait_until(lambda: "refuses requests at once" in follower.log_text()[logged:], "the node gives up")
    began = time.monotonic()
    for words in (("SET", key, 1), ("GET", key), ("PUBLISH", key, 1), ("SUBSCRIBE", key)):
        with pytest.raises(redis.exceptions.ClusterDownError):
            call(follower, *words)
    report_time(time.monotonic() - began, limit=0.5, what="four refusals")


def test_a_leader_that_hears_nobody_is_replaced(net, nodes):
    leader, *followers = nodes
    net.cut(target=leader)
    wait_until(lambda: all(map(writes, followers)), "the others take writes")
    wait_until_unready(leader, "cannot reach")


def test_one_of_two_followers_that_cannot_reach_each_other_is_not_ready(net, nodes):
    leader, ready, unready = nodes  # the higher ID gives way
    net.separate(ready, unready)
    wait_until_unready(unready, f"{unready.id} cannot reach {ready.id}")
    for name in ("status", "doctor"):
        done = tool(net, leader, name)
        assert done.returncode == 1
        assert f"{unready.id} cannot reach {ready.id}" in " ".join(done.stdout.split() + done.stderr.split())
    wait_until(lambda: leader.ready() and ready.ready(), "the others are ready")


@pytest.mark.parametrize("place", ["to a follower", "from the leader"])
def test_large_packets_that_vanish_are_named(net, nodes, place):
    leader, follower, other = nodes
    if place == "to a follower":
        net.lose_large_packets(target=follower)
        victim, source, target = follower, other, follower
    else:
        net.lose_large_packets(source=leader)
        victim, source, target = leader, leader, other
    wait_until(lambda: all(writes(node) for node in nodes if node is not victim), "the others take writes")
    wait_until_unready(victim, f"{source.id} cannot reach {target.id}: small packets arrive, but large ones vanish")
    assert (target.id, source.id, "large_packets") not in wait_for_fault(net, source, target, "large_packets")
    advice = tool(net, other, "doctor").stdout
    assert "MTU" in advice
    assert "Start the node" not in advice


def test_a_slow_network_with_losses_is_not_taken_for_dead(net, nodes, listen, key):
    leader, follower, other = nodes
    with workers(follower, f"{key}:jobs", 1) as (worker,):
        net.delay(0.04)
        net.lose(1)
        began = time.monotonic()
        assert [call(node, "APPEND", key, bytes(20_000)) // 20_000 for node in nodes * 2] == [1, 2, 3, 4, 5, 6]
        assert time.monotonic() - began > 6 * 0.08, "the packets were not delayed"
        assert_messages_arrive(listen(follower), key, other)
        call(leader, "LPUSH", f"{key}:jobs", "work")
        worker.expect("work")


def test_a_removed_node_sends_its_subscribers_away(net, nodes, listen, key):
    """This test is the last one, because the cluster loses a member."""
    leader, follower, _ = nodes
    subscribers = [listen(follower, f"{command} {key}") for command in ("SUBSCRIBE", "SSUBSCRIBE")]
    assert tool(net, leader, "member", "remove", follower.id).returncode == 0
    wait_until(lambda: all(one.disconnected() for one in subscribers), "the subscribers are disconnected")
    for words in (("PUBLISH", key, 1), ("SPUBLISH", key, 1), ("SUBSCRIBE", key), ("SSUBSCRIBE", key)):
        with pytest.raises(redis.ResponseError):
            call(follower, *words)
