"""What XADD IDMP and IDMPAUTO remember, so that they add a repeated message only once.

A message is named by the hashes of its producer ID and of its idempotent ID, 16 bytes each. All records are under the
prefix of the stream's incarnation, and a stream that does not use these options has none of them.

    ic                        duration:4 max size:4 added:8 duplicates:8 producers:8 messages:8 floor:16
    ip <producer>             messages:8 floor:8
    im <message>              ID of the entry:16 order:8
    io <producer> <order:8>   message             to forget a producer's oldest message when it has too many
    ia <ID:16> <message>      empty               to forget those that are too old

A message is forgotten `duration` seconds after the time in the ID of its entry. Its records are deleted later, when
further messages are added. Nothing is below a `floor`, so scans begin there and skip deleted records.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from hashlib import blake2b
from itertools import islice
from struct import Struct
from typing import Final

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.streams import Stream

MAX_DURATION: Final = 86400
MAX_SIZE: Final = 10_000
_SETTINGS: Final = Struct(">IIQQQQ16s")
_PRODUCER: Final = Struct(">QQ")
_HASH: Final = 16
MESSAGE_BYTES: Final = 2 * _HASH
_BETWEEN_PAUSES: Final = 256
_DELETED_AT_ONCE: Final = 8
"""Each new message deletes the records of up to this many forgotten ones."""


def _hash(word: bytes) -> bytes:
    return blake2b(word, digest_size=_HASH).digest()


def message_of(producer: bytes, idempotent_id: bytes) -> bytes:
    return _hash(producer) + _hash(idempotent_id)


def automatic_id(words: Sequence[bytes], pause: Callable[[], None] = lambda: None) -> bytes:
    """The idempotent ID of IDMPAUTO. As in Redis, the order of the fields does not matter."""
    total = 0
    for at in range(0, len(words), 2):
        total += int.from_bytes(_hash(b"%d %b%b" % (len(words[at]), words[at], words[at + 1])))
        if not at % _BETWEEN_PAUSES:
            pause()
    return b"%x" % total


class Producers:
    """The producers of a stream while one command uses them. Messages are written at once, the counters by `save`."""

    def __init__(self, stream: Stream) -> None:
        self._stream = stream
        self._view = stream.db.view
        self._prefix = stream.prefix + b"i"
        raw = self._view.get(self._prefix + b"c")
        self.in_use = raw is not None
        limits = stream.db.databases.limits
        fields = (limits.stream_idmp_seconds, limits.stream_idmp_size, 0, 0, 0, 0, b"")
        stored = fields if raw is None else _SETTINGS.unpack(raw)
        self.duration: int = stored[0]
        """How long messages are remembered, in seconds."""
        self.max_size: int = stored[1]
        """How many messages of each producer are remembered."""
        self.added: int = stored[2]
        self.duplicates: int = stored[3]
        self._producers: int = stored[4]
        self._messages: int = stored[5]
        self._floor = ids.id_of(stored[6])

    def save(self) -> None:
        counters = (self.added, self.duplicates, self._producers, self._messages)
        raw = _SETTINGS.pack(self.duration, self.max_size, *counters, ids.key_of(self._floor))
        self._view.put(self._prefix + b"c", raw)

    def clear(self) -> None:
        """Forget all messages."""
        self._stream.delete_records(b"i")
        self._producers = self._messages = 0

    @property
    def _first_remembered(self) -> int:
        """Messages with lower IDs are forgotten."""
        return self.first_remembered_at(self._view.now_ms)

    def first_remembered_at(self, now_ms: int) -> int:
        return max(now_ms - 1000 * self.duration + 1, 0) << 64

    def find(self, message: bytes) -> int | None:
        """The ID of the entry that was added for a message."""
        raw = self._view.get(self._prefix + b"m" + message)
        if raw is None or ids.id_of(raw[:16]) < self._first_remembered:
            return None
        return ids.id_of(raw[:16])

    def remember(self, message: bytes, id: int) -> None:
        view, prefix, producer = self._view, self._prefix, message[:_HASH]
        self._delete_forgotten()
        self._delete(message)
        count, floor = self._producer(producer)
        if count >= self.max_size:
            start = prefix + b"o" + producer
            self._delete(next(view.scan(start + floor.to_bytes(8), prefix_end(start)))[1], oldest=True)
            count, floor = self._producer(producer)
        order = view.timestamp().to_bytes(8)
        view.put(prefix + b"m" + message, ids.key_of(id) + order)
        view.put(prefix + b"o" + producer + order, message)
        view.put(prefix + b"a" + ids.key_of(id) + message, b"")
        view.put(prefix + b"p" + producer, _PRODUCER.pack(count + 1, floor if count else int.from_bytes(order)))
        self._floor = min(self._floor, id) if self._messages else id
        self._producers += not count
        self._messages += 1
        self.added += 1

    def _producer(self, producer: bytes) -> tuple[int, int]:
        """Return the number of the producer's messages, and its floor."""
        raw = self._view.get(self._prefix + b"p" + producer)
        return (0, 0) if raw is None else _PRODUCER.unpack(raw)

    def _delete(self, message: bytes, *, oldest: bool = False) -> None:
        view, prefix, producer = self._view, self._prefix, message[:_HASH]
        raw = view.get(prefix + b"m" + message)
        if raw is None:
            return
        id, order = raw[:16], raw[16:]
        view.delete(prefix + b"m" + message)
        view.delete(prefix + b"o" + producer + order)
        view.delete(prefix + b"a" + id + message)
        self._messages -= 1
        count, floor = self._producer(producer)
        if count > 1:
            view.put(prefix + b"p" + producer, _PRODUCER.pack(count - 1, int.from_bytes(order) if oldest else floor))
        else:
            view.delete(prefix + b"p" + producer)
            self._producers -= 1

    def _between(self, start: int, end: int) -> Iterator[tuple[int, bytes]]:
        """Yield (ID, message) for the messages with start <= ID < end."""
        prefix = self._prefix + b"a"
        if self._messages and start < end:
            for key, _ in self._view.scan(prefix + ids.key_of(start), prefix + ids.key_of(end)):
                yield ids.id_of(key[len(prefix) : -2 * _HASH]), key[-2 * _HASH :]

    def _delete_forgotten(self) -> None:
        end = self._first_remembered
        forgotten = list(islice(self._between(self._floor, end), _DELETED_AT_ONCE))
        for _, message in forgotten:
            self._delete(message)
        self._floor = forgotten[-1][0] if len(forgotten) == _DELETED_AT_ONCE else max(self._floor, end)

    def messages(self) -> Iterator[tuple[bytes, int]]:
        """All stored messages with their IDs. Those of a producer are in the order in which they were added."""
        start = self._prefix + b"o"
        for _, message in self._view.scan(start, prefix_end(start)):
            raw = self._view.get(self._prefix + b"m" + message)
            assert raw is not None, "a message has all its records"
            yield message, ids.id_of(raw[:16])

    def remembered(self) -> tuple[int, int]:
        """The numbers of producers and of messages that are not forgotten."""
        first = self._first_remembered
        if next(self._between(max(first, self._floor), ids.LAST), None) is None:
            return 0, 0
        forgotten = Counter(message[:_HASH] for _, message in self._between(self._floor, first))
        gone = sum(count == self._producer(producer)[0] for producer, count in self._view.counted(forgotten.items()))
        return self._producers - gone, self._messages - forgotten.total()
