"""Ready: the work that the core returns, and the order in which the caller must do it.

This corresponds to etcd's "asynchronous storage writes":

1. Send `messages` immediately. They do not depend on the disk of this node, such as the appends and heartbeats of a
   leader (thesis 10.2.1).
2. Write `snapshot`, `hard_state` and `entries` to the disk as one atomic unit, in the order of `number`. Several writes
   may be in progress as long as they complete in this order. After a write is durable, call
   `RawNode.persisted(number)`. A snapshot replaces the state, so drop committed entries that are not applied yet.
3. Only then send `messages_after_append`. These are vote requests, votes and acknowledgements of appends, which are
   only true once everything up to this Ready is on disk (thesis 3.8).
4. Apply `committed` to the state machine in order, then call `RawNode.applied_to(index)`. For a CONFIG entry, decode it
   and call `apply_conf_change` before applying the next one. Entries may be applied before they are on the local disk,
   because a majority has them. But the resulting state may only be written to the disk after the local log has them.
5. Answer the reads in `read_states` once the state machine has applied their index.

Every piece of work is returned only once.
"""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.raft.types import Entry, HardState, Message, ReadState, SnapshotMeta


@dataclass(unsafe_hash=True, slots=True)
class Ready:
    number: int
    """Counts the Readies of a RawNode from 1."""
    messages: tuple[Message, ...] = ()
    snapshot: SnapshotMeta | None = None
    """Install this snapshot before `entries`. The transport has received its data separately."""
    hard_state: HardState | None = None
    entries: tuple[Entry, ...] = ()
    """Append these entries. If the log already has entries from entries[0].index on, they are replaced."""
    messages_after_append: tuple[Message, ...] = ()
    committed: tuple[Entry, ...] = ()
    read_states: tuple[ReadState, ...] = ()
    role_changed: bool = False
    """The role, the term or the known leader differs from the previous Ready."""

    @property
    def must_sync(self) -> bool:
        """Whether there is anything to write. A new commit index alone is written together with the next change, unless
        it commits a membership change."""
        return bool(self.entries) or self.hard_state is not None or self.snapshot is not None
