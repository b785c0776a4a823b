"""Notices a disk that completes no writes, and transfers the leadership away from a full, broken or stalled disk.

A leader whose syncs hang still sends heartbeats, so nobody replaces it. The followers commit without it for a while,
but it cannot flush its state, and all writes stop when its memory is full.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from pathlib import Path
from typing import Final

from elastickv.kv.replication.executor import SLOW_BYTES_PER_SECOND
from elastickv.marks import reached
from elastickv.problems import Code, Problem
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica
from elastickv.storage.log.writer import LogWriter

_log = logging.getLogger(__name__)

_FULL_SECONDS: Final = 30.0
"""A leader with a full disk transfers its leadership at most this often."""
_SLOW_PAGES_PER_SECOND: Final = 50
"""A disk that reads and writes this many scattered pages still makes progress. Each key of a commit may need one."""


class DiskFaults:
    def __init__(
        self,
        replica: Replica,
        writer: LogWriter,
        flushing: Flusher,
        reserve: Reserve,
        hand_over: Callable[[str], bool],
    ) -> None:
        self._replica = replica
        self._writer = writer
        self._flushing = flushing
        self._reserve = reserve
        self._hand_over = hand_over
        self._limit = max(replica.settings.request_timeout, replica.settings.election_timeout)
        """A small write to the log that takes longer than this has stalled."""
        self.stalled = ""
        """Which write has stalled; empty when none has."""
        self._log_stalled = False
        self._ticked_at = 0.0
        self._running_since = 0.0
        """When the last pause of the whole process ended. Such a pause does not count towards the duration
        of a write."""
        self._may_yield_at = 0.0

    @property
    def problem(self) -> Problem:
        return Problem(Code.DISK_STALLED, self.stalled) if self.stalled else self._reserve.problem

    @property
    def can_commit(self) -> bool:
        """Whether the log and the state can be written, at least for deletes."""
        return not self.stalled and self._reserve.accepts_deletes

    def tick(self, now: float, *, serving: bool) -> None:
        if now - self._ticked_at > self._replica.settings.election_timeout:
            self._running_since = now
        self._ticked_at = now
        self._check_writes(now)
        if serving and self.problem and now >= self._may_yield_at:
            self._yield_leadership(now)

    def _check_writes(self, now: float) -> None:
        data_dir, writer = self._replica.data_dir, self._writer
        log_limit = self._limit + writer.writing_bytes // SLOW_BYTES_PER_SECOND
        stalled = self._overdue(data_dir.log_dir, writer.writing_since, log_limit, now)
        self._log_stalled = bool(stalled)
        state_limit = self._replica.settings.slow_disk_seconds + self._flushing.writing_keys // _SLOW_PAGES_PER_SECOND
        stalled = stalled or self._overdue(data_dir.state_dir, self._flushing.writing_since, state_limit, now)
        if stalled and not self.stalled:
            _log.error("%s", stalled)
        elif self.stalled and not stalled:
            _log.warning("the disk completes writes again")
        if stalled != self.stalled:
            self.stalled = stalled
            self._replica.notify()

    def _overdue(self, directory: Path, since: float | None, limit: float, now: float) -> str:
        if since is None or now - max(since, self._running_since) <= limit:
            return ""
        return f"disk stalled: a write to {directory} has not ended within {limit:g} s"

    def _yield_leadership(self, now: float) -> None:
        """Transfer the leadership to a voter that is better off.

        A follower may notice the same fault only when it leads, so each node waits for a while before it does this
        once more. If all disks are full, a transfer would gain nothing, and would interrupt the deletes.
        """
        node = self._replica.node
        # Without its log this node cannot vote. If the other voters commit nothing without this node, they cannot elect
        # a leader either, and the transfer would only end the reads.
        if self._log_stalled and node.commit <= node.durable_index:
            return
        fault = "has stalled" if self.stalled else "is broken" if self._reserve.broken else "is full"
        if self._hand_over(f"the disk {fault}"):
            reached("a leader hands over because of its disk")
            self._may_yield_at = now + (self._limit if self.stalled else _FULL_SECONDS)
        elif self.can_commit:
            reached("a full leader stays, because no other voter has space")
