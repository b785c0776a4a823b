"""Which commands of a client a follower forwards, how long they may take, and which may be repeated."""

from __future__ import annotations

from collections import deque
from itertools import islice
from typing import Final

from elastickv.marks import reached
from elastickv.redis_api.client.forwarding.transactions import PackedTransaction, Queued
from elastickv.redis_api.client.pending import Entry
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.table.registry import Flag
from elastickv.thresholds import THRESHOLDS

_WITH_PROGRAM: Final = frozenset(("scripting", "search", "json", "keys", "scan", "hscan", "sscan", "zscan"))
"""The groups and commands that take a script, a query, a path or a pattern."""


def watches(commands: list[Words]) -> bool:
    return any(argv[0].lower() == b"watch" for argv in commands)


class ForwardingRules:
    """Derives the rules from the command table, for commands and transactions."""

    __slots__ = ("_router", "_session")

    def __init__(self, router: Router, session: Session) -> None:
        self._session = session
        self._router = router

    def is_for_leader(self, argv: Words) -> bool:
        """Return False if this node executes, queues or refuses the command itself."""
        session = self._session
        route = self._router.get(argv)
        if route is None or not route.accepts(len(argv)) or not session.authenticated:
            return False
        if route.name == "exec":
            if session.watched:
                session.lose_watches()
            # Only the leader knows whether the keys that it watches have changed, so it also gets an empty queue.
            needed = bool(session.queue) or session.remote_watch
            return needed and session.queue is not None and not session.queue_failed and not session.dirty
        if session.queue is not None or route.internal:
            return False
        return not route.is_local(argv) and session.call.denial(route.command, argv) is None

    def take_run(self, backlog: deque[Entry], most: int, *, follows: bool = False) -> tuple[list[Words], bool, bool]:
        """Remove the commands from the head of the backlog that can be sent together; a blocking one is sent alone.
        Return them, whether one of them must not be repeated, and whether all are commands for the hot loop.

        If the run `follows` another command of the same request, it may be empty."""
        run: list[Words] = []
        call = self._session.call
        plain = self._router.plain
        writes, all_plain, transactions = False, True, True
        if self._session.state.some_wait:
            most = min(most, 0 if follows else 1)  # each command must be admitted
        while backlog and len(run) < most:
            argv = backlog[0]
            if not isinstance(argv, list):
                break
            route = plain.get(argv[0])
            if (
                route is not None
                and not route.local
                and route.accepts(len(argv))
                and not call.denial(route.command, argv)
            ):
                writes = writes or not route.readonly
            elif (follows or run) and not self.is_for_leader(argv):
                whole = self._take_transaction(backlog, most - len(run)) if transactions else []
                if not whole:
                    break
                run += whole
                writes, all_plain = writes or not self.only_reads(whole[1]), False
                continue
            elif self.awaits_copy(argv) or ((follows or run) and self.blocks(argv)):
                break
            else:
                most = 0 if self.blocks(argv) else most
                transactions = transactions and not watches([argv])
                writes = writes or not self.only_reads(argv)
                all_plain = all_plain and route is not None
            run.append(argv)
            backlog.popleft()
        return run, writes, all_plain

    def _take_transaction(self, backlog: deque[Entry], most: int) -> list[Words]:
        """If the backlog begins with MULTI, commands for the leader that would be queued, and EXEC, remove these and
        return what is sent for them. Other transactions are queued by this node when their turn has come."""
        session = self._session
        if session.has_watched or session.remote_watch or self._router.growth_refused or session.state.monitors:
            return []
        original: list[Words] = []
        for argv in islice(backlog, most):
            if not isinstance(argv, list) or len(argv) > THRESHOLDS.many_arguments:
                break
            route = self._router.get(argv)
            if route is None or not route.accepts(len(argv)) or session.call.denial(route.command, argv):
                break
            original.append(argv)
            if route.name == "exec" and len(original) > 2:
                reached("a transaction is forwarded with the commands before it")
                for _ in original:
                    backlog.popleft()
                return [Queued(original), PackedTransaction(self._router, original[1:-1])]
            if len(original) == 1:
                if route.name != "multi":
                    break
            elif (
                route.local
                or route.immediate
                or route.internal
                or route.awaits_copy
                or Flag.NO_MULTI in route.command.flags
            ):
                break
        return []

    def blocks(self, argv: Words) -> bool:
        """Whether this is a blocking command, including WAIT."""
        route = self._router.get(argv)
        return route is not None and route.blocking and (route.command.wait_seconds is None or self.may_wait(argv))

    def awaits_copy(self, argv: Words) -> bool:
        """Whether the command changes data of which each node has a copy, for example users. The client gets the reply
        when this node has applied the change, so that its next command is executed with it."""
        if type(argv) is PackedTransaction:
            return argv.awaits_copy
        route = self._router.get(argv)
        return route is not None and route.awaits_copy

    def only_reads(self, argv: Words) -> bool:
        """Whether the command may be sent again when its reply was lost."""
        if type(argv) is PackedTransaction:
            return all(self.only_reads(queued) for queued in argv.queue)
        if type(argv) is Queued:
            return True
        route = self._router.get(argv)
        return route is not None and (route.readonly or route.is_local(argv) or Flag.REPEATABLE in route.command.flags)

    def has_program(self, argv: Words) -> bool:
        """Whether the client says how the command computes, so that the size of the data does not limit its time."""
        if type(argv) is PackedTransaction:
            return any(self.has_program(queued) for queued in argv.queue)
        route = None if type(argv) is Queued else self._router.get(argv)
        return route is not None and (route.command.group in _WITH_PROGRAM or route.name in _WITH_PROGRAM)

    def outlives_client(self, argv: Words) -> bool:
        """Whether the command is executed although nobody can read its reply."""
        route = self._router.get(argv)
        return route is not None and not route.readonly and not self.blocks(argv)

    def waiting_seconds(self, argv: Words) -> float:
        """Return the timeout of a command that may wait for data, and otherwise 0."""
        return self._wait_seconds(argv) or 0.0

    def may_wait(self, argv: Words) -> bool:
        """Whether this is a blocking command, which may wait for data."""
        return self._wait_seconds(argv) is not None

    def _wait_seconds(self, argv: Words) -> float | None:
        route = self._router.get(argv)
        seconds = route.command.wait_seconds if route is not None and route.blocking else None
        return None if seconds is None else seconds(argv)
