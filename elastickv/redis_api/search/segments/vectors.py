"""The two quantized forms of vectors that segments have. The vectors themselves are only in their documents.

A *code* has one byte for each number of a vector's *residual*, which is the vector minus a *centre*. So vectors that
are far from the origin, but near to each other, keep their differences. Each block of rows has a centre, and one
more for each tight cluster. Merges keep the centres. With a code's *factors*, a query knows the bounds of a distance:

    SCALE   times the code gives the decoded residual. It is chosen so that the error is orthogonal to the residual.
    ERROR   the length of that error
    SQUARE  the square of the residual, plus twice the product of the decoded residual and the centre
    CENTRE  the index of the centre; 0 is the origin

In segments of version 0, all centres are the origin, CENTRE is missing, and the error may have any direction.

*Signs* have one bit for each number, after the segment's centre was subtracted and the vector was rotated. They give
estimates without bounds, as in RaBitQ (Gao and Long, 2024). Only HNSW fields have them.

For COSINE, all vectors are scaled to a length of 1 first.
"""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from dataclasses import dataclass
from functools import lru_cache, reduce
from typing import Any, Final

import numpy as np
from xxhash import xxh3_64_intdigest

from elastickv.marks import reached
from elastickv.redis_api.search.schema.definition import BFLOAT16, COSINE, L2, NUMBER_FORMATS, Field
from elastickv.redis_api.search.segments.arrays import Array
from elastickv.thresholds import THRESHOLDS

SCALE, ERROR, SQUARE, CENTRE = range(4)
"""The columns of factors."""
FEW_DIMENSIONS: Final = 16
"""Up to here, a code has four bytes for each number, and there are no signs, which would hardly be shorter."""
_CENTRE_SAMPLE: Final = 32
_TIGHTNESS: Final = 16
"""Within a tight cluster, squared distances are so many times smaller than those from the centre of all vectors."""
_HADAMARD: Final[Array] = (reduce(np.kron, [np.array([[1, 1], [1, -1]])] * 6) / 8).astype(np.float32)
_ROTATIONS: Final = 3


def rows_per_piece(field: Field) -> int:
    """Return how many vectors fit into the CPU's cache as floats."""
    return max(1, THRESHOLDS.vector_piece_numbers // field.dimensions)


def vectors_in(field: Field, packed: bytes) -> tuple[Array, Array]:
    """Return the vectors as doubles, and the squares of their lengths. A vector is unusable if that is not finite."""
    if field.number_type == BFLOAT16:
        numbers = (np.frombuffer(packed, "<u2").astype(np.uint32) << 16).view(np.float32)
    else:
        numbers = np.frombuffer(packed, "<" + NUMBER_FORMATS[field.number_type])
    with np.errstate(all="ignore"):
        vectors = numbers.astype(np.float64).reshape(-1, field.dimensions)
        squares = np.vecdot(vectors, vectors)
        squares[squares > 1e300] = np.inf  # so that no sum of two overflows
        if field.metric == COSINE:
            vectors /= np.sqrt(np.where(squares > 0, squares, 1))[:, None]
            squares = np.where(np.isfinite(squares), squares > 0, squares)
    return vectors, squares


def code_type(field: Field, version: int) -> np.dtype[Any]:
    return np.dtype("<i4" if version and field.dimensions <= FEW_DIMENSIONS else "i1")


def origin_of(field: Field) -> Array:
    """Return the centres of a segment that has only the origin."""
    return np.zeros((1, field.dimensions), np.float64 if field.number_type == b"FLOAT64" else np.float32)


def centres_of(field: Field, vectors: Array) -> Array:
    """Return the means of tight clusters among usable vectors, and last the median of a sample of all.

    Unlike the mean, the median does not follow a few long vectors."""
    step = math.ceil(len(vectors) / _CENTRE_SAMPLE)
    median = np.sort(vectors[::step], axis=0)[len(vectors[::step]) // 2]
    means = []
    if field.dimensions > FEW_DIMENSIONS:
        residuals = vectors - median
        squares = np.vecdot(residuals, residuals)
        to_sample = squares[::step, None] + squares - 2 * residuals[::step] @ residuals.T
        is_close, is_free = _TIGHTNESS * to_sample < squares, np.ones(len(vectors), bool)
        min_size = max(THRESHOLDS.cluster_vectors, len(vectors) // _CENTRE_SAMPLE)
        for neighbours in is_close[is_close.sum(axis=1) >= min_size]:
            if np.count_nonzero(members := neighbours & is_free) >= min_size:
                reached("a tight cluster of vectors gets its own centre")
                means.append(vectors[members].mean(axis=0))
                is_free &= ~members
    return np.array([*means, median], origin_of(field).dtype)


def quantize_residuals(field: Field, vectors: Array, squares: Array, centres: Array) -> tuple[Array, Array]:
    """Return the codes and the factors of usable vectors. CENTRE counts the `centres` from 1 on.

    A vector gets the nearest centre, but only if that is much nearer than the origin."""
    centres = centres.astype(np.float64)
    offsets = centres - centres[-1]
    nearest = np.zeros(1, np.intp)
    if len(centres) > 1:
        nearest = (np.vecdot(offsets, offsets) - 2 * (vectors - centres[-1]) @ offsets.T).argmin(axis=1)
    residuals = vectors - centres[nearest]
    is_near = 2 * np.vecdot(residuals, residuals) < squares
    np.copyto(residuals, vectors, where=~is_near[:, None])
    code_dtype = code_type(field, 1)
    peaks = np.maximum(np.abs(residuals).max(axis=1, initial=0), 1e-290)
    codes = np.rint(residuals * (np.iinfo(code_dtype).max / peaks)[:, None])
    own_squares = np.vecdot(residuals, residuals)
    scales = own_squares / np.maximum(np.vecdot(codes, residuals), 1e-300)
    residuals -= codes * scales[:, None]
    errors = np.sqrt(np.vecdot(residuals, residuals)) + 1e-12 * np.sqrt(own_squares)
    own_squares += 2 * scales * np.vecdot(codes, centres[nearest]) * is_near
    if field.metric == COSINE:  # a vector of zeros has the distance 1, like a unit vector at a right angle
        own_squares += squares == 0
    return codes.astype(code_dtype), np.stack([scales, errors, own_squares, (nearest + 1) * is_near], axis=1)


class Codes(ABC):
    """The codes of a field in one segment. There is one row for each row of its factors."""

    @abstractmethod
    def between(self, start: int, stop: int) -> Array: ...

    @abstractmethod
    def at(self, rows: Array) -> Array:
        """Return the codes of these rows, which must be in ascending order."""


class CodesInMemory(Codes):
    def __init__(self, codes: Array) -> None:
        self._codes = codes

    def between(self, start: int, stop: int) -> Array:
        return self._codes[start:stop]

    def at(self, rows: Array) -> Array:
        return self._codes.take(rows, axis=0)


@dataclass(frozen=True, slots=True)
class Signs:
    centre: Array
    """The mean of the segment's vectors, after the rotation."""
    bits: Array
    """One row for each 64 bits, and one column for each vector."""
    factors: Array
    """Two rows: the part of the distance that does not depend on the query, and the weight of the signs."""


def rotated(vectors: Array) -> Array:
    """Spread the numbers of vectors evenly over a multiple of 64. Lengths and products stay the same."""
    count, dimensions = vectors.shape
    width = 64 * math.ceil(dimensions / 64)
    result = np.zeros((count, width), np.float32)
    result[:, :dimensions] = vectors
    for flips in _flips(width):
        mixed = (result * flips).reshape(-1, 64) @ _HADAMARD
        result = mixed.reshape(count, width // 64, 64).transpose(0, 2, 1).reshape(count, width)
    return result


@lru_cache(16)
def _flips(width: int) -> Array:
    """Return the pseudo-random signs for each rotation.

    The signs are a part of the stored format, so they must not come from a generator that a library may change."""
    words = np.array([xxh3_64_intdigest(b"%d" % number) for number in range(_ROTATIONS * width // 64)], "<u8")
    return np.unpackbits(words.view(np.uint8)).astype(np.float32).reshape(_ROTATIONS, width) * 2 - 1


def packed_bits(flags: Array) -> Array:
    return np.packbits(flags, axis=-1).view("<u8")


def quantize_signs(field: Field, vectors: Array, centre: Array) -> tuple[Array, Array]:
    """Return the `Signs.bits` and `Signs.factors` of vectors."""
    rest = rotated(vectors) - centre
    squares = np.vecdot(rest, rest)
    weights = squares / np.maximum(np.abs(rest).sum(axis=1), 1e-30)
    factors = np.stack([squares, 2 * weights] if field.metric == L2 else [-(rest @ centre), weights])
    return packed_bits(rest > 0).T, factors
