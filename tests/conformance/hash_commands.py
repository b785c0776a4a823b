"""Random commands of the hash group."""

from __future__ import annotations

from random import Random
from typing import Final

from tests.conformance.group import Group, Maker, how_many, scanned, shuffled
from tests.conformance.words import (
    NEVER,
    Words,
    cased,
    draw,
    fraction,
    integer,
    key,
    lifetimes,
    milliseconds,
    repeated,
    scan,
    seconds,
    small,
    small_safe,
    some,
    token_of,
    unix_milliseconds,
    unix_seconds,
    value,
)


def field(rng: Random) -> bytes:
    if rng.random() < 0.7:
        return rng.choice((b"f1", b"f2", b"f3", b"a", b"b", b"", b"\x00\xff"))
    return rng.choice((b"field:%d" % rng.randint(0, 40), b"%d" % rng.randint(-5, 20), b"x" * 64, b"x" * 65, b"y" * 500))


def _pairs(rng: Random) -> Words:
    return repeated(rng, lambda rng: [field(rng), value(rng)], rng.choice((1, 1, 2, 3, 12)))


def _count(rng: Random) -> bytes:
    if rng.random() < 0.8:
        return b"%d" % rng.randint(-8, 40)
    return rng.choice(
        (b"9223372036854775807", b"4611686018427387904", b"-9223372036854775808", b"-9223372036854775809", b"x", b"0")
    )


def _named(rng: Random, words: Words, each: int = 1) -> Words:
    """FIELDS, their number, and the words."""
    count = b"%d" % (len(words) // each) if rng.random() < 0.95 else integer(rng)
    return [cased(rng, b"FIELDS") if rng.random() < 0.98 else b"FIELD", count, *words]


def _fields(rng: Random) -> Words:
    return _named(rng, repeated(rng, lambda rng: [field(rng)], rng.choice((1, 3, 10))))


def _expire(rng: Random) -> Words:
    name, time = rng.choice(
        (
            (b"HEXPIRE", small_safe(seconds(rng))),
            (b"HPEXPIRE", milliseconds(rng)),
            (b"HEXPIREAT", unix_seconds(rng)),
            (b"HPEXPIREAT", unix_milliseconds(rng)),
        )
    )
    conditions = (b"NX", b"XX", b"GT", b"LT") if name.endswith(b"AT") else (b"NX", b"XX")
    return [name, key(rng), time, *some(rng, *map(token_of, conditions)), *_fields(rng)]


def _get_and_expire(rng: Random) -> Words:
    return [b"HGETEX", key(rng), *some(rng, *lifetimes(), token_of(b"PERSIST")), *_fields(rng)]


def _set_and_expire(rng: Random) -> Words:
    options = some(rng, *lifetimes(), *map(token_of, (b"KEEPTTL", b"KEEPTTL", b"NX", b"XX", b"FNX", b"FXX")))
    return [b"HSETEX", key(rng), *options, *_named(rng, _pairs(rng), 2)]


def _pairwise(_: Words, reply: object) -> object:
    """The pairs of a flat array, whatever their order."""
    if isinstance(reply, list):
        return sorted(zip(reply[::2], reply[1::2], strict=True))
    return reply


def _scanned(words: Words, reply: object) -> object:
    names_only = b"NOVALUES" in [word.upper() for word in words]
    return scanned(words, reply, shuffled if names_only else _pairwise)


COMMANDS: tuple[Maker, ...] = (
    lambda rng: [b"HSET", key(rng), *_pairs(rng)],
    lambda rng: [b"HSET", key(rng), *_pairs(rng)],
    lambda rng: [b"HSET", key(rng), field(rng), integer(rng)],
    lambda rng: [b"HMSET", key(rng), *_pairs(rng)],
    lambda rng: [b"HSETNX", key(rng), field(rng), value(rng)],
    lambda rng: [b"HGET", key(rng), field(rng)],
    lambda rng: [b"HMGET", key(rng), *repeated(rng, lambda rng: [field(rng)])],
    lambda rng: [b"HGETALL", key(rng)],
    lambda rng: [rng.choice((b"HKEYS", b"HVALS", b"HLEN")), key(rng)],
    lambda rng: [rng.choice((b"HEXISTS", b"HSTRLEN")), key(rng), field(rng)],
    lambda rng: [b"HDEL", key(rng), *repeated(rng, lambda rng: [field(rng)], 8)],
    lambda rng: [b"HDEL", key(rng), field(rng)],
    lambda rng: [b"HINCRBY", key(rng), field(rng), integer(rng)],
    lambda rng: [b"HINCRBYFLOAT", key(rng), field(rng), fraction(rng)],
    lambda rng: [b"HINCRBY", key(rng), field(rng), small(rng)],
    lambda rng: [b"OBJECT", b"ENCODING", key(rng)],
    lambda rng: [b"DEL", key(rng)],
    lambda rng: draw(rng, b"HRANDFIELD", _count, b"WITHVALUES"),
    lambda rng: scan(rng, b"HSCAN", lambda rng: [cased(rng, b"TYPE"), b"hash"], token_of(b"NOVALUES")),
    _expire,
    _expire,
    _get_and_expire,
    _set_and_expire,
    lambda rng: [b"HSETEX", key(rng), b"EXAT", b"%d" % (NEVER + rng.randrange(3)), *_named(rng, _pairs(rng), 2)],
    lambda rng: [rng.choice((b"HTTL", b"HPTTL", b"HEXPIRETIME", b"HPEXPIRETIME")), key(rng), *_fields(rng)],
    lambda rng: [rng.choice((b"HPERSIST", b"HGETDEL")), key(rng), *_fields(rng)],
)  # fmt: skip


GROUP: Final = Group(
    COMMANDS,
    questions=(b"HGETALL", b"HEXPIRETIME KEY FIELDS 5 f1 f2 f3 a b"),
    normalisers={
        b"HGETALL": _pairwise,
        b"HKEYS": shuffled,
        b"HVALS": shuffled,
        b"HRANDFIELD": how_many,
        b"HSCAN": _scanned,
    },
    small={"hash-max-listpack-entries": 5, "hash-max-listpack-value": 20},
)
