"""Derives the order in which requests have taken effect from the reports of the nodes.

Requests are ordered by their log entries, and within an entry by the moments of their execution. One that is in no
entry follows the newest entry that it depends on, or else the last one that its node had applied. It claims that later
entries make no difference to it. So it is moved behind all that it must have seen, and its reply shows whether it has.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import pairwise

from tests.kit.sim.server.history import Execution, Request, Settlement


def surviving(request: Request, committed: Mapping[int, int]) -> list[Execution]:
    """Return the executions that were not dropped with their batch. `committed` has the term of each index."""
    return [
        one
        for one in request.executions
        if one.settlement.batch is None or committed.get(one.settlement.index) == one.settlement.term
    ]


def precedes(first: Request, second: Request) -> bool:
    """Whether real time, or their order in a pipeline, requires this order."""
    return not first.unknown and (first.sent if first.client == second.client else first.ended) < second.sent


def in_order(executions: Iterable[Execution]) -> list[Execution]:
    by_moment = sorted(executions, key=lambda one: one.moment)
    indexes: dict[Settlement, int] = {}
    for place, one in enumerate(by_moment):
        index = indexes.setdefault(one.settlement, one.settlement.index)
        if not one.settlement.logged:
            for earlier in by_moment[:place]:
                if indexes[earlier.settlement] > index and precedes(earlier.request, one.request):
                    index = indexes[one.settlement] = indexes[earlier.settlement]
    return sorted(by_moment, key=lambda one: indexes[one.settlement])


def hand_over(execution: Execution) -> tuple[Execution, Execution] | None:
    """Return the pop and the push if this may be one of them: an element that is handed to a waiting client is in no
    entry, and its pop is reported first."""
    together = execution.settlement.executions
    for pop, push in pairwise(together):
        if (
            execution in (pop, push)
            and pop.request.name in (b"BLPOP", b"BRPOP")
            and push.request.name in (b"LPUSH", b"RPUSH")
            and pop.request.client != push.request.client
        ):
            return pop, push
    return None
