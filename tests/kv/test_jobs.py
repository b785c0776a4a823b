"""What ends a job, and what does not. The APIs test their requests as jobs."""

import asyncio

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.jobs import Job, Jobs
from tests.kit.eventually import eventually, turns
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

    store.snapshot = refuse
    job = Scripted(jobs, writes=False)
    assert (await job.end(), job.result) == (fault, None)


async def test_a_job_that_is_shed_during_its_slice_ends_at_its_next_pause_without_an_effect(store, jobs):
    def take_memory(job):
        job.grown_bytes = 2 << 20
        store.budget.enforce()

    store.budget.set_limit(1 << 20)
    job = Scripted(jobs, writes=True, first=take_memory)
    assert (job.done, await job.end(), store.view.get(b"k")) == (True, Fault.OVERLOAD, None)


async def test_a_task_that_no_longer_waits_for_its_turn_delays_no_other(jobs):
    job = Scripted(jobs, writes=True)
    cancelled, waiting = (asyncio.create_task(jobs.wait_for_turn()) for _ in range(2))
    await turns()
    cancelled.cancel()
    assert not waiting.done()
    assert await job.end() == "complete"
    await asyncio.wait_for(waiting, 10)


async def test_a_job_whose_records_cannot_be_encoded_ends_without_an_effect(store, jobs):
    class Unencodable:
        def written(self):
            raise MemoryError

    job = Scripted(jobs, writes=True, first=lambda _: store.view.put_unwritten(b"other", Unencodable()))
    assert (await job.end(), store.view.get(b"k")) == (Fault.INTERNAL, None)
    assert await Scripted(jobs, writes=True).end() == "complete"
