"""Lets a client's command wait until this node knows that it judges it by the newest users (`acl.confirmations`).

The permissions of a command that uses the store are judged by the leader, or after a ReadIndex request, so it only
needs a confirmed login. Most commands that this node answers by itself need a confirmation that was asked for after
their arrival. Without a majority, only those remain that show no keys, values, messages or arguments, and change
nothing for other clients.

Decision: docs/decisions/0153-confirmed-logins.md
"""

from __future__ import annotations

import asyncio
from collections import deque
from functools import partial
from typing import Final

from elastickv.marks import reached
from elastickv.redis_api.acl.confirmations import DIAGNOSIS_SECONDS
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Entry
from elastickv.redis_api.codecs.errors import NO_LEADER, RedisError
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.login import confirm_login
from elastickv.redis_api.execution.provisional import ProvisionalLogin
from elastickv.redis_api.execution.route import Route

# What a command needs. Numbers, because the members of an enum are slow in code that is not compiled.
NOTHING: Final = 0
ATTEMPT: Final = 1
"""A confirmation if there is a leader that gives it soon."""
PATIENCE: Final = 2
"""A confirmation, unless the request timeout passes first."""
CONFIRMATION: Final = 3
"""A confirmation; else it is refused."""
LOGIN: Final = 4
"""A confirmed login; else it is refused."""

_OWN_SESSION: Final = frozenset(
    """ping echo time quit hello select multi discard unwatch readonly readwrite asking unsubscribe punsubscribe
    sunsubscribe client|id client|setname client|setinfo client|capa client|reply client|caching""".split()  # noqa: SIM905
)
"""Commands that concern only the client's own connection, and tell it nothing."""
_DIAGNOSIS: Final = frozenset(
    """info role sentinel cluster command lastsave lolwut reset acl|whoami acl|cat acl|genpass client|info
    client|getname client|getredir client|trackinginfo client|no-evict client|no-touch commandlog|len slowlog|len
    latency|latest latency|history latency|histogram latency|graph latency|doctor memory|stats memory|doctor
    memory|malloc-stats module|list""".split()  # noqa: SIM905
)
"""Commands and containers that also work without a majority."""


def _need_of_local(route: Route, argv: Words) -> int:
    name = route.name
    if name == "auth" or (name == "hello" and any(word.lower() == b"auth" for word in argv)):
        return PATIENCE
    if name in _OWN_SESSION:
        return NOTHING
    container, _, subcommand = name.partition("|")
    return ATTEMPT if name in _DIAGNOSIS or container in _DIAGNOSIS or subcommand == "help" else CONFIRMATION


class _Question:
    def __init__(self, commands: deque[Entry], login: ProvisionalLogin | None, asked_at: float) -> None:
        self.commands = commands
        """The commands that had arrived when the question was asked, and have not been passed yet."""
        self.login = login
        self.asked_at = asked_at
        self.confirmed: bool | None = None
        """None until there is an answer."""
        self.timer: asyncio.TimerHandle | None = None
        self.is_late = False
        """Commands that need only an ATTEMPT do not wait any longer."""

    def covers(self, argv: Words) -> bool:
        commands = self.commands
        while commands and commands[0] is not argv:
            commands.popleft()
        return bool(commands)


class Access:
    """Decides when the first command of a client's backlog may run."""

    def __init__(self, hub: Hub, owner: Owner) -> None:
        self._hub = hub
        self._owner = owner
        self._session = owner.session
        self._backlog = owner.backlog
        self._confirmations = hub.state.confirmations
        self._outages = hub.state.store.outages
        self._question: _Question | None = None

    def connected(self) -> None:
        """Begin to confirm the implicit login at once, so that it survives a password that is set later."""
        session = self._session
        if session.authenticated and not self._confirmations.are_needless:
            session.provisional = ProvisionalLogin()
            session.update_mode()
            self._ask()

    def rest(self) -> None:
        """The backlog is empty: free its commands, which may be large."""
        if self._question is not None:
            self._question.commands.clear()

    def admits(self, argv: Words) -> bool:
        """Return whether the first command of the backlog may run now. If not, it must wait for `Owner.wake`, or has
        been replaced by an error."""
        session = self._session
        session.is_unconfirmed = False
        if self._confirmations.are_needless:
            if session.provisional is not None:
                confirm_login(session, session.provisional)
            return session.provisional is None  # else the connection has ended
        route = self._hub.router.get(argv)
        if route is None or route.internal or not route.accepts(len(argv)):
            return True
        need = self._need(route, argv)
        if need == NOTHING:
            return True
        confirmed = self._answer_for(argv, need)
        if confirmed is None:
            return False
        if not confirmed and need >= CONFIRMATION:
            reached("a command is refused, because the users cannot be confirmed")
            reason = session.state.pubsub.nodes.refusal if route.command.group == "pubsub" else ""
            if not reason and session.state.store.exclusion:
                reason = f"this node is excluded from its cluster: {session.state.store.exclusion}"
            self._owner.forwarder.refuse(0, RedisError(b"CLUSTERDOWN " + reason.encode()) if reason else NO_LEADER)
            return False
        session.is_unconfirmed = not confirmed
        return True

    def _has_leader(self) -> bool:
        return self._session.state.store.leader() is not None

    def _need(self, route: Route, argv: Words) -> int:
        session = self._session
        is_provisional = session.provisional is not None
        if session.queue is not None and not route.immediate:  # EXEC checks the permissions again
            need = NOTHING
        elif route.local:
            need = _need_of_local(route, argv)
        elif route.executes_queue and self._has_local_command(session.queue or []):
            need = CONFIRMATION
        elif is_provisional:
            need = LOGIN
        elif session.state.store.serving:
            return NOTHING  # the reply waits for a ticket, also if it is an error
        else:
            need = NOTHING
        if session.authenticated:
            is_refused = session.call.denial(route.command, argv) is not None
        else:
            is_refused = route.name not in ("auth", "quit")
        if is_refused:  # a newer rule may allow it
            return ATTEMPT if route.local and need <= ATTEMPT else PATIENCE
        return ATTEMPT if need == NOTHING and is_provisional and route.name != "quit" else need

    def _has_local_command(self, queue: list[Words]) -> bool:
        """Whether a transaction has a command whose effect does not depend on a commit or a read of the leader."""
        is_leader = self._session.state.store.serving
        for argv in queue:
            route = self._hub.router.get(argv)
            if route is None or not route.local or (route.plain if is_leader else not route.is_local(argv)):
                continue
            if _need_of_local(route, argv) != NOTHING:
                return True
        return False

    def _answer_for(self, argv: Words, need: int) -> bool | None:
        """Return whether the users are confirmed for this command; None if it must wait."""
        question = self._question
        if question is None or not self._serves(question, argv, need):
            if need == ATTEMPT and not self._has_leader():
                return False
            question = self._ask()
        if question.confirmed is None and need == ATTEMPT:
            if question.is_late or not self._has_leader():
                return False
            if question.timer is None:
                question.timer = self._hub.loop.call_later(DIAGNOSIS_SECONDS, self._time_is_up, question)
        return question.confirmed

    def _serves(self, question: _Question, argv: Words, need: int) -> bool:
        login = self._session.provisional
        if login is not None and question.confirmed:
            return False  # the login is newer than the answer
        if login is not None and question.confirmed is None and question.login is login:
            route = self._hub.router.find(argv)
            if need == LOGIN or (need == ATTEMPT and route.name in _OWN_SESSION):
                return True
        return question.covers(argv)

    def _ask(self) -> _Question:
        now = self._outages.clock.monotonic()
        question = self._question = _Question(self._backlog.copy(), self._session.provisional, now)
        self._confirmations.ask(partial(self._answered, question))
        return question

    def _time_is_up(self, question: _Question) -> None:
        question.is_late = True
        self._owner.wake()

    def _answered(self, question: _Question, confirmed: bool) -> None:
        question.confirmed = confirmed
        if self._backlog:  # the client may have given up a write that has waited, and repeated it elsewhere
            self._outages.note_delay(question.asked_at)
        if question.timer is not None:
            question.timer.cancel()
        if not confirmed:
            question.commands = self._backlog.copy()  # later commands would wait for a second timeout
        elif question.login is not None and self._session.id in self._hub.clients:
            confirm_login(self._session, question.login)
        self._owner.wake()
