"""What queries and merges read from a segment, whether it is stored or not. One object serves one request."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property
from typing import Final

import numpy as np

from elastickv.redis_api.search.schema.definition import GEO, NUMERIC, TAG, TEXT, VECTOR, Definition, Field
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, counting, firsts_of
from elastickv.redis_api.search.segments.pages import Dictionary
from elastickv.redis_api.search.segments.vectors import Codes, Signs

ORDER_WORDS: Final = 3


class Part(StrEnum):
    """The columns and dictionaries. The values are a part of the stored format."""

    NUMBERS = "numbers"
    """The number of each document's row."""
    LENGTHS = "lengths"
    """The words in all TEXT fields of each document."""
    EXPIRES = "expires"
    CHANGES = "changes"
    """The deadlines of `rows.row`, for the documents that have them."""
    VALUES = "values"
    """Of a field: its numbers, its points, or the factors of its vectors."""
    ORDER = "order"
    """Of a SORTABLE text or tag: its first bytes, as ORDER_WORDS numbers."""
    PRESENT = "present"
    """Of a field with INDEXMISSING: the documents that have it."""
    TERMS = "terms"
    """A dictionary with the words or tags of a field."""
    STEMS = "stems"


def columns_of(definition: Definition) -> list[tuple[Part, Field | None]]:
    found: list[tuple[Part, Field | None]] = [(Part.NUMBERS, None), (Part.EXPIRES, None), (Part.CHANGES, None)]
    if definition.text_fields:
        found.append((Part.LENGTHS, None))
    for field in definition.fields:
        if field.type in (NUMERIC, GEO, VECTOR):
            found.append((Part.VALUES, field))
        elif b"SORTABLE" in field.flags:
            found.append((Part.ORDER, field))
        if b"INDEXMISSING" in field.flags:
            found.append((Part.PRESENT, field))
    return found


def dictionaries_of(definition: Definition) -> list[tuple[Part, Field]]:
    fields = [field for field in definition.fields if field.type in (TEXT, TAG) and field.is_searchable]
    return [(Part.TERMS, field) for field in fields] + [(Part.STEMS, field) for field in fields if field.has_stems]


@dataclass
class Column:
    values: Array
    owners: Array
    """The position of the document of each value, in order. A document may have several values, or none."""
    is_dense: bool
    """Each document has exactly one value."""

    @cached_property
    def total(self) -> int:
        return int(self.values.sum())

    def first_values(self, positions: Array) -> tuple[Array, Array]:
        """Return which of the positions have a value, and the first value of each of those."""
        if self.is_dense or not len(self.owners):
            return np.full(len(positions), self.is_dense), self.values[positions if self.is_dense else NOTHING]
        at = self.owners.searchsorted(positions).clip(max=len(self.owners) - 1)
        found = self.owners[at] == positions
        return found, self.values[at[found]]


def column_of(values: Array, owners: Array, size: int) -> Column:
    return Column(values, owners, len(owners) == size and len(firsts_of(owners)) == size)


EMPTY_COLUMN: Final = Column(NOTHING, NOTHING, False)


class Segment(ABC):
    size: int
    first: int
    last: int
    """The numbers of its oldest and its newest row."""
    first_deadline: int
    """Of EXPIRES and CHANGES; 0 if there is none."""
    dead: Array | None = None
    """The mask of deleted documents. Caches share it, so `delete` makes a copy."""

    @abstractmethod
    def column(self, part: Part, field: Field | None = None) -> Column: ...

    @abstractmethod
    def dictionary(self, part: Part, field: Field) -> Dictionary: ...

    @abstractmethod
    def keys(self, positions: list[int]) -> list[bytes]: ...

    @abstractmethod
    def codes(self, field: Field, cached: bool) -> Codes:
        """Codes that are `cached` displace other things, so a scan that cannot keep all of them does not ask for it."""

    def signs(self, field: Field) -> Signs | None:
        return None

    def positions_of(self, numbers: Array) -> Array:
        """The positions of those of these rows that the segment has. The numbers must ascend."""
        numbers = numbers[numbers.searchsorted(self.first) : numbers.searchsorted(self.last, "right")]
        if not len(numbers) or self.last - self.first + 1 == self.size:
            return numbers - self.first
        own = self.column(Part.NUMBERS).values
        wanted = numbers.astype(own.dtype)
        at = own.searchsorted(wanted)
        return np.asarray(at[own[at] == wanted])

    def delete(self, positions: Array) -> None:
        if len(positions):
            self.dead = np.zeros(self.size, bool) if self.dead is None else self.dead.copy()
            self.dead[positions] = True

    def alive(self, positions: Array | None = None) -> Array:
        """Those of the positions, or of all, that are not deleted."""
        if positions is None:
            return counting(self.size) if self.dead is None else (~self.dead).nonzero()[0]
        return positions if self.dead is None else positions[~self.dead[positions]]
