"""What the clients were told about their writes, and the comparison with the data at the end."""

from __future__ import annotations

from collections import Counter

from tests.kit.sim.forwarding.connections import Trouble
from tests.kit.sim.violation import expect


class Ledger:
    def __init__(self) -> None:
        self.replies: dict[str, object] = {}
        """By token. None, the reply to a timeout or to a failed WATCH, means that nothing was written."""
        self.lengths: dict[str, int] = {}
        """The length that the list `log` had after each push, according to the reply."""
        self.longest = 0
        """The greatest length of `log` that a client has seen."""
        self.newest_event = (0, 0)
        """The greatest ID in the stream `events` that a client has seen."""
        self.last_strings: dict[str, str | None] = {}
        self.last_items: dict[str, str | None] = {}
        """For each key of an `ImpatientClient`, the value that must stay; None while the client is still writing."""

    def token(self, kind: str) -> str:
        """Return a new name for a write. It begins with `kind`, which says where the write shows."""
        token = f"{kind}{len(self.replies)}"
        self.replies[token] = Trouble.UNKNOWN
        return token

    def tokens(self, kind: str) -> list[str]:
        return [token for token in self.replies if token.startswith(kind)]

    def saw_length(self, length: object, at_least: int) -> None:
        if isinstance(length, int):
            expect(length >= at_least, f"the log had {at_least} elements, and a later reply says {length}")
            self.longest = max(self.longest, length)

    def pushed(self, token: str, reply: object, length_before: int) -> None:
        self.replies[token] = reply
        if isinstance(reply, int):
            self.lengths[token] = reply
            self.saw_length(reply, length_before + 1)

    def check_last_values(self, strings: dict[str, str], items: dict[str, str]) -> None:
        for written, stored in ((self.last_strings, strings), (self.last_items, items)):
            for key, value in written.items():
                expect(value in (None, stored.get(key)), f"{key} has gone back from {value} to {stored.get(key)}")

    def check(self, effects: Counter[str], log: list[str], moved: dict[str, list[str]]) -> None:
        """`effects` says how often each token took effect, and `moved` which elements each BLMOVE has moved."""
        expect(effects.keys() <= self.replies.keys(), f"no client has written {effects.keys() - self.replies.keys()}")
        for token, reply in self.replies.items():
            if reply is None or reply is Trouble.REFUSED:
                allowed = [0]
            else:
                allowed = [0, 1] if type(reply) is Trouble else [1]
            expect(effects[token] in allowed, f"{token} got {reply!r:.80}, and took effect {effects[token]} times")
        for token, length in self.lengths.items():
            place = log.index(token) + 1
            expect(place == length, f"{token} is element {place} of the log, but its reply was {length}")
        for token, elements in moved.items():
            reply = self.replies[token]
            expect(not isinstance(reply, str) or elements == [reply], f"{token} got {reply}, but has moved {elements}")
