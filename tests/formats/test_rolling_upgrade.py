"""The previous release is upgraded node by node while clients work. This needs the history of the repository."""

import json
import subprocess
import sys
import time
from contextlib import ExitStack
from functools import partial

import pytest

from elastickv import cli
from elastickv.formats import SUPPORTED
from tests.formats import released
from tests.kit.clients.load import Load
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("version", released.ROLLING)
def test_forward_back_and_forward_again_under_load(version, tmp_path, capsys):
    old = released.check_out(version, tmp_path / "released")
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
            assert f"changed from {version} to {SUPPORTED.newest}" in run("finalize")
        load.findings(n2).assert_sound()
        assert not load.surprises + load.hung
        assert "n1, n2, n3 have the same" in run("status", "--digest")
        with n2.redis() as client:
            assert client.config_get("json-and-search") == {"json-and-search": "yes"}
        assert any("installed a snapshot" in node.log_text() for node in cluster.nodes)

        n1.stop()
        n1.release = old
        n1.start()
        assert n1.wait(60) == 1
        assert f"has the format version {SUPPORTED.newest}" in n1.log_tail()


@pytest.mark.parametrize("version", released.ROLLING)
def test_the_archive_of_a_release_is_continued_beyond_finalize(version, tmp_path):
    old, archive = released.check_out(version, tmp_path / "released"), tmp_path / "archive"
    cluster = LocalCluster(tmp_path, nodes=1, base="127.61.200.21")
    (node,) = cluster.nodes
    flags = [f"--address={node.address}", f"--raftDataDir={node.data_dir}"]

    text = b"a value that repeats " * 100

    def is_archived(unix_ms):
        return any(json.loads(file.read_text())["unix_ms"] > unix_ms for file in archive.glob("*/status.json"))

    def count():
        with node.redis() as client:
            client.incr("counter")
            client.set("text", text)
        cluster.wait_until(partial(is_archived, time.time() * 1000), "archived")

    def newest(suffix):
        return max(archive.glob(f"*/*.{suffix}")).read_bytes()

    def plain_copies():
        return sum(file.read_bytes().count(text) for file in archive.glob("*/*.entries"))

    command = [sys.executable, "-m", "elastickv", "archive", archive, *flags]
    for release in (old, REPOSITORY):
        node.release = release
        with cluster, ExitStack() as stack:
            cluster.wait_until_ready()
            stack.callback(stack.enter_context(subprocess.Popen(command, cwd=release)).kill)
            cluster.wait_until(lambda: list(archive.glob("*/*.backup")), "the first backup")
            count()
            if release == REPOSITORY:
                assert cli.main(["finalize", *flags]) == 0
                count()
    assert text not in newest("entries")
    with cluster, ExitStack() as stack:
        cluster.wait_until_ready()
        stack.callback(stack.enter_context(subprocess.Popen([*command, "--every=2s"], cwd=REPOSITORY)).kill)
        cluster.wait_until(lambda: len(list(archive.glob("*/*.backup"))) > 1, "a backup of the new format")
        before = plain_copies()  # a new archiver may have repeated the last write before its backup
        count()
    assert (text in newest("backup"), plain_copies()) == (False, before)
    node.wipe()
    assert cli.main(["restore", str(archive), "--raftId=n1", *flags]) == 0
    with cluster:
        cluster.wait_until_ready()
        with node.redis() as client:
            assert client.mget("counter", "text") == [b"4", text]
        assert node.status()["format_version"] == SUPPORTED.newest
