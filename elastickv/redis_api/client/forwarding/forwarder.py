"""What a client's connection needs to have the leader execute its commands, however they get there.

`relay_forwarder` is the usual way. `format_1_forwarder` is that of clusters which have not been finalised.
"""

from __future__ import annotations

import logging
from abc import abstractmethod
from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.errors import KvError
from elastickv.redis_api.client.forwarding.rules import ForwardingRules
from elastickv.redis_api.client.forwarding.transactions import prepare, take_queue
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.codecs.errors import NO_LEADER, RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.dispatch import end_caching, remember_reads
from elastickv.redis_api.execution.pending import Fixed, Transaction

log = logging.getLogger(__name__)

MAX_UNANSWERED: Final = 2048
"""Forwarded commands that may be unanswered; further ones stay in the backlog."""
COPY_SECONDS: Final = 1.0
"""How long a client waits until its own node has applied a change of users or settings."""

LEADER_SILENT: Final = RedisError(b"CLUSTERDOWN the leader did not answer in time; nothing was changed")


@mypyc_attr(allow_interpreted_subclasses=True)
class Forwarder:
    """Forwards the commands of one client."""

    def __init__(
        self, hub: Hub, owner: Owner, output: Output, rules: ForwardingRules, general_loop: GeneralLoop
    ) -> None:
        self.hub = hub
        self.owner = owner
        self.session = owner.session
        self.backlog = owner.backlog
        self.output = output
        self.rules = rules
        self.general_loop = general_loop
        self.raw: tuple[bytes, list[Words]] | None = None
        """The last input that consisted of whole commands, and these commands."""
        self.drop_replies = False
        """CLIENT REPLY OFF or SKIP was used: the replies to the unanswered commands are dropped."""

    @property
    @abstractmethod
    def unanswered(self) -> bool: ...

    @property
    @abstractmethod
    def waits_for_keys(self) -> bool:
        """The next reply is to a blocking command."""

    @property
    def between_replies(self) -> bool:
        """No reply of the leader has been passed on only in part."""
        return True

    @abstractmethod
    def forward(self) -> bool:
        """Send commands from the head of the backlog. Return False if they must wait."""

    def leave(self) -> bool:
        """Stop forwarding, because this node is the leader now. Return False while commands are unanswered."""
        return not self.unanswered

    @abstractmethod
    def unblock(self, how: bytes) -> None:
        """End the wait of a blocking command at the leader. `how` is TIMEOUT or ERROR, as in CLIENT UNBLOCK."""

    @abstractmethod
    def end_wait(self) -> None:
        """End the wait of a blocking command at the leader, because the client or this node is going.

        If the command has got an element meanwhile, the client gets it. Otherwise it gets no reply, as when a Redis
        server shuts down, because queue workers handle a lost connection better than an error."""

    @abstractmethod
    def close(self) -> None:
        """The client has disconnected."""

    def raw_input(self, run: list[Words]) -> bytes:
        """Return the bytes in which exactly these commands came; b"" if there are none."""
        raw, self.raw = self.raw, None
        return raw[0] if raw is not None and len(raw[1]) == len(run) and raw[1][0] is run[0] else b""

    def take_alone(self) -> Words:
        """Remove the first command of the backlog, whose reply cannot simply be passed on. EXEC becomes its
        transaction."""
        session = self.session
        argv = self.backlog.popleft()
        self.drop_replies = session.muted or session.skipping
        if self.drop_replies:
            session.skipping = False
            session.update_mode()
        if type(argv) is not Transaction and argv[0].lower() == b"exec":
            argv = take_queue(session)
        if type(argv) is Transaction:
            prepare(self.hub.router, argv)
        return argv

    def track(self, commands: list[Words]) -> None:
        """Remember the keys that a client with a cache reads, before its commands are sent."""
        for argv in commands:
            route = self.rules.route(argv)
            if route is not None:
                remember_reads(self.session, route, argv)
                end_caching(self.session, route)

    async def wait_for_copy(self) -> None:
        """Wait until this node has applied the change of users or settings that a command has made."""
        try:
            await self.hub.state.store.read_barrier(timeout=COPY_SECONDS)
        except KvError:
            log.debug("the client gets its reply before this node has applied the change")

    def error_reply(self, argv: Words, error: RedisError) -> Fixed:
        """Return the marker that answers an unanswered command with an error."""
        self.hub.state.stats.error(error.text)
        return Fixed(b"" if self.drop_replies else encode(error), wrote=not self.rules.only_reads(argv))

    def refuse(self, place: int, error: RedisError) -> None:
        """Replace a command of the backlog with an error reply."""
        argv = self.backlog[place]
        if argv[0].lower() == b"exec":
            self.session.end_transaction()
        self.backlog[place] = Fixed(encode(error), wrote=not self.rules.only_reads(argv))
        self.hub.state.stats.error(error.text)

    def fail_backlog(self) -> None:
        """There was no leader within the request timeout: refuse the commands that need one."""
        for place in range(len(self.backlog)):
            argv = self.backlog[place]
            if type(argv) is Transaction or (type(argv) is list and self.rules.is_for_leader(argv)):
                self.refuse(place, NO_LEADER)
            elif type(argv) is list:
                break  # it may change the meaning of later commands (MULTI, SELECT)


def executed_commands(commands: list[Words]) -> list[Words]:
    """Return the commands of a transaction instead of it."""
    first = commands[0]
    return first.queue if type(first) is Transaction else commands
