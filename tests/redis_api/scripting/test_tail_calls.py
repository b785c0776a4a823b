"""Tail calls of library functions are replaced in compiled Lua programs."""

import pytest

from elastickv.redis_api.scripting.tail_calls import HEADER, without_tail_calls
from tests.kit.clients.direct_client import DirectClient


def test_other_formats_are_refused() -> None:
    with pytest.raises(ValueError, match="another format"):
        without_tail_calls(b"\x1bLuaR" + bytes(50))
    with pytest.raises(ValueError, match="another format"):
        without_tail_calls(HEADER[:-1] + b"\1" + bytes(50))


@pytest.mark.parametrize(
    ("script", "line"),
    [
        ("\nreturn redis.call('nosuch')", 2),
        ("\n\nlocal function f() return redis.call('nosuch') end\nreturn f()", 3),
        ("local t = {f = function()\nreturn cjson.decode('[') end}\nreturn t.f()", 2),
        ("return coroutine.wrap(function()\n return redis.call('nosuch') end)()", 2),
        (
            "local function outer()\n local x, y = 1, 2\n return redis.call('get', x and y, y or x)\nend outer()",
            3,
        ),
        ("local function f(x) if x then\nreturn redis.call('nosuch') end end\nf(1)", 2),
        ("return 1 and\nredis.call('nosuch', (function() return redis.call('ping') end)())", 2),
    ],
)
def test_errors_have_the_correct_line(script: str, line: int) -> None:
    assert DirectClient.alone().eval_error(script).endswith(b", on @user_script:%d." % line)


def test_programs_have_the_same_result() -> None:
    server = DirectClient.alone()
    script = (
        "local function sum(...) local all = 0 for _, one in ipairs({...}) do all = all + one end return all end "
        "local lib = {sum = function(...) return sum(...) end} "
        "local function many() return unpack({1, 2, 3}) end "
        "return {lib.sum(many()), select('#', many()), (many()), string.rep('a', 3), #{unpack({1, 2})}}"
    )
    assert server.eval(script) == [6, 3, 1, b"aaa", 2]


@pytest.mark.parametrize(
    "call",
    [
        "M.f(M, n - 1)",
        "self:f(n - 1)",
        "self.f(M, n - 1)",
        "assert(M.f)(M, n - 1)",
        "ARGV.f(M, n - 1)",
        "_G.ARGV.f(M, n - 1)",
        "(M.f or tostring)(M, n - 1)",
        "(M or redis).f(M, n - 1)",
        "(M.f or redis.call)(M, n - 1)",
        "M.loaded(M, n - 1)",
    ],
)
def test_own_functions_can_recurse_without_limit(call: str) -> None:
    script = (
        "local M = {loaded = loadstring('local M, n = ... return M:f(n)')} "
        f"function M:f(n) if n == 0 then return 'end' end return {call} end ARGV.f = M.f return M:f(30000)"
    )
    assert DirectClient.alone().eval(script) == b"end"


def test_a_long_constructor_keeps_all_elements() -> None:
    """From the 512th block of 50 elements on, the number of the block is among the instructions."""
    elements = "math.pi," * 33_000
    script = f"local n = 0 for _ in pairs({{{elements}}}) do n = n + 1 end return n"
    assert DirectClient.alone().eval(script) == 33_000
