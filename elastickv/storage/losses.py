"""Detects at the start whether the data directory has lost a part of the log or of the state.

A voter that lost entries of its log has forgotten votes and acknowledgements. If it went on as before, it could help to
elect a leader without committed entries. A loss shows in one of these ways:

- identity.json says that the log has entries, but the log is empty: it was deleted or replaced.
- This node wrote the state up to an entry that its log does not have: the log was deleted, or an old copy was restored.
  Normally every entry is written to the log before the state. (After a crash while a snapshot was being installed, the
  state is also ahead of the log, but then another node is recorded as its writer.)
- The first entry of the log comes after the end of the state: the state was deleted, an old copy was restored, or a
  part of the log was damaged. When the log still has all entries after the end of the state, nothing is lost, because
  they are applied again.

An old copy of the whole data directory looks consistent. The leader notices that such a node has lost entries that it
had acknowledged (`raft.leader`), refuses its connections and reports the reason to it (`transport.base.LOST_LOG`). The
node believes this only if its log lacks the entry that the leader's heartbeats name.
When the leader is down, the record in `runtime.members.acknowledged` prevents that the node helps to elect a wrong
leader.
"""

from __future__ import annotations

from typing import Final, Protocol

from elastickv.raft.storage import LogStorage
from elastickv.storage.engine import Applied

AWAITS_SNAPSHOT: Final = "this node has deleted its old state to make room for a snapshot, which it does not have yet"
"""The problem of a node that has deleted its state (`runtime.repair.making_room`). This is no loss of data, because the
node still has its log, but the state cannot be used."""


class Log(LogStorage, Protocol):
    @property
    def begun(self) -> bool: ...
    @property
    def damage(self) -> str: ...


class Identity(Protocol):
    @property
    def instance(self) -> str: ...
    @property
    def cluster_id(self) -> str: ...
    @property
    def log_began(self) -> bool: ...


def lost_part(identity: Identity, log: Log, applied: Applied) -> str:
    """Describe to the operator which part of the data is lost; empty when nothing is."""
    first, last = log.first_index(), log.last_index()
    if not log.begun and (applied.index or (identity.log_began and identity.cluster_id)):
        return "the log is missing"
    if applied.index < first - 1:
        reason = log.damage or "the state is missing or old"
        return f"{reason}: the state ends at index {applied.index}, but the log begins at {first}"
    if applied.writer == identity.instance and not has_entry(log, applied):
        return f"the end of the log is missing: it ends at index {last}, but it had entry {applied.index} before"
    return ""


def has_entry(log: LogStorage, applied: Applied) -> bool:
    """Report whether the log contains the last entry of the state, or directly continues it."""
    return log.first_index() - 1 <= applied.index <= log.last_index() and log.term(applied.index) == applied.term
