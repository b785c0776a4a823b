"""Runs the same commands on this server and on a real server (the reference), and compares the replies and
the keyspace events.

The replies must have the same bytes, with two exceptions: `normalised` removes parts that may differ although both
servers are correct, and `excused` knows the documented differences.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import Final

from elastickv.redis_api.commands.parameters import PARAMETERS
from elastickv.redis_api.table.registry import COMMANDS, Flag
from tests.conformance.group import Group
from tests.conformance.groups import GROUPS, groups_of
from tests.conformance.least_thresholds import running_least_cluster
from tests.conformance.words import KEYS, Words
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import ErrorLine, decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.thresholds import SMALL_TREES, thresholds

_CLOCK_TOLERANCE_MS = 5000
_TIMES: Final = {
    **dict.fromkeys((b"TTL", b"EXPIRETIME", b"HTTL", b"HEXPIRETIME"), 1),
    **dict.fromkeys((b"PTTL", b"PEXPIRETIME", b"HPTTL", b"HPEXPIRETIME"), 1000),
}
"""The units per second in the reply of each command."""
_BLOCKING: Final = {name.encode() for name, command in COMMANDS.items() if Flag.BLOCKING in command.flags}
_END: Final = b"end of the command"
"""The channel of a message that separates the events of two commands."""
Event = tuple[bytes, bytes]
"""The database and the key, as in the channel of a keyspace notification, and the name of the event."""
Answer = tuple[bytes, list[Event]]
_WITH_EVENTS: Final = 3
"""Events are only compared in this protocol, because some commands take a shorter way when nobody listens."""
BATCHES: Final = (1, 5, 60)
_SMALL: Final = dict(SMALL_TREES, inline_bytes=120, string_bytes=4, edited_string_bytes=2, page_bytes=2, block_pages=9)


@dataclass(frozen=True, slots=True)
class Difference:
    commands: list[Words]
    """The commands before `question`."""
    question: Words
    ours: object
    theirs: object

    def __str__(self) -> str:
        history = [*self.commands, self.question]
        return "\n".join(map(_shown, history)) + f"\n  ours:   {self.ours!r}\n  theirs: {self.theirs!r}"


def _shown(argv: Words) -> str:
    return "  " + " ".join(repr(word if len(word) < 200 else word[:20] + b"...")[1:] for word in argv)


class Remote:
    """A server behind a socket."""

    def __init__(self, port: int, rules: Rules, leader_port: int = 0) -> None:
        self.client = BlockingClient(port)
        self._leader = BlockingClient(leader_port or port)
        self._subscriber = BlockingClient(port)
        self._subscriber.one(b"PSUBSCRIBE", b"*")
        self._rules = rules
        self._listens = False
        self._separator = [b"PUBLISH", _END, b""]
        if leader_port not in (0, port):  # a follower's own message may overtake the events of the leader
            self._separator = [b"EVAL", b"redis.call(unpack(ARGV))", b"0", *self._separator]
        self._default: dict[str, bytes] = {}
        """The default limits, without parameters that the server does not know."""
        for name in _LIMITS:
            found = decode(self.client.one(b"CONFIG", b"GET", name.encode()))
            if isinstance(found, list) and found:
                self._default[name] = found[1]

    def close(self) -> None:
        self.client.close()
        self._leader.close()
        self._subscriber.close()

    def reset(self, protocol: int, small: bool) -> None:
        parameters = {name: b"%d" % _LIMITS[name] if small else default for name, default in self._default.items()}
        self._listens = protocol == _WITH_EVENTS
        parameters["notify-keyspace-events"] = b"KAn" if self._listens else b""
        self._leader.many([[b"CONFIG", b"SET", name.encode(), value] for name, value in parameters.items()])
        self.client.many([[b"HELLO", b"%d" % protocol], [b"SELECT", b"0"], [b"FLUSHALL"]])

    def answers(self, asked: Sequence[Words]) -> Iterator[Answer]:
        """Yield the reply to each command, and its events."""
        sent: list[Words] = []
        counted: list[int] = []
        for argv in asked:
            corrective = self._rules.correctives.get(argv[0].upper())
            if corrective is not None:
                sent.append(corrective)
            counted.append(len(sent))
            sent += [argv, self._separator] if self._listens else [argv]
        # After a command has waited, Valkey 9.1.0 may leave the rest of a pipeline unanswered until more input arrives.
        ends = [at + 1 for at in counted if sent[at][0].lower() in _BLOCKING]
        replies = [one for start, end in pairwise([0, *ends, len(sent)]) for one in self.client.many(sent[start:end])]
        for at in counted:
            yield replies[at], list(iter(self._next_event, None)) if self._listens else []

    def _next_event(self) -> Event | None:
        """Return None after the last event of a command."""
        message = decode(self._subscriber.next())
        assert isinstance(message, list)
        *_, channel, event = message
        return None if channel == _END else (channel.removeprefix(b"__keyspace@"), event)


def _direct_answers(asked: Sequence[Words], protocol: int, small: bool, batch: int) -> Iterator[Answer]:
    ours = DirectClient.alone(batch=batch)
    ours.store.view.now_ms = time.time_ns() // 1_000_000
    for name, value in _LIMITS.items() if small else ():
        PARAMETERS[name].store(ours.call.state, value)
    events: list[Event] = []
    if protocol == _WITH_EVENTS:
        ours.databases.listener = lambda db, _, event, key: events.append((b"%d__:%b" % (db.number, key), event))
    for argv in asked:
        events.clear()
        yield ours.encoded(argv, protocol), events


class Pair:
    """Both servers. `play` empties them first."""

    def __init__(self, port: int, server: Server) -> None:
        self._rules = Rules(server)
        self._theirs = Remote(port, self._rules)
        self.compared = 0

    def close(self) -> None:
        self._theirs.close()

    def play(
        self, commands: Sequence[Words], protocol: int, *, small: bool = False, batch: int = 1, least: str = ""
    ) -> Difference | None:
        """Return the first difference in a reply or, at the end, in the stored data.

        The commands go straight to the router, which commits after each `batch` of them. Or they go to the node with
        the role `least` in a cluster with the least thresholds.
        """
        questions = self._rules.questions if {*KEYS} & {*chain(*commands)} else [[b"KEYS", b"*"]]
        asked = [*commands, *questions, [b"SELECT", b"1"], *questions]  # COPY and MOVE put keys there
        self._theirs.reset(protocol, small)
        if not least:
            with thresholds(**_SMALL if small else {}):
                return self._compare(commands, asked, _direct_answers(asked, protocol, small, batch))
        with (
            running_least_cluster(least) as ports,
            closing(Remote(ports.redis, self._rules, ports.redis_of_leader)) as ours,
        ):
            ours.reset(protocol, small)
            return self._compare(commands, asked, ours.answers(asked))

    def _compare(self, commands: Sequence[Words], asked: list[Words], ours: Iterator[Answer]) -> Difference | None:
        rules, theirs = self._rules, list(self._theirs.answers(asked))
        floats = any(argv[0].upper() == b"INCRBYFLOAT" for argv in commands)
        for at, (argv, (their_wire, their_events)) in enumerate(zip(asked, theirs, strict=True)):
            try:
                our_wire, events = next(ours)
            except Exception as error:
                return Difference(list(commands[:at]), argv, repr(error), their_wire)
            self.compared += 1
            if our_wire != their_wire and not rules.excused(argv, our_wire, their_wire):
                mine, reference = (rules.normalised(argv, wire, floats) for wire in (our_wire, their_wire))
                if mine != reference and not close_enough(argv, mine, reference):
                    return Difference(list(commands[:at]), argv, mine, reference)
            if not _same_events(argv, events, their_events):
                return Difference(list(commands[:at]), argv, events, their_events)
        return None


@contextmanager
def running_pair(server: Server = Server.VALKEY) -> Iterator[Pair]:
    with running_redis_server(server=server) as reference, closing(Pair(reference.port, server)) as pair:
        yield pair


_LIMITS: Final = {name: value for group in GROUPS.values() for name, value in group.small.items()}


def _asked(question: bytes, name: bytes) -> Words:
    words = question.split()
    return [name if word == b"KEY" else word for word in words] if b"KEY" in words else [*words, name]


class Rules:
    """What the groups declare for the comparison with one server."""

    def __init__(self, server: Server) -> None:
        self._groups = groups_of(server)
        both: list[Group] = [*groups_of(Server.VALKEY), *self._groups]
        self._normalisers = {name: one for group in both for name, one in group.normalisers.items()}
        self.correctives = {name: words for group in both for name, words in group.correctives.items()}
        questions = dict.fromkeys(question for group in self._groups for question in group.questions)
        self.questions = [[b"KEYS", b"*"], *(_asked(question, name) for name in KEYS for question in questions)]
        """Commands that read all stored data at the end."""

    def normalised(self, argv: Words, wire: bytes, floats: bool) -> object:
        """Decode a reply, and remove the parts that may differ."""
        reply = decode(wire)
        if isinstance(reply, ErrorLine):
            return reply
        name = argv[0].upper()
        if name == b"OBJECT" and (reply in (b"embstr", b"raw") or (floats and reply == b"int")):
            # What Valkey embeds depends on the length of the key, and on its earlier names. It stores the result of
            # INCRBYFLOAT as text, also if it is an integer.
            return "text"
        normaliser = self._normalisers.get(name)
        return (wire[:1], normaliser(argv, reply) if normaliser is not None else reply)

    def excused(self, argv: Words, ours: bytes, theirs: bytes) -> bool:
        """Return whether this is a documented difference."""
        return any(group.excused is not None and group.excused(argv, ours, theirs) for group in self._groups)


def _same_events(argv: Words, ours: list[Event], theirs: list[Event]) -> bool:
    """Misses are not compared, nor `expired`, whose moment is not defined."""
    ignored = {b"keymiss", b"expired"}
    name = argv[0].upper()
    if name in (b"EXPIRE", b"PEXPIRE", b"EXPIREAT", b"PEXPIREAT"):
        theirs = [(key, b"del" if event == b"expired" else event) for key, event in theirs]
    elif name == b"BITFIELD" and b"FAIL" in map(bytes.upper, argv):
        ignored.add(b"setbit")  # Valkey has no event if the string only grows
    return [one for one in ours if one[1] not in ignored] == [one for one in theirs if one[1] not in ignored]


def close_enough(argv: Words, ours: object, theirs: object) -> bool:
    """Return whether two times, or lists of times, only differ because the clocks were read at different moments."""
    units = _TIMES.get(argv[0].upper())
    if units is None or not isinstance(ours, tuple) or not isinstance(theirs, tuple):
        return False
    return _near(ours[1], theirs[1], max(1, _CLOCK_TOLERANCE_MS * units // 1000))


def _near(ours: object, theirs: object, tolerance: int) -> bool:
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        return all(_near(mine, other, tolerance) for mine, other in zip(ours, theirs, strict=True))
    if isinstance(ours, int) and isinstance(theirs, int) and min(ours, theirs) >= 0:
        return abs(ours - theirs) <= tolerance
    return ours == theirs
