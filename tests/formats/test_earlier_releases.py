"""A cluster whose format is too old refuses this release, and has two ways to it. This needs the history of the
repository."""

import json
import subprocess
import sys
from contextlib import contextmanager

import pytest

from elastickv import __version__
from elastickv.formats import FORMATS, SUPPORTED
from tests.formats import released
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

BRIDGE = SUPPORTED.oldest
BOTH_WAYS = (
    f"either upgrade node by node to release {FORMATS[BRIDGE].release}, run `elastickv finalize`, and go on to "
    f"{__version__}, or stop all nodes once"
)


class OldCluster:
    """Nodes of the release of the format version `release`, with data of the version `data`."""

    def __init__(self, root, data, release):
        self.data = data
        self.sources = {version: released.check_out(version, root / f"release-{version}") for version in {data, BRIDGE}}
        self.source = self.sources[release]
        self.cluster = LocalCluster(root, nodes=3, base="127.61.200.41")
        self.nodes = self.cluster.nodes
        self.written = {}

    def start_all(self, source):
        for node in self.nodes:
            node.release = source
        self.cluster.start()
        self.cluster.wait_until_ready()

    def replace(self, node, source):
        node.stop()
        node.release = source
        node.start()

    def roll(self, source):
        for node in self.nodes:
            self.replace(node, source)
            self.cluster.wait_until_ready()
            self.write(node)

    def command(self, source, *words):
        node = self.nodes[0]
        flags = [f"--address={node.address}", f"--raftDataDir={node.data_dir}"]
        return {"args": [sys.executable, "-m", "elastickv", *words, *flags], "cwd": source}

    def run(self, source, *words):
        done = subprocess.run(**self.command(source, *words), capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def write(self, node):
        values = {f"key {len(self.written) + number}": b"value %d" % number * 50 for number in range(100)}
        with node.redis() as client:
            client.mset(values)
        self.written |= values

    def check(self, node):
        with node.redis() as client:
            assert dict(zip(self.written, client.mget(list(self.written)), strict=True)) == self.written

    def finalize_and_check(self):
        for node in self.nodes:
            self.check(node)
        assert f"changed from {BRIDGE} to {SUPPORTED.newest}" in self.run(REPOSITORY, "finalize")
        self.write(self.nodes[2])
        self.check(self.nodes[1])
        assert "n1, n2, n3 have the same" in self.run(REPOSITORY, "status", "--digest", "--wait=90s", "--stable=0s")

    @contextmanager
    def archiving(self, source, archive):
        """At the end, the archive has all writes."""
        with subprocess.Popen(**self.command(source, "archive", archive)) as archiver:
            try:
                self.cluster.wait_until(lambda: list(archive.glob("*/*.backup")), "the first backup")
                yield
                index = max(node.status()["applied_index"] for node in self.nodes)
                (status,) = archive.glob("*/status.json")
                self.cluster.wait_until(lambda: json.loads(status.read_text())["index"] >= index, "archived")
            finally:
                archiver.kill()


@pytest.fixture(params=[(2, 2), (BRIDGE - 1, BRIDGE)], ids=["0.2.0", "unfinalized"])
def old(request, tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    made = OldCluster(tmp_path, *request.param)
    try:
        made.start_all(made.sources[made.data])
        made.write(made.nodes[0])
        if made.source != made.sources[made.data]:
            made.roll(made.source)
        yield made
    finally:
        made.cluster.kill()


def format_of_directory(node):
    return json.loads((node.data_dir / "identity.json").read_text())["format"]


def test_each_node_is_refused_and_goes_back_and_the_cluster_rolls_over_the_bridge(old):
    cluster = old.cluster
    for node in old.nodes:
        old.run(old.source, "leader", f"--to={node.id}")
        logged = len(node.log_text())
        old.replace(node, REPOSITORY)
        cluster.wait_until(lambda node=node, logged=logged: BOTH_WAYS in node.log_text()[logged:], "the refusal")
        cluster.wait_until(lambda node=node: BOTH_WAYS in node.status()["problem"], "the problem")
        old.write(cluster.wait_for_leader(unlike=node))
        assert not node.ready()
        old.replace(node, old.source)
        cluster.wait_until_ready()
        assert format_of_directory(node) == old.data
        old.run(old.source, "leader", f"--to={node.id}")
        old.check(node)

    old.roll(old.sources[BRIDGE])
    assert f"changed from {old.data} to {BRIDGE}" in old.run(old.sources[BRIDGE], "finalize")
    old.roll(REPOSITORY)
    old.finalize_and_check()


def test_all_nodes_stop_once_and_the_archive_goes_on(old, tmp_path):
    archive, (n1, n2, n3) = tmp_path / "archive", old.nodes
    with old.archiving(old.source, archive):
        old.write(n1)
    n3.kill()
    old.write(old.cluster.wait_for_leader(unlike=n3))
    old.cluster.kill()
    old.start_all(REPOSITORY)
    assert [format_of_directory(node) for node in old.nodes] == [BRIDGE] * 3
    with old.archiving(REPOSITORY, archive):
        old.write(n2)

    restored = tmp_path / "restored"
    facts = json.loads(
        subprocess.check_output(
            [
                sys.executable,
                "-m",
                "elastickv",
                "restore",
                archive,
                "--raftId=n1",
                f"--raftDataDir={restored}",
                "--json",
            ],
            cwd=REPOSITORY,
        )
    )
    assert facts["format_version"] == BRIDGE, "the archive has the entry that raised the version"
    old.finalize_and_check()


def test_a_majority_of_new_nodes_goes_on_without_the_old_one(old):
    n1, n2, n3 = old.nodes
    old.run(old.source, "leader", "--to=n3")
    old.replace(n1, REPOSITORY)
    old.write(n3)
    old.replace(n2, REPOSITORY)
    old.cluster.wait_until(lambda: n1.ready() and n2.ready(), "a leader of this release")
    old.write(n1)
    if old.source == old.sources[BRIDGE]:
        old.cluster.wait_until(lambda: format_of_directory(n3) == BRIDGE, "n3 follows")
    else:
        old.cluster.wait_until(lambda: f"start it with release {__version__}" in n3.status()["problem"], "a refusal")
        assert format_of_directory(n3) == old.data
    old.replace(n3, REPOSITORY)
    old.cluster.wait_until_ready()
    old.finalize_and_check()


def test_a_node_of_format_0_is_not_migrated_while_its_cluster_runs(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    old = OldCluster(tmp_path, 0, 0)
    n1, n2, _ = old.nodes
    try:
        old.start_all(old.source)
        old.write(n1)
        old.replace(n2, REPOSITORY)
        assert n2.wait(60) == 1
        assert f"stop all nodes once, and start them with {__version__}" in n2.log_tail()
        n2.release = old.source
        n2.start()
        old.cluster.wait_until_ready()
        old.write(n2)
        old.cluster.stop()
        old.start_all(REPOSITORY)
        old.finalize_and_check()
    finally:
        old.cluster.kill()
