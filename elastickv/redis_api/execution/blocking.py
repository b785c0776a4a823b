"""Clients that are blocked by BLPOP, BZPOPMIN, XREAD BLOCK and similar commands, and how they are served.

A command that finds nothing returns `session.Block`. Its client is then added to a queue for each of its keys. When a
key changes (`Databases.watch`, which WATCH uses too), its queue is *ready*. After each command, transaction or script,
`serve` runs the commands of the clients in the ready queues again, the client that has waited longest first. They run
like ordinary commands: their writes go to the log, and their replies wait for the commit. A client whose command finds
nothing again keeps its place.

As in Redis 7.2 a command is run again from the start, so the first of its keys that has an element is used. It is run
only if the key holds the type that it waits for. XREADGROUP is also run when the key was deleted or replaced
(`any_change`), because it then returns an error. With CLAIM it also waits for pending entries to become idle
(`Block.again_ms`), and for changes to them (`ServerState.wake`).

An element that is pushed to a missing list while BLPOP or BRPOP waits for it leaves the data as they were. `hand_over`
then passes it on without a log entry (docs/decisions/0041).

A client that waits for very many keys is in no queue, because to enter them all would take long, and so would running
its command between two others. It has a `KeySet` instead. When one of the keys changes, its wait ends, and the command
is executed again like a new request, with the rest of its timeout.

When this node stops being the leader, the commands of its blocked clients go to the next one.
"""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from collections import OrderedDict, deque
from collections.abc import Iterable, Iterator
from typing import Final

from elastickv.errors import NotServing
from elastickv.kv.ports import Ticket
from elastickv.kv.replication.replicator import ReadRound
from elastickv.marks import reached
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import NULL_ARRAY
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.dispatch import Router, failure, finish
from elastickv.redis_api.execution.footprint import BLOCKED_KEY_BYTES, length_of
from elastickv.redis_api.execution.policy import RESUMED
from elastickv.redis_api.execution.session import Block, Call, Session, Unfinished
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.table.registry import Flag
from elastickv.redis_api.values.database import Database, KeySet
from elastickv.thresholds import THRESHOLDS

_HAND_OVER: Final[int] = Flag.HAND_OVER.value

_MAX_TIMER_SECONDS: Final = 365 * 86400.0
"""Seconds; longer timeouts are treated as no timeout."""


class Recipient:
    """Holds replies that `Blocking.conclude` has not sent yet."""

    def __init__(self, announcements: Announcements) -> None:
        self.announcements = announcements
        self.used_store = False
        """Whether the requests used the store. If not, their replies only wait for the earlier replies."""

    def record(self) -> None:
        """Called while the writes of the requests are still in the forming batch, so that more can be added to it."""

    def send(self, ticket: Ticket | None) -> None:
        """Send the replies when the ticket is released."""


class Client(Recipient):
    def __init__(self, session: Session, announcements: Announcements) -> None:
        super().__init__(announcements)
        self.session = session

    @abstractmethod
    def resumed(self, unfinished: Unfinished, argv: list[bytes], reply: object) -> None:
        """Take the reply of a request that has waited. `argv` is the command with which it can be repeated."""

    def turn_away(self, blocked: BlockedClient) -> bool:
        """If a reply might not reach the client, end its wait so that it asks again, and return True."""
        return False

    @abstractmethod
    def ask_again(self, blocked: BlockedClient, argv: list[bytes]) -> None:
        """Have this command executed instead of the one whose wait has ended."""

    @abstractmethod
    def leader_lost(self, blocked: BlockedClient) -> None:
        """End the wait on this node, which is no longer the leader."""


class BlockedClient:
    """A blocked client, until `Blocking.remove` is called."""

    __slots__ = ("_blocking", "again", "argv", "block", "client", "first", "key_set", "kind", "queues", "timer")

    def __init__(self, blocking: Blocking, client: Client, block: Block) -> None:
        self._blocking = blocking
        self.client = client
        self.argv = block.argv
        self.kind = block.kind
        self.first = self.block = block
        self.queues: list[_Queue] = []
        self.key_set: KeySet | None = None
        self.timer: asyncio.TimerHandle | None = None
        self.again: asyncio.TimerHandle | None = None

    def key_names(self) -> Iterable[bytes]:
        return self.first.names or [queue.name for queue in self.queues]

    def to_repeat(self) -> list[bytes]:
        """Return the command for the next leader, at which it waits for the rest of its timeout."""
        argv = self.client.session.waiting_in = self.argv if self.first.confirmed else self.first.original
        return argv

    def unblock(self, error: RedisError | None) -> None:
        """End the command with this error, or with None as if by timeout."""
        self._blocking.remove(self)
        session = self.client.session
        block = self.block
        if error is not None:
            failure(session.state, session, block.route, block.original, error)
        finish(session, block.route, block.original, block.spent_ns)
        self.client.resumed(block, self.argv, error or NULL_ARRAY)
        self.client.send(None)


class _Queue:
    """The queue of clients that wait for one key."""

    __slots__ = ("_blocking", "any_change", "clients", "database", "key", "name")

    def __init__(self, blocking: Blocking, database: Database, key: bytes) -> None:
        self._blocking = blocking
        self.clients: OrderedDict[BlockedClient, None] = OrderedDict()
        """The client that has waited longest comes first."""
        self.database = database
        self.key = key
        self.any_change = 0
        """How many of the clients run again after any change, also after the deletion of the key."""
        self.name = database.databases.watch(database, key, self)

    def __call__(self, name: bytes) -> None:
        """The key has changed."""
        self._blocking.key_changed(self)

    def each(self) -> Iterator[BlockedClient]:
        """Iterate over the clients that are in the queue now.

        Clients usually leave the queue when they are served. As long as they do, only its head is read, so that a long
        queue does not have to be copied."""
        clients = self.clients
        for _ in range(len(clients)):
            first = next(iter(clients), None)
            if first is None:
                return
            yield first
            if first in clients:
                break
        for blocked in list(clients)[1:]:
            if blocked in clients:
                yield blocked


class Blocking:
    """All blocked clients of this node."""

    def __init__(self, state: ServerState, router: Router, loop: asyncio.AbstractEventLoop) -> None:
        self._state = state
        self._router = router
        self._databases = state.databases
        self._loop = loop
        self._queues: dict[tuple[Database, bytes], _Queue] = {}
        self._clients: dict[BlockedClient, None] = {}
        self._with_key_sets: dict[BlockedClient, None] = {}
        self.ready: OrderedDict[_Queue, None] = OrderedDict()
        """Queues whose key has changed, in this order. It is never replaced, so that hot loops can keep it."""
        self._served: deque[Client] = deque()
        """Clients that have got a reply since the last `conclude`."""
        self._scheduled = False
        self._nobody = Recipient(Announcements(state))
        state.wake = self._wake

    def __len__(self) -> int:
        return len(self._clients)

    def add(self, client: Client, block: Block) -> None:
        """Append a client to the queues of its keys."""
        blocked = BlockedClient(self, client, block)
        database = client.session.call.db
        if block.names is not None:
            reached("a client waits for so many keys that they are one set")
            blocked.key_set = KeySet(block.names, lambda _: self._start_again_soon(blocked))
            self._databases.key_sets[blocked.key_set] = self._with_key_sets[blocked] = None
        for key in dict.fromkeys(block.keys) if block.names is None else ():
            queue = self._queues.get((database, key))
            if queue is None:
                queue = self._queues[database, key] = _Queue(self, database, key)
            queue.clients[blocked] = None
            queue.any_change += block.any_change
            blocked.queues.append(queue)
        self._clients[blocked] = None
        client.session.blocked = blocked
        client.session.blocked_bytes = BLOCKED_KEY_BYTES * len(block.names or blocked.queues) + length_of(block.encoded)
        waited_ms = client.session.begin_waiting(block.original, block.argv)
        if 0 < block.timeout_ms < _MAX_TIMER_SECONDS * 1000:
            blocked.timer = self._loop.call_later(max(0, block.timeout_ms - waited_ms) / 1000, blocked.unblock, None)
        self._set_again(blocked, block.again_ms)

    def _set_again(self, blocked: BlockedClient, after_ms: int) -> None:
        if blocked.again is not None:
            blocked.again.cancel()
            blocked.again = None
        if 0 < after_ms < _MAX_TIMER_SECONDS * 1000:
            blocked.again = self._loop.call_later(after_ms / 1000, self._time_to_look, blocked)

    def _time_to_look(self, blocked: BlockedClient) -> None:
        if blocked.key_set is None:
            self.key_changed(blocked.queues[0])
        else:
            self._start_again(blocked)

    def _start_again_soon(self, blocked: BlockedClient) -> None:
        self._loop.call_soon(self._start_again, blocked)

    def _start_again(self, blocked: BlockedClient) -> None:
        if blocked in self._with_key_sets:
            self.remove(blocked)
            blocked.client.session.waiting_in = blocked.argv
            blocked.client.ask_again(blocked, blocked.argv)

    def _wake(self, database: Database, key: bytes) -> None:
        queue = self._queues.get((database, key))
        if queue is not None:
            self.key_changed(queue)
        for blocked in self._with_key_sets:
            if database.watch_name(database.physical(key)) in (blocked.block.names or ()):
                self._start_again_soon(blocked)

    def remove(self, blocked: BlockedClient) -> None:
        """Remove a client from all queues."""
        client = blocked.client
        if client.session.blocked is blocked:
            client.session.blocked, client.session.blocked_bytes = None, 0
        self._clients.pop(blocked, None)
        if blocked.timer is not None:
            blocked.timer.cancel()
            blocked.timer = None
        self._set_again(blocked, 0)
        if blocked.key_set is not None:
            del self._with_key_sets[blocked]
            self._databases.key_sets.pop(blocked.key_set, None)
            blocked.key_set = None
        queues, blocked.queues = blocked.queues, []
        for queue in queues:
            queue.clients.pop(blocked, None)
            queue.any_change -= blocked.kind is None
            if not queue.clients:
                self._databases.unwatch(queue.name, queue)
                self._queues.pop((queue.database, queue.key), None)

    def unblock_all(self) -> None:
        """End all waits, because this node is no longer the leader."""
        self.ready.clear()
        for blocked in list(self._clients):
            blocked.client.leader_lost(blocked)

    def key_changed(self, queue: _Queue) -> None:
        self.ready[queue] = None
        self.serve_soon()

    def serve_soon(self) -> None:
        """Serve the ready queues in the next turn. Client connections call `serve` themselves; this is for other
        changes, for example expired keys."""
        if self.ready and not self._scheduled:
            self._scheduled = True
            self._loop.call_soon(self._serve_rest)

    def _serve_rest(self) -> None:
        self._scheduled = False
        state = self._state
        if not self.ready or not state.store.serving or self._databases.in_job:
            return
        state.view.now_ms = state.clock.wall_ms()
        self._nobody.used_store = True
        self.conclude(self._nobody)

    def conclude(self, recipient: Recipient) -> None:
        """End the requests that were just executed, whether they are local, forwarded or resumed. Their replies and
        messages, and the replies to the blocked clients that they have served, wait for the same ticket."""
        state, served = self._state, self._served
        while True:
            used = recipient.used_store or bool(served)
            if used and self.ready:
                self.serve()
            recipient.record()
            recipient.used_store = False
            ticket = state.store.settle() if used else None
            if served and type(ticket) is ReadRound:
                # Only an entry ensures that all these replies have the same fate (`Commits._share_proof`).
                state.view.forming.must_log = True
                state.view.dependency = state.view.forming
                ticket = state.store.settle()
            recipient.send(ticket)
            while served:
                served.popleft().send(ticket)
            if state.outgoing:  # last, so that a client that publishes to itself gets the reply before the message
                recipient.announcements.after(ticket)
            if not (used and self.ready) or self._databases.in_job:
                return
            reached("blocked clients are served in a further batch")
            recipient = self._nobody
            recipient.used_store = True

    # serving

    def hand_over(self, call: Call) -> bool:
        """The fast path for LPUSH and RPUSH: give the only element to the client that would pop it at once. Return
        False, without a change, if the commands of both clients must be executed. Otherwise call `conclude`.
        The replies to all earlier commands of the pushing client must be sent, or be among the present ones.

        Clients of other nodes are left out, because they need a receipt in the log."""
        if not self._queues or len(call.argv) != 3 or len(call.argv[2]) > call.view.most_bytes // 2:
            return False
        database, databases = call.db, self._databases
        _, key, element = call.argv
        queue = self._queues.get((database, key))
        if queue is None or self.ready or databases.listener is not None or len(element) > THRESHOLDS.handed_bytes:
            return False
        blocked = next(iter(queue.clients))
        block, session = blocked.block, blocked.client.session
        if (
            not block.route.flag_bits & _HAND_OVER
            or databases.key_sets
            or session.forwarded_from
            or call.session.forwarded_from
            or len(databases.watched.get(queue.name, ())) != 1  # WATCH must notice a change
            or session.call.denial(block.route.command, blocked.argv) is not None
        ):
            return False
        for earlier in block.keys[: block.keys.index(key) + 1]:
            if call.view.get(database.physical(earlier)) is not None:
                return False
        if not self._state.store.has_lease:
            return False
        reached("an element is handed over without an entry")
        finish(session, block.route, block.original, block.spent_ns)
        if self._state.on_executed is not None:
            self._state.on_executed(session, block.original)
        self._answer(blocked, [key, element])
        return True

    def _answer(self, blocked: BlockedClient, reply: object) -> None:
        self.remove(blocked)
        blocked.client.resumed(blocked.block, blocked.to_repeat(), reply)
        blocked.client.record()
        self._served.append(blocked.client)

    def _must_conclude(self) -> bool:
        return bool(self._served) and self._state.view.batch_is_large

    def serve(self) -> None:
        """Run the commands of clients in the ready queues. Call this between requests, and `conclude` in the end."""
        ready = self.ready
        in_vain: set[BlockedClient] = set()
        while ready and not self._databases.in_job and not self._must_conclude():
            queue = ready.popitem(last=False)[0]
            if queue.clients:
                queue.name = self._databases.watch(queue.database, queue.key, queue)
                self._serve_queue(queue, in_vain)

    def _serve_queue(self, queue: _Queue, in_vain: set[BlockedClient]) -> None:
        """Run the commands of the clients in one queue.

        `in_vain` has the clients that have found nothing since the last change. A command reads all its keys, so it
        need not run again for each of them.
        """
        for blocked in queue.each():
            if self._must_conclude():
                self.ready[queue] = None
                self.ready.move_to_end(queue, last=False)
                return
            try:
                record = queue.database.lookup(queue.key)
            except NotServing:  # the state is damaged, so these clients go on waiting at the next leader
                return
            if record is None and not queue.any_change:
                return
            if blocked.kind is not None and (record is None or record.type is not blocked.kind):
                continue
            if blocked in in_vain or blocked.client.turn_away(blocked):
                continue
            reply = self._run_again(blocked)
            if type(reply) is Block:
                in_vain.add(blocked)
            else:
                in_vain.clear()
                self._answer(blocked, reply)

    def _run_again(self, blocked: BlockedClient) -> object:
        """Run the command of a blocked client again; return its reply, or `Block` if there is still nothing.

        As in Redis 7.2 the command is checked again first, because the permissions of the user may have changed, or
        maxmemory may be exceeded."""
        state, session = self._state, blocked.client.session
        call = session.call
        call.resumed = blocked.block
        if state.pubsub.tracked:
            state.notifier.origin = state.tracking.origin(session)
        reply = self._router.perform(call, blocked.argv, RESUMED)
        call.resumed, state.notifier.origin = None, b""
        if type(reply) is Block:
            blocked.block = reply
            self._set_again(blocked, reply.again_ms)
        return reply
