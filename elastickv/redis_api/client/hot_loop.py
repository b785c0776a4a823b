"""The hot loop runs ordinary commands of one client with as little work for each as possible.

The leader runs those of its own clients here, and a follower those that it answers itself (`local_reads`).

Commands with special flags, refused commands, transactions, sessions in an unusual mode and jobs are left to
`GeneralLoop`. docs/decisions/0041 has the measurements behind this code.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.errors import NotServing
from elastickv.kv.interruptions import Interruption
from elastickv.kv.ports import Ticket
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, NO_ATTEMPT, READ_ATTEMPT
from elastickv.process.activity import ACTIVITY
from elastickv.redis_api.client.commits import Commits
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.pending import PendingReplies
from elastickv.redis_api.codecs.replies import encode, encoders
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.announcements import Announcements
from elastickv.redis_api.execution.blocking import Recipient
from elastickv.redis_api.execution.dispatch import attempt, check_indexed, failure, is_large, note_interruption
from elastickv.redis_api.execution.large_commands import log_reply
from elastickv.redis_api.execution.monitor import feed
from elastickv.redis_api.execution.overtaking import attempt_overtaking
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Session
from elastickv.thresholds import THRESHOLDS

_NO_TURN: Final[tuple[list[bytes], list[Words], int, int, bool]] = ([], [], 0, 0, False)


class HotLoop(Recipient):
    def __init__(
        self,
        hub: Hub,
        session: Session,
        output: Output,
        commits: Commits,
        announcements: Announcements,
        adjust_reading: Callable[[], None],
    ) -> None:
        super().__init__(announcements)
        self._session = session
        self._output = output
        self._commits = commits
        self._adjust_reading = adjust_reading
        """Called when the outbox is so long that the client's socket must not be read for a while."""
        self._call = session.call
        self._state = hub.state
        self._plain = hub.router.plain
        self._turns = hub.state.turns
        self._beside_job = hub.beside_job
        self._blocking = hub.blocking
        self._ready = hub.blocking.ready
        self._turn: tuple[list[bytes], list[Words], int, int, bool] = _NO_TURN
        """The arguments of `_conclude`."""

    def run_single(self, argv: Words) -> bool:
        """Run a single command that has just arrived at the leader; return False when the hot loop cannot run it.

        This repeats parts of `run` without its loop, which saves a seventh of the work for an unpipelined GET
        (docs/decisions/0041).
        """
        route = self._plain.get(argv[0])
        if route is None:
            return False
        arity = route.arity
        if arity != len(argv) and (arity > 0 or len(argv) < -arity):
            return False
        state = self._state
        call = self._call
        if self._session.permits is not None and call.denial(route.command, argv) is not None:
            return False
        ACTIVITY.note(route.label)
        call.argv = argv
        call.view.now_ms = state.clock.wall_ms()
        self._session.last_active_at = before = state.stopwatch_ns()
        try:
            if call.databases.in_job:
                reply = self._beside_job.attempt(call, route)
            elif route.searches and not self._output.outbox:
                reply = attempt_overtaking(call, route)
            else:
                reply = 1 if route.pushes and self._hand_over() else attempt(call, route)
            if type(reply) is bytes:
                part = b"$%d\r\n%b\r\n" % (len(reply), reply)
            else:
                part = encode(reply, call.protocol)
        except Interruption:
            return False  # `GeneralLoop` lets it wait for the disk, or starts it again as a job
        except Exception as error:
            part = encode(failure(state, self._session, route, argv, error))
        spent = state.stopwatch_ns() - before
        route.ns += spent
        route.buckets[spent.bit_length()] += 1
        if spent >= state.logs.slow_ns:
            state.logs.slow_command(route.name, argv, spent, self._session.address, self._session.name)
        if state.on_executed is not None:
            state.on_executed(self._session, argv)
        self._conclude([part], [argv], before, before + spent, route.write)
        if route.searches:
            self._output.send_unsent()  # the turn may end only after the slices of a load and of background work
        return True

    def is_search(self, argv: Words) -> bool:
        route = self._plain.get(argv[0])
        return route is not None and route.searches

    def run(self, commands: list[Words], arrived_at: int = 0, input_bytes: int = 0) -> int:  # noqa: C901
        """Run commands from the start of the list, and return how many were run. `arrived_at` is given when they had to
        wait after their arrival, and `input_bytes` when they were just parsed from this many bytes.

        It stops at the first command that is not ordinary, or when the turn is over. The loop avoids attribute look-ups
        and calls, because they are a large part of the cost of a command.
        """
        state = self._state
        call = self._call
        plain = self._plain
        restricted = self._session.permits is not None
        encoder_of = encoders(call.protocol)
        parts: list[bytes] = []
        clock = state.stopwatch_ns
        call.view.now_ms = state.clock.wall_ms()
        ready = self._ready
        before = clock()
        self._session.last_active_at = after = before
        turn_end = before + THRESHOLDS.slice_ns
        route = None
        wrote = False
        left = THRESHOLDS.turn_reply_bytes
        view = call.view
        reader = view.reader
        large_batch = view.most_bytes // BATCH_SIZE_DIVISOR
        databases = call.databases
        # Such commands need few of the steps of `attempt`: none is large, and none has announced an event when it is
        # interrupted.
        are_small = input_bytes > 0 and not is_large(view, input_bytes) and databases.listener is None
        are_small = are_small and not view.cold.is_active
        # Successive commands with the same name and number of arguments are looked up once and counted together.
        name, length = b"", 0
        ends: list[int] = []
        for argv in commands:
            if restricted or argv[0] != name or len(argv) != length:
                found = plain.get(argv[0])
                if found is None:
                    break
                length = len(argv)
                arity = found.arity
                if arity != length and (arity > 0 or length < -arity):
                    break
                # A long command becomes a job, whose keys would be checked a second time.
                if restricted and (length > THRESHOLDS.many_arguments or call.denial(found.command, argv) is not None):
                    break
                if ends and found is not route:
                    self._count(route, before, ends, commands, len(parts))
                    before = ends[-1]
                    ends.clear()
                route = found
                ACTIVITY.note(found.label)
                wrote = wrote or found.write
                current = found
                name = argv[0]
                is_simple = are_small and length <= THRESHOLDS.many_arguments and not found.pushes
                edits_indexed = found.edits_documents and bool(databases.indexing.prefixes)
                if edits_indexed:
                    turn_end = self._session.last_active_at + THRESHOLDS.slice_ns // state.scheduler.slice_divisor
            call.argv = argv
            try:
                if is_simple:
                    if edits_indexed:
                        check_indexed(call, current)
                    if current.attempt == READ_ATTEMPT:
                        view.begin_attempt(READ_ATTEMPT)
                    else:
                        reader.attempt = current.attempt  # that is all that `begin_attempt` would do
                    try:
                        reply = current.handler(call)
                    except Interruption as interruption:
                        note_interruption(call, current, argv, interruption)
                        raise
                    finally:
                        reader.attempt = NO_ATTEMPT
                        if databases.unindexed:
                            databases.update_indexes()
                else:
                    reply = 1 if current.pushes and self._hand_over() else attempt(call, current)
                if type(reply) is bytes:
                    parts.append(b"$%d\r\n%b\r\n" % (len(reply), reply))
                else:
                    parts.append(encoder_of[type(reply)](reply))
            except (Interruption, NotServing):
                break  # `GeneralLoop` lets it wait or makes it a job, or a follower forwards it
            except Exception as error:
                parts.append(encode(failure(state, self._session, route, argv, error)))
            after = clock()
            ends.append(after)
            if state.on_executed is not None:
                state.on_executed(self._session, argv)
            if ready:
                self._count(route, before, ends, commands, len(parts))
                ends.clear()
                self._blocking.serve()
                before = clock()
            left -= len(parts[-1])
            if after > turn_end or left < 0 or (wrote and view.forming.size_bytes > large_batch):
                break
        if not parts:
            return 0
        if ends:
            self._count(route, before, ends, commands, len(parts))
        done = len(parts)
        executed = commands if done == len(commands) else commands[:done]
        self._conclude(parts, executed, arrived_at or self._session.last_active_at, after, wrote)
        return done

    def _hand_over(self) -> bool:
        # The client that gets the element may rely on earlier writes of this client, so those writes must not be in
        # doubt.
        return not self._output.outbox and self._blocking.hand_over(self._call)

    def _count(self, route: Route | None, began: int, ends: list[int], commands: list[Words], done: int) -> None:
        """Add the last of `commands[:done]` to the statistics and the slow log. They ended at the times `ends`."""
        assert route is not None
        route.add_row(began, ends)
        slow_ns = self._state.logs.slow_ns
        if ends[-1] - began >= slow_ns:
            session = self._session
            for argv, end in zip(commands[done - len(ends) : done], ends, strict=True):
                if end - began >= slow_ns:
                    self._state.logs.slow_command(route.name, argv, end - began, session.address, session.name)
                began = end

    def _conclude(self, parts: list[bytes], commands: list[Words], arrived_at: int, now: int, wrote: bool) -> None:
        """Send the replies of commands that were run, or let them wait for their commit."""
        state = self._state
        session = self._session
        session.last_command = commands[-1]
        session.commands += len(parts)
        self._turns.worked_until(now)
        if state.monitors:
            feed(session, commands)
        if self._output.outbox:
            state.view.depend_on_all()  # if earlier requests are repeated, these must follow them
        self._turn, self.used_store = (parts, commands, arrived_at, now, wrote), True
        self._blocking.conclude(self)

    def send(self, ticket: Ticket | None) -> None:
        state, output, session = self._state, self._output, self._session
        parts, commands, arrived_at, now, wrote = self._turn
        self._turn = _NO_TURN
        if ticket is None and not output.outbox:
            if session.measured:
                # The same as `Output.count_replies`, without two calls, because this is the path of most reads.
                durations = state.stats.writes if wrote else state.stats.reads
                waited = now - arrived_at
                durations.ns += waited * len(parts)
                durations.buckets[waited.bit_length()] += len(parts)
            size = output.write(parts, now)
        else:
            size = 0
            for part in parts:
                size += len(part)
            self._commits.add(PendingReplies(parts, arrived_at, wrote), ticket, commands, session.save())
            state.budget.note(size)
            if len(output.outbox) > THRESHOLDS.outbox_turns:
                self._adjust_reading()
        if size >= state.logs.large_replies.least:
            for argv, part in zip(commands, parts, strict=True):
                log_reply(session, argv, len(part))
