"""Sets the cluster time to the clocks of a majority, at an operator's request (docs/decisions/0070-cluster-time.md).

Setting it back is one write. A node's time follows from the record in its own view, so the time and the data change
together, whether the node executes the write, applies it, drops it, or receives it in a snapshot.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.background.steps import StepLimits
from elastickv.kv.cold.fetching import Span
from elastickv.kv.keyspace import BACKUP_KEY, read_u64, u64
from elastickv.kv.ports import TimeCorrection
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.runtime.operations.base import POLL_SECONDS, Operations
from elastickv.runtime.store import GroupStore

_log = logging.getLogger(__name__)

_OBSTACLES: Final = "it waits for a majority, long commands, CLIENT PAUSE and the deletion of expired Redis keys"


@dataclass(slots=True)
class _Step:
    result: TimeCorrection | None = None
    after_commit: list[Callable[[], None]] = field(default_factory=list)
    wanted: list[bytes | Span] = field(default_factory=list)
    """The records that the next step needs from the disk."""


class TimeCorrections(Operations):
    async def correct_time(self, *, dry_run: bool = False, timeout: float | None = None) -> TimeCorrection:
        return await self._bounded(
            "the correction of the time",
            self._correct(dry_run),
            timeout,
            lambda: _OBSTACLES,
        )

    async def _correct(self, dry_run: bool) -> TimeCorrection:
        store = GroupStore(self._group)
        while True:
            self._require_leader()
            step = await store.execute(partial(self._step, dry_run))
            for announce in step.after_commit:
                announce()
            if step.result is not None:
                return step.result
            reached("a correction of the time waits for the deletion of expired keys")
            if step.wanted:
                await store.view.cold.wait_for(store.view.flushed, step.wanted, is_own=True)
            await asyncio.sleep(0 if step.after_commit else POLL_SECONDS)

    def _step(self, dry_run: bool, view: View) -> _Step:
        replica = self._replica
        view.get(CORRECTIONS_KEY)  # the time may be right only because of a write that is not committed yet
        error = replica.clock.error(replica.peers.voters)
        if error is None:
            raise KvError(
                Fault.CONFLICT,
                "the time is not corrected, because the clocks of no majority of the voters agree within "
                "--maxClockOffset; synchronize them (NTP), and start the voters that are down",
            )
        result = TimeCorrection(view.now_ms, view.now_ms - round(error * 1000))
        if dry_run or not error:
            return _Step(result)
        if error > 0:
            return self._set_back(view, result)
        replica.clock.jump_ahead(-error)
        view.timestamp()  # later leaders begin after this timestamp
        return _Step(result)

    def _delete_expired(self, view: View, step: _Step) -> bool:
        """Take a step like those of background work (`steps`). Returns whether no expired records are left."""
        former = view.read_as(limits := StepLimits(view))
        try:
            return all(expire(step.after_commit) for expire in self._group.executor.hooks.before_setting_time_back)
        finally:
            view.reader, step.wanted = former, limits.waits.wanted
            view.cold.notice_faults()

    def _set_back(self, view: View, correction: TimeCorrection) -> _Step:
        step = _Step()
        if not self._delete_expired(view, step):
            return step
        if correction.after_ms < 0:
            raise KvError(Fault.CONFLICT, "the time is not corrected, because the clocks are before 1970")
        corrections = Corrections((*view.corrections.steps, (view.steady_ms, correction.after_ms)))
        view.put(CORRECTIONS_KEY, corrections.encode())
        if read_u64(view.get(BACKUP_KEY) or u64(0)) > correction.after_ms:
            view.put(BACKUP_KEY, u64(correction.after_ms))  # otherwise the old time would hide all newer backups
        view.pin()
        view.check_size()  # nothing may fail after the time has changed
        self._replica.use_corrections(corrections)
        _log.warning("the cluster time is set back by %.3f s", (correction.before_ms - correction.after_ms) / 1000)
        reached("the cluster time is set back")
        step.result = correction
        return step
