"""Values for tests that need them to take their full size on disk."""

from functools import lru_cache
from random import Random


@lru_cache(16)
def incompressible(size, seed=0):
    """Many values below 64 KB need different seeds, or a dictionary would learn them."""
    return Random(seed).randbytes(size)
