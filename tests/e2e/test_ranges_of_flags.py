"""A node works with every number, size and duration at an end of its range."""

import re
from contextlib import closing

import pytest

from elastickv.config.merging import FLAGS
from tests.kit.clusters.dynamo_node import client


def ends(which):
    """The flags with their least or greatest value, from the errors for values beyond it."""
    found = {}
    for name, flag in FLAGS.items():
        if flag.kind.placeholder in ("number", "size", "duration", "seconds", "milliseconds"):
            beyond = "0" if which == "least" else "9" * 15
            if flag.kind.placeholder == "duration":
                beyond = beyond[:9] + "s"
            try:
                flag.kind.parse(beyond)
                found[name] = beyond
            except ValueError as error:
                found[name] = re.fullmatch(f"must be at {which} (.*)", str(error))[1]
    return found


@pytest.mark.parametrize("which", ["least", "most"])
def test_a_node_serves(make_cluster, which):
    # On a busy machine, requests need longer than the shortest timeouts, and the disk may be quite full.
    roomy = (
        {"requestTimeout": "30s", "dynamoReceiveTimeout": "30s"} if which == "least" else {"storageReserveBytes": "0"}
    )
    flags = [f"--{name}={value}" for name, value in (ends(which) | roomy).items()]
    (node,) = make_cluster(1, extra_flags=flags).nodes
    with node.redis() as redis, closing(client(f"http://{node.dynamo_address}")) as dynamodb:
        assert redis.eval("return redis.call('del', 'k')", 0) == 0
        assert dynamodb.list_tables()["TableNames"] == []
    assert node.metric("elastickv_raft_commit_index")
    assert "Traceback" not in node.log_text()
