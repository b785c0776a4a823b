"""The cursors of SCAN, HSCAN, SSCAN and ZSCAN, which are positions in the order of the 64-bit hashes.

A cursor is the upper 31 bits of a hash, its *bucket*. A page always ends between two buckets. Redis returns such small
numbers, too, and clients rely on that: they keep a cursor in a signed integer or a float, or print it with 14 digits.

Releases before 0.4.0 return the whole hash, a *long* cursor, and a scan may move between releases during an upgrade:

- An older node takes a bucket for a very small hash. It begins again, which repeats elements but loses none.
- This release takes a number of more than 31 bits for a whole hash. While older nodes may run, it answers a long cursor
  with a long one. Otherwise a scan that alternates between the releases would begin again for ever.

Decision: docs/decisions/0010-keyspace-order.md
"""

from __future__ import annotations

from typing import Final

from elastickv.formats import Since
from elastickv.kv.keyspace import read_u32, u64
from elastickv.kv.views.view import View

_BUCKETS: Final = 1 << 31
_OMITTED_BITS: Final = 33


def first_hash(cursor: int) -> bytes:
    """Return the hash at which the page of this cursor begins."""
    return u64(cursor << _OMITTED_BITS if cursor < _BUCKETS else cursor)


def bucket_of(physical: bytes, hash_at: int) -> int:
    """Return the bucket of a stored key whose hash begins at this offset."""
    return read_u32(physical, hash_at) >> 1


def next_cursor(view: View, cursor: int, bucket: int) -> int:
    """Return the cursor that continues at `bucket`, for the reply to `cursor`."""
    if cursor >= _BUCKETS and view.format_version < Since.ONLY_SHORT_CURSORS:
        return bucket << _OMITTED_BITS
    return bucket
