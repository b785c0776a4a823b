"""Writes the live documents of several segments as one segment, in the format of `stored`."""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
import orjson
from xxhash import xxh3_64, xxh3_64_intdigest

from elastickv.kv.keyspace import u32
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, View
from elastickv.redis_api.search.rows.layout import CHUNK, DELETED, SegmentEntry, prefix_of
from elastickv.redis_api.search.schema.definition import HNSW, VECTOR, Definition, Field
from elastickv.redis_api.search.segments.arrays import Array, cached_arange, downcast, steps_for
from elastickv.redis_api.search.segments.postings import merged_pages
from elastickv.redis_api.search.segments.segment import Component, Segment, column_of, columns_of, dictionaries_of
from elastickv.redis_api.search.segments.stored import CENTRES, CODES, KEYS, SIGNS, name_of
from elastickv.redis_api.search.segments.vectors import (
    CENTRE,
    FEW_DIMENSIONS,
    SCALE,
    origin_of,
    quantize_signs,
    rotated,
    rows_per_piece,
)
from elastickv.thresholds import THRESHOLDS


class _Stream:
    """Cuts what is appended into chunks."""

    def __init__(self, view: View, incarnation: int, put_chunk: Callable[[bytes, bytes], None]) -> None:
        self._prefix = prefix_of(incarnation) + CHUNK
        self._put_chunk = put_chunk
        self.chunk_bytes = min(THRESHOLDS.segment_chunk_bytes, view.most_bytes // BATCH_SIZE_DIVISOR)
        self._waiting = bytearray()
        self._chunks = 0
        self.size = 0
        self.digest = xxh3_64()

    def append(self, data: bytes) -> list[int]:
        """Append data, and return its offset and size."""
        self.digest.update(data)
        self._waiting += data
        self.size += len(data)
        while len(self._waiting) >= self.chunk_bytes:
            self.put_chunk()
        return [self.size - len(data), len(data)]

    def array(self, array: Array) -> list[Any]:
        array = array.astype(array.dtype.newbyteorder("<"), copy=False)
        return [*self.append(array.tobytes()), array.dtype.str, array.shape]

    def put_chunk(self) -> None:
        chunk = bytes(self._waiting[: self.chunk_bytes])
        del self._waiting[: self.chunk_bytes]
        if chunk:
            self._chunks += 1
            self._put_chunk(self._prefix + u32(self._chunks - 1), chunk)


class SegmentSerializer:
    def __init__(
        self,
        view: View,
        definition: Definition,
        sources: list[Segment],
        incarnation: int,
        put_chunk: Callable[[bytes, bytes], None],
    ) -> None:
        """`put_chunk` writes a record to the view. The sources are in the order of their rows."""
        self._view = view
        self._definition = definition
        self._incarnation = incarnation
        self._stream = _Stream(view, incarnation, put_chunk)
        self._directory: dict[str, Any] = {}
        self._largest_page_bytes = 0
        self._bounds: dict[Component, tuple[int, int]] = {}
        self._version = min([source.version for source in sources], default=0)
        self.size = 0
        self.kept: list[Array] = []
        """The doc IDs that the live documents have in each source."""
        self._sources: list[tuple[Segment, Array]] = []
        """Each source with a map to the new doc IDs, which has -1 for deleted documents."""
        for source in sources:
            kept, new_ids = source.live(), np.full(source.size, -1, np.intp)
            new_ids[kept] = cached_arange(len(kept)) + self.size
            self.size += len(kept)
            self.kept.append(kept)
            self._sources.append((source, new_ids))

    def write(self) -> SegmentEntry:
        """Write the segment, which must have at least one document, and return its entry for the manifest."""
        stream = self._stream
        self._write_keys()
        for component, of_column in columns_of(self._definition):
            self._write_column(component, of_column)
        for component, field in dictionaries_of(self._definition):
            self._write_dictionary(component, field)
        for field in self._definition.fields:
            if field.type == VECTOR:
                self._write_vectors(field)
        directory_at = stream.append(orjson.dumps(self._directory))[0]
        stream.put_chunk()
        deadlines = [
            self._bounds[component][0]
            for component in (Component.EXPIRES, Component.CHANGES)
            if component in self._bounds
        ]
        return SegmentEntry(
            self._incarnation,
            stream.digest.intdigest(),
            stream.chunk_bytes,
            stream.size,
            directory_at,
            self._largest_page_bytes,
            *self._bounds[Component.NUMBERS],
            self.size,
            min(deadlines, default=0),
            version=self._version,
        )

    def _write_keys(self) -> None:
        offset, lengths = self._stream.size, []
        for (source, _), kept in zip(self._sources, self.kept, strict=True):
            for start in range(0, len(kept), THRESHOLDS.copied_keys):
                keys = source.keys(kept[start : start + THRESHOLDS.copied_keys].tolist())
                lengths.append(np.fromiter(map(len, keys), np.intp, len(keys)))
                self._stream.append(b"".join(keys))
        span = [offset, self._stream.size - offset]
        self._directory[KEYS] = [span, self._stream.array(downcast(np.concatenate(lengths)))]

    def _write_column(self, component: Component, field: Field | None) -> None:
        all_values, all_doc_ids = [], []
        centres: dict[bytes, int] = {}
        has_centres = self._version and component is Component.VALUES and field is not None and field.type == VECTOR
        for source, new_ids in self._sources:
            column = source.column(component, field)
            doc_ids = new_ids[column.doc_ids]
            live = doc_ids >= 0
            if live.any():
                all_values.append(column.values[live])
                all_doc_ids.append(doc_ids[live])
                if has_centres and field is not None:
                    self._renumber_centres(all_values[-1], source.centres(field), centres)
            self._view.count(steps_for(column.values))
        if not all_values:
            return
        is_whole = component not in (Component.VALUES, Component.ORDER, Component.LENGTHS)
        values = np.concatenate(all_values, dtype=np.intp if is_whole else None, casting="unsafe")
        if component is Component.LENGTHS and not (values % 1).any():  # weights may be fractions
            values = downcast(values)
        if is_whole:
            self._bounds[component] = (int(values.min()), int(values.max()))
            values = downcast(values)
        column = column_of(values, np.concatenate(all_doc_ids), self.size)
        stored_doc_ids = None if column.is_dense else self._stream.array(downcast(column.doc_ids))
        self._directory[name_of(component, field)] = [self._stream.array(values), stored_doc_ids]
        if centres and field is not None:
            array = np.frombuffer(b"".join(centres), origin_of(field).dtype).reshape(len(centres), -1)
            self._directory[name_of(CENTRES, field)] = self._stream.array(array)

    def _renumber_centres(self, factors: Array, of_source: Array, merged: dict[bytes, int]) -> None:
        """Add the centres that the factors use to the `merged` ones, and change the factors to their new indexes."""
        indexes, new_indexes = factors[:, CENTRE].astype(np.intp), np.zeros(len(of_source))
        for index in np.unique(indexes[indexes > 0]).tolist():
            new_indexes[index] = merged.setdefault(of_source[index].tobytes(), len(merged) + 1)
            self._view.count(steps_for(of_source[index]))
        factors[:, CENTRE] = new_indexes[indexes]

    def _write_dictionary(self, component: Component, field: Field) -> None:
        firsts, rows = [], []
        sources = [(source.dictionary(component, field), new_ids) for source, new_ids in self._sources]
        for page in merged_pages(self._view, sources):
            sizes = page.starts[1:] - page.starts[:-1]
            arrays = [downcast(array) for array in (sizes, page.doc_ids, page.term_freqs, page.positions)]
            pieces = [b"\0".join(page.terms), *[array.tobytes() for array in arrays]]
            offset, size = self._stream.append(b"".join(pieces))
            self._largest_page_bytes = max(self._largest_page_bytes, size)
            firsts.append(page.terms[0])
            rows.append([offset, *map(len, pieces), *[array.itemsize for array in arrays]])
        if rows:
            listed = [self._stream.append(b"\0".join(firsts)), self._stream.array(downcast(np.array(rows)))]
            self._directory[name_of(component, field)] = listed

    def _write_vectors(self, field: Field) -> None:
        self._directory[name_of(CODES, field)] = self._stream.size
        needs_signs = field.algorithm == HNSW and not (self._version and field.dimensions <= FEW_DIMENSIONS)
        count, total = 0, np.zeros(field.dimensions)
        for codes, scales, centres in self._codes(field):
            self._stream.append(codes.tobytes())
            count += len(codes)
            if needs_signs:
                total += scales @ codes + centres.sum(axis=0, dtype=np.float64)
        if needs_signs and count >= THRESHOLDS.signed_vectors:
            self._write_signs(field, total / count)

    def _write_signs(self, field: Field, mean: Array) -> None:
        pieces = []
        with np.errstate(all="ignore"):  # doubles may be too large for floats, which only spoils estimates
            centre = rotated(mean[None])[0]
            for codes, scales, centres in self._codes(field):
                pieces.append(quantize_signs(field, codes * scales.astype(np.float32)[:, None] + centres, centre))
                self._view.count(4 * steps_for(codes))
        bits, factors = (np.concatenate(arrays, axis=1) for arrays in zip(*pieces, strict=True))
        self._directory[name_of(SIGNS, field)] = [self._stream.array(array) for array in (centre, bits, factors)]

    def _codes(self, field: Field) -> Iterator[tuple[Array, Array, Array]]:
        """Yield the codes, the scales and the centres of the live vectors, in pieces. One origin may stand for all."""
        step = rows_per_piece(field)
        for source, new_ids in self._sources:
            column, codes, centres = (
                source.column(Component.VALUES, field),
                source.codes(field, False),
                source.centres(field),
            )
            live = new_ids[column.doc_ids] >= 0
            for start in range(0, len(live), step):
                wanted = live[start : start + step]
                if wanted.any():
                    factors = column.values[start : start + step][wanted]
                    used = centres if len(centres) == 1 else centres[factors[:, CENTRE].astype(np.intp)]
                    yield codes.between(start, start + step)[wanted], factors[:, SCALE], used


def with_deleted(view: View, entry: SegmentEntry, deleted_mask: Array | None) -> SegmentEntry:
    """Store the mask of a segment's deleted documents, if it has changed. Returns the new entry of the segment."""
    deleted = 0 if deleted_mask is None else int(np.count_nonzero(deleted_mask))
    if deleted_mask is None or deleted == entry.deleted:
        return entry
    packed = np.packbits(deleted_mask).tobytes()
    view.put(prefix_of(entry.incarnation) + DELETED, zlib.compress(packed, 1))
    return entry._replace(deleted=deleted, deleted_digest=xxh3_64_intdigest(packed))
