"""JSON documents that only a dictionary compresses well."""

from functools import cache
from random import Random

import orjson


@cache
def _fields(kind):
    rng = Random(f"fields/{kind}")
    return [(rng.randbytes(7).hex(), [rng.randbytes(6).hex() for _ in range(3)]) for _ in range(14)]


def document(number, kind=0):
    """About 470 bytes. Documents of one kind have the same fields, each with one of three values."""
    rng = Random(number)
    return orjson.dumps({name: rng.choice(values) for name, values in _fields(kind)} | {"number": number})
