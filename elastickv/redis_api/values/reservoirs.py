"""Random members of split sets, drawn in advance for SPOP.

Drawing a member from the keyspace needs a scan, which costs more than the rest of SPOP. It costs even more while a set
is being emptied, because scans must skip the popped members until these are flushed. So one scan draws many members:

- *All* members, if the set has up to `whole_reservoir`, or once had far more and is down to `drained_reservoir`. The
  reservoir is then updated with every change of the set, and SPOP chooses a random member from it.
- Else a *window* of successive members in hash order. A fixed number of them is chosen, so all members of the set have
  the same probability. New members are not popped before the reservoir is empty; it is a small part of the set.

The scan reads thousands of members. So the first members are drawn one by one, until that has cost about as much.

A drawn member that is not in the set any more is skipped. A member whose SPOP was dropped is not drawn again before the
next scan.
"""

from __future__ import annotations

import math
import random
from dataclasses import dataclass, field
from typing import Final

from elastickv.kv.views.view import View
from elastickv.redis_api.values.collections import member_key
from elastickv.redis_api.values.members import draw, items, reads_all, window
from elastickv.thresholds import THRESHOLDS

_DRAINED: Final = 4
"""A set that has shrunk to less than this fraction (1/n) of its former size is being emptied."""
_PART: Final = 16
"""A window has about this fraction (1/n) of the set."""
_WIDEST: Final = 4096
"""The maximum size of a window in members. Reading this many takes a few milliseconds."""


@dataclass(slots=True)
class _Reservoir:
    most: int
    """The largest size of the set that a scan has found."""
    drawn: list[bytes] = field(default_factory=list)
    complete: bool = False
    """`drawn` has all members of the set, and those in `gone`."""
    gone: set[bytes] = field(default_factory=set)
    """Members that were removed by another command than SPOP, but are still in `drawn`."""
    singly: int = 0
    """How many members were drawn one by one; 0 after the first scan."""


class Reservoirs:
    """The reservoirs by the prefix of the set's elements. The one that was filled longest ago is removed first."""

    __slots__ = ("_by_prefix",)

    def __init__(self) -> None:
        self._by_prefix: dict[bytes, _Reservoir] = {}

    def clear(self) -> None:
        self._by_prefix.clear()

    def pop(self, view: View, prefix: bytes, count: int, rng: random.Random) -> bytes:
        """Remove a random member of the set, which has `count` members."""
        reservoir = self._by_prefix.get(prefix)
        if reservoir is None or reservoir.singly:
            singly = 1 if reservoir is None else reservoir.singly + 1
            if not reads_all(min(count, _WIDEST), singly):
                member, _ = draw(view, prefix, count, rng)
                view.delete(member_key(view, prefix, member))
                if reservoir is None:
                    self._keep(prefix, _Reservoir(count, singly=1))
                else:
                    reservoir.singly = singly
                return member
        while True:
            if reservoir is None or not reservoir.drawn:
                reservoir = self._fill(view, prefix, count, rng)
            drawn = reservoir.drawn
            if reservoir.complete:
                at = int(rng.random() * len(drawn))
                member = drawn[at]
                drawn[at] = drawn[-1]
                drawn.pop()
                if reservoir.gone:
                    reservoir.gone.discard(member)
            else:
                member = drawn.pop()
            physical = member_key(view, prefix, member)
            if view.get(physical) is not None:
                view.delete(physical)
                return member

    def added(self, prefix: bytes, member: bytes) -> None:
        """A new member was added to the set."""
        reservoir = self._by_prefix.get(prefix)
        if reservoir is None or not reservoir.complete:
            return
        if member in reservoir.gone:
            reservoir.gone.discard(member)
        elif len(reservoir.drawn) < THRESHOLDS.drained_reservoir:
            reservoir.drawn.append(member)
        else:
            del self._by_prefix[prefix]

    def removed(self, prefix: bytes, member: bytes) -> None:
        """A member was removed from the set, but not by `pop`."""
        reservoir = self._by_prefix.get(prefix)
        if reservoir is not None and reservoir.complete:
            reservoir.gone.add(member)

    def _fill(self, view: View, prefix: bytes, count: int, rng: random.Random) -> _Reservoir:
        before = self._by_prefix.pop(prefix, None)
        reservoir = _Reservoir(max(count, before.most if before is not None else 0))
        if count <= THRESHOLDS.whole_reservoir or (
            count <= THRESHOLDS.drained_reservoir and count * _DRAINED < reservoir.most
        ):
            reservoir.drawn = [member for member, _ in items(view, prefix)]
            reservoir.complete = True
        else:
            part = min(count // _PART, _WIDEST)
            spread = math.isqrt(part)
            found = window(view, prefix, count, part, part + 5 * spread, rng)
            # Practically every window has at least this many members.
            taken = max(part - 4 * spread, part // 2)
            reservoir.drawn = [member for member, _ in rng.sample(found, min(taken, len(found)))]
        self._keep(prefix, reservoir)
        return reservoir

    def _keep(self, prefix: bytes, reservoir: _Reservoir) -> None:
        self._by_prefix[prefix] = reservoir
        total = sum(len(cached.drawn) for cached in self._by_prefix.values())
        while len(self._by_prefix) > THRESHOLDS.reservoirs or (
            total > THRESHOLDS.reservoir_members and len(self._by_prefix) > 1
        ):
            oldest = next(iter(self._by_prefix))
            total -= len(self._by_prefix.pop(oldest).drawn)
