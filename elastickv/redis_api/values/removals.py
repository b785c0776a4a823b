"""A command that removes a large range of a collection only hides the range, and the purge deletes its records later.

    m redis-removal <incarnation:8> <type:1> <detail>     the progress, in the format of the type

So the command's log entry, its memory and its reads do not depend on the size of the range. A marker names the
incarnation and not the key, so the key may be renamed or deleted meanwhile.

Decision: docs/decisions/0134-large-ranges.md
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from elastickv.kv.keyspace import META
from elastickv.kv.views.view import View
from elastickv.redis_api.values.collections import elements
from elastickv.redis_api.values.records import RecordType
from elastickv.thresholds import THRESHOLDS

REMOVAL_PREFIX: Final = META + b"redis-removal"
_TYPE_AT: Final = len(REMOVAL_PREFIX) + 8


class Removal(NamedTuple):
    marker: bytes
    progress: bytes

    @property
    def incarnation(self) -> bytes:
        return self.marker[len(REMOVAL_PREFIX) : _TYPE_AT]

    @property
    def prefix(self) -> bytes:
        """The prefix of the collection's records."""
        return elements(self.incarnation)

    @property
    def type(self) -> RecordType:
        return RecordType(self.marker[_TYPE_AT])

    @property
    def detail(self) -> bytes:
        return self.marker[_TYPE_AT + 1 :]


PURGERS: Final[dict[RecordType, Callable[[View, Removal, int], int]]] = {}
"""Each type that writes markers adds a function here. The function runs in `steps.attempt`, deletes about as many
records as it is told, returns their number, and updates or deletes the marker. The collection may be gone."""


def marker_of(incarnation: bytes, type: RecordType, detail: bytes = b"") -> bytes:
    return REMOVAL_PREFIX + incarnation + bytes((type,)) + detail


def is_left_to_purge(records: int) -> bool:
    """Whether a command hides this many records, instead of deleting them."""
    return records > THRESHOLDS.deleted_singly
