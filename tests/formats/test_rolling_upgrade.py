"""The last released commit is upgraded node by node while clients work. This needs the history of the repository."""

import pytest

from elastickv import cli
from elastickv.formats import SUPPORTED
from tests.formats import released
from tests.kit.clients.load import Load
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster

pytestmark = pytest.mark.slow


def test_forward_back_and_forward_again_under_load(tmp_path, capsys):
    old = released.check_out(max(released.COMMITS), tmp_path / "released")
    # With a short log, nodes of both releases also send each other snapshots.
    flags = ["--raftLogRetain=100", "--raftSnapshotEntries=100", "--storageFlushInterval=100ms"]
    cluster = LocalCluster(tmp_path, nodes=3, base="127.61.200.11", extra_flags=flags)
    n1, n2, n3 = cluster.nodes

    def run(*words):
        code = cli.main([*words, "--address", ",".join(node.address for node in cluster.nodes)])
        written = capsys.readouterr()
        assert code == 0, written.out + written.err
        return written.out

    for node in cluster.nodes:
        node.release = old
    with cluster:
        run("status", "--wait=90s")
        with Load(cluster, readers=1) as load:
            for node, release in [(n1, REPOSITORY), (n2, REPOSITORY), (n1, old), (n3, REPOSITORY), (n1, REPOSITORY)]:
                node.stop()
                node.release, acknowledged = release, len(load.answers)
                cluster.wait_until(lambda since=acknowledged: len(load.answers) > since + 1500, "writes without it")
                node.start()
                run("status", "--wait=90s")
                run("leader", f"--to={node.id}")
            assert f"changed from {max(released.COMMITS)} to {SUPPORTED.newest}" in run("finalize")
        load.findings(n2).assert_sound()
        assert not load.surprises + load.hung
        assert "n1, n2, n3 have the same" in run("status", "--digest")
        assert any("installed a snapshot" in node.log_text() for node in cluster.nodes)

        n1.stop()
        n1.release = old
        n1.start()
        assert n1.wait(60) == 1
        assert f"has the format version {SUPPORTED.newest}" in n1.log_tail()
