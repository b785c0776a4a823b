"""What queries and merges read from a segment, whether it is stored or not. One object serves one request."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property
from typing import Final

import numpy as np

from elastickv.redis_api.search.schema.definition import GEO, GEOSHAPE, NUMERIC, TAG, TEXT, VECTOR, Definition, Field
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, cached_arange, run_starts
from elastickv.redis_api.search.segments.postings import Page, TermDictionary
from elastickv.redis_api.search.segments.vectors import Codes, Signs

ORDER_WORDS: Final = 3


class Component(StrEnum):
    """The columns and dictionaries. The values are a part of the stored format."""

    NUMBERS = "numbers"
    """The number of each document's row."""
    LENGTHS = "lengths"
    """The words in all TEXT fields of each document, from version 1 on times the weights of their fields."""
    EXPIRES = "expires"
    CHANGES = "changes"
    """The deadlines of `rows.row`, for the documents that have them."""
    VALUES = "values"
    """The numbers, the points or the bounding boxes of a field, or the factors of its vectors."""
    ORDER = "order"
    """The first bytes of a SORTABLE text or tag, as ORDER_WORDS numbers."""
    PRESENT = "present"
    """The documents that have a field with INDEXMISSING."""
    TERMS = "terms"
    """A dictionary with the words or tags of a field."""
    STEMS = "stems"
    SOUNDS = "sounds"
    """A dictionary with the phonetic codes of a field's words."""


def columns_of(definition: Definition) -> list[tuple[Component, Field | None]]:
    found: list[tuple[Component, Field | None]] = [
        (Component.NUMBERS, None),
        (Component.EXPIRES, None),
        (Component.CHANGES, None),
    ]
    if definition.text_fields:
        found.append((Component.LENGTHS, None))
    for field in definition.fields:
        if field.type in (NUMERIC, GEO, GEOSHAPE, VECTOR):
            found.append((Component.VALUES, field))
        elif b"SORTABLE" in field.flags:
            found.append((Component.ORDER, field))
        if b"INDEXMISSING" in field.flags:
            found.append((Component.PRESENT, field))
    return found


def dictionaries_of(definition: Definition) -> list[tuple[Component, Field]]:
    fields = [field for field in definition.fields if field.type in (TEXT, TAG) and field.is_searchable]
    stems = [(Component.STEMS, field) for field in fields if field.has_stems]
    sounds = [(Component.SOUNDS, field) for field in fields if field.phonetic]
    return [(Component.TERMS, field) for field in fields] + stems + sounds


@dataclass
class Column:
    values: Array
    doc_ids: Array
    """The doc ID of each value, in ascending order. A document may have several values, or none."""
    is_dense: bool
    """Each document has exactly one value."""

    @cached_property
    def total(self) -> float:
        return float(self.values.sum())

    def first_values(self, doc_ids: Array) -> tuple[Array, Array]:
        """Return a mask of the documents that have a value, and the first value of each of these documents."""
        if self.is_dense or not len(self.doc_ids):
            return np.full(len(doc_ids), self.is_dense), self.values[doc_ids if self.is_dense else EMPTY_ARRAY]
        at = self.doc_ids.searchsorted(doc_ids).clip(max=len(self.doc_ids) - 1)
        found = self.doc_ids[at] == doc_ids
        return found, self.values[at[found]]


def column_of(values: Array, doc_ids: Array, size: int) -> Column:
    return Column(values, doc_ids, len(doc_ids) == size and len(run_starts(doc_ids)) == size)


EMPTY_COLUMN: Final = Column(EMPTY_ARRAY, EMPTY_ARRAY, False)


class Segment(ABC):
    size: int
    first: int
    last: int
    """The numbers of its oldest and its newest row."""
    first_deadline: int
    """The earliest deadline in EXPIRES and CHANGES; 0 if there is none."""
    version: int
    """The format of its terms, lengths and vectors (`stored`)."""
    deleted_mask: Array | None = None
    """The mask of deleted documents. Caches share it, so `delete` makes a copy."""

    @abstractmethod
    def column(self, component: Component, field: Field | None = None) -> Column: ...

    @abstractmethod
    def dictionary(self, component: Component, field: Field) -> TermDictionary: ...

    @abstractmethod
    def keys(self, doc_ids: list[int]) -> list[bytes]: ...

    @abstractmethod
    def codes(self, field: Field, cached: bool) -> Codes:
        """Return the codes of a vector field. A scan that would overflow the cache passes `cached=False`."""

    @abstractmethod
    def centres(self, field: Field) -> Array:
        """Return the vectors to which the codes of the field are relative. The first one is the origin."""

    @abstractmethod
    def derived(self, name: str, compute: Callable[[], Array]) -> Array:
        """Return an array that is computed from the segment, and cached with it."""

    def find(self, component: Component, field: Field, term: bytes) -> tuple[Page, int] | None:
        """Return a page with the postings of a term, and the index of the term there."""
        return self.dictionary(component, field).find(term)

    def signs(self, field: Field) -> Signs | None:
        return None

    def doc_ids_of(self, numbers: Array) -> Array:
        """Return the doc IDs for ascending row numbers. Rows that are not in this segment are left out."""
        numbers = numbers[numbers.searchsorted(self.first) : numbers.searchsorted(self.last, "right")]
        if not len(numbers) or self.last - self.first + 1 == self.size:
            return numbers - self.first
        own = self.column(Component.NUMBERS).values
        wanted = numbers.astype(own.dtype)
        at = own.searchsorted(wanted)
        return np.asarray(at[own[at] == wanted])

    def delete(self, doc_ids: Array) -> None:
        if len(doc_ids):
            self.deleted_mask = np.zeros(self.size, bool) if self.deleted_mask is None else self.deleted_mask.copy()
            self.deleted_mask[doc_ids] = True

    def live(self, doc_ids: Array | None = None) -> Array:
        """Return the doc IDs without those of deleted documents. None stands for all doc IDs."""
        if doc_ids is None:
            return cached_arange(self.size) if self.deleted_mask is None else (~self.deleted_mask).nonzero()[0]
        return doc_ids if self.deleted_mask is None else doc_ids[~self.deleted_mask[doc_ids]]
