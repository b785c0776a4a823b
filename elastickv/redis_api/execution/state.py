"""The state that all connections of the Redis server share: the store, current settings and statistics."""

from __future__ import annotations

from collections import deque
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final, Protocol

from elastickv.clock import Clock
from elastickv.config import OutputLimits, RedisSettings
from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.keyspace import SUSPENDED_EXPIRY_KEY
from elastickv.kv.last_known import LastKnown
from elastickv.kv.long_requests.jobs import Jobs
from elastickv.kv.ports import Leader, NodeControl, Store
from elastickv.network.protected_mode import OFF, ProtectedMode
from elastickv.network.tls import Tls
from elastickv.observability.status import MemberStatus
from elastickv.redis_api.acl.audit import AuditLog
from elastickv.redis_api.acl.confirmations import Confirmations, Withheld
from elastickv.redis_api.acl.users import Users
from elastickv.redis_api.codecs.errors import from_fault
from elastickv.redis_api.execution.memory_limit import OUT_OF_MEMORY, MemoryLimit
from elastickv.redis_api.execution.queue_guesses import QueueGuesses
from elastickv.redis_api.execution.route import Routes
from elastickv.redis_api.messages.notifications import Notifier
from elastickv.redis_api.messages.pubsub import Event, PubSub
from elastickv.redis_api.messages.tracking import Tracking
from elastickv.redis_api.search.aggregation.cursors import Cursors
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.query.options import QueryDefaults
from elastickv.redis_api.search.rows.indexes import Indexes
from elastickv.redis_api.table.stats import CommandLogs, Rates, Statistics
from elastickv.redis_api.values.database import Database, Databases
from elastickv.redis_api.values.shared import SharedSettings
from elastickv.thresholds import THRESHOLDS

SCRIPT_BYTES: Final = 256 << 20


@dataclass(frozen=True, slots=True)
class NodeFacts:
    """Facts about this node that commands report or use."""

    id: str
    raft_address: str
    redis_map: Mapping[str, str]
    """Raft address to Redis address, from --raftRedisMap. It overrides the addresses that members report."""
    request_timeout: float
    """Seconds."""
    version: str
    data_dir: str = ""
    config_file: str = ""
    log_retain: int = 0
    """Log entries that are kept for slow followers."""
    shutdown_timeout: float = 0.0
    """Seconds."""
    tls: Tls | None = None
    protected_mode: ProtectedMode = OFF


class ScriptHost(Protocol):
    """Scripts and functions, as other commands see them (`scripting.scripts.Scripts`)."""

    def reset(self) -> None: ...

    def declared_flags(self, command: str, script: bytes) -> Collection[bytes] | None: ...


class Members(Protocol):
    """The other members of the cluster (`cluster.member_questions.MemberQuestions`)."""

    def exist(self) -> bool:
        """Whether the cluster has another member."""

    async def ask(
        self, argv: list[bytes], *, first: bool = False, suffice: Callable[[list[bytes]], bool] | None = None
    ) -> list[bytes]:
        """Return the answers of the members to a command. Members that are down or cut off are left out. With `first`,
        an answer that is not empty ends the wait for the others.

        Raises RedisError if a member can be reached, but has not answered. With `suffice`, also if that returns false
        for the answers while a member is cut off and may still run."""


class ClientLimits:
    """The limits of each connection, which CONFIG SET changes."""

    def __init__(self, settings: RedisSettings) -> None:
        self.max_clients = settings.max_clients
        self.timeout_seconds = settings.timeout
        self.keepalive_seconds = settings.tcp_keepalive
        self.max_bulk_bytes = settings.proto_max_bulk_len
        self.query_buffer_limit = settings.client_query_buffer_limit
        self.output: OutputLimits = settings.client_output_buffer_limit
        self.output_limited = False
        """There is a limit on the unread replies of normal clients."""
        self.push_hard_bytes = 1 << 62
        """The hard limit on the unread messages of a subscriber."""

    def settings_changed(self) -> None:
        self.output_limited = bool(self.output.normal.hard_bytes or self.output.normal.soft_bytes)
        self.push_hard_bytes = self.output.pubsub.hard_bytes or 1 << 62


class ClientPause:
    """CLIENT PAUSE."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.until = 0.0
        """When the pause ends, in `clock.monotonic()`."""
        self.for_all = False
        """Whether all commands are paused, and not only writes."""

    @property
    def active(self) -> bool:
        return self.until > 0 and self._clock.monotonic() < self.until

    def extend(self, milliseconds: int, for_all: bool) -> None:
        """Begin or extend the pause. It is never shortened, and ALL stays ALL (pauseActions in Redis)."""
        self.for_all = for_all or (self.active and self.for_all)
        self.until = max(self.until, self._clock.monotonic() + milliseconds / 1000)


class Saves:
    """The snapshots and RDB files that clients have asked for."""

    def __init__(self, clock: Clock) -> None:
        self.count = 0
        self.last_unix = clock.wall_ms() // 1000
        self.last_seconds = -1
        self.last_failed = False
        self.failures = 0
        """The number of failed saves since the last successful save."""
        self.running = False
        self.running_since = 0.0
        self.downloads = 0
        """How many clients are downloading an RDB file (SYNC)."""


class ServerState:
    """The shared state of one Redis server. `settings` are those of the start; CONFIG SET changes other attributes."""

    def __init__(
        self,
        settings: RedisSettings,
        facts: NodeFacts,
        store: Store,
        control: NodeControl,
        databases: Databases,
        clock: Clock,
        routes: Routes,
        make_scripts: Callable[[ServerState], ScriptHost],
    ) -> None:
        self.settings = settings
        self.facts = facts
        self.store = store
        self.turns = store.turns
        self.control = control
        self.databases = databases
        self.clock = clock
        self.stopwatch_ns: Callable[[], int] = clock.stopwatch_ns
        self.on_executed: Callable[[Any, list[bytes]], None] | None = None
        """Tells the simulation the order of requests. Called with the session and the command at the moment at which
        the request takes effect in the view, before the `Store.settle` that covers it."""
        self.routes = routes
        self.commands = routes.stats
        self.view = store.view
        self.budget = store.budget
        self.clients_memory = store.budget.setting
        """maxmemory-clients: bytes, or a percentage of maxmemory as a negative number; 0 for no limit."""
        self.jobs = Jobs(store, clock)
        self.scheduler = Scheduler(store, self.jobs)
        self.queue_guesses = QueueGuesses(store.view)
        self.on_job_ended: Callable[[], None] = lambda: None
        """Called when a job has ended for which other clients may have waited."""
        self.deferred: deque[Callable[[], None]] = deque()
        self.users_changed = False
        """Users have changed during a job, and the other sessions do not know it yet."""
        self.stats = Statistics()
        self.rates = Rates()
        self.logs = CommandLogs(clock)
        self.pubsub = PubSub()
        self.tracking = Tracking(facts.id, self.pubsub, self._is_expiry_suspended)
        self.members: Members
        """Set by the server."""
        self.monitors: dict[object, None] = {}
        """The sessions in MONITOR, and samples for the web console (see `monitor`)."""
        self.outgoing: list[Event] = []
        """Messages of the commands that are being executed (see `announcements`)."""
        self.wake: Callable[[Database, bytes], None] = lambda database, key: None
        """Runs the commands again that are blocked on a key, although it has not changed (see `blocking`)."""
        self.notifier = Notifier(databases, lambda: self.outgoing)
        self.pubsub.tracked_changed = lambda: self.notifier.track(self.pubsub.tracked)
        self.memory = MemoryLimit(store, databases, self.update_growth_refusal)
        self.shared = SharedSettings(store)
        self.indexes = Indexes(databases)
        self.until_documents_are_deleted: Callable[[bytes], Awaitable[None]]
        """Waits for the dropped index with this prefix. Raises KvError. Set by `search.upkeep.dropping`."""
        self.search_cache = Cache()
        self.query_defaults = QueryDefaults()
        self.cursors = Cursors(facts.id, clock, store.budget)
        self.last_known = LastKnown(self.view, clock.monotonic, lambda: databases.in_job)
        self.started_at = clock.monotonic()
        self.port = settings.address.port
        """The port of the listener; it differs from the settings when they say 0."""

        self.require_pass = settings.require_pass.encode().partition(b"\n")[0]
        """The default user's password for CONFIG GET, if it was set on this node; only its hash is replicated."""
        self.users = Users(store, settings.require_pass.encode())
        self.confirmations = Confirmations(store, self.users, clock)
        self.monitor_lines: Withheld
        """Set by the server."""
        self.audit = AuditLog()
        self.log_level = ""
        """The log level from CONFIG SET; empty if the node still has the level with which it started."""
        self.limits = ClientLimits(settings)
        self.availability_zone = settings.availability_zone
        self.busy_reply_ms = settings.busy_reply_threshold
        self.script_memory = settings.script_memory or SCRIPT_BYTES

        self.suspended_ns = 0
        """The total time that commands were suspended in jobs; it is not part of their duration."""
        self.single_command_bytes = 0
        """Input up to this size is first parsed as one command, which is faster than the general parser. It is never a
        large request."""
        self.pause = ClientPause(clock)
        self.some_wait = False
        """Commands must pass `client.pauses`, which resets this when no reason to wait is left."""
        self.saves = Saves(clock)
        self.rdb_dialect = "valkey"
        """How DUMP and SYNC write hashes whose fields have deadlines (`values.rdb_saving`)."""
        self.settings_changed()
        self.scripts = make_scripts(self)

    def use_passwords(self, require_pass: str) -> None:
        """Apply the new passwords of --redisRequirePass, one per line."""
        self.require_pass = require_pass.encode().partition(b"\n")[0]
        self.users.use_passwords(require_pass.encode())

    def limit_clients(self, setting: int) -> None:
        self.clients_memory = setting
        self.budget.set_limit(setting if setting >= 0 else self.memory.maximum * -setting // 100)

    def update_growth_refusal(self) -> None:
        """Refuse commands that add data while maxmemory is exceeded or the leader's disk is full."""
        is_full = self.store.serving and bool(self.view.full)  # a follower forwards commands to the leader
        only_removals = is_full and self.view.reserve_is_low
        refused = None
        if self.memory.exceeded and not only_removals:
            refused = OUT_OF_MEMORY
        elif is_full:
            refused = from_fault(KvError(Fault.DISK_FULL, self.view.full))
        self.routes.refuse_growth(refused, only_removals=only_removals)

    def _is_expiry_suspended(self) -> bool:
        """A follower knows it from the entries that it has applied. If it cannot tell, the answer is yes."""
        if self.store.serving:
            return bool(self.view.expiry_suspended_for)
        try:
            return self.view.peek(lambda view: view.get_often(SUSPENDED_EXPIRY_KEY)) is not None
        except KvError:
            return True

    def take_outgoing(self) -> list[Event]:
        """Remove and return the messages of the commands that were just executed. The caller must publish them."""
        events, self.outgoing = self.outgoing, []
        return events

    def settings_changed(self) -> None:
        """Update the attributes that depend on settings; call this after changing a setting."""
        self.logs.settings_changed()
        self.limits.settings_changed()
        self.single_command_bytes = min(THRESHOLDS.single_command_bytes, self.logs.large_requests.least - 1)

    @property
    def sealing_is_behind(self) -> bool:
        """Whether writes wait, because too many rows of search indexes are not sealed."""
        return any(chore.holds_writers for chore in self.scheduler.chores if chore.name == "sealing")

    @property
    def mode(self) -> str:
        """What HELLO and INFO call the mode of the server."""
        return "cluster" if self.settings.cluster_enabled else "standalone"

    def when_kept(self, effect: Callable[[], None]) -> None:
        """Call `effect` now or, in a job, if its writes are kept."""
        if self.view.in_job:
            self.deferred.append(effect)
        else:
            effect()

    def reload(self) -> None:
        """Read everything again that is cached from the view, because writes were dropped or the leader has changed."""
        of_data = (self.databases.load, self.indexes.reload)
        for read in (*of_data, self.shared.reload, self.users.reload, self.memory.begin, self.scripts.reset):
            # Nothing is served from a damaged state, but no change of the users may stay that was not committed.
            with suppress(NotServing):
                read()
        self.update_growth_refusal()

    def leader(self) -> Leader | None:
        return self.store.leader()

    def redis_address(self, member: Leader | MemberStatus) -> str:
        """Return the address of a member's Redis listener; empty if it is not known."""
        return self.facts.redis_map.get(member.address) or member.redis_address
