"""The regular expressions of `=~`. RE2 needs a time in proportion to the string, whatever the pattern is."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError

MOST_BYTES: Final = 1024
MOST_PRODUCT: Final = 4_000_000
"""Of a pattern's instructions and a string's bytes. A search cannot pause, and this keeps the slowest one short."""

_PRODUCT_PER_STEP: Final = 256
_MEMORY_BYTES: Final = 256 << 10
_MOST_CACHED: Final = 32
_cache: Final[dict[str, Any]] = {}


def check_length(pattern_bytes: int) -> None:
    if pattern_bytes > MOST_BYTES:
        raise RedisError(b"ERR the regular expression has more than %d bytes" % MOST_BYTES)


def compiled(pattern: str, spend: Callable[[int], None]) -> Any:
    """Raises RedisError. `spend` gets the steps that compiling has taken."""
    found = _cache.get(pattern)
    if found is None:
        import re2

        options = re2.Options()
        options.log_errors, options.never_capture, options.max_mem = False, True, _MEMORY_BYTES
        try:
            found = re2.compile(pattern.encode(), options)
        except re2.error as error:
            raise RedisError(b"ERR invalid regular expression: %b" % error.args[0]) from None
        finally:
            re2.purge()
        if len(_cache) >= _MOST_CACHED:
            _cache.clear()
        _cache[pattern] = found
        spend(found.programsize)
    return found


def steps_for(pattern: Any, subject_bytes: int) -> int:
    """Raises RedisError if one search could take too long."""
    instructions: int = pattern.programsize
    if instructions * subject_bytes > MOST_PRODUCT:
        most = MOST_PRODUCT // instructions
        raise RedisError(b"ERR this regular expression can search strings of at most %d bytes" % most)
    return 1 + instructions * subject_bytes // _PRODUCT_PER_STEP
