"""A long string: numbered runs of its text.

<ID:8>                 the header:  [length in UTF-8 bytes, runs]
<ID:8> r <number:8>    a run:       "a piece of it, as a JSON string"
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.kv.keyspace import u64
from elastickv.redis_api.values.json.parts import FETCHED_RUNS, Parts
from elastickv.redis_api.values.json.text import encode, from_stored
from elastickv.thresholds import THRESHOLDS

LETTER: Final = "s"


class StoredString:
    def __init__(self, parts: Parts, id: int, header: list[int]) -> None:
        self.parts = parts
        self.id = id
        self._length, self._runs = header

    @staticmethod
    def create(parts: Parts) -> StoredString:
        return StoredString(parts, parts.new_id(), [0, 0])

    def __len__(self) -> int:
        return self._length

    def pieces(self) -> Iterator[str]:
        for key in self.run_keys():
            yield from_stored(self.parts.existing(key))

    def append(self, piece: str) -> None:
        text = encode(piece)
        last = self.parts.existing(self._run_key(self._runs - 1)) if self._runs else b""
        if last and len(last) + len(text) <= THRESHOLDS.document_part_bytes:
            text = last[:-1] + text[1:]
        else:
            self._runs += 1
        self._length += len(piece.encode())
        self.parts.put(self._run_key(self._runs - 1), text)
        self.parts.put_numbers(u64(self.id), [self._length, self._runs])

    def run_keys(self) -> Iterator[bytes]:
        for number in range(self._runs):
            self.parts.expect(map(self._run_key, range(number, min(number + FETCHED_RUNS, self._runs))))
            yield self._run_key(number)

    def other_keys(self) -> list[bytes]:
        return [u64(self.id)]

    def _run_key(self, number: int) -> bytes:
        return u64(self.id) + b"r" + u64(number)
