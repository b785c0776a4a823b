"""The requests of the Redis clients, and what the nodes report of their execution."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from itertools import count
from math import inf

from elastickv.kv.views.batch import Batch
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.registry import Flag
from tests.conformance.words import Words
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.commands import Script, flattened
from tests.kit.sim.server.replies import elements, is_refusal, is_unknown

READS = {
    name.upper().encode()
    for name, command in COMMANDS.items()
    if command.flags & (Flag.READONLY | Flag.MAY_REPLICATE) == Flag.READONLY
}
BLOCKING = {name.upper().encode() for name, command in COMMANDS.items() if Flag.BLOCKING in command.flags}


@dataclass(eq=False)
class Request:
    """A command or a transaction. Its moments are numbers from `History.moment`."""

    argv: Words
    queue: list[Words] | None = None
    """The commands between MULTI and EXEC."""
    small: bool = False
    """Whatever the data are, it writes less than any limit."""
    silent: bool = False
    """It follows CLIENT REPLY SKIP."""
    cached_as: bytes = b""
    """The key whose invalidation removes the reply to the last command from the cache of its client."""
    changes: bytes = b""
    """The key that its client removes from its cache, because with NOLOOP it gets no invalidation."""
    of_search: bool = False
    """The model in `tests.kit.search` judges it."""
    leaders_time: tuple[int, int] = (0, 0)
    """For that model: the term of the leader and its time in milliseconds when this was sent."""
    client: str = ""
    protocol: int = 2
    database: int = 0
    watch: Request | None = None
    """The WATCH on which this EXEC depends."""
    sent: int = 0
    ended: float = inf
    reply: bytes | None = None
    executions: list[Execution] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.name = self.argv[0].upper()

    @property
    def unknown(self) -> bool:
        return self.reply is None or is_unknown(self.reply)

    @property
    def refused(self) -> bool:
        """Whether the reply says that nothing was done."""
        if self.reply is None:
            return False
        return is_refusal(self.reply) or (self.watch is not None and self.reply in (b"*-1\r\n", b"_\r\n"))

    @property
    def only_reads(self) -> bool:
        return all(argv[0].upper() in READS for argv in self.queue or [self.argv])

    def last_read(self) -> Request:
        """Return the last command of a transaction or script as a request of its own, with its reply."""
        if self.queue is not None:
            return replace(self, argv=self.queue[-1], queue=None, reply=elements(self.reply)[-1])
        if isinstance(self.argv, Script):
            script = Script("EVAL", self.argv.commands[-1:], "call")
            return replace(self, argv=script, reply=b"*1\r\n" + elements(self.reply)[-1])
        return self

    def is_reported_as(self, argv: Words) -> bool:
        if self.queue is None or argv[0].upper() != b"ELASTICKV.EXEC":
            return argv == self.argv or argv[0].upper() == self.name in (b"XREAD", b"EXEC")
        forwarded = [one for one in self.queue if one[0] != b"PUBLISH"]
        return any(argv[1:] == flattened(queue) for queue in ([], forwarded, self.queue))

    def __str__(self) -> str:
        commands = [self.argv] if self.queue is None else [[b"MULTI"], *self.queue, self.argv]
        text = "; ".join(" ".join(map(_shown, argv[:60])) for argv in commands)
        return f"#{self.sent} of {self.client} in database {self.database}: {text}"


def _shown(word: bytes) -> str:
    return repr(word[:24])[2:-1] + f"...({len(word)})" * (len(word) > 24) or '""'


@dataclass(eq=False)
class Settlement:
    """What the replies to the requests that a node has executed together wait for."""

    executions: list[Execution] = field(default_factory=list)
    term: int = 0
    applied: int = 0
    batch: Batch | None = None
    logged: bool = False
    """Whether they are a part of `batch`. If not, they have changed nothing, and have only read what it writes."""

    @property
    def index(self) -> int:
        return self.applied if self.batch is None else self.batch.index


@dataclass(eq=False)
class Execution:
    request: Request
    moment: int
    settlement: Settlement
    now_ms: int
    """The time with which the node has compared deadlines."""


class History:
    def __init__(self) -> None:
        self.requests: list[Request] = []
        self.moment = count(1).__next__
        """Returns a greater number at each call. Unlike the virtual time, it orders the events of one turn."""
        self._by_client: dict[str, list[Request]] = {}
        self.executed_by: dict[SimNode, Callable[[Request], None]] = {}
        """Records a write that no client has asked for, as a request whose reply is lost."""

    def add(self, request: Request) -> None:
        request.sent = self.moment()
        self.requests.append(request)
        self._by_client.setdefault(request.client, []).append(request)

    def listen_to(self, node: SimNode) -> None:
        """Record what a new process executes."""
        replica, settle, follower_view = node.group.replica, node.store.settle, node.store.follower_view
        unsettled = Settlement()

        def executed(session, argv: Words) -> None:
            requests = self._by_client.get((session.name or session.address).decode(), ())
            request = next((one for one in reversed(requests) if one.is_reported_as(argv)), None)
            # A follower reports a transaction only when it refuses it.
            if request is not None and (request.queue is None or node.store.serving):
                node.cluster.note(node.id, "executes", f"#{request.sent}")
                unsettled.executions.append(Execution(request, self.moment(), unsettled, replica.view.now_ms))

        def settle_and_record():
            nonlocal unsettled
            if not unsettled.executions:
                return settle()
            done, unsettled, forming = unsettled, Settlement(), replica.view.forming
            done.term, done.applied = replica.node.term, replica.machine.index
            done.logged = replica.view.dependency is forming
            ticket = settle()
            done.batch = ticket if isinstance(ticket, Batch) else None
            for execution in done.executions:
                execution.request.executions.append(execution)
            return ticket

        def snapshot_and_record(*arguments):
            """A follower's job has just been reported. Its reply waits for nothing."""
            view = follower_view(*arguments)
            if unsettled.executions:
                execution = unsettled.executions.pop()
                execution.settlement = Settlement([execution], replica.node.term, replica.machine.index)
                execution.now_ms = view.now_ms
                execution.request.executions.append(execution)
            return view

        def executed_by_itself(request: Request) -> None:
            self.add(request)
            unsettled.executions.append(Execution(request, self.moment(), unsettled, replica.view.now_ms))

        self.executed_by[node] = executed_by_itself
        node.process.redis.state.on_executed = executed
        node.store.settle, node.store.follower_view = settle_and_record, snapshot_and_record
