"""What all clients whose requests this node executes have in common: a request may wait, and then it is resumed."""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from collections.abc import Awaitable
from functools import partial
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.disk_waits import DiskWaits
from elastickv.marks import reached
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import BlockedClient, Blocking, Client
from elastickv.redis_api.execution.dispatch import failure, finish
from elastickv.redis_api.execution.footprint import FETCHED_KEY_BYTES
from elastickv.redis_api.execution.jobs import Suspended
from elastickv.redis_api.execution.rehearsals import get_ready
from elastickv.redis_api.execution.session import AsyncReply, AwaitsDisk, AwaitsWork, Block, Session, Unfinished
from elastickv.thresholds import THRESHOLDS

READ_CANCELLED: Final = "the read was cancelled, because the client has closed its side of the connection"


class Requester(Client):
    def __init__(self, session: Session, blocking: Blocking, announcements: Announcements) -> None:
        super().__init__(session, announcements)
        self.blocking = blocking
        self.state = session.state
        self.task: asyncio.Task[None] | None = None
        self._waits: DiskWaits | None = None
        """Those of the command that follows the first `_commands_before` of the session."""
        self._commands_before = -1

    @abstractmethod
    def repeat(self, argv: list[bytes]) -> None:
        """Have the next leader execute the request that has waited. It has had no effect."""

    @abstractmethod
    def continue_after_disk(self, argv: list[bytes]) -> None:
        """Execute a request that has not begun. So the session keeps everything, also its watches."""

    def block(self, block: Block) -> None:
        self.blocking.add(self, block)

    def wait(self, unfinished: Unfinished) -> None:
        """Conclude the earlier requests, and wait for this one."""
        self.session.blocked = unfinished
        self.blocking.conclude(self)
        if isinstance(unfinished, Suspended):
            unfinished.job.on_end = partial(self._resume, unfinished)
        elif isinstance(unfinished, AsyncReply):
            self.task = asyncio.get_running_loop().create_task(self._await(unfinished, unfinished.coroutine))
        elif isinstance(unfinished, AwaitsWork):
            self.task = asyncio.get_running_loop().create_task(self._await(unfinished, unfinished.outcome()))
        elif isinstance(unfinished, AwaitsDisk):
            self._fetch(unfinished)
        else:
            assert isinstance(unfinished, Block)
            self.block(unfinished)

    def _fetch(self, waiting: AwaitsDisk) -> None:
        session, view = self.session, self.state.view
        if session.blocked is not waiting:  # the client has gone meanwhile
            return
        reached("a command waits for the disk")
        waits = self._waits
        if waits is None or session.commands != self._commands_before:
            waits = self._waits = DiskWaits(view, has_job=True)
            self._commands_before = session.commands
        session.call.argv, session.blocked_bytes = waiting.original, FETCHED_KEY_BYTES * len(waiting.wanted)
        if waiting.commands and (waits.is_exhausted or not waiting.wanted):
            self.task = asyncio.get_running_loop().create_task(self._rehearse(waiting))
            return
        waits.wanted, waiting.wanted = waiting.wanted, []
        waits.start(partial(self._fetched, waiting, waits))
        self.state.budget.note(session.blocked_bytes)

    def _fetched(self, waiting: AwaitsDisk, waits: DiskWaits) -> None:
        session = self.session
        assert session.blocked is waiting  # `cancel` and `cancel_read` drop the fetch
        if waits.is_exhausted:
            reached("a command that has often waited for the disk becomes a job")
            session.call.too_long = waiting.original
        session.blocked = None
        self._drop_fetch()
        self.continue_after_disk(waiting.original)

    async def _rehearse(self, waiting: AwaitsDisk) -> None:
        session = self.session
        refusal = await get_ready(session.call, waiting) if session.blocked is waiting else None
        if session.blocked is not waiting:
            return
        session.blocked_bytes = 0
        if refusal is not None:
            self._resume(waiting, refusal)
            return
        session.call.rehearsed = waiting.original
        if self.state.view.cold.is_active:
            session.call.too_long = waiting.original
        session.blocked = self.task = None
        self.continue_after_disk(waiting.original)

    def _drop_fetch(self) -> None:
        self.session.blocked_bytes = 0
        if self._waits is not None:
            self._waits.cancel()

    async def _await(self, later: Unfinished, reply: Awaitable[object]) -> None:
        try:
            outcome = await reply
        except Exception as error:
            outcome = error
        except asyncio.CancelledError:
            finish(self.session, later.route, later.original, later.spent_ns, in_steps=True)
            raise
        self._resume(later, outcome)

    def _resume(self, unfinished: Unfinished, outcome: object) -> None:
        session, state, argv = self.session, self.state, unfinished.original
        if session.blocked is not unfinished:
            return
        session.blocked = self.task = None
        if isinstance(outcome, KvError) and outcome.fault is Fault.NOT_LEADER:
            reached("a request that has waited is repeated at the next leader")
            self.repeat(argv)
            return
        if isinstance(unfinished, Suspended):
            unfinished.spent_ns = unfinished.job.spent_ns
            self.used_store = unfinished.job.writes and unfinished.job.fault is None
            if isinstance(outcome, Block):
                self._block_after_job(unfinished, outcome)
                return
            if isinstance(outcome, (AwaitsWork, AwaitsDisk)):
                outcome.route, outcome.original, outcome.spent_ns = unfinished.route, argv, unfinished.spent_ns
                session.call.shown = argv if state.monitors else None
                self.wait(outcome)
                return
            if state.on_executed is not None and self.used_store:
                state.on_executed(session, argv)
        if isinstance(outcome, Exception):
            outcome = failure(state, session, unfinished.route, argv, outcome)
        finish(session, unfinished.route, argv, unfinished.spent_ns, in_steps=True)
        self.resumed(unfinished, argv, outcome)
        self.blocking.conclude(self)

    def _block_after_job(self, job: Suspended, block: Block) -> None:
        reached("a job ends by waiting for keys")
        block.route, block.original, block.spent_ns = job.route, job.original, job.spent_ns
        self.wait(block)
        for key in block.keys if block.names is None else ():  # they may have changed since its fixed view
            self.state.wake(self.session.call.db, key)

    def cancel_read(self) -> None:
        """If a read is running as a job or has long waited for the disk, end it with an error, because its client has
        probably gone."""
        blocked = self.session.blocked
        fetch = None if self._waits is None else self._waits.fetch
        if isinstance(blocked, AwaitsDisk) and fetch is not None and blocked.route.readonly:
            if self.state.stopwatch_ns() - fetch.began_ns >= THRESHOLDS.half_closed_ns // 2:
                self._drop_fetch()
                self._resume(blocked, KvError(Fault.BAD_REQUEST, READ_CANCELLED))
            return
        if isinstance(blocked, Suspended) and not (blocked.job.writes or blocked.route.blocking or blocked.job.done):
            reached("a read is cancelled after the end of its client's input")
            blocked.job.abort(KvError(Fault.BAD_REQUEST, READ_CANCELLED))

    def cancel(self) -> None:
        """End the request that waits, without a reply or an effect."""
        blocked = self.session.blocked
        if isinstance(blocked, BlockedClient):
            self.blocking.remove(blocked)
        elif isinstance(blocked, Suspended):
            reached("the client of a job has gone")
            blocked.job.abort(KvError(Fault.SHUTTING_DOWN))
        elif isinstance(blocked, AwaitsDisk):
            self._drop_fetch()
        if self.task is not None:
            self.task.get_loop().call_soon(self.task.cancel)  # it must have begun, so that it cleans up
        self.session.blocked = self.task = None
