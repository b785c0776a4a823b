"""The Redis server of a node: its listener, and the tasks that it runs for all clients."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

from elastickv.clock import Clock
from elastickv.config import RedisSettings
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import NodeControl, Store
from elastickv.network.closing import LINGER_SECONDS, until
from elastickv.network.listener import Listener
from elastickv.network.nodes import Network
from elastickv.network.protected_mode import CATCH_UP_SECONDS, Entrance, Gate
from elastickv.network.tls import Port
from elastickv.problems import Code, Problem
from elastickv.process.budget import Holder
from elastickv.redis_api.acl.confirmations import Withheld
from elastickv.redis_api.client.connection import Connection
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.relay_service import RelayService
from elastickv.redis_api.client.stopping import close_between_commands
from elastickv.redis_api.cluster.line_service import LineService
from elastickv.redis_api.cluster.member_questions import MemberQuestions
from elastickv.redis_api.cluster.peers import Peers
from elastickv.redis_api.cluster.required_password import RequiredPassword
from elastickv.redis_api.cluster.topology import SentinelEvents
from elastickv.redis_api.commands import COMMANDS, INTERNAL
from elastickv.redis_api.commands.other_clients import answer_member
from elastickv.redis_api.commands.parameters import apply_shared, shared_defaults
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.jobs import RequestJob
from elastickv.redis_api.execution.login import apply_user_changes
from elastickv.redis_api.execution.monitor import disconnect_monitors
from elastickv.redis_api.execution.state import NodeFacts, ServerState
from elastickv.redis_api.housekeeping import Housekeeping
from elastickv.redis_api.scripting.scripts import Scripts, scripts_of
from elastickv.redis_api.search.upkeep.chores import IndexUpkeep
from elastickv.redis_api.values.database import Databases
from elastickv.relay import Relay
from elastickv.relay.frames import REDIS

log = logging.getLogger(__name__)

CRON_SECONDS: Final = 1.0
LAST_MESSAGES_SECONDS: Final = 2.0
TLS_REQUIRED: Final = b"-ERR this port requires TLS\r\n"


class RedisServer:
    """Create it on the event loop, call `start()`, and call `stop()` before the loop ends."""

    def __init__(
        self,
        settings: RedisSettings,
        facts: NodeFacts,
        store: Store,
        control: NodeControl,
        relay: Relay,
        network: Network,
        databases: Databases,
        clock: Clock,
    ) -> None:
        self.router = Router(COMMANDS, INTERNAL)
        make_scripts = partial(Scripts, router=self.router)
        self.state = ServerState(settings, facts, store, control, databases, clock, self.router, make_scripts)
        self.scripts = scripts_of(self.state)
        self.hub = Hub(self.state, self.router, relay.client)
        store.budget.sources.append(self._holders)
        store.budget.caches += [self.state.search_cache.clear, databases.trees.clear, databases.decoded.clear]
        self._peers = Peers(self.state, self.hub.clients, network)
        answer = partial(answer_member, self.state, self.hub.clients)
        self.state.members = MemberQuestions(network, control, answer, facts.request_timeout)
        self._password = RequiredPassword(self.state, network)
        confirmations = self.state.confirmations
        self._digests = LineService(network, "redis users", lambda _, __: confirmations.confirmed_digest())
        confirmations.digest_of = self._digests.ask
        self.state.monitor_lines = Withheld(confirmations, partial(disconnect_monitors, self.state))
        relay.server.services[REDIS] = RelayService(self.hub)
        self.housekeeping = Housekeeping(self.state)
        self.index_upkeep = IndexUpkeep(self.state)
        self.state.scheduler.on_writes_wait = self.on_overload
        self.on_users: Callable[[], None] = lambda: None
        """Called after each change of users or their passwords."""
        self._was_leader = False
        self.state.shared.start(partial(apply_shared, self.state), shared_defaults(self.state))
        self.state.users.start(self._users_changed, self.on_overload)
        self.state.on_job_ended = self._job_ended
        self._listener: Listener | None = None
        self._cron: asyncio.TimerHandle | None = None
        self._last_leader = ""
        self._sentinel_events = SentinelEvents(self.state)
        self._unwatch = control.watch(self._leadership_changed)
        store.hooks.on_serving.append(self.on_serving)
        store.hooks.on_not_serving.append(self.on_not_serving)
        store.hooks.on_full.append(self.state.update_growth_refusal)
        store.hooks.on_overload.append(self.on_overload)
        store.turns.on_over.append(self._turn_is_over)
        store.budget.on_crowded += [self.on_overload, self.scripts.engine.tidy]
        store.hooks.before_proposal += [databases.save_sizes, self.state.memory.before_proposal]

    @property
    def port(self) -> int:
        """The port of the listener, which the system chooses if the settings say 0."""
        return self.state.port

    async def start(self) -> None:
        address = self.state.settings.address
        facts, users = self.state.facts, self.state.users
        entrance = Entrance(
            "Redis",
            "the default user needs no password",
            "set one (--redisRequirePassFile, elastickv_redis_password, or CONFIG SET requirepass at a member)",
            lambda: users.default.needs_no_password,
            self._catch_up,
            self._new_connection,
            lambda reason: b"-DENIED %b\r\n" % reason.encode(),
        )
        self._listener = Listener(partial(Gate, facts.protected_mode, entrance), facts.tls, Port.REDIS, TLS_REQUIRED)
        self.state.port = await self._listener.start(address.host, address.port)
        self._cron = self.hub.loop.call_later(CRON_SECONDS, self._check_clients)
        self.state.memory.start(self.hub.loop)
        self._peers.start()
        self.index_upkeep.wake_all()
        self.state.scheduler.start()
        self._password.announce()

    def _new_connection(self, is_outsider: bool) -> Connection:
        connection = Connection(self.hub)
        connection.session.is_outsider = is_outsider
        return connection

    async def _catch_up(self) -> None:
        with suppress(KvError):
            await self.state.store.read_barrier(timeout=CATCH_UP_SECONDS)
        await self.state.users.wait_until_parsed()

    def obstacles(self) -> list[str]:
        """Return why messages or invalidations between this follower and its leader do not work now."""
        return self._peers.obstacles()

    def warnings(self) -> list[Problem]:
        state = self.state
        warnings = self.index_upkeep.warnings() + state.scheduler.warnings()
        if state.store.serving and (source := state.view.expiry_suspended_for.decode()):
            text = f"expired Redis keys are not removed until the import from {source} has ended"
            warnings.append(Problem(Code.EXPIRY_SUSPENDED, text))
        return warnings

    def use_passwords(self, require_pass: str) -> None:
        """Apply the passwords that --redisRequirePass has now, as after a start with them."""
        self.state.use_passwords(require_pass)
        self._password.announce()

    async def stop(self, grace: float = 0.0) -> None:
        """Close the listener and then, as far as `grace` seconds allow it, each connection between two commands."""
        loop = self.hub.loop
        deadline = loop.time() + grace
        await self.state.scheduler.stop()
        self.index_upkeep.stop()
        if self._listener is not None:
            self._listener.close()
        clients = self.hub.clients
        await close_between_commands(clients, deadline)
        jobs = self.state.jobs
        jobs.abort_all(KvError(Fault.SHUTTING_DOWN, "the node stops; nothing was done"))
        await until(lambda: jobs.idle, loop.time() + LINGER_SECONDS)
        for session in list(clients.values()):
            session.link.close_after_replies()
        await until(lambda: not clients, loop.time() + min(grace, LINGER_SECONDS))
        self._unwatch()
        await self._password.stop()
        self.state.memory.stop()
        if self._cron is not None:
            self._cron.cancel()
        await until(self._peers.delivered, min(deadline, loop.time() + LAST_MESSAGES_SECONDS))
        self._peers.stop()
        for session in list(self.hub.clients.values()):
            session.link.abort()
        self.hub.stop()
        await self.state.confirmations.stop()
        await self._digests.stop()
        if self._listener is not None:
            await self._listener.wait_closed()

    def on_serving(self) -> None:
        """Read everything again that is cached from the view. Call this before any command is executed, when this node
        becomes the leader, and when executed writes were dropped."""
        for session in self.hub.clients.with_remote():
            # This includes keys that the former leader watches, because EXEC will now be executed on this node.
            session.lose_watches()
        self.state.reload()
        self.state.databases.touch_all()
        if not self._was_leader:
            self._was_leader = True
            self.state.view.now_ms = self.state.clock.wall_ms()
            self.state.databases.eviction.begin()
        self._leadership_changed()

    def _holders(self) -> list[Holder]:
        return [self.state.tracking, *(session.link for session in self.hub.clients.with_remote())]

    def on_overload(self) -> None:
        """Make commands wait for one of the reasons in `client.pauses`, and continue them afterwards."""
        state = self.state
        if state.view.overloaded or state.jobs.writes_wait or state.budget.crowded or state.users.is_behind:
            state.some_wait = True
        elif self.hub.waiting:
            self.hub.loop.call_soon(self.hub.wake)

    def _turn_is_over(self) -> None:
        self.state.some_wait = True

    def _users_changed(self) -> None:
        job = self.state.jobs.writer
        self.state.users_changed = job is not None
        if isinstance(job, RequestJob):
            own = job.call.session
            own.user = self.state.users.identified(own.user.identity) or own.user
            return
        for session in self.hub.clients.with_remote():
            apply_user_changes(session)
        self.on_users()

    def on_not_serving(self) -> None:
        """Unblock all clients and reload the cached state, because this node is no longer the leader."""
        self._was_leader = False
        self.hub.blocking.unblock_all()
        self.state.reload()

    def _job_ended(self) -> None:
        """A job that took longer than a slice has ended: continue with the clients that have waited for it."""
        self.hub.beside_job.free_caches()
        self.hub.blocking.serve_soon()
        if self.hub.waiting:
            self.hub.loop.call_soon(self.hub.wake)

    def _leadership_changed(self) -> None:
        self._peers.follow_cluster()
        leader = self.state.leader()
        if leader is not None and leader.id != self._last_leader:
            self._last_leader = leader.id
            self._sentinel_events.update()
        if self.hub.waiting:
            self.hub.loop.call_soon(self.hub.wake)

    def _check_clients(self) -> None:
        """Close connections of idle clients and of clients that do not read, and update statistics; once a second."""
        self._cron = self.hub.loop.call_later(CRON_SECONDS, self._check_clients)
        state = self.state
        calls = sum(command.calls for command in self.router.stats.values())
        state.rates.next_second(calls, state.stats.bytes_in, state.stats.bytes_out)
        self.scripts.engine.tidy()
        state.cursors.tidy()
        self.index_upkeep.notice_new_format()
        state.budget.check_process()
        self._peers.follow_cluster()
        self._sentinel_events.update()
        limit = state.limits.timeout_seconds
        for session in list(self.hub.clients.values()):
            link = session.link
            if isinstance(link, Connection):
                link.adjust_keepalive()
            waits = session.blocked is not None or link.waits_at_leader or bool(session.subscriptions)
            if limit and not waits and link.stats().idle_seconds > limit:
                log.debug("client %d closed: idle", session.id)
                link.abort()
            elif state.limits.output_limited or session.subscriptions:
                link.check_output()
