"""How a run says that the cluster has broken a promise. Any other exception may be a fault of the simulation."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from unittest.mock import patch

from elastickv.errors import KvError


class Violation(AssertionError):
    """A condition does not hold."""


class InjectedMemoryError(MemoryError):
    """The simulation has let an operation fail."""


def expect(condition: object, complaint: str) -> None:
    if not condition:
        raise Violation(complaint)


def internal_error(complaint: str, error: BaseException | None) -> Violation:
    """Return the violation for an exception that a node has not expected."""
    if isinstance(error, Violation):
        return error
    violation = Violation(f"{complaint}: {error!r}")
    violation.__cause__ = error
    return violation


@contextmanager
def logged_errors(fail: Callable[[Violation], None]) -> Iterator[None]:
    """Silence the log, and call `fail` for each exception in it that no fault explains."""

    class Handler(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            error = record.exc_info[1] if record.exc_info else None
            if error is not None and not isinstance(error, KvError | OSError | InjectedMemoryError):
                fail(internal_error(f"a node has logged '{record.getMessage()}'", error))

    logging.disable(logging.WARNING)
    try:
        with patch.multiple(logging.getLogger("elastickv"), handlers=[Handler()], propagate=False):
            yield
    finally:
        logging.disable(logging.NOTSET)
