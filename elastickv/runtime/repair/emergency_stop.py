"""Stops this node after an error that has interrupted a change in its memory, such as a MemoryError or a bug.

An entry may be applied halfway then, or the Raft core may have handed out entries that nobody has written. The log and
the state on disk are intact, so a restart repairs the node. Until the process has ended, nothing may leave its memory:
the node does no work of the Raft core, flushes nothing, and answers no request from its data.
"""

from __future__ import annotations

import logging
import sys

from elastickv.errors import KvError
from elastickv.kv.replication.executor import Executor
from elastickv.marks import reached
from elastickv.runtime.replica import Replica
from elastickv.runtime.states import Condition

_log = logging.getLogger(__name__)


class EmergencyStop:
    def __init__(self, replica: Replica, executor: Executor) -> None:
        self._replica = replica
        self._executor = executor
        replica.on_error = self._begin

    def _begin(self, error: BaseException) -> None:
        """Begin to stop the node. A request may be running, so the executor is ended in a later turn of the
        event loop."""
        replica = self._replica
        if replica.condition is Condition.UNCERTAIN:
            return
        reached("a node stops because of an unexpected error")
        replica.distrust_memory()
        self._executor.give_up_lease()
        replica.loop.call_soon(self._end_requests)
        _log.critical("this node must stop because of an unexpected error", exc_info=error)
        # Everybody can read the reason in the status, and the text of an arbitrary exception may have a key or a value.
        reason = str(error) if isinstance(error, (OSError, KvError)) else ""
        replica.fatal(f"this node must stop because of an unexpected error: {reason or type(error).__name__}")

    def _end_requests(self) -> None:
        self._executor.end()
        self._executor.history_skipped(sys.maxsize)  # this process will not learn which entries are committed
