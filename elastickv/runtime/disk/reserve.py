"""Keeps the reserve of free disk space: decides what this node gives up when the space runs out.

| free space (`space`) | what the node does |
|---|---|
| less than twice the reserve | It flushes often, which writes wait for, keeps no spare log entries, and ends backups. |
| less than 1.25 times the reserve | It ends the snapshots that it sends. Space is short (`kv.free_space`). |
| less than the reserve | It reports a problem. A leader refuses requests that add data, and hands over (`faults`). |
| a quarter less than that | A leader also refuses EXPIRE and all else that does not remove data. |
| half of the reserve, outside of the state | It ends long reads, such as KEYS, whenever the file of the state grows. |
| none | The log writer waits, so the node acknowledges nothing. A follower asks for a snapshot (`full_follower`). |

Reads, requests that remove data and flushes always continue, and a follower writes its log as long as it can.
"""

from __future__ import annotations

import logging
from contextlib import suppress
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.free_space import Left
from elastickv.kv.replication.executor import Executor
from elastickv.kv.views.view import MAX_BUFFERED
from elastickv.marks import reached
from elastickv.observability.texts import size_text
from elastickv.problems import NO_PROBLEM, Code, Problem
from elastickv.runtime.disk.free_pages import FreePages
from elastickv.runtime.disk.space import DiskSpace, measure, unallocated
from elastickv.runtime.replica import Replica
from elastickv.storage.codec import DamagedState
from elastickv.storage.io.durable import shows_broken_disk

_log = logging.getLogger(__name__)

_LAST_BYTES: Final = 8 << 20
"""A file system may refuse writes while it still reports this many bytes as free."""
_MAX_HALVINGS: Final = 8


class Reserve:
    def __init__(self, replica: Replica, executor: Executor) -> None:
        self._replica = replica
        self._executor = executor
        self.problem = NO_PROBLEM
        """Why this node refuses requests that add data when it is the leader; empty when it does not."""
        self.broken = False
        """Whether the problem is an error of the disk, and not a lack of space."""
        self.scarce = False
        """Whether less than twice the reserve is free."""
        self.allowance: int | None = None
        """`DiskSpace.allowance` while the space is scarce; otherwise None."""
        self.commit_keys = replica.settings.flush_chunk_keys
        """How many keys one commit may change. Limited by `DiskSpace.commit_keys` while the space is scarce."""
        self._free_when_full = 0
        """The largest part of the reserve that has been free for the state since the disk became full."""
        self._failed_flushes = 0
        """Consecutive failed flushes. Each failure halves the next commits, which then need fewer new pages."""
        self.free_and_total: tuple[int, int] | None = None
        """The free space and the size of the fullest file system in bytes, when they were checked last."""
        self.state_bytes = replica.engine.size_bytes()
        self.reclaimable_bytes = 0
        """The size of the free pages in the state, measured together with `state_bytes`."""
        self.is_locked_in_state = False
        """`DiskSpace.is_locked_in_state`."""
        self._lack_of_others = ""
        self._free_pages = FreePages(replica)
        self._log_problem = ""
        """Why the log writer waits; empty while it can write."""

    @property
    def accepts_deletes(self) -> bool:
        """Whether the log and the state can still be written."""
        return not (self.broken or self._log_problem or self._failed_flushes)

    def check(self) -> DiskSpace | None:
        """Measure the space, and start or stop refusing new data. Return None if the space cannot be measured now."""
        replica = self._replica
        if replica.paused or replica.damage:
            return None  # the engine is closed for a snapshot, or must not be read
        try:
            space = measure(replica, self._free_pages.fitting_bytes())
            self._free_pages.adapt(space)
        except DamagedState:
            return None
        except OSError as error:
            reason = f"the free space of the data directory cannot be determined: {error}"
            self._refuse_data(reason, Code.SPACE_UNKNOWN, broken=shows_broken_disk(error))
            return None
        room = space.tightest
        self.state_bytes, self.reclaimable_bytes = space.state_bytes, space.reclaimable_bytes
        self.scarce, self.is_locked_in_state = space.scarce, space.is_locked_in_state
        self.free_and_total = max(room.free, 0), room.total
        self._limit_writes(space)
        write_is_overdue = bool(self._log_problem) or replica.view.frozen is not None
        if self.broken and write_is_overdue:
            self._tell_background_work(space)
            return space
        if room.free < room.reserve or (self.broken and not space.ample):
            self._refuse_data(f"disk full: {room}{self._scattered_text(space)}")
        elif self.problem and space.ample and not write_is_overdue:
            _log.warning("the disk works again" if self.broken else "there is enough disk space again")
            self.broken = False
            self._set_problem(NO_PROBLEM)
        self._set_low(self._is_low(space))
        self._tell_background_work(space)
        return space

    def _scattered_text(self, space: DiskSpace) -> str:
        scattered_bytes, value_bytes = space.reclaimable_bytes - space.reusable_bytes, self._free_pages.value_bytes
        if not value_bytes or scattered_bytes < 1 << 20:
            return ""
        return f"; {scattered_bytes >> 20} MiB of free pages are too scattered for values of {size_text(value_bytes)}"

    def _tell_background_work(self, space: DiskSpace) -> None:
        room, state_room = self._replica.view.room, space.rooms[0]
        left = Left(state_room.free - state_room.reserve, state_room.reserve // 4)
        room.disk = left.exhausted() if self.problem else left
        room.free_page_bytes = space.reusable_bytes
        has_half = all(part.free >= part.reserve // 2 for part in (state_room, space.log_room))
        room.can_lend = has_half and self.accepts_deletes
        room.notice()

    def _is_low(self, space: DiskSpace) -> bool:
        """Whether the writes that a full disk permits have taken their quarter of what was left of the reserve.

        These writes get no second quarter after a few deletes, because the file of the state stays as large
        as it is."""
        state_room = space.rooms[0]
        if not self.problem:
            self._free_when_full = 0
            return False
        self._free_when_full = min(max(self._free_when_full, state_room.free), state_room.reserve)
        is_used_up = state_room.free < self._free_when_full * 3 // 4 or space.only_deletions_fit
        return is_used_up or self._failed_flushes > 0 or self._replica.view.reserve_is_low

    def _limit_writes(self, space: DiskSpace) -> None:
        """Bound the space that permitted writes take until their flush has ended."""
        replica = self._replica
        usual_keys = replica.settings.flush_chunk_keys
        self.allowance = self._executor.disk_allowance = space.allowance if space.scarce else None
        keys = min(usual_keys, space.commit_keys) if space.scarce else usual_keys
        self.commit_keys = max(keys >> min(self._failed_flushes, _MAX_HALVINGS), 1)
        replica.log.limit_files(self.allowance)
        replica.view.spare_bytes = max(space.rooms[0].free, 0) // 2 if space.scarce else MAX_BUFFERED
        self._executor.check_load()

    def _set_low(self, is_low: bool) -> None:
        view = self._replica.view
        if is_low != view.reserve_is_low:
            if is_low:
                reached("only removals may use the rest of the reserve")
            view.reserve_is_low = is_low
            for hook in self._executor.hooks.on_full:
                hook()

    def refuse_for_others(self, reason: str) -> None:
        """Refuse requests that add data, because other members lack space. An empty reason ends this."""
        if reason != self._lack_of_others:
            _log.warning("%s", f"this node refuses data: {reason}" if reason else "a majority has space again")
            self._lack_of_others = reason
            self._set_problem(self.problem)

    # readers of an old state

    def after_commit(self) -> None:
        """End the long reads before the next commit, if their pages may have made the file grow into the reserve."""
        self._free_pages.after_commit()
        if not self.scarce:
            return
        with suppress(OSError):  # `check` reports it
            size_before, self.state_bytes = self.state_bytes, self._replica.engine.size_bytes()
            if self.state_bytes > size_before and (room := unallocated(self._replica)).free < room.reserve // 2:
                for hook in self._executor.hooks.on_no_space_for_reads:
                    hook()

    def why_snapshot_must_not_be_repeated(self) -> str:
        """Return a description of the lacking space; empty if another transfer may begin. Each transfer that is ended
        for lack of space leaves a larger file, and the log needs half of the reserve. Raises OSError."""
        room = unallocated(self._replica)
        return str(room) if room.free < room.reserve * 3 // 4 else ""

    # writes that the disk has refused

    def state_refused(self, error: KvError) -> None:
        """Refuse requests that add data, because a flush has failed."""
        self._failed_flushes += 1
        self._executor.flush_fails = True
        self._refuse_data(error.message, broken=shows_broken_disk(error, may_be_short_write=self._state_cannot_grow()))

    def state_written(self) -> None:
        self._failed_flushes = 0
        self._executor.flush_fails = False

    def log_refused(self, error: KvError) -> None:
        """Refuse all writes, because the Raft log cannot be written. The log writer tries again by itself."""
        self._log_problem = error.message
        self._executor.refusal = KvError(Fault.DISK_FULL, error.message)
        self._refuse_data(error.message, broken=shows_broken_disk(error))
        self._executor.check_load()

    def log_recovered(self) -> None:
        """Accept writes again, because the Raft log can be written."""
        self._log_problem = ""
        self._executor.refusal = None
        self.check()

    def _state_cannot_grow(self) -> bool:
        """Whether the disk of the state is almost full. If so, an EIO from LMDB probably means a short write."""
        try:
            room = unallocated(self._replica)
        except OSError:
            return False
        return room.free < max(room.reserve, _LAST_BYTES)

    def _refuse_data(self, reason: str, code: Code = Code.DISK_FULL, *, broken: bool = False) -> None:
        if not self.problem or broken != self.broken:
            fault = "the disk is broken" if broken else "little disk space"
            _log.error("%s; as the leader, this node refuses requests that add data: %s", fault, reason)
        self.broken = broken
        self._set_problem(Problem(Code.DISK_BROKEN, f"disk broken: {reason}") if broken else Problem(code, reason))

    def _set_problem(self, problem: Problem) -> None:
        full = str(problem) or self._lack_of_others
        if (problem, full) != (self.problem, self._replica.view.full):
            self.problem, self._replica.view.full = problem, full
            for hook in self._executor.hooks.on_full:
                hook()
