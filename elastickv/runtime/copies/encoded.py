"""Records in the form in which a backup stores them, and a digest hashes them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from elastickv.kv.keyspace import AFTER_META, SIZE_PREFIX, read_u64
from elastickv.kv.views.merging import Pair
from elastickv.storage.backup_file import LENGTHS_BYTES, encode_pairs, last_key_in
from elastickv.thresholds import THRESHOLDS


class Encoded(NamedTuple):
    data: bytes
    keys: int
    redis_keys: int
    """The sum of the sizes of the Redis databases that these records state."""

    @property
    def record_bytes(self) -> int:
        """The size of the keys and values alone."""
        return len(self.data) - LENGTHS_BYTES * self.keys

    def last_key(self) -> bytes:
        """This passes all records, of which there must be one."""
        return last_key_in(self.data)


def encode(pairs: list[Pair]) -> Encoded:
    """`pairs` must be in the order of their keys."""
    redis_keys = 0
    if pairs and pairs[0][0] < AFTER_META and pairs[-1][0] >= SIZE_PREFIX:
        redis_keys = sum(read_u64(value) for key, value in pairs if key.startswith(SIZE_PREFIX))
    return Encoded(encode_pairs(pairs), len(pairs), redis_keys)


def take_step(pairs: Iterator[Pair], most_pairs: int) -> list[Pair]:
    """Return as many pairs as can be processed without delaying the event loop; none at the end."""
    step: list[Pair] = []
    room = THRESHOLDS.past_step_bytes
    for pair in pairs:
        step.append(pair)
        room -= len(pair[1])
        if room <= 0 or len(step) >= most_pairs:
            break
    return step


def joined(steps: Iterable[Encoded], most_bytes: int) -> Iterator[Encoded]:
    """Join neighbours, as long as the result has at most this size."""
    held: list[Encoded] = []
    size = 0
    for step in steps:
        if held and size + len(step.data) > most_bytes:
            yield _take_all(held)
            size = 0
        held.append(step)
        size += len(step.data)
        del step
        if size >= most_bytes:  # a large value does not wait for the next one
            yield _take_all(held)
            size = 0
    if held:
        yield _take_all(held)


def _take_all(steps: list[Encoded]) -> Encoded:
    data, keys, redis_keys = zip(*steps, strict=True)
    steps.clear()
    return Encoded(b"".join(data), sum(keys), sum(redis_keys))
