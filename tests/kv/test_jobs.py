"""What ends a job, and what does not. The APIs test their requests as jobs."""

from unittest.mock import Mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.long_requests.jobs import Job, Jobs
from elastickv.kv.long_requests.reader_places import Places
from elastickv.thresholds import THRESHOLDS
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.fakes.store import FakeStore


class Scripted(Job):
    """Calls `first`, and then is suspended until `go_on` is set. A job that writes puts a record."""

    def __init__(self, jobs, *, writes, leading=True, first=lambda job: None):
        super().__init__(jobs, writes, leading)
        self.first, self.go_on = first, False
        jobs.start(self)

    def work(self, view):
        if self.writes:
            view.put(b"k", b"v")
        self.first(self)
        while not self.go_on:
            view.pause()
        return "complete"

    async def end(self):
        self.go_on = True
        await eventually(lambda: self.done)
        return self.result if self.fault is None else self.fault.fault


@pytest.fixture
def store():
    store = FakeStore()
    store.clock.step_ns = 1_000_000
    return store


@pytest.fixture
def jobs(store):
    return Jobs(store, store.clock)


@pytest.fixture
async def disk(store):
    disk = SlowDisk(store)
    yield disk
    disk.close()


async def test_only_jobs_that_need_the_leadership_end_with_it(store, jobs):
    both = [Scripted(jobs, writes=False, leading=leading) for leading in (True, False)]
    await eventually(lambda: all(job.slices for job in both))
    for hook in store.hooks.on_not_serving:
        hook()
    assert [await job.end() for job in both] == [Fault.NOT_LEADER, "complete"]


@pytest.mark.parametrize(
    ("error", "fault"), [(KvError(Fault.OVERLOAD), Fault.OVERLOAD), (MemoryError(), Fault.INTERNAL)]
)
async def test_a_job_without_a_snapshot_fails(store, jobs, error, fault):
    def refuse(look):
        raise error

    store.fixed_view = refuse
    job = Scripted(jobs, writes=False)
    assert (await job.end(), job.result) == (fault, None)


async def test_a_job_that_is_shed_during_its_slice_ends_at_its_next_pause_without_an_effect(store, jobs):
    def take_memory(job):
        job.grown_bytes = 2 << 20
        store.budget.enforce()

    store.budget.set_limit(1 << 20)
    job = Scripted(jobs, writes=True, first=take_memory)
    assert (job.done, await job.end(), store.view.get(b"k")) == (True, Fault.OVERLOAD, None)


async def test_a_job_whose_records_cannot_be_encoded_ends_without_an_effect(store, jobs):
    class Unencodable:
        def written(self):
            raise MemoryError

    job = Scripted(jobs, writes=True, first=lambda _: store.view.put_unwritten(b"other", Unencodable()))
    assert (await job.end(), store.view.get(b"k")) == (Fault.INTERNAL, None)
    assert await Scripted(jobs, writes=True).end() == "complete"


@pytest.mark.parametrize(
    ("error", "fault"), [(KvError(Fault.TOO_LARGE), Fault.TOO_LARGE), (MemoryError(), Fault.INTERNAL)]
)
async def test_a_job_whose_records_cannot_be_encoded_on_a_cold_state_has_no_effect(store, jobs, disk, error, fault):
    record = Mock(written=Mock(side_effect=error))
    job = Scripted(jobs, writes=True, first=lambda _: store.view.put_unwritten(b"other", record))
    assert (await job.end(), store.view.get(b"k")) == (fault, None)
    assert await Scripted(jobs, writes=True).end() == "complete"


async def test_a_job_that_is_aborted_while_its_encoding_waits_for_the_disk_has_no_effect(store, jobs, disk):
    store.run(lambda view: view.put(b"cold", b"v"))
    disk.evict()
    record = Mock(written=lambda: store.view.get(b"cold"))
    with disk.held():
        job = Scripted(jobs, writes=True, first=lambda _: store.view.put_unwritten(b"other", record))
        job.go_on = True
        await disk.until_reading()
        assert (job.result, job.done) == ("complete", False)
        job.abort(KvError(Fault.SHUTTING_DOWN))
        assert await job.end() == Fault.SHUTTING_DOWN
    assert (store.view.get(b"k"), store.view.get(b"other"), disk.blocking) == (None, None, [])
    assert await Scripted(jobs, writes=True).end() == "complete"


async def test_only_reads_end_when_the_disk_needs_the_pages_of_snapshots(store, jobs):
    read = Scripted(jobs, writes=False)
    await eventually(lambda: read.slices)
    write = Scripted(jobs, writes=True)
    for hook in store.hooks.on_no_space_for_reads:
        hook()
    write.go_on = True
    await eventually(lambda: read.done and write.done)
    assert ("the disk is too full" in read.fault.message, write.fault) == (True, None)


class Read(Job):
    """Needs so many slices, and notes in `ended` when it has ended."""

    def __init__(self, jobs, slices, ended):
        super().__init__(jobs, False)
        self.restartable, self.needed, self.attempts, self._ended = True, slices, 0, ended
        jobs.add(self)

    def work(self, view):
        self.attempts += 1
        for _ in range(self.needed):
            self.suspend()
        return "complete"

    def ended(self):
        self._ended.append(self)


async def test_a_short_read_passes_any_number_of_long_ones_and_all_end(jobs):
    ended = []
    long_reads = [Read(jobs, 400, ended) for _ in range(10)]
    await eventually(lambda: all(job.attempts for job in long_reads), pause=0)  # they could end during a pause
    short = Read(jobs, 10, ended)
    await eventually(lambda: len(ended) == 11)
    assert (ended[0], ended[1], long_reads[0].attempts) == (short, long_reads[0], 1)
    assert {(job.result, job.fault) for job in ended} == {("complete", None)}
    assert sum(job.spent_ns for job in long_reads) < 2 * 10 * long_reads[0].spent_ns, "restarts waste little"


async def test_a_stream_of_short_reads_does_not_starve_a_long_one(jobs):
    ended = []
    long = Read(jobs, 100, ended)
    for _ in range(1000):
        Read(jobs, 0, ended)
        Read(jobs, 2, ended)
    await eventually(lambda: long.done, pause=0)
    assert len(ended) < 1000


async def test_an_aborted_read_ends_without_waiting_for_a_place(jobs):
    holders = [Scripted(jobs, writes=False) for _ in range(THRESHOLDS.reading_jobs)]
    ended = []
    waiting = Read(jobs, 1, ended)
    await eventually(lambda: all(job.slices for job in holders))
    waiting.abort(KvError(Fault.SHUTTING_DOWN))
    await eventually(lambda: ended)
    assert (waiting.attempts, [await job.end() for job in holders]) == (0, ["complete"] * len(holders))


async def test_a_read_that_is_aborted_while_it_gives_up_its_place_does_not_start_again(jobs):
    class ShedWhenUnwound(Read):
        def restarted(self):
            self.shed()

    ended = []
    holders = [Scripted(jobs, writes=False) for _ in range(THRESHOLDS.reading_jobs - 1)]
    long = ShedWhenUnwound(jobs, 1_000_000, ended)
    holders.append(Scripted(jobs, writes=False))
    await eventually(lambda: ended)
    assert (long.attempts, long.fault.fault) == (1, Fault.OVERLOAD)
    assert [await job.end() for job in holders] == ["complete"] * len(holders)


async def test_a_read_that_is_aborted_after_its_confirmation_is_answered_once(store, jobs):
    ended, store.hold_reads = [], True
    read = Read(jobs, 0, ended)
    await eventually(lambda: read.done)
    store.tickets.pop().release()
    read.abort(KvError(Fault.SHUTTING_DOWN))
    await until_idle()
    assert (ended, jobs.idle) == ([read], True)


def test_a_withdrawn_read_gets_no_place():
    places, read = Places(), Mock(number=1, longest_ns=0)
    places.add(read)
    assert places.next_waiting() is read
    assert (places.withdraw(read), places.next_waiting()) == (True, None)
