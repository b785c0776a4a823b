"""The places that a command is going to edit.

A path may have a million matches. Freeing so many tuples at once would block the event loop, so they are kept as text.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import orjson

from elastickv.redis_api.values.json.document import Location
from elastickv.redis_api.values.json.parts import Parts
from elastickv.thresholds import THRESHOLDS


class Locations:
    def __init__(self, parts: Parts) -> None:
        self._parts = parts
        self._count = 0
        self._packed: dict[int, list[bytes]] = {}
        self._latest: dict[int, list[Any]] = {}
        """Depth -> the newest locations, which are not yet encoded as JSON text in `_packed`."""

    def __len__(self) -> int:
        return self._count

    def add(self, location: Location, number: int = 0) -> None:
        """Add the location of a match. `number` is the position of the match in the reply."""
        self._count += 1
        latest = self._latest.setdefault(len(location), [])
        latest.append((number, location))
        if len(latest) >= THRESHOLDS.document_packed_locations:
            self._packed.setdefault(len(location), []).append(orjson.dumps(latest))
            latest.clear()

    def _at_depth(self, depth: int) -> Iterator[tuple[int, Location]]:
        for packed in self._packed.get(depth, ()):
            for number, keys in orjson.loads(packed):
                self._parts.work(1)
                yield number, tuple(keys)
        yield from self._latest[depth]

    def deepest_first(self) -> Iterator[tuple[int, Location]]:
        """Yield (number, location), deepest first, so that no edit moves or removes the place of a later edit.

        Locations of the same depth are in the order in which they were added.
        """
        for depth in sorted(self._latest, reverse=True):
            yield from self._at_depth(depth)

    def outermost(self) -> Locations:
        """Return the locations without duplicates, and without those that are inside another location."""
        found = Locations(self._parts)
        seen: dict[int, dict[str, None]] = {}
        for depth in sorted(self._latest):
            seen[depth] = {}
            for _, location in self._at_depth(depth):
                self._parts.work(len(seen))
                if not any(repr(location[:length]) in texts for length, texts in seen.items()):
                    seen[depth][repr(location)] = None
                    found.add(location)
        return found
