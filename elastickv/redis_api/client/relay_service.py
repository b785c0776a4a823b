"""Executes the commands that followers forward over the relay. `relay_forwarder` describes the requests.

Each request brings the state of its session. So the leader keeps nothing of a client, unless the client watches keys
or waits for a reply.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.redis_api.client.forwarding.relay import NO_TOUCH, TRACKING, WATCHING
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.pauses import passes_pause
from elastickv.redis_api.codecs.errors import UNBLOCKED
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import INT_MAX, Parser, Words, encode_command
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import Blocked
from elastickv.redis_api.execution.dispatch import failure, finish
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.link import ConnectionStats
from elastickv.redis_api.execution.long_reads import RETRY_AT_LEADER, Pieces
from elastickv.redis_api.execution.pending import Fixed
from elastickv.redis_api.execution.policy import CLIENT
from elastickv.redis_api.execution.session import Block, Later, Session
from elastickv.redis_api.scripting.scripts import scripts_of
from elastickv.relay.server import Follower, Incoming
from elastickv.thresholds import THRESHOLDS

REPLY_BYTES: Final = 64 << 10
"""No further command is executed when the replies have this size, because they may become part of the log."""
SINGLE_COMMAND_BYTES: Final = 512
MAX_SPARE: Final = 256
_NO_STATS: Final = ConnectionStats(0, 0, 0, 0, 0, -1, [])


class RelayService:
    """Implements `relay.server.Service`."""

    def __init__(self, hub: Hub, reload: Callable[[], None]) -> None:
        """`reload` drops the writes of a script that is running, and all that is cached of them."""
        self.hub = hub
        self.reload = reload
        self.kept: dict[bytes, RemoteClient] = {}
        """By their cluster-wide names."""
        self._spare: dict[RemoteClient, None] = {}
        """Objects that any client's request may use, because a new session costs more than most requests."""
        self._parser = Parser(INT_MAX)

    def execute(self, incoming: Incoming) -> None:
        fields = incoming.head.split(b"\0", 7)
        commands = self._parse(incoming.body)
        incoming.body = b""
        client = self.kept.get(fields[0])
        if client is None:
            client = self._spare.popitem()[0] if self._spare else RemoteClient(self)
        elif client.incoming is not None:
            incoming.follower.close()  # a client has one request at a time
            return
        try:
            client.begin(incoming, fields, commands)
        except Exception:
            client.end()
            raise
        if incoming.follower.link.closed:
            client.end()
        if not client.needed:
            self.reuse(client)
        elif client.name not in self.kept:
            self.kept[client.name] = client
            self.hub.clients.remote[client.session.id] = client.session

    def _parse(self, body: bytes) -> list[Words]:
        parser = self._parser
        argv = parser.parse_single(body) if len(body) <= SINGLE_COMMAND_BYTES else None
        if argv is not None:
            return [argv]
        commands = parser.feed(body)
        if not commands or not parser.idle or parser.error is not None:
            self._parser = Parser(INT_MAX)  # the rest must not become a part of another client's request
            raise ValueError("a forwarded request does not consist of whole commands")
        return commands

    def reuse(self, client: RemoteClient) -> None:
        """Keep an object that is not needed, and of whose commands none is still running."""
        if len(self._spare) < MAX_SPARE:
            self._spare[client] = None

    def forget(self, client: RemoteClient) -> None:
        if self.kept and self.kept.get(client.name) is client:
            del self.kept[client.name]
            del self.hub.clients.remote[client.session.id]

    def signal(self, head: bytes) -> None:
        name, _, how = head.partition(b"\0")
        client = self.kept.get(name)
        if client is not None:
            if how == b"CLOSE":
                client.end()
            else:
                client.unblock_at_leader(how)

    def closed(self, follower: Follower) -> None:
        state = self.hub.state
        job = scripts_of(state).slices.suspended
        runs_script = False
        for client in [one for one in self.kept.values() if one.follower is follower]:
            runs_script = runs_script or (job is not None and job.later is client.session.blocked)
            client.end()
        if runs_script and state.store.serving:
            self.reload()


class RemoteClient:
    """A client of a follower. It is the `Link` of its session, and a `blocking.Client`."""

    def __init__(self, service: RelayService) -> None:
        hub = service.hub
        self.session = Session(hub.state, hub.clients, self, hub.router.perform)
        self.session.measured = False
        self.session.authenticated = True
        self.backlog: deque[Words] = deque()
        self.name = b""
        self.follower: Follower | None = None
        self.incoming: Incoming | None = None
        """The request, until it is answered."""
        self._service = service
        self._hub = hub
        self._state = hub.state
        self._announcements = Announcements(hub.state, self._origin)
        self._parts: list[bytes] = []
        """The replies so far, while a command waits."""
        self._unlogged: Words = []
        """The command that waits, until the size of its reply is known."""
        self._recorded = False
        """The log has the answer."""
        self._unblock = b""
        self._task: asyncio.Task[None] | None = None

    def _origin(self) -> bytes:
        return self.name

    @property
    def needed(self) -> bool:
        """Whether the leader must keep this client."""
        return self.incoming is not None or self.session.has_watched

    def begin(self, incoming: Incoming, fields: list[bytes], commands: list[Words]) -> None:
        session, state = self.session, self._state
        user = state.users.get(fields[7])
        if user is None:
            incoming.refuse(KvError(Fault.PERMISSION_DENIED))
            return
        self.incoming, self.follower, self.name = incoming, incoming.follower, fields[0]
        modes = int(fields[4])
        if not modes & WATCHING:
            if session.has_watched:
                session.unwatch()
        elif not session.watched:
            session.dirty = True
        session.user = user
        session.forwarded_from = incoming.follower.node_id
        session.address = fields[1]
        session.call.db = state.databases.numbered[int(fields[2])]
        session.call.protocol = int(fields[3])
        session.no_touch = bool(modes & NO_TOUCH)
        session.origin = self.name if modes & TRACKING else b""
        session.name = fields[6]
        if fields[5] != b"0":
            session.waiting_in = commands[0]
            session.waiting_since = state.clock.monotonic() - int(fields[5]) / 1000
        self.backlog.extend(commands)
        self._run(incoming)

    def continue_waiting(self, now: float) -> None:
        """Continue with a request that had to wait for CLIENT PAUSE, a script or the log."""
        self._hub.forget(self)
        if self.incoming is not None and self.backlog:
            self._state.view.now_ms = self._state.clock.wall_ms()
            self._run(self.incoming)

    def _run(self, incoming: Incoming) -> None:
        hub, state, backlog, call = self._hub, self._state, self.backlog, self.session.call
        parts: list[bytes] = []
        size = 0
        most = min(REPLY_BYTES, state.view.most_bytes // 4)
        turn_end = state.stopwatch_ns() + THRESHOLDS.slice_ns if len(backlog) > 1 else 0
        while backlog:
            if state.paused_until and not passes_pause(hub, self):
                if not parts:
                    return
                hub.forget(self)
                break
            argv = backlog.popleft()
            if type(argv) is Fixed:
                parts.append(argv.reply)
                continue
            reply = hub.router.perform(call, argv, CLIENT)
            if isinstance(reply, (Later, Block)):
                self._wait(incoming, reply, parts)
                return
            if hub.blocking.ready:
                hub.blocking.serve()
            part = encode(reply, call.protocol)
            if len(part) >= state.large_replies.least:
                log_reply(self.session, argv, len(part))
            if parts and len(part) > most and hub.router.find(argv).readonly:
                # This reply stays out of the log: if it is lost, the command can be repeated.
                self._publish(incoming.interim(b"%d" % len(parts), parts[:], effect=bool(state.outgoing)))
            parts.append(part)
            size += len(part)
            if backlog and (size > most or state.stopwatch_ns() > turn_end):
                break
        self._publish(incoming.answer(b"%d" % len(parts), parts, effect=bool(state.outgoing)))
        self._answered()

    def _publish(self, ticket: Ticket | None) -> None:
        """Let the replies to blocked clients, and the messages of the commands, wait for their ticket."""
        if self._hub.blocking.served:
            self._hub.blocking.deliver(ticket)
        if self._state.outgoing:
            self._announcements.after(ticket)

    def _answered(self) -> None:
        self.incoming = None
        self._recorded = False
        self._unblock = b""
        self.session.call.argv = []
        if self.backlog:
            self.backlog.clear()
        if self._parts:
            self._parts = []
        if not self.needed:
            self._service.forget(self)

    # commands that wait

    def _wait(self, incoming: Incoming, unfinished: Later | Block, parts: list[bytes]) -> None:
        state = self._state
        self.backlog.clear()
        self._parts = parts
        self._unlogged = unfinished.original
        if parts:
            ticket = incoming.interim(b"%d" % len(parts), parts, effect=bool(state.outgoing))
        elif isinstance(unfinished, Block) and unfinished.argv != unfinished.original:
            ticket = incoming.interim(b"0", [encode_command(unfinished.argv)])
        else:
            ticket = state.store.settle()
        self._publish(ticket)
        if isinstance(unfinished, Later):
            if unfinished.depends_on is not None:
                unfinished.depends_on(ticket)
            unfinished.before_commit = self.served
            self.session.blocked = unfinished
            self._task = self._hub.loop.create_task(self._finish(incoming, unfinished))
        elif not incoming.follower.link.closed:
            self._hub.blocking.add(self, unfinished)
        if self._unblock:
            self.unblock_at_leader(self._unblock)

    def _with(self, reply: object) -> list[bytes]:
        """Return the replies so far and this one."""
        last = list(reply.parts) if type(reply) is Pieces else [encode(reply, self.session.call.protocol)]
        if self._unlogged:
            log_reply(self.session, self._unlogged, sum(map(len, last)))
            self._unlogged = []
        return [b"".join(self._parts), *last]

    @property
    def _count(self) -> bytes:
        return b"%d" % (len(self._parts) + 1)

    def served(self, reply: object) -> None:
        if self.incoming is not None:
            self._recorded = self.incoming.record(self._count, self._with(reply))

    def unblocked(self, argv: Words, reply: object, ticket: Ticket | None) -> None:
        served = self._recorded
        if self.incoming is not None and not served:
            self.incoming.send_after(ticket, self._count, self._with(reply))
        self._answered()
        if served and not self.needed:
            self._service.reuse(self)

    def leader_lost(self, blocked: Blocked) -> None:
        self.end()

    async def _finish(self, incoming: Incoming, later: Later) -> None:
        reply: object = None
        try:
            reply = await later.coroutine
        except Exception as error:
            reply = failure(self._state, self.session, later.route, later.original, error)
        if self.session.blocked is not later:
            return
        self._task = self.session.blocked = None
        if reply is RETRY_AT_LEADER:
            incoming.follower.close()
            return
        finish(self.session, later.route, later.original, later.spent_ns, in_steps=True)
        if not self._recorded:
            incoming.answer(self._count, self._with(reply))
        self._answered()

    def _stop_waiting(self) -> None:
        blocked, task = self.session.blocked, self._task
        if type(blocked) is Blocked:
            self._hub.blocking.remove(blocked)
        if task is not None:
            self._hub.loop.call_soon(task.cancel)  # it must have begun, so that it cleans up
        self._task = self.session.blocked = None

    def end(self) -> None:
        """Forget the client and its request."""
        self._stop_waiting()
        self._hub.forget(self)
        self.session.unwatch()
        self._answered()

    # link.Link

    def unblock_at_leader(self, how: bytes) -> None:
        blocked = self.session.blocked
        if type(blocked) is Blocked:
            blocked.unblock(UNBLOCKED if how == b"ERROR" else None)
        elif type(blocked) is Later and blocked.route.blocking and not blocked.route.write and how == b"ERROR":
            self._stop_waiting()
            self.unblocked([], UNBLOCKED, None)
        elif self.backlog:
            self._unblock = how

    def abort(self) -> None:
        """The user was deleted. The client's own node disconnects it; until then it must get no element."""
        if type(self.session.blocked) is Blocked or self.backlog:
            assert self.incoming is not None
            self.incoming.refuse(KvError(Fault.PERMISSION_DENIED))
            self.end()

    @property
    def is_paused(self) -> bool:
        return bool(self.backlog) and self._state.paused

    @property
    def waits_at_leader(self) -> bool:
        return False

    def may_be_node(self) -> bool:
        return False

    def stats(self) -> ConnectionStats:
        return _NO_STATS

    def close_after_replies(self) -> None:
        """This and the following concern the connection, which the client's own node has."""

    def refuse_forwarded(self) -> None: ...

    def push_out(self, data: bytes) -> None: ...

    def write_last(self, data: bytes) -> None: ...

    def push_after_replies(self, data: bytes) -> None: ...

    def wake(self) -> None: ...

    def authentication_changed(self) -> None: ...

    def check_output(self) -> None: ...
