"""Every node bounds its unflushed changes, writes follow the majority, and only a fit node gets the leadership."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import count
from math import inf
from types import SimpleNamespace

import pytest

from elastickv.errors import Fault, KvError
from elastickv.problems import Code
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep
from elastickv.runtime.disk.backlog import Backlog
from elastickv.runtime.leadership.reports import Trouble
from elastickv.runtime.repair import stragglers
from elastickv.runtime.settings import GroupSettings
from elastickv.storage.codec import encode_conf_change
from elastickv.storage.engine import WriteBatch
from tests.kit.clusters.group_cluster import cluster
from tests.kit.compiled import IS_COMPILED, needs_source
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_flushes import SlowFlushes
from tests.kit.fakes.store import FakeStore
from tests.kit.small_disk import mounted

KIB = 1 << 10
LIMIT = 256 * KIB
NUMBERS = count()


@asynccontextmanager
async def three(path):
    """n1 leads."""
    async with cluster(path, memtable_bytes=LIMIT // 8, max_append_bytes=8 * KIB, flush_chunk_keys=4) as nodes:
        await nodes.start_steady()
        await nodes.converged()
        yield nodes, *nodes.running.values()


async def write(node):
    await node.store.execute(lambda view: view.put(b"%d" % next(NUMBERS), bytes(2 * KIB)))


async def write_until_slowed(leader):
    """Write as a client does, which waits while the view is overloaded."""
    for _ in range(1000):
        if leader.store.view.overloaded:
            return
        await write(leader)
        await asyncio.sleep(0.005)
    pytest.fail("the writes never wait")


def with_backlog_of(seconds, node):
    backlog = node.group.flushing.backlog
    backlog._measured_bytes, backlog._measured_seconds = backlog.size_bytes, seconds


async def test_a_follower_that_cannot_flush_falls_behind_says_so_and_slows_nobody(tmp_path):
    async with three(tmp_path) as (nodes, n1, _, n3):
        with SlowFlushes(n3):
            for _ in range(300):
                await write(n1)
                await asyncio.sleep(0.002)
            assert LIMIT // 4 <= n3.store.view.unflushed_bytes <= LIMIT
            await eventually(lambda: n3.group.replica.node.last_index == n1.group.replica.node.last_index)
            assert n3.group.replica.machine.index < n1.group.replica.machine.index - 100
            assert len(n3.group.replica.node._core.log.unstable.entries) < 10
            await eventually(lambda: n1.group.executor.credit_bytes == inf)
            assert n1.group.fitness.is_behind("n3")
            n3.group.flushing.backlog._behind_since -= 10
            await eventually(lambda: n3.control.status().facts["warning_codes"] == [Code.DISK_BEHIND])
            assert str(tmp_path / "n3" / "state") in n3.control.status().facts["warnings"][0]
        await nodes.converged()
        await eventually(lambda: not n3.group.flushing.backlog.is_behind)
        n3.group.flushing.backlog._behind_at -= 10
        await eventually(lambda: not n3.control.status().facts["warnings"])


async def let_fall_behind(leader, slow):
    while slow.group.flushing.backlog.unapplied_bytes < LIMIT // 2:
        await write(leader)
        await asyncio.sleep(0.002)


async def test_writes_go_on_when_the_leader_stops_beside_a_follower_that_has_fallen_behind(tmp_path):
    async with three(tmp_path) as (nodes, n1, n2, n3):
        with SlowFlushes(n3):
            await let_fall_behind(n1, n3)
            await eventually(lambda: n1.group.fitness.report_of("n3").trouble is Trouble.CANNOT_SERVE)
            await n1.control.transfer_leadership()
            await nodes.stop("n1")
            assert await nodes.leader() is n2
            await write(n2)
            await eventually(lambda: 0 < n2.group.executor.credit_bytes < inf)


async def test_a_node_that_is_elected_with_entries_that_wait_for_its_disk_hands_over(tmp_path):
    async with three(tmp_path) as (_, n1, n2, n3):
        with SlowFlushes(n3):
            await let_fall_behind(n1, n3)
            term = n1.group.replica.node.term
            n1.group.transfers.begin("n3", "as by an election")
            await eventually(lambda: n3.group.replica.node.term > term + 1 and (n1.store.serving or n2.store.serving))


@pytest.mark.parametrize("restarts", [False, True])
async def test_a_change_of_the_members_that_waits_for_a_disk_prevents_no_election(tmp_path, restarts):
    async with three(tmp_path) as (nodes, n1, _, n3):
        with SlowFlushes(n3) as slow:
            await let_fall_behind(n1, n3)
            index = await n1.control.add_learner("n4", nodes.add_address("n4"), 0)
            await eventually(lambda: "n4" in n3.group.replica.peers.members)
            await nodes.stop("n2")
            await write(n1)  # now n3 votes only for itself
            await nodes.stop("n1")
            if restarts:
                n3.group.flushing._stopped, slow.commits = True, inf  # as with kill -9
                await nodes.stop("n3")
                await nodes.start("n3")
            with SlowFlushes(n3 := nodes.running["n3"]):
                await nodes.start("n2")
                await eventually(lambda: nodes.running["n2"].store.serving)
                await write(nodes.running["n2"])
                mark = n3.group.replica.applied_mark()
                assert (mark.index < index, mark.conf_state.learners) == (True, ())
        await nodes.converged()
        mark = n3.group.replica.applied_mark()
        assert (mark.conf_index, mark.conf_state.learners) == (index, ("n4",))


@needs_source
async def test_each_change_of_the_members_that_has_waited_is_applied_with_its_own_result(tmp_path):
    async with three(tmp_path) as (nodes, n1, _, n3):
        applied, replica = [], n3.group.replica
        apply = n3.group._apply_config
        n3.group._apply_config = lambda entry: (apply(entry), applied.append(replica.conf_state.learners))
        with SlowFlushes(n3):
            await let_fall_behind(n1, n3)
            invalid = ConfChange((ConfChangeStep(ConfChangeKind.ADD_LEARNER, "n4"),), format_version=1)
            index = n1.group.replica.node.propose_config(encode_conf_change(invalid))
            await eventually(lambda: n1.group.replica.conf_index == index)
            for name in ("n4", "n5"):
                await n1.control.add_learner(name, nodes.add_address(name), 0)
            await eventually(lambda: "n5" in replica.peers.members)
            assert not applied
        await nodes.converged()
        assert applied == [(), ("n4",), ("n4", "n5")]


async def test_a_previewed_change_is_announced_whole_and_is_in_effect_when_the_node_has_restarted(tmp_path):
    async with three(tmp_path) as (nodes, n1, _, n3):
        with SlowFlushes(n3):
            await let_fall_behind(n1, n3)
            index = await n1.control.add_learner("n4", nodes.add_address("n4"), 0)
            replica = n3.group.replica
            await eventually(lambda: replica.log.initial_state()[0].commit == index)
            replica.previewed_members = replace(replica.members[0], format_version=99), index
            assert (replica.hello().configuration_index, replica.hello().format_version) == (index, 99)
            n3.group.flushing._stopped = True  # as with kill -9
            await nodes.stop("n1", "n2")
        await nodes.stop("n3")
        await nodes.start("n3")
        replica = nodes.running["n3"].group.replica
        assert (replica.machine.index < index, replica.members[1]) == (True, index)


async def test_an_early_observer_does_not_wait_for_the_disk_and_gets_no_older_value_again(tmp_path):
    async with three(tmp_path) as (nodes, n1, _, n3):
        early, late = [], []
        n3.store.observe(b"early", early.append, early=True)
        n3.store.observe(b"late", late.append)
        with SlowFlushes(n3):
            await let_fall_behind(n1, n3)
            for key, value in ((b"late", b"early"), (b"early", b"1"), (b"early", b"2")):
                await nodes.put(key, value)
            await eventually(lambda: len(early) == 3)
            assert late == [None]
        await nodes.converged()
        await nodes.put(b"early", b"3")
        await nodes.converged()
        assert (early, late) == ([None, b"1", b"2", b"3"], [None, b"early"])


async def test_a_follower_whose_log_is_long_takes_no_entries_and_starts_within_its_memory(tmp_path, monkeypatch):
    monkeypatch.setattr(stragglers, "STALL_SECONDS", 0.5)
    async with three(tmp_path) as (nodes, n1, _, n3):
        with SlowFlushes(n3):
            while n3.group.replica.node.last_index > n1.group.replica.node.last_index - 100:
                await write(n1)
            assert 4 * LIMIT < n3.group.flushing.backlog.unapplied_bytes < 5 * LIMIT
            await eventually(lambda: "because its disk is behind" in n1.group.stragglers.reasons.get("n3", ""))
            (work,) = n3.group.replica.long_work.progress()
            assert (work.kind, work.member, work.step) == ("sending_log", "n3", "applying")
            n3.group.flushing._stopped = True  # as with kill -9
        await nodes.stop("n3")
        await nodes.start("n3")
        assert 0 < nodes.running["n3"].store.view.unflushed_bytes <= LIMIT
        await nodes.converged()
        await eventually(lambda: not nodes.running["n3"].group.replica.long_work.progress())


async def test_the_debt_of_a_large_write_is_small(tmp_path):
    async with three(tmp_path) as (_, n1, *_):
        n1.group.flushing.backlog._behind_at = n1.group.replica.clock.monotonic()
        n1.group.executor.credit_bytes = -1e9
        await eventually(lambda: n1.group.executor.credit_bytes > -LIMIT, timeout=2)


async def test_a_slow_disk_gets_smaller_commits_until_it_is_fast_again(tmp_path):
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        node, sizes = await nodes.leader(), []
        flushing = node.group.flushing
        flushing._adapt_commits(4096, 16.0)
        flushing._adapt_commits = lambda keys, _, adapt=flushing._adapt_commits: (sizes.append(keys), adapt(keys, 0.01))
        await node.store.execute(lambda view: [view.put(b"%04d" % number, b"") for number in range(1000)])
        await flushing.flush()
        assert sizes[:4] == [64, 128, 256, 512]
        assert len(list(node.group.replica.engine.scan(b"0", b"1"))) == 1000


async def test_commits_grow_again_if_each_takes_long_whatever_its_size(tmp_path):
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        flushing, keys = (await nodes.leader()).group.flushing, 4096
        for _ in range(20):
            flushing._adapt_commits(keys, 0.55)
            keys = int(min(flushing._most_keys, 4096))
        assert keys == 4096


async def test_commits_stay_short_if_their_pages_take_the_time(tmp_path):
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        flushing, times = (await nodes.leader()).group.flushing, []
        for number in range(100):
            keys = int(min(flushing._most_keys, 4096)) if number % 10 else 10  # the rest of a block is small
            times.append(0.02 + 0.005 * keys)
            flushing._adapt_commits(keys, times[-1])
        assert max(times[2:]) <= 0.5


async def test_writers_gather_credit_while_a_slow_disk_writes_their_entry(tmp_path):
    async with three(tmp_path) as (_, n1, *_):
        n1.group._throttle._limit = lambda: (10_000.0, "n3")
        await eventually(lambda: n1.group.executor.credit_bytes == 5000)


async def test_entries_that_wait_leave_room_on_the_disk_for_the_flush(tmp_path):
    sizes = {"memtable_bytes": 1 << 20, "log_segment_bytes": 256 * KIB, "max_append_bytes": 128 * KIB}
    with mounted(tmp_path / "n3", 32) as disk:
        async with cluster(tmp_path, disk_reserve_bytes=2 << 20, least_log_retain_bytes=2 << 20, **sizes) as nodes:
            await nodes.start_steady()
            with SlowFlushes(nodes.running["n3"]):
                for number in range(1200):
                    await nodes.put(b"%d" % (number % 200), bytes(32 * KIB))
                    await asyncio.sleep(0.002)
                assert disk.free_bytes() > 8 << 20
            await nodes.converged()


async def test_a_leader_that_cannot_flush_applies_the_rest_of_its_log_to_take_deletes(tmp_path):
    async with cluster(tmp_path, 1, memtable_bytes=LIMIT // 8) as nodes:
        await nodes.start()
        node = await nodes.leader()
        raft, backlog = node.group.replica.node, node.group.flushing.backlog
        backlog.full_bytes = 0
        raft.pause_applying(True)
        node.group._backpressure.tick(flush_fails=False)
        assert raft.is_applying_paused
        node.group._backpressure.tick(flush_fails=True)
        assert not raft.is_applying_paused
        backlog.full_bytes = LIMIT


@pytest.mark.parametrize("is_behind", [False, True])
async def test_slow_reads_make_commits_smaller_only_while_writers_wait_for_room(tmp_path, is_behind):
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        node, times = await nodes.leader(), []
        flushing = node.group.flushing
        flushing._fetch_pages = lambda _: asyncio.sleep(2)
        flushing._adapt_commits = lambda _, seconds: times.append(seconds)
        flushing.backlog.behind_bytes = -1 if is_behind else LIMIT
        async with flushing.held():
            await flushing.commit(WriteBatch(node.group.replica.engine.applied(), {b"k": b""}))
        del flushing._fetch_pages
        assert (times[0] >= 2) == is_behind


@pytest.mark.parametrize("slow_ones", [("n1",), ("n2", "n3")])
async def test_writes_wait_for_the_leader_and_for_a_majority_and_go_on_with_each_commit(tmp_path, slow_ones):
    async with three(tmp_path) as (nodes, n1, *_):
        slow = [nodes.running[name] for name in slow_ones]
        with SlowFlushes(slow[0]) as flushes, SlowFlushes(slow[-1]) if slow[1:] else flushes:
            await write_until_slowed(n1)
            assert all(LIMIT // 4 < node.store.view.unflushed_bytes < LIMIT for node in slow)
            before = slow[0].group.flushing.backlog.size_bytes, slow[0].group.flushing.flushes
            await flushes.allow_one()
            assert slow[0].group.flushing.backlog.size_bytes < before[0]
            assert slow[0].group.flushing.flushes == before[1]
        await eventually(lambda: not n1.store.view.overloaded and n1.group.executor.credit_bytes == inf)


async def test_a_leader_that_cannot_take_writes_says_why(tmp_path, monkeypatch, caplog):
    async with three(tmp_path) as (nodes, n1, n2, _):
        await nodes.stop("n3")
        with SlowFlushes(n2):
            await nodes.put(b"large", bytes(LIMIT // 2))
            await eventually(lambda: n1.store.view.overloaded)
            monkeypatch.setattr(GroupSettings, "slow_disk_seconds", 0.1)
            await eventually(lambda: not n1.store.accepts_writes)
            assert not n1.store.view.overloaded
            with pytest.raises(KvError, match="the disk of n2 has made no room for further writes") as raised:
                await write(n1)
            assert (raised.value.fault, raised.value.code) == (Fault.OVERLOAD, Code.DISK_BEHIND)
            assert "writes are refused: disk behind: the disk of n2" in caplog.text
            monkeypatch.undo()
        await eventually(lambda: n1.store.accepts_writes)
        await write(n1)


@pytest.mark.parametrize("slow_one", ["n2", "n3"])
async def test_no_transfer_goes_to_a_follower_that_has_the_whole_log_but_is_far_behind_with_its_state(
    tmp_path, slow_one
):
    async with three(tmp_path) as (nodes, n1, *_):
        slow = nodes.running[slow_one]
        with SlowFlushes(slow):
            while not slow.group.flushing.backlog.is_behind:
                await write(n1)
            await nodes.converged()
            with_backlog_of(360, slow)
            await eventually(lambda: n1.group.fitness.report_of(slow_one).backlog_seconds > 300)
            with pytest.raises(KvError, match=f"{slow_one} has a disk that is behind, and needs 3.. s"):
                await n1.control.transfer_leadership(slow_one, timeout=0.2)
            assert n1.control.status().facts["successor"] not in ("", slow_one)
            await n1.control.transfer_leadership()
            assert await nodes.leader() not in (n1, slow)


async def test_a_follower_whose_disk_all_writes_wait_for_anyway_is_fit(tmp_path):
    async with three(tmp_path) as (nodes, n1, n2, n3):
        with SlowFlushes(n2), SlowFlushes(n3):
            await write_until_slowed(n1)
            await nodes.converged()
            with_backlog_of(100, n2)
            with_backlog_of(150, n3)
            await eventually(lambda: all(report.backlog_seconds > 90 for report in n1.group.fitness.reports.values()))
            await n1.control.transfer_leadership("n3")


@pytest.mark.parametrize(("others", "hands_over"), [((), True), (("n3",), False)], ids=["alone", "with a follower"])
async def test_a_leader_with_a_slow_disk_hands_over_only_to_a_faster_majority(tmp_path, others, hands_over):
    async with three(tmp_path) as (nodes, n1, *_):
        slow = [n1, *map(nodes.running.get, others)]
        with SlowFlushes(n1) as flushes, SlowFlushes(slow[-1]) if others else flushes:
            await write_until_slowed(n1)
            await nodes.converged()
            for node in reversed(slow):
                with_backlog_of(360, node)
                await asyncio.sleep(0.2 * len(others))
            n1.group.succession.check(n1.group.replica.clock.monotonic(), may_transfer=True)
            assert bool(n1.group.replica.node.transferring) is hands_over


async def test_a_leader_whose_disk_is_broken_stays_if_the_others_are_no_better_off(tmp_path):
    async with three(tmp_path) as (_, n1, n2, n3):
        for node in (n2, n3, n1):
            if node is n1:
                await eventually(lambda: [report.trouble for report in n1.group.fitness.reports.values()] == [2, 2])
            node.group.flushing.check_space = lambda: None
            node.group.reserve._refuse_data("as the test says", broken=True)
        n1.group.disk_faults.tick(n1.group.replica.clock.monotonic(), serving=True)
        assert not n1.group.replica.node.transferring


@pytest.mark.parametrize(("keys", "is_stalled"), [(0, True), (4096, False)])
async def test_a_long_commit_of_many_keys_is_no_stall(tmp_path, keys, is_stalled):
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start()
        group = (await nodes.leader()).group
        now = group.replica.clock.monotonic()
        group.flushing.writing_since, group.flushing.writing_keys = now, keys
        group.disk_faults._check_writes(now + 41)  # 4,096 pages on a disk with 100 writes a second
        assert bool(group.disk_faults.stalled) is is_stalled
        group.flushing.writing_since = None


async def test_the_changes_of_a_flush_that_has_failed_still_count(tmp_path):
    async with cluster(tmp_path, 1, flush_interval=1000) as nodes:
        await nodes.start()
        node = await nodes.leader()

        async def refuse(_):
            raise KvError(Fault.DISK_FULL, "as the test says")

        node.group.flushing._fetch_pages = refuse
        for writes in range(1, 4):
            await write(node)
            with pytest.raises(KvError):
                await node.group.flushing.flush()
            assert node.store.view.unflushed_bytes > writes * 2 * KIB
        del node.group.flushing._fetch_pages


@pytest.mark.skipif(IS_COMPILED, reason="compiled code does not accept mocks")
def test_writers_get_room_during_a_commit_of_any_length_and_never_reach_the_limit():
    view = FakeStore().view
    backlog = Backlog(
        SimpleNamespace(
            clock=SimpleNamespace(monotonic=int), view=view, settings=SimpleNamespace(memtable_bytes=8 << 20)
        )
    )
    view.applied.size_bytes = backlog.behind_bytes
    assert backlog.bytes_per_second == inf
    view.applied.size_bytes += 1
    for _ in range(30 * 50):
        view.applied.size_bytes += int(backlog.bytes_per_second / 50)
    assert not backlog.is_full
    assert backlog.bytes_per_second > 8 * KIB
