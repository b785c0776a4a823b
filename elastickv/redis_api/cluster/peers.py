"""Keeps a stream of messages (`messages.streams`) open to each member, and tells clients when they may miss some.

The streams are channels of the `Network`, which alone dials and judges who is alive.

- Clients may cache values only while this node is *covered*: it gets all invalidations (`Tracking.cover`).
- A node is *cut off* when it is excluded, or has long missed its leader or another member. Then it has no subscribers.

Decision: docs/decisions/0031-pubsub.md
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from functools import partial
from typing import Final

from elastickv.kv.ports import Leader
from elastickv.marks import reached
from elastickv.network.nodes import Network
from elastickv.redis_api.acl.confirmations import Withheld
from elastickv.redis_api.execution.session import Clients
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.streams import IncomingStream, OutgoingStream, Streams

log = logging.getLogger(__name__)

SERVICE: Final = "redis messages"


class Peers:
    """Implements `pubsub.Nodes`."""

    def __init__(self, state: ServerState, clients: Clients, network: Network) -> None:
        self._state = state
        self._id = state.facts.id
        self._clients = clients
        self._network = network
        withheld = Withheld(state.confirmations, self._users_are_unknown)
        self._streams = Streams(
            state.pubsub,
            state.users,
            state.view,
            withheld,
            self._review,
            self._messages_lost,
            self._slow_publishers_down,
        )
        state.budget.sources.append(lambda: [state.pubsub.waiting, *self._streams.outgoing.values()])
        state.pubsub.waiting.on_lost = self._waiting_messages_lost
        self._running = False
        self._members: list[str] = []
        """The IDs of the other members."""
        self._voters: list[str] = []
        self._learners: list[str] = []
        self._term = 0
        self._leader_id = ""
        self._timer: asyncio.TimerHandle | None = None
        """Runs while this node misses its leader or another member."""
        self._missed_long = self._cut_off = False
        state.pubsub.nodes = self
        network.listen(SERVICE, partial(IncomingStream, self._streams))
        network.watch(self._review)

    def start(self) -> None:
        self._running = True
        self.follow_cluster()

    def delivered(self) -> bool:
        """Whether no message waits here for a node that is heard."""
        streams = self._streams.outgoing.values()
        return not (
            self._state.pubsub.waiting.held_bytes()
            or any(stream.awaited and stream.waiting_bytes for stream in streams)
        )

    def stop(self) -> None:
        self._running = False
        self._stop_timer()
        for stream in [*self._streams.outgoing.values(), *self._streams.incoming.values()]:
            stream.abort()

    def follow_cluster(self) -> None:
        """Call this when the members or the leader may have changed, and once a second."""
        if not self._running:
            return
        status = self._state.control.raft_status()
        self._members = [member.id for member in status.members if member.id != self._id]
        self._voters = [member.id for member in status.members if member.voter]
        self._learners = [member.id for member in status.members if not member.voter]
        self._term = status.term
        self._review()

    def _review(self) -> None:
        if not self._running:
            return
        self._keep_streams([] if self._state.store.exclusion else self._members)
        for stream in self._streams.outgoing.values():
            if stream.silent:
                stream.confirm_again()
                stream.release(stream.asked)
        leader = self._state.leader()
        self._leader_id = leader.id if leader is not None else ""
        self._state.tracking.cover(self._source_of_invalidations())
        self._review_subscribers(leader)

    def _keep_streams(self, members: list[str]) -> None:
        network, streams, recipients = self._network, self._streams, self._state.pubsub.recipients
        for node in members:
            if node not in streams.outgoing and network.hears(node):
                with suppress(ConnectionError):  # the network reports why, and calls again when there is a link
                    stream = OutgoingStream(streams, node)
                    network.open(node, SERVICE, stream)
                    stream.begin()
        for node in [node for node in streams.outgoing if node not in members]:
            streams.outgoing[node].abort()
        for node in recipients.keys() - members - streams.incoming.keys():
            del recipients[node]

    def _flows(self, node: str) -> bool:
        both = self._streams.outgoing.get(node), self._streams.incoming.get(node)
        return all(stream is not None and not stream.silent for stream in both)

    def _slow_publishers_down(self) -> None:
        self._state.some_wait = True

    # new subscriptions

    @property
    def reachable(self) -> bool:
        return any(stream.awaited for stream in self._streams.outgoing.values())

    async def informed(self) -> None:
        if waiters := [stream.informed() for stream in self._streams.outgoing.values() if stream.awaited]:
            await asyncio.wait(waiters, timeout=self._state.facts.request_timeout)

    @property
    def unreachable(self) -> frozenset[str]:
        return frozenset(node for node in self._members if not self._network.hears(node))

    # caches

    def _source_of_invalidations(self) -> object:
        leader, streams = self._leader_id, self._streams
        if self._state.store.serving:
            missed = sum(voter != self._id and not self._network.hears(voter) for voter in self._voters)
            return None if missed and 2 * missed >= len(self._voters) else (self._term,)
        if self._flows(leader) and streams.outgoing[leader].confirmed:
            return self._term, streams.outgoing[leader], streams.incoming[leader]
        return None

    @property
    def leader_knows_of_tracking(self) -> bool:
        stream = self._streams.outgoing.get(self._leader_id)
        return stream is None or stream.knows_of_tracking

    # what does not work

    def obstacles(self) -> list[str]:
        leader = self._state.leader()
        if leader is None:
            return []
        found = self._broken(leader)
        if self._flows(leader.id) and not self._streams.outgoing[leader.id].confirmed:
            found.append(f"the leader {leader.id} has not confirmed the subscriptions of {self._id} yet")
        return found

    def _broken(self, leader: Leader) -> list[str]:
        """Describe the streams between this node and its leader that are missing or silent."""
        if self._state.store.serving:
            return []
        found = []
        for stream, source, target in (
            (self._streams.outgoing.get(leader.id), self._id, leader.id),
            (self._streams.incoming.get(leader.id), leader.id, self._id),
        ):
            if stream is None or stream.silent:
                cause = "no channel is open" if stream is None else "the link is silent"
                found.append(f"Redis messages of {source} do not reach {target}: {cause}")
        return found

    def _missed(self, leader: Leader | None) -> list[str]:
        if leader is None:
            return ["this node has no leader"]
        members = [] if self._state.store.serving else self._network.missed_members(leader.id, self._learners)
        return self._broken(leader) + [f"{self._id} and {node} cannot reach each other" for node in members]

    # subscribers

    @property
    def refusal(self) -> str:
        return self._why_cut_off() if self._cut_off else ""

    def _why_cut_off(self) -> str:
        store = self._state.store
        if store.exclusion:
            return f"this node is excluded from its cluster: {store.exclusion}"
        return "; ".join(self._missed(store.leader())) if self._missed_long or store.leaderless else ""

    def _review_subscribers(self, leader: Leader | None) -> None:
        if not self._missed(leader):
            self._stop_timer()
        elif self._timer is None and leader is not None:
            self._timer = asyncio.get_running_loop().call_later(self._state.facts.request_timeout, self._time_is_up)
        reason = self._why_cut_off()
        self._cut_off = bool(reason)
        if reason:
            self._disconnect(reason, self._redirects())

    def _redirects(self) -> set[int]:
        return {session.tracking.redirect for session in self._state.tracking.sessions.values() if session.tracking}

    def _users_are_unknown(self) -> None:
        tracking = {client.id for client in self._clients.values() if client.tracking is not None}
        self._disconnect("this node lacks the newest users", tracking | self._redirects())

    def _time_is_up(self) -> None:
        self._missed_long = True
        self._review()

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._missed_long = None, False

    def _waiting_messages_lost(self) -> None:
        """Disconnect the subscribers after waiting messages were dropped.

        Some messages may have been meant for other nodes, which notice the loss on the next stream.
        """
        self._disconnect("messages were dropped for lack of memory", set())
        for node in self._state.pubsub.recipients:
            self._state.pubsub.meant[node] += 1
        for stream in list(self._streams.outgoing.values()):
            stream.abort()

    def _messages_lost(self, node: str) -> None:
        self._disconnect(f"messages of {node} were lost", set())

    def _disconnect(self, reason: str, further_ids: set[int]) -> None:
        sessions = [client for client in self._clients.values() if client.subscriptions or client.id in further_ids]
        if sessions:
            reached("subscribers that miss messages are disconnected")
            log.warning("%d subscribers are disconnected: %s", len(sessions), reason)
        for session in sessions:
            session.link.abort()
