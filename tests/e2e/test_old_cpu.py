"""A node on a CPU without x86-64-v2 refuses search, and keeps running. glibc's tunables hide a feature of the CPU."""

import os

import pytest
import redis

from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.forks import elastickv
from tests.kit.ports import fresh_network

CAUSE = "this node cannot search: its CPU lacks sse4_1"


@pytest.mark.skipif(os.uname().machine != "x86_64", reason="only x86 has CPUs that numpy cannot use")
def test_status_and_ft_create_name_the_missing_feature(tmp_path):
    old_cpu = {"GLIBC_TUNABLES": "glibc.cpu.hwcaps=-SSE4_1"}
    with LocalCluster(tmp_path, nodes=1, base=fresh_network() + "11", environment=old_cpu) as cluster:
        node = cluster.wait_for_leader()
        with node.redis() as client:
            client.execute_command(*TURN_ON_MODULES)
            with pytest.raises(redis.ResponseError, match=CAUSE):
                client.execute_command("FT.CREATE", "index", "SCHEMA", "title", "TEXT")
            assert client.execute_command("JSON.SET", "key", "$", "1")
        cluster.wait_until(
            lambda: CAUSE in elastickv("status", "--address", node.address).stdout, "the warning", pause=0.3
        )
