"""The shape of a Bloom filter: its parameters, and the size of each sub-filter.

    error rate:8  capacity:8  expansion:2  for each sub-filter: pages:4 page bytes:2 hashes:1

The sizes are stored, so a later release may calculate them differently.
"""

from __future__ import annotations

from functools import lru_cache
from math import ceil, exp, lgamma, log, log2, sqrt
from struct import Struct
from typing import Final, NamedTuple

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.rdb import BadFormat

PAGE_BYTES: Final = 480
"""Eight pages with their keys fill a page of LMDB."""
MIN_ERROR_RATE: Final = 1e-15
MAX_CAPACITY: Final = 1 << 30
MAX_EXPANSION: Final = 32_768
MAX_SUBFILTERS: Final = 256
MAX_BYTES: Final = 4 << 30

_PARAMETERS: Final = Struct(">dQH")
_SUBFILTER: Final = Struct(">IHB")
_PAGE_BITS: Final = 8 * PAGE_BYTES
_MARGIN: Final = 0.85
"""Sub-filters aim at this fraction of their error rate, because the real rate depends on the items."""
_HIGHEST_AIM: Final = 0.1
"""With a higher rate, a full filter would have seen far more items than it has counted."""


class Subfilter(NamedTuple):
    first_page: int
    """The pages of all sub-filters are numbered consecutively."""
    pages: int
    page_bytes: int
    hashes: int
    capacity: int


class Shape:
    """Immutable. `expansion` is 0 if the filter does not scale."""

    def __init__(self, packed: bytes) -> None:
        self.packed = packed
        self.error_rate, capacity, self.expansion = _PARAMETERS.unpack_from(packed)
        self.subfilters: list[Subfilter] = []
        self.pages = self.capacity = self.size_bytes = 0
        for pages, page_bytes, hashes in _SUBFILTER.iter_unpack(packed[_PARAMETERS.size :]):
            self.subfilters.append(Subfilter(self.pages, pages, page_bytes, hashes, capacity))
            self.pages += pages
            self.capacity += capacity
            self.size_bytes += pages * page_bytes
            capacity *= self.expansion
        self.hash_values = Struct(f"<Q{max(subfilter.hashes for subfilter in self.subfilters)}I")
        """The numbers that an item needs: one selects the page, and each other number selects a bit."""

    def grown(self) -> Shape:
        """Return the shape with a further sub-filter. Raises RedisError if the filter cannot grow."""
        if not self.expansion:
            raise RedisError(b"ERR non scaling filter is full")
        if len(self.subfilters) == MAX_SUBFILTERS:
            raise RedisError(b"ERR the Bloom filter is full: it has the maximum of %d sub-filters" % MAX_SUBFILTERS)
        rate = rate_of_subfilter(self.error_rate, self.expansion, len(self.subfilters))
        capacity = self.subfilters[-1].capacity * self.expansion
        return shape_of(self.packed + _packed_subfilter(rate, capacity, MAX_BYTES - self.size_bytes))


shape_of: Final = lru_cache(maxsize=128)(Shape)


def new_shape(error_rate: float, capacity: int, expansion: int) -> Shape:
    first = _packed_subfilter(rate_of_subfilter(error_rate, expansion, 0), capacity, MAX_BYTES)
    return shape_of(_PARAMETERS.pack(error_rate, capacity, expansion) + first)


def checked_shape(packed: bytes) -> Shape:
    """Parse a shape that a client has sent. Raises BadFormat."""
    subfilters, rest = divmod(len(packed) - _PARAMETERS.size, _SUBFILTER.size)
    if not rest and 0 < subfilters <= MAX_SUBFILTERS:
        shape = Shape(packed)
        if (
            MIN_ERROR_RATE <= shape.error_rate < 1
            and shape.expansion <= MAX_EXPANSION
            and shape.size_bytes <= MAX_BYTES
            and all(map(_is_valid, shape.subfilters))
        ):
            return shape
    raise BadFormat("the parameters of a Bloom filter are invalid")


def _is_valid(subfilter: Subfilter) -> bool:
    _, pages, page_bytes, hashes, capacity = subfilter
    has_valid_pages = page_bytes == PAGE_BYTES or (pages == 1 and page_bytes < PAGE_BYTES)
    return has_valid_pages and hashes > 0 and 0 < capacity <= 8 * pages * page_bytes


def rate_of_subfilter(error_rate: float, expansion: int, index: int) -> float:
    """The sub-filters of a scaling filter get 1/2, 1/6, 1/12, … of its error rate. These fractions add up to 1."""
    return error_rate / ((index + 1) * (index + 2)) if expansion else error_rate


def _packed_subfilter(error_rate: float, capacity: int, room_bytes: int) -> bytes:
    aim = _MARGIN * min(error_rate, _HIGHEST_AIM)
    hashes = round(-log2(aim))
    pages = capacity / _items_per_page(aim, hashes)
    # Chance has more effect on a small filter, which therefore gets some spare bytes.
    size = ceil(pages * PAGE_BYTES + sqrt(pages * PAGE_BYTES)) + 8
    page_count, page_bytes = ceil(size / PAGE_BYTES), min(size, PAGE_BYTES)
    if page_count * page_bytes > room_bytes:
        raise RedisError(b"ERR the Bloom filter would exceed the maximum size of %d bytes" % MAX_BYTES)
    return _SUBFILTER.pack(page_count, page_bytes, hashes)


@lru_cache(maxsize=512)
def _items_per_page(error_rate: float, hashes: int) -> float:
    """The usual formula allows too many items, because some pages get more than the average."""
    items = _PAGE_BITS * log(2) ** 2 / -log(error_rate)
    while _expected_rate(items, hashes) > error_rate:
        items *= 0.98
    return items


def _expected_rate(mean: float, hashes: int) -> float:
    """The rate of false positives when the number of items in a page has a Poisson distribution with this mean."""
    deviation = ceil(sqrt(mean))
    stride = ceil(deviation / 2)
    return stride * sum(
        exp(items * log(mean) - mean - lgamma(items + 1)) * (1 - exp(-hashes * items / _PAGE_BITS)) ** hashes
        for items in range(max(0, int(mean) - 5 * deviation), int(mean) + 12 * deviation, stride)
    )
