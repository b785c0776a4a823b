"""Rows as a segment. Each column and dictionary is made when it is needed first, and stays with the rows."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from itertools import count, filterfalse
from typing import Any, Final, TypeVar

import numpy as np

from elastickv.kv.keyspace import u64
from elastickv.kv.view import View
from elastickv.redis_api.search.query.words import as_tag, tags_of, words_in_pieces
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import BETWEEN_TEXTS
from elastickv.redis_api.search.rows.layout import ROW, existing
from elastickv.redis_api.search.rows.row import LINK, Row, decode_row
from elastickv.redis_api.search.rows.sort_values import sort_head
from elastickv.redis_api.search.schema.definition import GEO, TAG, VECTOR, Definition, Field
from elastickv.redis_api.search.segments.arrays import NOTHING, Array, counting, runs, steps_for
from elastickv.redis_api.search.segments.pages import Dictionary, inverted
from elastickv.redis_api.search.segments.segment import EMPTY_COLUMN, ORDER_WORDS, Column, Part, Segment, column_of
from elastickv.redis_api.search.segments.stemming import stems_of
from elastickv.redis_api.search.segments.vectors import Codes, CodesInMemory, encoded, rows_per_piece, vectors_in
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

GAP: Final = 100
"""The places between two strings of one JSON field, so that no phrase reaches from one into the other."""
_TERMS_PER_STEP: Final = 4


class Rows:
    """Successive rows, without the removals among them."""

    def __init__(self, rows: list[Row], replaced: list[int], size_bytes: int) -> None:
        self.rows = rows
        self.replaced: Array = np.array(replaced, np.intp)
        """The numbers of the earlier rows that all of them have replaced or removed."""
        self.size_bytes = size_bytes
        self.first_deadline = min([time for row in rows for time in (row.expires, row.changes) if time], default=0)
        self.made: dict[tuple[str, int], Any] = {}


def read_rows(view: View, index: Index, first: int, end: int) -> Rows:
    rows, replaced, size = [], [], 0
    prefix, fields = index.prefix + ROW, len(index.definition.fields)
    for number in range(first, end):
        record = existing(view, prefix + u64(number))
        size += len(record)
        if former := LINK.unpack_from(record)[1]:
            replaced.append(former)
        if (row := decode_row(number, record, fields)) is not None:
            rows.append(row)
    view.step((end - first) * (2 + fields // 8))
    return Rows(rows, replaced, size)


@dataclass(frozen=True, slots=True)
class _Occurrences:
    """The words or tags of one field, in the order of their documents."""

    terms: list[bytes]
    term_ids: Array
    owners: Array
    places: Array


class _Collector:
    def __init__(self, view: View) -> None:
        self._view = view
        self._ids: defaultdict[bytes, int] = defaultdict(count().__next__)
        self._waiting: list[bytes] = []
        self._arrays: list[Array] = [NOTHING]
        self._runs: list[tuple[int, int, int]] = []

    def add(self, terms: list[bytes], owner: int, place: int) -> None:
        self._runs.append((owner, place, len(terms)))
        self.extend(terms)

    def extend(self, terms: list[bytes]) -> None:
        self._waiting += terms
        self._view.step(1 + len(terms) // _TERMS_PER_STEP)
        if len(self._waiting) >= THRESHOLDS.sorted_at_once:
            self._number_waiting()

    def _number_waiting(self) -> None:
        self._arrays.append(np.fromiter(map(self._ids.__getitem__, self._waiting), np.intp, len(self._waiting)))
        self._waiting.clear()

    def numbered(self) -> tuple[list[bytes], Array]:
        """The distinct terms, and the index of each occurrence among them."""
        self._number_waiting()
        return list(self._ids), np.concatenate(self._arrays)

    def occurrences(self) -> _Occurrences:
        owners, places, sizes = np.array(self._runs, np.intp).reshape(-1, 3).T
        return _Occurrences(*self.numbered(), np.repeat(owners, sizes), runs(places, sizes))


class UnsealedSegment(Segment):
    def __init__(self, view: View, definition: Definition, rows: Rows) -> None:
        """There must be at least one row."""
        self._view = view
        self._definition = definition
        self._rows = rows.rows
        self._made = rows.made
        self.size = len(rows.rows)
        self.first, self.last = rows.rows[0].number, rows.rows[-1].number
        self.first_deadline = rows.first_deadline

    def _once(self, what: str, field: Field | None, make: Callable[[], T]) -> T:
        key = (what, -1 if field is None else field.number)
        made: T | None = self._made.get(key)
        if made is None:
            self._view.step(16 + self.size // 4)
            made = self._made[key] = make()
        return made

    def _parts(self, field: Field) -> tuple[list[bytes], Array]:
        """The parts of the rows that have the field, and the positions of these rows."""
        at = field.number + 1
        parts = [part for row in self._rows if (part := row.parts[at]) is not None]
        if len(parts) == self.size:
            return parts, counting(self.size)
        return parts, np.array([row.parts[at] is not None for row in self._rows]).nonzero()[0]

    def _texts(self, part: bytes) -> list[bytes]:
        return part.split(BETWEEN_TEXTS) if self._definition.on_json else [part]

    def keys(self, positions: list[int]) -> list[bytes]:
        return [self._rows[position].parts[0] or b"" for position in positions]

    # columns

    def column(self, part: Part, field: Field | None = None) -> Column:
        return self._once(part, field, lambda: self._of_rows(part) if field is None else self._of_field(part, field))

    def _of_rows(self, part: Part) -> Column:
        if part is Part.NUMBERS:
            return Column(np.array([row.number for row in self._rows], np.intp), counting(self.size), True)
        if part is Part.LENGTHS:
            lengths = np.zeros(self.size, np.intp)
            for field in self._definition.text_fields:
                lengths += np.bincount(self._occurrences(field).owners, minlength=self.size)
            return Column(lengths, counting(self.size), True)
        if not self.first_deadline:
            return EMPTY_COLUMN
        times = np.array([row.expires if part is Part.EXPIRES else row.changes for row in self._rows], np.intp)
        return column_of(times[times > 0], times.nonzero()[0], self.size)

    def _of_field(self, part: Part, field: Field) -> Column:
        if part is Part.VALUES and field.type == VECTOR:
            return self._vectors(field)[0]
        parts, owners = self._parts(field)
        if part is Part.PRESENT:
            return column_of(np.ones(len(parts), np.intp), owners, self.size)
        if part is Part.ORDER:
            heads = [sort_head(field, one, 8 * ORDER_WORDS) for one in parts]
            words = np.frombuffer(b"".join(heads), ">u8").astype("<u8").reshape(-1, ORDER_WORDS)
            return column_of(words, owners, self.size)
        values = np.frombuffer(b"".join(parts), "<f8")
        values = values.reshape(-1, 2) if field.type == GEO else values
        if len(values) > len(parts):
            owners = np.repeat(owners, [len(one) // values[0].nbytes for one in parts])
        return column_of(values, owners, self.size)

    def codes(self, field: Field, cached: bool) -> Codes:
        return self._vectors(field)[1]

    def _vectors(self, field: Field) -> tuple[Column, Codes]:
        return self._once("vectors", field, lambda: self._encode_vectors(field))

    def _encode_vectors(self, field: Field) -> tuple[Column, Codes]:
        parts, owners = self._parts(field)
        if not parts:
            return EMPTY_COLUMN, CodesInMemory(NOTHING)
        packed, piece_bytes = b"".join(parts), rows_per_piece(field) * field.vector_bytes
        pieces = []
        for start in range(0, len(packed), piece_bytes):
            vectors, squares = vectors_in(field, packed[start : start + piece_bytes])
            usable = np.isfinite(squares)
            pieces.append((*encoded(vectors[usable], squares[usable]), usable))
            self._view.step(4 * steps_for(vectors))
        codes, factors, usable = map(np.concatenate, zip(*pieces, strict=True))
        owners = np.repeat(owners, [len(one) // field.vector_bytes for one in parts])[usable]
        return column_of(factors, owners, self.size), CodesInMemory(codes)

    # dictionaries

    def dictionary(self, part: Part, field: Field) -> Dictionary:
        return self._once(part, field, lambda: self._invert(part, field))

    def _invert(self, part: Part, field: Field) -> Dictionary:
        found = self._tags(field) if field.type == TAG else self._occurrences(field)
        terms, term_ids = found.terms, found.term_ids
        if part is Part.STEMS:
            stems = _Collector(self._view)
            for start in range(0, len(terms), THRESHOLDS.page_terms):
                words = terms[start : start + THRESHOLDS.page_terms]
                stems.extend(stems_of(self._definition.language, words))
                self._view.step(len(words))
            terms, stem_ids = stems.numbered()
            term_ids = stem_ids[term_ids]
        return inverted(self._view, terms, term_ids, found.owners, None if field.type == TAG else found.places)

    def _occurrences(self, field: Field) -> _Occurrences:
        return self._once("words", field, lambda: self._words(field))

    def _words(self, field: Field) -> _Occurrences:
        collector, is_stop_word = _Collector(self._view), self._definition.stop_words.__contains__
        parts, owners = self._parts(field)
        for part, owner in zip(parts, owners.tolist(), strict=True):
            place = 0
            for text in self._texts(part):
                if not text and b"INDEXEMPTY" in field.flags:
                    collector.add([b""], owner, place)
                for size, all_words in words_in_pieces(text):
                    words = list(filterfalse(is_stop_word, all_words))
                    collector.add(words, owner, place)
                    place += len(words)
                    self._view.step(size >> 6)
                place += GAP
        return collector.occurrences()

    def _tags(self, field: Field) -> _Occurrences:
        collector = _Collector(self._view)
        parts, owners = self._parts(field)
        keeps_empty = b"INDEXEMPTY" in field.flags
        joined = b"\1".join(parts)
        if len(joined) <= THRESHOLDS.text_piece_bytes and joined.count(b"\1") == len(parts) - 1:  # all at once
            for separator in filter(None, (field.separator, BETWEEN_TEXTS * self._definition.on_json)):
                if separator in joined:
                    parts = [part.replace(separator, b"\1") for part in parts]
                    joined = b"\1".join(parts)
            tags = list(map(bytes.strip, as_tag(field, joined).split(b"\1")))
            if len(tags) > len(parts):
                owners = np.repeat(owners, [part.count(1) + 1 for part in parts])
            if not (keeps_empty or all(tags)):
                owners, tags = owners[list(map(bool, tags))], list(filter(None, tags))
            collector.extend(tags)
            return _Occurrences(*collector.numbered(), owners, NOTHING)
        for part, owner in zip(parts, owners.tolist(), strict=True):
            for text in self._texts(part):
                for tags in tags_of(field, text):
                    collector.add(tags if keeps_empty else list(filter(None, tags)), owner, 0)
        return collector.occurrences()
