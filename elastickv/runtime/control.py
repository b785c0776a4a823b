"""Implements `kv.ports.ClusterControl` for a group."""

from collections.abc import Callable

from elastickv.observability.status import ClusterStatus, Facts, RaftStatus
from elastickv.runtime.group import Group
from elastickv.runtime.operations.copies import Copies
from elastickv.runtime.operations.leadership import Leadership
from elastickv.runtime.operations.member_changes import MemberChanges
from elastickv.runtime.operations.time_correction import TimeCorrections
from elastickv.runtime.status import raft_status_of, status_of


class GroupControl(MemberChanges, Leadership, Copies, TimeCorrections):
    def __init__(self, group: Group, shutdown: Callable[[], None], facts: Callable[[], Facts] = Facts) -> None:
        super().__init__(group)
        self._shutdown = shutdown
        self._facts = facts

    def raft_status(self) -> RaftStatus:
        return raft_status_of(self._group)

    def status(self) -> ClusterStatus:
        return status_of(self._group, self._facts())

    async def shutdown(self) -> None:
        self._shutdown()
