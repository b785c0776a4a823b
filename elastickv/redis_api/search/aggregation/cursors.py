"""The cursors of this node. Each has the remaining rows of a finished aggregation, so later writes do not change it."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import Final

from elastickv.clock import Clock
from elastickv.process.budget import Budget
from elastickv.process.first_id import first_id
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.expressions.values import Work
from elastickv.redis_api.search.schema.arguments import Arguments

MAX_CURSORS: Final = 1024
MAX_IDLE_MS: Final = 300_000
MAX_PAGE_ROWS: Final = 10_000
PAGE_BYTES: Final = 4 << 20
"""A page ends with the row that reaches this size, because it is sent without a pause."""
_CURSOR_BYTES: Final = 2048
_ROW_BYTES: Final = 112

EncodedRow = tuple[bytes, bytes]
"""A row's array of names and values, in RESP2 and in RESP3. Both are the same object, unless a value is null."""


@dataclass(frozen=True, slots=True)
class Paging:
    count: int = 1000
    idle_ms: int = MAX_IDLE_MS

    def changed_by(self, arguments: Arguments, work: Work) -> Paging:
        """Read COUNT and MAXIDLE. A 0 changes nothing."""
        paging = self
        while arguments.peek() in (b"COUNT", b"MAXIDLE"):
            work(2)
            option = arguments.keyword()
            number = arguments.integer(option)
            if number and option == b"COUNT":
                paging = replace(paging, count=min(number, MAX_PAGE_ROWS))
            elif number:
                paging = replace(paging, idle_ms=min(number, MAX_IDLE_MS))
        return paging


def size_of(row: EncodedRow) -> int:
    return _ROW_BYTES + len(row[0]) + (0 if row[0] is row[1] else len(row[1]))


class Cursor:
    """The remaining rows of an aggregation. Their memory counts towards the budget of clients."""

    def __init__(
        self, user: bytes, database: int, index_names: Collection[bytes], prefixes: Sequence[bytes], paging: Paging
    ) -> None:
        self.user = user
        self.database = database
        self.index_names = index_names
        self.prefixes = prefixes
        self.paging = paging
        self.id = 0
        self.total = 0
        self.used_at = 0.0
        self.is_unconfirmed = False
        """A page was sent to another member, which has not confirmed the page yet."""
        self.is_open = True
        """As in Redis, the cursor ends with the first page that is not full, which may be empty."""
        self._rows: deque[EncodedRow] = deque()
        self._bytes = 0

    def append(self, row: EncodedRow) -> None:
        self._rows.append(row)
        self._bytes += size_of(row)

    def take_page(self) -> list[EncodedRow]:
        page: list[EncodedRow] = []
        size = 0
        while self._rows and len(page) < self.paging.count and size < PAGE_BYTES:
            page.append(self._rows.popleft())
            size += size_of(page[-1])
        self._bytes -= size
        self.is_open = bool(self._rows) or len(page) == self.paging.count
        return page

    def held_bytes(self) -> int:
        return _CURSOR_BYTES + self._bytes if self.is_open else 0

    def is_protected(self) -> bool:
        return False

    def shed(self) -> str:
        self.close()
        return "a cursor of FT.AGGREGATE was deleted"

    def close(self) -> None:
        self.is_open = False
        self._rows.clear()
        self._bytes = 0


class Cursors:
    def __init__(self, node_id: str, clock: Clock, budget: Budget) -> None:
        self._clock = clock
        self._budget = budget
        self._by_id: dict[int, Cursor] = {}
        self._last_id = first_id(node_id, clock.wall_us())
        budget.sources.append(self._by_id.values)

    def __len__(self) -> int:
        return sum(map(self._is_open, self._by_id.values()))

    def count_of_index(self, database: int, name: bytes) -> int:
        cursors = filter(self._is_open, self._by_id.values())
        return sum(cursor.database == database and name in cursor.index_names for cursor in cursors)

    def keep(self, cursor: Cursor) -> None:
        """Give an ID to a cursor that is open. Raises RedisError."""
        if len(self._by_id) >= MAX_CURSORS:
            self.tidy()
        if len(self._by_id) >= MAX_CURSORS:
            raise RedisError(
                b"ERR this node has %d open cursors; read them to their end, or use FT.CURSOR DEL" % MAX_CURSORS
            )
        self._last_id += 1
        cursor.id = self._last_id
        self.touch(cursor)
        self._by_id[cursor.id] = cursor
        self._budget.note(cursor.held_bytes())
        if not cursor.is_open:
            raise RedisError(b"ERR the cursor needs more memory than the node has left for clients")

    def find(self, id: int) -> Cursor | None:
        cursor = self._by_id.get(id)
        return cursor if cursor is not None and self._is_open(cursor) else None

    def touch(self, cursor: Cursor) -> None:
        cursor.used_at = self._clock.monotonic()

    def tidy(self) -> None:
        """Forget the cursors that have ended or expired. Call this regularly."""
        for cursor in list(self._by_id.values()):
            if not self._is_open(cursor):
                del self._by_id[cursor.id]

    def _is_open(self, cursor: Cursor) -> bool:
        return cursor.is_open and (self._clock.monotonic() - cursor.used_at) * 1000 <= cursor.paging.idle_ms
