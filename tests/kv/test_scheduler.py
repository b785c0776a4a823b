"""Background work gets its turns, and slows down writers when it falls behind."""

import asyncio
from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.background.chores import WHEN_WOKEN, Chore, NoRoom, Space
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.background.steps import Step
from elastickv.kv.free_space import Left
from elastickv.kv.long_requests.jobs import Job, Jobs
from elastickv.kv.views.batch import Batch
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


async def test_steps_that_use_up_all_room_of_a_slow_disk_do_not_starve_the_writers(store, jobs, scheduler):
    def set_overloaded(is_overloaded):
        store.view.overloaded = is_overloaded
        for hook in store.hooks.on_overload:
            hook()

    def take_the_room(who):
        log.append(who)
        set_overloaded(True)

    async def step():
        await scheduler.execute(lambda _: take_the_room("step"))
        return 0

    def write_if_allowed():
        if not jobs.writes_wait:
            take_the_room("write")

    log = []
    THRESHOLDS.slice_ns = 10**10
    started(scheduler, step)
    await eventually(lambda: log)
    scheduler.on_writes_wait = lambda: asyncio.get_running_loop().call_soon(write_if_allowed)
    for _ in range(6):
        await turns()
        set_overloaded(False)
    await turns()
    assert log == ["step", *["step", "write"] * 3]


async def test_a_client_gets_the_next_turn_although_an_earlier_client_has_just_been_cancelled(store):
    scheduled = []
    store.turns.schedule = scheduled.append
    while not store.turns.is_over:
        store.turns.worked_until(store.clock.stopwatch_ns())
    cancelled, waiting = (asyncio.create_task(store.turns.take()) for _ in range(2))
    await turns()
    assert not waiting.done()
    cancelled.cancel()
    scheduled.pop()()
    await eventually(waiting.done)
    assert (cancelled.cancelled(), waiting.result()) == (True, None)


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


async def test_a_backlog_that_cannot_be_read_counts_as_empty(scheduler):
    backlog = Mock(side_effect=[7, KvError(Fault.INTERNAL), 8])
    chore = scheduler.add(Chore("tidying", None, backlog, "records"))
    assert [scheduler.backlog_of(chore) for _ in range(3)] == [7, 0, 8]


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


async def test_the_debt_of_a_bulk_write_is_forgiven_after_a_short_wait(store, jobs, scheduler):
    THRESHOLDS.lagging_ns = 0

    async def step():
        await asyncio.sleep(0.01)
        return 0

    started(scheduler, step, fed_by=(b"fed",))
    await pass_time(0.1)
    store.run(lambda view: [view.put(b"other%d" % number, b"") for number in range(1000)])
    assert not jobs.writes_wait
    THRESHOLDS.debt_wait_ns = THRESHOLDS.longest_wait_ns = 10**10
    store.run(lambda view: [view.put(b"fed%d" % number, b"") for number in range(1000)])
    assert jobs.writes_wait
    asyncio.get_running_loop().skipped += 10
    await turns()
    assert not jobs.writes_wait


async def test_writers_pass_a_chore_that_stays_behind_now_and_then(jobs, scheduler):
    THRESHOLDS.longest_wait_ns = 10**12

    async def step():
        return WHEN_WOKEN

    log = []
    other = scheduler.add(Chore("other", step, int, "records"))
    started(scheduler, step).report_behind(True)
    asyncio.get_running_loop().call_later(500, other.report_behind, True)
    for number in (1, 2):
        Transaction(jobs, log, 0)
        await pass_time(900)
        assert len(log) == number - 1
        await pass_time(150)
        assert (len(log), jobs.writes_wait) == (number, True)


@pytest.mark.parametrize(("space", "hurries"), [(Space.FREES, True), (Space.BORROWS, True), (Space.NEEDS, False)])
async def test_work_that_frees_space_hurries_while_space_is_short(store, scheduler, space, hurries):
    steps = []

    async def step():
        steps.append(None)
        return 3600

    started(scheduler, step, space=space)
    await pass_time(10)
    store.view.room.disk = Left(99, 100)
    store.view.room.notice()
    await turns()
    assert len(steps) == 1 + hurries
    await pass_time(5)
    assert (len(steps) > 4) is hurries


@pytest.mark.parametrize(
    ("space", "waits_for"),
    [
        (Space.FREES, []),
        (Space.BORROWS, ["disk"]),
        (Space.FILLS, ["disk", "maxmemory"]),
        (Space.NEEDS, ["disk", "maxmemory", "cache"]),
    ],
)
@pytest.mark.parametrize("limit", ["disk", "maxmemory", "cache"])
async def test_the_limits_for_which_each_kind_of_work_waits(store, scheduler, space, waits_for, limit):
    room, left = store.view.room, Left(1000, 100, can_evict=limit == "cache")
    room.disk, room.memory = (left, Left) if limit == "disk" else (Left(), lambda: left)
    chore = Chore("tidying", None, int, "records", space=space)
    assert scheduler.claim(chore, 390) > 0
    with pytest.raises(NoRoom) if limit in waits_for else nullcontext():
        scheduler.claim(chore, 400)


async def test_a_step_ends_when_it_has_filled_its_claim_and_the_next_follows_at_once(store, scheduler):
    store.clock.step_ns = 0  # no step uses up its time
    store.view.room.disk = Left(10_000, 1000)
    left, steps = [b"%d" % number for number in range(5)], []

    def write(view):
        value = bytes(scheduler.claim(chore) // 2)
        part = Step(view)
        for key in part.while_cached(left.copy(), lambda _: ()):
            view.put(key, value)
            left.remove(key)
        steps.append((len(left), part.is_cut_short))

    async def step():
        await scheduler.execute(write)
        return WHEN_WOKEN

    chore = started(scheduler, step, space=Space.NEEDS)
    await eventually(lambda: not left)
    assert steps == [(2, True), (0, False)]


async def test_free_pages_are_no_room_while_a_long_read_may_hold_them(store, jobs, scheduler):
    store.view.room.disk, store.view.room.free_page_bytes = Left(1000, 100), 950
    chore = Chore("tidying", None, int, "records", space=Space.NEEDS)
    assert scheduler.claim(chore) > 0
    jobs.running[read := Job(jobs, False)] = None
    read.fixed_view = store.fixed_view(lambda: None)
    with pytest.raises(NoRoom):
        scheduler.claim(chore)


@pytest.mark.parametrize(("at_first", "kept"), [(10_000, 2000), (3000, 1500), (1500, 1000)])
async def test_work_that_needs_space_leaves_room_and_says_so(store, scheduler, at_first, kept):
    room = store.view.room
    room.disk = Left(at_first, 1000)

    async def step():
        try:
            room.disk = Left(room.disk.size_bytes - 2 * scheduler.claim(chore) - 1, 1000)
        except NoRoom:
            return 1
        return 0

    chore = started(scheduler, step, lambda: 1, space=Space.NEEDS)
    await pass_time(5)
    assert (room.disk.size_bytes, scheduler.warnings()) == (kept, [])
    await pass_time(10)
    expected = "the background work tidying waits: the disk must have 1 MiB more free, so that clients keep their room"
    assert [(warning.code, warning) for warning in scheduler.warnings()] == [(Code.WORK_LACKS_ROOM, expected)]
    room.disk = Left(10_000, 1000)
    await pass_time(2)
    assert (room.disk.size_bytes, scheduler.warnings()) == (2000, [])
