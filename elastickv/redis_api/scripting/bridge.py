"""redis.call: executes a command for a script, under Redis' rules for scripts."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.interruptions import Aborted
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import format_double
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.policy import Policy
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.scripting.lua_state import ERROR, Interrupted, LuaState, host_failed
from elastickv.redis_api.scripting.replies import NO_ROOM, to_lua
from elastickv.redis_api.table.registry import Flag

_NO_WORDS: Final = (b"ERR Please specify at least one argument for this redis lib call", ERROR)
_BAD_WORDS: Final = (b"ERR Lua redis lib command arguments must be strings or integers", ERROR)
_READ_ONLY: Final = RedisError(b"ERR Write commands are not allowed from read-only scripts.")
_ENDED: Final = (b"ERR the script was ended", ERROR)
_NOT_NOW: Final = (b"ERR redis.call can only be called inside a script invocation", ERROR)
_BAD_ACL_COMMAND: Final = (b"ERR Invalid command passed to redis.acl_check_cmd()", ERROR)

_EXACT: Final = 1 << 61
"""Smaller integers look the same with "%d" and with `format_double`."""

_IN_SCRIPT: Final = Policy(
    context=b"lua",
    denied=lambda denial: b"ERR ACL failure in script: " + denial.text(),
    unknown=RedisError(b"ERR Unknown Redis command called from script"),
    wrong_arity=RedisError(b"ERR Wrong number of args calling Redis command from script"),
    forbidden=Flag.NOSCRIPT.value,
    forbidden_error=RedisError(b"ERR This Redis command is not allowed from script"),
    from_client=False,
    shown_as=b"lua",
)


class Bridge:
    """Executes the commands of the running script, as a client of the server."""

    def __init__(self, state: ServerState, router: Router) -> None:
        self._state = state
        self._router = router
        self._policy = replace(_IN_SCRIPT, last_check=self._check)
        self._call: Call | None = None
        self._reader: Session | None = None
        """The session that runs the script, if its client tracks keys and is connected to another node."""
        self._announced: set[bytes] = set()
        """The keys that have been reported to that node for tracking."""
        self._lua: LuaState | None = None
        self.protocol = 2
        self.read_only = False
        self.allow_oom = False
        """The script has the flag allow-oom: it may write even when maxmemory is exceeded."""
        self.wrote = False
        """The script has called a command that may write."""
        self.ended = False
        """The script was killed or aborted and must not call commands any more."""
        self.out_of_memory = False
        """Whether Lua had no memory for a reply. The script has then `ended`, even if it used `redis.pcall`."""

    def open(self, session: Session, database: int, lua: LuaState, *, read_only: bool, allow_oom: bool) -> None:
        """Prepare for a script of this session."""
        call = self._call
        if call is None or call.session is not session:
            call = self._call = Call(session, self._state.databases, self._state.view)
        call.db = self._state.databases.numbered[database]
        call.protocol = self.protocol = 2
        call.script_time_us = self._state.clock.wall_us()
        self._reader = session if session.origin else None
        if self._announced:
            self._announced.clear()
        self._lua = lua
        self.read_only = read_only
        self.allow_oom = allow_oom
        self.wrote = False
        self.ended = self.out_of_memory = False

    def close(self) -> None:
        self._lua = None

    def set_protocol(self, version: int) -> None:
        """redis.setresp: the protocol version of replies to the script."""
        self.protocol = version
        assert self._call is not None
        self._call.protocol = version
        if self._lua is not None:
            self._lua.script_protocol_changed(version)

    def call(self, *words: object) -> object:
        """redis.call and redis.pcall: execute a command. `lua/sandbox.lua` evaluates the result. Never raises."""
        try:
            return self._perform(words)
        except (Aborted, Interrupted):
            self.ended = True
            return _ENDED
        except BaseException:
            job = self._state.jobs.writer
            if job is not None:  # the request would end halfway, or go on without this reply
                job.abort(KvError(Fault.INTERNAL))
                self.ended = True
            return host_failed()

    def _perform(self, words: tuple[object, ...]) -> object:
        lua = self._lua
        call = self._call
        if lua is None or call is None:
            return _NOT_NOW
        if self.ended:
            return _ENDED
        argv: list[bytes] = []
        for word in words:
            if isinstance(word, bytes):
                argv.append(word)
            elif isinstance(word, float):
                argv.append(format_double(word))
            elif isinstance(word, int) and not isinstance(word, bool):
                argv.append(b"%d" % word if -_EXACT < word < _EXACT else format_double(float(word)))
            else:
                return _BAD_WORDS
        if not argv:
            return _NO_WORDS
        result = self._router.perform(call, argv, self._policy)
        if self.wrote and call.view.cold.is_active:
            self._state.queue_guesses.after_command(call.db, argv, result)
        reply = to_lua(result, self.protocol, lua)
        if isinstance(reply, tuple) and reply == NO_ROOM:  # not `is`: compiled code copies tuples
            self.ended = self.out_of_memory = True
        return reply

    def _check(self, route: Route, argv: list[bytes]) -> None:
        """Check the script's flags and the memory limit. This is the last check before a command is executed."""
        if route.replicates:
            if self.read_only:
                raise _READ_ONLY
            routes = self._state.routes
            refused = routes.growth_refused
            is_exempt = (self.wrote or self.allow_oom) and not routes.only_removals
            if refused is not None and routes.is_refused(route) and not is_exempt:
                job, full = self._state.jobs.writer, self._state.view.full
                if full and job is not None:  # with pcall, the script would go on to its deletions
                    job.abort(KvError(Fault.DISK_FULL, full))
                    raise Aborted
                raise refused
            self.wrote = True
        if self._reader is not None and route.readonly:
            self._state.tracking.announce_reads(
                self._reader.origin, route.command, argv, self._announced, self._state.outgoing
            )

    def check_acl(self, *words: object) -> object:
        """redis.acl_check_cmd: whether the user may execute this command."""
        if not words:
            return _NO_WORDS
        argv = [word if isinstance(word, bytes) else b"%d" % word for word in words if isinstance(word, bytes | int)]
        if len(argv) != len(words):
            return _BAD_WORDS
        try:
            route = self._router.find(argv)
        except RedisError:
            return _BAD_ACL_COMMAND
        call = self._call
        return call is None or call.denial(route.command, argv) is None
