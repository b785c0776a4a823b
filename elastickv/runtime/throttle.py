"""Slows the writes of the leader down to what its own disk and the disks of a majority sustain.

Each node says how many bytes of changes it can take in a second (`disk.backlog`). The leader gives the executor that
much *credit*, and clients and background work wait while the credit is used up. A follower that no majority needs is
left out, and falls behind.
"""

from __future__ import annotations

import logging
from math import inf
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.executor import Executor
from elastickv.marks import reached
from elastickv.problems import Code
from elastickv.runtime.disk.backlog import Backlog
from elastickv.runtime.leadership.fitness import Fitness
from elastickv.runtime.replica import Replica

_log = logging.getLogger(__name__)

_DEBT_SHARE: Final = 1 / 16
_SAVED_SECONDS: Final = 0.1
"""Unused credit is kept for this long."""
_SAVED_SECONDS_IF_SLOW: Final = 0.5
"""Credit up to the largest debt is kept longer. A slow disk takes that long for one entry, and the writers would
otherwise wait for the entry and then again for their credit."""


class Throttle:
    def __init__(self, replica: Replica, executor: Executor, backlog: Backlog, fitness: Fitness) -> None:
        self._replica = replica
        self._executor = executor
        self._backlog = backlog
        self._fitness = fitness
        self._ticked_at = self._had_credit_at = replica.clock.monotonic()
        self._refusal: KvError | None = None

    def tick(self, now: float) -> None:
        executor, settings = self._executor, self._replica.settings
        # A pause of this process is no time in which the disks have failed to make room.
        seconds, self._ticked_at = now - self._ticked_at, now
        self._had_credit_at += max(seconds - settings.election_timeout, 0.0)
        rate, member = self._limit()
        if rate == executor.credit_bytes == inf:
            self._had_credit_at = now
            return
        # The backlog itself soon shows a large write, so its debt would count twice.
        most_debt = _DEBT_SHARE * self._backlog.full_bytes
        credit = max(executor.credit_bytes, -most_debt)
        most_credit = max(rate * _SAVED_SECONDS, min(rate * _SAVED_SECONDS_IF_SLOW, most_debt))
        executor.credit_bytes = inf if rate == inf else min(credit + rate * seconds, most_credit)
        if executor.credit_bytes > 0:
            self._had_credit_at = now
            self._accept()
        elif now - self._had_credit_at > settings.slow_disk_seconds and executor.refusal is None:
            self._refuse(member)
        executor.check_load()

    def _limit(self) -> tuple[float, str]:
        """Return the bytes that may be written in a second, and the member whose disk decides that."""
        own_id = self._replica.settings.node_id
        if not self._executor.serving:
            return inf, own_id
        own, (member, report) = self._backlog.bytes_per_second, self._fitness.slowest_needed()
        if report.bytes_per_second < own:
            reached("writes slow down for the disk of a follower")
            return report.bytes_per_second, member
        return own, own_id

    def _refuse(self, member: str) -> None:
        """End the waiting, so that the clients learn the reason."""
        reached("writes are refused, because a disk has made no room")
        seconds = self._replica.settings.slow_disk_seconds
        reason = f"disk behind: the disk of {member} has made no room for further writes in {seconds:g} s"
        _log.error("writes are refused: %s", reason)
        self._refusal = KvError(Fault.OVERLOAD, f"{reason}; nothing was done", code=Code.DISK_BEHIND)
        self._executor.refusal = self._refusal

    def _accept(self) -> None:
        refusal, self._refusal = self._refusal, None
        if refusal is not None and self._executor.refusal is refusal:
            self._executor.refusal = None
            _log.warning("writes are accepted again")
