"""Background work gets its turns, and slows down writers when it falls behind."""

import asyncio

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.batch import Batch
from elastickv.kv.jobs import Job, Jobs
from elastickv.kv.scheduler import WHEN_WOKEN, Chore, Scheduler
from elastickv.problems import Code
from elastickv.thresholds import THRESHOLDS
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually, turns
from tests.kit.fakes.store import FakeStore


class Transaction(Job):
    """Writes for three slices. Then the next one is added at once, as by a client that never pauses."""

    def __init__(self, jobs, log, left):
        super().__init__(jobs, True)
        self.log, self.left = log, left
        jobs.add(self)

    def work(self, view):
        for _ in range(3):
            self.suspend()
        self.log.append("transaction")

    def ended(self):
        if self.left:
            Transaction(self.jobs, self.log, self.left - 1)


@pytest.fixture
def store():
    store = FakeStore()
    store.clock.step_ns = 10_000_000
    return store


@pytest.fixture
def jobs(store):
    return Jobs(store, store.clock)


@pytest.fixture
async def scheduler(store, jobs):
    scheduler = Scheduler(store, jobs)
    yield scheduler
    await scheduler.stop()


def started(scheduler, step, backlog=int, **options):
    chore = scheduler.add(Chore("tidying", step, backlog, "records", **options))
    scheduler.start()
    return chore


async def test_a_chore_gets_a_step_between_any_two_transactions(jobs, scheduler):
    log = []

    async def step():
        await scheduler.execute(lambda _: log.append("step"))
        return 0

    Transaction(jobs, log, 5)
    started(scheduler, step)
    await eventually(lambda: log.count("transaction") == 6)
    assert "transaction transaction" not in " ".join(log)


async def test_a_step_that_no_longer_waits_for_its_turn_holds_up_no_writer(jobs, scheduler):
    log = []
    Transaction(jobs, log, 1)
    await asyncio.sleep(0)
    waiting = asyncio.create_task(scheduler.turn())
    await asyncio.sleep(0)
    assert jobs.writes_wait
    waiting.cancel()
    await eventually(lambda: len(log) == 2)


async def test_a_step_gets_its_turn_although_an_earlier_step_has_just_been_cancelled(store, jobs, scheduler):
    store.view.overloaded = True
    cancelled, waiting = (asyncio.create_task(scheduler.turn()) for _ in range(2))
    await turns()
    cancelled.cancel()
    store.view.overloaded = False
    for hook in store.hooks.on_overload:
        hook()
    await waiting
    assert not jobs.writes_wait


async def test_writers_wait_while_a_chore_is_behind_but_not_while_it_fails(jobs, scheduler):
    errors = []

    async def step():
        if errors:
            raise errors[0]
        return WHEN_WOKEN

    log, chore = [], started(scheduler, step)
    chore.report_behind(True)
    Transaction(jobs, log, 0)
    await turns()
    assert (log, jobs.writes_wait) == ([], True)
    errors.append(KvError(Fault.DISK_FULL))
    chore.wake()
    await eventually(lambda: log)


async def test_beside_a_large_backlog_writers_may_add_half_of_what_is_removed(store, jobs, scheduler):
    THRESHOLDS.lagging_ns, THRESHOLDS.debt_records = 0, 0
    removed = written = 0

    async def step():
        nonlocal removed
        await scheduler.execute(lambda view: view.put(b"its own", b""))
        removed += 10
        chore.report_removed(10)
        return 0 if removed < 2000 else WHEN_WOKEN

    chore = started(scheduler, step, fed_by=(b"fed", b"its"))
    while removed < 2000:
        if not jobs.writes_wait:
            store.run(lambda view: [view.put(b"fed%d" % number, b"") for number in range(50)])
            written += 50
        await asyncio.sleep(0)
    assert 900 <= written <= 1200
    await eventually(lambda: not jobs.writes_wait)


@pytest.mark.parametrize(
    ("samples", "grows"),
    [
        (range(1, 13), True),
        ([100, 110, 105, 130, 140, 150, 145, 170, 180, 190, 200, 210], True),
        (range(1, 12), False),
        (range(12, 0, -1), False),
        ([5, 9] * 6, False),
        ([*range(1, 12), 0, 12], False),
    ],
)
async def test_only_a_backlog_that_keeps_growing_is_a_warning(scheduler, samples, grows):
    backlog = 0
    scheduler.add(Chore("tidying", None, lambda: backlog, "records"))
    for backlog in samples:  # noqa: B007  # the chore reads it
        scheduler.sample_backlogs()
    expected = [(Code.BACKLOG_GROWS, f"the backlog of tidying keeps growing: {backlog} records")] * grows
    assert [(warning.code, str(warning)) for warning in scheduler.warnings()] == expected


@pytest.mark.parametrize("is_committed", [True, False])
async def test_a_search_holds_a_bulk_load_until_its_commit_or_a_time_limit(store, jobs, scheduler, is_committed):
    THRESHOLDS.bulk_writes, THRESHOLDS.precedence_ns = 2, 1_000_000_000_000
    store.view.put(b"first", b"v")
    scheduler.prefer_search()
    assert not jobs.writes_wait, "a single write is no bulk load"
    store.view.put(b"second", b"v")
    scheduler.prefer_search()
    asyncio.get_running_loop().skipped += 100
    await pass_time(0.01)
    assert jobs.writes_wait
    if is_committed:
        store.view.forming = Batch(1000)
    else:
        THRESHOLDS.precedence_ns = 100_000_000_000
    await eventually(lambda: not jobs.writes_wait)
    scheduler.prefer_search()
    assert not jobs.writes_wait, "writers have their share of the time first"
