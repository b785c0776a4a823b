"""When a follower may answer reads of Redis clients itself (see `kv.replication.local_reads`).

It may not while the leader must know of reads, because they protect a key from eviction or cause a keyspace event.
"""

from __future__ import annotations

from elastickv.kv.replication.local_reads import LocalReads
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.values.eviction import NO_EVICTION


class FollowerReads(LocalReads):
    def __init__(self, state: ServerState) -> None:
        super().__init__(state.store, state.clock)
        self._state = state

    @property
    def allowed(self) -> bool:
        state = self._state
        if state.databases.in_job:  # of the time as the leader; it is about to be discarded
            return False
        return super().allowed and state.databases.eviction.policy == NO_EVICTION and not state.notifier.shows_misses

    def prepare(self) -> None:
        self._state.databases.follow()
