"""The format of stored items: four bytes with the format and the size, followed by the item as JSON.

Responses contain the same JSON, so an item that is read without a projection is neither decoded nor encoded
(`Fragment`). See docs/decisions/0060-stored-items.md.
"""

from __future__ import annotations

from struct import Struct
from typing import Final

import orjson
from orjson import Fragment

from elastickv.dynamodb_api.model import pacing, sliced_json
from elastickv.dynamodb_api.model.attributes import Item
from elastickv.thresholds import THRESHOLDS

_HEAD: Final = Struct(">I")
_FORMAT: Final = 1 << 24
"""The value of the first byte. The other three are the size, which is at most 400 KB."""
_SIZE: Final = _FORMAT - 1
BODY: Final = _HEAD.size


def encode(item: Item, size: int) -> bytes:
    """Encode an item. `size` is the result of `attributes.check_item`."""
    return _HEAD.pack(_FORMAT | size) + orjson.dumps(item)


def decode(record: bytes) -> Item:
    item: Item
    if len(record) <= THRESHOLDS.large_item_bytes:
        item = orjson.loads(record[BODY:])
    else:
        item = sliced_json.loads(record[BODY:]) if _has_many_values(record) else orjson.loads(record[BODY:])
        pacing.pause()
    return item


def _has_many_values(record: bytes) -> bool:
    return len(record) - size(record) > THRESHOLDS.much_syntax_bytes


def decode_first(record: bytes) -> Item:
    """Like `decode`, but with checkpoints (`pacing.checkpoint`), so only for a request that may still be restarted."""
    if len(record) <= THRESHOLDS.large_item_bytes:
        return decode(record)
    pacing.checkpoint(long=_has_many_values(record))
    item = decode(record)
    pacing.checkpoint()
    return item


def size(record: bytes) -> int:
    """The size of the item in bytes, as defined by AWS."""
    head: int = _HEAD.unpack_from(record)[0]
    return head & _SIZE


def fragment(record: bytes) -> Fragment:
    """Return the item for use in a JSON response."""
    return Fragment(record[BODY:])
