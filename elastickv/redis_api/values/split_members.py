"""The common base of split sets and split hashes: a header record, and one record for each member (`members`).

While the commands of a batch change the collection, its header stays decoded (`Database.keep_open`) and is written only
once.

    record    SPLIT incarnation:8 count:8 encoding:1 stamp:8

The stamp is a new random number after every change, even if only the value of a field changes.
"""

from __future__ import annotations

from collections.abc import Iterable

from elastickv.redis_api.values import members
from elastickv.redis_api.values.collections import elements, members_header, read_split
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record


def split(db: Database, pairs: Iterable[members.Pair], encoding: int) -> bytes:
    """Write members and their values as separate records. Returns the payload of the header record."""
    incarnation = db.databases.new_incarnation()
    prefix = elements(incarnation)
    count = 0
    for member, value in pairs:
        members.put(db.view, prefix, member, value)
        count += 1
    return members_header(incarnation, count, encoding, db.databases.rng)


class SplitMembers:
    __slots__ = ("_count", "_db", "_incarnation", "_prefix", "_record", "deadline", "encoding")

    def __init__(self, db: Database, record: Record) -> None:
        self._db = db
        self._record = record
        self.deadline = record.deadline
        self._incarnation, self._count, rest = read_split(record.payload)
        self.encoding = rest[0]
        self._prefix = elements(self._incarnation)

    def __len__(self) -> int:
        return self._count

    def _save(self, count: int, encoding: int) -> None:
        """Store the header after a change. Without members, the key is deleted."""
        self._count = count
        self.encoding = encoding
        if count:
            self._db.keep_open(self._record, self)
        else:
            self._db.remove(self._record, keep_elements=True)  # the members are already deleted, so skip the purge

    def written(self) -> bytes:
        """The header record, for the view."""
        record = self._record
        payload = members_header(self._incarnation, self._count, self.encoding, self._db.databases.rng)
        return record.raw[: record.start] + payload
