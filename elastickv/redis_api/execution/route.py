"""The commands of the table, prepared for execution, and how they are found by name. `dispatch` executes them."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from typing import Final

from elastickv.kv.views.view import NO_ATTEMPT, READ_ATTEMPT, WRITE_ATTEMPT
from elastickv.process.activity import label
from elastickv.redis_api.codecs.errors import RedisError, unknown_command, unknown_subcommand
from elastickv.redis_api.codecs.resp import REFUSED
from elastickv.redis_api.table.absent import why_absent
from elastickv.redis_api.table.modules import HOW_TO_TURN_ON
from elastickv.redis_api.table.registry import COMMANDS, ONE_KEY, Command, Flag
from elastickv.redis_api.table.stats import CommandStats

_MAX_SPELLINGS: Final = 8192
"""Spellings of command names (GET, get, Get) that are remembered."""
_NO_JOB: Final[int] = (Flag.FAST | Flag.AT_ONCE | Flag.LOCAL).value
_NOT_PLAIN: Final[int] = (Flag.SESSION | Flag.BLOCKING | Flag.NO_AUTH | Flag.SKIP_SLOWLOG).value


class Route(CommandStats):
    """A command of the table, prepared for execution, with its statistics."""

    __slots__ = (
        "allow_busy",
        "arity",
        "attempt",
        "awaits_copy",
        "blocking",
        "command",
        "deny_oom",
        "edits_documents",
        "executes_queue",
        "flag_bits",
        "handler",
        "has_other_keys",
        "immediate",
        "internal",
        "irreversible",
        "job",
        "label",
        "local",
        "may_grow",
        "no_auth",
        "plain",
        "pushes",
        "readonly",
        "reads_keys",
        "replicates",
        "runs_script",
        "searches",
        "shown_first",
        "skip_slow_log",
        "stores_arguments",
        "subroutes",
        "uses_only_data",
        "uses_session",
        "while_subscribed",
        "write",
    )

    def __init__(self, command: Command) -> None:
        super().__init__(command.name)
        flags = _members(command.flags)
        self.command = command
        self.label = label(command.name.upper())
        self.handler = command.handler
        self.arity = command.arity
        self.write = Flag.WRITE in flags
        self.readonly = Flag.READONLY in flags
        self.reads_keys = self.readonly and Flag.MAY_REPLICATE not in flags and bool(command.keys.first)
        self.searches = Flag.SEARCH in flags
        self.edits_documents = self.write and command.group in ("hash", "json", "generic")
        """After the command, a search index may have to read a whole document."""
        self.has_other_keys = command.keys != ONE_KEY or command.find_databases is not None
        """The command may use other keys than its first argument in the selected database."""
        self.replicates = self.write or Flag.MAY_REPLICATE in flags
        """CLIENT PAUSE WRITE delays the command."""
        self.deny_oom = Flag.DENYOOM in flags
        self.may_grow = self.write and Flag.NEVER_GROWS not in flags
        """The command adds data or, like EXPIRE and RENAME, may make the data a little larger."""
        self.stores_arguments = self.deny_oom if command.stores_arguments is None else command.stores_arguments
        self.executes_queue = Flag.RUNS_QUEUE in flags
        self.pushes = Flag.HAND_OVER in flags and Flag.BLOCKING not in flags
        self.awaits_copy = Flag.AWAIT_COPY in flags
        self.runs_script = Flag.SCRIPT in flags
        self.local = Flag.LOCAL in flags
        self.allow_busy = Flag.ALLOW_BUSY in flags
        self.blocking = Flag.BLOCKING in flags
        self.no_auth = Flag.NO_AUTH in flags
        self.flag_bits: int = command.flags.value
        self.skip_slow_log = Flag.SKIP_SLOWLOG in flags
        self.shown_first = Flag.SKIP_MONITOR in flags
        """MONITOR shows it before it runs, so that a script comes before the commands that it calls."""
        self.immediate = Flag.IMMEDIATE in flags
        self.internal = Flag.INTERNAL in flags
        self.while_subscribed = Flag.WHILE_SUBSCRIBED in flags
        self.uses_session = Flag.SESSION in flags
        self.irreversible = self.local and (
            (Flag.ADMIN in flags and Flag.REPEATABLE not in flags)
            or (self.while_subscribed and self.uses_session)
            or Flag.IRREVERSIBLE in flags
        )
        """The command concerns the node, other clients or subscriptions, so it runs when all earlier requests are
        committed."""
        self.attempt = _attempt(command.flags)
        self.job = self.runs_script or (self.write and not self.flag_bits & _NO_JOB)
        self.plain = not (command.subcommands or self.job or self.irreversible or self.flag_bits & _NOT_PLAIN)
        self.uses_only_data = (self.write or self.readonly) and not (
            self.runs_script or self.searches or self.uses_session or self.local or command.group == "search"
        )
        """With keys, the command reads and changes nothing but these, so it can be rehearsed (`rehearsals`)."""
        self.subroutes: dict[bytes, Route] = {}
        for name, sub in command.subcommands.items():
            self.subroutes[name.encode()] = self.subroutes[name.upper().encode()] = Route(sub)

    def is_final(self, argv: list[bytes]) -> bool:
        """Return whether the command changes only the session or the node, so that it is never repeated."""
        return (self.uses_session or self.irreversible) and self.is_local(argv)

    def is_local(self, argv: list[bytes]) -> bool:
        """Return whether this node answers the command even when it is not the leader."""
        at_leader = self.command.at_leader
        return self.local and (at_leader is None or not at_leader(argv))

    def accepts(self, words: int) -> bool:
        arity = self.arity
        return words == arity if arity > 0 else words >= -arity


@cache
def _members(flags: Flag) -> tuple[Flag, ...]:
    """Return the single flags as a tuple.

    The operators of flags are so slow that they would be half of the work of creating a node.
    """
    return tuple(flags)


@cache
def _attempt(flags: Flag) -> int:
    """How the view treats the command while it is executed at once."""
    if Flag.LOCAL in flags:
        return NO_ATTEMPT
    if flags & (Flag.WRITE | Flag.MAY_REPLICATE | Flag.SCRIPT | Flag.AT_ONCE):
        return WRITE_ATTEMPT
    return READ_ATTEMPT if flags & (Flag.READONLY | Flag.READS_DATA) else NO_ATTEMPT


def with_reason(unknown: RedisError, name: bytes, separator: bytes = b"") -> RedisError:
    """Add to the error for an unknown command why this server does not have it, if other servers do."""
    declared = COMMANDS.get(name[:128].decode("latin-1").lower())
    reason = b"(%b)" % HOW_TO_TURN_ON if declared is not None and declared.module else why_absent(name)
    return RedisError(unknown.text + separator + reason) if reason else unknown


class Routes:
    """All commands of a server by name, in any spelling."""

    def __init__(self, routes: Iterable[Route]) -> None:
        self.stats: dict[str, CommandStats] = {}
        """Statistics by full name, "container|sub" for subcommands."""
        self.plain: dict[bytes, Route] = {}
        """Commands for the hot loop: they do not use the session, and reply at once."""
        self.readable: dict[bytes, Route] = {}
        """Commands for the hot loop that only read the given keys or an index, so a follower can answer them."""
        self._known: dict[bytes, Route] = {}
        """All commands by lower-case name."""
        self._spelled: dict[bytes, Route] = {}
        self.growth_refused: RedisError | None = None
        """The error for commands that add data, when maxmemory is exceeded or the disk is full; else None."""
        self.only_removals = False
        """All commands that `may_grow` get the error `growth_refused` (`View.reserve_is_low`)."""
        self.has_modules = False
        """The setting json-and-search."""
        self._module_routes: list[Route] = []
        for route in routes:
            self._add_stats(route)
            if route.command.module:
                self._module_routes.append(route)
            else:
                self._add(route)

    def _add(self, route: Route) -> None:
        name = route.name
        self._known[name.encode()] = route
        for spelling in (name, name.upper(), name.capitalize()):
            self._remember(spelling.encode(), route)

    def offer_modules(self, turned_on: bool) -> None:
        """Make the commands of modules known or unknown."""
        if turned_on == self.has_modules:
            return
        self.has_modules = turned_on
        if turned_on:
            for route in self._module_routes:
                self._add(route)
            return
        for table in (self._known, self._spelled, self.plain, self.readable):
            for name in [name for name, route in table.items() if route.command.module]:
                del table[name]

    def offers(self, command: Command) -> bool:
        return self.has_modules or not command.module

    def _add_stats(self, route: Route) -> None:
        self.stats[route.name] = route
        for subroute in route.subroutes.values():
            self._add_stats(subroute)

    def _remember(self, spelling: bytes, route: Route) -> None:
        if len(self._spelled) < _MAX_SPELLINGS:
            self._spelled[spelling] = route
            if route.plain and not self.is_refused(route):
                self.plain[spelling] = route
                if route.reads_keys or route.searches:
                    self.readable[spelling] = route

    def is_refused(self, route: Route) -> bool:
        """Return whether a command gets the error `growth_refused`."""
        return self.growth_refused is not None and (route.may_grow if self.only_removals else route.deny_oom)

    def refuse_growth(self, refused: RedisError | None, *, only_removals: bool = False) -> None:
        """Refuse commands that add data with this error (maxmemory, a full disk); None ends that. The hot loop does not
        run them meanwhile, so that `Router.perform` refuses them."""
        self.growth_refused, self.only_removals = refused, only_removals
        for spelling, route in self._spelled.items():
            if route.plain and route.may_grow:
                if self.is_refused(route):
                    self.plain.pop(spelling, None)
                else:
                    self.plain[spelling] = route

    def is_plain(self, argv: list[bytes]) -> bool:
        """Return whether the hot loop can run this command."""
        route = self.plain.get(argv[0])
        return route is not None and route.accepts(len(argv))

    def get(self, argv: list[bytes]) -> Route | None:
        try:
            return self.find(argv)
        except RedisError:
            return None

    def find(self, argv: list[bytes]) -> Route:
        """Return the route of a command or subcommand; raise RedisError if there is none."""
        name = argv[0]
        route = self._spelled.get(name)
        if route is None:
            route = self._known.get(name.lower())
            if route is None:
                raise RedisError(argv[1]) if name is REFUSED else with_reason(unknown_command(argv), name)
            self._remember(name, route)
        subroutes = route.subroutes
        if not subroutes or len(argv) < 2:
            return route
        sub = argv[1]
        subroute = subroutes.get(sub) or subroutes.get(sub.lower())
        if subroute is None:
            raise unknown_subcommand(argv[0], sub)
        return subroute
