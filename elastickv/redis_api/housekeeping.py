"""The writes that the leader makes by itself: it expires keys and hash fields, evicts keys, and deletes what FLUSHDB
and deleted collections have left behind."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from functools import partial

from elastickv.errors import KvError
from elastickv.kv.view import View
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Event
from elastickv.redis_api.values import field_expiry
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)


class Housekeeping:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._loop = asyncio.get_running_loop()
        self.idle_seconds = 0.1
        self._eviction_scheduled = False
        self._next_eviction_at = 0.0
        self._evictions: set[asyncio.Task[None]] = set()
        """The loop itself keeps only weak references to tasks."""
        state.store.hooks.before_setting_time_back.append(self._expire_all)

    async def run(self) -> None:
        """Work until the task is cancelled."""
        store, databases = self._state.store, self._state.databases
        while True:
            await asyncio.sleep(self.idle_seconds)
            try:
                while store.accepts_writes:
                    expired = await self.expire(THRESHOLDS.cleared_records)
                    purged = await store.execute(lambda view: databases.purge(THRESHOLDS.cleared_records))
                    if not purged and not (expired and databases.clearing.overdue):
                        break
                    await asyncio.sleep(0)
            except KvError as error:
                log.debug("background work was interrupted: %s", error)
            except Exception:
                log.exception("background work failed")

    async def expire(self, limit: int) -> int:
        """Delete at most `limit` expired keys, and expired fields of at most as many hashes. Publishes the
        notifications, and returns about how many were deleted."""
        state = self._state
        if state.pause.active:
            return 0  # as in Redis, nothing changes during CLIENT PAUSE
        expired, events = await state.store.execute(lambda _: self._cycle(limit))
        state.pubsub.publish_all(events)
        return expired

    def _cycle(self, limit: int) -> tuple[int, list[Event]]:
        databases, state = self._state.databases, self._state
        started = state.stopwatch_ns()
        removed = databases.expire_due(limit)
        removed += field_expiry.expire_due(databases, min(limit, THRESHOLDS.cleared_hashes), THRESHOLDS.cleared_records)
        spent = state.stopwatch_ns() - started
        state.stats.expiry_ns += spent
        state.logs.latency_of("expire-cycle", spent)
        return removed, state.take_outgoing()

    def _expire_all(self, after_commit: list[Callable[[], None]]) -> bool:
        state = self._state
        if state.pause.active or state.databases.in_job:  # a job would go on with the time at which it has begun
            return False
        after_commit.append(partial(state.pubsub.publish_all, self._cycle(THRESHOLDS.cleared_records)[1]))
        return not state.databases.clearing.overdue

    def evict_soon(self) -> None:
        state = self._state
        ready = not self._eviction_scheduled and self._loop.time() >= self._next_eviction_at
        if ready and state.store.serving and not state.pause.active:
            self._eviction_scheduled = True
            task = self._loop.create_task(self._evict())
            self._evictions.add(task)
            task.add_done_callback(self._evictions.discard)

    async def _evict(self) -> None:
        """Execute one eviction step. The next one may begin before this one is committed."""
        state = self._state
        self._eviction_scheduled = False

        def step(_: View) -> list[Event]:
            started = state.stopwatch_ns()
            state.memory.evict(state.stopwatch_ns)
            state.logs.latency_of("eviction-cycle", state.stopwatch_ns() - started)
            return state.take_outgoing()

        try:
            state.pubsub.publish_all(await state.store.execute(step))
        except KvError as error:
            log.debug("an eviction was interrupted: %s", error)
            # Wait before the next attempt, because each failed one makes clients lose their watched keys.
            self._next_eviction_at = self._loop.time() + 1
