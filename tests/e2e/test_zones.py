"""Five nodes in three zones on a real network. Zone a should lead, and zone c is far away."""

import json
import time
from contextlib import ExitStack, closing, suppress
from functools import partial

import pytest

from elastickv.admin.changes import MAX_LAG, change_member, transfer_leadership
from elastickv.admin.client import AdminClient, AdminError
from elastickv.admin.cluster import with_lag
from elastickv.pb import rawkv_pb2
from tests.kit.clients.dynamo_client import client as dynamodb
from tests.kit.clients.load import Load
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base
from tests.kit.forks import elastickv

ZONES = {"a": ["n1"], "b": ["n2", "n3"], "c": ["n4", "n5"]}
FAR = ZONES["c"]
PATIENCE = 200
SETTLING_SECONDS = 5
"""The election timeout of a steady cluster. Each link has several pings in this time."""


@pytest.fixture
def start(tmp_path, logs):
    def start(steady=False):
        flags = ["--leaderZones=a", "--requestTimeout=60s"]
        cluster = LocalCluster(tmp_path, base=routed_base(), extra_flags=flags, forks=True)
        logs.extend(node.log_tail for node in cluster.nodes)
        for zone, ids in ZONES.items():
            for id in ids:
                cluster[id].own_flags.append(f"--zone={zone}")
        try:
            net = stack.enter_context(RoutedNetwork(cluster))
        except PermissionError:
            pytest.skip("this user may not create network namespaces")
        net.delay(0.03, far=[cluster[id] for id in FAR])
        (cluster.start_steady if steady else cluster.start)()
        cluster.wait_until_ready(PATIENCE)
        return net

    with ExitStack() as stack:
        yield start


@pytest.fixture
def cluster(start):
    """Its leader changes only when the test wants that, even if a process stalls for seconds."""
    return start(steady=True).cluster


def access(cluster, timeout=PATIENCE):
    secret = json.loads((cluster["n2"].data_dir / "identity.json").read_bytes())["cluster_secret"]
    return {"addresses": [node.address for node in cluster.running], "secret": secret, "timeout": timeout}


def lead(cluster, id):
    def done():
        with suppress(AdminError):
            return transfer_leadership(**access(cluster, timeout=15), to=id, max_lag=MAX_LAG)

    cluster.wait_until(done, f"{id} leads", PATIENCE)


def clients_write(load):
    now = time.monotonic()
    for client in load.clients:
        load.wait_for_write(client, asked_after=now, timeout=PATIENCE)


def clients_write_at(load, nodes):
    """A client that cannot connect in time goes to the next node, which may be none of these."""
    for number, client in enumerate(load.clients):
        load.steer(client, nodes[number % len(nodes)])
    clients_write(load)
    return all(load.node_of(client) in nodes for client in load.clients)


@pytest.mark.slow
def test_each_zone_in_turn_loses_power_and_returns(start):
    def all_know_the_zones():
        return all(len(node.status()["member_zones"]) == len(cluster.nodes) for node in cluster.nodes)

    net = start()
    cluster = net.cluster
    cluster.wait_until(all_know_the_zones, "the leader has recorded the zones, and all nodes have that record")
    cluster.wait_until(cluster["n1"].leads, "the preferred zone leads", PATIENCE, pause=0.3)
    with Load(cluster, writers=(), mixed=4, pause=0.1, timeout=PATIENCE) as load:
        for zone, ids in ZONES.items():
            others = [node for node in cluster.nodes if node.id not in ids]
            cluster.wait_until(partial(clients_write_at, load, others), "the clients use other zones", PATIENCE)
            for id in ids:
                net.power_off(cluster[id])
            clients_write(load)
            known = [{"id": others[0].id, "reachable": True, **others[0].status()}]
            known = with_lag(known + [{"id": id, "reachable": False} for id in ids])
            assert [(one["zone"], one["leader_zones"]) for one in known[1:]] == [(zone, ["a"])] * len(ids)
            for id in ids:
                net.boot(cluster[id])
            cluster.wait_until_ready(PATIENCE)
            cluster.wait_until(cluster["n1"].leads, "the leadership returns", PATIENCE, pause=0.3)
            clients_write(load)
            load.new_keys()
    assert load.troubles == []
    load.findings(cluster["n5"]).assert_sound()
    with cluster["n4"].redis() as client:
        assert client.info("server")["availability_zone"] == "c"


def test_a_hand_over_chooses_a_node_that_is_near_to_a_majority(cluster):
    """Without n1, no zone is preferred. The far nodes have the highest IDs, which would otherwise decide."""

    def proposes_a_near_node(leader):
        if not leader.leads():
            lead(cluster, leader.id)
        return leader.status()["successor"] not in ("", *FAR)

    def distances_are_known():
        """Before that, the far nodes may only be passed over because they have not caught up, or are not fit yet."""
        end = time.monotonic() + SETTLING_SECONDS
        while proposes_a_near_node(cluster["n1"]):
            if time.monotonic() > end:
                return True
            time.sleep(0.5)
        return False

    cluster.wait_until(distances_are_known, "the distances are known", pause=0.3)
    cluster["n1"].stop()
    assert cluster.wait_for_leader().id in ZONES["b"]
    cluster["n1"].own_flags[:] = ["--zone=b"]
    cluster["n1"].start()
    # n5 is the nearest to n4, but not to a majority.
    cluster.wait_until(lambda: proposes_a_near_node(cluster["n4"]), "the far leader knows the distances", pause=0.3)


def read_through_all_apis(node):
    with node.redis() as client:
        assert client.get("before") == b"the move"
    with closing(dynamodb(f"http://{node.dynamo_address}")) as tables:
        assert tables.list_tables()["TableNames"] == []
    with AdminClient(node.address, PATIENCE) as client:
        assert not client.call(rawkv_pb2.RawGetRequest(key=b"missing"), rawkv_pb2.RawGetResponse).value


@pytest.mark.slow
def test_the_voters_move_to_another_site_and_a_learner_is_recovered(cluster):
    def make(wanted, *ids):
        for id in ids:
            assert change_member(**access(cluster), member_id=id, wanted=wanted)["changed"]
            clients_write(load)

    with Load(cluster, writers=(), mixed=5, pause=0.1, timeout=PATIENCE) as load:
        lead(cluster, "n1")
        clients_write(load)
        make("learner", "n3", *FAR)
        with cluster["n1"].redis() as client:
            client.set("before", "the move")
        read_through_all_apis(cluster["n5"])
        nodes = ",".join(f"{node.id}={node.address}" for node in cluster.nodes)
        flags = f"--nodes={nodes}", "--learners=n3,n4,n5", "--wait=2m", "--stable=0s", "--json"
        status = json.loads(elastickv("status", *flags, check=True, timeout=PATIENCE).stdout)
        assert all(one["lag"] >= 0 and one["lag_seconds"] >= 0 for one in status["nodes"])
        assert [zone["survives_loss"] for zone in status["zones"]] == [False, False, True]

        make("voter", "n3", *FAR)
        make("learner", "n1", "n2")
        assert cluster.wait_for_leader().id in ("n3", *FAR)
    assert load.troubles == []

    learner = cluster["n1"]
    committed = cluster.wait_for_leader().status()["commit_index"]
    cluster.wait_until(lambda: learner.status()["applied_index"] >= committed, "the learner has everything")
    cluster_id = learner.status()["cluster_id"]
    cluster.kill()
    elastickv("recover", cluster_id, f"--address={learner.address}", f"--raftDataDir={learner.data_dir}", check=True)
    learner.start()
    cluster.wait_until_ready()
    load.findings(learner).assert_sound()
