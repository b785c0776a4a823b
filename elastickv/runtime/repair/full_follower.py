"""Lets a follower ask for a snapshot when its disk is so full that the entries which delete data cannot help it.

This is so if it cannot write its log or its state, or if the space of deleted data is locked in the file of its state.
It then takes no entries (`Core.cramped`), so that the others commit one that it lacks. Only such an entry allows it to
delete its state (`making_room`), which it does when the leader offers a snapshot that fits. If the others commit
nothing without it, they need it, and it takes entries again.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Final

from elastickv.marks import reached
from elastickv.process.retrying import Backoff
from elastickv.raft.types import NodeId, Role
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

_SNAPSHOT_BYTES_PER_SECOND: Final = 100 << 20
"""The space may come back at any time, so a follower first waits as long as a snapshot of its data would take."""
_FIRST_PAUSE_SECONDS: Final = 5.0
_LONGEST_PAUSE_SECONDS: Final = 60.0


class FullFollower:
    def __init__(self, replica: Replica, reserve: Reserve, is_connected: Callable[[NodeId], bool]) -> None:
        self._replica = replica
        self._reserve = reserve
        self._is_connected = is_connected
        self._ask_at: float | None = None
        """When this node asks, or has begun to; None while it needs no snapshot."""
        self._pauses = self._new_pauses()

    def _new_pauses(self) -> Backoff:
        """They are random, so that two followers do not always ask at the same time."""
        return Backoff(_FIRST_PAUSE_SECONDS, _LONGEST_PAUSE_SECONDS, self._replica.rng)

    def check(self) -> None:
        """Called about twice a second."""
        replica, node, now = self._replica, self._replica.node, self._replica.clock.monotonic()
        if replica.paused:
            return
        if not self._needs_snapshot():
            node.cramped, self._ask_at = False, None
        elif self._ask_at is None:
            data_bytes = max(self._reserve.state_bytes - self._reserve.reclaimable_bytes, 0)
            self._ask_at = now + THRESHOLDS.full_follower_ns / 1e9 + data_bytes / _SNAPSHOT_BYTES_PER_SECOND
            self._pauses = self._new_pauses()
        elif node.cramped:
            if self._is_of_more_use_with_entries(now - self._ask_at):
                reached("a full follower takes entries again, because the others need it")
                self._pause()
        elif now >= self._ask_at and self._has_majority_without_it():
            reached("a full follower asks for a snapshot")
            _log.warning("deleting data cannot free the disk of this node, so it asks for a snapshot")
            node.cramped, self._ask_at = True, now

    def snapshot_refused(self) -> None:
        """Note that a snapshot does not fit. A follower that can still write is then of more use with the entries."""
        if self._replica.node.cramped and self._reserve.accepts_deletes:
            self._pause()

    def state_replaced(self) -> None:
        self._ask_at = None

    def _pause(self) -> None:
        self._replica.node.cramped = False
        self._ask_at = self._replica.clock.monotonic() + self._pauses.next_pause()

    def _needs_snapshot(self) -> bool:
        replica, reserve = self._replica, self._reserve
        if replica.node.role is Role.LEADER or replica.damage or reserve.broken or not reserve.problem:
            return False
        if not replica.awaits_snapshot and replica.log.last_index() < replica.machine.snapshot_index:
            return False  # the log has not even taken the last snapshot, so another one would not help
        return not reserve.accepts_deletes or reserve.is_locked_in_state

    def _is_of_more_use_with_entries(self, asked_seconds: float) -> bool:
        replica = self._replica
        if not replica.node.is_left_behind:
            return asked_seconds > replica.settings.election_timeout
        # The leader may be unable to send a snapshot, or another voter may have failed meanwhile.
        is_in_vain = asked_seconds > _LONGEST_PAUSE_SECONDS or not self._has_majority_without_it()
        return is_in_vain and self._reserve.accepts_deletes

    def _has_majority_without_it(self) -> bool:
        voters = self._replica.peers.voters
        return sum(map(self._is_connected, voters - {self._replica.settings.node_id})) > len(voters) // 2
