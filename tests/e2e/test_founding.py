"""One template for all nodes: each has --raftBootstrap."""

from tests.kit.clients.programs import redis_cli


def test_nodes_that_all_have_the_flag_create_one_cluster(make_cluster):
    cluster = make_cluster(3, started=False)
    for node in cluster.nodes[1:]:
        node.own_flags = ["--raftBootstrapMembers", cluster.members, "--raftBootstrap"]
    cluster.start()
    cluster.wait_until_ready()
    assert [redis_cli(node.ip, 6379, "INCR", "visits") for node in cluster.nodes] == ["1", "2", "3"]
    assert sum(node.log_path.read_text().count("created a new cluster") for node in cluster.nodes) == 1
