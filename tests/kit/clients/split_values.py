"""Commands that write a value of each type which is stored in several records."""

from __future__ import annotations

import json
from collections.abc import Callable
from itertools import chain

Command = tuple[str | int, ...]

_ITEM_BYTES = 200


def _items(size: int) -> list[str]:
    return [f"{number:05}".ljust(_ITEM_BYTES, "x") for number in range(size // _ITEM_BYTES)]


def _fields(size: int) -> list[str]:
    return list(chain.from_iterable((item[:5], item) for item in _items(size)))


def _stream(key: str, size: int) -> list[Command]:
    return [
        *(("XADD", key, "*", "field", item) for item in _items(size)),
        ("XGROUP", "CREATE", key, "group", 0),
        ("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", key, ">"),
    ]


SPLIT_VALUES: dict[str, Callable[[str, int], list[Command]]] = {
    "string": lambda key, size: [("SET", key, "x" * size)],
    "string in chunks": lambda key, size: [("SET", key, "x" * size), ("APPEND", key, "x")],
    "hash": lambda key, size: [("HSET", key, *_fields(size))],
    "hash with TTLs of fields": lambda key, size: [
        ("HSETEX", key, "EX", 10**6, "FIELDS", size // _ITEM_BYTES, *_fields(size))
    ],
    "list": lambda key, size: [("RPUSH", key, *_items(size))],
    "set": lambda key, size: [("SADD", key, *_items(size))],
    "sorted set": lambda key, size: [
        ("ZADD", key, *chain.from_iterable(enumerate(_items(size // 2))))  # each member is stored twice
    ],
    "stream with a group": _stream,
    "JSON": lambda key, size: [("JSON.SET", key, "$", json.dumps({item[:5]: item for item in _items(size)}))],
    "Bloom filter": lambda key, size: [
        ("BF.RESERVE", key, "0.01", size * 8 // 11),
        ("BF.MADD", key, *range(size // 100)),  # only the parts with items are stored
    ],
    "suggestions": lambda key, size: [("FT.SUGADD", key, item[:5], 1, "PAYLOAD", item) for item in _items(size)],
}
"""For each kind of value, the commands that write about this many bytes to this key."""
