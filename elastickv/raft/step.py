"""Handles a received message: applies the rules about terms, then calls the handler of the node's role.

`HANDLERS` contains every combination of role and kind, so that no message is ignored by accident.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.raft import candidate, follower, leader, voter
from elastickv.raft.core import Core
from elastickv.raft.types import NO_NODE, Kind, Message, Role

Handler = Callable[[Core, Message], None]

_VOTES: Final = (Kind.VOTE, Kind.PRE_VOTE)
_VOTE_REPLIES: Final = (Kind.VOTE_REPLY, Kind.PRE_VOTE_REPLY)
_FROM_LEADER: Final = (Kind.APPEND, Kind.HEARTBEAT, Kind.SNAPSHOT)


def step(core: Core, message: Message) -> None:
    kind, term = message.kind, message.term
    if message.reject and kind in _VOTE_REPLIES:
        candidate.learn_commit(core, message)
    if kind is not Kind.READ_INDEX:  # has no term
        if term < core.term:
            _on_old_term(core, message)
            return
        if kind in _VOTES and voter.must_ignore(core, message):
            return
        if term > core.term and not _is_for_future_term(message):
            # A node that sees a newer term adopts it (thesis 3.3).
            core.become_follower(term, message.sender if kind in _FROM_LEADER else NO_NODE)
    HANDLERS[core.role, kind](core, message)


def _is_for_future_term(message: Message) -> bool:
    """Report whether the message is about a pre-vote, whose term no node has entered yet (thesis 9.6)."""
    return message.kind is Kind.PRE_VOTE or (message.kind is Kind.PRE_VOTE_REPLY and not message.reject)


def _on_old_term(core: Core, message: Message) -> None:
    """Ignore a message of an older term, but tell leaders and candidates about the newer term.

    This node may have a newer term than the current leader, for example after a failed election. Then it ignores this
    leader, and the others ignore its vote requests as long as they have a leader. The reply makes the leader step down,
    and the next election ends the situation.
    """
    if message.kind in _FROM_LEADER:
        core.send_after_append(Message(Kind.APPEND_REPLY, message.sender, core.id, core.term))
    elif message.kind is Kind.PRE_VOTE:
        voter.refuse(core, message, f"this node is in term {core.term} already")
    elif message.kind is Kind.VOTE:
        voter.note_declined(core, message, "ignored", f"this node is in term {core.term} already")


def _on_elected_other(handler: Handler) -> Handler:
    def handle(core: Core, message: Message) -> None:
        """Another candidate has won the election (thesis 3.4)."""
        core.become_follower(message.term, message.sender)
        handler(core, message)

    return handle


def _stale(core: Core, message: Message) -> None:
    """Ignore a reply to a request from an earlier role."""


def _not_addressed(core: Core, message: Message) -> None:
    """Ignore a request that only a leader, or only a follower, can handle."""


def _impossible(core: Core, message: Message) -> None:
    """Ignore a second leader in this leader's term. That can only happen after nodes have lost data (thesis 3.4)."""


HANDLERS: dict[tuple[Role, Kind], Handler] = {
    (Role.FOLLOWER, Kind.APPEND): follower.on_append,
    (Role.FOLLOWER, Kind.APPEND_REPLY): _stale,
    (Role.FOLLOWER, Kind.HEARTBEAT): follower.on_heartbeat,
    (Role.FOLLOWER, Kind.HEARTBEAT_REPLY): _stale,
    (Role.FOLLOWER, Kind.PRE_VOTE): voter.on_vote,
    (Role.FOLLOWER, Kind.PRE_VOTE_REPLY): _stale,
    (Role.FOLLOWER, Kind.VOTE): voter.on_vote,
    (Role.FOLLOWER, Kind.VOTE_REPLY): _stale,
    (Role.FOLLOWER, Kind.SNAPSHOT): follower.on_snapshot,
    (Role.FOLLOWER, Kind.TIMEOUT_NOW): follower.on_timeout_now,
    (Role.FOLLOWER, Kind.READ_INDEX): _not_addressed,
    (Role.FOLLOWER, Kind.READ_INDEX_REPLY): follower.on_read_index_reply,
    (Role.PRE_CANDIDATE, Kind.APPEND): _on_elected_other(follower.on_append),
    (Role.PRE_CANDIDATE, Kind.APPEND_REPLY): _stale,
    (Role.PRE_CANDIDATE, Kind.HEARTBEAT): _on_elected_other(follower.on_heartbeat),
    (Role.PRE_CANDIDATE, Kind.HEARTBEAT_REPLY): _stale,
    (Role.PRE_CANDIDATE, Kind.PRE_VOTE): voter.on_vote,
    (Role.PRE_CANDIDATE, Kind.PRE_VOTE_REPLY): candidate.on_pre_vote_reply,
    (Role.PRE_CANDIDATE, Kind.VOTE): voter.on_vote,
    (Role.PRE_CANDIDATE, Kind.VOTE_REPLY): _stale,
    (Role.PRE_CANDIDATE, Kind.SNAPSHOT): _on_elected_other(follower.on_snapshot),
    (Role.PRE_CANDIDATE, Kind.TIMEOUT_NOW): follower.on_timeout_now,
    (Role.PRE_CANDIDATE, Kind.READ_INDEX): _not_addressed,
    (Role.PRE_CANDIDATE, Kind.READ_INDEX_REPLY): follower.on_read_index_reply,
    (Role.CANDIDATE, Kind.APPEND): _on_elected_other(follower.on_append),
    (Role.CANDIDATE, Kind.APPEND_REPLY): _stale,
    (Role.CANDIDATE, Kind.HEARTBEAT): _on_elected_other(follower.on_heartbeat),
    (Role.CANDIDATE, Kind.HEARTBEAT_REPLY): _stale,
    (Role.CANDIDATE, Kind.PRE_VOTE): voter.on_vote,
    (Role.CANDIDATE, Kind.PRE_VOTE_REPLY): _stale,
    (Role.CANDIDATE, Kind.VOTE): voter.on_vote,
    (Role.CANDIDATE, Kind.VOTE_REPLY): candidate.on_vote_reply,
    (Role.CANDIDATE, Kind.SNAPSHOT): _on_elected_other(follower.on_snapshot),
    (Role.CANDIDATE, Kind.TIMEOUT_NOW): _not_addressed,
    (Role.CANDIDATE, Kind.READ_INDEX): _not_addressed,
    (Role.CANDIDATE, Kind.READ_INDEX_REPLY): follower.on_read_index_reply,
    (Role.LEADER, Kind.APPEND): _impossible,
    (Role.LEADER, Kind.APPEND_REPLY): leader.on_append_reply,
    (Role.LEADER, Kind.HEARTBEAT): _impossible,
    (Role.LEADER, Kind.HEARTBEAT_REPLY): leader.on_heartbeat_reply,
    (Role.LEADER, Kind.PRE_VOTE): voter.on_vote,
    (Role.LEADER, Kind.PRE_VOTE_REPLY): _stale,
    (Role.LEADER, Kind.VOTE): voter.on_vote,
    (Role.LEADER, Kind.VOTE_REPLY): _stale,
    (Role.LEADER, Kind.SNAPSHOT): _impossible,
    (Role.LEADER, Kind.TIMEOUT_NOW): _not_addressed,
    (Role.LEADER, Kind.READ_INDEX): leader.on_read_index,
    (Role.LEADER, Kind.READ_INDEX_REPLY): follower.on_read_index_reply,
}
