"""Elections: when they start, the pre-vote and the vote.

Usually a node starts an election after the election timeout. When the process of the leader ends, the operating system
closes its connections, so its followers need not wait that long (`leader_disconnected`).

The candidate's own vote counts only once it is on disk (`own_vote_is_durable`), like the votes of others.
"""

from __future__ import annotations

from elastickv.raft import replication
from elastickv.raft.core import Core
from elastickv.raft.quorum import VoteResult
from elastickv.raft.types import NO_NODE, Kind, Message, NodeId, Role
from elastickv.raft.voter import TRANSFER


def tick(core: Core) -> None:
    """Advance the timers of a follower or candidate by one tick."""
    core.ticks_since_leader += 1
    core.election_elapsed += 1
    if core.election_elapsed >= core.election_timeout and core.tracker.is_voter(core.id):
        if core.promotable:
            core.election_elapsed = 0
        hup(core)
    if core.leader and core.ticks_since_leader >= 2 * core.config.election_ticks:
        # Learners do not start elections, but they should not forward requests to a leader that is gone, either.
        core.leader = NO_NODE


def leader_disconnected(core: Core, leader: NodeId) -> None:
    """Start an election as soon as the leader cannot have a lease any more, because its process has probably ended.

    Only the connection may have failed. Then the other followers still have a leader and ignore this node's pre-vote,
    and the next message from the leader ends the attempt.

    The followers start one after the other, in the order of their IDs. If two became candidates at the same time, they
    could split the votes, and the next election would start only after the election timeout.
    """
    if core.role is not Role.FOLLOWER or core.leader != leader:
        return
    core.leader = NO_NODE
    config = core.config
    lease = max(0, config.lease_ticks - core.ticks_since_leader)
    before = sum(voter < core.id for voter in core.tracker.voters if voter != leader)
    # The timers of two nodes can differ by one tick, so the first node waits for one more tick, too.
    core.campaign_after(lease + 1 + before * max(1, config.heartbeat_ticks // 2))


def campaign(core: Core) -> None:
    """Start an election before the timeout, as soon as no leader can have a lease that depends on this node's vote.

    The only voter need not wait for a lease to end. A node that has a leader does nothing.
    """
    if not core.bound_to_leader or core.tracker.sole_voter:
        hup(core)
    elif core.leader == NO_NODE:
        core.campaign_after(core.config.lease_ticks - core.ticks_since_leader)


def hup(core: Core, *, transfer: bool = False) -> None:
    """Start an election if this node may, as MsgHup does in etcd. A leadership `transfer` skips the pre-vote."""
    if core.role is Role.LEADER or not core.tracker.is_voter(core.id):
        return
    if core.handicap:
        core.declined[core.id] = core.handicap
    elif core.log.has_unapplied_config():
        # A majority may already use the new configuration. etcd has the same rule, because there, too, a change takes
        # effect when it is applied.
        core.declined[core.id] = "it has not applied a committed change of the members yet"
    elif transfer:
        _ask_for_votes(core, TRANSFER)
    else:
        _ask_for_pre_votes(core)


def _ask_for_pre_votes(core: Core) -> None:
    """Find out whether a majority would vote for this node, without changing anybody's term (thesis 9.6)."""
    core.become_pre_candidate()
    # The others may still wait for the end of the leader's lease. A pre-vote has no effect on them, so it may be
    # repeated soon.
    core.campaign_after(core.rng.randrange(core.config.heartbeat_ticks, 2 * core.config.heartbeat_ticks) + 1)
    core.tracker.record_vote(core.id, True)
    if core.tracker.vote_result() is VoteResult.WON:
        _ask_for_votes(core)
        return
    for message in _requests(core, Kind.PRE_VOTE, core.term + 1):
        core.send(message)


def _ask_for_votes(core: Core, context: bytes = b"") -> None:
    """Start an election (thesis 3.4).

    The requests are sent after the new term and this node's vote are on disk. Otherwise the node could vote for another
    candidate in the same term after a crash.
    """
    core.become_candidate()
    for message in _requests(core, Kind.VOTE, core.term, context):
        core.send_after_append(message)


def _requests(core: Core, kind: Kind, term: int, context: bytes = b"") -> list[Message]:
    log = core.log
    return [
        Message(kind, voter, core.id, term, log_term=log.last_term, index=log.last_index, context=context)
        for voter in sorted(core.tracker.voters)
        if voter != core.id
    ]


def own_vote_is_durable(core: Core) -> None:
    if core.durable.term == core.term and core.durable.vote == core.id:
        core.tracker.record_vote(core.id, True)
        _maybe_finish(core)


def on_vote_reply(core: Core, message: Message) -> None:
    _record_vote(core, message)
    _maybe_finish(core)


def _record_vote(core: Core, message: Message) -> None:
    has_lost_entries = message.index < core.acknowledged.get(message.sender, 0)
    core.tracker.record_vote(message.sender, not message.reject, doubtful=has_lost_entries)


def on_pre_vote_reply(core: Core, message: Message) -> None:
    if not message.reject and message.term != core.term + 1:
        return  # granted for an earlier pre-vote
    _record_vote(core, message)
    match core.tracker.vote_result():
        case VoteResult.WON:
            _ask_for_votes(core)
        case VoteResult.LOST:
            core.become_follower(core.term, NO_NODE)


def learn_commit(core: Core, message: Message) -> None:
    """Adopt the commit index in a refused vote, which is valid in any term.

    Without this, a membership change could leave the cluster without a leader. A leader that applies its own demotion
    or removal steps down. If the other nodes have not received the commit index, they still need its vote. But it
    refuses, because its log is longer, and it cannot become the leader itself. TiKV's raft solves this in the same way.
    """
    log = core.log
    if core.role is Role.LEADER or message.commit <= log.committed or not log.has(message.commit, message.log_term):
        return
    log.commit_to(message.commit)
    if core.role is not Role.FOLLOWER and log.has_unapplied_config():
        # The votes were counted with an old configuration.
        core.become_follower(core.term, NO_NODE)


def _maybe_finish(core: Core) -> None:
    match core.tracker.vote_result():
        case VoteResult.WON:
            core.become_leader()
            replication.broadcast_append(core)
        case VoteResult.LOST:
            core.become_follower(core.term, NO_NODE)
