"""Answers vote requests, in the same way for all roles.

A node votes even if its configuration does not contain it, because this configuration may be old. etcd does the same;
thesis 4.2.2 explains it for new members.
"""

from __future__ import annotations

from elastickv.raft.core import Core
from elastickv.raft.types import NO_NODE, Kind, Message, NodeId, Role

TRANSFER = b"transfer"
"""The context of a VOTE request after a leadership transfer."""


def must_ignore(core: Core, message: Message) -> bool:
    """Report whether to ignore a vote request without an answer.

    A node ignores vote requests while it has a leader, and for `lease_ticks` after it has lost its leader or restarted.
    So a removed node, or one with a bad connection, cannot depose the leader (thesis 4.2.3), and the leader can have a
    lease (6.4.1). This is also necessary when the request has the current term of this node: another message may have
    raised the term while the leader of the previous term still has a lease. Only a vote that was already granted may be
    repeated.

    A node that has lost its log ignores all requests, because it may already have voted in this term.
    """
    granted_before = message.kind is Kind.VOTE and message.term == core.term and message.sender == core.vote
    if core.abstaining:
        reason = "this node has lost data and has not been replaced"
    elif message.context == TRANSFER or not core.bound_to_leader or granted_before:
        return False
    elif core.leader:
        reason = f"{core.leader} is the leader"
    else:
        reason = "the previous leader may still have a lease"
    note_declined(core, message, "ignored", reason)
    return True


def note_declined(core: Core, request: Message, how: str, reason: str) -> None:
    kind = "pre-vote" if request.kind is Kind.PRE_VOTE else "vote"
    core.declined[request.sender] = f"{how} the {kind} request of {request.sender} for term {request.term}: {reason}"


def on_vote(core: Core, message: Message) -> None:
    """Answer a VOTE or PRE_VOTE of the current or a newer term (thesis 3.4, 3.6.1, 9.6)."""
    pre_vote = message.kind is Kind.PRE_VOTE
    free = (
        core.vote == message.sender
        or (core.vote == NO_NODE and core.leader == NO_NODE)
        # A pre-vote for a future term does not prevent other votes.
        or (pre_vote and message.term > core.term)
    )
    granted = free and core.log.is_up_to_date(message.index, message.log_term)
    if granted and not pre_vote:
        core.election_elapsed = 0
        core.vote = message.sender
    if granted and pre_vote:
        _give_way(core, message.sender)
    if granted:
        # A granted pre-vote has the requested term. The index shows the candidate whether this node has lost entries.
        reply = Message(_reply_kind(message), message.sender, core.id, message.term, index=core.log.last_index)
        core.send_after_append(reply)
    elif free:
        theirs = f"its log ends at index {message.index} of term {message.log_term}"
        refuse(core, message, f"{theirs}, but that of this node at {core.log.last_index} of term {core.log.last_term}")
    else:
        refuse(core, message, f"this node has voted for {core.vote}" if core.vote else f"{core.leader} is the leader")


def _give_way(core: Core, candidate: NodeId) -> None:
    """Leave a node that may become the leader the time for its election, so that the two do not split the votes.

    This is one heartbeat interval, so it does not prevent other elections for long.
    """
    ticks = core.config.heartbeat_ticks
    if core.role is Role.PRE_CANDIDATE and candidate < core.id:
        # Both have asked each other. The one whose ID sorts first continues.
        core.become_follower(core.term, NO_NODE)
        core.campaign_after(ticks)
    elif core.role is Role.FOLLOWER:
        core.campaign_after(max(ticks, core.election_timeout - core.election_elapsed))


def refuse(core: Core, message: Message, reason: str = "no reason was given") -> None:
    """Refuse the vote. The reply contains the term and the commit index of this node (see `candidate.learn_commit`)."""
    note_declined(core, message, "refused", reason)
    core.send_after_append(
        Message(
            _reply_kind(message),
            message.sender,
            core.id,
            core.term,
            log_term=core.log.term_or_zero(core.log.committed),
            commit=core.log.committed,
            reject=True,
        )
    )


def _reply_kind(message: Message) -> Kind:
    return Kind.PRE_VOTE_REPLY if message.kind is Kind.PRE_VOTE else Kind.VOTE_REPLY
