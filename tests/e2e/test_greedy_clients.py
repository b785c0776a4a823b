"""Nodes with 512 MB survive greedy clients of all APIs, and ordinary clients see no error.

`python -m tests.e2e.greed` runs every kind, and random mixes."""

import pytest

from tests.e2e.greed import greed
from tests.kit.clusters.memory_cgroup import NoCgroup

KINDS = (
    ("queue_in_multi", "get_in_multi", "mget", "subscribers_that_do_not_read"),
    ("dynamodb_without_reading", "grpc_without_reading", "grpc_scans", "pipeline_without_reading"),
    ("scripts", "grpc_large_requests", "whole_list"),
)


def test_nodes_with_512_mb_survive(make_cluster):
    cluster = make_cluster(started=False)
    try:
        with greed(cluster) as run:
            for kinds in KINDS:
                for node in (cluster.wait_for_leader(), cluster.followers()[0]):
                    run.attack(*[(kind, node) for kind in kinds])
            logs = "".join(node.log_text() for node in cluster.nodes)
            assert node.metric("elastickv_clients_memory_limit_bytes") == 128 << 20
            assert node.metric("elastickv_clients_shed_total") > 0
    except NoCgroup as error:
        pytest.skip(str(error))
    assert run.errors == []
    for api in ("Redis", "DynamoDB", "gRPC"):
        assert f'"{api} client ' in logs
