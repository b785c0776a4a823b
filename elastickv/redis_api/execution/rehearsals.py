"""Fetches all records that a write will read, while other clients go on writing.

A write that waits for the disk again and again is *rehearsed*: its commands run as a read on a fixed view, sleep at
cold records, and write into a layer that is thrown away. The real job then finds the records in the page cache.

Decision: docs/decisions/0133-cold-reads.md#writes-that-need-the-disk
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from random import Random

from elastickv.errors import Fault, KvError
from elastickv.kv.interruptions import Aborted
from elastickv.kv.long_requests.jobs import Job
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.cold_keys import expect_keys
from elastickv.redis_api.execution.session import AwaitsDisk, Call
from elastickv.redis_api.values.database import Databases

log = logging.getLogger(__name__)


class _Rehearsal(Job):
    def __init__(self, call: Call, commands: list[list[bytes]]) -> None:
        super().__init__(call.state.jobs, False)
        self.restartable = self.is_measured = True
        self._call = call
        self._commands = commands
        self.preparation: Callable[[View], bool] | None = None

    def work(self, view: View) -> None:
        live = self._call
        view.most_bytes = live.view.most_bytes
        view.begin()
        databases = Databases(view, len(live.databases.numbered), Random(0))
        databases.limits = live.databases.limits
        databases.load()
        call = Call(live.session, databases, view)
        call.db, call.protocol = databases.numbered[live.db.number], live.protocol
        for argv in self._commands:
            call.argv = argv
            expect_keys(call)
            try:
                live.state.routes.find(argv).handler(call)
            except RedisError as error:
                error.__traceback__ = None  # many are constants, which would keep the view
            except KvError as error:
                if error.fault is not Fault.WRONG_TYPE:
                    raise
        view.check_size()

    def prepare(self, step: Callable[[View], bool]) -> None:
        self.preparation = step
        raise Aborted


async def get_ready(call: Call, waiting: AwaitsDisk) -> KvError | None:
    """Do what makes the job of a request short. Return the reply if the request is one command that is too large.

    After any other failure, the job does without this help, and gets its own error."""
    step = waiting.preparation
    try:
        for _ in range(1 + len(waiting.commands)):
            while step is not None and await call.state.scheduler.execute(step):
                pass
            reached("a write is rehearsed")
            rehearsal = _Rehearsal(call, waiting.commands)
            await rehearsal.run()
            if isinstance(failure := rehearsal.fault or rehearsal.result, Exception):
                raise failure
            if (step := rehearsal.preparation) is None:
                break
    except KvError as error:
        if error.fault is Fault.TOO_LARGE and waiting.commands[0] is waiting.original:
            reached("a write is refused after its rehearsal")
            return error
    except Exception:
        log.exception("a command of client %d could not be rehearsed", call.session.id)
    return None
