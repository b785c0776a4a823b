"""Executes a command: finds it in the table, checks it, queues or runs it, counts it, and turns exceptions into errors.

`Router.perform` executes all commands, whether they come from a client, EXEC or a script, or are blocked and run again.
The rules that depend on the caller are in a `Policy`. Only `client.hot_loop` has a fast path for the commands in
`Router.plain`, which need no checks; tests/redis_api/test_paths.py compares the results of all paths.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from time import perf_counter_ns
from typing import Final

from elastickv.errors import KvError
from elastickv.redis_api.acl.permissions import denial
from elastickv.redis_api.codecs.errors import (
    INTERNAL,
    NO_AUTH,
    CountedError,
    RedisError,
    from_fault,
    not_while_subscribed,
    unknown_command,
    unknown_subcommand,
    wrong_arity,
)
from elastickv.redis_api.codecs.replies import QUEUED
from elastickv.redis_api.codecs.resp import REFUSED
from elastickv.redis_api.execution.login import log_denial
from elastickv.redis_api.execution.long_reads import LongReads, in_slices, interruptible
from elastickv.redis_api.execution.monitor import show
from elastickv.redis_api.execution.pending import queue_in
from elastickv.redis_api.execution.policy import CLIENT, IN_MULTI, Policy
from elastickv.redis_api.execution.session import Call, Session, Unfinished
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.execution.traits import Traits, traits_of
from elastickv.redis_api.table.registry import Command, Flag, Registry
from elastickv.redis_api.table.stats import CommandStats
from elastickv.redis_api.values.database import MANY, TooMany

log = logging.getLogger(__name__)

_WHEN_OUT_OF_MEMORY: Final = frozenset(("discard", "quit", "reset"))
"""Commands that are accepted after MULTI when memory is used up; the queue must not grow."""
_MAX_SPELLINGS: Final = 8192
"""Spellings of command names (GET, get, Get) that are remembered."""


def size_limited(handler: Callable[[Call], object]) -> Callable[[Call], object]:
    """Wrap the handler of a command with Flag.MANY_VALUES: it raises KvError(TOO_LARGE) before it writes anything when
    its arguments together exceed what one request may write."""

    def run(call: Call) -> object:
        size = sum(map(len, call.argv))
        if size > call.view.most_bytes:
            call.view.check_size(size)
        return handler(call)

    return run


class Route(CommandStats):
    """A command of the table, prepared for execution, with its statistics."""

    __slots__ = (
        "allow_busy",
        "arity",
        "blocking",
        "command",
        "deny_oom",
        "executes_queue",
        "flag_bits",
        "handler",
        "immediate",
        "in_slices",
        "internal",
        "local",
        "long_read",
        "no_auth",
        "plain",
        "readonly",
        "reads_keys",
        "replicates",
        "run_repeated",
        "runs_script",
        "shown_first",
        "skip_slow_log",
        "subroutes",
        "while_subscribed",
        "write",
    )

    def __init__(self, command: Command) -> None:
        super().__init__(command.name)
        flags = command.flags
        self.command = command
        self.long_read = Flag.LONG_READ in flags
        body = size_limited(command.handler) if Flag.MANY_VALUES in flags else command.handler
        self.handler = interruptible(body) if flags & (Flag.LONG_READ | Flag.SLICED_IF_LONG) else body
        self.run_repeated = command.run_repeated
        self.arity = command.arity
        self.write = Flag.WRITE in flags
        self.readonly = Flag.READONLY in flags
        self.reads_keys = self.readonly and Flag.MAY_REPLICATE not in flags and bool(command.keys.first)
        self.replicates = bool(flags & (Flag.WRITE | Flag.MAY_REPLICATE))
        """CLIENT PAUSE WRITE delays it."""
        self.deny_oom = Flag.DENYOOM in flags
        self.executes_queue = command.name in ("exec", "elastickv.exec")
        self.runs_script = Flag.SCRIPT in flags
        self.local = Flag.LOCAL in flags
        self.allow_busy = Flag.ALLOW_BUSY in flags
        self.blocking = Flag.BLOCKING in flags
        self.no_auth = Flag.NO_AUTH in flags
        self.flag_bits: int = flags.value
        self.skip_slow_log = Flag.SKIP_SLOWLOG in flags
        self.shown_first = Flag.SKIP_MONITOR in flags
        """MONITOR shows it before it runs, so that a script comes before the commands that it calls."""
        self.immediate = Flag.IMMEDIATE in flags
        self.internal = command.name.startswith("elastickv.")
        """Only nodes send it to each other."""
        self.while_subscribed = Flag.WHILE_SUBSCRIBED in flags
        self.plain = not (
            command.subcommands
            or flags & (Flag.SLICED | Flag.SESSION | Flag.BLOCKING | Flag.NO_AUTH | Flag.SKIP_SLOWLOG)
        )
        self.in_slices = self.handler
        """The handler for calls with many arguments: if the command only reads and writes data, it runs in slices."""
        if Flag.SLICED_IF_LONG in flags or (
            (self.write or self.readonly)
            and not (self.long_read or self.blocking or self.runs_script or Flag.SESSION in flags)
        ):
            self.in_slices = in_slices(body)
        if Flag.SLICED in flags:
            self.handler = self.in_slices
        self.subroutes: dict[bytes, Route] = {}

    def is_local(self, argv: list[bytes]) -> bool:
        """Return whether this node answers the command even when it is not the leader."""
        at_leader = self.command.at_leader
        return self.local and (at_leader is None or not at_leader(argv))

    def accepts(self, words: int) -> bool:
        arity = self.arity
        return words == arity if arity > 0 else words >= -arity


class Router:
    """All commands of a server by name, in any spelling."""

    def __init__(self, *registries: Registry) -> None:
        self.stats: dict[str, CommandStats] = {}
        self.plain: dict[bytes, Route] = {}
        """Commands for the hot loop: they do not use the session, and reply at once."""
        self.readable: dict[bytes, Route] = {}
        """Commands for the hot loop that only read the given keys, so a follower can answer them."""
        self._known: dict[bytes, Route] = {}
        """All commands by lower-case name."""
        self._spelled: dict[bytes, Route] = {}
        self._growth_refused: RedisError | None = None
        self.long_reads = LongReads()
        for registry in registries:
            for name, command in registry.items():
                route = self._add(command)
                self._known[name.encode()] = route
                for spelling in (name, name.upper(), name.capitalize()):
                    self._remember(spelling.encode(), route)

    def _add(self, command: Command) -> Route:
        route = Route(command)
        self.stats[command.name] = route
        for name, sub in command.subcommands.items():
            subroute = self._add(sub)
            route.subroutes[name.encode()] = subroute
            route.subroutes[name.upper().encode()] = subroute
        return route

    def _remember(self, spelling: bytes, route: Route) -> None:
        if len(self._spelled) < _MAX_SPELLINGS:
            self._spelled[spelling] = route
            if route.plain and not (route.deny_oom and self._growth_refused):
                self.plain[spelling] = route
                if route.reads_keys:
                    self.readable[spelling] = route

    def refuse_growth(self, refused: RedisError | None) -> None:
        """Refuse commands that add data with this error (maxmemory, a full disk); None ends that. The hot loop does not
        run them meanwhile, so that `_check` refuses them."""
        self._growth_refused = refused
        for spelling, route in self._spelled.items():
            if route.plain and route.deny_oom:
                if refused:
                    self.plain.pop(spelling, None)
                else:
                    self.plain[spelling] = route

    def knows(self, name: bytes) -> bool:
        """Return whether there is a command of this name."""
        return name in self._spelled or name.lower() in self._known

    def is_plain(self, argv: list[bytes]) -> bool:
        """Return whether the hot loop can run this command."""
        route = self.plain.get(argv[0])
        return route is not None and route.accepts(len(argv))

    def find(self, argv: list[bytes]) -> Route:
        """Return the route of a command or subcommand; raise RedisError if there is none."""
        name = argv[0]
        route = self._spelled.get(name)
        if route is None:
            route = self._known.get(name.lower())
            if route is None:
                raise RedisError(argv[1]) if name is REFUSED else unknown_command(argv)
            self._remember(name, route)
        subroutes = route.subroutes
        if not subroutes or len(argv) < 2:
            return route
        sub = argv[1]
        subroute = subroutes.get(sub) or subroutes.get(sub.lower())
        if subroute is None:
            raise unknown_subcommand(argv[0], sub)
        return subroute

    def _adds_data(self, session: Session, route: Route, argv: list[bytes]) -> bool:
        """Return whether the command is refused while maxmemory is exceeded or the disk is full."""
        if session.queue is not None and not route.executes_queue:
            return route.name not in _WHEN_OUT_OF_MEMORY
        return any(traits.grows for traits in self._traits(session, route, argv))

    def may_write(self, session: Session, route: Route, argv: list[bytes]) -> bool:
        """Return whether CLIENT PAUSE WRITE delays the command."""
        return any(traits.writes for traits in self._traits(session, route, argv))

    def _traits(self, session: Session, route: Route, argv: list[bytes]) -> Iterator[Traits]:
        """Yield the traits of the command, or for EXEC those of the queued commands."""
        if not route.executes_queue:
            yield traits_of(session.state, route, argv)
            return
        for queued in (session.queue if route.name == "exec" else queue_in(argv)) or ():
            try:
                found = self.find(queued)
            except RedisError:
                continue  # queued by a node with another version; EXEC answers it with an error
            yield traits_of(session.state, found, queued)

    def execute(self, call: Call, argv: list[bytes]) -> object:
        """Execute a command that the client has sent."""
        return self.perform(call, argv, CLIENT if call.session.queue is None else IN_MULTI)

    def perform(self, call: Call, argv: list[bytes], policy: Policy) -> object:
        """Check and execute a command, or queue it after MULTI.

        Returns a reply, `Later` or `Block`. Errors are returned as RedisError, not raised.
        """
        session = call.session
        route = None
        try:
            try:
                route = self.find(argv)
            except RedisError as error:
                raise policy.unknown or error from None
            self._check(session, route, argv, policy)
        except RedisError as error:
            if route is not None:
                route.rejected += 1
            return failure(session.state, session, None, argv, self._abort_transaction(session, route, policy, error))
        if policy is IN_MULTI and not route.immediate:
            assert session.queue is not None
            session.queue.append(argv)
            return QUEUED
        return self._run(call, route, argv, policy)

    def _check(self, session: Session, route: Route, argv: list[bytes], policy: Policy) -> None:
        """Raise RedisError if the command may not be run or queued now. The order of the checks is that of Redis."""
        arity = route.arity
        if arity != len(argv) and (arity > 0 or len(argv) < -arity):
            raise policy.wrong_arity or wrong_arity(route.name)
        if not session.authenticated and not route.no_auth:
            raise NO_AUTH
        if route.flag_bits & policy.forbidden:
            raise policy.forbidden_error
        if not session.user.unrestricted and not route.internal:
            found = denial(session.user, route.command, argv)
            if found is not None:
                log_denial(session, found, policy.context)
                raise RedisError(policy.denied(found))
        if policy.from_client:
            if self._growth_refused and self._adds_data(session, route, argv):
                raise self._growth_refused
            if not route.while_subscribed and session.in_subscribed_mode:
                raise not_while_subscribed(route.name)
        if policy.last_check is not None:
            policy.last_check(route, argv)

    def _abort_transaction(
        self, session: Session, route: Route | None, policy: Policy, error: RedisError
    ) -> RedisError:
        """Abort the open transaction, if there is one, because a command was refused. Returns the error reply."""
        if policy is IN_MULTI:
            session.queue_failed = True
        if route is None or not (route.executes_queue and policy.from_client):
            return error
        if policy is IN_MULTI or session.queue is None:  # else this is a retry, and a later transaction is open
            session.end_transaction()
        return RedisError(b"EXECABORT Transaction discarded because of: " + error.text.removeprefix(b"ERR "))

    def _run(self, call: Call, route: Route, argv: list[bytes], policy: Policy) -> object:
        """Run the handler of a command that passed the checks, and record the command."""
        session = call.session
        state = session.state
        call.argv = argv
        if route.write:
            session.wrote = True
        if state.monitors and route.shown_first:
            show(call, route, argv, policy.shown_as)
        suspended = state.suspended_ns
        handler = route.handler if len(argv) <= MANY else route.in_slices
        started = perf_counter_ns()
        try:
            if session.no_touch and route.name != "touch":
                with call.db.unrecorded():
                    reply = handler(call)
            else:
                reply = handler(call)
        except TooMany:
            reply = self._restart(call, route, argv)
        except Exception as error:
            reply = failure(state, session, route, argv, error)
        spent = perf_counter_ns() - started - (state.suspended_ns - suspended)
        if state.monitors and not route.shown_first:
            show(call, route, argv, policy.shown_as)
        if session.tracking is not None:
            remember_reads(session, route, argv)
        earlier = call.resumed
        if earlier is not None:
            spent += earlier.spent_ns
            argv = earlier.original
        if isinstance(reply, Unfinished):
            reply.route = route
            reply.original = argv
            reply.spent_ns = spent
        else:
            finish(session, route, argv, spent)
        return reply

    def _restart(self, call: Call, route: Route, argv: list[bytes]) -> object:
        """Start a command again that was interrupted by TooMany, this time with turns for other clients."""
        if not route.write:
            return self.long_reads.begin(call, route, argv)
        try:
            return route.in_slices(call)
        except Exception as error:
            return failure(call.session.state, call.session, route, argv, error)


def finish(session: Session, route: Route, argv: list[bytes], spent_ns: int, *, in_steps: bool = False) -> None:
    """Add a command that has ended to the statistics, and to the slow log if it took long."""
    state = session.state
    route.observe(spent_ns)
    if spent_ns >= state.slow_ns and not route.skip_slow_log:
        state.slow_command(route.name, argv, spent_ns, session.address, session.name, in_steps=in_steps)
    if session.tracking is not None:
        end_caching(session, route)


def remember_reads(session: Session, route: Route, argv: list[bytes]) -> None:
    """Remember which keys a command has read, for a client that tracks keys. It was run here or by the leader."""
    if not route.runs_script:
        if route.readonly:
            session.state.tracking.remember(session, route.command, argv)
    elif not session.state.store.serving:
        session.state.tracking.expect_reads(session)  # the leader reports the keys that the script reads


def end_caching(session: Session, route: Route) -> None:
    """End the effect of CLIENT CACHING, which is for one command or transaction."""
    mode = session.tracking
    assert mode is not None
    if mode.caching and session.queue is None and not session.in_exec and not route.name.startswith("client|"):
        mode.caching = False


def failure(
    state: ServerState, session: Session, route: CommandStats | None, argv: list[bytes], error: Exception
) -> RedisError:
    """Count an exception of a handler and return the error reply. An unexpected one is logged, and the client gets
    "internal error"."""
    if isinstance(error, RedisError):
        reply = error
        # Many errors are constants; without this, each raise would make their traceback longer.
        error.__traceback__ = error.__context__ = None
    elif isinstance(error, KvError):
        reply = from_fault(error)
    else:
        name = route.name if route is not None else argv[0].decode("latin-1")
        log.error("command %r of client %d failed", name, session.id, exc_info=error)
        reply = INTERNAL
    if route is not None:
        route.failed += 1
    if type(reply) is not CountedError:
        state.stats.error(reply.text)
    return reply
