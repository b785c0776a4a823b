"""Measures the changes that this node has yet to write to its state, and says how fast it can take further ones.

The applied and the frozen layer may each take almost half of the memory for unflushed changes. The frozen layer is
freed only at the end of its flush, but the *backlog* counts just its unwritten part. So the backlog sinks with each
commit, and new changes need not wait for a whole flush. With the default base size of 32 MB:

| backlog | what happens |
|---|---|
| up to 64 MB | Nothing. |
| up to 112 MB | The node is *behind*. If it leads, or a majority needs it, writes slow down (`runtime.throttle`). |
| more | The node is *full*. Unless it serves, entries then wait in its log (`repair.backpressure`). |

See docs/decisions/0151-backlog.md.
"""

from __future__ import annotations

import logging
from math import exp2, inf
from typing import Final

from elastickv.kv.replication.executor import SLOW_BYTES_PER_SECOND
from elastickv.problems import NO_PROBLEM, Code, Problem
from elastickv.runtime.replica import Replica
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

_BEHIND_SHARE: Final = 4 / 16
_FULL_SHARE: Final = 7 / 16
"""The shares of `most_unflushed_bytes` at which a node is behind, and full. The rest is for the entries in flight."""
_LEAST_COMMIT_SHARE: Final = 1 / 256
"""A smaller commit counts as this large, because its time is that of the syncs, and says little about throughput."""
_LEAST_SECONDS: Final = 1e-6
_KEPT_SHARE: Final = 0.75
"""The weight of the earlier commits in the measured throughput."""
_BUFFER_SHARE: Final = 4
"""A flush that writes much more than its frozen layer counts as a quarter of a full backlog. The writes meanwhile then
get their room evenly."""
_HIGHEST_FACTOR: Final = 4
"""A node that is just behind takes this many times its measured throughput, and at least its room in a second."""
_DOUBLING_SECONDS: Final = 0.5
_DOUBLINGS: Final = 5
"""The rate of a node that is no longer behind doubles this often before it is unlimited. The leader hears the rate only
with each heartbeat, and unlimited writes could fill the whole room in between."""
_CALM_SECONDS: Final = 5.0
_LASTING_SECONDS: Final = 10.0
"""A node warns when it has been behind for `_LASTING_SECONDS`, without a break of `_CALM_SECONDS`."""


def most_unflushed_bytes(memtable_bytes: int) -> int:
    """Return the limit for the applied and the frozen layer together."""
    return THRESHOLDS.unflushed_memtables * memtable_bytes


class Backlog:
    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self.most_bytes = most_unflushed_bytes(replica.settings.memtable_bytes)
        self.behind_bytes = int(_BEHIND_SHARE * self.most_bytes)
        self.full_bytes = int(_FULL_SHARE * self.most_bytes)
        self.unapplied_bytes = 0
        """The size of the committed entries that wait in the log for room in the backlog."""
        self.warning = NO_PROBLEM
        self._work_bytes = self._work_keys = self._written_keys = 0
        """What the running flush has to write, and how far it is."""
        self._commit_since: float | None = None
        self._measured_bytes = _LEAST_COMMIT_SHARE * self.most_bytes
        self._measured_seconds = self._measured_bytes / SLOW_BYTES_PER_SECOND
        self._behind_since = self._behind_at = -inf

    # what the flusher does

    def expect(self, size_bytes: int, keys: int) -> None:
        """Note how much the running flush is going to write; zeros when it has ended."""
        self._work_bytes, self._work_keys, self._written_keys = size_bytes, keys, 0
        self._commit_since = None

    def begin_commit(self) -> None:
        self._commit_since = self._replica.clock.monotonic()

    def end_commit(self, keys: int) -> None:
        began, self._commit_since = self._commit_since, None
        if began is not None and keys and self._work_keys:
            self._written_keys += keys
            size_bytes = max(self._work_bytes * keys / self._work_keys, _LEAST_COMMIT_SHARE * self.most_bytes)
            self._measured_bytes = _KEPT_SHARE * self._measured_bytes + size_bytes
            self._measured_seconds = _KEPT_SHARE * self._measured_seconds + self._replica.clock.monotonic() - began

    # the measures

    @property
    def size_bytes(self) -> int:
        view = self._replica.view
        if view.frozen is None:
            return view.applied.size_bytes
        weight = max(view.frozen.size_bytes, min(self._work_bytes, self.full_bytes // _BUFFER_SHARE))
        if self._work_keys:
            weight = weight * max(self._work_keys - self._written_keys, 0) // self._work_keys
        # Large entries can make a frozen layer larger than a full backlog. That part takes memory until the end.
        return view.applied.size_bytes + max(weight, view.frozen.size_bytes - self.full_bytes)

    @property
    def is_behind(self) -> bool:
        return self.size_bytes > self.behind_bytes or self.unapplied_bytes > 0

    @property
    def is_full(self) -> bool:
        return self.size_bytes >= self.full_bytes

    @property
    def bytes_per_second(self) -> float:
        """How fast this node can take further changes; infinite unless it is behind, or just was.

        The rate falls with the square of the room that is left. So the room lasts through a commit of any length, and
        the writers wait often and briefly, instead of once and for long."""
        whole_room, room = self.full_bytes - self.behind_bytes, max(self.full_bytes - self.size_bytes, 0)
        if self.unapplied_bytes:
            return self._throughput / 2  # so that the node catches up
        highest = max(whole_room, _HIGHEST_FACTOR * self._throughput)
        if room < whole_room:
            return highest * (room / whole_room) ** 2
        seconds = self._replica.clock.monotonic() - self._behind_at
        return inf if seconds > _DOUBLINGS * _DOUBLING_SECONDS else highest * exp2(seconds / _DOUBLING_SECONDS)

    @property
    def seconds(self) -> float:
        """How long the disk needs for the backlog, at the speed of its last commits."""
        running = 0.0 if self._commit_since is None else self._replica.clock.monotonic() - self._commit_since
        return max((self.size_bytes + self.unapplied_bytes) / self._throughput, running)

    @property
    def _throughput(self) -> float:
        return self._measured_bytes / max(self._measured_seconds, _LEAST_SECONDS)

    def tick(self, now: float) -> None:
        """Update the warning."""
        is_calm = now - self._behind_at > _CALM_SECONDS
        if self.is_behind:
            self._behind_since, self._behind_at = now if is_calm else self._behind_since, now
            if not self.warning and now - self._behind_since >= _LASTING_SECONDS:
                directory = self._replica.data_dir.state_dir
                text = f"disk behind: changes arrive faster than they can be written to {directory}"
                self.warning = Problem(Code.DISK_BEHIND, text)
                _log.warning("%s; this node falls behind, or writes slow down if the cluster needs it", text)
        elif is_calm and self.warning:
            self.warning = NO_PROBLEM
            _log.info("the disk keeps up with the changes again")
