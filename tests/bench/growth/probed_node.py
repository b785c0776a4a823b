"""A node that also answers the questions of the benchmark, on the socket whose descriptor is the first argument."""

from __future__ import annotations

import asyncio
import json
import signal
import socket
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from time import thread_time

from elastickv import app, cli
from elastickv.kv.background.chores import Chore
from tests.kit.eventually import eventually, turns

_BUSY_TURN_SECONDS = 0.0005
_INDEX_CHORES = ("backfill", "rewriting", "sealing", "cleaning", "merging")


class Pauses:
    """The most CPU time that the event loop has spent on one turn.

    A task that looks at each turn would keep the loop busy. So a timer of CPU time begins the observation, and the
    first short turn ends it. A pause can thus be too long by one tick of the kernel, but it is never too short.
    """

    def __init__(self) -> None:
        self.longest = 0.0
        self._loop = asyncio.get_running_loop()
        self._seen = thread_time()
        self._following = False
        # The loop's own handler for signals would run only several turns later.
        signal.signal(signal.SIGPROF, self._tick)
        signal.siginterrupt(signal.SIGPROF, False)
        signal.setitimer(signal.ITIMER_PROF, 0.001, 0.001)

    def _tick(self, *_: object) -> None:
        if not self._following:
            self._following = True
            self._loop.call_soon_threadsafe(self._follow)

    def _follow(self) -> None:
        self._following = self.look() > _BUSY_TURN_SECONDS
        if self._following:
            self._loop.call_soon(self._follow)

    def look(self) -> float:
        before, self._seen = self._seen, thread_time()
        self.longest = max(self.longest, self._seen - before)
        return self._seen - before


class IndexChores:
    """Holds back the background work on search indexes, of which a measurement would otherwise catch a random part."""

    def __init__(self, chores: list[Chore]) -> None:
        self._chores = chores
        self._busy: set[Chore] = set()
        self.may_run = asyncio.Event()
        self.may_run.set()
        for chore in chores:
            chore.step = partial(self._step, chore, chore.step)

    async def _step(self, chore: Chore, step: Callable[[], Awaitable[float]]) -> float:
        self._busy.add(chore)
        await self.may_run.wait()
        if pause := await step():
            self._busy.remove(chore)
        return pause

    async def finish(self) -> None:
        await eventually(lambda: not self._busy and not any(chore.due.is_set() for chore in self._chores), timeout=600)


class ProbedNode(app.Node):
    async def start(self) -> None:
        await super().start()
        self._answering = asyncio.create_task(self._answer())
        self._answering.add_done_callback(self._end)

    def _end(self, answering: asyncio.Task[None]) -> None:
        self.request_stop()
        if not answering.cancelled():
            answering.result()

    def _follows(self) -> bool:
        return not self.store.serving and self.store.leader() is not None

    async def _answer(self) -> None:
        reader, writer = await asyncio.open_connection(sock=socket.socket(fileno=int(sys.argv[1])))
        await eventually(lambda: self.store.accepts_writes or self._follows(), timeout=60)
        pauses, flushing = Pauses(), self.group.flushing
        chores = {chore.name: chore for chore in self.redis.state.scheduler.chores}
        index_chores = IndexChores([chores[name] for name in _INDEX_CHORES])
        while question := await reader.readline():
            index_chores.may_run.set()
            if question == b"hold\n":
                await index_chores.finish()
                index_chores.may_run.clear()
            elif question == b"settle\n":
                await index_chores.finish()
                while self.store.serving and await self.store.execute(lambda _: self.databases.purge(1000)):
                    await turns(1)
                await flushing.flush()
                await flushing._thread.run(lambda: None)  # after a flush, this thread returns memory to the system
            pauses.look()
            writer.write(json.dumps([flushing._truncation.logged_bytes, pauses.longest]).encode() + b"\n")
            pauses.longest = 0.0


if __name__ == "__main__":
    app.Node = ProbedNode
    sys.exit(cli.main(sys.argv[2:]))
