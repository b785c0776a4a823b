"""Runs a call of a library that cannot pause in a thread, while its job sleeps (`jobs`).

The library must release the GIL, and the call must not use the view or anything else that the event loop changes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Final, TypeVar

from elastickv.kv.interruptions import TooLong
from elastickv.kv.long_requests.jobs import Job
from elastickv.kv.views.view import READ_ATTEMPT, View
from elastickv.marks import reached

T = TypeVar("T")

_THREADS: Final = ThreadPoolExecutor(2, "library call")
"""A call goes on when its job is aborted. So it must not take the event loop's own threads, which resolve names."""


def call_off_loop(view: View, call: Callable[[], T]) -> T:
    """Return or raise what `call` does. A read that is executed at once starts again as a job. Any other work that is
    no job makes the call on the event loop."""
    if view.reader.attempt == READ_ATTEMPT:
        raise TooLong
    job = view.reader
    if not isinstance(job, Job):
        return call()
    reached("a job sleeps while a thread calls a library")
    result = asyncio.get_running_loop().run_in_executor(_THREADS, call)
    job.sleep_until(result)
    return result.result()
