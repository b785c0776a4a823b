"""Replays the requests of the clients of search on the model, and all others on the real server."""

from __future__ import annotations

from tests.conformance.words import Words
from tests.kit.search.databases import Databases
from tests.kit.search.searches import Mismatch, require
from tests.kit.sim.server.commands import Script
from tests.kit.sim.server.documents import TURN_ON
from tests.kit.sim.server.history import Execution, Request
from tests.kit.sim.server.judge import Judge
from tests.kit.sim.server.replies import elements


class SearchJudge(Judge):
    def _clear(self) -> None:
        self._model = Databases()
        self.counts = self._model.counts
        if self._reference:
            super()._clear()

    def _is_of_model(self, request: Request) -> bool:
        return request.of_search or not self._reference

    def _difference(self, request: Request) -> str:
        return "no node has executed it" if self._is_of_model(request) else super()._difference(request)

    def _difference_of(self, execution: Execution) -> str:
        request, model = execution.request, self._model
        if not self._is_of_model(request):
            return super()._difference_of(execution)
        complaint = self._difference_at(request, execution.now_ms)
        if complaint and request.only_reads:
            # A follower's job has the time at which it was created, which is before its report.
            earlier = [one - 1 for one in model.deadlines() if request.sent_ms < one <= execution.now_ms]
            if any(not self._difference_at(request, now_ms) for now_ms in earlier):
                return ""
        return complaint

    def _difference_at(self, request: Request, now_ms: int) -> str:
        self._model.now_ms, self._model.selected = now_ms, request.database
        reply = None if request.unknown else request.reply
        try:
            if request.queue is not None:
                self._execute_all(request.queue, reply, request.protocol)
            elif request.argv != TURN_ON:
                self._execute(request.argv, reply, request.protocol)
        except Mismatch as mismatch:
            return f"the model disagrees at {now_ms} ms, because {mismatch}\n  in {request}"
        return ""

    def _execute_all(self, commands: list[Words], reply: bytes | None, protocol: int) -> None:
        replies = [None] * len(commands) if reply is None else elements(reply)
        require(len(replies) == len(commands), f"the reply is no array of {len(commands)} replies: {reply!r:.300}")
        for argv, one in zip(commands, replies, strict=True):
            self._execute(argv, one, protocol)

    def _execute(self, argv: Words, reply: bytes | None, protocol: int) -> None:
        model = self._model
        if isinstance(argv, Script):
            selected = model.selected
            self._execute_all(argv.commands, reply, 2)
            model.selected = selected
            return
        try:
            model.execute(argv, reply, protocol)
        except Mismatch as mismatch:
            raise Mismatch(f"{mismatch}\n  command: {argv}\n  reply: {reply!r:.1500}") from None
