"""A cluster is upgraded node by node to a release with a newer format version, back, forward again, and finalized."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from elastickv import cli
from elastickv.formats import SUPPORTED
from tests.e2e.conftest import ClusterFactory
from tests.e2e.dynamodb import client as dynamodb_client
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster, Node

NEXT = SUPPORTED.newest + 1


@pytest.fixture
def next_release(tmp_path: Path) -> Path:
    """A copy of the package that knows one more format version."""
    package = tmp_path / "next" / "elastickv"
    shutil.copytree(REPOSITORY / "elastickv", package)
    for name, before, after in (
        ("__init__.py", '__version__ = "', '__version__ = "99.'),
        ("formats.py", "FORMATS: Final = {", f'FORMATS: Final = {{\n    {NEXT}: Format("99.0.0", "A test."),'),
    ):
        text = (package / name).read_text()
        assert before in text
        (package / name).write_text(text.replace(before, after))
    return package.parent


def run(capsys: pytest.CaptureFixture[str], *words: str) -> tuple[int, str]:
    """Run a subcommand. Return its exit code and everything that it wrote."""
    code = cli.main(words)
    written = capsys.readouterr()
    return code, written.out + written.err


class Client:
    """Writes values of both APIs."""

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._written = 0
        dynamodb_client(cluster.nodes[0]).create_table(
            TableName="table",
            KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "N"}],
            BillingMode="PAY_PER_REQUEST",
        )

    def write_everywhere(self) -> None:
        for node in self._cluster.nodes:
            self._written += 1
            number = self._written
            with node.redis() as redis:
                redis.set(f"string {number}", number)
                redis.rpush("list", *range(200))
                redis.hset("hash", f"field {number}", "value")
                redis.zadd("sorted set", {f"member {number}": number})
                redis.xadd("stream", {"field": number})
            dynamodb_client(node).put_item(TableName="table", Item={"k": {"N": str(number)}, "v": {"SS": ["a", "b"]}})

    def check(self) -> None:
        for node in self._cluster.nodes:
            with node.redis() as redis:
                assert redis.zcard("sorted set") == redis.hlen("hash") == redis.xlen("stream") == self._written
                assert redis.llen("list") == 200 * self._written
            assert dynamodb_client(node).scan(TableName="table")["Count"] == self._written


def test_upgrade(make_cluster: ClusterFactory, next_release: Path, capsys: pytest.CaptureFixture[str]) -> None:
    cluster = make_cluster(3)
    client = Client(cluster)
    n1, n2, n3 = cluster.nodes

    def status() -> str:
        """Wait until the cluster is healthy, and check that all nodes have the same data."""
        cluster.wait_until_ready()
        client.write_everywhere()
        code, text = run(capsys, "status", "--address", n2.address, "--digest", "--wait=90s", "--stable=0s")
        assert code == 0, text
        assert "n1, n2, n3 have the same" in text
        client.check()
        return text

    def change(node: Node, release: Path) -> str:
        node.stop()
        node.release = release
        node.start()
        return status()

    text = status()
    assert f"format version {SUPPORTED.newest}\n" in text
    text = change(n1, next_release)
    assert "99." in text
    change(n2, next_release)
    code, text = run(capsys, "finalize", "--address", n1.address)
    assert code == 1
    assert f"the upgrade to {NEXT} cannot be finalized yet: n3 runs release " in text or "is too old" in text
    change(n2, REPOSITORY)
    change(n2, next_release)
    text = change(n3, next_release)
    assert (
        f"format version {SUPPORTED.newest}; the upgrade to {NEXT} can be finalized with `elastickv finalize`" in text
    )

    code, text = run(capsys, "finalize", "--address", n1.address)
    assert (code, text) == (
        0,
        f"the upgrade is finalized: the format version has changed from {SUPPORTED.newest} to {NEXT}, and nodes cannot "
        "go back to the release before\n",
    )
    text = status()
    assert f"format version {NEXT}\n" in text
    code, text = run(capsys, "finalize", "--address", n1.address, "--json")
    assert (code, json.loads(text)["changed"]) == (0, False)

    n3.stop()
    n3.release = REPOSITORY
    before = len(n3.log_text())
    n3.start()
    assert n3.wait(60) != 0
    refusal = f"has the format version {NEXT}, and release "
    lines = [line for line in n3.log_text()[before:].splitlines() if line and "seccomp" not in line]  # as in Docker
    assert [refusal in line for line in lines] == [True], lines
    assert "; use release 99." in lines[0]
    change(n3, next_release)
