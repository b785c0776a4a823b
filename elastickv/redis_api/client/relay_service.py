"""Executes the commands that followers forward over the relay. `forwarding.forwarder` describes the requests.

Each request brings the state of its session. So the leader keeps nothing of a client, unless the client watches keys
or waits for a reply.
"""

from __future__ import annotations

from collections import deque
from functools import partial
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.marks import reached
from elastickv.problems import Code
from elastickv.redis_api.client.forwarding.forwarder import (
    FENCED,
    LIMIT_SHIFT,
    NO_EVICT,
    NO_TOUCH,
    OVER_OUTPUT_LIMIT,
    TRACKING,
    USES_GLIDE,
    USES_VALKEY_CLIENT,
    WATCHING,
)
from elastickv.redis_api.client.forwarding.transactions import QUEUED_COMMAND, queued_replies
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.pauses import admit
from elastickv.redis_api.client.pending import bytes_of
from elastickv.redis_api.codecs.errors import UNBLOCKED
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.replies import Raw, encode
from elastickv.redis_api.codecs.resp import INT_MAX, Parser, Words, encode_command
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.cold_keys import add_later_keys
from elastickv.redis_api.execution.footprint import MAX_GROWTH
from elastickv.redis_api.execution.jobs import Suspended
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.link import ConnectionStats
from elastickv.redis_api.execution.policy import CLIENT
from elastickv.redis_api.execution.requester import Requester
from elastickv.redis_api.execution.session import (
    GLIDE,
    VALKEY_CLIENT,
    AsyncReply,
    AwaitsDisk,
    AwaitsWork,
    Block,
    Session,
    Unfinished,
)
from elastickv.redis_api.messages.tracking import fence
from elastickv.relay.frames import ANSWER, INTERIM, dropped
from elastickv.relay.server import Follower, IncomingRequest
from elastickv.thresholds import THRESHOLDS

_NO_STATS: Final = ConnectionStats(0, 0, 0, 0, 0, -1, [])
_OWN_BYTES: Final = 4096
_NOT_WHOLE: Final = "a forwarded request does not consist of whole commands"


class RelayService:
    """Implements `relay.server.Service`."""

    def __init__(self, hub: Hub) -> None:
        self.hub = hub
        self.kept: dict[bytes, RemoteClient] = {}
        """The clients that watch keys or wait for a reply, by their cluster-wide names."""
        self._spare: dict[RemoteClient, None] = {}
        """Objects that any client's request may use, because a new session costs more than most requests."""
        self._parser = Parser(INT_MAX)

    def execute(self, incoming: IncomingRequest) -> None:
        if len(incoming.body) > THRESHOLDS.step_command_bytes:
            reached("the leader parses a forwarded request in steps")
            self._parse_step(incoming, Parser(INT_MAX), [], 0)
        else:
            self._begin(incoming, self._parse(incoming.body))

    def _parse_step(self, incoming: IncomingRequest, parser: Parser, commands: list[Words], start: int) -> None:
        """Parse the next part of a large request. Later requests and signals wait meanwhile, so their order stays, but
        the rest of the node continues."""
        end = start + THRESHOLDS.step_command_bytes
        commands += parser.feed(incoming.body[start:end])
        if end < len(incoming.body):
            incoming.continue_first(partial(self._parse_step, incoming, parser, commands, end))
        elif commands and parser.idle and parser.error is None:
            self._begin(incoming, commands)
        else:
            raise ValueError(_NOT_WHOLE)

    def _begin(self, incoming: IncomingRequest, commands: list[Words]) -> None:
        fields = incoming.head.split(b"\0", 7)
        size, incoming.body = len(incoming.body), b""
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
        elif client.needed and client.name not in self.kept:
            self.kept[client.name] = client
            self.hub.clients.remote[client.session.id] = client.session
        self.hub.state.budget.note(MAX_GROWTH * size)

    def _parse(self, body: bytes) -> list[Words]:
        parser = self._parser
        argv = parser.parse_single(body) if len(body) <= THRESHOLDS.single_command_bytes else None
        if argv is not None:
            return [argv]
        commands = parser.feed(body)
        if not commands or not parser.idle or parser.error is not None:
            self._parser = Parser(INT_MAX)  # the rest must not become a part of another client's request
            raise ValueError(_NOT_WHOLE)
        return commands

    def reuse(self, client: RemoteClient) -> None:
        """Keep an idle client object for a later request. None of its commands may still be running."""
        if len(self._spare) < THRESHOLDS.spare_sessions:
            self._spare[client] = None

    def forget(self, client: RemoteClient) -> None:
        self._spare.pop(client, None)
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
        for client in [remote for remote in self.kept.values() if remote.follower is follower]:
            client.end()


class RemoteClient(Requester):
    """A client of a follower. It is the `Link` of its session."""

    def __init__(self, service: RelayService) -> None:
        hub = service.hub
        session = Session(hub.state, hub.clients, self, hub.router.perform)
        super().__init__(session, hub.blocking, Announcements(hub.state, self._origin))
        self.session.measured = False
        self.session.authenticated = True
        self.backlog: deque[Words] = deque()
        self.name = b""
        self.follower: Follower | None = None
        self.incoming: IncomingRequest | None = None
        """The request, until it is answered."""
        self._service = service
        self._hub = hub
        self._parts: list[bytes] = []
        self._count = 0
        self._size = 0
        """The replies so far, their number and their size."""
        self._interim_size = 0
        """The size of all interim answers. Each has all replies before it, so they count against the same limit."""
        self._continues = False
        """Whether the replies so far are only an interim answer."""
        self._recorded = False
        """Whether the replies are recorded in the log entry."""
        self._instead: list[bytes] | None = None
        """The command with which a blocking command is to be repeated, from `record` until `send`."""
        self._unblock = b""
        self._ended = False
        self._reply_limit = 0
        self._is_fenced = False
        self._fence = b""
        """The name of the fence behind the recorded replies, from `record` until `send`."""

    def _origin(self) -> bytes:
        return self.name

    @property
    def needed(self) -> bool:
        """Whether the leader must keep this client."""
        return not self._ended and (self.incoming is not None or self.session.has_watched)

    def begin(self, incoming: IncomingRequest, fields: list[bytes], commands: list[Words]) -> None:
        session, state = self.session, self.state
        user = state.users.identified(fields[7])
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
        session.no_evict = bool(modes & NO_EVICT)
        session.library_name = GLIDE if modes & USES_GLIDE else VALKEY_CLIENT if modes & USES_VALKEY_CLIENT else b""
        self._reply_limit = modes >> LIMIT_SHIFT
        self._is_fenced = bool(modes & FENCED)
        session.origin = self.name if modes & TRACKING else b""
        session.name = fields[6]
        session.arrived_at = state.stopwatch_ns()
        if fields[5] != b"0":
            session.waiting_in = commands[0]
            session.waiting_since = state.clock.monotonic() - int(fields[5]) / 1000
        self.backlog.extend(commands)
        self._run()

    def continue_waiting(self, now: float) -> None:
        """Continue with a request that had to wait for CLIENT PAUSE, a job or the log."""
        self._hub.forget(self)
        self.state.view.now_ms = self.state.clock.wall_ms()
        self._continue()

    def _continue(self) -> None:
        if self.backlog:  # else the client has ended
            self._run()

    def _run(self) -> None:
        """Execute commands for one turn. The follower sends those again that the answer does not cover."""
        hub, state, backlog = self._hub, self.state, self.backlog
        most = min(THRESHOLDS.forwarded_reply_bytes, state.view.most_bytes // 4)
        turn_end = state.stopwatch_ns() + THRESHOLDS.slice_ns if len(backlog) > 1 else 0
        self.used_store = self._count > 0  # the answer has the replies of earlier turns, too
        while backlog:
            if backlog[0][0] == QUEUED_COMMAND:
                self._add(queued_replies(int(backlog.popleft()[1])))
                continue
            admitted = admit(hub, self, backlog[0]) if state.some_wait else True
            if admitted is False:
                break
            argv = backlog.popleft()
            reply = (
                Raw(admitted) if isinstance(admitted, bytes) else hub.router.perform(self.session.call, argv, CLIENT)
            )
            self.used_store |= not isinstance(reply, Suspended)
            if isinstance(reply, Unfinished):
                self._look_ahead(reply)
                backlog.clear()
                self.wait(reply)
                return
            goes_on = self._take(argv, reply, most)
            if not backlog:
                break
            self.blocking.serve()
            turn_ends = state.view.batch_is_large or state.stopwatch_ns() > turn_end
            if not goes_on or self._size + self._interim_size > most:
                reached("the leader executes only a part of a forwarded pipeline")
                break
            if turn_ends:
                self._end_turn()
                return
        if self._count:
            self.blocking.conclude(self)

    def _look_ahead(self, unfinished: Unfinished) -> None:
        if isinstance(unfinished, AwaitsDisk):
            add_later_keys(self.session.call, unfinished, self.backlog)

    def _end_turn(self) -> None:
        reached("the leader continues a forwarded pipeline in a further turn")
        self._conclude_so_far()
        assert self.incoming is not None
        self.incoming.continue_later(self._continue)
        self.state.budget.note(self._size)

    def _conclude_so_far(self) -> None:
        """Give the follower an interim answer."""
        self._continues = True
        self.blocking.conclude(self)
        self._continues = False
        self._interim_size += self._size

    def _take(self, argv: Words, reply: object, most: int) -> bool:
        """Add a reply. Return False if it must be the last one."""
        part = encode(reply, self.session.call.protocol)
        if len(part) >= self.state.logs.large_replies.least:
            log_reply(self.session, argv, len(part))
        large = len(part) > min(most, THRESHOLDS.logged_read_bytes)
        route = self._hub.router.get(argv) if large else None
        large_read = route is not None and route.readonly
        if large_read and self._count:
            reached("a large reply stays out of the log")  # if it is lost, the command can be repeated
            self._conclude_so_far()
            self.used_store = True
        self._add(part)
        return not large_read

    def _add(self, part: bytes) -> None:
        self._parts.append(part)
        self._count += 1
        self._size += len(part)

    # concluding

    def _frame(self) -> tuple[int, int, list[bytes]]:
        """The kind, the number of replies and the body of what the follower is told now."""
        waiting = self.session.blocked
        if waiting is None and not self._continues:
            return ANSWER, self._count, self._parts
        if isinstance(waiting, AwaitsWork):  # without this reply in the log, the follower would repeat the command
            return INTERIM, self._count + 1, [*self._parts, encode(waiting.interrupted)]
        if not self._count and isinstance(waiting, Block) and waiting.argv != waiting.original:
            self._instead = self._instead or waiting.encoded[:] or [encode_command(waiting.argv)]
            return INTERIM, 0, self._instead
        return INTERIM, self._count, self._parts[:]

    def record(self) -> None:
        kind, count, parts = self._frame()
        if parts and self.incoming is not None:
            effect = bool(self.state.outgoing)
            if self._is_fenced and count:
                self._fence = b"%d.%d.%d" % (self.incoming.id, kind, count)
                self.state.outgoing.append(fence(self._fence, self.name))
            self._recorded = self.incoming.record(self._head(count), parts, effect=effect, kind=kind)

    def _head(self, count: int) -> bytes:
        return b"%d %b" % (count, self._fence) if self._fence else b"%d" % count

    def send(self, ticket: Ticket | None) -> None:
        kind, count, parts = self._frame()
        if parts and self.incoming is not None and not self._recorded:
            self.incoming.send_after(ticket, self._head(count), parts, kind)
        self._recorded, self._instead, self._fence = False, None, b""
        if kind == INTERIM:
            if isinstance(self.session.blocked, AwaitsWork):
                self.session.blocked.confirm_with(ticket)
            return
        self.incoming, self._parts, self._count, self._unblock = None, [], 0, b""
        self._size = self._interim_size = 0
        self.session.call.argv = []
        self.session.waiting_in = None
        if self.backlog:
            self.backlog.clear()
            self._hub.forget(self)
        if not self.needed and not self._ended:
            self._service.forget(self)
            self._service.reuse(self)

    # requests that wait

    def wait(self, unfinished: Unfinished) -> None:
        super().wait(unfinished)
        if self._ended:  # its stream has ended meanwhile
            self.session.blocked = self.session.blocked or unfinished
            self.cancel()
        elif self._unblock:
            self.unblock_at_leader(self._unblock)

    def resumed(self, unfinished: Unfinished, argv: Words, reply: object) -> None:
        last = list(reply.parts) if isinstance(reply, Pieces) else [encode(reply, self.session.call.protocol)]
        log_reply(self.session, unfinished.original, sum(map(len, last)))
        self.used_store = self.used_store or self._count > 0  # the answer has the earlier replies, too
        self._parts += last
        self._count += 1

    def repeat(self, argv: Words) -> None:
        assert self.follower is not None
        self.follower.close()

    def continue_after_disk(self, argv: Words) -> None:
        self.backlog.append(argv)
        self.continue_waiting(0.0)

    def turn_away(self, blocked: BlockedClient) -> bool:
        incoming = self.incoming
        if incoming is None or not incoming.follower.late:
            return False
        reached("a blocked client of a silent member is not served")
        self.blocking.remove(blocked)
        self.ask_again(blocked, blocked.to_repeat())
        return True

    def ask_again(self, blocked: BlockedClient, argv: Words) -> None:
        assert self.incoming is not None
        encoded = blocked.first.encoded if argv is blocked.argv else []
        self.incoming.send_after(None, b"0", encoded or [encode_command(argv)])
        self.send(None)

    def leader_lost(self, blocked: BlockedClient) -> None:
        self.repeat(blocked.argv)

    def end(self) -> None:
        """Forget the client. What was executed still gets its receipt; a request that waits has no effect."""
        self._ended = True
        self.cancel()
        self.backlog.clear()
        self._hub.forget(self)
        self.session.unwatch()
        self._service.forget(self)

    # link.Link

    def unblock_at_leader(self, how: bytes) -> None:
        blocked = self.session.blocked
        if type(blocked) is BlockedClient:
            blocked.unblock(UNBLOCKED if how == b"ERROR" else None)
        elif type(blocked) is AsyncReply and blocked.route.blocking and not blocked.route.write and how == b"ERROR":
            self.cancel()
            self.resumed(blocked, [], UNBLOCKED)
            self.send(None)
        elif self.incoming is not None:
            self._unblock = how
            if how == b"ERROR":  # CLIENT UNBLOCK only concerns blocking commands, so this is `Forwarder.cancel_read`
                self.cancel_read()

    def abort(self) -> None:
        """The user was deleted. The client's own node disconnects it; until then it must get no element, and
        no command that has not begun may be executed."""
        if isinstance(self.session.blocked, (BlockedClient, AwaitsDisk)) or self.backlog:
            assert self.incoming is not None
            self.incoming.refuse(KvError(Fault.PERMISSION_DENIED))
            self.end()

    def held_bytes(self) -> int:
        return 0 if self._ended else _OWN_BYTES + self.session.held_bytes() + bytes_of(self.backlog) + self._size

    def is_protected(self) -> bool:
        return self.session.no_evict

    def shed(self) -> str:
        self._disconnect(dropped(Fault.PERMISSION_DENIED))
        return f"the request of Redis client {self.name.decode()} at {self.session.who()[0]} was ended"

    @property
    def reply_limit(self) -> int:
        return self._reply_limit

    def cut_off(self) -> None:
        self._disconnect(KvError(Fault.PERMISSION_DENIED, OVER_OUTPUT_LIMIT, code=Code.OVER_OUTPUT_LIMIT))

    def _disconnect(self, error: KvError) -> None:
        """Fail the client's request, and forget the client. The follower disconnects a client after
        PERMISSION_DENIED. A client without a request only loses its watches."""
        if self.incoming is not None and not self._ended:
            self.incoming.fail(error)
        self.end()

    @property
    def is_paused(self) -> bool:
        return bool(self.backlog) and self.state.pause.active

    @property
    def waits_at_leader(self) -> bool:
        return False

    def stats(self) -> ConnectionStats:
        return _NO_STATS

    def close_after_replies(self) -> None:
        """Do nothing, like the following methods: the connection belongs to the client's own node."""

    def push_out(self, data: bytes) -> None: ...

    def write_last(self, data: bytes) -> None: ...

    def push_unheld(self, data: bytes) -> None: ...

    def wake(self) -> None: ...

    def authentication_changed(self) -> None: ...

    def check_output(self) -> None: ...
