"""A follower's connection to the leader's Redis server, for the commands of one client in a cluster of format 1.

Replies are counted and passed on as the bytes in which they came. `forwarder` decides what to send, and
handles errors. The nodes use internal commands and one error:

- `ELASTICKV.SESSION node db protocol name modes user origin refusal secret` gives the upstream session the
  state of the client's session. It is sent again before the next command when AUTH, SELECT, HELLO, CLIENT SETNAME,
  CLIENT NO-TOUCH or a lost WATCH has changed that state.
- `ELASTICKV.EXEC` carries a transaction. MULTI queues the commands on the client's node, so that the leader gets them
  as one command, which is executed completely or not at all.
- `ELASTICKV.UNBLOCK` ends the blocking command that waits at the leader, as CLIENT UNBLOCK does. It has no reply.
- `-NOTLEADER refusal` says that the node is not the leader and has executed neither this command nor later ones. It
  then closes the connection, and the commands are sent to the new leader. `refusal` is a random token of the
  connection, so that no client can cause this reply.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, Protocol, cast

import hiredis

from elastickv.formats import Since
from elastickv.network.writing import write_or_abort
from elastickv.redis_api.codecs.resp import Words, encode_command
from elastickv.redis_api.execution.session import Session

log = logging.getLogger(__name__)


class _Nothing:
    __slots__ = ()


_NOTHING: Final = _Nothing()


@dataclass(frozen=True, slots=True)
class Sent:
    """Commands that were sent together."""

    commands: int
    last: int
    """The number of the last command, counted from the first command of this connection."""
    arrived_at: int
    """When the commands arrived, in `stopwatch_ns()`; 0 if their duration is not measured."""
    writes: bool
    """Whether any of the commands writes."""


class Recipient(Protocol):
    """The `Forwarder`, as the connection sees it."""

    congested: bool

    def now(self) -> float: ...

    def replies(self, upstream: Upstream, data: bytes) -> None: ...

    def advance(self) -> None: ...

    def upstream_lost(self, upstream: Upstream, *, refused: bool) -> None: ...

    def sync_refused(self, upstream: Upstream, text: str) -> None: ...


def _settings_of(session: Session) -> Words:
    call = session.call
    origin = session.state.tracking.origin(session) if session.tracking is not None else b""
    return [
        b"%d" % call.db.number,
        b"%d" % call.protocol,
        session.name,
        b"%d" % session.no_touch,
        session.user.name,
        origin,
    ]


class Upstream(asyncio.Protocol):
    """The connection to the leader's Redis server."""

    def __init__(self, forwarder: Recipient, address: str) -> None:
        self.forwarder = forwarder
        self.address = address
        self._settings: Words = []
        """The session as the leader has it, or will have it when `syncing` has ended."""
        self.watching = False
        """The leader may watch keys for the client."""
        self.syncing = False
        """ELASTICKV.SESSION was sent and is not confirmed yet."""
        self.unanswered: deque[Words] = deque()
        self.sent: deque[Sent] = deque()
        """The groups of sent commands that are not completely answered yet."""
        self._sent_commands = 0
        self.waiting_since = 0.0
        """Loop time of the last reply, or of the first command that is unanswered."""
        self.between_replies = True
        """The last reply was passed on completely, so that pushes may be sent to the client now."""
        self.transport: asyncio.Transport
        self.lost = False
        self.refusal = secrets.token_hex(16)
        """A random token, sent in ELASTICKV.SESSION, that the leader returns after NOTLEADER. Scripts can return any
        error, but do not know the token."""
        self._reader = hiredis.Reader(notEnoughData=_NOTHING)
        self._not_leader = f"NOTLEADER {self.refusal}"
        self._not_leader_line = b"-" + self._not_leader.encode()
        self._held = b""
        """The end of the input, when it may be the start of `_not_leader_line`."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)  # uvloop's has the methods but not the base class

    def connection_lost(self, error: Exception | None) -> None:
        if not self.lost:
            self.lost = True
            self.forwarder.upstream_lost(self, refused=False)

    def close(self) -> None:
        self.lost = True
        self.transport.abort()

    def is_synced(self, session: Session) -> bool:
        """Return whether the leader has the present state of the client's session."""
        must_unwatch = self.watching and not session.remote_watch
        return not (self.syncing or must_unwatch) and self._settings == _settings_of(session)

    def forget_settings(self) -> None:
        """A command has changed the session at the leader, so it must be sent again."""
        self._settings = []

    def sync(self, session: Session) -> None:
        """Give the leader the state of the client's session."""
        state = session.state
        node = state.facts.id.encode() or b"?"
        if state.store.view.format_version >= Since.CLIENT_ADDRESSES:
            node += b" " + session.address
        self._settings, self.watching, self.syncing = _settings_of(session), session.remote_watch, True
        database, protocol, name, no_touch, user, origin = self._settings
        modes = b"%d" % (self.watching + 2 * int(no_touch))
        words = [node, database, protocol, name, modes, user, origin, self.refusal.encode(), state.node_secret]
        self.waiting_since = self.forwarder.now()
        write_or_abort(self.transport, encode_command([b"ELASTICKV.SESSION", *words]))

    def send(self, data: bytes, commands: list[Words], arrived_at: int, *, writes: bool) -> None:
        if not self.unanswered:
            self.waiting_since = self.forwarder.now()
            self.between_replies = True
        self.unanswered.extend(commands)
        self._sent_commands += len(commands)
        self.sent.append(Sent(len(commands), self._sent_commands, arrived_at, writes))
        write_or_abort(self.transport, data)

    def take_answered(self) -> Iterator[Sent]:
        """Remove and yield what was answered completely."""
        answered = self._sent_commands - len(self.unanswered)
        while self.sent and self.sent[0].last <= answered:
            yield self.sent.popleft()

    def cut_short(self) -> bool:
        """Return whether the connection was lost in the middle of a reply that was partly passed on.

        hiredis does not report this. So feed it one more line: it is returned as a reply only if no other reply is
        incomplete.
        """
        try:
            self._reader.feed(b"+probe\r\n")
            reply = self._reader.gets()
        except hiredis.HiredisError:
            return True
        if type(reply) is hiredis.ReplyError:
            return not self._held  # the incomplete reply is an error line that was not passed on
        return bool(reply != b"probe")

    def data_received(self, data: bytes) -> None:  # noqa: C901
        forwarder = self.forwarder
        reader = self._reader
        try:
            reader.feed(data)
            if self.syncing:
                self._take_sync_reply(reader.gets())
                return
            unanswered = self.unanswered
            not_leader = False
            while True:
                reply = reader.gets()
                if reply is _NOTHING:
                    break
                if type(reply) is hiredis.ReplyError and str(reply).startswith(self._not_leader):
                    not_leader = True
                    break
                if type(reply) is not hiredis.PushNotification:
                    unanswered.popleft()
        except (hiredis.HiredisError, IndexError, TypeError) as error:
            log.error("the leader at %s sent a malformed reply: %s", self.address, error)
            self.close()
            forwarder.upstream_lost(self, refused=False)
            return
        self.waiting_since = forwarder.now()
        self.between_replies = not unanswered
        if self._held:
            data = self._held + data
            self._held = b""
        if not_leader:
            data = data[: data.rindex(self._not_leader_line)]
        else:
            # The NOTLEADER line may arrive in two pieces, and no part of it may reach the client.
            line = self._not_leader_line
            tail_start = data.rfind(b"\n") + 1
            tail = data[tail_start:]
            if tail and line.startswith(tail[: len(line)]):
                self._held = tail
                data = data[:tail_start]
        if data:
            forwarder.replies(self, data)
        if not_leader:
            self.close()
            forwarder.upstream_lost(self, refused=True)
        elif not unanswered:
            forwarder.advance()

    def _take_sync_reply(self, reply: object) -> None:
        if reply is _NOTHING:
            return
        if isinstance(reply, hiredis.ReplyError):
            self.close()
            self.forwarder.sync_refused(self, str(reply))
            return
        self.syncing = False
        self.forwarder.advance()

    def pause_writing(self) -> None:
        self.forwarder.congested = True

    def resume_writing(self) -> None:
        self.forwarder.congested = False
        self.forwarder.advance()
