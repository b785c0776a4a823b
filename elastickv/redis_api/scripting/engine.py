"""Runs scripts and functions on the leader, one at a time.

All writes of a script are in one log entry. Writes before an error stay, as in Redis. The interpreter calls a hook
every 10 000 instructions, and sooner when those take long (`interrupts`). The hook may suspend the job
(`kv.long_requests.jobs`), and ends the script after SCRIPT KILL or an abort. Functions of Lua's libraries that could
run for long in C are replaced by functions that call the same hook (`lua/patterns.lua`, `lua/long_calls.lua`).
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable
from typing import Any, Final

from elastickv.errors import Fault, KvError
from elastickv.kv.interruptions import Aborted
from elastickv.redis_api.codecs.arguments import INT64_MAX, INT64_MIN
from elastickv.redis_api.codecs.errors import CountedError, RedisError
from elastickv.redis_api.codecs.replies import Raw, Simple
from elastickv.redis_api.execution import versions
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.scripting.bridge import Bridge
from elastickv.redis_api.scripting.lua_state import ERROR, RAW, STATUS, Function, LuaError, LuaState, OutOfMemory
from elastickv.redis_api.table.registry import Reply

log = logging.getLogger(__name__)

LOAD_NS: Final = 500_000_000
"""The time limit for loading a library."""
_GARBAGE_BYTES: Final = 8 << 20

NOT_BUSY: Final = RedisError(b"NOTBUSY No scripts in execution right now.")
UNKILLABLE: Final = RedisError(
    b"UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script "
    b"termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
)
BUSY_SCRIPT: Final = RedisError(
    b"BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
)
BUSY_FUNCTION: Final = RedisError(
    b"BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
)
_LUA_HAS_NO_MEMORY: Final = b"not enough memory"
"""The message of a memory error, which is the only way to tell that error from others."""
_SCRIPT_KILLED, _FUNCTION_KILLED, _LOAD_TIMEOUT, _ENDED = range(1, 5)
"""Why a script must end. `lua/sandbox.lua` uses the same numbers."""
_REASONS: Final = {
    _SCRIPT_KILLED: b"ERR Script killed by user with SCRIPT KILL.",
    _FUNCTION_KILLED: b"ERR Script killed by user with FUNCTION KILL.",
    _ENDED: b"ERR the script was ended",
}
_LEVELS: Final = (logging.DEBUG, logging.INFO, logging.INFO, logging.WARNING)


class RunningScript:
    """The script or function that is being executed."""

    def __init__(self, name: bytes, argv: list[bytes], is_function: bool, stopwatch_ns: Callable[[], int]) -> None:
        self._stopwatch_ns = stopwatch_ns
        self.name = name
        """The SHA1 of a script, or the name of a function."""
        self.argv = argv
        self.is_function = is_function
        self.started_ns = stopwatch_ns()
        self.stop = 0
        """Why the script must end, as a key of `_REASONS`; 0 when it may continue."""

    @property
    def milliseconds(self) -> int:
        return (self._stopwatch_ns() - self.started_ns) // 1_000_000


class Engine:
    """The script engine of a node. `running` is None between scripts."""

    def __init__(self, state: ServerState, router: Router) -> None:
        self._state = state
        self._bridge = Bridge(state, router)
        self.running: RunningScript | None = None
        self._lua: LuaState | None = None
        self._load_until = self._kept_bytes = 0
        self._compiling = False
        self.call = self._bridge.call
        self.set_protocol = self._bridge.set_protocol
        self.check_acl = self._bridge.check_acl

    @property
    def lua(self) -> LuaState:
        if self._lua is None:
            self._lua = LuaState(self, self._state.script_memory, self._state.databases.rng.getrandbits(32))
            self._lua.set_constants(versions.for_scripts())
        return self._lua

    @property
    def used_bytes(self) -> int:
        return self._lua.used_bytes if self._lua is not None else 0

    def tidy(self) -> None:
        """Collect the garbage that a large script has left. Lua only collects garbage while further scripts
        allocate."""
        self._kept_bytes = min(self._kept_bytes, self.used_bytes)
        is_idle = self.running is None and not self._compiling
        if self._lua is not None and is_idle and self.used_bytes > self._kept_bytes + _GARBAGE_BYTES:
            self._lua.collect_garbage()
            self._kept_bytes = self.used_bytes

    # functions for scripts (`lua_state.Host`)

    def tick(self) -> object:
        """The hook: returns why the script must end, or None. The reason is a number, which needs no memory in Lua."""
        if self._load_until:
            return _LOAD_TIMEOUT if self._state.stopwatch_ns() > self._load_until else None
        running = self.running
        if running is None:
            return _ENDED if self._compiling and self._is_aborted_in_pause() else None
        if not running.stop and self._is_aborted_in_pause():
            self._bridge.ended = True
            running.stop = _ENDED
        return running.stop or None

    def _is_aborted_in_pause(self) -> bool:
        try:
            self._state.view.pause()
        except Aborted:  # no exception can pass through Lua
            return True
        return False

    def log(self, level: float, text: bytes) -> None:
        log.log(_LEVELS[int(level)], "%s", text.decode("utf-8", "replace"))

    # running

    def compile(self, text: bytes) -> tuple[Function, bytes]:
        """Call `LuaState.compile`. A job can be suspended and aborted meanwhile."""
        lua = self.lua
        self._compiling = True
        try:
            return lua.compile(text)
        except LuaError:
            self._compiling = False
            lua.restore()
            self._state.view.pause()  # raises Aborted again
            raise
        finally:
            self._compiling = False

    def run(
        self,
        call: Call,
        function: Function,
        name: bytes,
        key_count: int,
        words: list[bytes],
        *,
        is_function: bool = False,
        read_only: bool = False,
        allow_oom: bool = False,
    ) -> Reply:
        """Run a script and return its reply. RedisError when it fails, with the same text as Redis."""
        running = RunningScript(name, call.argv, is_function, self._state.stopwatch_ns)
        lua = self.lua
        lua.begin(call.protocol)  # before the script counts as running, because the hook may end it from then on
        session = call.session
        in_exec = session.in_exec
        # Nothing may block, as inside EXEC.
        session.in_exec = True
        self.running = running
        self._bridge.open(session, call.db.number, lua, read_only=read_only, allow_oom=allow_oom)
        try:
            result = lua.run(function, key_count, words, is_function=running.is_function)
        except OutOfMemory:
            raise _no_memory() from None
        except Exception as error:
            if not running.stop:
                # The sandbox catches every error of a script, except when no memory is left for that.
                log.warning("script %s failed: %r", running.name.decode("latin-1"), error)
                raise _no_memory() from None
            result = None
        finally:
            session.in_exec = in_exec
            self.running = None
            self._bridge.close()
        if running.stop:
            source, line = lua.restore()
        if self._bridge.ended:
            call.view.pause()  # raises Aborted again
        if self._bridge.out_of_memory:
            raise _no_memory()
        if running.stop:
            raise _error(_REASONS[running.stop], running.name, source, line)
        return self._reply(result, running.name)

    def _reply(self, result: Any, name: bytes) -> Reply:
        kind = type(result)
        if kind is bytes or kind is int or result is None:
            return result
        if kind is tuple:
            text, text_kind = result[:2]
            if text_kind == RAW:
                return Raw(text)
            if text_kind == STATUS:
                return Simple(text)
            error_class = CountedError if result[-1] is True else RedisError
            if text_kind == ERROR:
                raise error_class(text)
            if text.endswith(_LUA_HAS_NO_MEMORY):
                raise _no_memory()
            raise _error(text, name, result[2], result[3], error_class)
        if kind is bool:
            return int(result)
        # Convert a double to an integer as C does.
        if math.isfinite(result) and INT64_MIN <= result <= INT64_MAX:
            return int(result)
        return INT64_MIN

    def load_library(self, code: bytes) -> tuple[list[tuple[bytes, Function, bytes, bytes | None]], bytes, bool]:
        """Call `LuaState.load_library` with the time limit LOAD_NS."""
        lua = self.lua
        self._load_until = self._state.stopwatch_ns() + LOAD_NS
        try:
            loaded = lua.load_library(code)
        except Exception:
            loaded = [], b"ERR FUNCTION LOAD timeout", False
        finally:
            timed_out = self._state.stopwatch_ns() > self._load_until
            self._load_until = 0
            if timed_out:
                lua.restore()
        return loaded

    # ending

    def kill(self, *, is_function: bool) -> None:
        """End the running script (SCRIPT KILL) or function (FUNCTION KILL), unless it has written."""
        running = self.running
        if running is None:
            raise NOT_BUSY
        if running.is_function != is_function:
            raise BUSY_FUNCTION if running.is_function else BUSY_SCRIPT
        if self._bridge.wrote:
            raise UNKILLABLE
        self._bridge.ended = True
        running.stop = _FUNCTION_KILLED if is_function else _SCRIPT_KILLED

    @property
    def busy(self) -> RedisError | None:
        """The error for other clients when a script has been running for longer than busy-reply-threshold."""
        running = self.running
        if running is None or running.milliseconds < self._state.busy_reply_ms:
            return None
        return BUSY_FUNCTION if running.is_function else BUSY_SCRIPT


def _no_memory() -> KvError:
    """Return the error for a script that exceeds --redisScriptMemory.

    Valkey has no such limit, so applications do not expect a script to stop halfway. A KvError discards the whole
    request.
    """
    return KvError(Fault.TOO_LARGE, "not enough memory: the script exceeds --redisScriptMemory; nothing was done")


def _error(
    text: bytes, name: bytes, source: bytes | bool, line: int, kind: type[RedisError] = RedisError
) -> RedisError:
    if isinstance(source, bool):
        return kind(text)
    return kind(b"%b script: %b, on %b:%d." % (text, name, source, line))
