"""Replays the requests of the clients of search on the model, and all others on the real server."""

from __future__ import annotations

from tests.conformance.words import Words
from tests.kit.search.extended.databases import ExtendedDatabases
from tests.kit.search.searches import Mismatch, require
from tests.kit.sim.search import other_keys, temporary
from tests.kit.sim.server.clients import DATABASES
from tests.kit.sim.server.commands import Script
from tests.kit.sim.server.documents import TURN_ON
from tests.kit.sim.server.history import Execution, Request
from tests.kit.sim.server.judge import Judge
from tests.kit.sim.server.replies import elements


class SearchJudge(Judge):
    def _clear(self) -> None:
        self._model = ExtendedDatabases()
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
        if request.database == temporary.DATABASE:
            return ""
        if self._reference and request.database in DATABASES:
            if not request.only_reads or other_keys.has_no_index(request.reply):
                return ""
            model.numbered[request.database] = other_keys.database_in(self._reference, request.database)
            self.counts["searches in the keys of other clients"] += 1
        term, sent_ms = request.leaders_time
        if execution.settlement.term == term and execution.now_ms < sent_ms:
            return f"a node has used the time {execution.now_ms} for a request of {sent_ms}: {request}"
        model.now_ms, model.selected = execution.now_ms, request.database
        reply = None if request.unknown else request.reply
        try:
            if request.queue is not None:
                self._execute_all(request.queue, reply, request.protocol)
            elif request.argv != TURN_ON:
                self._execute(request.argv, reply, request.protocol)
        except Mismatch as mismatch:
            return f"the model disagrees at {execution.now_ms} ms, because {mismatch}\n  in {request}"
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
