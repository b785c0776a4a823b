"""string.find, match, gmatch and gsub have the same results as in Lua, and no pattern blocks the node."""

import random
from importlib import resources
from typing import Any

import lupa.lua51
import pytest

DRIVER = b"""
local ours, lua = ...
-- What a call returned, as text; errors without the place where they were raised.
local function told(ok, ...)
    local words = { tostring(ok) }
    for place = 1, select("#", ...) do
        local word = select(place, ...)
        words[#words + 1] = type(word) .. ":" .. tostring(word)
    end
    return (lua.gsub(table.concat(words, " "), "[%w_]+:%d+: ", ""))
end
local function all(library, ...)
    local found = {}
    for one, other in library.gmatch(...) do
        found[#found + 1] = tostring(one) .. "/" .. tostring(other)
        if #found > 100 then break end
    end
    return table.concat(found, ",")
end
local function replaced(library, text, pattern, by, most)
    if by == "function" then
        by = function(one, other) return one ~= "a" and (one .. (other or "")) end
    elseif by == "table" then
        by = { a = "x", b = false, ab = 12, c = true }
    end
    return library.gsub(text, pattern, by, most)
end
return function(text, pattern, at, by, most)
    local results = {}
    for number, library in ipairs({ ours, lua }) do
        results[number] = told(pcall(library.find, text, pattern, at))
            .. "\\n" .. told(pcall(library.match, text, pattern, at))
            .. "\\n" .. told(pcall(all, library, text, pattern))
            .. "\\n" .. told(pcall(replaced, library, text, pattern, by, most))
    end
    return results[1], results[2]
end
"""


def comparison(few_steps: int, most_steps: int) -> Any:
    """Return a function that runs a pattern with our functions and with Lua's, and returns both results."""
    lua = lupa.lua51.LuaRuntime(encoding=None, unpack_returned_tuples=True)

    def load(name: str, *arguments: object) -> Any:
        text = (resources.files("elastickv.redis_api.scripting") / "lua" / f"{name}.lua").read_bytes()
        return lua.compile(text, name=b"=redis")(*arguments)

    support = load("support", lua.globals()[b"debug"], 1 << 20)
    support[b"FEW_STEPS"], support[b"MAX_STEPS"], support[b"SHORT"] = few_steps, most_steps, -1
    ours = load("patterns", support, lambda text, word, at: text.find(word, at - 1) + 1)
    return lua.compile(DRIVER, name=b"=test")(ours, lua.globals()[b"string"])


ITEMS = [
    *(b"a", b"b", b".", b"%w", b"%s", b"[ab]", b"[^a]", b"[a-c]", b"[]]", b"[^]b]", b"[%a]", b"%%", b"^", b"$", b" "),
    *(b"a*", b"b+", b".-", b".*", b"a?", b"%w+", b"[ab]-", b"%s*", b"[^b]+", b"c-", b".?", b"-", b"*", b"+"),
    *(b"(", b")", b"()", b"(a", b"b)", b"(.-)", b"(%w+)", b"(a*)", b"%1", b"%2", b"%bab", b"%b()", b"%f[a]", b"%f[%W]"),
]
WRONG = [b"%", b"[", b"[a", b"%b", b"%ba", b"%f", b"%fa", b"%0", b"%9", b"\0", b"[%", b"[^", b"[]"]
REPLACEMENTS = [b"x", b"", b"<%0>", b"%1", b"%2%%", b"%", b"%a", b"function", b"table", 7]


@pytest.mark.parametrize(
    ("few_steps", "most_steps"), [(0, 0), (0, 60), (0, 10**7), (100, 10**4)], ids=["Lua", "steps", "C", "mixed"]
)
def test_the_same_as_lua(few_steps: int, most_steps: int) -> None:
    """The limits decide which implementation runs."""
    compare = comparison(few_steps, most_steps)
    rng = random.Random(few_steps + most_steps)
    for _ in range(4000):
        items = ITEMS + WRONG if rng.random() < 0.1 else ITEMS
        pattern = rng.choice([b"", b"", b"^"]) + b"".join(rng.choices(items, k=rng.randrange(7)))
        pattern += rng.choice([b"", b"", b"$"])
        text = bytes(rng.choices(b"aabbc ()\0]^", k=rng.randrange(12)))
        at = rng.choice([1, 1, 1, 2, 5, 0, -1, -3, 50, -50, 2.5])
        most = rng.choice([None, None, 0, 1, 2, -1])
        ours, lua = compare(text, pattern, at, rng.choice(REPLACEMENTS), most)
        assert ours == lua, (text, pattern, at)
