"""The members compare their data range by range, whatever happens meanwhile."""

import asyncio
import mmap
import random
import struct
from collections.abc import AsyncIterator
from contextlib import closing
from dataclasses import dataclass, field
from math import inf
from pathlib import Path

import pytest

from elastickv.runtime import group
from elastickv.runtime.comparing import comparisons, leading
from elastickv.runtime.comparing.records import BEGIN_KEY, RESULTS_KEY, Range, Results
from elastickv.runtime.copies.past_state import PastState
from elastickv.storage.engine import WriteBatch
from elastickv.storage.pages.layout import Page
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.eventually import eventually
from tests.kit.noise import incompressible

KEYS = [b"k%04d" % number for number in range(400)]
VALUE = incompressible(995)
RANGE_KEYS = 50
MIDDLE = KEYS[199] + b"\0"
"""The start of the fifth range."""


@dataclass
class Ranges:
    """Watches the ranges that the members read."""

    read: list[tuple[str, bytes]] = field(default_factory=list)
    held_from: bytes | None = None
    """Ranges from this key on wait until it is None."""

    def starts(self, node_id: str) -> list[bytes]:
        return [start for reader, start in self.read if reader == node_id]

    async def wait_for_all_at(self, start: bytes, members: int = 3) -> None:
        await eventually(lambda: len({reader for reader, key in self.read if key == start}) == members)


@pytest.fixture
def ranges(monkeypatch: pytest.MonkeyPatch) -> Ranges:
    seen, read_range = Ranges(), comparisons.read_range

    async def watch(replica, state: PastState, wanted: Range):
        seen.read.append((replica.settings.node_id, wanted.start))
        await eventually(lambda: seen.held_from is None or wanted.start < seen.held_from or state.stop.is_set())
        return await read_range(replica, state, wanted)

    monkeypatch.setattr(comparisons, "read_range", watch)
    monkeypatch.setattr(group, "_CHECK_SECONDS", 0.03)
    monkeypatch.setattr(THRESHOLDS, "least_range_bytes", RANGE_KEYS * 1000)
    return seen


@pytest.fixture
async def three(tmp_path: Path, ranges: Ranges) -> AsyncIterator[GroupCluster]:
    """The first comparison waits for `begin`, and no second one follows."""
    cluster = GroupCluster(tmp_path, compare_interval=86400)
    await cluster.start()
    await fill(cluster)
    yield cluster
    await cluster.stop()


async def fill(cluster: GroupCluster, keys: list[bytes] = KEYS, value: bytes = VALUE) -> None:
    await (await cluster.leader()).store.execute(lambda view: [view.put(key, value) for key in keys])
    await cluster.converged()


async def begin(cluster: GroupCluster) -> None:
    for node in cluster.running.values():
        node.comparisons._leading._first_at = -inf
    await eventually(lambda: any(node.comparisons.results.began_ms for node in cluster.running.values()))


async def ended(cluster: GroupCluster) -> Results:
    def results() -> Results | None:
        found = [node.comparisons.results for node in cluster.running.values()]
        return next((one for one in found if one.position and one.position.ended_ms), None)

    await eventually(results)
    return results()


async def follower(cluster: GroupCluster) -> str:
    leader = await cluster.leader()
    return next(name for name, node in cluster.running.items() if node is not leader)


async def change_secretly(cluster: GroupCluster, node_id: str, puts: dict[bytes, bytes | None]) -> None:
    await cluster.stop(node_id)
    with closing(LmdbEngine(cluster.root / node_id / "state")) as engine:
        engine.write(WriteBatch(engine.applied(), puts))
    await cluster.start(node_id)
    await cluster.converged()


def repairs(cluster: GroupCluster) -> dict[str, int]:
    counts = {name: len(node.group.replica.data_dir.repairs) for name, node in cluster.running.items()}
    return {name: count for name, count in counts.items() if count}


async def test_members_agree_whether_their_data_are_in_memory_or_on_disk(three: GroupCluster, ranges: Ranges) -> None:
    await three.running["n2"].group.flushing.flush()
    ranges.held_from = MIDDLE
    await begin(three)
    await ranges.wait_for_all_at(MIDDLE)
    long_work = three.running["n3"].group.replica.long_work
    await eventually(lambda: [(one.kind, one.done_bytes) for one in long_work.progress()] == [("comparison", 200_000)])
    await three.put(KEYS[210], VALUE.upper())
    await three.put(KEYS[390], VALUE.upper())
    await three.running["n3"].group.flushing.flush()
    ranges.held_from = None
    results = await ended(three)
    assert results.agreed_ms == results.began_ms
    starts = [b"", *(key + b"\0" for key in KEYS[RANGE_KEYS - 1 :: RANGE_KEYS])]
    assert sorted(set(ranges.starts("n1"))) == starts
    await eventually(lambda: not long_work.progress())
    assert not repairs(three)


@pytest.mark.parametrize(
    "event", ["a follower restarts", "the leader restarts", "all restart", "a new leader", "defrag"]
)
async def test_it_continues_where_it_was(
    three: GroupCluster, ranges: Ranges, monkeypatch: pytest.MonkeyPatch, event: str
) -> None:
    ranges.held_from = MIDDLE
    await begin(three)
    await ranges.wait_for_all_at(MIDDLE)
    leader = await three.leader()
    began_ms, other = leader.comparisons.results.began_ms, await follower(three)
    ranges.read.clear()
    if event == "a new leader":
        await three.lead(other)
    elif event == "defrag":
        monkeypatch.setattr(THRESHOLDS, "least_reclaimed_bytes", 0)
        done = await three.running[other].control.defragment()
        assert done.bytes_after < done.bytes_before
    else:
        names = {"a follower restarts": [other], "the leader restarts": [leader.group.replica.settings.node_id]}
        await three.put(b"later", b"so that the state is newer than the range")
        await three.converged()
        await three.stop(*names.get(event, ()))
        await three.start(*names.get(event, ()))
    ranges.held_from = None
    assert (await ended(three)).agreed_ms == began_ms
    assert min(start for _, start in ranges.read) >= MIDDLE


@pytest.mark.parametrize("puts", [{KEYS[-1]: b"other"}, {KEYS[350]: None}, {b"\xfe": b"only here"}])
async def test_other_data_in_a_late_range_are_repaired(three: GroupCluster, puts: dict[bytes, bytes | None]) -> None:
    victim = await follower(three)
    await change_secretly(three, victim, puts)
    await begin(three)
    results = await ended(three)
    assert repairs(three) == {victim: 1}
    assert results.agreed_ms == results.began_ms
    assert not results.disputed(three.members)


async def test_the_others_find_damage_without_a_member_that_is_gone(
    three: GroupCluster, ranges: Ranges, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leading, "_FOR_A_MEMBER", 0.1 / 86400)
    await change_secretly(three, await follower(three), {KEYS[300]: b"?" * len(VALUE)})
    leader = await three.leader()
    gone = next(name for name, node in three.running.items() if node is not leader and is_intact(node))
    await three.stop(gone)
    await begin(three)
    results = await ended(three)
    assert (results.agreed_ms, results.position.absent) == (0, [gone])
    assert sorted(results.disputed(three.members)) == sorted(three.running)
    assert max(start for _, start in ranges.read) > KEYS[-1]


def is_intact(node: RunningNode) -> bool:
    return node.group.replica.view.get(KEYS[300]) == VALUE


async def test_no_agreement_is_claimed_for_a_member_that_has_skipped_ranges(
    three: GroupCluster, ranges: Ranges, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leading, "_FOR_A_MEMBER", 0.1 / 86400)
    late = await follower(three)
    await three.stop(late)
    ranges.held_from = MIDDLE
    await begin(three)
    await ranges.wait_for_all_at(MIDDLE, members=2)
    await three.start(late)
    await three.converged()
    ranges.held_from = None
    results = await ended(three)
    assert (results.agreed_ms, results.disputed(three.members)) == (0, {})


async def test_a_single_node_notices_that_records_have_vanished(tmp_path: Path, ranges: Ranges) -> None:
    cluster = GroupCluster(tmp_path, size=1, compare_interval=86400)
    await cluster.start()
    await fill(cluster)
    await cluster.stop()
    hide_last_record_of_page(tmp_path / "n1" / "state" / "data.mdb", KEYS[300] + VALUE)
    await cluster.start()
    try:
        replica = (await cluster.leader()).group.replica
        await begin(cluster)
        await eventually(lambda: replica.damage)
        assert "a wrong number of records" in replica.damage
        assert len(ranges.read) >= len(KEYS) // RANGE_KEYS
    finally:
        await cluster.stop()


def hide_last_record_of_page(file: Path, record: bytes) -> None:
    """The page stays whole, like an older version of it, so that only the number of all records shows the loss."""
    content = bytearray(file.read_bytes())
    number = content.index(record) // mmap.PAGESIZE
    start = number * mmap.PAGESIZE
    page, upper = Page(bytes(content[start : start + mmap.PAGESIZE]), number), mmap.PAGESIZE
    for index, node in enumerate(page.offsets()[:-1]):
        size = (page.node_bytes(index) + 1) // 2 * 2
        upper -= size
        content[start + upper : start + upper + size] = page.data[node : node + size]
        struct.pack_into("=H", content, start + 16 + 2 * index, upper)
    struct.pack_into("=HH", content, start + 12, 14 + 2 * page.count, upper)
    file.write_bytes(content)


async def test_a_comparison_of_whole_states_from_format_5_is_shown_and_not_continued(
    three: GroupCluster, ranges: Ranges
) -> None:
    digests = b'{"n1":"%b","n2":"%b"}' % (b"a" * 32, b"b" * 32)
    records = {BEGIN_KEY: (2000).to_bytes(8), RESULTS_KEY: b'{"began_ms":2000,"digests":%b,"agreed_ms":1000}' % digests}
    await (await three.leader()).store.execute(lambda view: [view.put(*record) for record in records.items()])
    await three.converged()
    for node in three.running.values():
        results = node.comparisons.results
        assert (results.agreed_ms, sorted(results.disputed(three.members))) == (1000, ["n1", "n2"])
    await begin(three)
    assert (await ended(three)).agreed_ms > 2000
    assert (ranges.starts("n1").count(b""), repairs(three)) == (1, {})


async def test_the_file_hardly_grows(tmp_path: Path, ranges: Ranges, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ten records are overwritten and flushed for every twenty that the comparison reads."""
    cluster = GroupCluster(tmp_path, size=1, compare_interval=86400)
    keys, rng, loop = [b"k%04d" % number for number in range(1000)], random.Random(1), asyncio.get_running_loop()
    await cluster.start()
    node = await cluster.leader()

    async def overwrite() -> None:
        await fill(cluster, rng.sample(keys, 10), incompressible(2500))
        await node.group.flushing.flush()

    def steps(state: PastState, **options):
        state.throttle.core_share = 1.0
        for step in unwatched(state, **options):
            if any(int(key[1:]) % 20 == 0 for key, _ in step if key.startswith(b"k")):
                asyncio.run_coroutine_threadsafe(overwrite(), loop).result()
            yield step

    unwatched = PastState.steps
    monkeypatch.setattr(PastState, "steps", steps)
    monkeypatch.setattr(THRESHOLDS, "past_step_pairs", 80)
    try:
        await fill(cluster, keys, incompressible(2500))
        for _ in range(4):
            await overwrite()
        size_before = node.group.replica.engine.size_bytes()
        await begin(cluster)
        await eventually(lambda: node.comparisons.results.agreed_ms)
        assert node.group.replica.engine.size_bytes() < 1.1 * size_before
    finally:
        await cluster.stop()
