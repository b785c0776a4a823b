"""A small version of tests/bench/cold: real nodes read their data from disks whose reads take 10 ms."""

from contextlib import ExitStack

import pytest

from tests.bench.cold import loads
from tests.bench.cold.cluster import ColdCluster
from tests.kit.clusters.cgroups import NoCgroup
from tests.kit.delayed_disk import NoDisk
from tests.kit.large_data.contents import Counts
from tests.kit.large_data.states import kept_state

COUNTS = Counts(4000, largest_value_bytes=8000, large_hashes=4, documents=300, partitions=40, raw_keys=20, jobs=100)
LOADS = [
    "MGET of 1,000 keys, one client",
    "GET, 50 clients of a follower",
    "HGETALL of 500 fields, 50 clients",
    "FT.SEARCH with 1,000 results, 5 clients",
    "Query of 10 items, 50 clients",
    "BatchGetItem of 100 items, 50 clients",
    "RawGet of 64 KB, 50 clients",
    "SET, 50 clients",
    "BullMQ jobs of 16 KB from a backlog",
]
LOADED = "elastickv_storage_reads_total"
BLOCKING = "elastickv_storage_blocking_reads_total"


def test_cold_data_cause_no_election_and_are_not_read_on_the_event_loop(make_cluster, tmp_path):
    """One MGET needs the disk for over ten seconds, so a node that waited for it would lose its leadership."""
    cluster = make_cluster(started=False)
    state = kept_state(tmp_path / "state", COUNTS, make_cluster(1, started=False))
    nodes = ColdCluster(cluster, state, read_milliseconds=10)
    with ExitStack() as stack:
        try:
            stack.enter_context(nodes.running())
        except (NoCgroup, NoDisk) as error:
            pytest.skip(str(error))
        target = nodes.target(seconds=0.3, clients=4)
        blocking_at_start = sum(node.metric(BLOCKING) for node in cluster.nodes)
        for name in LOADS:
            result = nodes.measure(loads.LOADS[name], target)
            assert (result.elections, result.requests > 0) == (0, True), name
        with target.leader.redis() as client:
            left = loads.set_deadlines(target, seconds=0)
            assert client.dbsize() == left
        loaded = sum(node.metric(LOADED) for node in cluster.nodes)
        assert loaded > 3000
        assert sum(node.metric(BLOCKING) for node in cluster.nodes) - blocking_at_start < loaded / 20
