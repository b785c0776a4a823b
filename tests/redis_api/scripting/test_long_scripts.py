"""Scripts that run for longer than a time slice: other clients wait or get BUSY, and the script can be killed."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import hiredis
import pytest

from elastickv.config import RedisSettings
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.redis_api.codecs.errors import NO_LEADER
from elastickv.redis_api.scripting.scripts import scripts_of
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.socket_client import NoAnswer, SocketClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually

FOREVER = "while true do end"
WRITES_AND_LOOPS = "redis.call('set','w','1') while true do end"
LOAD_LIBRARY = (
    "#!lua name=lib\nredis.register_function('forever', function() while true do end end) "
    "redis.register_function('quick', function() return 'q' end)"
)


def counting(turns: int) -> str:
    """Return a script that reads a counter, runs for a while, and then writes the incremented counter."""
    return (
        "local before = redis.call('get', KEYS[1]) or '0' "
        f"for i = 1, {turns} do local x = i * 2 end "
        "redis.call('set', KEYS[1], before + 1) return redis.call('get', KEYS[1])"
    )


@pytest.fixture
async def node() -> AsyncIterator[RedisNode]:
    async with RedisNode(settings=RedisSettings(busy_reply_threshold=60_000)) as node:
        node.store.clock.step_ns = THRESHOLDS.slice_ns // 8
        yield node
    for connection in OPEN:
        connection.abort()
    OPEN.clear()
    await asyncio.sleep(0)


OPEN: list[SocketClient] = []
"""Connections of the current test."""


def scripts(node: RedisNode) -> Any:
    return scripts_of(node.server.state)


async def started(node: RedisNode) -> None:
    # Without a pause, because a fast machine may finish the script within it.
    await eventually(lambda: node.server.state.jobs.writer is not None, pause=0)


async def client(node: RedisNode) -> SocketClient:
    connection = await SocketClient.open(node.port)
    OPEN.append(connection)
    return connection


async def run(node: RedisNode, *words: str | int) -> tuple[SocketClient, asyncio.Task[Any]]:
    """Run a script with a new client, and return when the script is suspended for the first time."""
    connection = await client(node)
    task = asyncio.create_task(connection.call(*words, timeout=60))
    await started(node)
    return connection, task


async def test_the_event_loop_runs_during_a_long_script(node: RedisNode) -> None:
    connection = await client(node)
    turns = 0
    task = asyncio.create_task(connection.call("EVAL", counting(8_000_000), 1, "k", timeout=60))
    while not task.done():
        await asyncio.sleep(0)
        turns += 1
    assert await task == b"1"
    assert turns > 5
    assert await connection.call("GET", "k") == b"1"


async def test_commands_of_other_clients_are_executed_after_the_script(node: RedisNode) -> None:
    _, task = await run(node, "EVAL", counting(8_000_000), 1, "k")
    other = await client(node)
    reads = asyncio.create_task(other.call("GET", "k", timeout=60))
    adds = asyncio.create_task((await client(node)).call("INCR", "k", timeout=60))
    assert await task == b"1"
    assert await reads in (b"1", b"2")
    assert await adds == 2


@pytest.mark.parametrize("first", ["MULTI", "CLIENT SETNAME me"])
async def test_a_command_that_need_not_wait_does_not_take_later_ones_along(node: RedisNode, first: str) -> None:
    await run(node, "EVAL", WRITES_AND_LOOPS, 0)
    other = await client(node)
    other.send(first, "GET w", "SET w 2", "EXEC")
    await other.expect("+OK")
    assert await other.silent()
    assert node.server.state.commands["get"].calls == 0


async def test_later_commands_of_the_same_client_are_executed_after_the_script(node: RedisNode) -> None:
    connection = await client(node)
    assert await connection.call("EVAL", counting(4_000_000), 1, "k", timeout=60) == b"1"
    assert await connection.call("INCR", "k") == 2


async def test_other_clients_get_busy_after_the_threshold(node: RedisNode) -> None:
    _, task = await run(node, "EVAL", FOREVER, 0)
    other = await client(node)
    waiting = asyncio.create_task(other.call("GET", "k", timeout=60))
    await until_idle()
    assert not waiting.done()
    scripts(node).engine._state.busy_reply_ms = 1
    reply = await waiting
    text = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
    assert str(reply) == text
    assert str(await other.call("PING")) == text
    assert str(await other.call("EVAL", "return 1", 0)) == text
    assert str(await other.call("FUNCTION", "KILL")) == text
    assert await other.call("MULTI") == b"OK"
    assert str(await other.call("SET", "k", "v")) == text
    assert str(await other.call("EXEC")) == "EXECABORT Transaction discarded because of: " + text
    assert str(await other.call("EXEC")) == "EXECABORT Transaction discarded because of: " + text
    assert await other.call("SCRIPT", "KILL") == b"OK"
    ended = str(await task)
    assert ended.startswith("ERR Script killed by user with SCRIPT KILL. script: ")
    assert ended.endswith(", on @user_script:1.")
    assert str(await other.call("SCRIPT", "KILL")) == "NOTBUSY No scripts in execution right now."
    assert await other.call("EVAL", "return 1", 0) == 1


@pytest.mark.parametrize(
    "script",
    [
        "while true do pcall(function() while true do end end) end",
        "while true do pcall(redis.call, 'get', 'k') end",
        "local function f() while true do end end while true do xpcall(f, function() while true do end end) end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "coroutine.wrap(function() while true do end end)()",
        "local f = loadstring('while true do end') while true do pcall(f) end",
        "while true do redis.call('get', 'k') end",
        "while true do redis.pcall('nosuch') end",
        "local t = setmetatable({}, {__index = function(t, k) while true do end end}) return t.x",
        "table.sort({1, 2, 3}, function() while true do end end)",
        "string.gsub('abc', '.', function() while true do end end)",
        "return string.find(string.rep('a', 30000), string.rep('.-', 12) .. 'b')",
        "return string.rep('a', 30000):match(string.rep('a?', 30000) .. string.rep('a', 30000))",
        "for _ in string.rep('a', 30000):gmatch('(a*)%1%1%1b') do end",
        "while true do string.gsub(string.rep('a', 3000), '.-.-b', '') end",
        "while true do pcall(string.find, string.rep('a', 300000), '.-b') end",
        "table.insert({}, -2147483648, 1)",
        "local t = {} for i = 1, 1e6 do t[i] = 'a' end while true do table.concat(t) end",
        "local t = {} for i = 1, 1e6 do t[i] = 1 end while true do table.maxn(t) end",
        "local s = string.rep('a', 1e7) while true do redis.sha1hex(s) end",
        "local t = {} for i = 1, 100000 do t[i] = 1 end while true do table.insert(t, 1, 1) table.remove(t) end",
    ],
)
async def test_script_kill_ends_every_endless_script(node: RedisNode, script: str) -> None:
    _, task = await run(node, "EVAL", script, 0)
    other = await client(node)
    assert await other.call("SCRIPT", "KILL") == b"OK"
    assert "SCRIPT KILL" in str(await task)
    assert await other.call("EVAL", "return redis.call('set', 'k', 'v')", 0) == b"OK"


@pytest.mark.parametrize(
    "loop",
    [
        "for i = 1, 8000 do local x = s + 0 end",
        "for i = 1, 4000 do local x = s .. i collectgarbage() end",
        "for i = 1, 8000 do local x = s < t end",
        "coroutine.wrap(function() for i = 1, 8000 do local x = s + 0 end end)()",
        "coroutine.wrap(function() coroutine.wrap(function() end)() for i = 1, 8000 do local x = s + 0 end end)()",
        "pcall(coroutine.wrap(function() error('x') end)) for i = 1, 8000 do local x = s + 0 end",
    ],
)
async def test_operators_on_huge_strings_do_not_block_the_event_loop(node: RedisNode, loop: str) -> None:
    """Lua itself calls the hook after 10,000 instructions. So without interrupts, the loop ends within a few slices."""
    node.store.clock.step_ns = THRESHOLDS.slice_ns
    script = f"local s = string.rep('0', 16e6) local t = s .. 1 {loop}"
    _, task = await run(node, "EVAL", script, 0)
    for _ in range(12):
        await asyncio.sleep(0)
    assert await (await client(node)).call("SCRIPT", "KILL", timeout=60) == b"OK"
    assert "SCRIPT KILL" in str(await task)


async def test_script_kill_ends_a_script_while_its_arguments_are_passed(node: RedisNode, monkeypatch: Any) -> None:
    monkeypatch.setattr(THRESHOLDS, "lua_piece_values", 1)
    other = await client(node)
    _, task = await run(node, "EVAL", "return 1", 0, *range(50_000))
    await eventually(lambda: scripts(node).engine.running, pause=0)
    assert await other.call("SCRIPT", "KILL") == b"OK"
    assert "SCRIPT KILL" in str(await task)
    assert await other.call("EVAL", "return #ARGV", 0, 1, 2, 3) == 3


@pytest.mark.parametrize("evaluates", [False, True])
async def test_a_job_is_suspended_and_aborted_while_it_compiles(node: RedisNode, evaluates: bool) -> None:
    script = "local a return a" + " or a" * 100_000
    _, task = await run(node, *(("EVAL", script, "0") if evaluates else ("SCRIPT", "LOAD", script)))
    node.server.state.jobs.abort_all(KvError(Fault.NO_QUORUM))
    assert str(await task) == "CLUSTERDOWN no quorum"
    assert scripts(node).store.compiled == 0
    assert await (await client(node)).call("EVAL", "return 1 " + " " * 20_000, 0) == 1


async def test_a_script_that_wrote_cannot_be_killed(node: RedisNode) -> None:
    _, task = await run(node, "EVAL", WRITES_AND_LOOPS, 0)
    other = await client(node)
    assert str(await other.call("SCRIPT", "KILL")).startswith("UNKILLABLE Sorry the script already executed write")
    node.server.state.jobs.abort_all(KvError(Fault.NO_QUORUM))
    assert str(await task) == "CLUSTERDOWN no quorum"


async def test_functions_are_killed_by_their_own_command(node: RedisNode) -> None:
    other = await client(node)
    await other.call("FUNCTION", "LOAD", LOAD_LIBRARY)
    _, task = await run(node, "FCALL", "forever", 0)
    stats = await other.call("FUNCTION", "STATS")
    assert isinstance(stats, list)
    running = stats[1]
    assert isinstance(running, list)
    assert running[:4] == [b"name", b"forever", b"command", [b"FCALL", b"forever", b"0"]]
    assert str(await other.call("SCRIPT", "KILL")).startswith(
        "BUSY Redis is busy running a script. You can only call F"
    )
    assert await other.call("FUNCTION", "KILL") == b"OK"
    assert str(await task) == ("ERR Script killed by user with FUNCTION KILL. script: forever, on @user_function:2.")
    assert await other.call("FCALL", "quick", 0) == b"q"


async def test_a_transaction_with_a_long_script_is_atomic(node: RedisNode) -> None:
    connection = await client(node)
    await connection.call("MULTI")
    await connection.call("SET", "a", "1")
    await connection.call("EVAL", counting(4_000_000), 1, "k")
    await connection.call("SET", "b", "2")
    task = asyncio.create_task(connection.call("EXEC", timeout=60))
    await started(node)
    assert node.store.view.get(node.databases.numbered[0].physical(b"a")) is None
    assert await task == [b"OK", b"1", b"OK"]
    assert await connection.call("MGET", "a", "k", "b") == [b"1", b"1", b"2"]


async def test_keys_do_not_expire_during_a_script(node: RedisNode) -> None:
    other = await client(node)
    await other.call("SET", "k", "5", "PX", "1000")
    _, task = await run(node, "EVAL", counting(8_000_000), 1, "k")
    node.store.clock.advance(5)
    node.store.view.now_ms = node.store.clock.wall_ms()
    expiry = asyncio.create_task(node.server.housekeeping.expire(10))
    assert await task == b"6"
    assert await expiry == 0, "it has waited for the script, whose SET has removed the TTL"


async def test_a_script_ends_without_effect_when_leadership_is_lost(node: RedisNode) -> None:
    _, task = await run(node, "EVAL", WRITES_AND_LOOPS, 0)
    node.store.change(serving=False, leader=Leader("n2", "127.0.0.1:1"))
    assert str(await task) == NO_LEADER.text.decode()  # it was to be repeated at n2, which does not answer
    node.store.change(serving=True, leader=Leader("n1", "127.0.0.1:50051"))
    node.server.on_serving()
    other = await client(node)
    assert await other.call("GET", "w") is None
    assert await other.call("EVAL", "return 1", 0) == 1
    assert await other.call("DBSIZE") == 0


async def test_a_script_continues_when_its_client_disconnects(node: RedisNode) -> None:
    connection, task = await run(node, "EVAL", counting(8_000_000), 1, "k")
    connection.abort()
    with pytest.raises(NoAnswer):
        await task
    other = await client(node)
    assert await other.call("GET", "k", timeout=60) == b"1"


async def test_the_reply_waits_for_the_commit(node: RedisNode) -> None:
    node.store.hold = True
    _, task = await run(node, "EVAL", counting(4_000_000), 1, "k")
    await eventually(lambda: node.server.state.jobs.writer is None)
    [written] = node.store.tickets
    await until_idle()
    assert not task.done()
    written.release()
    assert await task == b"1"


async def test_a_failed_commit_is_reported_to_the_client(node: RedisNode) -> None:
    node.store.hold = True
    _, task = await run(node, "EVAL", counting(4_000_000), 1, "k")
    await eventually(lambda: node.server.state.jobs.writer is None)
    [written] = node.store.tickets
    written.fail(KvError(Fault.OUTCOME_UNKNOWN, "outcome unknown"))
    reply = await task
    assert isinstance(reply, hiredis.ReplyError)
    assert "outcome unknown" in str(reply)


async def test_messages_of_a_script_are_published_with_its_commit(node: RedisNode) -> None:
    subscriber = await client(node)
    await subscriber.call("SUBSCRIBE", "news")
    listening = asyncio.create_task(subscriber.call("PING", timeout=60))
    assert (await listening) == [b"pong", b""]
    script = "redis.call('publish', 'news', 'early') " + counting(4_000_000)
    _, task = await run(node, "EVAL", script, 1, "k")
    message = asyncio.create_task(subscriber.call("PING", timeout=60))
    assert await task == b"1"
    assert await message == [b"message", b"news", b"early"]


async def test_blocked_clients_are_served_after_the_script(node: RedisNode) -> None:
    waiting = await client(node)
    popped = asyncio.create_task(waiting.call("BLPOP", "list", 0, timeout=60))
    await eventually(lambda: len(node.server.hub.blocking) == 1)
    script = "redis.call('rpush', 'list', 'a', 'b') " + counting(4_000_000) + ", redis.call('llen', 'list')"
    _, task = await run(node, "EVAL", script.replace("return redis", "return {redis", 1) + "}", 1, "k")
    assert not popped.done()
    assert await task == [b"1", 2]
    assert await popped == [b"list", b"a"]


async def test_stopping_the_node_ends_the_script() -> None:
    node = RedisNode()
    node.store.clock.step_ns = THRESHOLDS.slice_ns
    await node.server.start()
    connection, task = await run(node, "EVAL", WRITES_AND_LOOPS, 0)
    await node.server.stop(1.0)
    assert node.server.state.jobs.writer is None
    assert "the node stops" in str(await task)
    connection.abort()
    OPEN.clear()


async def test_a_library_that_does_not_end_is_refused(node: RedisNode) -> None:
    connection = await client(node)
    reply = await connection.call("FUNCTION", "LOAD", "#!lua name=x\nwhile true do end")
    assert str(reply) == "ERR Error registering functions: ERR FUNCTION LOAD timeout"
    assert await connection.call("EVAL", "return 1", 0) == 1


async def test_the_slow_log_has_the_whole_time_of_a_script_and_what_it_called(node: RedisNode) -> None:
    connection = await client(node)
    await connection.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
    await connection.call("SLOWLOG", "RESET")
    assert await connection.call("EVAL", counting(4_000_000), 1, "k", timeout=60) == b"1"
    await connection.call("MULTI")
    await connection.call("EVAL", counting(4_000_000), 1, "k", timeout=60)
    await connection.call("EXEC", timeout=60)
    entries = [(entry.argv[0], entry.value) for entry in reversed(node.server.state.logs.slow.entries)]
    one = [b"get", b"set", b"get", b"EVAL"]
    assert [name for name, _ in entries] == [b"SLOWLOG", *one, b"MULTI", *one]
    for calls in entries[1:5], entries[6:]:
        assert calls[3][1] > 4000, "more than a slice"
        assert sum(spent for _, spent in calls[:3]) < calls[3][1]
    figures = node.server.router.stats
    assert (figures["eval"].calls, figures["get"].calls, figures["exec"].calls) == (2, 4, 1)


async def test_a_long_script_is_not_a_latency_event_and_is_counted_without_its_client(node: RedisNode) -> None:
    connection = await client(node)
    await connection.call("CONFIG", "SET", "latency-monitor-threshold", 5, "slowlog-log-slower-than", 5000)
    assert await connection.call("EVAL", counting(8_000_000), 1, "k", timeout=60) == b"1"
    state = node.server.state
    spent = max(entry.value for entry in state.logs.slow.entries)
    assert state.logs.latency.worst.get("command", 0) < spent // 1000
    gone, task = await run(node, "EVAL", counting(4_000_000), 1, "k")
    task.cancel()
    gone.abort()
    await eventually(lambda: node.server.router.stats["eval"].calls == 2)


async def test_a_transaction_that_was_suspended_does_not_see_its_own_client_as_blocked(node: RedisNode) -> None:
    connection = await client(node)
    for words in (["MULTI"], ["EVAL", counting(400_000), 1, "k"], ["CLIENT", "INFO"], ["INFO", "clients"]):
        await connection.call(*words)
    executed = asyncio.create_task(connection.call("EXEC", timeout=60))
    await started(node)
    _, own, info = await executed
    assert b"b" not in own.partition(b" flags=")[2].split()[0]
    assert b"\r\nblocked_clients:0\r\n" in info
