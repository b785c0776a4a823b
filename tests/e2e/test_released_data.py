"""What the released commits have written opens, whole, with this release. `tests.formats.released` has the files."""

import json
import shutil
import time
from datetime import UTC, datetime, timedelta
from unittest import mock

import pytest
import redis

from elastickv import cli
from elastickv.converters import format_0
from elastickv.formats import SUPPORTED
from tests.formats import contents, released
from tests.kit import object_storage


@pytest.fixture
def unpacked(version, tmp_path):
    """The recorded answers. The files are in tmp_path."""
    return released.unpack(version, tmp_path)


@pytest.fixture
def cluster(version, unpacked, tmp_path, logs):
    """A cluster without data whose clocks show the time of the recording, because streams and old versions expire."""
    ahead = int(unpacked["end at"] + 120 - time.time())
    made = released.cluster_of(version, tmp_path, 4, environment={"WRONG_CLOCK": str(ahead)}, steady=True, forks=True)
    logs.append(lambda: "\n".join(node.log_tail() for node in made.nodes))
    # Signatures are valid for 15 minutes.
    with mock.patch("botocore.auth.get_current_datetime", return_value=datetime.now(UTC) + timedelta(seconds=ahead)):
        yield made
    made.kill()


def start(cluster, data):
    nodes = cluster.nodes[:3]
    for node in nodes:
        shutil.copytree(data / node.id, node.data_dir, dirs_exist_ok=True)
        node.start()
    cluster.wait_until_ready()  # costs much less than `status --wait` during the election
    return nodes


def run(capsys, node, *words):
    code = cli.main([*words, "--address", node.address, "--raftDataDir", str(node.data_dir)])
    written = capsys.readouterr()
    assert code == 0, written.out + written.err
    return written.out


def healthy_status(capsys, node):
    return run(capsys, node, "status", "--wait=90s", "--stable=0s")


def restore(capsys, node, source, answers, moment):
    until = [f"--until={datetime.fromtimestamp(answers['step 1 at'], UTC)}"] if moment != "end" else []
    run(capsys, node, "restore", str(source), f"--raftId={node.id}", f"--raftDataDir={node.data_dir}", *until)


def check_after_finalize(capsys, cluster, version, answers):
    """By then, each node has given checksums to all its records. The first node is asked for them."""
    nodes = cluster.running
    assert nodes[0].status()["format_version"] == max(version, SUPPORTED.oldest)
    is_changed = f"changed from {SUPPORTED.oldest} to {SUPPORTED.newest}" in run(capsys, nodes[0], "finalize")
    assert is_changed == (version < SUPPORTED.newest)
    cluster.wait_until(lambda: not any(node.status()["lacks_checksums"] for node in nodes), "checksums", pause=0.2)
    assert contents.read(nodes[0], version) == answers


@pytest.mark.parametrize("ended", ["stopped", "killed"])
@pytest.mark.parametrize("version", released.COMMITS)
def test_all_nodes_give_the_answers_of_the_release(version, ended, unpacked, cluster, tmp_path, capsys):
    n1, n2, n3 = start(cluster, tmp_path / ended)
    status = healthy_status(capsys, n1)
    assert "3 of 3 nodes answer" in status
    assert (format_0.PUBLIC_SECRET in status) == (version == 0)
    for node in (n2, n3):
        assert contents.read(node, version) == unpacked["end"], node
    with contents.connect(n2, contents.FLAG_PASSWORD, retry=None) as client, pytest.raises(redis.AuthenticationError):
        client.ping()
    check_after_finalize(capsys, cluster, version, unpacked["end"])
    contents.check_further_work(n3, version)
    assert "n1, n2, n3 have the same" in run(capsys, n1, "status", "--digest")


@pytest.mark.parametrize("version", [version for version in released.COMMITS if version >= 1])
def test_one_directory_is_recovered(version, unpacked, cluster, tmp_path, capsys):
    node = cluster["n1"]
    shutil.copytree(tmp_path / "killed" / node.id, node.data_dir, dirs_exist_ok=True)
    run(capsys, node, "recover", json.loads((node.data_dir / "identity.json").read_text())["cluster_id"])
    node.start()
    healthy_status(capsys, node)
    assert contents.read(node, version) == unpacked["end"]
    check_after_finalize(capsys, cluster, version, unpacked["end"])


@pytest.mark.parametrize("version", [0])
def test_a_migrated_cluster_gets_a_secret_and_a_new_member(version, unpacked, cluster, tmp_path, capsys):
    secret = "0123456789abcdef" * 4
    for name in ("n1", "n2", "n3"):
        (tmp_path / "killed" / name / "cluster-secret").write_text(f"{secret}\r\n")
    n1, _, _ = start(cluster, tmp_path / "killed")
    n4 = cluster["n4"]
    n4.start()
    assert "warning: the cluster secret" not in healthy_status(capsys, n1)
    run(capsys, n1, "member", "add", "n4", n4.address)
    run(capsys, n1, "leader", "--to=n4")
    assert contents.read(n4, version) == unpacked["end"]
    assert json.loads((n4.data_dir / "identity.json").read_text())["cluster_secret"] == secret
    assert not (n1.data_dir / "cluster-secret").exists()


@pytest.mark.parametrize(("source", "moment"), [("backup", "end"), ("archive", "end"), ("archive", "step 1")])
@pytest.mark.parametrize("version", [version for version in released.COMMITS if version >= 1])
def test_backups_and_archives_are_restored(version, source, moment, unpacked, cluster, tmp_path, capsys):
    node = cluster["n2"]
    restore(capsys, node, tmp_path / source, unpacked, moment)
    node.start()
    healthy_status(capsys, node)
    assert contents.read(node, version) == unpacked[moment]
    if moment == "end":
        check_after_finalize(capsys, cluster, version, unpacked["end"])
        contents.check_further_work(node, version)


@pytest.mark.parametrize("version", [version for version in released.COMMITS if version >= 3])
def test_an_archive_in_object_storage_is_restored(version, unpacked, cluster, tmp_path, capsys, monkeypatch):
    object_storage.use_password(monkeypatch, released.ARCHIVE_PASSWORD)
    nodes = {"end": cluster["n2"], "step 1": cluster["n3"]}
    (tmp_path / "seaweedfs").mkdir()
    # The server checks the times of signatures, and has the right clock.
    with (
        mock.patch("botocore.auth.get_current_datetime", side_effect=lambda: datetime.now(UTC)),
        object_storage.seaweedfs(tmp_path / "seaweedfs") as server,
    ):
        location = released.upload(tmp_path / "bucket", server)
        for moment, node in nodes.items():
            restore(capsys, node, location, unpacked, moment)
    for moment, node in nodes.items():
        node.start()
        healthy_status(capsys, node)
        assert contents.read(node, version) == unpacked[released.end_of_bucket(version) if moment == "end" else moment]
