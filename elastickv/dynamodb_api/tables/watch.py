"""Tells background work which tables concern it, without reading the whole catalog in one step."""

from __future__ import annotations

from collections.abc import Callable
from typing import Generic, TypeVar

from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.steps import Walk
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")


class Watch(Generic[T]):
    """Walks through the catalog after it has changed, and parses only the records that are new."""

    def __init__(self, notes_of: Callable[[Table], tuple[T, ...]]) -> None:
        """`notes_of` may depend only on the table. Its results must not refer to the `Table`, because the garbage
        collector would pause for long if all tables were in memory."""
        self._notes_of = notes_of
        self.notes: list[T] = []
        """The result of the last complete walk, in the order of the catalog. A table may have changed since."""
        self._version = -1
        """The version of the catalog when the last walk began."""
        self._walk: Walk | None = None
        self._known: dict[int, tuple[T, ...]] = {}
        """The notes by the hash of their table's record."""
        self._next_notes: list[T] = []
        self._next_known: dict[int, tuple[T, ...]] = {}

    def reset(self) -> None:
        """Walk again, because this node begins to serve, or executed writes were dropped."""
        self._version, self._walk = -1, None

    def follow(self, view: View) -> bool:
        """Take a step if the catalog has changed. Returns False while a walk is incomplete."""
        if self._walk is None:
            version = tables.version(view)
            if version == self._version:
                return True
            self._version, self._walk = version, Walk(tables.CATALOG)
            self._next_notes, self._next_known = [], {}
        for raw in self._walk.values(view, THRESHOLDS.housekeeping_records):
            digest = hash(raw)
            notes = self._known.get(digest)
            if notes is None:
                notes = self._notes_of(tables.parse(raw))
            self._next_known[digest] = notes
            self._next_notes += notes
        if not self._walk.has_ended:
            return False
        self.notes, self._known, self._walk = self._next_notes, self._next_known, None
        return True
