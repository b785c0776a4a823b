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

from elastickv.process.cpu import missing_flags
from elastickv.redis_api.codecs.errors import RedisError

log = logging.getLogger(__name__)

_MODULES: Final = (
    f"{__package__}.execution.searcher",
    f"{__package__}.segments.writer",
    f"{__package__}.segments.outdated",
)


_FIRST_NUMPY_FOR_V2: Final = (2, 4)


@cache
def cpu_obstacle() -> str:
    """Return why numpy cannot run on this CPU, or "". This does not import it."""
    if not (flags := missing_flags()):
        return ""
    from importlib.metadata import version

    if tuple(map(int, version("numpy").split(".")[:2])) < _FIRST_NUMPY_FOR_V2:
        return ""
    remedy = "give a virtual machine a newer CPU type, such as host"
    return f"its CPU lacks {', '.join(flags)}, but numpy needs x86-64-v2; {remedy}"


_failures: Final[list[str]] = []
"""Why the import has failed. A second attempt would only say that numpy cannot be loaded twice."""
_importing: Final = threading.Lock()


def obstacle() -> str:
    """Return why this node cannot search, as far as that is known without an import; or ""."""
    return cpu_obstacle() or "".join(_failures)


def check() -> None:
    """Raises RedisError if there is an `obstacle`."""
    if reason := obstacle():
        raise RedisError(b"ERR this node cannot search: %b" % reason.encode())


@cache
def load() -> None:
    """Call this before anything is imported from `execution` or `segments`. Raises RedisError."""
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # further threads would spin beside the event loop
    with _importing:
        check()
        try:
            for name in _MODULES:
                import_module(name)
        except (ImportError, RuntimeError) as error:
            log.error("this node cannot search, because a library cannot be loaded: %s", error)
            _failures.append(" ".join(str(error).split()))
    check()


@cache
def load_in_background() -> None:
    """Spare the event loop the time of `load`."""
    if not all(name in sys.modules for name in _MODULES):
        threading.Thread(target=_load_quietly, name="loading search").start()


def _load_quietly() -> None:
    with suppress(RedisError):
        load()
