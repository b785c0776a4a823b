"""Members of a split hash, set or sorted set: one record for each, in hash order (see `collections`).

`prefix` begins with the result of `collections.elements`. Members of sets have an empty value.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from typing import Final

from elastickv.kv.keyspace import LONG_KEY, prefix_end, u64
from elastickv.kv.views.view import View
from elastickv.redis_api.values import cursors, paced_draws
from elastickv.redis_api.values.collections import member_key, member_of, member_value
from elastickv.thresholds import THRESHOLDS

Pair = tuple[bytes, bytes]

_SPAN: Final = 1 << 64
_WINDOW: Final = 8
"""The average number of members in a window of `draw`."""
_CROWDED: Final = 22
"""Only one window in 100,000 has more members than this, so their slightly lower probability does not matter."""


def get(view: View, prefix: bytes, member: bytes) -> bytes | None:
    stored = view.get(member_key(view, prefix, member))
    if stored is None or len(member) <= LONG_KEY:
        return stored
    return stored[4 + len(member) :]


def put(view: View, prefix: bytes, member: bytes, value: bytes) -> None:
    view.put(member_key(view, prefix, member), member_value(member, value))


def delete(view: View, prefix: bytes, member: bytes) -> bool:
    """Delete a member. Returns whether it existed."""
    physical = member_key(view, prefix, member)
    if view.get(physical) is None:
        return False
    view.delete(physical)
    return True


def items(view: View, prefix: bytes) -> Iterator[Pair]:
    at = len(prefix)
    for physical, stored in view.scan(prefix, prefix_end(prefix)):
        yield member_of(physical, stored, at)


def scan_step(view: View, prefix: bytes, cursor: int, count: int) -> tuple[int, list[Pair]]:
    """One step of a scan: about `count` members from `cursor` on. Returns the next cursor, 0 at the end.

    Members of the same bucket are returned by the same step (`cursors`). A member that exists during the whole
    iteration is therefore always returned.
    """
    found: list[Pair] = []
    at = len(prefix)
    last_bucket = -1
    for visited, (physical, stored) in enumerate(view.scan(prefix + cursors.first_hash(cursor), prefix_end(prefix))):
        if visited + 1 >= count:
            bucket = cursors.bucket_of(physical, at)
            if visited >= count and bucket != last_bucket:
                return bucket, found
            last_bucket = bucket
        found.append(member_of(physical, stored, at))
    return 0, found


def draw(view: View, prefix: bytes, count: int, rng: random.Random) -> Pair:
    """A random member of `count`, all with the same probability, in constant time.

    The first member after a random position would not do, because a member after a wide gap would be chosen more often.
    Instead, the hash order is divided into windows of equal width. A random window is accepted with a probability
    proportional to its number of members, and one of these is chosen.
    """
    if count < 2 * _WINDOW:
        return rng.choice(list(items(view, prefix)))
    return rng.choice(window(view, prefix, count, _WINDOW, _CROWDED, rng))


def window(view: View, prefix: bytes, count: int, mean: int, crowded: int, rng: random.Random) -> list[Pair]:
    """The members of a random window, which has `mean` members on average and practically never more than `crowded`.

    Each member is in the result with the same probability.
    """
    view.before_draw()
    windows = count // mean
    while True:
        number = rng.randrange(windows)
        start = prefix + u64(number * _SPAN // windows)
        end = prefix + u64((number + 1) * _SPAN // windows) if number + 1 < windows else prefix_end(prefix)
        found = list(islice(view.scan(start, end), crowded + 1))
        if len(found) > crowded:
            found = list(view.scan(start, end))
        if rng.random() * crowded < len(found):
            return [member_of(physical, stored, len(prefix)) for physical, stored in found]


def reads_all(count: int, wanted: int) -> bool:
    """Whether it is cheaper to read all `count` members than to draw `wanted` one by one."""
    return wanted * THRESHOLDS.draw_cost >= count


def draw_distinct(view: View, prefix: bytes, count: int, wanted: int, rng: random.Random) -> list[Pair]:
    """`wanted` different random members; `wanted` must be less than `count`."""
    if reads_all(count, wanted):
        return paced_draws.sample(view, list(items(view, prefix)), wanted, rng)
    return distinct(partial(draw, view, prefix, count, rng), wanted)


def distinct(draw_one: Callable[[], Pair], wanted: int) -> list[Pair]:
    """Draw until there are `wanted` different members."""
    chosen: dict[bytes, bytes] = {}
    while len(chosen) < wanted:
        member, value = draw_one()
        chosen[member] = value
    return list(chosen.items())


def draw_many(view: View, prefix: bytes, count: int, wanted: int, rng: random.Random) -> list[Pair]:
    """`wanted` random members, which may repeat."""
    if reads_all(count, wanted):
        return paced_draws.choices(view, list(items(view, prefix)), wanted, rng)
    return [draw(view, prefix, count, rng) for _ in range(wanted)]
