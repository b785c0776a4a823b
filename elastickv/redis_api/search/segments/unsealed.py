"""Rows as a segment. Each column and dictionary is made when it is needed first, and stays with the rows."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import compress, count, filterfalse
from typing import Any, Final, TypeVar

import numpy as np

from elastickv.kv.keyspace import u64
from elastickv.kv.views.view import View
from elastickv.redis_api.search.analysis.stemming import stems_of
from elastickv.redis_api.search.analysis.tokenizer import as_tag, tags_of, words_in_language, words_of
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import TEXT_SEPARATOR
from elastickv.redis_api.search.rows.layout import ROW, SEGMENT_VERSION, existing
from elastickv.redis_api.search.rows.row import LINK, Row, decode_row
from elastickv.redis_api.search.rows.sort_values import sort_head
from elastickv.redis_api.search.schema.definition import CHINESE, GEO, GEOSHAPE, TAG, VECTOR, Definition, Field
from elastickv.redis_api.search.schema.letters import folded
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array, cached_arange, mask_of, runs, steps_for
from elastickv.redis_api.search.segments.postings import Page, TermDictionary, inverted
from elastickv.redis_api.search.segments.scanning import TextScanner
from elastickv.redis_api.search.segments.segment import EMPTY_COLUMN, ORDER_WORDS, Column, Component, Segment, column_of
from elastickv.redis_api.search.segments.vectors import (
    CENTRE,
    Codes,
    CodesInMemory,
    centres_of,
    origin_of,
    quantize_residuals,
    rows_per_piece,
    vectors_in,
)
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

GAP: Final = 100
"""The positions between two strings of one JSON field, so that no phrase reaches from one into the other."""
_COORDINATES: Final = {GEO: 2, GEOSHAPE: 4}
_TERMS_PER_STEP: Final = 4
_TEXT_START: Final = b"_0_"
"""A word that marks where each of several joined texts begins."""


class Rows:
    """Successive rows, without the removals among them."""

    def __init__(self, rows: list[Row], replaced: list[int], size_bytes: int) -> None:
        self.rows = rows
        self.replaced: Array = np.array(replaced, np.intp)
        """The numbers of the earlier rows that these rows and the removals have replaced."""
        self.size_bytes = size_bytes
        self.first_deadline = min([time for row in rows for time in (row.expires, row.changes) if time], default=0)
        self.made: dict[tuple[str, int], Any] = {}


def read_rows(view: View, index: Index, first: int, end: int) -> Rows:
    rows, replaced, size = [], [], 0
    prefix, fields = index.prefix + ROW, len(index.definition.fields)
    view.expect(prefix + u64(number) for number in range(first, end))
    for number in range(first, end):
        record = existing(view, prefix + u64(number))
        size += len(record)
        if former := LINK.unpack_from(record)[1]:
            replaced.append(former)
        if (row := decode_row(number, record, fields)) is not None:
            rows.append(row)
    view.count((end - first) * (2 + fields // 8))
    return Rows(rows, replaced, size)


@dataclass(frozen=True, slots=True)
class _Occurrences:
    """The words or tags of one field, in the order of their documents."""

    terms: list[bytes]
    term_ids: Array
    doc_ids: Array
    positions: Array


class _Collector:
    def __init__(self, view: View) -> None:
        self._view = view
        self._ids: defaultdict[bytes, int] = defaultdict(count().__next__)
        self._waiting: list[bytes] = []
        self._arrays: list[Array] = [EMPTY_ARRAY]
        self._runs: list[tuple[int, int, int]] = []

    def add(self, terms: list[bytes], doc_id: int, position: int) -> None:
        self._runs.append((doc_id, position, len(terms)))
        self.extend(terms)

    def extend(self, terms: list[bytes]) -> None:
        self._waiting += terms
        self._view.count(1 + len(terms) // _TERMS_PER_STEP)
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
        doc_ids, positions, sizes = np.array(self._runs, np.intp).reshape(-1, 3).T
        return _Occurrences(*self.numbered(), np.repeat(doc_ids, sizes), runs(positions, sizes))


class UnsealedSegment(Segment):
    def __init__(
        self, view: View, definition: Definition, rows: Rows, centres: dict[Field, Array] | None = None
    ) -> None:
        """There must be at least one row. Vectors for which `centres` has nothing get a centre of their own."""
        self._view = view
        self._definition = definition
        self._rows = rows.rows
        self._centres = centres or {}
        self._made = {} if centres else rows.made
        self.version = SEGMENT_VERSION
        self.size = len(rows.rows)
        self.first, self.last = rows.rows[0].number, rows.rows[-1].number
        self.first_deadline = rows.first_deadline

    def _once(self, what: str, field: Field | None, make: Callable[[], T]) -> T:
        key = (what, -1 if field is None else field.number)
        made: T | None = self._made.get(key)
        if made is None:
            self._view.count(16 + self.size // 4)
            made = self._made[key] = make()
        return made

    def derived(self, name: str, compute: Callable[[], Array]) -> Array:
        return self._once(name, None, compute)

    def _parts(self, field: Field) -> tuple[list[bytes], Array]:
        """The parts of the rows that have the field, and the doc IDs of these rows."""
        at = field.number + 1
        parts = [part for row in self._rows if (part := row.parts[at]) is not None]
        if len(parts) == self.size:
            return parts, cached_arange(self.size)
        return parts, np.array([row.parts[at] is not None for row in self._rows]).nonzero()[0]

    def _texts(self, part: bytes) -> list[bytes]:
        return part.split(TEXT_SEPARATOR) if self._definition.on_json else [part]

    def keys(self, doc_ids: list[int]) -> list[bytes]:
        return [self._rows[doc_id].parts[0] or b"" for doc_id in doc_ids]

    # columns

    def column(self, component: Component, field: Field | None = None) -> Column:
        return self._once(
            component, field, lambda: self._of_rows(component) if field is None else self._of_field(component, field)
        )

    def _of_rows(self, component: Component) -> Column:
        if component is Component.NUMBERS:
            return Column(np.array([row.number for row in self._rows], np.intp), cached_arange(self.size), True)
        if component is Component.LENGTHS:
            lengths = np.zeros(self.size)
            for field in self._definition.text_fields:
                words = np.bincount(self._occurrences(field).doc_ids, minlength=self.size)
                lengths += words * field.weight
            return Column(lengths, cached_arange(self.size), True)
        if not self.first_deadline:
            return EMPTY_COLUMN
        times = np.array(
            [row.expires if component is Component.EXPIRES else row.changes for row in self._rows], np.intp
        )
        return column_of(times[times > 0], times.nonzero()[0], self.size)

    def _of_field(self, component: Component, field: Field) -> Column:
        if component is Component.VALUES and field.type == VECTOR:
            return self._vectors(field)[0]
        parts, doc_ids = self._parts(field)
        if component is Component.PRESENT:
            return column_of(np.ones(len(parts), np.intp), doc_ids, self.size)
        if component is Component.ORDER:
            heads = [sort_head(field, part, 8 * ORDER_WORDS) for part in parts]
            words = np.frombuffer(b"".join(heads), ">u8").astype("<u8").reshape(-1, ORDER_WORDS)
            return column_of(words, doc_ids, self.size)
        values = np.frombuffer(b"".join(parts), "<f8")
        values = values.reshape(-1, _COORDINATES[field.type]) if field.type in _COORDINATES else values
        if len(values) > len(parts):
            doc_ids = np.repeat(doc_ids, [len(part) // values[0].nbytes for part in parts])
        return column_of(values, doc_ids, self.size)

    def codes(self, field: Field, cached: bool) -> Codes:
        return self._vectors(field)[1]

    def centres(self, field: Field) -> Array:
        return self._vectors(field)[2]

    def _vectors(self, field: Field) -> tuple[Column, Codes, Array]:
        return self._once("vectors", field, lambda: self._encode_vectors(field))

    def _encode_vectors(self, field: Field) -> tuple[Column, Codes, Array]:
        parts, doc_ids = self._parts(field)
        packed, piece_bytes = b"".join(parts), rows_per_piece(field) * field.vector_bytes
        centres = self._centres.get(field)
        pieces, masks = [], []
        for start in range(0, len(packed), piece_bytes):
            vectors, squares = vectors_in(field, packed[start : start + piece_bytes])
            masks.append(usable := np.isfinite(squares))
            vectors, squares = vectors[usable], squares[usable]
            if len(vectors):
                centres = centres_of(field, vectors) if centres is None else centres
                pieces.append(quantize_residuals(field, vectors, squares, centres))
            self._view.count(6 * steps_for(vectors))
        if not pieces:
            return EMPTY_COLUMN, CodesInMemory(EMPTY_ARRAY), origin_of(field)
        codes, factors = map(np.concatenate, zip(*pieces, strict=True))
        doc_ids = np.repeat(doc_ids, [len(part) // field.vector_bytes for part in parts])[np.concatenate(masks)]
        used = origin_of(field)
        if centres is not None and factors[:, CENTRE].any():
            used = np.concatenate([used, centres])
        return column_of(factors, doc_ids, self.size), CodesInMemory(codes), used

    # dictionaries

    def dictionary(self, component: Component, field: Field) -> TermDictionary:
        return self._once(component, field, lambda: self._invert(component, field))

    def find(self, component: Component, field: Field, term: bytes) -> tuple[Page, int] | None:
        if field.type != TAG and component is not Component.SOUNDS and (component, field.number) not in self._made:
            scanner = self._once("scanner", field, lambda: TextScanner(self._definition, *self._parts(field)))
            page = scanner.page_of(self._view, term, component is Component.STEMS)
            if page is not None:
                return (page, 0) if page.terms else None
        return super().find(component, field, term)

    def _invert(self, component: Component, field: Field) -> TermDictionary:
        found = self._tags(field) if field.type == TAG else self._occurrences(field)
        terms, term_ids = found.terms, found.term_ids
        if field.ignores_case and not all(map(bytes.isascii, terms)):
            terms, term_ids = self._mapped(terms, term_ids, lambda words: folded(b"\0".join(words)).split(b"\0"))
        if component is Component.STEMS:
            terms, term_ids = self._stemmed(terms, term_ids, found.doc_ids)
        elif component is Component.SOUNDS:
            from elastickv.redis_api.search.analysis.phonetics import phonetic_codes

            terms, term_ids = self._mapped(terms, term_ids, phonetic_codes)
        return inverted(self._view, terms, term_ids, found.doc_ids, None if field.type == TAG else found.positions)

    def _languages(self) -> list[bytes]:
        """Return the language of each document."""
        field = self._definition.language_field
        return [self._definition.language] * self.size if field is None else self._parts(field)[0]

    def _stemmed(self, terms: list[bytes], term_ids: Array, doc_ids: Array) -> tuple[list[bytes], Array]:
        """Replace each word by its stem in the language of its document."""
        if self._definition.language_field is None:
            return self._mapped(terms, term_ids, partial(stems_of, self._definition.language))
        languages, stem_ids = self._languages(), np.empty_like(term_ids)
        all_stems: list[bytes] = []
        for language in dict.fromkeys(languages):
            in_language = np.array([other == language for other in languages])[doc_ids]
            is_used = mask_of(term_ids[in_language], len(terms))
            words, word_ids = list(compress(terms, is_used.tolist())), is_used.cumsum()[term_ids[in_language]] - 1
            stems, ids = self._mapped(words, word_ids, partial(stems_of, language))
            stem_ids[in_language] = ids + len(all_stems)
            all_stems += stems
            self._view.count(4 * steps_for(term_ids))
        return self._mapped(all_stems, stem_ids, list)  # two languages may have the same stem

    def _mapped(
        self, terms: list[bytes], term_ids: Array, convert: Callable[[list[bytes]], list[bytes]]
    ) -> tuple[list[bytes], Array]:
        """Replace each term by another one, which several terms may share."""
        converted = _Collector(self._view)
        for start in range(0, len(terms), THRESHOLDS.page_terms):
            words = terms[start : start + THRESHOLDS.page_terms]
            converted.extend(convert(words))
            self._view.count(len(words))
        new_terms, new_ids = converted.numbered()
        return new_terms, new_ids[term_ids]

    def _occurrences(self, field: Field) -> _Occurrences:
        return self._once("words", field, lambda: self._words(field))

    def _words(self, field: Field) -> _Occurrences:
        collector, is_stop_word = _Collector(self._view), self._definition.stop_words.__contains__
        parts, doc_ids = self._parts(field)
        languages = self._languages()
        if CHINESE not in languages and (found := self._words_of_short_texts(field, parts, doc_ids)) is not None:
            return found
        for part, doc_id in zip(parts, doc_ids.tolist(), strict=True):
            position = 0
            for text in self._texts(part):
                if not text and b"INDEXEMPTY" in field.flags:
                    collector.add([b""], doc_id, position)
                for size, all_words in words_in_language(text, languages[doc_id]):
                    words = list(filterfalse(is_stop_word, all_words))
                    collector.add(words, doc_id, position)
                    position += len(words)
                    self._view.count(size >> 6)
                position += GAP
        return collector.occurrences()

    def _words_of_short_texts(self, field: Field, parts: list[bytes], doc_ids: Array) -> _Occurrences | None:
        """Split all texts with one call, which takes a third of the time. Return None if they need more care."""
        if not parts or sum(map(len, parts)) > THRESHOLDS.text_piece_bytes or b"INDEXEMPTY" in field.flags:
            return None
        joined = (b" %b " % _TEXT_START).join([b"", *parts])
        if TEXT_SEPARATOR in joined or b"\\" in joined:
            return None
        collector = _Collector(self._view)
        collector.extend(list(filterfalse(self._definition.stop_words.__contains__, words_of(joined))))
        terms, term_ids = collector.numbered()
        is_start = term_ids == 0
        starts, words = is_start.nonzero()[0], (~is_start).nonzero()[0]
        if len(starts) != len(parts) or terms[0] != _TEXT_START:  # a text or a stop word has the same word
            return None
        texts = is_start.cumsum()[words] - 1
        return _Occurrences(terms[1:], term_ids[words] - 1, doc_ids[texts], words - starts[texts] - 1)

    def _tags(self, field: Field) -> _Occurrences:
        collector = _Collector(self._view)
        parts, doc_ids = self._parts(field)
        keeps_empty = b"INDEXEMPTY" in field.flags
        joined = b"\1".join(parts)
        if len(joined) <= THRESHOLDS.text_piece_bytes and joined.count(b"\1") == len(parts) - 1:  # all at once
            for separator in filter(None, (field.separator, TEXT_SEPARATOR * self._definition.on_json)):
                if separator in joined:
                    parts = [part.replace(separator, b"\1") for part in parts]
                    joined = b"\1".join(parts)
            tags = list(map(bytes.strip, as_tag(field, joined).split(b"\1")))
            if len(tags) > len(parts):
                doc_ids = np.repeat(doc_ids, [part.count(1) + 1 for part in parts])
            if not (keeps_empty or all(tags)):
                doc_ids, tags = doc_ids[list(map(bool, tags))], list(filter(None, tags))
            collector.extend(tags)
            return _Occurrences(*collector.numbered(), doc_ids, EMPTY_ARRAY)
        for part, doc_id in zip(parts, doc_ids.tolist(), strict=True):
            for text in self._texts(part):
                for tags in tags_of(field, text):
                    collector.add(tags if keeps_empty else list(filter(None, tags)), doc_id, 0)
        return collector.occurrences()
