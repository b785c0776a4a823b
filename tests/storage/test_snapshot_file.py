"""Snapshots are complete or do not exist, are verified, and are installed safely even if the process is killed."""

import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import orjson
import pytest

from elastickv.raft.types import ConfState, Member, SnapshotMeta
from elastickv.storage import snapshot_file
from elastickv.storage.codec import Corruption
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.engine import Applied, Engine, WriteBatch
from elastickv.storage.snapshot_file import install, repair_install, verify
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.fakes.snapshots import received
from tests.kit.small_disk import mounted

CONF = ConfState(voters=("n1", "n2"), learners=("n3",), members=(Member("n1", "h:1", "i1"),))


def filled(engine: Engine, index: int, value: bytes = b"v") -> Engine:
    engine.write(WriteBatch(Applied(index, 2, CONF, 3), {b"k%d" % number: value for number in range(1000)}))
    return engine


def test_the_manifest_of_a_snapshot(tmp_path: Path) -> None:
    engine = filled(LmdbEngine(tmp_path / "state"), 7)
    snapshot = received(engine, tmp_path / "snapshot", "c1")
    assert snapshot.meta == SnapshotMeta(7, 2, CONF)
    assert snapshot.applied == Applied(7, 2, CONF, 3)
    assert snapshot.cluster_id == "c1"
    assert snapshot.size_bytes > 0
    assert verify(snapshot.directory) == snapshot
    engine.close()


def test_installing_replaces_the_state(tmp_path: Path) -> None:
    state = tmp_path / "state"
    engine = filled(LmdbEngine(tmp_path / "leader"), 50, b"leader")
    snapshot = received(engine, tmp_path / "snapshot")
    incoming = tmp_path / "incoming"
    shutil.copytree(snapshot.directory, incoming)
    state.mkdir()
    old = filled(LmdbEngine(state), 5, b"follower")
    old.write(WriteBatch(Applied(6, 2), {b"only here": b""}))
    old.close()
    installed = install(incoming, state)
    assert installed.meta == snapshot.meta
    assert not incoming.exists()
    assert [it.name for it in tmp_path.iterdir() if it.name.startswith("state")] == ["state"]
    new = LmdbEngine(state)
    assert new.applied() == snapshot.applied
    assert dict(new.scan(b"", b"")) == dict.fromkeys([b"k%d" % number for number in range(1000)], b"leader")
    new.write(WriteBatch(Applied(51, 2), {b"more": b""}))
    new.close()
    engine.close()


@pytest.fixture
def snapshot_dir(tmp_path: Path) -> Path:
    engine = filled(LmdbEngine(tmp_path / "source"), 7)
    snapshot = received(engine, tmp_path / "snapshot")
    engine.close()
    return snapshot.directory


def only_part(directory: Path) -> Path:
    (part,) = (it for it in directory.iterdir() if it.name != "manifest.json")
    return part


def flip(path: Path, at: int) -> None:
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.write_bytes(content)


def test_damage_is_detected_before_the_state_is_replaced(tmp_path: Path, snapshot_dir: Path) -> None:
    state = tmp_path / "state"
    state.mkdir()
    (state / "old").write_bytes(b"old")
    part = only_part(snapshot_dir)
    whole = part.read_bytes()

    def refused(reason: str) -> None:
        with pytest.raises(Corruption, match=reason):
            install(snapshot_dir, state)
        assert (state / "old").read_bytes() == b"old"

    flip(part, len(whole) // 2)
    refused("checksum does not match")
    part.write_bytes(whole[:-1])
    refused("should have")
    part.unlink()
    refused("missing")
    part.write_bytes(whole)
    (snapshot_dir / "stranger").write_bytes(b"")
    refused("not in its manifest")
    (snapshot_dir / "stranger").unlink()
    manifest = snapshot_dir / "manifest.json"
    text = manifest.read_bytes()
    manifest.write_bytes(text.replace(b'"index": 7', b'"index": 8'))
    refused("manifest of .* is damaged")
    manifest.write_bytes(text[:-20])
    refused("manifest of .* is damaged")
    manifest.write_bytes(text.replace(b'"version": 1', b'"version": 99'))
    refused("newer than this program: it has the format version 99")
    manifest.unlink()
    refused("no manifest")
    manifest.write_bytes(text)
    verify(snapshot_dir)


@pytest.mark.parametrize("name", ["../state/data", "/etc/passwd", "..", "", "manifest.json", "a/b", 5])
def test_a_manifest_cannot_lead_out_of_its_directory(snapshot_dir: Path, name: object) -> None:
    record = orjson.loads((snapshot_dir / "manifest.json").read_bytes())
    record["files"][0]["name"] = name
    del record["manifest_xxh3_128"]
    record["manifest_xxh3_128"] = snapshot_file._sum_of_record(record)
    (snapshot_dir / "manifest.json").write_bytes(orjson.dumps(record))
    with pytest.raises(Corruption, match="not a valid name for a file"):
        verify(snapshot_dir)


class Killed(BaseException):
    """Stands for SIGKILL: nothing after this point happens, not even `finally`."""


STEPS = ("rename", "remove_tree", "make_directory", "sync_path")


@pytest.fixture(params=["directory", "link", "mount point"])
def state(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Path]:
    """The state/ of a data directory, in each of the forms that it may have."""
    state = tmp_path / "data" / "state"
    state.parent.mkdir()
    if request.param == "mount point":
        with mounted(state, 8):
            (state / "lost+found").mkdir()
            yield state
        return
    if request.param == "link":
        (tmp_path / "elsewhere").mkdir()
        state.symlink_to(tmp_path / "elsewhere")
    yield state


@pytest.mark.parametrize("point", range(7))
def test_a_crash_between_any_two_steps_leaves_a_complete_state(
    state: Path, snapshot_dir: Path, monkeypatch: pytest.MonkeyPatch, point: int
) -> None:
    """The process is killed at step `point` of the installation. Then the state is either the old or the new one."""
    DataDirectory.open(state.parent, "n1").close()
    filled(LmdbEngine(state), 1, b"old").close()
    place, names = state.lstat().st_ino, sorted(state.iterdir())
    count = 0

    def mortal(step: Callable[..., object]) -> Callable[..., object]:
        def run(*arguments: object) -> object:
            nonlocal count
            if count == point:
                raise Killed
            count += 1
            return step(*arguments)

        return run

    for name in STEPS:
        monkeypatch.setattr(snapshot_file, name, mortal(getattr(snapshot_file, name)))
    monkeypatch.setattr(Path, "rename", mortal(Path.rename))
    monkeypatch.setattr(shutil, "move", mortal(shutil.move))
    try:
        install(snapshot_dir, state)
        completed = True
    except Killed:
        completed = False
    monkeypatch.undo()
    DataDirectory.open(state.parent, "n1").close()
    assert (state.lstat().st_ino, sorted(state.iterdir())) == (place, names)
    assert completed == (point == 6), "change the range of points: each step must be tried"
    engine = LmdbEngine(state)
    values = {value for _, value in engine.scan(b"", b"")}
    assert (engine.applied().index, values) in ((1, {b"old"}), (7, {b"v"}))
    if completed:
        assert engine.applied().index == 7
    else:
        assert len(list(engine.scan(b"", b""))) == 1000
    engine.close()


@pytest.mark.parametrize(
    ("present", "survivor"),
    [(("state", "state.new"), "state"), (("state.old", "state.new"), "state.new"), (("state", "state.old"), "state")],
)
def test_an_installation_that_an_earlier_release_began_is_completed_or_reverted(
    tmp_path: Path, present: tuple[str, str], survivor: str
) -> None:
    for name in present:
        (tmp_path / name).mkdir()
        (tmp_path / name / "data.mdb").write_text(name)
    repair_install(tmp_path / "state")
    assert [it.name for it in tmp_path.iterdir()] == ["state"]
    assert (tmp_path / "state" / "data.mdb").read_text() == survivor
