"""Encodes large replies piece by piece."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Iterator
from itertools import chain, islice, repeat
from operator import length_hint
from typing import Any, Final

from elastickv.redis_api.codecs.replies import RESP2, RESP3, Members, encode
from elastickv.thresholds import THRESHOLDS

_NESTED: Final = frozenset((list, dict))


class Pieces:
    """An encoded reply that is written piece by piece."""

    __slots__ = ("parts",)

    def __init__(self, parts: deque[bytes]) -> None:
        self.parts = parts


RESP2[Pieces] = RESP3[Pieces] = lambda reply: b"".join(reply.parts)


def pieces(reply: object, protocol: int, shared: bool = False) -> Iterator[bytes]:
    """Encode a reply piece by piece. A large collection is emptied at the same time, because freeing a million objects
    at once would block the event loop. A `shared` reply stays as it is: it may be a cached value."""
    if type(reply) is Pieces:
        yield from reply.parts
    elif type(reply) is bytes and len(reply) > THRESHOLDS.piece_bytes:
        yield b"$%d\r\n" % len(reply)
        yield from (reply[at : at + THRESHOLDS.piece_bytes] for at in range(0, len(reply), THRESHOLDS.piece_bytes))
        yield b"\r\n"
    elif isinstance(reply, dict) and not _is_small(reply.values()):
        yield b"%%%d\r\n" % len(reply) if protocol == 3 else b"*%d\r\n" % (2 * len(reply))
        many = len(reply) > THRESHOLDS.piece_items
        pairs = _emptied(reply) if many and not shared else reply.items()
        yield from _items(chain.from_iterable(pairs), many, protocol, shared)
    elif isinstance(reply, list) and not _is_small(reply):
        mark = b"~" if isinstance(reply, Members) and protocol == 3 else b"*"
        yield b"%b%d\r\n" % (mark, len(reply))
        many = len(reply) > THRESHOLDS.piece_items
        items = chain.from_iterable(_drained(reply)) if many and not shared else iter(reply)
        yield from _items(items, many, protocol, shared)
    else:
        yield encode(reply, protocol)


def _is_small(items: Collection[object]) -> bool:
    return (
        len(items) <= THRESHOLDS.piece_items
        and _NESTED.isdisjoint(map(type, items))
        and _bytes_of(items) <= THRESHOLDS.piece_bytes
    )


def _bytes_of(items: Iterable[object]) -> int:
    """Estimate the size of the items, without the contents of nested items."""
    return sum(map(length_hint, items))


def _items(items: Iterator[object], many: bool, protocol: int, shared: bool) -> Iterator[bytes]:
    """Encode the items of a collection. Few items are encoded one by one, because each may be large, like the list of
    keys in a SCAN reply. Many items are encoded in chunks, as long as they are small."""
    count = 1
    while chunk := list(islice(items, count)):
        size = 0
        if count == 1 or _bytes_of(chunk) > THRESHOLDS.piece_bytes:
            for piece in chain.from_iterable(map(pieces, chunk, repeat(protocol), repeat(shared))):
                size += len(piece)
                yield piece
        else:
            piece = encode(chunk, protocol).partition(b"\r\n")[2]
            size = len(piece)
            yield piece
        count = (
            min(2 * count, THRESHOLDS.piece_items)
            if many and 2 * size <= THRESHOLDS.piece_bytes
            else max(count // 2, 1)
        )


def _drained(items: list[Any]) -> Iterator[list[Any]]:
    items.reverse()
    while items:
        yield items[: -THRESHOLDS.piece_items - 1 : -1]
        del items[-THRESHOLDS.piece_items :]


def _emptied(mapping: dict[Any, Any]) -> Iterator[tuple[object, object]]:
    """Remove and yield the items in order. The keys are copied first, because finding the first entry of a dict is slow
    after many of its first entries were deleted."""
    keys = list(mapping)
    keys.reverse()
    while keys:
        key = keys.pop()
        yield key, mapping.pop(key)
