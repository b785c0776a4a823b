"""A sound log beside a damaged state: what `inspect` shows, and how `recover` combines it with another state."""

import json
import shutil
import signal
from contextlib import closing

import pytest

from elastickv.config import UsageError
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import ConfState, Entry, HardState, SnapshotMeta
from elastickv.storage import damage
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.engine import Applied
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.inspect import inspect
from elastickv.tools.recover import recover
from elastickv.tools.recovery import directories
from tests.kit.clusters.damage import StateFile
from tests.kit.clusters.group_cluster import cluster


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch):
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    monkeypatch.setattr(damage, "examine", lambda state_dir: "")  # it starts a process


def files(*paths):
    return {file: file.is_file() and file.read_bytes() for path in paths for file in path.rglob("*")}


def combine(cluster_id, state_from, log_from, path, *more):
    flags = ["--stateFrom", state_from, "--logFrom", log_from, "--raftDataDir", path, *more]
    return recover([cluster_id, *map(str, flags)], {}, print)


async def test_writes_that_only_nodes_with_damaged_states_have_are_kept(tmp_path, monkeypatch, capsys):
    monkeypatch.undo()
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    sound, newer = tmp_path / "old" / "n3", tmp_path / "old" / "n1"
    async with cluster(tmp_path / "old") as nodes:
        await nodes.start_steady()
        await nodes.put(b"early", b"EUR 1000735019")
        await nodes.converged()
        await nodes.stop("n3")
        for number in range(20):
            await nodes.put(b"k%d" % number, b"%d" % number)
        await nodes.running["n1"].group.flushing.flush()
        old = nodes.running["n1"].control.status()
    file = StateFile(newer / "state")
    for offset in file.find(b"1000735019"):
        file.flip(offset, 8)

    lines = []
    assert inspect(["--json", "--raftDataDir", str(newer)], {}, lines.append) == 1
    assert "its state is damaged" in capsys.readouterr().err
    shown = json.loads(*lines)
    assert (shown["cluster_id"], shown["last_term"], shown["first_index"]) == (old.cluster_id, old.term, 1)
    assert shown["last_index"] >= old.commit_index
    assert (len(shown["members"]), shown["lost"], "checksum" in shown["damage"]) == (3, "the state is damaged", True)

    assert combine(old.cluster_id, newer, sound, tmp_path / "wrong") == 1
    assert f"{newer} cannot be used, because its state is damaged" in capsys.readouterr().err
    before = files(sound, newer)
    async with cluster(tmp_path / "new", size=0) as new:
        assert combine(old.cluster_id, sound, newer, new.root / "n3", "--address", new.add_address("n3")) == 0
        assert files(sound, newer) == before
        await new.start("n3")
        assert [await new.get(b"k%d" % number) for number in range(20)] == [b"%d" % number for number in range(20)]
        assert await new.get(b"early") == b"EUR 1000735019"
        status = new.running["n3"].control.status()
        assert ([member.id for member in status.members], status.cluster_id != old.cluster_id) == (["n3"], True)


def entries(terms, mark=b""):
    """Each digit is the term of an entry, which writes its own index as a key."""
    made = []
    for index, term in enumerate(terms, 1):
        changes = Layer()
        changes.puts[b"%d" % index] = term.encode() + mark
        made.append(Entry(int(term), index, encode(changes, earliest(index))))
    return made


def node(path, terms, *, applied=0, commit=0, compacted=0, cluster_id="c", mark=b""):
    written = entries(terms, mark)
    with closing(DataDirectory.open(path, path.name)) as directory, closing(DiskLog(directory.log_dir)) as log:
        directory.set_cluster(cluster_id, b"secret")
        begin = SnapshotMeta(compacted, written[compacted - 1].term, ConfState()) if compacted else None
        log.persist(HardState(written[-1].term, commit=commit), written[compacted:], snapshot=begin)
        with closing(LmdbEngine(directory.state_dir)) as engine:
            if applied:
                directories.apply(engine, Applied(writer=directory.instance), written[:applied])
    return path


def data(path):
    with closing(LmdbEngine(path / "state")) as engine:
        return b"".join(value for _, value in engine.scan(b"0", b":")).decode()


@pytest.mark.parametrize("compacted", [0, 2])
def test_entries_that_a_later_leader_has_replaced_are_not_used(tmp_path, compacted):
    sound, newer = node(tmp_path / "n1", "111111", applied=2), node(tmp_path / "n2", "11122", compacted=compacted)
    for name in ("state", "incoming"):  # identity.json and log/ are enough
        shutil.rmtree(newer / name)
    (newer / "LOCK").unlink()
    before = files(sound, newer)
    assert combine("c", sound, newer, tmp_path / "new") == 0
    assert (data(tmp_path / "new"), files(sound, newer)) == ("11122", before)


@pytest.mark.parametrize(
    ("terms", "more", "error"),
    [
        ("112222", {"cluster_id": "d"}, "n1 belongs to cluster c, but {newer} to cluster d"),
        ("1122", {}, "it ends with entry 4 of term 2, and is older than that node's own data"),
        ("1111111", {}, "it ends with entry 7 of term 1, and is older"),
        ("1122222", {"compacted": 5}, "the entries 4 to 5 are missing between them"),
        ("113333", {}, "it does not have the committed entry 3 of term 2"),
        ("112333", {}, "it does not have the committed entry 4 of term 2"),
        ("112222", {"mark": b"!"}, "they have different histories, because their entries 1 differ"),
    ],
)
def test_a_log_that_does_not_continue_the_state_is_refused(tmp_path, capsys, terms, more, error):
    sound, newer = node(tmp_path / "n1", "11222", applied=3, commit=4), node(tmp_path / "n2", terms, **more)
    before = files(sound, newer)
    assert combine("c", sound, newer, tmp_path / "new") == 1
    assert error.format(newer=newer) in capsys.readouterr().err
    assert (files(sound, newer), files(tmp_path / "new")) == (before, {})


def test_other_refusals_name_their_cause(tmp_path, capsys):
    sound, newer, new = node(tmp_path / "n1", "11", applied=1), node(tmp_path / "n2", "111"), tmp_path / "new"

    def refusal(*paths):
        assert combine("c", *paths) == 1
        return capsys.readouterr().err

    with pytest.raises(UsageError, match="belongs to cluster c, not to d"):
        combine("d", sound, newer, new)
    with pytest.raises(UsageError, match="--discardDamaged cannot be used"):
        combine("c", sound, newer, new, "--discardDamaged")
    for flags in (["--logFrom", str(newer)], ["--stateFrom=", "--logFrom="]):
        with pytest.raises(UsageError, match="need each other"):
            recover(["c", "--raftDataDir", str(sound), *flags], {}, print)
    assert "must come from two nodes" in refusal(sound, sound, new)
    assert "is not empty" in refusal(sound, newer, sound)
    with closing(DataDirectory.open(newer, "n2")):
        assert "is in use by another process" in refusal(sound, newer, new)
    shutil.rmtree(newer / "log")
    assert "it is missing" in refusal(sound, newer, new)
    shutil.rmtree(sound / "log")
    assert "a part of it is lost: the log is missing" in refusal(sound, newer, new)


def test_the_log_is_shown_beside_a_state_that_cannot_be_read_at_all(tmp_path):
    path = node(tmp_path / "n1", "1122", applied=3, compacted=1)
    (path / "state" / "data.mdb").write_bytes(bytes(100))
    damage.record(path / "state", "it is gone")
    with pytest.raises(directories.DamagedDirectory) as raised:
        directories.inspect(path)
    found = raised.value.contents
    assert (found.first_index, found.last_index, found.last_term, found.last_unix_ms) == (2, 4, 2, 4)


def test_a_log_that_a_snapshot_was_about_to_replace_is_not_applied(tmp_path):
    path = node(tmp_path / "n1", "11111")
    with closing(LmdbEngine(path / "state")) as engine:
        directories.apply(engine, Applied(writer="the leader"), entries("122"))
    assert (directories.inspect(path).last_index, directories.inspect(path).last_term) == (3, 2)
    directories.recover(path, "127.0.0.1:1")
    assert data(path) == "122"
