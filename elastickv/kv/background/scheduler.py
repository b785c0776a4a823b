"""Runs the background work of an API on the leader, and slows down the API's writers when that work falls behind.

Each kind of work, such as expiry or sealing, is a *chore* (`kv.background.chores`) that proceeds in short steps
(`kv.background.steps`).

- **Turns.** A step cannot run while a job writes (`kv.long_requests.jobs`). It then runs right after that job, before
  the writes that have waited for the same job. So a chore gets a step between any two long transactions.
- **Overload.** While the log or the disks hold up all writes, one step can use up the room that they have just made.
  So steps and writers go first in turns.
- **Backpressure.** Writers wait while a chore reports that it is behind. Reads never wait.
- **Debt.** A chore whose backlog may jump, as when a million keys expire in the same second, must not stop all writers.
  Once it has been busy for a while, writers may add one record of that backlog for every two that it removes.
- **Bounded waits.** Writers wait for a debt about as long as the write has taken that caused it; the rest is forgiven.
  They pass a chore that stays behind once a second.
- **Space.** Each chore declares what it does with the disk and with maxmemory (`Space`), and `free_space` has the rule.
- **Precedence.** Writers and chores wait briefly for a search that a bulk load would delay (`search_priority`).
- **Short slices.** A new request waits for the slices of the present turn. So while searches arrive during a bulk load,
  pipelines and the steps that write segments get shorter slices.
- **Rests.** A step that is a job holds up all writers. So while clients write, such steps are short and have rests
  between them, and most writes meet none.

A chore that fails holds up no writer, so that writers get their own errors.

Decision: docs/decisions/0036-jobs.md
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from functools import partial
from typing import Any, Final, TypeVar
from weakref import WeakKeyDictionary

from elastickv.errors import Fault, KvError
from elastickv.kv.background.chores import WHEN_WOKEN, Chore, Space
from elastickv.kv.background.search_priority import ReadPriority
from elastickv.kv.background.steps import StepLimits, limits_of
from elastickv.kv.last_known import LastKnown
from elastickv.kv.long_requests.jobs import Jobs
from elastickv.kv.ports import Store
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.problems import Code, Problem
from elastickv.process.tasks import cancel
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

T = TypeVar("T")

SAMPLE_SECONDS: Final = 10.0
"""How often the backlogs are measured, to find those that keep growing."""
_DEBT_PER_RECORD: Final = 2
_OPEN_SHARE: Final = 64
"""While chores stay behind, writers get this fraction of the time."""
_SHORT_SLICE_DIVISOR: Final = 4
_SHORT_SLICES_SECONDS: Final = 1.0
_WRITING_NS: Final = 1_000_000_000
"""Clients count as writing for this long after a write."""
_SHORTEST_REST_NS: Final = 1_000_000
"""Timers are not more exact."""
_LONGEST_REST_NS: Final = 100_000_000
_TEMPORARY: Final = frozenset(
    {Fault.NOT_LEADER, Fault.NO_QUORUM, Fault.OUTCOME_UNKNOWN, Fault.OVERLOAD, Fault.DISK_FULL, Fault.SHUTTING_DOWN}
)


def is_temporary(error: Exception) -> bool:
    """Whether a step has failed for a reason such as an election, which is not logged as an error."""
    return isinstance(error, KvError) and error.fault in _TEMPORARY


class _Gate:
    """Lets the writers pass for a moment whenever they have waited for `longest_wait_ns`, for whichever chores."""

    def __init__(self, on_change: Callable[[], None]) -> None:
        self._on_change = on_change
        self._is_open = False
        self._timer: asyncio.TimerHandle | None = None

    def holds(self, is_behind: bool) -> bool:
        """Return whether writers wait. Call this whenever `is_behind` may have changed."""
        if not is_behind:
            if self._timer is not None:
                self._timer.cancel()
            self._timer, self._is_open = None, False
        elif self._timer is None:
            seconds = THRESHOLDS.longest_wait_ns / 1e9 / (_OPEN_SHARE if self._is_open else 1)
            self._timer = asyncio.get_running_loop().call_later(seconds, self._turn)
        return is_behind and not self._is_open

    def _turn(self) -> None:
        reached("writers pass a chore that stays behind")
        self._timer, self._is_open = None, not self._is_open
        self._on_change()


class _WritersFirst:
    """Gives the writers a head start of one slice at every other end of an overload."""

    def __init__(self, on_end: Callable[[], None]) -> None:
        self.is_next = False
        self._on_end = on_end
        self._was_overloaded = False
        self._timer: asyncio.TimerHandle | None = None

    @property
    def is_given(self) -> bool:
        return self._timer is not None

    def note_load(self, is_overloaded: bool) -> None:
        if self._was_overloaded and not is_overloaded:
            self.cancel()
            if self.is_next:
                reached("writers go before background work after an overload")
                self._timer = asyncio.get_running_loop().call_later(THRESHOLDS.slice_ns / 1e9, self._end)
            self.is_next = not self.is_next
        self._was_overloaded = is_overloaded

    def cancel(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None

    def _end(self) -> None:
        self._timer = None
        self._on_end()


class Scheduler:
    """The chores of one API. `Jobs.writes_wait` tells the API when its writers must wait."""

    def __init__(self, store: Store, jobs: Jobs) -> None:
        self._store = store
        self._jobs = jobs
        self.chores: list[Chore] = []
        self.on_writes_wait: Callable[[], None] = lambda: None
        """Called after each change of `Jobs.writes_wait`."""
        self.count_writes: Callable[[], int] = lambda: 0
        """Returns a number that changes when clients of the API write."""
        self._writes = self._writing_until_ns = 0
        self._waiting_since_ns: dict[Chore, int] = {}
        """When each chore's last rest has ended, less the time that its last step has waited for its commit."""
        self._tasks: list[asyncio.Task[None]] = []
        self._turns: dict[asyncio.Future[None], None] = {}
        """One future for each step that waits for a job or for the log."""
        self._lagging: dict[Chore, None] = {}
        """The chores for which writers run up a debt."""
        self._unfinished: WeakKeyDictionary[asyncio.Task[Any], StepLimits] = WeakKeyDictionary()
        """The last step of each task, if it was cut short."""
        self._backlogs = LastKnown(store.view, lambda: jobs.stopwatch_ns() / 1e9, lambda: jobs.writer is not None)
        self._gate = _Gate(self._update_writes_wait)
        self._precedence = ReadPriority(self._load_changed)
        self._writers_first = _WritersFirst(self._load_changed)
        self.slice_divisor = 1
        """Pipelines and the steps that write segments get this fraction of `THRESHOLDS.slice_ns`."""
        self._slices_timer: asyncio.TimerHandle | None = None
        jobs.on_writer_ended = self._writer_ended
        store.hooks.on_overload.append(self._load_changed)
        store.hooks.has_long_write.append(lambda: jobs.writer is not None and not jobs.writer.is_asleep)
        store.view.room.on_shorter.append(self._hurry)

    def add(self, chore: Chore) -> Chore:
        self.chores.append(chore)
        self._waiting_since_ns[chore] = self._jobs.stopwatch_ns()
        chore.on_change = self._update_writes_wait
        return chore

    def start(self) -> None:
        loop = asyncio.get_running_loop()
        self._tasks = [loop.create_task(self._run(chore), name=chore.name) for chore in self.chores]
        self._tasks.append(loop.create_task(self._sample_backlogs(), name="backlogs"))

    async def stop(self) -> None:
        tasks, self._tasks = self._tasks, []
        self._restore_slices()
        self._writers_first.cancel()
        await cancel(*tasks)
        for chore in self.chores:
            chore.cancel_timer()
        self._update_writes_wait()

    # steps

    async def execute(self, body: Callable[[View], T]) -> T:
        """Like `Store.execute`, for a step (`kv.background.steps`). First wait for the records that the last step of
        this task lacked, and for a turn."""
        task = asyncio.current_task()
        assert task is not None
        if (last := self._unfinished.get(task)) is not None:
            await last.waits.wait()
        await self.turn()
        step = partial(self._within_limits, task, body)
        return await self._store.execute(partial(self._without_debt, step) if self._lagging else step)

    def _within_limits(self, task: asyncio.Task[Any], body: Callable[[View], T], view: View) -> T:
        last = self._unfinished.pop(task, None)
        limits = StepLimits(view, None if last is None else last.waits)
        former = view.read_as(limits)
        try:
            result = body(view)
        finally:
            view.reader = former
        if limits.is_cut_short:
            if view.forming.puts or view.forming.ranges or not limits.waits.wanted:
                limits.waits.note_progress()
            self._unfinished[task] = limits
            view.cold.notice_faults()
        return result

    def _without_debt(self, body: Callable[[View], T], view: View) -> T:
        """Run `body`, and offset the debt for its writes: `_add_debts` charges the whole batch, but only the writes of
        clients should count."""
        result = body(view)
        self._add_debts(-1)
        return result

    async def turn(self) -> None:
        """Wait until the caller may write, which it must do before its next await."""
        if self._is_free():
            return
        reached("background work waits for its turn")
        try:
            while not self._is_free():
                turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
                self._turns[turn] = None
                self._update_writes_wait()
                try:
                    await turn
                finally:
                    del self._turns[turn]
        finally:
            self._update_writes_wait()

    def _is_free(self) -> bool:
        others_go_first = self._precedence.is_given or self._writers_first.is_given
        return self._jobs.writer is None and not self._store.view.overloaded and not others_go_first

    def _writer_ended(self) -> None:
        self._writers_first.cancel()
        self._writers_first.is_next = False
        self._give_turns()

    def _give_turns(self) -> None:
        if self._turns and self._is_free():
            for turn in self._turns:
                if not turn.done():
                    turn.set_result(None)

    def _load_changed(self) -> None:
        self._writers_first.note_load(self._store.view.overloaded and bool(self._tasks))
        self._give_turns()
        self._update_writes_wait()

    async def _run(self, chore: Chore) -> None:
        loop = asyncio.get_running_loop()
        while True:
            chore.due.clear()
            pause = await self._step(chore)
            self._note_progress(chore, is_busy=not pause)
            if not pause or chore.is_failing or chore.due.is_set():
                await asyncio.sleep(pause if chore.is_failing else 0)
                continue
            if chore.claims and not self.backlog_of(chore):
                chore.claims.clear()
            if pause != WHEN_WOKEN and self._is_urgent(chore):
                pause = min(pause, THRESHOLDS.room_retry_ns / 1e9)
            timer = None if pause == WHEN_WOKEN else loop.call_later(pause, chore.wake)
            try:
                await chore.due.wait()
            finally:
                if timer is not None:
                    timer.cancel()

    async def _step(self, chore: Chore) -> float:
        task = asyncio.current_task()
        assert task is not None
        unfinished_before = self._unfinished.get(task)
        try:
            pause = await chore.step()
        except Exception as error:
            if is_temporary(error):
                log.debug("background work was interrupted: %s", error, extra={"work": chore.name})
            else:
                log.exception("background work failed", extra={"work": chore.name})
            chore.is_failing = True
            return chore.retry_seconds
        chore.is_failing = False
        unfinished = self._unfinished.get(task)
        return pause if unfinished is None or unfinished is unfinished_before else 0

    # rests

    def short_step_ns(self, chore: Chore) -> int | None:
        """Return after how long the chore's next step should end; None if no client writes."""
        now_ns, writes = self._jobs.stopwatch_ns(), self.count_writes()
        if writes != self._writes:
            self._writes, self._writing_until_ns = writes, now_ns + _WRITING_NS
        if now_ns >= self._writing_until_ns:
            return None
        # If each step waits long for its turn and its commit, the shortest steps would hardly get on.
        waited_ns = now_ns - self._waiting_since_ns[chore]
        return max(THRESHOLDS.filling_step_ns, waited_ns // max(THRESHOLDS.filling_rest_factor, 1))

    async def commit_and_rest(self, chore: Chore, spent_ns: int) -> None:
        """Wait for the commit of a step, and rest in proportion to `spent_ns`, which is 0 if it needs no rest."""
        began_ns = self._jobs.stopwatch_ns()
        await self._store.execute(View.depend_on_all)
        commit_ns = self._jobs.stopwatch_ns() - began_ns
        rest_ns = min(THRESHOLDS.filling_rest_factor * spent_ns - commit_ns, _LONGEST_REST_NS)
        if rest_ns >= _SHORTEST_REST_NS:
            reached("steps that add rows rest while clients write")
            await asyncio.sleep(rest_ns / 1e9)
        self._waiting_since_ns[chore] = self._jobs.stopwatch_ns() - commit_ns

    # space

    def claim(self, chore: Chore, size_bytes: int = 0) -> int:
        """Ask whether the chore may add records of this size, in one or more steps. Return how many bytes its next
        step may add; a step that is running ends after them. Raises NoRoom; the chore must then ask again after
        `THRESHOLDS.room_retry_ns`."""
        view = self._store.view
        disk = view.room.disk.exhausted() if view.full else view.room.disk
        if any(job.fixed_view is not None for job in self._jobs.running):  # it would be ended if the file had to grow
            disk = disk._replace(size_bytes=disk.size_bytes - view.room.free_page_bytes)
        step_bytes = chore.claim(disk, view.room.memory(), size_bytes)
        if (limits := limits_of(view)) is not None:
            limits.full_at = view.forming.size_bytes + step_bytes
        return step_bytes

    def _is_urgent(self, chore: Chore) -> bool:
        return self._store.view.room.shortage > 0 and chore.space in (Space.FREES, Space.BORROWS)

    def _hurry(self) -> None:
        reached("work that frees space hurries")
        for chore in filter(self._is_urgent, self.chores):
            chore.wake()

    # backpressure

    @property
    def writes_wait(self) -> bool:
        return self._jobs.writes_wait

    def prefer_search(self) -> None:
        """Give the present search precedence, if it has read from the uncommitted batch of a bulk load."""
        view = self._store.view
        batch = view.dependency
        if batch is not None and len(batch.puts) >= THRESHOLDS.bulk_writes:
            self._precedence.request(
                lambda: not (batch is view.forming or batch in view.inflight or self._jobs.has_searches)
            )

    def expect_searches(self) -> None:
        """A search has arrived. During a bulk load, shorten the slices for the searches that will follow."""
        view = self._store.view
        if sum([len(batch.puts) for batch in (view.forming, *view.inflight)]) >= THRESHOLDS.bulk_writes:
            reached("searches shorten the slices of a bulk load")
            self._restore_slices()
            self.slice_divisor = _SHORT_SLICE_DIVISOR
            self._slices_timer = asyncio.get_running_loop().call_later(_SHORT_SLICES_SECONDS, self._restore_slices)

    def _restore_slices(self) -> None:
        if self._slices_timer is not None:
            self._slices_timer.cancel()
        self.slice_divisor, self._slices_timer = 1, None

    def _note_progress(self, chore: Chore, *, is_busy: bool) -> None:
        chore.stepped_at = asyncio.get_running_loop().time()
        if not is_busy:
            chore.busy_since, chore.debt = None, 0
            self._lagging.pop(chore, None)
        elif chore.busy_since is None:
            chore.busy_since = chore.stepped_at
        elif chore.fed_by and (chore.busy_seconds * 1e9 >= THRESHOLDS.lagging_ns or self._is_urgent(chore)):
            self._lagging[chore] = None
        # Without debts, a batch does not pay for the hook.
        hooks = self._store.hooks.before_proposal
        if self._lagging and self._add_debts not in hooks:
            hooks.append(self._add_debts)
        elif not self._lagging and self._add_debts in hooks:
            hooks.remove(self._add_debts)
        self._update_writes_wait()

    def _add_debts(self, sign: int = 1) -> None:
        """Charge the forming batch to the chores that have been busy for long."""
        reached("writers run up a debt with background work")
        written = [key for key, value in self._store.view.forming.puts.items() if value is not None]
        for chore in self._lagging:
            chore.debt += sign * _DEBT_PER_RECORD * sum(key.startswith(chore.fed_by) for key in written)
        self._update_writes_wait()

    def _update_writes_wait(self) -> None:
        is_behind = False
        for chore in self.chores if self._tasks else ():
            chore.bound_debt_wait()
            is_behind = is_behind or chore.holds_writers
        is_behind = self._gate.holds(is_behind)
        if is_behind:
            reached("writes wait for background work")
        step_is_next = bool(self._turns) and not self._writers_first.is_given
        must_wait = is_behind or step_is_next or self._store.view.overloaded or self._precedence.is_given
        if must_wait != self._jobs.writes_wait:
            self._jobs.hold_writes(must_wait)
            self.on_writes_wait()

    # backlogs

    def backlog_of(self, chore: Chore) -> float:
        """Return the chore's last known backlog; 0 on a node that is not the leader, or whose state cannot be read."""
        try:
            return (self._store.serving and self._backlogs.get(chore.name, chore.backlog)) or 0
        except KvError:
            return 0

    def sample_backlogs(self) -> None:
        for chore in self.chores:
            chore.note_backlog(self.backlog_of(chore))

    async def _sample_backlogs(self) -> None:
        while True:
            await asyncio.sleep(SAMPLE_SECONDS)
            self.sample_backlogs()

    def warnings(self) -> list[Problem]:
        problems = []
        for chore in self.chores:
            if chore.lack and self._store.serving:
                problems.append(Problem(Code.WORK_LACKS_ROOM, f"the background work {chore.name} waits: {chore.lack}"))
            elif chore.keeps_growing and (backlog := self.backlog_of(chore)):
                text = f"the backlog of {chore.name} keeps growing: {backlog:.0f} {chore.unit}"
                problems.append(Problem(Code.BACKLOG_GROWS, text))
        return problems
