"""The table of CLIENT TRACKING: for each key the IDs of the clients that may have cached it."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import islice


class TrackedKeys:
    def __init__(self) -> None:
        self._readers: dict[bytes, int | dict[int, None]] = {}
        """Key -> the IDs of its readers. Most keys have one reader, which is a plain int: a dict would triple the
        memory."""
        self._oldest: list[bytes] = []
        self.items = 0
        """The number of pairs of a key and a client."""
        self._key_bytes = self._shared = 0
        """The total length of all keys, and the number of keys with several readers."""

    def held_bytes(self) -> int:
        return self._key_bytes + 64 * (len(self._readers) + self.items) + 192 * self._shared

    def __len__(self) -> int:
        return len(self._readers)

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._readers)

    def add(self, key: bytes, client: int) -> None:
        readers = self._readers.get(key)
        if readers is None:
            self._readers[key] = client
            self._key_bytes += len(key)
        elif isinstance(readers, int):
            if readers == client:
                return
            self._readers[key] = {readers: None, client: None}
            self._shared += 1
        elif client in readers:
            return
        else:
            readers[client] = None
        self.items += 1

    def pop(self, key: bytes) -> Collection[int]:
        """Forget a key, and return its readers."""
        found = self._readers.pop(key, ())
        readers = (found,) if isinstance(found, int) else found
        self.items -= len(readers)
        self._key_bytes -= len(key) if readers else 0
        self._shared -= len(readers) > 1
        return readers

    def next_to_forget(self) -> bytes:
        """Return one of the keys that were added first. The table must not be empty."""
        while True:
            if not self._oldest:
                # A new iterator of a dict first skips the slots of all removed keys, so take several keys with each
                # iterator.
                self._oldest = list(islice(self, len(self) // 64 + 1))[::-1]
            key = self._oldest.pop()
            if key in self._readers:
                return key

    def clear(self) -> None:
        self._readers.clear()
        self._oldest.clear()
        self.items = self._key_bytes = self._shared = 0
