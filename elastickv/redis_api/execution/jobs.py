"""Redis requests as jobs (`jobs`). This is the one place that keeps or discards all that a request has done.

| what a job changes or causes                     | until its end                        | if it is discarded |
|--------------------------------------------------|--------------------------------------|--------------------|
| records                                          | in its layer                         | dropped            |
| messages, signals to WATCH and blocked clients   | collected                            | dropped            |
| the audit log, disconnections, pauses            | collected (`ServerState.when_kept`)  | dropped            |
| key counts, settings, users, scripts             | only the job uses the changed copies | read again         |
| its session                                      | changed; the client waits            | restored           |
| subscriptions, the node (`Route.irreversible`)   | postponed (`transaction`)            | never executed     |

Statistics, the slow log and MONITOR show attempts, too.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable
from functools import partial
from random import Random
from typing import Final

from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.cold.fetching import PagedState, Span
from elastickv.kv.interruptions import Aborted
from elastickv.kv.long_requests.jobs import Job
from elastickv.kv.ports import Store
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.process.activity import ACTIVITY
from elastickv.redis_api.codecs.errors import SEARCH_TIMED_OUT
from elastickv.redis_api.codecs.pieces import Pieces, pieces
from elastickv.redis_api.execution.session import AwaitsDisk, Call, Unfinished
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Event
from elastickv.redis_api.values.database import Database, Databases
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

_GIVES_WAY: Final = KvError(Fault.OVERLOAD, "the write begins again when its records are fetched")
_TOO_LARGE_FOR_MEMORY: Final = (
    "the request needs more memory than the node has left for clients; "
    "split it into requests with fewer keys, elements or bytes; nothing was done"
)


class Suspended(Unfinished):
    """The reply is the result of a job."""

    def __init__(self, job: RequestJob) -> None:
        self.job = job


def run_job(
    call: Call, handler: Callable[[Call], object], writes: bool, commands: list[list[bytes]] | None = None
) -> object:
    """Return or raise what the handler does, or return `Suspended`. As in Redis, writes before an error stay.

    A write whose `commands` are given may also end with `AwaitsDisk`, and has then had no effect."""
    if call.rehearsed is not None:
        commands, call.rehearsed = None if call.rehearsed is call.argv else commands, None
    job = WriteJob(call, handler, commands) if writes else ReadJob(call, handler)
    job.jobs.start(job)
    if not job.done:
        return Suspended(job)
    outcome = job.outcome()
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


def run_search(call: Call, handler: Callable[[Call], object], is_ready: Callable[[], bool] | None) -> Suspended:
    """Queue a search as a job. With `is_ready`, the job first waits for that condition, for at most half of the request
    timeout."""
    job = SearchJob(call, handler)
    if is_ready is None:
        job.jobs.add(job)
    else:
        reached("a search waits until its index is filled")
        job.jobs.add_when(job, is_ready, call.state.facts.request_timeout / 2)
    return Suspended(job)


def in_pieces(call: Call, reply: object, earlier_bytes: int = 0) -> list[bytes]:
    """Encode a reply in a job. `earlier_bytes` is the size of the earlier replies of the same transaction."""
    parts: list[bytes] = []
    size = earlier_bytes
    for piece in pieces(reply, call.protocol, shared=call.session.in_exec):
        parts.append(piece)
        size += len(piece)
        call.will_reply(size)
        call.view.pause()
    return parts


def enter_databases(state: ServerState) -> None:
    """Reserve the databases at the start of each slice of a job that writes."""
    databases = state.databases
    if databases.in_job:
        state.view.for_import = databases.job_is_for_import
    databases.in_job = True


def leave_databases(state: ServerState, job: Job) -> None:
    """A slice of a job that writes has ended. Until the job is done, the commands of other clients wait."""
    state.databases.job_is_for_import, state.view.for_import = state.view.for_import, False
    if job.done:
        state.databases.end_job(job.fault is None)
    else:
        state.some_wait = True


class RequestJob(Job):
    def __init__(self, call: Call, handler: Callable[[Call], object], writes: bool) -> None:
        super().__init__(call.session.state.jobs, writes)
        self.state = call.session.state
        self.call = call
        self.argv = call.argv
        self.handler = handler
        self._label = ACTIVITY.label
        self.on_end: Callable[[object], None] | None = None
        self._events: list[Event] = []
        """Swapped with `state.outgoing`: the job's messages between slices, and other requests' messages during one."""

    def outcome(self) -> object:
        """Return the reply or the exception, and hand over the messages. The request must be concluded now."""
        if self.fault is not None:
            return self.fault
        if self._events:
            self.state.outgoing += self._events
        return self.result

    def work(self, view: View) -> object:
        view.for_import = self.call.session.imports
        reply = self.handler(self.call)
        if not isinstance(reply, (list, dict, bytes)):
            return reply
        if self.writes and not self.slices and (isinstance(reply, bytes) or len(reply) <= THRESHOLDS.piece_items):
            return reply
        try:
            return Pieces(deque(in_pieces(self.call, reply)))
        except Exception:
            self.abort(KvError(Fault.INTERNAL))  # the client gets an error, so the writes must not stay
            log.exception("a reply to client %d could not be encoded", self.call.session.id)
            raise Aborted from None

    def is_protected(self) -> bool:
        return self.call.session.no_evict

    def shed(self) -> str:
        super().shed()
        return self.call.session.link.shed()

    def enter(self) -> None:
        ACTIVITY.note(self._label)
        self._events, self.state.outgoing = self.state.outgoing, self._events

    def leave(self) -> None:
        self._events, self.state.outgoing = self.state.outgoing, self._events

    def ended(self) -> None:
        on_end, self.on_end = self.on_end, None
        if self.writes:
            self.state.on_job_ended()
        if on_end is not None:
            on_end(self.outcome())


class ReadJob(RequestJob):
    def __init__(self, call: Call, handler: Callable[[Call], object], writes: bool = False) -> None:
        super().__init__(call, handler, writes)
        self.restartable = True
        self._live_call = call

    def restarted(self) -> None:
        self.call = self._live_call
        self._events.clear()

    def enter(self) -> None:
        state = self.state
        if not self.slices and self.fault is None:
            state.databases.save_sizes()
            if state.on_executed is not None:
                state.on_executed(self.call.session, self.argv)
        super().enter()

    def work(self, view: View) -> object:
        live = self.call
        databases = Databases(view, len(live.databases.numbered), Random(live.databases.rng.getrandbits(64)))
        databases.limits, databases.listener = live.databases.limits, live.databases.listener
        databases.load()
        call = self.call = Call(live.session, databases, view)
        call.db, call.protocol, call.argv = databases.numbered[live.db.number], live.protocol, self.argv
        return super().work(view)


class SearchJob(ReadJob):
    def __init__(self, call: Call, handler: Callable[[Call], object]) -> None:
        super().__init__(call, partial(self._search, handler))
        self.searches = True
        self.leading = not call.is_confirmed
        self.arrived_at = call.session.arrived_at
        self._now_ms = call.view.now_ms
        self._timer: asyncio.TimerHandle | None = None

    def _search(self, handler: Callable[[Call], object], call: Call) -> object:
        reply = handler(call)
        self.restartable = False  # it may have opened a cursor
        return reply

    def time_out_at(self, stopwatch_ns: int) -> None:
        """End the search at this time, even if it waits for a slice or a place then."""
        if self._timer is None:
            seconds = (stopwatch_ns - self.jobs.stopwatch_ns()) / 1e9
            self._timer = asyncio.get_running_loop().call_later(seconds, self._time_out)

    def _time_out(self) -> None:
        if self.restartable and not self.done:
            self.abort(KvError(Fault.BAD_REQUEST, SEARCH_TIMED_OUT))

    def ended(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        super().ended()

    def local_view(self, store: Store) -> FixedView:
        reached("a follower executes a search as a job")
        return store.follower_view(self.pause, self._now_ms)


class WriteJob(RequestJob):
    """A job that writes. It has the databases to itself: other clients, expiry and eviction wait.

    So if it can, it *gives way* at a cold record instead of sleeping: it is discarded, and its client waits alone."""

    def __init__(
        self, call: Call, handler: Callable[[Call], object], commands: list[list[bytes]] | None = None
    ) -> None:
        super().__init__(call, handler, True)
        self._commands = commands
        self._waiting: AwaitsDisk | None = None
        self._commands_before = call.session.commands
        assert self.jobs.writer is None, "requests wait for the job that writes"
        call.databases.save_sizes()  # those that earlier requests have changed
        self._now_ms = call.view.now_ms
        self._before = call.session.save()
        self._dirty: dict[Database, None] | None = None
        self._left_at = 0

    def wait_for(self, state: PagedState, wanted: list[bytes | Span]) -> None:
        # After a whole slice of work, repeating it for each further record would hold up others for too long.
        self._give_way(AwaitsDisk([] if self.slices else wanted))
        self.state.queue_guesses.note_wait(wanted)
        super().wait_for(state, wanted)

    def prepare(self, step: Callable[[View], bool]) -> None:
        waiting = AwaitsDisk([])
        waiting.preparation = step
        self._give_way(waiting)

    def note_draw(self) -> None:
        self._commands = None

    def _give_way(self, waiting: AwaitsDisk) -> None:
        """Raise Aborted, unless the job cannot begin again."""
        commands = self._commands
        if commands is None or self.fault is not None or self._keys_of(commands) is None:
            self._commands = None
            return
        reached("a job that writes gives way")
        waiting.commands, self._waiting = commands, waiting
        self.abort(_GIVES_WAY)
        raise Aborted

    def _keys_of(self, commands: list[list[bytes]]) -> list[bytes] | None:
        """Return None if one of the commands may change anything but its keys."""
        keys: list[bytes] = []
        for argv in commands:
            route = self.state.routes.get(argv)
            if route is None or not route.uses_only_data or not (named := route.command.keys_of(argv)):
                return None
            keys += named
        return keys

    def outcome(self) -> object:
        return self._waiting if self.fault is _GIVES_WAY else super().outcome()

    def shed(self) -> str:
        if self.expected_bytes >= self.grown_bytes:  # as in Valkey, a client with a large reply is evicted
            return super().shed()
        self.abort(KvError(Fault.OVERLOAD, _TOO_LARGE_FOR_MEMORY))
        return "a request was aborted"

    def enter(self) -> None:
        super().enter()
        state = self.state
        enter_databases(state)
        if self.slices:
            state.view.now_ms = self._now_ms
            state.suspended_ns += state.stopwatch_ns() - self._left_at
            state.databases.dirty = self._dirty or {}
            self._reload_users()

    def leave(self) -> None:
        super().leave()
        state = self.state
        leave_databases(state, self)
        if not self.done:
            # The other APIs propose batches meanwhile, and clients log in.
            self._dirty, state.databases.dirty = state.databases.dirty, {}
            dependency = state.view.dependency
            self._reload_users()
            state.view.dependency = dependency
            self._left_at = state.stopwatch_ns()
            return
        if self.fault is _GIVES_WAY:
            self._undo_commands()
        elif self.fault is not None:
            self.discard()
        while state.deferred:
            state.deferred.popleft()()
        if state.users_changed:
            state.users.announce(self.call.session)

    def _reload_users(self) -> None:
        try:
            self.state.users.reload()
        except NotServing as damage:
            self.abort(damage)

    def _undo_commands(self) -> None:
        """Like `discard`, but without reading everything again, because this may happen for each request."""
        databases, session, commands = self.state.databases, self.call.session, self._commands or []
        keys = (self._keys_of(commands) or []) if databases.indexing.prefixes else []
        if any(db.may_be_indexed(key, 0) for db in databases.numbered if db.indexed_prefixes for key in keys):
            self.discard()
        else:
            try:
                databases.reload_sizes()
            except NotServing:
                self.discard()
        session.commands = self._commands_before  # the count tells the waits of one request from those of the next
        if self.argv[0].lower() == b"exec":
            session.open_queue(commands)
            session.update_mode()

    def discard(self) -> None:
        self.state.deferred.clear()
        try:
            self.state.reload()
        except Exception:
            log.exception("the changes of client %d could not be undone in memory", self.call.session.id)
            self.state.view.spoil_all()
        self.call.session.restore(self._before)
