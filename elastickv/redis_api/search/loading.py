"""Imports the parts of search that need numpy, which takes 20 MB and a tenth of a second, when there is an index."""

from __future__ import annotations

import logging
import os
import sys
import threading
from contextlib import suppress
from functools import cache
from importlib import import_module
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError

log = logging.getLogger(__name__)

_MODULES: Final = (f"{__package__}.execution.finding", f"{__package__}.segments.building")


@cache
def load() -> None:
    """Call this before anything is imported from `execution` or `segments`. Raises RedisError."""
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # further threads would spin beside the event loop
    try:
        for name in _MODULES:
            import_module(name)
    except (ImportError, RuntimeError) as error:  # numpy raises the second on a CPU without x86-64-v2
        log.error("this node cannot search, because a library cannot be loaded: %s", error)
        raise RedisError(b"ERR this node cannot search: %b" % str(error).encode()) from None


@cache
def load_in_background() -> None:
    """Spare the event loop the time of `load`."""
    if not all(name in sys.modules for name in _MODULES):
        threading.Thread(target=_load_quietly, name="loading search").start()


def _load_quietly() -> None:
    with suppress(RedisError):
        load()
