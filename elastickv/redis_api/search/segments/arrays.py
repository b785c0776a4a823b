"""Small helpers for numpy's arrays."""

from __future__ import annotations

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

MAX_DOCUMENTS: Final = 1 << 16
"""The maximum number of documents in a stored segment."""
EMPTY_ARRAY: Final[Array] = np.empty(0, np.intp)
_COUNTING: Final[Array] = np.arange(MAX_DOCUMENTS)
_COUNTING.flags.writeable = False


def cached_arange(count: int) -> Array:
    """0, 1, 2 and so on. The result must not be changed."""
    return _COUNTING[:count] if count <= MAX_DOCUMENTS else np.arange(count)


def starts_of(sizes: Array) -> Array:
    """Where runs of these sizes begin, and where the last one ends."""
    starts = np.zeros(len(sizes) + 1, np.intp)
    np.cumsum(sizes, dtype=np.intp, out=starts[1:])
    return starts


def runs(starts: Array, sizes: Array) -> Array:
    """The indexes of runs, one after the other: starts [7, 2] with sizes [2, 3] give [7, 8, 2, 3, 4]."""
    before = starts_of(sizes)
    return np.repeat(starts - before[:-1], sizes) + cached_arange(int(before[-1]))


def run_starts(values: Array) -> Array:
    """The indexes at which a run of equal values begins."""
    begins = np.ones(len(values), bool)
    np.not_equal(values[1:], values[:-1], out=begins[1:])
    return begins.nonzero()[0]


def mask_of(doc_ids: Array, size: int) -> Array:
    mask = np.zeros(size, bool)
    mask[doc_ids] = True
    return mask


def downcast(numbers: Array) -> Array:
    """Numbers that are not negative, in the smallest type that holds them."""
    return numbers.astype(np.min_scalar_type(int(numbers.max(initial=0))).newbyteorder("<"))


def steps_for(array: Array) -> int:
    """The steps of the view that a few operations on this array take."""
    return 4 + (array.size >> 8)
