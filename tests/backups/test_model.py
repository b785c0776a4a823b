"""Random writes and faults of three real nodes and of their archive. Each time that the archive offers restores exactly
the data of that time. The seed chooses the steps; ELASTICKV_ARCHIVE_SEEDS is the number of seeds."""

import errno
import io
import os
import re
import shutil
from collections import Counter
from contextlib import closing, suppress
from datetime import UTC, datetime, timedelta
from random import Random
from unittest import mock

import pytest

from elastickv.errors import KvError
from elastickv.kv.hybrid_clock import milliseconds
from elastickv.metadata import archives
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.codec import Corruption
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.archive_locations import open_store
from elastickv.tools.archives import restore_points
from elastickv.tools.archives.archive import BACKUP, ENTRIES
from elastickv.tools.archives.compression import compressing
from elastickv.tools.archiving.follower import Diverged, Follower, Schedule, Truncated
from elastickv.tools.recovery import restoring
from tests.kit.clusters.group_cluster import GroupCluster
from tests.kit.eventually import eventually
from tests.kit.fakes.clock import OffClock
from tests.kit.object_storage import BUCKET, Proxy, seaweedfs, use_password

# The log is truncated after every few entries, unless the archive needs them.
SHORT_LOG = {"log_retain": 1, "snapshot_entries": 1, "flush_interval": 0.01}


class World:
    def __init__(self, root, seed, location=""):
        self.root, self.rng = root, Random(seed)
        self.cluster = GroupCluster(root / "nodes", changes=SHORT_LOG)
        self.store = open_store(location or str(root / "archive"))
        self.data, self.copied = {}, None
        self.history = []
        """(first, last millisecond, data): between the answer to a change and the request of the next one."""
        self.known = 0
        """How much of the history is in the copy of the disks or in the archive."""
        self.schedule = Schedule(every=0.4, keep=3600)
        self.follower = self.source = self.after = None
        self.damaged = False
        self.kept = False
        """All nodes had the entries that the archive needs when they got a report, so there may be no gap."""
        self.done = Counter()

    async def now(self):
        return (await self.cluster.leader()).control.steady_ms()

    async def note(self):
        """Let the present data last for some milliseconds."""
        first = await self.now() + 3
        while (now := await self.now()) < first + 4:
            await self.cluster.get(b"k")
        self.history.append((first, now - 3, dict(self.data)))

    # what happens to the cluster

    async def write(self):
        for _ in range(self.rng.randint(1, 4)):
            key, value = b"k%d" % self.rng.randrange(6), self.rng.randbytes(4)
            await self.cluster.put(key, value)
            self.data[key] = value
        await self.note()

    async def restart(self):
        node = self.rng.choice(sorted(self.cluster.running))
        await self.cluster.stop(node)
        await self.write()  # it may need a snapshot then
        await self.cluster.start(node)

    async def kill(self):
        """As after kill -9, the state is not flushed."""
        node = self.rng.choice(sorted(self.cluster.running))
        with mock.patch.object(self.cluster.running[node].group.flushing, "_begin", return_value=False):
            await self.cluster.stop(node)
        await self.cluster.start(node)

    async def transfer(self):
        with suppress(KvError):
            await (await self.cluster.leader()).control.transfer_leadership(timeout=2)

    async def snapshot(self):
        await (await self.cluster.leader()).control.snapshot()

    async def set_back(self):
        """The first time, copy the disks of all nodes. Later, return to the copy."""
        await self.cluster.stop()
        if self.copied is None:
            shutil.copytree(self.cluster.root, self.root / "copy")
            self.copied, self.known = dict(self.data), len(self.history)
        else:
            shutil.rmtree(self.cluster.root)
            shutil.copytree(self.root / "copy", self.cluster.root)
            self.data, self.kept = dict(self.copied), False
            # Changes that were undone before the archive has seen them leave no trace anywhere.
            del self.history[self.known :]
        await self.cluster.start()
        await self.cluster.get(b"k")
        await self.note()

    # what happens to the archive

    async def stop_archiver(self):
        if self.follower is not None:
            self.follower.writer.close()
            self.store.close()
        self.follower = self.source = None

    async def fill_target(self):
        calls, sync = iter(range(self.rng.randrange(4))), os.fsync

        def failing(descriptor):
            if "/archive/" in os.readlink(f"/proc/self/fd/{descriptor}") and next(calls, None) is None:
                raise OSError(errno.ENOSPC, "full")
            sync(descriptor)

        with mock.patch("os.fsync", failing):
            try:
                await self.archive()
            except OSError:
                await self.stop_archiver()

    async def damage(self):
        found = [path for each in self.store.timelines() for _, path in each.files(BACKUP) + each.files(ENTRIES)]
        if found:
            with self.rng.choice(found).open("r+b") as file:
                file.write(bytes(20))
            self.damaged = True

    async def archive(self):
        """Do what `Archiver` does between two pauses. The backup that is due is made in the next step."""
        leader = await self.cluster.leader()
        cluster_id = leader.group.replica.data_dir.cluster_id
        if self.follower is None:
            self.follower = Follower(self.store.lock(cluster_id), self.schedule)
        follower = self.follower
        nodes = self.rng.sample(list(self.cluster.running.values()), 3)
        if (backup := follower.backup) is not None and not backup.ended:
            await self._back_up(nodes[0], backup)
        for node in [self.source] * (self.source in nodes) + nodes:
            try:
                await self._follow(node)
                break
            except Truncated:
                self.source = None
            except Diverged:
                self.source = None
                self.done["diverged"] += 1
                follower.begin_timeline("the history has changed")
        else:
            assert not self.kept or self.damaged, "the archive has a gap"
            follower.begin_timeline("entries are missing")
        if follower.restorable_ms and not self.damaged:
            shown = leader.group.replica.view.corrections.unix_ms(follower.restorable_ms)
            self.restored(shown)  # raises if the archive claims too much
        report = archives.Report(cluster_id, follower.restorable_ms, follower.needs_from, await self.now())
        with suppress(KvError):
            await leader.store.execute(lambda view: archives.note(view, "a", report))
            await self.cluster.converged()
            self.kept |= all(node.group.replica.log.first_index() <= follower.needs_from for node in nodes)

    async def _barrier(self, node):
        await eventually(lambda: node.group.replica.node.leader, timeout=30)
        while True:
            with suppress(KvError):
                return await node.store.read_barrier()

    async def _follow(self, node):
        if node is not self.source:
            self.source, self.after = node, self.follower.connect()
        unix_ms = node.control.steady_ms()
        await self._barrier(node)
        while True:
            data, self.after = await node.control.entries(self.after)
            if not data:
                break
            self.follower.receive(data)
        self.follower._check_at = 0  # a minute has passed
        self.follower.caught_up(unix_ms)
        self.known = len(self.history)

    async def _back_up(self, node, backup):
        try:
            await self._barrier(node)
            data = b"".join([part async for part in node.control.backup()])
            with backup.draft.writing() as file, compressing(file) as target:
                target.write(data)
            backup.header = BackupReader(io.BytesIO(data), "").header
        except KvError:
            pass
        finally:
            backup.ended = True

    # the checks

    def restored(self, unix_ms):
        path = self.root / "restored"
        until = None if unix_ms is None else datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=unix_ms)
        facts, _ = restoring.restore(self.store.location, until, path, "n1", "a:1")
        assert unix_ms in (None, facts["restored_unix_ms"])
        with closing(LmdbEngine(path / "state")) as engine:
            data = dict(engine.scan(b"k", b"l"))
        shutil.rmtree(path)
        return data

    def check(self):
        spans = restore_points.spans(self.store)
        for span in spans:
            for edge in (span.first_ms, span.last_ms):
                self.restored(edge)  # raises if it cannot
        for first, last, data in self.history:
            unix_ms = self.rng.randint(first, last)
            if any(span.first_ms <= unix_ms <= span.last_ms for span in spans):
                assert self.restored(unix_ms) == data
                self.done["restored"] += 1
            else:
                with pytest.raises(Corruption, match="These times can be restored"):
                    self.restored(unix_ms)


class BucketWorld(World):
    def __init__(self, root, seed, server, proxy):
        super().__init__(root, seed, f"s3:http://127.0.0.1:{proxy.port}/{BUCKET}/model")
        self.server, self.proxy = server, proxy
        self.store.prepare()

    async def fill_target(self):
        """The server refuses all writes after some, or their answers are lost."""
        calls, fault = iter(range(self.rng.randrange(4))), self.rng.choice([403, "lost"])
        self.proxy.fault = lambda method, _: fault if method != "GET" and next(calls, None) is None else None
        try:
            await self.archive()
        except OSError:
            self.proxy.fault = lambda *_: None
            await self.stop_archiver()
        self.proxy.fault = lambda *_: None

    async def damage(self):
        if found := [name for name in self.server.names("model/") if re.search("/(entries|merged|backups)/", name)]:
            self.server.write(self.rng.choice(found), bytes(20))
            self.damaged = True

    async def archive(self):
        await super().archive()
        self.follower.writer.clean_up()


STEPS = {
    "write": 10, "archive": 10, "restart": 1, "kill": 1, "transfer": 1, "snapshot": 1,
    "set_back": 2, "stop_archiver": 1, "fill_target": 1, "damage": 0.3,
}  # fmt: skip
SEEDS = int(os.environ.get("ELASTICKV_ARCHIVE_SEEDS", "3"))


@pytest.mark.parametrize("seed", range(SEEDS))
async def test_every_time_that_is_offered_restores_the_data_of_that_time(seed, tmp_path):
    (tmp_path / "archive").mkdir()
    await try_random_steps(World(tmp_path, seed), seed)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEEDS))
async def test_the_same_in_a_bucket(seed, tmp_path, monkeypatch):
    use_password(monkeypatch, "password")
    for name, value in {"save_seconds": 0, "note_seconds": 0, "start": lambda _: None}.items():
        monkeypatch.setattr(f"elastickv.tools.object_storage.bucket_writer.BucketWriter.{name}", value)
    monkeypatch.setattr("elastickv.tools.object_storage.bucket_writer._STATUS_SECONDS", 0)
    monkeypatch.setattr("elastickv.tools.object_storage.bucket_writer._MERGE_COUNT", 2)
    monkeypatch.setattr("botocore.retries.standard.ExponentialBackoff.delay_amount", lambda *_: 0)
    (tmp_path / "server").mkdir()
    with seaweedfs(tmp_path / "server") as server, closing(Proxy(server)) as proxy:
        await try_random_steps(BucketWorld(tmp_path, seed, server, proxy), seed)


async def try_random_steps(world, seed):
    await world.cluster.start()
    try:
        for step in ["write", *Random(seed).choices(list(STEPS), list(STEPS.values()), k=50)]:
            await getattr(world, step)()
            world.done[step] += 1
        await world.stop_archiver()
        end = 0
        for _ in range(10):  # without faults, the archive gets a backup and catches up
            await world.write()
            await world.archive()
            if world.follower.restorable_ms >= world.history[-1][0] and (end := end + 1) > 2 + 4 * world.damaged:
                break
        assert end
        assert world.restored(None) == world.restored(world.follower.restorable_ms) == world.data
        await world.stop_archiver()
    finally:
        await world.cluster.stop()
    with closing(world.store):
        world.check()
    assert world.done["restored"]


@pytest.mark.parametrize("new_backup", [False, True])
async def test_the_archive_continues_when_the_time_is_set_back(new_backup, tmp_path):
    world, clock = World(tmp_path, 0), OffClock()
    world.schedule = Schedule(every=0 if new_backup else 10**6, keep=10**6)
    world.cluster.clocks.update(dict.fromkeys(world.cluster.members, clock))
    (tmp_path / "archive").mkdir()
    await world.cluster.start()

    async def correct(off_ms):
        clock.off_ms = off_ms
        control = (await world.cluster.leader()).control
        await eventually(lambda: control.status().facts["time_error_seconds"])
        return (await control.correct_time()).after_ms

    async def write():
        """Return a time that has the new data."""
        await world.write()
        lead_ms = (await world.cluster.leader()).group.replica.view.corrections.lead_ms
        return world.history[-1][0] - lead_ms, dict(world.data)

    try:
        while not (world.follower and world.follower.restorable_ms):
            await write()
            await world.archive()
        before = await write()
        await correct(8 * 3_600_000)
        wrong = await write()
        corrected_ms = await correct(0)
        after = await write()
        for _ in range(3):
            await write()
            await world.archive()
        headers = [header for header, _ in world.follower.writer.timeline.headers()]
        await world.stop_archiver()
    finally:
        await world.cluster.stop()
    assert bool(headers[-1].time_corrections) == new_backup
    (span,) = restore_points.spans(world.store)
    assert span.first_ms <= before[0] < after[0] <= span.last_ms < clock.wall_ms() + 1000
    for unix_ms, data in (before, (corrected_ms - 1, before[1]), (corrected_ms, wrong[1]), after):
        assert world.restored(unix_ms) == data

    # A cluster with the data of an earlier time has newer timestamps than the former one, and the right time.
    restored = GroupCluster(tmp_path / "new", size=1)
    until = datetime.fromtimestamp(before[0] / 1000, UTC)
    restoring.restore(str(tmp_path / "archive"), until, restored.root / "n1", "n1", restored.members["n1"].address)
    await restored.start()
    try:
        store = (await restored.leader()).store
        now_ms, stamp = await store.execute(lambda view: (view.now_ms, view.timestamp()))
    finally:
        await restored.stop()
    assert now_ms < clock.wall_ms() + 1000
    assert milliseconds(stamp) > world.history[-1][0]


async def test_the_log_is_kept_for_the_archive_up_to_a_limit(tmp_path, monkeypatch):
    monkeypatch.setattr("elastickv.runtime.disk.truncation.MAX_KEPT_ENTRIES", 40)
    cluster = GroupCluster(tmp_path, changes=SHORT_LOG)
    await cluster.start()

    async def write(count):
        for _ in range(count):
            await cluster.put(b"k", b"v")
        await cluster.converged()
        for node in cluster.running.values():
            await node.group.flushing.flush()

    try:
        leader = await cluster.leader()
        replica = leader.group.replica
        needed = replica.log.last_index() + 1
        report = archives.Report(replica.data_dir.cluster_id, 0, needed, 0)
        await leader.store.execute(lambda view: archives.note(view, "a", report))
        await write(20)
        await leader.control.snapshot()
        logs = [node.group.replica.log for node in cluster.running.values()]
        assert all(log.first_index() <= needed for log in logs)
        await write(40)
        await eventually(lambda: all(log.first_index() > needed for log in logs))
    finally:
        await cluster.stop()
