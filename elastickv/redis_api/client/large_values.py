"""Refuses values that are too large for a log entry when their length arrives, so that they never take memory."""

from __future__ import annotations

from elastickv.errors import KvError
from elastickv.kv.views.view import View
from elastickv.redis_api.codecs.errors import from_fault
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.table.registry import Flag


def refusal(router: Router, view: View, argv: Words, length: int, total: int) -> bytes:
    """Return the error for a command that begins with `argv` and a word of this `length`, which have `total` bytes
    together; b"" if it may succeed. Arguments that are not stored may be larger, such as those of EVAL and PUBLISH."""
    route = router.get(argv) if argv else None
    try:
        if route is not None and route.stores_arguments:
            view.check_size(total if Flag.MANY_VALUES in route.command.flags else length)
    except KvError as error:
        return from_fault(error).text
    return b""
