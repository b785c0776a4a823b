"""A large object: numbered runs of members in the order of their insertion, and a hash table that finds a member's run.

    <ID:8>                 the header:  [members, runs, number of the next run, buckets]
    <ID:8> r <number:8>    a run:       {"one":1,"two":2}
    <ID:8> b <number:8>    a bucket:    <hash of the name:4> <number of the run:6> for each of its members

A member never moves to another run, so the hash table changes only when members are added or deleted. The table grows
by one bucket at a time (linear hashing).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from xxhash import xxh3_64_digest

from elastickv.kv.keyspace import u64
from elastickv.redis_api.values.json.parts import FETCHED_RUNS, Parts
from elastickv.redis_api.values.json.text import encode, to_stored
from elastickv.thresholds import THRESHOLDS

LETTER: Final = "o"

_HASH: Final = 4
_NUMBER: Final = 6
_ENTRY: Final = _HASH + _NUMBER


class StoredObject:
    def __init__(self, parts: Parts, id: int, header: list[int]) -> None:
        self.parts = parts
        self.id = id
        self._key = u64(id)
        self._count, self._runs, self._next_run, self._buckets = header

    @staticmethod
    def create(parts: Parts) -> StoredObject:
        return StoredObject(parts, parts.new_id(), [0, 0, 0, 1])

    def __len__(self) -> int:
        return self._count

    def items(self) -> Iterator[tuple[str, Any]]:
        for key in self.run_keys():
            yield from self.parts.members(key).items()

    def run_of(self, name: str) -> bytes:
        """The key of the run with this member; empty if the object has no such member."""
        hashed = self._hash(name)
        bucket = self.parts.get(self._bucket_of(hashed)) or b""
        at = bucket.find(hashed)
        while at >= 0:
            if not at % _ENTRY:
                key = self._run_key(int.from_bytes(bucket[at + _HASH : at + _ENTRY]))
                if name in self.parts.members(key):
                    return key
            at = bucket.find(hashed, at + 1)
        return b""

    def extend(self, members: dict[str, Any]) -> None:
        """Add members whose names are new. They join the last run if it has room for them."""
        if members:
            text = to_stored(encode(members))
            last = self.parts.get(self._run_key(self._next_run - 1)) if self._next_run else None
            if last is not None and len(last) + len(text) <= THRESHOLDS.document_part_bytes:
                text = b"%b,%b" % (last[:-1], text[1:])
            else:
                self._runs += 1
                self._next_run += 1
            self.parts.put(self._run_key(self._next_run - 1), text)
        for name in members:
            hashed = self._hash(name)
            key = self._bucket_of(hashed)
            self.parts.put(key, (self.parts.get(key) or b"") + hashed + (self._next_run - 1).to_bytes(_NUMBER))
            self._count += 1
            if self._count > self._buckets * THRESHOLDS.document_bucket_members:
                self._add_bucket()
        self._put_header()

    def forget(self, name: str, run_key: bytes) -> None:
        """Remove a member from the hash table. The caller deletes the member from its run."""
        hashed = self._hash(name)
        key, entry = self._bucket_of(hashed), hashed + run_key[-_NUMBER:]
        bucket = self.parts.existing(key)
        at = bucket.index(entry)
        while at % _ENTRY:
            at = bucket.index(entry, at + 1)
        self.parts.put(key, bucket[:at] + bucket[at + _ENTRY :] or None)
        self._count -= 1
        self._put_header()

    def delete_run(self, run_key: bytes) -> None:
        """Delete a run, after `forget` was called for all its members."""
        self.parts.put(run_key, None)
        self._runs -= 1
        self._put_header()

    def run_keys(self) -> Iterator[bytes]:
        # A scan costs more than a few look-ups, so it is only for an object from which most runs have been deleted.
        if self._next_run > 2 * self._runs:
            keys = self.parts.keys_under(self._key + b"r")
        else:
            keys = [self._run_key(number) for number in range(self._next_run)]
        for position, key in enumerate(keys):
            self.parts.expect(keys[position : position + FETCHED_RUNS])
            if self._next_run == self._runs or self.parts.get(key) is not None:
                yield key

    def other_keys(self) -> list[bytes]:
        return [self._key, *[self._bucket_key(number) for number in range(self._buckets)]]

    def _put_header(self) -> None:
        self.parts.put_numbers(self._key, [self._count, self._runs, self._next_run, self._buckets])

    def _run_key(self, number: int) -> bytes:
        return self._key + b"r" + u64(number)

    def _bucket_key(self, number: int) -> bytes:
        return self._key + b"b" + u64(number)

    def _hash(self, name: str) -> bytes:
        return xxh3_64_digest(name.encode(), self.parts.view.hash_seed)[:_HASH]

    def _bucket_of(self, hashed: bytes) -> bytes:
        size = 1 << self._buckets.bit_length()
        number = int.from_bytes(hashed) % size
        return self._bucket_key(number if number < self._buckets else number - size // 2)

    def _add_bucket(self) -> None:
        """Grow the hash table by one bucket, which takes about half of the entries of an old bucket."""
        bit = 1 << (self._buckets.bit_length() - 1)
        old, new = self._bucket_key(self._buckets - bit), self._bucket_key(self._buckets)
        bucket = self.parts.get(old) or b""
        staying: list[bytes] = []
        moving: list[bytes] = []
        for at in range(0, len(bucket), _ENTRY):
            (moving if int.from_bytes(bucket[at : at + _HASH]) & bit else staying).append(bucket[at : at + _ENTRY])
        self.parts.put(old, b"".join(staying) or None)
        self.parts.put(new, b"".join(moving) or None)
        self._buckets += 1
