"""The two short forms of vectors that segments have. The vectors themselves are only in their documents.

A *code* has one byte for each number. Its *factors* are its scale, a bound of its error, and the square of the vector's
length. With them, a query knows each distance within certain bounds.

*Signs* have one bit for each number, after the segment's centre was subtracted and the vector was rotated. They give
estimates without bounds, as in RaBitQ (Gao and Long, 2024). Only HNSW fields have them.

For COSINE, all vectors are scaled to a length of 1 first.
"""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from dataclasses import dataclass
from functools import lru_cache, reduce
from typing import Final

import numpy as np
from xxhash import xxh3_64_intdigest

from elastickv.redis_api.search.schema.definition import BFLOAT16, COSINE, L2, NUMBER_FORMATS, Field
from elastickv.redis_api.search.segments.arrays import Array
from elastickv.thresholds import THRESHOLDS

SCALE, ERROR, SQUARE = range(3)
"""The columns of factors."""
_FLOAT32_ERROR: Final = 2.0**-23
_HADAMARD: Final[Array] = (reduce(np.kron, [np.array([[1, 1], [1, -1]])] * 6) / 8).astype(np.float32)
_ROTATIONS: Final = 3


def rows_per_piece(field: Field) -> int:
    """So many vectors fit into the CPU's cache as floats."""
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


def encoded(vectors: Array, squares: Array) -> tuple[Array, Array]:
    """Return the codes and the factors of usable vectors."""
    scales = np.maximum(np.abs(vectors).max(axis=1, initial=0), 1e-300) / 127
    codes = np.rint(vectors / scales[:, None])
    rest = vectors - codes * scales[:, None]
    rounding = (vectors.shape[1] + 2) * _FLOAT32_ERROR * np.sqrt(squares)  # of a query's product in 32 bits
    return codes.astype(np.int8), np.stack([scales, np.sqrt(np.vecdot(rest, rest)) + rounding, squares], axis=1)


class Codes(ABC):
    """The codes of a field in one segment. There is one row for each row of its factors."""

    @abstractmethod
    def between(self, start: int, stop: int) -> Array: ...

    @abstractmethod
    def at(self, rows: Array) -> Array:
        """The rows must ascend."""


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
    """It is rotated."""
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
    """They are a part of the stored format, so they must not come from a generator that a library may change."""
    words = np.array([xxh3_64_intdigest(b"%d" % number) for number in range(_ROTATIONS * width // 64)], "<u8")
    return np.unpackbits(words.view(np.uint8)).astype(np.float32).reshape(_ROTATIONS, width) * 2 - 1


def packed_bits(flags: Array) -> Array:
    return np.packbits(flags, axis=-1).view("<u8")


def signed(field: Field, vectors: Array, centre: Array) -> tuple[Array, Array]:
    """Return the `Signs.bits` and `Signs.factors` of vectors."""
    rest = rotated(vectors) - centre
    squares = np.vecdot(rest, rest)
    weights = squares / np.maximum(np.abs(rest).sum(axis=1), 1e-30)
    factors = np.stack([squares, 2 * weights] if field.metric == L2 else [-(rest @ centre), weights])
    return packed_bits(rest > 0).T, factors
