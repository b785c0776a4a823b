"""The data directory: identity, lock, and files of interrupted operations."""

from __future__ import annotations

import subprocess
from collections.abc import Callable
from pathlib import Path

import orjson
import pytest

from elastickv.errors import Fault, KvError
from elastickv.formats import FormatRange
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError, read_secret_file
from tests.kit.small_disk import SmallDisk


def test_a_new_directory_gets_an_identity_that_stays(tmp_path: Path) -> None:
    path = tmp_path / "some" / "where"
    first = DataDirectory.open(path, "n1")
    instance = first.instance
    assert (first.node_id, first.cluster_id) == ("n1", "")
    assert len(instance) == 32
    for place in (first.log_dir, first.state_dir, first.incoming_dir):
        assert place.is_dir()
    first.close()
    again = DataDirectory.open(path, "n1")
    assert again.instance == instance
    again.close()
    other = DataDirectory.open(tmp_path / "other", "n1")
    assert other.instance != instance
    other.close()


def test_the_cluster_id_is_set_once(tmp_path: Path) -> None:
    directory = DataDirectory.open(tmp_path, "n1")
    with pytest.raises(ValueError, match="a secret"):
        directory.set_cluster("", b"s")
    directory.set_cluster("c1", b"s")
    directory.set_cluster("c1", b"s")
    with pytest.raises(DataDirectoryError, match="belongs to cluster c1, not to c2"):
        directory.set_cluster("c2", b"s")
    directory.close()
    directory = DataDirectory.open(tmp_path, "n1")
    assert directory.cluster_id == "c1"
    directory.close()


def test_another_node_id_is_refused(tmp_path: Path) -> None:
    DataDirectory.open(tmp_path, "n1").close()
    with pytest.raises(DataDirectoryError, match="belongs to node 'n1', but this node is 'n2'"):
        DataDirectory.open(tmp_path, "n2")
    with pytest.raises(DataDirectoryError, match="needs an ID"):
        DataDirectory.open(tmp_path, "")


def test_one_process_at_a_time(tmp_path: Path, python: Callable[..., subprocess.Popen[str]]) -> None:
    program = """
import sys
from elastickv.storage.data_dir import DataDirectory
DataDirectory.open(sys.argv[1], "n1")
print("open", flush=True)
sys.stdin.read()
"""
    path = tmp_path / "data"
    directory = DataDirectory.open(path, "n1")
    with pytest.raises(DataDirectoryError, match="in use by another process"):
        DataDirectory.open(path, "n1")
    with python(program, path) as refused:
        assert refused.stdout is not None
        assert "is in use by another process (process" in refused.stdout.read()
    directory.close()
    with python("import time; " + program.replace("sys.stdin.read()", "time.sleep(60)"), path) as holder:
        assert holder.stdout is not None
        assert holder.stdout.readline() == "open\n"
        with pytest.raises(DataDirectoryError, match=f"process {holder.pid}"):
            DataDirectory.open(path, "n1")
        holder.kill()
    DataDirectory.open(path, "n1").close()  # the lock died with its process


def test_a_release_that_does_not_know_the_format_is_refused(tmp_path: Path) -> None:
    directory = DataDirectory.open(tmp_path, "n1", FormatRange(1, 2))
    directory.set_format(2)
    directory.set_format(1)  # it is never lowered
    directory.close()
    file = tmp_path / "identity.json"
    file.write_bytes(orjson.dumps(orjson.loads(file.read_bytes()) | {"release": "7.7.0"}))
    newer = "is newer than this program: it has the format version 2, .* up to 1; use release 7.7.0 or a later one"
    with pytest.raises(DataDirectoryError, match=newer):
        DataDirectory.open(tmp_path, "n1", FormatRange(1, 1))
    DataDirectory.open(tmp_path, "n1", FormatRange(2, 3)).close()


def test_a_newer_directory_is_not_called_damaged_whatever_its_identity_contains(tmp_path):
    (tmp_path / "identity.json").write_text('{"format": 99, "node": {"name": "n1"}}')
    with pytest.raises(DataDirectoryError, match=r"is newer than this program: .* use a later release"):
        DataDirectory.open(tmp_path, "n1")
    assert sorted(file.name for file in tmp_path.iterdir()) == ["LOCK", "identity.json"]


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"format": 1}', b'{"format": "x"}', b'{"node_id": "n1"}'])
def test_a_damaged_identity_is_refused(tmp_path: Path, content: bytes) -> None:
    DataDirectory.open(tmp_path, "n1").close()
    (tmp_path / "identity.json").write_bytes(content)
    with pytest.raises(DataDirectoryError, match="damaged"):
        DataDirectory.open(tmp_path, "n1")


def test_the_secret_is_for_the_owner_of_the_directory_only(tmp_path: Path) -> None:
    directory = DataDirectory.open(tmp_path, "n1")
    assert directory.cluster_secret == b""
    directory.set_cluster("c1", b"secret")
    directory.close()
    file = tmp_path / "identity.json"
    assert file.stat().st_mode & 0o777 == 0o600
    again = DataDirectory.open(tmp_path, "n1")
    assert again.cluster_secret == b"secret"
    again.close()
    file.write_text(file.read_text().replace('"cluster_secret"', '"other"'))
    with pytest.raises(DataDirectoryError, match="cluster_secret is missing"):
        DataDirectory.open(tmp_path, "n1")


def test_data_without_an_identity_is_not_adopted(tmp_path: Path) -> None:
    directory = DataDirectory.open(tmp_path, "n1")
    (directory.log_dir / "0123456789abcdef.segment").write_bytes(b"log")
    directory.close()
    (tmp_path / "identity.json").unlink()
    with pytest.raises(DataDirectoryError, match=r"identity\.json is missing"):
        DataDirectory.open(tmp_path, "n1")


def test_files_of_interrupted_operations_are_removed(tmp_path: Path) -> None:
    directory = DataDirectory.open(tmp_path, "n1")
    partial = directory.incoming_dir / "partial"
    partial.mkdir()
    (partial / "chunk").write_bytes(b"x")
    (directory.incoming_dir / "file").write_bytes(b"x")
    for name in ("draft-snapshot-1-1", "snapshot-1-1"):  # of an earlier release
        (tmp_path / "snapshots" / name).mkdir(parents=True)
    (tmp_path / "identity.json.draft").write_bytes(b"half")
    (tmp_path / "state.new").mkdir()
    directory.close()
    directory = DataDirectory.open(tmp_path, "n1")
    assert list(directory.incoming_dir.iterdir()) == []
    assert list((tmp_path / "snapshots").iterdir()) == []
    assert not (tmp_path / "identity.json.draft").exists()
    assert not (tmp_path / "state.new").exists()
    directory.close()


def test_the_error_contains_a_directory_that_cannot_be_used(tmp_path: Path) -> None:
    (tmp_path / "file").write_bytes(b"")
    with pytest.raises(DataDirectoryError, match="cannot be used: Not a directory"):
        DataDirectory.open(tmp_path / "file", "n1")


def test_a_full_disk_raises_disk_full(small_disk: SmallDisk) -> None:
    small_disk.fill()
    with pytest.raises(KvError) as caught:
        DataDirectory.open(small_disk.path / "data", "n1")
    assert caught.value.fault is Fault.DISK_FULL
    small_disk.empty()
    directory = DataDirectory.open(small_disk.path / "data", "n1")
    small_disk.fill()
    with pytest.raises(KvError) as caught:
        directory.set_cluster("c1", b"s")
    assert caught.value.fault is Fault.DISK_FULL
    assert directory.cluster_id == ""
    small_disk.empty()
    directory.set_cluster("c1", b"s")
    directory.close()


def test_a_secret_that_cannot_be_read_is_not_taken_for_none(tmp_path: Path) -> None:
    (tmp_path / "cluster-secret").mkdir()  # as Docker makes it, when the file of a mount is missing
    with pytest.raises(DataDirectoryError, match="cluster-secret cannot be read: Is a directory"):
        read_secret_file(tmp_path)
