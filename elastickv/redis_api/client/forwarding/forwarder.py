"""What a client's connection needs to have the leader execute its commands, however they get there.

`relay` is the usual way. `client.format_1` is that of clusters which have not been finalized.
"""

from __future__ import annotations

import logging
from abc import abstractmethod
from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.errors import KvError
from elastickv.redis_api.client.forwarding.rules import ForwardingRules
from elastickv.redis_api.client.forwarding.transactions import (
    PackedTransaction,
    Queued,
    answered,
    queued_replies,
    take_transaction,
)
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Answered, Entry, Restore, Transaction
from elastickv.redis_api.codecs.errors import NO_LEADER, RedisError
from elastickv.redis_api.codecs.replies import NULL_ARRAY, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.dispatch import remember_reads

log = logging.getLogger(__name__)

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
        self.encoded: tuple[Words, bytes] | None = None
        """A long command at the head of the backlog, and its encoding."""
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
    def has_unanswered_write(self) -> bool:
        """Whether the unanswered commands may include a write."""
        return self.unanswered

    @property
    def between_replies(self) -> bool:
        """No reply of the leader has been passed on only in part."""
        return True

    def held_bytes(self) -> int:
        """Return the memory used by the commands that the leader has not answered."""
        return 0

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

    def cancel_read(self) -> None:
        """Let the leader end a long read with an error, because the client has probably gone."""

    @abstractmethod
    def close(self) -> None:
        """Stop forwarding, because the client has disconnected."""

    def raw_input(self, run: list[Words]) -> bytes:
        """Return the bytes in which exactly these commands came; b"" if there are none."""
        raw, self.raw = self.raw, None
        if raw is None or len(raw[1]) != len(run):
            return b""
        return raw[0] if raw[1][0] is run[0] and raw[1][-1] is run[-1] else b""

    def take_alone(self) -> Words:
        """Remove the first command of the backlog, whose reply cannot simply be passed on. EXEC becomes its
        transaction."""
        session = self.session
        argv = self.backlog.popleft()
        assert isinstance(argv, list)
        self.drop_replies = session.muted or session.skipping
        if self.drop_replies:
            session.skipping = False
            session.update_mode()
        return take_transaction(session) if argv[0].lower() == b"exec" else argv

    def to_repeat(self, argv: Words) -> Entry:
        """Return the entry of the backlog for a command that was sent, but not executed."""
        session = self.session
        if type(argv) is PackedTransaction and argv.depends_on_watch:
            return Answered(b"" if self.drop_replies else encode(NULL_ARRAY, session.call.protocol), wrote=True)
        if self.drop_replies and not session.muted:
            session.skipping = True
            session.update_mode()
        return Transaction(argv.queue) if type(argv) is PackedTransaction else argv

    def track(self, commands: list[Words]) -> None:
        """Remember the keys that a client with a cache reads, before its commands are sent."""
        mode = self.session.tracking
        assert mode is not None
        for request in commands:
            for argv in executed_commands([request]):
                route = self.hub.router.find(argv)
                mode.caching = mode.caching or (mode.optin and route.name == "client|caching")
                remember_reads(self.session, route, argv)
                if route.write and not route.blocking:
                    self.hub.state.tracking.expect_changes(self.session, route.command, argv)
            mode.caching = False

    async def wait_for_copy(self) -> None:
        """Wait until this node has applied the change of users or settings that a command has made."""
        try:
            await self.hub.state.store.read_barrier(timeout=COPY_SECONDS)
        except KvError:
            log.debug("the client gets its reply before this node has applied the change")
        await self.hub.state.users.wait_until_parsed()

    def completed(self, argv: Words, parts: list[bytes]) -> list[bytes]:
        """Return the reply for the client, given the leader's reply. Executes what a transaction has postponed."""
        if type(argv) is PackedTransaction and argv.needs_this_node:
            parts = [answered(self.session, argv, b"".join(parts))]
        return [] if self.drop_replies else parts

    def error_reply(self, argv: Words, error: RedisError) -> Answered:
        """Return the marker that answers an unanswered command with an error."""
        if type(argv) is Queued:
            return Answered(queued_replies(int(argv[1])))
        self.hub.state.stats.error(error.text)
        return Answered(b"" if self.drop_replies else encode(error), wrote=not self.rules.only_reads(argv))

    def refuse(self, place: int, error: RedisError) -> None:
        """Replace a command of the backlog with an error reply."""
        entry = self.backlog[place]
        argv = entry if isinstance(entry, list) else [b"exec"]
        if argv[0].lower() == b"exec":
            self.session.end_transaction()
        self.backlog[place] = Answered(self.output.take_reply(argv, error), wrote=not self.rules.only_reads(argv))
        self.hub.state.stats.error(error.text)

    def fail_backlog(self) -> None:
        """There was no leader within the request timeout: refuse the commands that need one."""
        for place in range(len(self.backlog)):
            entry = self.backlog[place]
            if isinstance(entry, Transaction) or (isinstance(entry, list) and self.rules.is_for_leader(entry)):
                self.refuse(place, NO_LEADER)
            elif isinstance(entry, list) or (
                isinstance(entry, Restore) and (entry.open is not None or entry.saved.silent or self.session.muted)
            ):
                break  # it may change the meaning of later commands (MULTI, SELECT)


def executed_commands(commands: list[Words]) -> list[Words]:
    """Return the commands, with each transaction replaced by its queued commands."""
    executed: list[Words] = []
    for argv in commands:
        if type(argv) is PackedTransaction:
            executed += argv.queue
        elif type(argv) is not Queued:
            executed.append(argv)
    return executed
