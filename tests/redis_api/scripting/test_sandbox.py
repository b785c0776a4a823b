"""What scripts cannot access, and what they cannot change for later scripts."""

import hashlib
from itertools import cycle, product

import pytest

from elastickv.config import RedisSettings
from elastickv.redis_api.scripting.scripts import scripts_of
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.soak import thorough

FILL = (
    "local t = {} "
    "while true do "
    "  if not pcall(function() for i = 1, 1000 do t[#t + 1] = %s end end) then break end "
    "end "
)
"""A script that fills the memory and continues after each error."""


@pytest.fixture
def server() -> DirectClient:
    return DirectClient.alone()


@pytest.fixture
def small() -> DirectClient:
    return DirectClient.alone(settings=RedisSettings(script_memory=16 << 20))


def test_nothing_of_the_host_can_be_reached(server: DirectClient) -> None:
    """Walk over everything that can be reached from the globals: no userdata but cjson.null, no debug, no python."""
    walk = """
    local seen, found = {}, {}
    local function visit(value, path)
        if type(value) == 'userdata' then
            found[#found + 1] = path
        elseif type(value) == 'table' and not seen[value] then
            seen[value] = true
            for key, one in pairs(value) do
                visit(key, path .. '<' .. tostring(key) .. '>')
                visit(one, path .. '.' .. tostring(key))
            end
            visit(getmetatable(value), path .. '!')
        elseif value ~= nil and type(value) ~= 'table' then
            visit(getmetatable(value), path .. '!')
        end
    end
    visit(_G, 'G')
    visit('', 'string')
    table.sort(found)
    return found
    """
    assert server.eval(walk) == [b"G.cjson.null"]


@pytest.mark.parametrize(
    "name", ["debug", "python", "io", "package", "require", "module", "newproxy", "setfenv", "getfenv"]
)
def test_these_do_not_exist(server: DirectClient, name: str) -> None:
    assert b"nonexistent global variable '%b'" % name.encode() in server.eval_error(f"return {name}")
    assert server.eval(f"return tostring(rawget(_G, '{name}'))") == b"nil"


def test_failures_of_the_host_are_strings(server: DirectClient, monkeypatch: pytest.MonkeyPatch) -> None:
    """A failure within a command is not passed to the script at all, but aborts its request."""

    def broken(*_: object) -> object:
        raise SystemError("secret")

    sha1 = hashlib.sha1
    monkeypatch.setattr(hashlib, "sha1", lambda text: broken() if text == b"text" else sha1(text))
    caught = "local ok, e = pcall(redis.sha1hex, 'text') return {type(e), e}"
    assert server.eval(caught) == [b"string", b"ERR internal error"]


@pytest.mark.parametrize(
    "loader", ["loadstring(%s)", "load(function() local s = %s; _s = nil return s end)", "loadstring('\\27' .. %s)"]
)
def test_byte_code_is_not_loaded(server: DirectClient, loader: str) -> None:
    code = "string.dump(function() return 1 end)"
    expression = loader % code
    if "load(function" in loader:
        reader = "function() n = n + 1 return n == 1 and s or nil end"
        expression = f"(function() local s, n = {code}, 0 return load({reader}) end)()"
    assert server.eval(f"local f, e = {expression} return {{tostring(f), type(e)}}") == [b"nil", b"string"]


@pytest.mark.parametrize(
    "attempt",
    [
        "rawset(_G, 'x', 1)",
        "_G.x = 1",
        "_G['redis'] = 1",
        "setmetatable(_G, nil)",
        "setmetatable(string, {})",
        "getmetatable(_G).__newindex = nil",
        "getmetatable('').__index.x = 1",
        "rawset(getmetatable(''), '__index', 1)",
        "rawset(string, 'x', 1)",
        "loadstring('y = 1')()",
        "coroutine.wrap(function() z = 1 end)()",
        "for k, v in pairs(_G) do _G[k] = 1 end",
        "redis.call = nil",
        "string.format = nil",
        "table.foreach(_G, function(k) _G[k] = 1 end) _G.x = 1",
    ],
)
def test_nothing_shared_can_be_changed(server: DirectClient, attempt: str) -> None:
    error = server.eval_error(attempt)
    assert b"readonly table" in error or b"attempt to" in error
    assert server.eval("return {type(redis.call), type(string.format), tostring(rawget(_G, 'x'))}") == [
        b"function",
        b"function",
        b"nil",
    ]


@pytest.mark.parametrize("table", ["redis", "_G", "string", "cjson", "getmetatable('')"])
@pytest.mark.parametrize("position", ["", "1,", "2^31,", "-5000,"])
def test_nothing_can_be_inserted_into_readonly_tables(server: DirectClient, table: str, position: str) -> None:
    assert b"readonly table" in server.eval_error(f"table.insert({table}, {position} 'left')")
    assert server.eval(f"return #{table}") == 0


def test_pairs_does_not_return_the_writable_tables(server: DirectClient) -> None:
    script = (
        "local f, t = pairs(string) local ok = pcall(function() t.x = 1 end) "
        "return {tostring(ok), tostring(t == string)}"
    )
    assert server.eval(script) == [b"false", b"true"]


def test_garbage_collection_stays_on(server: DirectClient) -> None:
    server.eval("collectgarbage('stop') collectgarbage('setpause', 100000)")
    server.eval("for i = 1, 200000 do local x = {} end")
    assert scripts_of(server.state).engine.used_bytes < 20 << 20


def test_changes_of_keys_and_argv_do_not_affect_later_scripts(server: DirectClient) -> None:
    server.run("EVAL", "KEYS.mine = 1 ARGV[5] = 2", 1, "k", "a")
    assert server.run("EVAL", "return {#KEYS, #ARGV, tostring(KEYS.mine)}", 2, "a", "b", "c") == [2, 1, b"nil"]


@pytest.mark.parametrize(
    ("count", "keys"),
    [(count, keys) for count in (0, 1, 2, 3, 999, 1000, 1001, 2500) for keys in (0, 1, 2, 1001) if keys <= count],
)
def test_any_number_of_keys_and_arguments(server: DirectClient, count: int, keys: int) -> None:
    words = [b"%d" % number for number in range(count)]
    reply = server.run("EVAL", "return {#KEYS, #ARGV, KEYS[#KEYS], ARGV[#ARGV]}", keys, *words)
    expected = [keys, count - keys]
    if keys:
        expected.append(words[keys - 1])
        if count > keys:
            expected.append(words[-1])
    assert reply == expected


@pytest.mark.parametrize(
    "script",
    [
        "local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end",
        "return #string.rep('x', 1e9)",
        "local s = 'x' while true do s = s .. s end",
        FILL % "{}" + "return t",
        FILL % "{}" + "return redis.call('get', 'k')",
        FILL % "#t .. 'x'" + "for i = 1, 50 do redis.pcall({}, {}, {}) end return redis.call('get', 'k')",
        FILL % "{}" + "return cmsgpack.pack(0.1)",
        FILL % "#t .. 'x'" + "return struct.pack('d', 0.1)",
        FILL % "{}" + "return {double = 0.1}",
        FILL % "{}" + "return loadstring('return 1')()",
        FILL % "{}" + "return redis.sha1hex('a')",
        "local t = {} for i = 1, 1e7 do t[i] = coroutine.create(function() end) end",
        "return cjson.decode('[' .. ('[],'):rep(2000000) .. '1]')",
        "return redis.call('get', 'large')",
    ],
)
def test_a_script_that_needs_too_much_memory_fails(small: DirectClient, script: str) -> None:
    small.run("SET", "large", b"x" * (12 << 20))
    error = small.eval_error(script)
    assert b"not enough memory" in error
    assert small.eval("return redis.call('set', 'k', 'v')") == b"OK"
    assert scripts_of(small.state).engine.used_bytes <= 16 << 20


@pytest.mark.parametrize(
    "greed",
    [
        "redis.call('get', 'large')",
        "redis.pcall('get', 'large')",
        "string.rep('x', 1e9)",
        "local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end",
    ],
)
@pytest.mark.parametrize("in_transaction", [False, True])
async def test_a_script_that_reaches_the_memory_limit_leaves_nothing(greed: str, in_transaction: bool) -> None:
    async with RedisNode(settings=RedisSettings(script_memory=16 << 20)) as node, connected(node.port) as client:
        await client.call("MSET", "from", 100, "to", 100, "large", b"x" * (12 << 20))
        if in_transaction:
            for command in (["MULTI"], ["DECRBY", "from", 10], ["EVAL", greed, 0], ["INCRBY", "to", 10]):
                await client.call(*command)
            reply = await client.call("EXEC", timeout=60)
        else:
            script = f"redis.call('decrby', 'from', 10) do {greed} end redis.call('incrby', 'to', 10)"
            reply = await client.call("EVAL", script, 0, timeout=60)
        assert str(reply).startswith("ERR not enough memory")
        assert await client.call("MGET", "from", "to") == [b"100", b"100"]


def test_memory_can_run_out_inside_pcall(small: DirectClient) -> None:
    script = "local ok, e = pcall(string.rep, 'x', 1e9) return {tostring(ok), e}"
    assert small.eval(script) == [b"false", b"not enough memory"]


def test_arguments_that_need_too_much_memory(small: DirectClient) -> None:
    assert small.eval_error("return #ARGV[1]", b"x" * (12 << 20)).startswith(b"ERR not enough memory: ")
    assert small.eval("return #ARGV[1]", b"x" * (2 << 20)) == 2 << 20


def test_deep_recursion_is_an_error(server: DirectClient) -> None:
    assert b"stack overflow" in server.eval_error("local function f() return 1 + f() end return f()")
    assert server.eval("local function f() pcall(f) return redis.call('ping') end return f()") == b"PONG"


def test_tail_calls_of_local_functions_stay_tail_calls(server: DirectClient) -> None:
    assert (
        server.eval("local function f(n) if n == 0 then return 'end' end return f(n - 1) end return f(100000)")
        == b"end"
    )


def test_a_reply_with_a_cycle_contains_an_error(server: DirectClient) -> None:
    wire = server.encoded([b"EVAL", b"local t = {} t[1] = t return t", b"0"])
    assert wire.startswith(b"*1\r\n*1\r\n")
    assert wire.endswith(b"-ERR reached lua stack limit\r\n")


@pytest.mark.parametrize(
    "bounds", ["0, 2^31 - 1", "2^31 + 10, 2^31 + 9.5", "-2^31, 2^31 - 1", "2^32, 2^33", "0/0", "1, 1/0"]
)
def test_unpack_with_too_large_ranges_is_an_error(server: DirectClient, bounds: str) -> None:
    """Lua 5.1 would write beyond its stack (CVE-2025-46817)."""
    assert server.eval(f"return {{pcall(unpack, {{}}, {bounds})}}") in ([1], [None, b"too many results to unpack"])


CALLS, ITEMS = ["find", "match", "gsub", "gmatch"], ["a?", "(", "()", "a*", "[a]-"]


@pytest.mark.parametrize(("call", "item"), [*thorough(product(CALLS, ITEMS), otherwise=zip(cycle(CALLS), ITEMS))])
def test_no_pattern_recurses_until_the_process_ends(server: DirectClient, call: str, item: str) -> None:
    by = ", ''" if call == "gsub" else ""
    script = f"local f = string.{call}('a', string.rep('{item}', 200000){by}) if type(f) == 'function' then f() end"
    assert b"pattern too complex" in server.eval_error(script)


def test_a_long_pattern_without_recursion_is_fine(server: DirectClient) -> None:
    script = "local word = string.rep('ab.', 5000) return {(word .. 'x'):match(word) == word, #word:gsub(word, 'y')}"
    assert server.eval(script) == [1, 1]


def test_insert_at_a_position_with_more_than_31_bits(server: DirectClient) -> None:
    """Lua 5.1 would convert the position to -2147483648, and move two billion elements."""
    assert server.eval("local t = {'a'} table.insert(t, 2^31, 'b') return {t[1], t[2^31]}") == [b"a", b"b"]


@pytest.mark.parametrize("values", [100_000, 200_000, 300_000, 400_000, 600_000, 1_000_000])
def test_large_texts_that_scripts_compile(small: DirectClient, values: int) -> None:
    """The compiled program is copied to Python and back. Without enough memory for that, the process would hang."""
    script = (
        f"return tostring(pcall(function() return loadstring('return {{' .. string.rep('1,', {values}) .. '}}') end))"
    )
    assert small.eval(script) in (b"true", b"false")
    assert small.eval("return loadstring('return 5')()") == 5


def test_a_program_that_would_take_long_to_compile_is_refused(server: DirectClient) -> None:
    problem = b"program is longer than 1000000 bytes"
    script = "local f, problem = loadstring('return 7' .. string.rep(' ', %d)) return f and f() or problem"
    assert server.eval(script % (1_000_000 - 8)) == 7
    assert server.eval(script % (1_000_001 - 8)) == problem
    long = b"return 7" + b" " * 1_000_000
    assert server.eval_error(long).endswith(problem)
    assert server.error("FUNCTION", "LOAD", b"#!lua name=long\n" + long).endswith(problem)


def test_the_caches_of_the_libraries_stay_small(server: DirectClient) -> None:
    server.eval(
        "for i = 1, 500 do struct.size(('b'):rep(90) .. 'c' .. i) end "
        "for i = 1, 20000 do cjson.encode({[('k'):rep(90) .. i] = 1}) end collectgarbage()"
    )
    assert scripts_of(server.state).engine.used_bytes < 2 << 20
