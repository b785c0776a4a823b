"""The thread that asks Lua to call its hook: when it sleeps, when it ends, and what happens without it."""

from __future__ import annotations

import ctypes
import threading
import time
from unittest.mock import Mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.redis_api.scripting.lua_state import LuaState
from elastickv.redis_api.scripting.scripts import scripts_of
from tests.kit.clients.direct_client import DirectClient


def threads() -> set[threading.Thread]:
    return {thread for thread in threading.enumerate() if thread.name == "lua-interrupts"}


def processor_seconds(thread: threading.Thread) -> float:
    assert thread.ident is not None
    return time.clock_gettime(time.pthread_getcpuclockid(thread.ident))


def run(lua: LuaState, script: bytes) -> object:
    function, problem = lua.compile(script)
    assert not problem
    return lua.run(function, 0, [], is_function=False)


def make_state() -> LuaState:
    return LuaState(Mock(tick=lambda: None), 64 << 20, 1)


def wait_until_asleep(thread: threading.Thread) -> float:
    """Return the CPU time that the thread has used when it sleeps."""
    for _ in range(100):
        used = processor_seconds(thread)
        time.sleep(0.5)
        if processor_seconds(thread) == used:
            return used
    raise AssertionError("it never sleeps")


def test_the_thread_sleeps_while_no_script_runs_and_ends_with_the_interpreter() -> None:
    before = threads()
    lua = make_state()
    (thread,) = threads() - before
    for _ in range(2):
        used = wait_until_asleep(thread)
        assert run(lua, b"return 2") == 2
        while processor_seconds(thread) == used:
            time.sleep(0.01)
    del lua
    thread.join(60)
    assert not thread.is_alive()


def test_scripts_run_with_a_lupa_that_hides_the_function(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    before = threads()
    monkeypatch.setattr(ctypes, "PyDLL", lambda _: object())
    lua = make_state()
    assert run(lua, b"local x = 0 for i = 1, 1e5 do x = x + 1 end return x") == 100_000
    assert [record.levelname for record in caplog.records] == ["WARNING"]
    assert threads() <= before


def test_the_hook_ends_no_script_that_has_not_begun(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nothing would catch its error, and the script would count as running for ever."""
    redis = DirectClient.alone()
    state, reasons = redis.call.state, []

    def begin(lua: LuaState, protocol: int) -> None:
        state.jobs.writer.abort(KvError(Fault.NO_QUORUM))
        reasons.append(scripts_of(state).engine.tick())

    with monkeypatch.context() as patch:
        patch.setattr(LuaState, "begin", begin)
        assert redis.eval_error("return 1", 0).startswith(b"CLUSTERDOWN")
    assert reasons == [None]
    assert redis.eval("return 2", 0) == 2
