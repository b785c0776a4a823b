"""Reads encoded replies, and compares those of the cluster with those of a real server."""

from __future__ import annotations

import time

from tests.conformance.differential import Rules
from tests.conformance.words import Words
from tests.kit.clients.resp import decode
from tests.kit.documents.replies import ANY_ERROR, agree
from tests.kit.sim.loop import EPOCH_SECONDS
from tests.kit.sim.server.commands import Script

NILS = (b"*-1\r\n", b"$-1\r\n", b"_\r\n")
_REFUSALS = (
    b"-CLUSTERDOWN",
    b"-BUSY ",
    b"-UNBLOCKED",
    b"-ERR disk full",
    b"-EXECABORT Transaction discarded because of: disk full",
    b"-ERR not enough memory",
    b"-ERR the transaction has too many arguments",
    b"-ERR too many arguments or keys",
    b"-ERR internal error",  # the run fails anyway if a node logs an exception that no fault explains
)
RUN_SECONDS = 90
"""No run takes longer, in virtual or in real time."""
_UNITS = {
    prefix + name: units
    for name in (b"TTL", b"EXPIRETIME")
    for prefix, units in ((b"", 1), (b"H", 1), (b"P", 1000), (b"HP", 1000))
}


class ReplyEnd:
    """Finds the end of a reply that arrives in pieces, without reading a piece twice."""

    def __init__(self, begin: int = 0) -> None:
        self._at, self._missing = begin, 1

    def find_in(self, data: bytes) -> int:
        """Return where the reply ends, or 0 if it is incomplete. The next reply must begin at the start of `data`."""
        while self._missing:
            stop = data.find(b"\r\n", self._at)
            if stop < 0:
                return 0
            mark, rest, self._at = data[self._at], data[self._at + 1 : stop], stop + 2
            self._missing -= 1
            if mark in b"$=" and rest != b"-1":
                self._at += int(rest) + 2
            elif mark in b"*~>%" and rest != b"-1":
                self._missing += int(rest) * (2 if mark in b"%" else 1)
        if self._at > len(data):
            return 0
        end, self._at, self._missing = self._at, 0, 1
        return end


def end_of(data: bytes, at: int = 0) -> int:
    """Return where the reply that begins at `at` ends, or 0 if it is incomplete."""
    return ReplyEnd(at).find_in(data)


def elements(reply: bytes) -> list[bytes]:
    """Return the elements of an array, and none of any other reply."""
    found, at = [], reply.index(b"\r\n") + 2
    while reply.startswith(b"*") and (end := end_of(reply, at)):
        found.append(reply[at:end])
        at = end
    return found


def is_unknown(reply: bytes) -> bool:
    return reply.startswith(b"-") and b"outcome unknown" in reply


def is_too_large(reply: bytes) -> bool:
    return reply.startswith(b"-") and b"--raftMaxEntryBytes" in reply


def is_refusal(reply: bytes) -> bool:
    return (reply.startswith(_REFUSALS) and not is_unknown(reply)) or is_too_large(reply)


def succeeded(argv: Words, reply: bytes | None, queue: list[Words] | None = None) -> set[str]:
    """Return the names of the commands that have had another reply than an error, also in transactions and scripts."""
    if reply is None or reply.startswith(b"-"):
        return set()
    inner = argv.commands if isinstance(argv, Script) else queue or []
    return {argv[0].decode().lower()}.union(*map(succeeded, inner, elements(reply)))


class Comparison:
    def __init__(self, rules: Rules) -> None:
        self._rules = rules

    def all_same(self, commands: list[Words], ours: list[bytes], theirs: list[bytes]) -> bool:
        return len(commands) == len(ours) == len(theirs) and all(map(self.same, commands, ours, theirs))

    def same(self, argv: Words, ours: bytes, theirs: bytes) -> bool:
        name = argv[0].upper()
        if name == b"PUBLISH":
            return ours[0] == theirs[0]  # the real server has no subscribers
        if name.startswith(b"JSON."):
            return agree(argv, ours, theirs)
        if ours == theirs or self._rules.excused(argv, ours, theirs):
            return True
        if isinstance(argv, Script):
            if ours.startswith(b"-") and theirs.startswith(ANY_ERROR):
                return agree(argv, ours, theirs)
            if ours.startswith(b"-"):
                return ours.split()[0] == theirs.split()[0]  # the texts of these errors are those of Redis
            return self.all_same(argv.commands, elements(ours), elements(theirs))
        if ours.startswith((b"-ERR Unknown Redis command called from", b"-ERR Wrong number of args calling Redis")):
            return theirs.startswith(b"-ERR")
        if name in _UNITS:
            return _same_time(decode(ours), decode(theirs), _UNITS[name])
        return ours[0] == theirs[0] and self._rules.normalised(argv, ours, True) == self._rules.normalised(
            argv, theirs, True
        )


def _same_time(ours: object, theirs: object, units: int) -> bool:
    """The clock of the real server is years ahead, which shows if a time was set in one form and read in the other."""
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        return all(_same_time(mine, other, units) for mine, other in zip(ours, theirs, strict=True))
    if isinstance(ours, int) and isinstance(theirs, int) and min(ours, theirs) >= 0:
        seconds = abs(ours - theirs) / units
        return min(seconds, abs(seconds - (time.time() - EPOCH_SECONDS))) < RUN_SECONDS
    return ours == theirs
