"""Reads a sealed segment. It is one sequence of bytes, which is stored in chunks, and ends with its directory.

The directory is a JSON object. A name such as `terms3` consists of a `Component` and the number of a field. A *span*
is [offset, bytes], and an *array* [offset, bytes, type, shape] with a type of numpy such as "<u2".

    keys          [the span of all keys, the array of their lengths]
    a column      [the array of values, the array of doc IDs or null if it is dense]
    a dictionary  [the span of its first terms, the array of its pages]
    codes3        the offset of the codes of field 3
    centres3      the array of its centres, without the origin
    signs3        [the arrays of `vectors.Signs`]

Terms are joined by zero bytes. A page consists of its terms, the number of postings of each term, and the doc IDs,
term frequencies and positions of the postings. Its row in the array of pages has its offset, the bytes of these five
parts, and the bytes of one number in each of the last four.

Columns and dictionaries without content are left out.

A segment of version 1 differs from one of version 0 in three ways: its terms are case-folded (`letters.folded`), its
lengths are weighted, and its vectors have centres (`vectors`).
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Hashable, Iterable, Iterator
from itertools import groupby
from typing import Any, Final, TypeVar

import numpy as np
import orjson

from elastickv.kv.keyspace import u32
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.search.cache import Cache
from elastickv.redis_api.search.rows.layout import CHUNK, DELETED, SegmentEntry, existing, prefix_of
from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.segments.arrays import Array, cached_arange, starts_of
from elastickv.redis_api.search.segments.postings import Page, PagesInMemory, TermDictionary
from elastickv.redis_api.search.segments.segment import EMPTY_COLUMN, Column, Component, Segment
from elastickv.redis_api.search.segments.vectors import Codes, Signs, code_type, origin_of
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

KEYS: Final = "keys"
CODES: Final = "codes"
CENTRES: Final = "centres"
SIGNS: Final = "signs"
_TERM_BYTES: Final = 56
"""The memory of a term in a list, besides its text."""
_MERGED_AHEAD_CHUNKS: Final = 16
"""A merge reads its sources in order, so it fetches this many further chunks with a cold one."""
_NO_DICTIONARY: Final = PagesInMemory([])


def name_of(component: str, field: Field | None) -> str:
    return str(component) if field is None else f"{component}{field.number}"


class _Chunks:
    def __init__(self, view: View, entry: SegmentEntry, ahead_chunks: int) -> None:
        self._view = view
        self._ahead_bytes, self._size_bytes = ahead_chunks * entry.chunk_bytes, entry.size_bytes
        self._prefix = prefix_of(entry.incarnation) + CHUNK
        self._chunk_bytes = entry.chunk_bytes
        self._last = (-1, b"")

    def key_at(self, offset: int) -> bytes:
        return self._prefix + u32(offset // self._chunk_bytes)

    def expect(self, offsets: Iterable[int]) -> None:
        """Have the chunks with these offsets fetched together, if one of them needs the disk."""
        self._view.expect(key for key, _ in groupby(map(self.key_at, offsets)))

    def read(self, offset: int, size: int) -> bytes:
        self._view.will_read(size // THRESHOLDS.bytes_per_unit)
        pieces = []
        number, start = divmod(offset, self._chunk_bytes)
        if self._view.cold.is_active and start + size + self._ahead_bytes > self._chunk_bytes:
            end = min(offset + size + self._ahead_bytes, self._size_bytes)
            self.expect(range(offset - start, end, self._chunk_bytes))
        while size:
            if number != self._last[0]:
                self._last = (number, existing(self._view, self._prefix + u32(number)))
            pieces.append(self._last[1][start : start + size])
            number, start, size = number + 1, 0, size - len(pieces[-1])
        return b"".join(pieces)

    def array(self, offset: int, size: int, type: str, shape: list[int]) -> Array:
        return np.frombuffer(self.read(offset, size), type).reshape(shape)


class StoredSegment(Segment):
    def __init__(self, view: View, cache: Cache | None, entry: SegmentEntry) -> None:
        """A merge reads everything once, and has no cache."""
        self._view = view
        self._cache = cache
        self.entry = entry
        self.size, self.first, self.last = entry.size, entry.first, entry.last
        self.first_deadline = entry.first_deadline
        self.version = entry.version
        self._chunks: _Chunks | None = None
        self._own: dict[Hashable, Any] = {}

    @property
    def chunks(self) -> _Chunks:
        if self._chunks is None:
            self._chunks = _Chunks(self._view, self.entry, _MERGED_AHEAD_CHUNKS if self._cache is None else 0)
        return self._chunks

    def first_records(self) -> Iterator[bytes]:
        """Yield the keys of the records that any use of the segment reads, unless the cache has their content."""
        entry, cache = self.entry, self._cache
        if cache is None or cache.get((entry.digest, "")) is None:
            yield self.chunks.key_at(entry.directory_at)
        if entry.deleted and (cache is None or cache.get((entry.digest, DELETED), entry.deleted_digest) is None):
            yield prefix_of(entry.incarnation) + DELETED

    def cached(self, name: Hashable, load: Callable[..., tuple[T, int]], *arguments: Any) -> T:
        """Return a cached value. On a miss, `load` returns the value and its size in memory."""
        if self._cache is None:
            return load(*arguments)[0]
        key = (self.entry.digest, name)
        value: T | None = self._cache.get(key)
        if value is None:
            value, size = load(*arguments)
            self._cache.put(key, value, size)
        return value

    def _kept(self, name: str, load: Callable[..., tuple[T, int]], *arguments: Any) -> T:
        """Like `cached`, but also keeps the value for this request, so that a small cache causes no repeated reads."""
        value: T | None = self._own.get(name)
        if value is None:
            value = self._own[name] = self.cached(name, load, *arguments)
        return value

    def _listed(self, name: str) -> Any:
        return self._kept("", self._load_directory).get(name)

    def _load_directory(self) -> tuple[dict[str, Any], int]:
        text = self.chunks.read(self.entry.directory_at, self.entry.size_bytes - self.entry.directory_at)
        return orjson.loads(text), 8 * len(text)

    def read_deleted(self) -> None:
        """Set `deleted_mask` to the documents that sealed rows have replaced or removed."""
        entry, key = self.entry, (self.entry.digest, DELETED)
        self.deleted_mask = (
            self._cache.get(key, entry.deleted_digest) if self._cache is not None and entry.deleted else None
        )
        if self.deleted_mask is None and entry.deleted:
            packed = zlib.decompress(existing(self._view, prefix_of(entry.incarnation) + DELETED))
            self.deleted_mask = np.unpackbits(np.frombuffer(packed, np.uint8), count=self.size).view(bool)
            self._view.count(self.size >> 9)
            if self._cache is not None:
                self._cache.put(key, self.deleted_mask, self.size, entry.deleted_digest)

    def column(self, component: Component, field: Field | None = None) -> Column:
        name = name_of(component, field)
        return self.cached(name, self._load_column, name)

    def _load_column(self, name: str) -> tuple[Column, int]:
        listed = self._listed(name)
        if name == Component.LENGTHS and (listed is None or listed[1] is not None):
            return self._load_partial_lengths(listed)
        if listed is None:
            return EMPTY_COLUMN, 0
        values = self.chunks.array(*listed[0])
        if listed[1] is None:
            return Column(values, cached_arange(self.size), True), values.nbytes
        doc_ids = self.chunks.array(*listed[1]).astype(np.intp)
        return Column(values, doc_ids, False), values.nbytes + doc_ids.nbytes

    def _load_partial_lengths(self, listed: Any) -> tuple[Column, int]:
        """Documents that were sealed before FT.ALTER added the first TEXT field have no stored length."""
        lengths = np.zeros(self.size, np.intp)
        if listed is not None:
            lengths[self.chunks.array(*listed[1])] = self.chunks.array(*listed[0])
        return Column(lengths, cached_arange(self.size), True), lengths.nbytes

    def derived(self, name: str, compute: Callable[[], Array]) -> Array:
        return self._kept(name, lambda: (array := compute(), array.nbytes))

    def keys(self, doc_ids: list[int]) -> list[bytes]:
        starts = self._kept(KEYS, self._load_key_starts)
        self._view.count(len(doc_ids))
        if len(doc_ids) > 1 and doc_ids == sorted(doc_ids) and doc_ids[-1] - doc_ids[0] < 4 * len(doc_ids):
            at = starts[doc_ids[0] : doc_ids[-1] + 2].tolist()
            base, first, near = at[0], doc_ids[0], self.chunks.read(at[0], at[-1] - at[0])
            return [near[at[doc_id - first] - base : at[doc_id - first + 1] - base] for doc_id in doc_ids]
        if len(doc_ids) > 1:
            self.chunks.expect(map(starts.item, doc_ids))
        return [
            self.chunks.read(starts.item(doc_id), starts.item(doc_id + 1) - starts.item(doc_id)) for doc_id in doc_ids
        ]

    def _load_key_starts(self) -> tuple[Array, int]:
        (offset, _), lengths = self._listed(KEYS)
        starts = starts_of(self.chunks.array(*lengths)) + offset
        return starts, starts.nbytes

    def dictionary(self, component: Component, field: Field) -> TermDictionary:
        name = name_of(component, field)
        firsts, rows = self.cached(name, self._load_dictionary, name)
        return _StoredTermDictionary(self, name, firsts, rows) if firsts else _NO_DICTIONARY

    def _load_dictionary(self, name: str) -> tuple[tuple[list[bytes], Any], int]:
        listed = self._listed(name)
        if listed is None:
            return ([], None), 0
        firsts, rows = self.chunks.read(*listed[0]).split(b"\0"), self.chunks.array(*listed[1])
        return (firsts, rows), listed[0][1] + _TERM_BYTES * len(firsts) + rows.nbytes

    def codes(self, field: Field, cached: bool) -> Codes:
        rows = len(self.column(Component.VALUES, field).values)
        return _StoredCodes(self, self._listed(name_of(CODES, field)), rows, field, cached)

    def centres(self, field: Field) -> Array:
        name = name_of(CENTRES, field)

        def load() -> Array:
            listed, origin = self._listed(name), origin_of(field)
            return origin if listed is None else np.concatenate([origin, self.chunks.array(*listed)])

        return self.derived(name, load)

    def signs(self, field: Field) -> Signs | None:
        name = name_of(SIGNS, field)
        return None if self._listed(name) is None else self.cached(name, self._load_signs, name)

    def _load_signs(self, name: str) -> tuple[Signs, int]:
        arrays = [self.chunks.array(*listed) for listed in self._listed(name)]
        return Signs(*arrays), sum([array.nbytes for array in arrays])


def expect_first_records(view: View, segments: list[StoredSegment]) -> None:
    view.expect(key for segment in segments for key in segment.first_records())


class _StoredTermDictionary(TermDictionary):
    def __init__(self, segment: StoredSegment, name: str, firsts: list[bytes], rows: Array) -> None:
        self._segment = segment
        self._name = name
        self.firsts = firsts
        self._rows = rows

    def page(self, number: int) -> Page:
        return self._segment.cached((self._name, number), self._load_page, number)

    def _load_page(self, number: int) -> tuple[Page, int]:
        offset, at, *rest = self._rows[number].tolist()
        data = self._segment.chunks.read(offset, at + sum(rest[:4]))
        terms, arrays = data[:at].split(b"\0"), []
        for size, width in zip(rest[:4], rest[4:], strict=True):
            arrays.append(np.frombuffer(data, f"<u{width}", size // width, at))
            at += size
        page = Page(terms, starts_of(arrays[0]), *arrays[1:])
        return page, 2 * len(data) + (_TERM_BYTES + 8) * len(terms) + 8 * len(page.term_freqs)

    def terms(self, number: int) -> list[bytes]:
        return self._segment.cached((self._name, number, "terms"), self._load_terms, number)

    def _load_terms(self, number: int) -> tuple[list[bytes], int]:
        data = self._segment.chunks.read(*self._rows[number, :2].tolist())
        terms = data.split(b"\0")
        return terms, len(data) + _TERM_BYTES * len(terms)


class _StoredCodes(Codes):
    def __init__(self, segment: StoredSegment, offset: int, rows: int, field: Field, cached: bool) -> None:
        self._segment = segment
        self._offset = offset
        self._rows = rows
        self._type = np.dtype((code_type(field, segment.version), (field.dimensions,)))
        self._cached = cached
        self._page_rows = max(1, THRESHOLDS.code_page_bytes // self._type.itemsize)

    def _read(self, start: int, stop: int) -> Array:
        size = self._type.itemsize
        return np.frombuffer(self._segment.chunks.read(self._offset + start * size, (stop - start) * size), self._type)

    def _page(self, start: int) -> Array:
        return self._segment.cached((CODES, self._offset, start, self._page_rows), self._load_page, start)

    def _load_page(self, start: int) -> tuple[Array, int]:
        page = self._read(start, min(start + self._page_rows, self._rows))
        return page, page.nbytes

    def between(self, start: int, stop: int) -> Array:
        stop = min(stop, self._rows)
        if not self._cached:
            return self._read(start, stop)
        firsts = range(start - start % self._page_rows, stop, self._page_rows)
        pieces = [self._page(first)[max(0, start - first) : stop - first] for first in firsts]
        return pieces[0] if len(pieces) == 1 else np.concatenate(pieces)

    def at(self, rows: Array) -> Array:
        if not self._cached:
            reached("the codes of vectors are too many for the cache")
            size, read = self._type.itemsize, self._segment.chunks.read
            self._segment.chunks.expect(self._offset + int(row) * size for row in rows)
            data = b"".join([read(self._offset + row * size, size) for row in rows.tolist()])
            return np.frombuffer(data, self._type)
        pieces, at = [], 0
        while at < len(rows):
            first = rows.item(at) - rows.item(at) % self._page_rows
            end = int(rows.searchsorted(first + self._page_rows))
            pieces.append(self._page(first).take(rows[at:end] - first, axis=0))
            at = end
        return np.concatenate(pieces)
