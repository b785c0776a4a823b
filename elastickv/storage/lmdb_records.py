"""Reads the records of one transaction of LMDB, and tests their `checksums`.

A damaged key, in a leaf or in a branch page, misleads searches. Such a search ends beside that key, or between two
records that do not enclose the wanted one. So a key is only missing, and a scan only begins, where the records on both
sides are sound and in order. Writes test this, too, because a new record beside a damaged one would hide it.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import lmdb

from elastickv.marks import reached
from elastickv.storage.checksums import ALL_KEYS, checked
from elastickv.storage.codec import Corruption
from elastickv.storage.engine import MAX_KEY_BYTES
from elastickv.storage.lmdb_env import ReadTransaction
from elastickv.thresholds import THRESHOLDS


class Records:
    """Its methods raise lmdb.Error and Corruption."""

    def __init__(self, transaction: ReadTransaction, bound: bytes, database: lmdb._Database | None = None) -> None:
        """The records before `bound` have checksums. Without `database`, that of the transaction is read."""
        self.transaction = transaction
        self.bound = bound
        self.cursor = transaction.cursor(database)
        self._get = transaction.get if database is None else partial(transaction.get, db=database)
        self._last_found = False
        self._large_neighbours: set[bytes] = set()
        """Their checksums were right. Without this, each of many misses could copy the same large value."""

    def get(self, key: bytes) -> bytes | None:
        if self._last_found and key:  # this call is faster for a hit, but after a miss the cursor must search again
            stored = self._get(key)
            if stored is not None:
                return self._value(key, stored)
        self._last_found = self.find(key)
        return self._value(key, self.cursor.value()) if self._last_found else None

    def find(self, key: bytes) -> bool:
        """Move `cursor` to a record, or make sure that there is none."""
        cursor = self.cursor
        found = seek(cursor, key)
        if found and cursor.key() == key:
            return True
        if self.bound:
            self._test_after(cursor, key, found)
            self._test_before(cursor, key, found)
        return False

    def scan_up(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        cursor = self.transaction.cursor()
        found = seek(cursor, start)
        if self.bound:
            has_before = self._test_before(cursor, start, found)
            found = found and (cursor.next() if has_before else cursor.first())
        if not found:
            return
        if cursor.key() < start:
            raise _misled()
        last = b""
        for key, stored in cursor.iternext():
            value = self._value(key, stored)  # also of the first key beyond the range, which damage may have put there
            if key <= last:
                raise _misled()
            if end and key >= end:
                return
            last = key
            yield key, value

    def scan_down(self, start: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        cursor = self.transaction.cursor()
        found = bool(end) and seek(cursor, end)
        self._test_after(cursor, end, found)
        if not (cursor.prev() if found else cursor.last()):
            return
        last = end or ALL_KEYS
        for key, stored in cursor.iterprev():
            value = self._value(key, stored)
            if key >= last:
                raise _misled()
            if key < start:
                return
            last = key
            yield key, value

    def _value(self, key: bytes, stored: bytes) -> bytes:
        return checked(key, stored) if self.bound is ALL_KEYS or key < self.bound else stored

    def _test_after(self, cursor: lmdb.Cursor[bytes], key: bytes, found: bool) -> None:
        """Test the record at which `seek` has ended."""
        if found and self._sound_key(cursor) < key:
            raise _misled()

    def _test_before(self, cursor: lmdb.Cursor[bytes], key: bytes, found: bool) -> bool:
        """Move from there to the record before, and test it. Return False if there is none."""
        if not (cursor.prev() if found else cursor.last()):
            return False
        if self._sound_key(cursor) >= key:
            raise _misled()
        return True

    def _sound_key(self, cursor: lmdb.Cursor[bytes]) -> bytes:
        key, large = cursor.key(), self._large_neighbours
        if (self.bound is ALL_KEYS or key < self.bound) and not (large and key in large):
            value = checked(key, cursor.value())
            if len(value) >= THRESHOLDS.large_neighbour_bytes:
                reached("a search ends beside a large record")
                if len(large) >= THRESHOLDS.often_read_records:
                    large.clear()
                large.add(key)
        return key


def _misled() -> Corruption:
    return Corruption("its keys are not in order")


def seek(cursor: lmdb.Cursor[bytes], key: bytes) -> bool:
    """Move to the first pair whose key is >= `key`. This accepts keys of any length, LMDB only 1 to 511 bytes."""
    if not key:
        return cursor.first()
    if len(key) <= MAX_KEY_BYTES:
        return cursor.set_range(key)
    return cursor.set_range(key[:MAX_KEY_BYTES]) and (cursor.key() != key[:MAX_KEY_BYTES] or cursor.next())
