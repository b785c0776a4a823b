"""The state of one client, and the `Call` that the handler of a command gets.

There is no I/O in this module: `client.connection` owns the socket, and `dispatch` runs commands.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from typing import Any, Final

from elastickv.errors import Fault, KvError
from elastickv.kv.cold.fetching import Span
from elastickv.kv.long_requests.jobs import NO_MEMORY
from elastickv.kv.ports import Ticket
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.observability import audit
from elastickv.process.first_id import first_id
from elastickv.redis_api.acl.permissions import Denial, denial
from elastickv.redis_api.acl.permits import Permits
from elastickv.redis_api.acl.rules import User
from elastickv.redis_api.codecs.errors import RedisError, from_fault
from elastickv.redis_api.codecs.replies import NULL_ARRAY
from elastickv.redis_api.codecs.resp import encode_in_steps
from elastickv.redis_api.execution import footprint
from elastickv.redis_api.execution.link import Link
from elastickv.redis_api.execution.policy import Policy
from elastickv.redis_api.execution.provisional import ProvisionalLogin
from elastickv.redis_api.execution.rdb_request import NO_REQUEST
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.execution.watches import Watches
from elastickv.redis_api.messages.pubsub import Subscriptions
from elastickv.redis_api.messages.tracking import TrackingOptions
from elastickv.redis_api.messages.unsent_reads import UnsentReads
from elastickv.redis_api.table.registry import Command
from elastickv.redis_api.values.database import Database, Databases
from elastickv.redis_api.values.records import RecordType
from elastickv.thresholds import THRESHOLDS

GLIDE: Final = b"Glide"
VALKEY_CLIENT: Final = b"valkey"
IMPORT_NAME: Final = b"elastickv-import"
"""The name of the connections of an import. Followers pass a client's name on to the leader."""


class Call:
    """A command that is being executed. Each session reuses one object for all its commands, so do not keep it."""

    __slots__ = (
        "argv",
        "databases",
        "db",
        "interrupted",
        "is_confirmed",
        "protocol",
        "rehearsed",
        "resumed",
        "script_time_us",
        "session",
        "shown",
        "too_long",
        "view",
    )

    def __init__(self, session: Session, databases: Databases, view: View) -> None:
        self.argv: list[bytes] = []
        """The command as it was received, its name first."""
        self.session = session
        self.databases = databases
        self.db: Database = databases.numbered[0]
        """The database that the session has selected."""
        self.view = view
        self.protocol = 2
        """RESP version that the reply will be encoded in."""
        self.resumed: Unfinished | None = None
        """Set when a blocking command is run again: what it returned the last time."""
        self.too_long: list[bytes] | None = None
        """The command that was interrupted last, so that it is not attempted again."""
        self.rehearsed: list[bytes] | None = None
        """The command whose records have been fetched, so that its job does not give way again."""
        self.shown: list[bytes] | None = None
        """The command that MONITOR has shown before its job gave way, so that it is not shown again."""
        self.interrupted: AwaitsDisk | None = None
        """What the command waits for that the hot loop has just given up at a cold record."""
        self.is_confirmed = False
        """This node is a follower that may answer the command (`kv.replication.local_reads`)."""
        self.script_time_us = 0
        """When the script that calls this command began, in microseconds since 1970; 0 outside scripts."""

    @property
    def now_ms(self) -> int:
        """The cluster time at which the execution of the pipeline began."""
        return self.view.now_ms

    @property
    def state(self) -> ServerState:
        return self.session.state

    def denial(self, command: Command, argv: list[bytes]) -> Denial | None:
        """Return why the user may not run the command, or queue it after MULTI; None if the user may."""
        session = self.session
        permits = session.permits
        if permits is None:
            return None
        database = self.db.number if session.queue is None else session.database_in_queue
        if permits.cover(command, argv, database):
            return None
        return denial(session.user, command, argv, database, len(self.databases.numbered))

    def block(
        self,
        keys: Sequence[bytes],
        kind: RecordType | None,
        timeout_ms: int,
        *,
        instead: object = NULL_ARRAY,
        argv: list[bytes] | None = None,
    ) -> object:
        """Return what a blocking command must return when its keys have nothing for it. In transactions and scripts,
        where nothing may block, that is `instead`."""
        if self.session.in_exec:
            return instead
        if len(keys) > footprint.MAX_AT_ONCE:
            raise footprint.TOO_MANY
        if self.resumed is None:
            self.session.reserve(len(keys) * footprint.BLOCKED_KEY_BYTES)
        block = Block(keys, kind, timeout_ms, argv or self.argv)
        if len(keys) > THRESHOLDS.watched_singly:
            database = self.db
            block.names = {database.watch_name(database.physical(key)) for key in self.view.counted(keys)}
            if self.session.forwarded_from:
                for part in encode_in_steps(block.argv):
                    block.encoded.append(part)
                    self.view.pause()
        return block

    def will_reply(self, size: int) -> None:
        """Announce that the reply will have at least this size. Raises TooLong or, if the client may not have so much,
        Aborted."""
        if size <= THRESHOLDS.piece_bytes:
            return
        self.view.will_read(size // THRESHOLDS.bytes_per_unit)
        session = self.session
        job = session.state.jobs.current
        if job is None:
            return
        if 0 < session.link.reply_limit < size and not self.script_time_us:
            reached("a reply is given up at the limit of its client")
            job.abort(KvError(Fault.TOO_LARGE, "the reply exceeds client-output-buffer-limit; nothing was done"))
            session.link.cut_off()
        job.will_hold(size)


class Unfinished:
    """Returned by a command that has no reply yet. It is counted when it ends."""

    __slots__ = ("original", "route", "spent_ns")

    route: Route
    original: list[bytes]
    """The command as the client sent it."""
    spent_ns: int
    """How long the command has run so far, without the time that it waited."""


class Block(Unfinished):
    """The client waits for keys. The command runs again when one of them changes."""

    __slots__ = ("again_ms", "any_change", "argv", "confirmed", "encoded", "keys", "kind", "names", "timeout_ms")

    def __init__(self, keys: Sequence[bytes], kind: RecordType | None, timeout_ms: int, argv: list[bytes]) -> None:
        self.keys = keys
        self.names: set[bytes] | None = None
        """The watch names of the keys, for a `KeySet`, if there are too many keys to give each a queue."""
        self.kind = kind
        """The command runs again only when the key holds this type; None for any change, also its deletion."""
        self.any_change = kind is None
        self.timeout_ms = timeout_ms
        """0 for no timeout."""
        self.again_ms = 0
        """Unless 0, the command runs again after this time, also without a change."""
        self.argv = argv
        """The command that runs again; it may differ from what the client sent."""
        self.encoded: list[bytes] = []
        """`argv` for the client's own node, if it is so long that the job has encoded it."""
        self.confirmed = False
        """What the command has read to make `argv` was committed and up to date, so it holds for the next leader."""

    def confirm_with(self, ticket: Ticket | None) -> None:
        self.confirmed = ticket is None
        if ticket is not None and self.argv is not self.original:
            ticket.wait(self)

    def release(self, ticket: Ticket) -> None:
        self.confirmed = True

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        self.confirmed = False


class AsyncReply(Unfinished):
    """The reply is the result of a coroutine. The session executes no other command until then.

    Only commands with Flag.SESSION or Flag.BLOCKING may return it, and not while `session.in_exec`.
    """

    __slots__ = ("coroutine",)

    def __init__(self, coroutine: Coroutine[Any, Any, object]) -> None:
        self.coroutine = coroutine


class AwaitsWork(Unfinished):
    """The command has written, and its reply waits for the background work that its writes have begun.

    Once they are in the log, the command is never executed again, because its names may mean other objects by then. So
    if the wait is interrupted, as by a change of the leader, the reply is the error `interrupted`.
    Not while `session.in_exec`.
    """

    __slots__ = ("_fault", "_is_decided", "_work", "interrupted")

    def __init__(self, work: Callable[[], Awaitable[object]], interrupted: RedisError) -> None:
        """`work` is called after the commit, and returns the reply."""
        self.interrupted = interrupted
        self._work = work
        self._is_decided = asyncio.Event()
        self._fault: Exception | None = None

    def confirm_with(self, ticket: Ticket | None) -> None:
        if ticket is None:
            self._is_decided.set()
        else:
            ticket.wait(self)

    def release(self, ticket: Ticket) -> None:
        self._is_decided.set()

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        self._fault = fault
        self._is_decided.set()

    async def outcome(self) -> object:
        """Return the reply, or the fault of the command's own writes."""
        await self._is_decided.wait()
        if self._fault is not None:
            return self._fault
        try:
            return await self._work()
        except KvError:
            reached("a command cannot wait for the end of its background work")
            return self.interrupted


class AwaitsDisk(Unfinished):
    """The command has changed nothing, and is executed again when these records are in the page cache."""

    __slots__ = ("commands", "preparation", "wanted")

    def __init__(self, wanted: list[bytes | Span]) -> None:
        self.wanted = wanted
        """Empty if the command is to be rehearsed at once."""
        self.commands: list[list[bytes]] = []
        """If a job that writes has given way: its commands, which can be rehearsed (`rehearsals`)."""
        self.preparation: Callable[[View], bool] | None = None
        """See `Reader.prepare`."""


Settings = tuple[Database, int, bytes, bool, ProvisionalLogin | None, bytes, bytes, bytes, bool, bool]


class SavedSession:
    """The session state that requests depend on or change, unless they are irreversible (`Route.irreversible`)."""

    __slots__ = ("caching", "muted", "settings", "skipping", "watched")

    def __init__(self, settings: Settings, muted: bool, skipping: bool, caching: bool, watched: bool) -> None:
        self.settings = settings
        self.muted = muted
        self.skipping = skipping
        self.caching = caching
        self.watched = watched

    @property
    def silent(self) -> bool:
        return self.muted or self.skipping

    def with_watches(self, watched: bool) -> SavedSession:
        return SavedSession(self.settings, self.muted, self.skipping, self.caching, watched)


class Clients(dict[int, "Session"]):
    """All clients of this node by ID, the oldest first."""

    def __init__(self, node_id: str, started_us: int) -> None:
        super().__init__()
        self._last_id = first_id(node_id, started_us)
        self.remote: dict[int, Session] = {}
        """The clients of other nodes that watch keys here or wait for a reply. The dictionary itself lacks them."""

    def with_remote(self) -> list[Session]:
        return [*self.values(), *self.remote.values()]

    def next_id(self) -> int:
        self._last_id += 1
        return self._last_id


class Session:
    """The state of one client. `__init__` and `reset` define the attributes, grouped by subject."""

    __slots__ = (
        "_user",
        "address",
        "arrived_at",
        "authenticated",
        "blocked",
        "blocked_bytes",
        "bytes_in",
        "bytes_out",
        "call",
        "clients",
        "closing",
        "commands",
        "database_in_queue",
        "dirty",
        "follows_redirects",
        "forwarded_from",
        "held_pushes",
        "id",
        "in_exec",
        "is_outsider",
        "is_unconfirmed",
        "last_active_at",
        "last_command",
        "library_name",
        "library_version",
        "link",
        "local_address",
        "measured",
        "muted",
        "name",
        "no_evict",
        "no_touch",
        "ordinary",
        "origin",
        "perform",
        "permits",
        "plain",
        "postponed_words",
        "provisional",
        "queue",
        "queue_bytes",
        "queue_failed",
        "queue_words",
        "rdb_request",
        "remote_watch",
        "skip_next",
        "skipping",
        "state",
        "subscriptions",
        "tracking",
        "unsent_reads",
        "user_identity",
        "waiting_in",
        "waiting_since",
        "watched",
        "wrote",
    )

    def __init__(
        self, state: ServerState, clients: Clients, link: Link, perform: Callable[[Call, list[bytes], Policy], object]
    ) -> None:
        # The server
        self.state = state
        self.perform = perform
        """`Router.perform`, for EXEC."""
        self.clients = clients

        # The connection
        self.link = link
        self.id = clients.next_id()
        self.address = b""
        self.local_address = b""
        self.is_outsider = False
        """The client may only be a user with a password (`network.protected_mode`)."""
        self.closing = False
        """No more commands are executed, and the connection closes after all replies have been sent."""

        # The client library
        self.library_name = b""
        self.library_version = b""
        """CLIENT SETINFO sets the name and the version. RESET keeps both, because the library stays the same."""
        self.follows_redirects = False
        """CLIENT CAPA REDIRECT was sent. Only CLIENT LIST shows it, because no node redirects clients."""

        # The user
        self._user = state.users.default
        self.user_identity = self._user.identity
        self.permits: Permits | None = state.users.permits_of(self._user)
        """None if the user may do everything."""
        self.provisional: ProvisionalLogin | None = None
        """Set while it is not known whether the newest users allow the login."""
        self.is_unconfirmed = False
        """The current command runs although this node may not have the newest users (`client.access`)."""

        # The current command
        self.call = Call(self, state.databases, state.view)
        self.in_exec = False
        """The current command runs in EXEC or a script, where nothing may block."""
        self.wrote = False
        """A command that writes was executed since `GeneralLoop` has reset this."""

        # Activity and statistics
        self.last_command: list[bytes] = []
        self.last_active_at = state.stopwatch_ns()
        """When the execution of the client's last commands began, in `stopwatch_ns()`."""
        self.arrived_at = self.last_active_at
        """When the last commands arrived that could not be executed at once, in `stopwatch_ns()`."""
        self.commands = self.bytes_in = self.bytes_out = 0
        """Totals for CLIENT LIST."""
        self.measured = True
        """Whether the commands count for this node's load. Commands from other nodes and the web console do not."""

        # Blocking commands
        self.blocked: object = None
        """What the present request waits for: `Unfinished`, or `blocking.BlockedClient`."""
        self.blocked_bytes = 0
        """The memory of the blocked client's entries in the queues of its keys."""
        self.waiting_in: list[bytes] | None = None
        """The last blocking command. If this very list is executed again, it only has the rest of its timeout."""
        self.waiting_since = 0.0

        # WATCH
        self.watched: Watches | None = None
        self.remote_watch = False
        """The leader watches keys for this client."""
        self.dirty = False
        """A change of a watched key may have been missed: EXEC answers nil."""

        # Pub/Sub and client-side caching
        self.subscriptions = Subscriptions()
        self.held_pushes: list[bytes] | None = None
        """Messages that arrived while SUBSCRIBE waits for the other nodes. They are sent after its confirmation."""
        self.tracking: TrackingOptions | None = None
        self.unsent_reads: UnsentReads | None = None
        """Set together with `tracking`."""

        # Sessions that serve another node
        self.forwarded_from = ""
        """The node that the client is connected to; empty if that is this node."""
        self.origin = b""
        """The cluster-wide name of the client that another node forwards for, if it tracks keys; else empty."""

        self.reset()

    @property
    def user(self) -> User:
        return self._user

    @user.setter
    def user(self, user: User) -> None:
        if user is not self._user:
            self._user, self.user_identity = user, user.identity
            self.permits = self.state.users.permits_of(user)

    def reset(self) -> None:
        """Set everything to the state of a new connection, for RESET."""
        # MULTI
        self.queue: list[list[bytes]] | None = None
        """Commands between MULTI and EXEC; None outside."""
        self.queue_bytes = self.queue_words = 0
        """The total length and the number of the words in `queue`."""
        self.postponed_words = 0
        """The number of words in the queued commands that are executed after the commit."""
        self.database_in_queue = 0
        """The database that is selected after the queued commands; only kept for users with restrictions."""
        self.queue_failed = False
        """A command was refused after MULTI: EXEC answers EXECABORT."""

        # CLIENT REPLY
        self.muted = False
        """CLIENT REPLY OFF was used."""
        self.skip_next = False
        """CLIENT REPLY SKIP was the last command, so the next one gets no reply."""
        self.skipping = False

        # Other settings of the connection
        self.no_evict = False
        self.no_touch = False
        self.rdb_request = NO_REQUEST
        self.name = b""
        self.call.db = self.state.databases.numbered[0]
        self.call.protocol = 2

        # The user
        self.user = self.state.users.default
        self.authenticated = self.user.needs_no_password
        self.provisional = ProvisionalLogin() if self.authenticated and self.is_unconfirmed else None

        # What the server has registered for the client
        self.unwatch()
        self.dirty = False
        self.state.pubsub.forget(self)
        self.state.tracking.stop(self)
        self.state.monitors.pop(self, None)
        self.update_mode()

    def settings(self) -> Settings:
        return (
            self.call.db,
            self.call.protocol,
            self.user_identity,
            self.authenticated,
            self.provisional,
            self.name,
            self.library_name,
            self.library_version,
            self.no_touch,
            self.follows_redirects,
        )

    def save(self) -> SavedSession:
        caching = self.tracking is not None and self.tracking.caching
        return SavedSession(self.settings(), self.muted, self.skipping, caching, self.has_watched or self.remote_watch)

    def restore(self, saved: SavedSession) -> None:
        """Undo all changes since `save`, except those of watches."""
        self.muted, self.skipping = saved.muted, saved.skipping
        if self.tracking is not None:
            self.tracking.caching = saved.caching
        self.use_settings(saved.settings)

    def use_settings(self, settings: Settings) -> None:
        (
            self.call.db,
            self.call.protocol,
            identity,
            self.authenticated,
            self.provisional,
            self.name,
            self.library_name,
            self.library_version,
            self.no_touch,
            self.follows_redirects,
        ) = settings
        user = self.state.users.identified(identity)
        if user is None:
            self.link.abort()
        else:
            self.user = user
        self.update_mode()
        self.link.authentication_changed()

    def update_mode(self) -> None:
        """Set `plain` and `ordinary`; call this after each change of the attributes below. With `plain` the hot loop
        may run commands, and checks nothing but permissions. `ordinary` is the same, but also holds with client-side
        caching, with NO-TOUCH and for an import."""
        self.ordinary = (
            self.authenticated
            and self.provisional is None
            and self.queue is None
            and not (self.muted or self.skip_next or self.skipping)
            and not self.in_subscribed_mode
        )
        self.plain = self.ordinary and self.tracking is None and not self.no_touch and not self.imports

    @property
    def imports(self) -> bool:
        """Whether this client sees expired keys while expiry is suspended (`View.for_import`)."""
        return self.name == IMPORT_NAME

    @property
    def uses_glide(self) -> bool:
        """Whether the library is Valkey GLIDE, which needs the replies of searches as arrays, also in RESP3."""
        return self.library_name.startswith(GLIDE)

    @property
    def uses_valkey_client(self) -> bool:
        """Whether the library is GLIDE, or has a name such as valkey-py. Those expect valkey-search's errors."""
        return self.uses_glide or VALKEY_CLIENT in self.library_name

    @property
    def in_subscribed_mode(self) -> bool:
        """Whether this is a RESP2 client with subscriptions, which may only use a few commands, as in Redis."""
        return self.call.protocol == 2 and any(names for names in self.subscriptions.names.values())

    def begin_waiting(self, command: list[bytes], repeated_as: list[bytes]) -> int:
        """Note that a blocking command waits. Return for how many milliseconds it has waited at former leaders."""
        now = self.state.clock.monotonic()
        if self.waiting_in is not command:
            self.waiting_since = now
        self.waiting_in = repeated_as
        return int((now - self.waiting_since) * 1000)

    def held_bytes(self) -> int:
        """Return the memory of the state that the client has asked for. Its connection adds input and output."""
        size = len(self.name) + len(self.library_name) + len(self.library_version)
        if self.watched is not None:
            size += self.watched.held_bytes
        size += self.state.pubsub.held_bytes(self)
        if self.queue is not None:
            size += self.queue_bytes + footprint.WORD_BYTES * self.queue_words
            size += footprint.COMMAND_BYTES * len(self.queue)
        if self.tracking is not None:
            size += footprint.length_of(self.tracking.prefixes) + footprint.PREFIX_BYTES * len(self.tracking.prefixes)
        if self.blocked is not None:
            size += footprint.of_command(self.call.argv) + self.blocked_bytes
        return size

    def reserve(self, size: int) -> None:
        """Raise RedisError if the client was disconnected, because it may not hold this much more."""
        if not self.state.budget.reserve(self.link, size):
            raise from_fault(KvError(Fault.OVERLOAD, NO_MEMORY))

    def open_queue(self, queue: list[list[bytes]]) -> None:
        self.queue = []
        self.queue_bytes = self.queue_words = self.postponed_words = 0
        for argv in queue:
            self.enqueue(argv)

    def enqueue(self, argv: list[bytes]) -> None:
        assert self.queue is not None
        self.queue.append(argv)
        self.queue_bytes += footprint.length_of(argv)
        self.queue_words += len(argv)

    def end_transaction(self) -> None:
        self.queue = None
        self.queue_failed = False
        self.unwatch()
        self.update_mode()

    def record(self, action: str, details: Mapping[str, object]) -> None:
        """Write a change to the audit log."""
        client, user = self.who()
        self.state.when_kept(lambda: audit.record(action, details, client=client, user=user))

    def who(self) -> tuple[str, str]:
        """Return the address and the user of the client."""
        return self.address.decode("utf-8", "replace"), self.user.name.decode("utf-8", "replace")

    def unwatch(self) -> None:
        if self.watched is not None:
            self.watched.end()
            self.watched = None
        self.remote_watch = self.dirty = False

    @property
    def has_watched(self) -> bool:
        """Whether the next EXEC depends on a WATCH that this node has executed."""
        return self.watched is not None or self.dirty

    @property
    def watch_failed(self) -> bool:
        """Whether a watched key has changed, or may have changed."""
        return self.dirty or (self.watched is not None and self.watched.changed)

    def lose_watches(self) -> None:
        """The leader has changed, so changes of watched keys may have been missed: make EXEC answer nil."""
        if self.watched or self.remote_watch:
            self.unwatch()
            self.dirty = True
