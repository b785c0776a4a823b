"""Replays the requests on a real server, in the order that the nodes have reported.

The reports leave a few choices. A request that changes nothing may have been executed several times, and its reply can
come from any of these. And one whose reply is lost may have been refused, for its size or because of WATCH. If the
likeliest choices do not explain the replies, the judge tries others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from tests.kit.sim.server.commands import Script
from tests.kit.sim.server.history import BLOCKING, Execution, Request
from tests.kit.sim.server.order import hand_over, in_order, precedes, surviving
from tests.kit.sim.server.reference import Reference
from tests.kit.sim.server.replies import NILS, Comparison, elements, is_too_large
from tests.kit.sim.violation import Violation, expect

MAX_REPLAYS = 200
LOCAL = (b"SELECT", b"HELLO", b"CLIENT", b"SUBSCRIBE", b"ACL", b"AUTH")
"""Commands that change no data. Their effect shows in later requests."""

Choices = dict[Request, Execution | None]


@dataclass
class Objection:
    """Why an order does not explain the replies."""

    order: list[Execution]
    place: int
    complaint: str

    @property
    def progress(self) -> int:
        return sum(not one.request.unknown for one in self.order[: self.place])

    def __str__(self) -> str:
        lines = [
            f"{one.settlement.index:4}{' +'[one.settlement.logged]} {one.request} -> {one.request.reply!r:.200}"
            for one in self.order[: self.place + 1]
        ]
        return "\n".join([self.complaint, "--- the order so far, with the index of each entry (+: part of it)", *lines])


class Judge:
    def __init__(self, reference: Reference | None, committed: Mapping[int, int]) -> None:
        self._reference = reference
        self._committed = committed
        self._executed: list[Request] = []
        self._comparison = reference and Comparison(reference.rules)
        self.counts: Counter[str] = Counter()
        """Of the last replay."""

    def check(self, requests: list[Request]) -> None:
        """Raise Violation if no order explains the replies. Afterwards the real server has the final data."""
        options = {request: self._options(request) for request in requests if request.name not in LOCAL}
        first: Objection | None = None
        untried: list[tuple[tuple[int, int], Choices]] = [((0, 0), {})]
        for _ in range(MAX_REPLAYS):
            _, choices = untried.pop()
            order = in_order(filter(None, (choices.get(request, some[0]) for request, some in options.items())))
            objection = self._replay(order)
            if objection is None:
                self._executed = [one.request for one in order] + self._only_published(options)
                return
            if first is None or objection.progress > first.progress:
                first = objection
            for one in order[: objection.place + 1]:
                for other in options[one.request][1:] if one.request not in choices else ():
                    untried.append(((objection.progress, -len(choices)), {**choices, one.request: other}))
            if not untried:
                break
            untried.sort(key=lambda each: each[0])
        raise Violation(str(first))

    def _only_published(self, options: dict[Request, list[Execution | None]]) -> list[Request]:
        """Requests whose reply is lost, and which were executed but wrote nothing. They may have sent messages."""
        lost = [request for request, some in options.items() if request.unknown and some == [None]]
        return [request for request in lost if surviving(request, self._committed)]

    def _options(self, request: Request) -> list[Execution | None]:
        """Return the executions of which one has counted, the likeliest first. None stands for no effect."""
        if request.refused:
            innocent = is_too_large(request.reply) and (request.small or request.only_reads)
            expect(not innocent, f"a small request was refused as too large: {request} -> {request.reply}")
            return [None]
        found = surviving(request, self._committed)[::-1]
        if request.unknown:
            found = [one for one in found if (one.settlement.logged or hand_over(one)) and not request.only_reads]
            return [*found, None]
        found = [one for one in found if one.moment < request.ended and not request.reply.startswith(b"-EXECABORT")]
        if request.name in BLOCKING and request.reply in NILS:
            return [*found, None]  # an error may have been lost with its stream; a lost element shows in the data
        if not found:
            malformed = request.reply.startswith((b"-ERR", b"-EXECABORT")) and not self._difference(request)
            expect(malformed, f"a reply comes from no committed execution: {request} -> {request.reply!r:.200}")
        return found or [None]

    def _replay(self, order: list[Execution]) -> Objection | None:
        self._clear()
        newest: dict[str, Request] = {}
        """Of each client, the request so far that was sent last."""
        for place in range(len(order)):
            if self._awaits_push(order[place : place + 2]):
                order[place], order[place + 1] = order[place + 1], order[place]
            request = order[place].request
            for other in newest.values():
                if precedes(request, other):
                    return Objection(order, place, f"#{request.sent} was before #{other.sent}, but took effect later")
            newest[request.client] = max(request, newest.get(request.client, request), key=lambda one: one.sent)
            if complaint := self._difference_of(order[place]):
                return Objection(order, place, complaint)
        return None

    def _clear(self) -> None:
        self._reference.clear()

    def _difference_of(self, execution: Execution) -> str:
        return self._difference(execution.request)

    def _awaits_push(self, pair: list[Execution]) -> bool:
        pop = pair[0].request
        if pop.name not in BLOCKING or hand_over(pair[0]) != tuple(pair):
            return False
        keys, pushed = pop.argv[1:-1], pair[1].request.argv[1]
        if pushed not in keys or pop.database != pair[1].request.database:
            return False
        exists = Request([b"EXISTS", *keys[: keys.index(pushed) + 1]], database=pop.database)
        handed = pop.unknown or elements(pop.reply)[:1] == [b"$%d\r\n%b\r\n" % (len(pushed), pushed)]
        return handed and self._reference.execute(exists) == b":0\r\n"

    def _difference(self, request: Request) -> str:
        """Execute a request on the real server, and say how its reply differs."""
        ours, queue = request.reply, request.queue
        theirs = self._reference.execute(request, queue)
        if request.unknown:
            return ""
        if queue is not None and elements(ours):
            same = self._comparison.all_same(queue, elements(ours), elements(theirs))
        else:
            same = self._comparison.same(request.argv, ours, theirs)
        return "" if same else f"the replies differ: {request}\n  ours:   {ours!r:.1500}\n  theirs: {theirs!r:.1500}"

    def check_messages(self, messages: list[bytes]) -> None:
        """After `check`: a subscriber may miss messages, but gets none twice, and none of a request without effect."""
        commands = [argv for request in self._executed for argv in request.queue or [request.argv]]
        commands += [argv for script in commands if isinstance(script, Script) for argv in script.commands]
        surplus = Counter(messages) - Counter(argv[2] for argv in commands if argv[0] == b"PUBLISH")
        expect(not surplus, f"a subscriber has got messages that no committed request explains: {list(surplus)}")

    def overdue(self, cached: list[Request], waiting: list[Request]) -> str:
        """After `check`: name a cached reply that is outdated, or a waiting command that could be served."""
        for request in cached:
            if complaint := self._difference(request):
                return f"a cache is outdated, because {complaint}"
        for request in waiting:
            reply = self._reference.execute(request)
            if reply not in NILS and not reply.startswith(b"-"):
                return f"a client still waits, although it could get {reply}: {request}"
        return ""
