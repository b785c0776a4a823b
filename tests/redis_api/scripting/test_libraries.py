"""cjson, cmsgpack, struct and bit answer random calls as in Valkey, on their short ways and on the general ones."""

import json
import os
import struct
from collections.abc import Callable
from contextlib import closing
from random import Random

import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import RedisReference

CALLS = int(os.environ.get("ELASTICKV_LUA_CALLS", "400"))
SHOW = b"""
local function show(value)
    if type(value) == 'number' then return string.format('%.17g', value) end
    if type(value) ~= 'table' then return type(value) == 'userdata' and 'null' or type(value) .. tostring(value) end
    local parts = {}
    for key, one in pairs(value) do parts[#parts + 1] = show(key) .. '=' .. show(one) end
    table.sort(parts)
    return '{' .. table.concat(parts, ',') .. '}'
end
local function numbers(first)
    local found = {}
    for place = first, #ARGV do found[#found + 1] = tonumber(ARGV[place]) or ARGV[place] end
    return unpack(found)
end
return show({pcall(function() return {CALL} end)})
"""
Case = tuple[bytes, list[bytes]]


def number(rng: Random) -> float:
    whole = rng.getrandbits(rng.choice((3, 7, 8, 15, 16, 31, 32, 33, 47, 53, 62)))
    return rng.choice((1, 1, -1)) * rng.choice((whole, whole, whole, whole / 4, whole / 1000))


def value(rng: Random, depth: int = 0) -> object:
    """Objects have one member, because Valkey's tables have another order."""
    kind = rng.randrange(5 if depth < 3 else 3)
    text = "".join(rng.choices('aaaZ0 "\\/\n\0\x7fé😀[]^`{,', k=rng.choice((0, 1, 2, 5, 40, 120))))
    if kind == 3:
        return [value(rng, depth + 1) for _ in range(rng.choice((0, 1, 2, 3) if depth else (2, 17)))]
    if kind == 4:
        return {rng.choice(("k", text)): value(rng, depth + 1)}
    return (number(rng), text, rng.choice((True, False, None, {})))[kind]


def document(rng: Random, content: object) -> bytes:
    separators = rng.choice(((",", ":"), (",", ":"), (", ", ": "), (" ,", "\t:")))
    indent = rng.choice((None, None, 1))
    return json.dumps(content, separators=separators, indent=indent, ensure_ascii=rng.random() < 0.5).encode()


def damaged(rng: Random, data: bytes) -> bytes:
    at = rng.randrange(len(data))
    return data[:at] + rng.choice((b"", *(bytes((one,)) for one in b'"\\,:]}[{ \0\xff.e0-u'))) + data[at + 1 :]


def decoding(rng: Random) -> Case:
    text = document(rng, rng.choice((value(rng), {"a": value(rng), 'b"': value(rng), "c": value(rng)})))
    return b"cjson.decode(ARGV[1])", [rng.choice((text, damaged(rng, text), text[: rng.randrange(len(text))]))]


def encoding(rng: Random) -> Case:
    call = rng.choice(
        (b"cjson.encode(%b)", b"cmsgpack.pack(%b)", b"cmsgpack.unpack(cmsgpack.pack(%b):sub(1, -ARGV[2]))")
    )
    return call % b"cjson.decode(ARGV[1])", [document(rng, value(rng)), rng.choice((b"1", b"1", b"2", b"4"))]


def layout(rng: Random) -> bytes:
    options = b"< > > ! !2 b B h H i I l L i3 I5 i8 i12 x f d s c2 c0".split()
    rare = (b" ", b"!3", b"i33", b"z", b"?", b"b1")
    return b"".join(rng.choice(options if rng.random() < 0.95 else rare) for _ in range(rng.randint(0, 5)))


def packing(rng: Random) -> Case:
    values = [b"text" if rng.random() < 0.05 else b"%r" % number(rng) for _ in range(rng.choice((2, 5, 5)))]
    return rng.choice((b"struct.pack(ARGV[1], numbers(2))",) * 4 + (b"struct.size(ARGV[1])",)), [layout(rng), *values]


def unpacking(rng: Random) -> Case:
    form = layout(rng).replace(b"c0", b"Bc0").replace(b"i12", b"I12")
    special = struct.pack(rng.choice((">d", "<d", ">f", "<f")), rng.choice((-0.0, 1e-40, 5e-324, float("inf"), 1.5)))
    data = rng.choice((b"", special, b"\xff" * 8)) + rng.randbytes(rng.choice((0, 3, 40)))
    return b"struct.unpack(ARGV[1], ARGV[2], ARGV[3])", [form, data, *rng.choice(([], [], [], [b"2"], [b"50"]))]


def bits(rng: Random) -> Case:
    name = rng.choice(b"band bor bxor lshift rshift arshift rol ror tobit bnot bswap".split())
    values = [b"%r" % (number(rng) % 2**40 - rng.choice((0, 0, 2**39))) for _ in range(rng.choice((1, 2, 2, 2, 3, 5)))]
    if rng.random() < 0.5:
        values[-1] = b"%d" % rng.randrange(-2, 34)
    if rng.random() < 0.1:
        values[rng.randrange(len(values))] = rng.choice((b"inf", b"x"))
    return b"bit.%b(%b)" % (name, rng.choice((b"numbers(1)",) * 4 + (b"unpack(ARGV)",))), values


@pytest.mark.parametrize("make", [decoding, encoding, packing, unpacking, bits])
def test_random_calls(redis_reference: RedisReference, make: Callable[[Random], Case]) -> None:
    rng = Random(1)
    cases = [make(rng) for _ in range(CALLS)]
    commands = [[b"EVAL", SHOW.replace(b"CALL", call), b"0", *arguments] for call, arguments in cases]
    ours = DirectClient.alone()
    with closing(BlockingClient(redis_reference.port)) as theirs:
        for case, argv in zip(cases, commands, strict=True):
            assert ours.encoded(argv) == theirs.one(*argv), case
