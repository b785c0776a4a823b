"""Writes the live documents of several segments as one segment, in the format of `stored`."""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
import orjson
from xxhash import xxh3_64, xxh3_64_intdigest

from elastickv.kv.keyspace import u32
from elastickv.kv.view import SHARED, View
from elastickv.redis_api.search.rows.layout import CHUNK, DELETED, SegmentEntry, prefix_of
from elastickv.redis_api.search.schema.definition import HNSW, VECTOR, Definition, Field
from elastickv.redis_api.search.segments.arrays import Array, counting, narrowest, steps_for
from elastickv.redis_api.search.segments.pages import merged_pages
from elastickv.redis_api.search.segments.segment import Part, Segment, column_of, columns_of, dictionaries_of
from elastickv.redis_api.search.segments.stored import CODES, KEYS, SIGNS, name_of
from elastickv.redis_api.search.segments.vectors import SCALE, rotated, rows_per_piece, signed
from elastickv.thresholds import THRESHOLDS


class _Stream:
    """Cuts what is appended into chunks."""

    def __init__(self, view: View, incarnation: int, wrote: Callable[[int], None]) -> None:
        self._view = view
        self._prefix = prefix_of(incarnation) + CHUNK
        self._wrote = wrote
        self.chunk_bytes = min(THRESHOLDS.segment_chunk_bytes, view.most_bytes // SHARED)
        self._waiting = bytearray()
        self._chunks = 0
        self.size = 0
        self.digest = xxh3_64()

    def append(self, data: bytes) -> list[int]:
        """Return its span."""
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
            self._view.put(self._prefix + u32(self._chunks), chunk)
            self._chunks += 1
            self._wrote(len(chunk))


class SegmentWriter:
    def __init__(
        self, view: View, definition: Definition, sources: list[Segment], incarnation: int, wrote: Callable[[int], None]
    ) -> None:
        """`wrote` is called with the size of each chunk. The sources are in the order of their rows."""
        self._view = view
        self._definition = definition
        self._incarnation = incarnation
        self._stream = _Stream(view, incarnation, wrote)
        self._directory: dict[str, Any] = {}
        self._largest_page_bytes = 0
        self._bounds: dict[Part, tuple[int, int]] = {}
        self.size = 0
        self.kept: list[Array] = []
        """The positions that the documents had in each source."""
        self._sources: list[tuple[Segment, Array]] = []
        """Each with the new positions of its documents, which are -1 for deleted ones."""
        for source in sources:
            kept, positions = source.alive(), np.full(source.size, -1, np.intp)
            positions[kept] = counting(len(kept)) + self.size
            self.size += len(kept)
            self.kept.append(kept)
            self._sources.append((source, positions))

    def write(self) -> SegmentEntry:
        """There must be at least one document."""
        stream = self._stream
        self._write_keys()
        for part, of_column in columns_of(self._definition):
            self._write_column(part, of_column)
        for part, field in dictionaries_of(self._definition):
            self._write_dictionary(part, field)
        for field in self._definition.fields:
            if field.type == VECTOR:
                self._write_vectors(field)
        directory_at = stream.append(orjson.dumps(self._directory))[0]
        stream.put_chunk()
        deadlines = [self._bounds[part][0] for part in (Part.EXPIRES, Part.CHANGES) if part in self._bounds]
        return SegmentEntry(
            self._incarnation,
            stream.digest.intdigest(),
            stream.chunk_bytes,
            stream.size,
            directory_at,
            self._largest_page_bytes,
            *self._bounds[Part.NUMBERS],
            self.size,
            min(deadlines, default=0),
        )

    def _write_keys(self) -> None:
        offset, lengths = self._stream.size, []
        for (source, _), kept in zip(self._sources, self.kept, strict=True):
            for start in range(0, len(kept), THRESHOLDS.copied_keys):
                keys = source.keys(kept[start : start + THRESHOLDS.copied_keys].tolist())
                lengths.append(np.fromiter(map(len, keys), np.intp, len(keys)))
                self._stream.append(b"".join(keys))
        span = [offset, self._stream.size - offset]
        self._directory[KEYS] = [span, self._stream.array(narrowest(np.concatenate(lengths)))]

    def _write_column(self, part: Part, field: Field | None) -> None:
        all_values, all_owners = [], []
        for source, positions in self._sources:
            column = source.column(part, field)
            owners = positions[column.owners]
            alive = owners >= 0
            if alive.any():
                all_values.append(column.values[alive])
                all_owners.append(owners[alive])
            self._view.step(steps_for(column.values))
        if not all_values:
            return
        is_whole = part not in (Part.VALUES, Part.ORDER)
        values = np.concatenate(all_values, dtype=np.intp if is_whole else None, casting="unsafe")
        if is_whole:
            self._bounds[part] = (int(values.min()), int(values.max()))
            values = narrowest(values)
        column = column_of(values, np.concatenate(all_owners), self.size)
        stored_owners = None if column.is_dense else self._stream.array(narrowest(column.owners))
        self._directory[name_of(part, field)] = [self._stream.array(values), stored_owners]

    def _write_dictionary(self, part: Part, field: Field) -> None:
        firsts, rows = [], []
        sources = [(source.dictionary(part, field), positions) for source, positions in self._sources]
        for page in merged_pages(self._view, sources):
            sizes = page.starts[1:] - page.starts[:-1]
            arrays = [narrowest(one) for one in (sizes, page.owners, page.counts, page.places)]
            pieces = [b"\0".join(page.terms), *[one.tobytes() for one in arrays]]
            offset, size = self._stream.append(b"".join(pieces))
            self._largest_page_bytes = max(self._largest_page_bytes, size)
            firsts.append(page.terms[0])
            rows.append([offset, *map(len, pieces), *[one.itemsize for one in arrays]])
        if rows:
            listed = [self._stream.append(b"\0".join(firsts)), self._stream.array(narrowest(np.array(rows)))]
            self._directory[name_of(part, field)] = listed

    def _write_vectors(self, field: Field) -> None:
        self._directory[name_of(CODES, field)] = self._stream.size
        count, total = 0, np.zeros(field.dimensions)
        for codes, scales in self._codes(field):
            self._stream.append(codes.tobytes())
            count += len(codes)
            if field.algorithm == HNSW:
                total += scales @ codes
        if field.algorithm == HNSW and count >= THRESHOLDS.signed_vectors:
            self._write_signs(field, total / count)

    def _write_signs(self, field: Field, mean: Array) -> None:
        pieces = []
        with np.errstate(all="ignore"):  # doubles may be too large for floats, which only spoils estimates
            centre = rotated(mean[None])[0]
            for codes, scales in self._codes(field):
                pieces.append(signed(field, codes * scales.astype(np.float32)[:, None], centre))
                self._view.step(4 * steps_for(codes))
        bits, factors = (np.concatenate(one, axis=1) for one in zip(*pieces, strict=True))
        self._directory[name_of(SIGNS, field)] = [self._stream.array(one) for one in (centre, bits, factors)]

    def _codes(self, field: Field) -> Iterator[tuple[Array, Array]]:
        """The codes and the scales of the live vectors, in pieces."""
        step = rows_per_piece(field)
        for source, positions in self._sources:
            factors, codes = source.column(Part.VALUES, field), source.codes(field, False)
            alive = positions[factors.owners] >= 0
            for start in range(0, len(alive), step):
                wanted = alive[start : start + step]
                if wanted.any():
                    yield (
                        codes.between(start, start + step)[wanted],
                        factors.values[start : start + step, SCALE][wanted],
                    )


def with_deleted(view: View, entry: SegmentEntry, dead: Array | None) -> SegmentEntry:
    """Store the mask of a segment's deleted documents, if it has changed. Returns the new entry of the segment."""
    deleted = 0 if dead is None else int(np.count_nonzero(dead))
    if dead is None or deleted == entry.deleted:
        return entry
    packed = np.packbits(dead).tobytes()
    view.put(prefix_of(entry.incarnation) + DELETED, zlib.compress(packed, 1))
    return entry._replace(deleted=deleted, deleted_digest=xxh3_64_intdigest(packed))
