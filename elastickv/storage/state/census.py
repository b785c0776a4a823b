"""Counts the records of the state range by range, while flushes go on between the ranges.

Records can vanish from a page that looks intact. Only their number shows that, which LMDB stores beside the tree. A
scan in one transaction simply compares the two numbers. A census has many transactions, so each write tells it how
many records the counted part has gained.
"""

from __future__ import annotations

from dataclasses import dataclass

import lmdb

from elastickv.storage.codec import Corruption
from elastickv.storage.state.records import seek

Puts = dict[bytes, bytes | None]


@dataclass(slots=True)
class Census:
    generation: int
    """That of the environment. A census says nothing about another file."""
    bound: bytes = b""
    records: int = 0
    """The number of records before the key `bound`."""

    def count(self, cursor: lmdb.Cursor[bytes], end: bytes, stored_number: int) -> None:
        """Count the records up to `end`. If that is empty, count all others, and raise Corruption if the sum is not
        `stored_number`. Raises lmdb.Error."""
        if seek(cursor, self.bound):
            for key in cursor.iternext(values=False):
                if end and key >= end:
                    break
                self.records += 1
        self.bound = max(self.bound, end)
        if not end and self.records != stored_number:
            raise Corruption("it has a wrong number of records")

    def split(self, puts: Puts) -> tuple[Puts, Puts]:
        """Return the changes of the counted keys, and those of the others."""
        counted: Puts = {}
        others: Puts = {}
        for key, value in puts.items():
            (counted if key < self.bound else others)[key] = value
        return counted, others
