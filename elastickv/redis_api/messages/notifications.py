"""Keyspace notifications: Pub/Sub messages about events of keys.

Only the leader creates them, because it executes all commands. They are published to the subscribers on all nodes after
the commit (`execution.announcements`). `notify-keyspace-events` is a setting of the whole cluster.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.redis_api.messages.pubsub import Event, Kind
from elastickv.redis_api.messages.tracking import NO_CLIENT, changed
from elastickv.redis_api.values import events
from elastickv.redis_api.values.database import Database, Databases

_KEYSPACE: Final = 1 << 30
_KEYEVENT: Final = 1 << 31
_CLASSES: Final = "g$lshzxetd"
"""The event classes that A includes, in the order in which Redis shows them."""
_ALL: Final = sum(events.LETTERS[letter] for letter in _CLASSES)
_BITS: Final = {**events.LETTERS, "A": _ALL, "K": _KEYSPACE, "E": _KEYEVENT}


def parse(text: str) -> object:
    """Convert `notify-keyspace-events` to a bit mask, as Redis' keyspaceEventsStringToFlags; raise ValueError for an
    unknown letter."""
    mask = 0
    for letter in text:
        if letter not in _BITS:
            raise ValueError("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
        mask |= _BITS[letter]
    return mask


def letters(mask: int) -> str:
    """Convert a bit mask to letters, as CONFIG GET shows them."""
    if mask & _ALL == _ALL:
        shown = "A"
    else:
        shown = "".join(letter for letter in _CLASSES + "n" if mask & events.LETTERS[letter])
    return shown + "".join(letter for letter in "KEm" if mask & _BITS[letter])


class Notifier:
    """Creates messages from events of keys, while notifications are on or a client tracks keys."""

    def __init__(self, databases: Databases, outgoing: Callable[[], list[Event]]) -> None:
        self._databases = databases
        self._outgoing = outgoing
        self._mask = self._shown = 0
        self._tracked = False
        self.origin = b""
        """The name of the blocked client whose command runs inside of another client's request; else empty."""

    @property
    def letters(self) -> str:
        return letters(self._shown)

    def listen(self, mask: object) -> None:
        assert isinstance(mask, int)
        self._mask = mask if mask & (_KEYSPACE | _KEYEVENT) else 0
        self._shown = mask
        self._settle()

    def track(self, tracked: bool) -> None:
        """Turn the messages for CLIENT TRACKING (`tracking`) on or off."""
        self._tracked = tracked
        self._settle()

    @property
    def shows_misses(self) -> bool:
        """Whether a read of a missing key is an event."""
        return bool(self._mask & events.KEY_MISS)

    def _settle(self) -> None:
        self._databases.listener = self if self._mask or self._tracked else None

    def __call__(self, database: Database, event_class: int, event: bytes, key: bytes) -> None:
        mask = self._mask
        outgoing = self._outgoing()
        if self._tracked and event_class != events.KEY_MISS:
            expired = event_class == events.EXPIRED or event == b"hexpired"  # the command only noticed the expiry
            change = changed(key, NO_CLIENT if expired else self.origin)
            if not outgoing or outgoing[-1] != change:
                outgoing.append(change)
        if not mask & event_class:
            return
        if mask & _KEYSPACE:
            outgoing.append((Kind.CHANNEL, b"__keyspace@%d__:%b" % (database.number, key), event))
        if mask & _KEYEVENT:
            outgoing.append((Kind.CHANNEL, b"__keyevent@%d__:%b" % (database.number, event), key))
