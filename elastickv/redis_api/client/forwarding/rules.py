"""Which commands of a client a follower forwards, how long they may take, and which may be repeated."""

from __future__ import annotations

from collections import deque
from math import inf

from elastickv.redis_api.client.forwarding.transactions import Packed
from elastickv.redis_api.client.pending import Entry
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.table.registry import Flag


def watches(commands: list[Words]) -> bool:
    return any(argv[0].lower() == b"watch" for argv in commands)


def _block_option(argv: Words) -> bytes | None:
    """The value of BLOCK in XREAD or XREADGROUP. Groups, consumers and keys may have the names of options."""
    found: bytes | None = None
    at = 1
    while at + 1 < len(argv):
        option = argv[at].upper()
        if option == b"STREAMS":
            break
        if option == b"BLOCK":
            found = argv[at + 1]
        at += {b"NOACK": 1, b"GROUP": 3}.get(option, 2)
    return found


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
        if session.queue is not None or (route.internal and not session.forwarded_from):
            return False
        return not route.is_local(argv) and session.call.denial(route.command, argv) is None

    def take_run(self, backlog: deque[Entry], most: int) -> tuple[list[Words], bool, bool]:
        """Remove the commands from the head of the backlog that can be sent together; a blocking one is sent alone.
        Return them, whether one of them must not be repeated, and whether all are commands for the hot loop."""
        run: list[Words] = []
        call = self._session.call
        plain = self._router.plain
        writes, all_plain = False, True
        if self._session.state.some_wait:
            most = min(most, 1)  # each command must be admitted
        while backlog and len(run) < most:
            argv = backlog[0]
            if not isinstance(argv, list):
                break
            route = plain.get(argv[0])
            if route is None or route.local or not route.accepts(len(argv)) or call.denial(route.command, argv):
                if (run and not self.is_for_leader(argv)) or self.awaits_copy(argv):
                    break
                if self.blocks(argv):
                    if run:
                        break
                    backlog.popleft()
                    return [argv], not self.only_reads(argv), False
                writes = writes or not self.only_reads(argv)
                all_plain = all_plain and route is not None
            else:
                writes = writes or not route.readonly
            run.append(argv)
            backlog.popleft()
        return run, writes, all_plain

    def blocks(self, argv: Words) -> bool:
        """Whether this is a blocking command, including WAIT."""
        route = self._router.get(argv)
        return route is not None and route.blocking and (self.may_wait(argv) or route.name == "wait")

    def awaits_copy(self, argv: Words) -> bool:
        """Whether the command changes data of which each node has a copy, for example users. The client gets the reply
        when this node has applied the change, so that its next command is executed with it."""
        if type(argv) is not list or argv[0].lower() not in (b"acl", b"config"):
            return False
        route = self._router.get(argv)
        return route is not None and Flag.AWAIT_COPY in route.command.flags

    def only_reads(self, argv: Words) -> bool:
        """Whether the command may be sent again when its reply was lost."""
        if type(argv) is Packed:
            return all(self.only_reads(one) for one in argv.queue)
        route = self._router.get(argv)
        return route is not None and (route.readonly or route.is_local(argv) or Flag.REPEATABLE in route.command.flags)

    def waiting_seconds(self, argv: Words) -> float:
        """Return the timeout of a command that may wait for data, and otherwise 0."""
        if not self.may_wait(argv):
            return 0.0
        name = argv[0].lower()
        try:
            if name.startswith(b"xread"):
                return int(_block_option(argv) or b"") / 1000 or inf
            return max(0.0, float(argv[1 if name.endswith(b"mpop") else -1]) or inf)
        except (ValueError, IndexError, OverflowError):
            return 0.0

    def may_wait(self, argv: Words) -> bool:
        """Whether this is a blocking command, which may wait for data."""
        if type(argv) is Packed:
            return False
        route = self._router.get(argv)
        if route is None or not route.blocking or Flag.REPEATABLE in route.command.flags:
            return False
        return route.name not in ("xread", "xreadgroup") or _block_option(argv) is not None
