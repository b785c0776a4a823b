"""Lets the reads of cached keys pass a job that writes and has had to wait for the disk.

Other clients normally wait for such a job, because it changes the node's `Databases` together with its layer. So these
reads use a `Databases` of their own, which sees only what is in the view, as on a follower. They take effect before the
job. A read that meets an expired key waits for the job all the same, because the job may have renewed the key.
"""

from __future__ import annotations

from random import Random

from elastickv.errors import NotServing
from elastickv.kv.interruptions import TooLong
from elastickv.marks import reached
from elastickv.redis_api.execution.dispatch import attempt
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.scripting.scripts import scripts_of
from elastickv.redis_api.table.registry import Flag
from elastickv.redis_api.values.database import Databases


class ReadsBesideJob:
    def __init__(self, state: ServerState) -> None:
        self._state = state
        self._databases = Databases(state.view, len(state.databases.numbered), Random(0))
        self._databases.limits = state.databases.limits

    def may_pass(self, session: Session, argv: list[bytes]) -> bool:
        state = self._state
        writer = state.jobs.writer
        if writer is None or not writer.has_slept or not session.plain or session.no_touch:
            return False
        if state.pause.active or state.budget.crowded or state.users.is_behind or state.store.turns.is_over:
            return False
        route = state.routes.plain.get(argv[0])
        if route is None or state.notifier.shows_misses or scripts_of(state).engine.busy is not None:
            return False
        return route.reads_keys or (route.local and Flag.FAST in route.command.flags)

    def attempt(self, call: Call, route: Route) -> object:
        """Like `dispatch.attempt`. After an Interruption, the command must wait for the job."""
        reached("a read passes a job that has waited for the disk")
        view, databases = call.view, self._databases
        live, db, dependency = call.databases, call.db, view.dependency
        view.writable = False
        try:
            databases.follow()
            call.databases, call.db = databases, databases.numbered[db.number]
            return attempt(call, route)
        except NotServing:
            view.dependency = dependency
            raise TooLong from None
        finally:
            view.writable, call.databases, call.db = True, live, db
            live.hits += databases.hits
            live.misses += databases.misses
            databases.hits = databases.misses = 0

    def free_caches(self) -> None:
        self._databases.trees.clear()
        self._databases.decoded.clear()
