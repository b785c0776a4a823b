"""All nodes have run once with clocks that were 8 hours ahead, as with a hardware clock in local time."""

import json
import os
import time

from elastickv import cli
from tests.kit.clusters.local_cluster import FAULTY_MACHINE, REPOSITORY, LocalCluster
from tests.kit.ports import fresh_network

ERROR_SECONDS = 8 * 3600
EXPIRE = """
for n = 1, 5000 do redis.call('SET', 'gone' .. n, 'x', 'PX', 1) end
redis.call('HSET', 'hash', 'stays', 1)
redis.call('HSETEX', 'hash', 'PX', 1, 'FIELDS', 1, 'goes', 1)
"""
"""These expire during a CLIENT PAUSE, so they are still stored when the correction begins."""


def hours_ahead(node):
    with node.redis() as client:
        return round((client.time()[0] - time.time()) / 3600)


def test_the_time_is_put_right(tmp_path, logs, capsys):
    def run(*words):
        code = cli.main([*words, "--address", follower.address])
        written = capsys.readouterr()
        assert code == 0, written.out + written.err
        return written.out

    wrong = {"PYTHONPATH": f"{FAULTY_MACHINE}:{REPOSITORY}", "WRONG_CLOCK": str(ERROR_SECONDS)}
    base = fresh_network() + "1"
    with LocalCluster(tmp_path, nodes=3, base=base, environment=wrong, forks=True, steady=True) as cluster:
        logs.append(lambda: "\n".join(node.log_tail() for node in cluster.nodes))
        cluster.wait_until_ready()
        with cluster.wait_for_leader().redis() as client:
            client.set("kept", "x", ex=600)
            first_id = client.xadd("stream", {"a": 1})
        cluster.kill()
        cluster.environment = dict(os.environ)
        cluster.start()
        cluster.wait_until_ready()
        leader, follower = cluster.wait_for_leader(), cluster.followers()[0]
        assert hours_ahead(leader) == 8
        cluster.wait_until(lambda: "clock: " in str(follower.status()["warnings"]), "a follower notices it", pause=0.3)
        status = run("status", "--wait=60s", "--stable=0s")
        assert "warning: the cluster time is 8.0 hours ahead of the clocks of n1, n2, n3, which agree" in status
        assert "\n  elastickv correct-time\n" in status
        assert "clock: " not in status
        assert "would be set back by 8.0 hours" in run("correct-time", "--dryRun")

        with follower.redis() as client:
            with leader.redis() as pausing:
                pausing.pipeline().eval(EXPIRE, 0).client_pause(1000, all=False).execute()
            assert "was set back by 8.0 hours" in run("correct-time")
            assert (client.dbsize(), client.hkeys("hash")) == (3, [b"stays"])
            assert client.set("token", "x", exat=int(time.time()) + 3600)
            assert client.get("token") == b"x"
            assert ERROR_SECONDS < client.ttl("kept") <= ERROR_SECONDS + 600
            assert client.xadd("stream", {"a": 2}) > first_id
        audited = '"audit", "message": "CorrectTime"'
        cluster.wait_until(lambda: any(audited in node.log_text() for node in cluster.nodes), "the audit record")
        assert not json.loads(run("correct-time", "--json"))["changed"]
        cluster.wait_until(
            lambda: "clock" not in run("status", "--wait=60s", "--stable=0s"), "no clock is mentioned", pause=0.3
        )
        assert [hours_ahead(node) for node in cluster.nodes] == [0, 0, 0]
