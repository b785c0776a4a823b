"""Work whose time the data decide is done in pieces, between which the hook is called, and gives the same results."""

from __future__ import annotations

from collections.abc import Callable
from unittest.mock import Mock

import pytest

from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.scripting.lua_state import Interrupted, LuaState
from elastickv.redis_api.scripting.replies import to_lua
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient

WORDS = [b"%d" % number for number in range(20_000)]


class Counting:
    """An interpreter whose hook is called only by its own rules, and not by the thread."""

    def __init__(self) -> None:
        self.ticks = 0
        self.reason: int | None = None
        self.lua = LuaState(Mock(tick=self._tick), 256 << 20, 1)

    def _tick(self) -> int | None:
        self.ticks += 1
        return self.reason

    def ticks_of(self, work: Callable[[], object]) -> int:
        before = self.ticks
        work()
        return self.ticks - before

    def run(self, script: str, *words: bytes) -> object:
        return self.lua.run(self.lua.compile(script.encode())[0], 0, list(words), is_function=False)


@pytest.fixture
def counting(monkeypatch: pytest.MonkeyPatch) -> Counting:
    monkeypatch.setattr("elastickv.redis_api.scripting.interrupts.Interrupts.start", lambda *_: None)
    return Counting()


@pytest.mark.parametrize(
    ("reply", "protocol"),
    [
        (WORDS, 2),
        ([b"0", WORDS], 2),
        ([[word, [word]] for word in WORDS], 2),
        (dict.fromkeys(WORDS, b""), 2),
        (dict.fromkeys(WORDS, b""), 3),
        (Members(WORDS), 3),
    ],
    ids=["list", "inner list", "short lists", "flat map", "map", "set"],
)
def test_a_long_reply_is_passed_in_pieces(counting: Counting, reply: object, protocol: int) -> None:
    assert counting.ticks_of(lambda: to_lua(reply, protocol, counting.lua)) >= 20
    counting.reason = 1
    with pytest.raises(Interrupted):
        to_lua(reply, protocol, counting.lua)


def test_pieces_shrink_when_lua_has_many_strings_to_compare(counting: Counting) -> None:
    assert counting.ticks_of(lambda: to_lua(WORDS[:200], 2, counting.lua)) == 0
    _kept = to_lua([word.ljust(2000) for word in WORDS], 2, counting.lua)
    assert counting.ticks_of(lambda: to_lua(WORDS[:200], 2, counting.lua)) >= 10
    assert counting.ticks_of(lambda: counting.run("return 1", *WORDS[:200])) >= 10


def test_a_long_script_is_compiled_in_pieces(counting: Counting) -> None:
    assert counting.ticks_of(lambda: counting.lua.compile(b"local a return a" + b" or a" * 3000)) >= 20


@pytest.mark.parametrize(
    "script",
    [
        "ARGV[1]:upper()",
        "ARGV[1]:lower()",
        "ARGV[1]:reverse()",
        "local t = {} for i = 1, 199 do t[i] = ARGV[2] end for i = 1, 100 do table.sort(t) end",
    ],
)
def test_long_calls_of_the_libraries_call_the_hook(counting: Counting, script: str) -> None:
    assert counting.ticks_of(lambda: counting.run(script, b"a" * 30_000_000, b"a" * 2000)) >= 10


def test_a_long_replacement_is_not_left_to_the_matcher_in_c(counting: Counting) -> None:
    script = "string.gsub(ARGV[1], '()', ('%0'):rep(5000), 10)"
    parsing = counting.ticks_of(lambda: counting.run(script, b"a" * 200))
    assert counting.ticks_of(lambda: counting.run(script, b"a" * 2000)) >= parsing + 10


def test_many_numbers_are_joined_in_pieces(counting: Counting) -> None:
    fill = "local t = {} for i = 1, 300000 do t[i] = i end "
    filling = counting.ticks_of(lambda: counting.run(fill))
    assert counting.ticks_of(lambda: counting.run(fill + "table.concat(t)")) >= filling + 10


def test_pieces_are_put_together_in_order() -> None:
    redis, text = DirectClient.alone(), bytes(range(251)) * 8000
    for length in (2_000_000, len(text)):
        part = text[:length]
        script = "return {ARGV[1]:upper(), ARGV[1]:lower(), ARGV[1]:reverse()}"
        assert redis.eval(script, part) == [part.upper(), part.lower(), part[::-1]]
    words = [b"%d" % number for number in range(30_001)]
    fraction = "local t = {} for i = -20001, 0 do t[i] = 'a' end return #table.concat(t, '', -20001, -1.5)"
    assert redis.eval(fraction) == 20001
    script = "return {table.concat(ARGV, ','), table.concat(ARGV, 7, 3, 25000)}"
    assert redis.eval(script, *words) == [b",".join(words), b"7".join(words[2:25_000])]
    assert b"user_script:1: invalid value (nil) at index 30002 in table for 'concat'" in redis.eval_error(
        "return table.concat(ARGV, '', 1, 40000)", *words
    )


@pytest.mark.parametrize("protocol", [2, 3])
def test_the_size_of_pieces_changes_no_reply(monkeypatch: pytest.MonkeyPatch, protocol: int) -> None:
    redis = DirectClient.alone()
    for command in ("HSET h a 1 b 2", "SADD s a b", "ZADD z 1.5 a 2 b", "XADD x 1 a b", "XADD x 2 c d", "SET k v"):
        redis.run(*command.split())
    script = (
        f"redis.setresp({protocol}) local call = redis.call "
        "return {KEYS, ARGV, call('hgetall', 'h'), call('smembers', 's'), call('zrange', 'z', 0, -1, 'withscores'), "
        "call('xrange', 'x', '-', '+'), call('mget', 'k', 'none', 'k')}"
    )
    whole = redis.run("EVAL", script, 2, "a", "b", "c")
    monkeypatch.setattr(THRESHOLDS, "lua_piece_values", 1)
    assert redis.run("EVAL", script, 2, "a", "b", "c") == whole
