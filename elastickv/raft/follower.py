"""Handles the messages of a leader on a follower."""

from __future__ import annotations

from elastickv.raft import candidate, confchange
from elastickv.raft.core import Core
from elastickv.raft.types import REPAIR_REQUEST, SNAPSHOT_REQUEST, Kind, Message, NodeId, ReadState, SnapshotMeta


def on_append(core: Core, message: Message) -> None:
    core.follow(message.sender)
    if core.awaited[0]:
        _ask_for_snapshot(core, message.sender)
        return
    if core.damaged:
        return  # `on_heartbeat` asks for the snapshot
    if core.cramped:
        core.offered_commit = max(core.offered_commit, message.commit)
        return
    log = core.log
    if message.index < log.committed:
        last = min(len(message.entries), log.committed - message.index)
        if (message.entries[last - 1].term if last else message.log_term) > log.term_or_zero(log.committed):
            core.diverged = True  # terms never decrease within a log, so the leader has other entries here
            return
        # A delayed message: these entries are committed already.
        _acknowledge(core, message.sender, log.committed, message.round)
        return
    last_new = log.maybe_append(message.index, message.log_term, message.commit, message.entries)
    if last_new is not None:
        _acknowledge(core, message.sender, last_new, message.round)
        return
    # Suggest the last entry that may match the leader's log. Its term cannot be higher than the leader's at that index.
    hint, hint_term = log.find_conflict_by_term(min(message.index, log.last_index), message.log_term)
    core.send_after_append(
        Message(
            Kind.APPEND_REPLY,
            message.sender,
            core.id,
            core.term,
            log_term=hint_term,
            index=message.index,
            reject=True,
            reject_hint=hint,
            round=message.round,
        )
    )


def _ask_for_snapshot(core: Core, leader: NodeId) -> None:
    index, term = core.awaited
    core.send_after_append(
        Message(
            Kind.APPEND_REPLY,
            leader,
            core.id,
            core.term,
            log_term=term,
            commit=index,
            reject=True,
            context=SNAPSHOT_REQUEST,
        )
    )


def _repair_request(core: Core, leader: NodeId, least_index: int) -> Message:
    return Message(
        Kind.APPEND_REPLY,
        leader,
        core.id,
        core.term,
        log_term=core.log.last_term,
        reject=True,
        reject_hint=least_index,
        context=REPAIR_REQUEST,
    )


def _acknowledge(core: Core, leader: NodeId, index: int, round: int) -> None:
    core.send_after_append(Message(Kind.APPEND_REPLY, leader, core.id, core.term, index=index, round=round))


def on_heartbeat(core: Core, message: Message) -> None:
    core.follow(message.sender)
    # When this node does not have the committed entries, it has lost them, or the message was meant for its former disk
    # (`Member.instance`). The leader knows which is the case.
    last = core.log.last_index
    known = message.commit <= last
    if known:
        core.log.commit_to(message.commit)
    if message.index or not known:
        core.expected_entry = (message.index or message.commit, message.log_term)
    reply = Message(
        Kind.HEARTBEAT_REPLY,
        message.sender,
        core.id,
        core.term,
        index=0 if known else last,
        reject=not known,
        context=message.context,
        round=message.round,
    )
    if core.durable.term == core.term:
        core.send(reply)
    else:
        # The term must be on disk first: after a restart in term 0 this node would not know that a leader may have a
        # lease.
        core.send_after_append(reply)
    if core.damaged and not core.awaited[0]:
        core.send_after_append(_repair_request(core, message.sender, last))
    elif core.cramped:
        # The request confirms nothing, so it does not wait for a log that cannot be written.
        core.send(_repair_request(core, message.sender, last + 1))


def on_snapshot(core: Core, message: Message) -> None:
    core.follow(message.sender)
    if message.snapshot is not None and _restore(core, message.snapshot):
        _acknowledge(core, message.sender, core.log.last_index, 0)
    else:
        _acknowledge(core, message.sender, core.log.committed, 0)


def _restore(core: Core, snapshot: SnapshotMeta) -> bool:
    """Replace the log and the configuration (thesis 5.3), unless this node has the entries of the snapshot already.

    The configuration may lack this node, because the change that adds it comes later in the log. Until then this node
    starts no elections.
    """
    log = core.log
    repairs = core.damaged and (snapshot.index, snapshot.term) == (log.last_index, log.last_term)
    if (snapshot.index <= log.committed and not repairs) or snapshot.index < core.awaited[0]:
        return False
    if log.has(snapshot.index, snapshot.term) and not repairs:
        # The log already has all entries of the snapshot, and perhaps later ones, which must be kept.
        log.commit_to(snapshot.index)
        return False
    log.restore(snapshot)
    core.awaited, core.damaged, core.cramped = (0, 0), False, False
    core.adopt_config(confchange.from_conf_state(snapshot.conf_state))
    core.config_index = snapshot.index
    core.previewed_configs.clear()
    return True


def on_timeout_now(core: Core, message: Message) -> None:
    """The leader transfers its leadership to this node, so start an election without a pre-vote (thesis 3.10)."""
    candidate.hup(core, transfer=True)


def on_read_index_reply(core: Core, message: Message) -> None:
    """A leader has confirmed the read index. It stays valid even if the leader has changed since."""
    core.read_states.append(ReadState(message.index, message.context))


def ask_for_read_index(core: Core, context: bytes) -> None:
    # The request has term 0, so that it does not change the term of the receiver.
    core.send(Message(Kind.READ_INDEX, core.leader, core.id, context=context))
