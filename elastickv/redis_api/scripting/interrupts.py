"""Makes Lua call its hook at least every 20 ms, so that slow instructions do not block the event loop.

The interpreter calls the hook after a number of instructions. Most take nanoseconds, but an operator on a string of
many megabytes or a garbage collection may take a tenth of a second. A thread therefore calls `lua_sethook` at regular
intervals, so that the hook runs before the next instruction. `lua_sethook` may be called at any time; Lua's own command
line calls it from a signal handler. Lua runs without Python's global lock, so the thread can run. It sleeps while no
script runs.
"""

from __future__ import annotations

import ctypes
import logging
import time
from queue import SimpleQueue
from threading import Lock, Thread
from typing import Final
from weakref import ref

import lupa.lua51

log = logging.getLogger(__name__)

INTERVAL: Final = 0.02
"""The time between two interrupts, in seconds."""

_ON_COUNT: Final = 8
"""LUA_MASKCOUNT in Lua's C API: call the hook after a number of instructions."""


class _Hooks:
    """The hook functions of lupa's Lua library. AttributeError when the build of lupa does not export them."""

    def __init__(self) -> None:
        # PyDLL keeps Python's global lock: these calls are shorter than releasing it.
        library = ctypes.PyDLL(lupa.lua51.__file__)
        self.get = library.lua_gethook
        self.get.argtypes = [ctypes.c_void_p]
        self.get.restype = ctypes.c_void_p
        self.set = library.lua_sethook
        self.set.argtypes = [ctypes.c_void_p, ctypes.c_void_p, ctypes.c_int, ctypes.c_int]


class Interrupts:
    """The running threads of one interpreter: Lua's main thread, and coroutines by nesting depth.

    Lua keeps a coroutine until `left` has returned, so every address here is valid.
    """

    def __init__(self) -> None:
        self._running: dict[int, int] = {}
        self._lock = Lock()
        self._scripts = 0
        self._asleep = False
        self._wake: SimpleQueue[None] = SimpleQueue()

    def entered(self, depth: int, name: bytes) -> None:
        """Register a Lua thread that begins to run. `name` is the result of Lua's tostring: its type and address."""
        with self._lock:
            self._running[int(depth)] = int(name.split()[-1], 16)

    def left(self, depth: int) -> None:
        """Unregister the Lua threads at `depth` and deeper, which have ended or yielded."""
        with self._lock:
            for level in [level for level in self._running if level >= depth]:
                del self._running[level]

    def __enter__(self) -> None:
        """Wake the interrupting thread, because a script begins."""
        self._scripts += 1
        if self._asleep:
            self._asleep = False
            self._wake.put(None)

    def __exit__(self, *_: object) -> None:
        self._scripts -= 1

    def start(self, interpreter: object) -> None:
        """Start the thread, which ends when `interpreter` is garbage-collected."""
        assert self._running, "Lua's main thread has been registered"
        try:
            hooks = _Hooks()
        except AttributeError as error:
            log.warning(
                "scripts that work on huge strings may delay other clients: this build of lupa lacks a function: %s",
                error,
            )
            return
        kept = ref(interpreter, lambda _: self._wake.put(None))
        Thread(target=self._interrupt_regularly, args=(hooks, kept), name="lua-interrupts", daemon=True).start()

    def _interrupt_regularly(self, hooks: _Hooks, interpreter: ref[object]) -> None:
        while (kept := interpreter()) is not None:
            with self._lock:
                for state in self._running.values():
                    hooks.set(state, hooks.get(state), _ON_COUNT, 1)
            del kept
            # The order matters: either this thread sees a script that begins now, or the script wakes this thread.
            self._asleep = True
            if not self._scripts:
                self._wake.get()
            self._asleep = False
            time.sleep(INTERVAL)
