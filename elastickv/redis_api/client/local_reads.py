"""The reads of one client that a follower answers itself, after a ReadIndex request (`kv.replication.local_reads`).

It does so if all waiting commands only read given keys or an index, unless the leader must know of them: the client
caches keys, has turned on NO-TOUCH or is an import. Otherwise the leader gets all of them at once. A long search
becomes a job here, and other long reads are forwarded.
"""

from __future__ import annotations

import logging
from functools import partial

from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hot_loop import HotLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import first_commands
from elastickv.redis_api.codecs.resp import Words

log = logging.getLogger(__name__)


class ClientReads:
    def __init__(self, hub: Hub, owner: Owner, hot_loop: HotLoop, general_loop: GeneralLoop) -> None:
        self._hub = hub
        self._owner = owner
        self._session = owner.session
        self._backlog = owner.backlog
        self._hot_loop = hot_loop
        self._general_loop = general_loop
        self._job_for: Words | None = None
        """The last search that became a job. If it returns to the backlog, the job has met something for the leader."""
        self.waiting = 0
        """How many commands at the head of the backlog wait for the leader's answer."""
        self._last_question = 0
        """The number of the last ReadIndex request for which commands have waited."""
        self.must_forward = False
        """This node cannot answer the first command of the backlog, although it is a read."""

    def begin(self) -> bool:
        """Let the whole backlog wait for a ReadIndex request. Return False if it must be forwarded instead."""
        hub = self._hub
        self.must_forward |= self._backlog[0] is self._job_for
        self._job_for = None
        if self.must_forward or not self._may_read() or not hub.follower_reads.allowed:
            return False
        for argv in self._backlog:
            if not isinstance(argv, list):
                return False
            route = hub.router.readable.get(argv[0])
            if route is None or not route.accepts(len(argv)):
                return False
        self.waiting = len(self._backlog)
        self._last_question += 1
        hub.follower_reads.join(partial(self._read, self._last_question, self._session.arrived_at))
        return True

    def _may_read(self) -> bool:
        return self._session.plain

    def _is_denied(self, argv: Words) -> bool:
        route = self._hub.router.readable.get(argv[0])
        return route is not None and self._session.call.denial(route.command, argv) is not None

    def _read(self, question: int, arrived_at: int, confirmed: bool) -> None:
        """Execute the reads that waited for this ReadIndex request, or have them forwarded if it has failed."""
        if question != self._last_question or not self.waiting:
            return  # this node was the leader meanwhile, and has answered them
        backlog = self._backlog
        reads, self.waiting = self.waiting, 0
        done = 0
        denied = False
        state = self._hub.state
        if confirmed and self._may_read() and not (state.budget.crowded or state.users.is_behind):
            # This node now knows every change of permissions that was acknowledged before the commands arrived.
            try:
                done = self._hot_loop.run(first_commands(backlog, reads), arrived_at)
            except Exception:
                log.exception("client %d was disconnected because its reads failed", self._session.id)
                self._owner.abort()
                return
            denied = not done and any(map(self._is_denied, first_commands(backlog, 1)))
            for _ in range(done):
                backlog.popleft()
            if not (done or denied) and (self._wait_for_disk() or self._begin_job()):
                return
        self.must_forward = not (done or denied)
        if backlog:
            self._owner.wake()
        else:
            self._owner.outbox_changed()

    def _wait_for_disk(self) -> bool:
        """Let the first command wait for its records, if the hot loop has met a cold one. It then begins again."""
        interrupted = self._session.call.interrupted
        if interrupted is None or not self._backlog or interrupted.original is not self._backlog[0]:
            return False
        self._general_loop.run(interrupted.original)
        return True

    def _begin_job(self) -> bool:
        """Continue with the first command as a job, if it is a search that has taken too long for the hot loop."""
        call = self._session.call
        argv = call.too_long
        if argv is None or not self._backlog or argv is not self._backlog[0]:
            return False
        route = self._hub.router.readable.get(argv[0])
        if route is None or not route.searches:
            return False
        self._job_for, call.is_confirmed = argv, True
        try:
            self._general_loop.run(argv)
        finally:
            call.is_confirmed = False
        return True
