"""How far an index or a restored table is filled (see `backfill`).

    D f <id:4>     the size of the items that are done (8), and the position of the last one

Each step writes the record in its own log entry, and the last step deletes it, as does `tables.drop`. A filling
that was begun before format 7 has no such record, and begins again, because adding an item twice has no effect.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from elastickv.dynamodb_api.items import records
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.steps import Pair
from elastickv.kv.keyspace import read_u64, u32, u64
from elastickv.kv.views.view import View


class Position(NamedTuple):
    after: bytes
    """The engine key of the last item that is done. For a restore, this is a position of `versions.read_past`."""
    done_bytes: int

    def moved(self, after: bytes, found: list[Pair], last_key: bytes) -> Position:
        """Return the position `after`, when the items in `found` are done up to the engine key `last_key`."""
        return Position(after, self.done_bytes + sum([records.size(item) for key, item in found if key <= last_key]))


START: Final = Position(b"", 0)


def load(view: View, identity: int) -> Position:
    stored = view.get(tables.POSITIONS + u32(identity))
    return START if stored is None else Position(stored[8:], read_u64(stored))


def store(view: View, identity: int, position: Position | None) -> None:
    """`position` is None if the table or index with this ID is complete."""
    if position is None:
        view.delete(tables.POSITIONS + u32(identity))
    else:
        view.put(tables.POSITIONS + u32(identity), u64(position.done_bytes) + position.after)
