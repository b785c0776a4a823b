"""Takes a damaged state out of use, so that a snapshot replaces it (docs/decisions/0116-damaged-states.md).

A request may meet the damage halfway. So a leader at once behaves like one that was deposed without knowing it: it has
no lease, and can neither propose entries nor confirm reads. No reply and no write gets out, and the requests are
repeated at the next leader. The rest is done in a turn of its own.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress

from elastickv.errors import KvError
from elastickv.kv.replication.executor import Executor
from elastickv.marks import reached
from elastickv.raft.types import Role
from elastickv.runtime.replica import Replica


class StateRepair:
    def __init__(
        self, replica: Replica, executor: Executor, hand_over: Callable[[str], bool], process_soon: Callable[[], None]
    ) -> None:
        self._replica = replica
        self._executor = executor
        self._hand_over = hand_over
        self._process_soon = process_soon
        self._thread = threading.get_ident()
        self._handed_over_term = 0
        replica.on_damage = self._found

    def _found(self, reason: str) -> None:
        """Take the state out of use when damage is found. May be called on any thread."""
        replica = self._replica
        if threading.get_ident() != self._thread:
            replica.loop.call_soon_threadsafe(self._found, reason)
        elif not (replica.damage or replica.paused):  # while paused, a snapshot replaces the state anyway
            replica.distrust_state(reason)
            replica.node.damaged = True
            self._executor.give_up_lease()
            replica.loop.call_soon(self._withdraw)

    def _withdraw(self) -> None:
        with suppress(KvError):
            self._replica.engine.refresh()  # after a damaged page, LMDB refuses all reads of that transaction
        self._executor.end()
        self.tick()
        self._replica.notify()

    def tick(self) -> None:
        """Give up the leadership if the state is damaged. A candidate may still win its election after the damage."""
        replica, node = self._replica, self._replica.node
        if not replica.damage or node.role is not Role.LEADER or node.transferring:
            return
        if self._handed_over_term != node.term and self._hand_over("the state is damaged"):
            reached("a leader hands over because its state is damaged")
            self._handed_over_term = node.term
        else:
            node.step_down()
            self._process_soon()
