"""The state of one query."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from elastickv.redis_api.codecs.errors import SEARCH_TIMED_OUT, RedisError
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.query.options import QueryOptions
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import Content, open_content
from elastickv.redis_api.search.segments.arrays import Array
from elastickv.redis_api.search.segments.segment import Segment
from elastickv.redis_api.values.database import Database

Matches = list[tuple[Segment, Array]]
"""Segments in the order of their rows, each with ascending doc IDs. No array is empty."""

_TIMED_OUT: Final = RedisError(b"ERR " + SEARCH_TIMED_OUT.encode())


class SearchContext:
    def __init__(
        self,
        db: Database,
        cache: Cache,
        index: Index,
        options: QueryOptions,
        stopwatch_ns: Callable[[], int],
        ends_at: int = 0,
    ) -> None:
        """`ends_at` is the reading of the stopwatch at which the query times out; 0 for never."""
        self.db = db
        self.view = db.view
        self.cache = cache
        self.index = index
        self.definition = index.definition
        self.options = options
        self.segments: list[Segment] = []
        self.stopwatch_ns = stopwatch_ns
        self._ends_at = ends_at
        self._announced: Iterator[bytes] | None = None

    def work(self, steps: int) -> None:
        """Count work. This interrupts a long query that is executed at once, lets a job pause, and checks TIMEOUT."""
        self.view.count(steps)
        if self._ends_at and self.stopwatch_ns() > self._ends_at:
            raise _TIMED_OUT

    def announce(self, keys: Iterable[bytes]) -> None:
        """If `content` needs the disk, fetch the documents of these keys with it. Other reads do not fetch them,
        because the request may never open them."""
        if self.view.cold.is_active:
            self._announced = map(self.db.physical, keys)

    def content(self, key: bytes) -> Content | None:
        """Open the document of a key. Return None if the key has expired."""
        self.work(8)
        if self._announced is not None:
            self.view.expect(self._announced)
        return open_content(self.db, self.definition, self.db.physical(key))
