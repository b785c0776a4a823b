"""Lets a search on the leader overtake the uncommitted writes of other clients.

Each write of a document changes its index, so during a load every search would have to wait for a commit. Instead, the
search reads what is applied, as on a follower. That is linearizable, because no client has seen the other writes yet.

Decision: docs/decisions/0123-search.md
"""

from __future__ import annotations

from elastickv.errors import NotServing
from elastickv.kv.views.batch import Batch
from elastickv.marks import reached
from elastickv.redis_api.execution.dispatch import attempt
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call


def attempt_overtaking(call: Call, route: Route) -> object:
    """Like `attempt`, for the search of a client that waits for no earlier reply.

    Do not call this while entries are being applied: a follower may already show the next ones to its clients."""
    view = call.view
    forming, inflight = view.forming, view.inflight
    # A pinned write, such as FLUSHDB, has also changed objects outside the view.
    if (forming or inflight) and view.pinned is None and view.dependency is None and call.state.store.has_lease:
        reached("a search overtakes uncommitted writes")
        call.state.scheduler.expect_searches()
        view.forming, view.inflight, view.writable = Batch(), [], False
        try:
            return attempt(call, route)
        except NotServing:  # for example, one of the writes may have renewed an expired document
            reached("a search needs the writes that it wanted to overtake")
        finally:
            view.forming, view.inflight, view.writable = forming, inflight, True
    return attempt(call, route)
