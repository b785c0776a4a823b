"""Nodes with 512 MB survive greedy clients of all APIs, and ordinary clients see no error.

`python -m tests.e2e.greed` runs every kind, and random mixes."""

from functools import partial

import grpc
import pytest

from elastickv.pb import rawkv_pb2
from tests.e2e.greed import greed
from tests.kit.clusters.cgroups import NoCgroup

KINDS = (
    ("queue_in_multi", "get_in_multi", "mget", "subscribers_that_do_not_read"),
    ("dynamodb_without_reading", "grpc_without_reading", "grpc_scans", "pipeline_without_reading"),
    ("scripts", "grpc_large_requests", "whole_list"),
)
ALONE = {"Redis": "queue_in_multi", "DynamoDB": "dynamodb_unfinished", "gRPC": "grpc_without_reading"}
"""In a mix, only the largest clients are shed, and those of one API may never be among them."""


def read_at_once(node):
    """A client that reads its responses may ask for more than the budget, however slowly it reads each twenty."""
    request = rawkv_pb2.RawGetRequest(key=b"raw0").SerializeToString()
    with grpc.insecure_channel(node.address, [("grpc.use_local_subchannel_pool", 1)]) as channel:
        get = channel.unary_unary("/RawKV/RawGet", None, len)
        for _ in range(10):
            assert all(call.result() > 1 << 20 for call in [get.future(request, timeout=60) for _ in range(20)])


def sheds(run, node, api, kind):
    """On a busy machine, a client may have left before the node has made all its responses."""
    if f'"{api} client ' not in node.log_text():
        run.attack((kind, node))
    return f'"{api} client ' in node.log_text()


@pytest.mark.slow
def test_nodes_with_512_mb_survive(make_cluster):
    cluster = make_cluster(2, started=False)
    try:
        with greed(cluster, pause=0.5) as run:
            read_at_once(cluster.followers()[0])
            for kinds in KINDS:
                node = cluster.followers()[0]  # so both nodes must hold the requests
                run.attack(*[(kind, node) for kind in kinds])
            for api, kind in ALONE.items():
                cluster.wait_until(partial(sheds, run, node, api, kind), f"a client of {api} is shed")
            assert node.metric("elastickv_clients_memory_limit_bytes") == 128 << 20
            assert node.metric("elastickv_clients_shed_total") > 0
    except NoCgroup as error:
        pytest.skip(str(error))
    assert run.errors == []
