"""A restore merges the log into the backup, with the same result as if it applied one entry after the other."""

import io
import resource
from contextlib import closing
from itertools import chain
from random import Random

import pytest

from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import Entry
from elastickv.storage.backup_file import BackupReader, Header
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.environment import DATA_FILE
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.recovery import directories
from elastickv.tools.recovery.log_changes import LogChanges
from tests.kit.bucket_archives import backup_of
from tests.kit.clusters.machines import drop_from_cache
from tests.kit.noise import incompressible
from tests.kit.small_disk import mounted
from tests.kit.thresholds import thresholds


def random_key(rng):
    return b"k" + bytes(rng.choices(b"\0a\xff", k=rng.randrange(5)))


def random_layer(rng, records):
    """Return some changes, and make them in `records`, too."""
    layer = Layer()
    for _ in range(rng.randrange(12)):
        key = random_key(rng)
        if rng.random() < 0.1:
            end = rng.choice([b"", key + b"\0", key + b"a", max(key + b"\0", random_key(rng))])
            layer.merge_parts({}, [(key, end)])
            for deleted in [other for other in records if key <= other and (not end or other < end)]:
                del records[deleted]
        else:
            value = rng.choice([None, b"", rng.randbytes(5), rng.randbytes(300)])
            layer.merge_parts({key: value}, [])
            records.pop(key, None)
            records.update({} if value is None else {key: value})
    return layer


@pytest.mark.parametrize("limits", [{}, {"sort_memory_bytes": 3000, "backup_block_bytes": 100}], ids=["memory", "file"])
def test_the_newest_change_of_each_key_counts(tmp_path, limits):
    for seed in range(300):
        rng = Random(seed)
        records = {random_key(rng): b"old" for _ in range(rng.randrange(60))}
        backup = sorted(records.items())
        with thresholds(**limits), closing(LogChanges(tmp_path)) as changes:
            for _ in range(rng.randrange(20)):
                changes.add(random_layer(rng, records))
            blocks = [backup[at : at + 7] for at in range(0, len(backup), 7)]
            assert list(chain.from_iterable(changes.merged_into(blocks))) == sorted(records.items()), seed
            assert changes.merged_bytes == changes.size_bytes


def test_a_restore_only_appends_to_its_file(tmp_path, monkeypatch):
    rng, written, write = Random(1), [], LmdbEngine.write
    records = {random_key(rng): b"old" for _ in range(60)}
    backup = backup_of(Header(7, "0.7.0", "c", 10, 1, 0), sorted(records.items()))
    later = [[Entry(1, 11 + number, encode(random_layer(rng, records), 0))] for number in range(50)]
    monkeypatch.setattr(directories, "_BYTES_PER_COMMIT", 1000)
    monkeypatch.setattr(LmdbEngine, "write", lambda self, batch: (written.extend(batch.puts), write(self, batch))[1])
    with thresholds(sort_memory_bytes=3000, restore_commit_bytes=500):
        made = directories.restore(BackupReader(io.BytesIO(backup), "file"), tmp_path, "n1", "a:1", later=later)
    with closing(LmdbEngine(tmp_path / "state")) as engine:
        assert (made.last_index, dict(engine.scan(b"", b"")), written) == (60, records, [])


def test_the_log_may_be_larger_than_the_disk(tmp_path, monkeypatch):
    def entries():
        for number in range(60):
            changes = Layer()
            changes.merge_parts({b"key%d" % (number % 2): incompressible(500_000, number)}, [])
            yield [Entry(1, 11 + number, encode(changes, 0))]

    backup = BackupReader(io.BytesIO(backup_of(Header(7, "0.7.0", "c", 10, 1, 0), [(b"old", b"")])), "file")
    monkeypatch.setattr(directories, "_BYTES_PER_COMMIT", 1000)
    with mounted(tmp_path / "disk", 20) as disk, thresholds(sort_memory_bytes=1 << 20):
        assert directories.restore(backup, disk.path, "n1", "a:1", later=entries()).last_index == 70
        with closing(LmdbEngine(disk.path / "state")) as engine:
            right = {b"key0": incompressible(500_000, 58), b"key1": incompressible(500_000, 59), b"old": b""}
            assert dict(engine.scan(b"", b"")) == right


def test_a_recovery_fetches_the_pages_of_its_changes_beforehand(tmp_path):
    keys, changes = [b"%05d" % number for number in range(5000)], Layer()
    with closing(LmdbEngine(tmp_path)) as engine:
        puts = {key: incompressible(1000, number) for number, key in enumerate(keys)}
        engine.write(WriteBatch(Applied(1, 1), puts, format_version=7))
    drop_from_cache(tmp_path / DATA_FILE)
    changes.merge_parts(dict.fromkeys(keys[::10], b"new"), [])
    with closing(LmdbEngine(tmp_path)) as engine, thresholds(fetched_ahead_keys=200):
        before = resource.getrusage(resource.RUSAGE_THREAD).ru_majflt
        mark = directories.apply(engine, engine.applied(), [Entry(1, 2, encode(changes, 0))])
        assert resource.getrusage(resource.RUSAGE_THREAD).ru_majflt - before < 250
        assert (engine.applied(), {engine.get(key) for key in keys[::10]}) == (mark, {b"new"})
