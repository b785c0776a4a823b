"""Takes from the entries that wait in the log (`backpressure`) what must not wait for a slow disk.

- Members: Raft lets no node with an unapplied change of the members start an election. If that node has the longest
  log, it votes for no other either, and the cluster has no leader.
- Records that are observed early, such as the Redis users: a node would accept a password long after its revocation.

The state changes only when the entries are applied, so a flush never contains a later entry than it says.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from elastickv.marks import reached
from elastickv.raft.types import Entry, EntryKind
from elastickv.runtime.replica import Replica
from elastickv.storage.codec import decode_conf_change, effects_in

_PAGE_BYTES: Final = 1 << 20


class Preview:
    def __init__(self, replica: Replica, on_members: Callable[[], None]) -> None:
        self._replica = replica
        self._on_members = on_members

    def advance(self, seconds: float) -> None:
        """Read the entries that are new since the last call, for about this long at most."""
        replica = self._replica
        if replica.lacks_metadata or replica.awaits_snapshot:
            return
        end = replica.clock.monotonic() + seconds
        while entries := replica.node.preview(_PAGE_BYTES):
            for entry in entries:
                if entry.kind is EntryKind.CONFIG:
                    self._change_members(entry)
                replica.machine.preview(entry.index, effects_in(entry))
            if replica.clock.monotonic() >= end:
                break

    def _change_members(self, entry: Entry) -> None:
        reached("a change of the members takes effect while its entry waits in the log")
        replica, change = self._replica, decode_conf_change(entry.data)
        with suppress(ValueError):  # an invalid change has no effect on any node
            replica.node.apply_previewed_change(entry.index, change)
        replica.previewed_members = replica.node.conf_state, entry.index
        self._on_members()
