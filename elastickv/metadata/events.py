"""Records the requests that people want to undo, such as FLUSHALL. Log entries contain only changed records, so these
requests also write a record about themselves. Every node logs the event, `elastickv doctor` names it, and `elastickv
restore --list` finds it in an archive."""

from __future__ import annotations

import logging
from collections import deque
from typing import Final, NamedTuple

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.views.view import View

_log = logging.getLogger(__name__)

EVENTS_KEY: Final = META + b"events"
"""The events of the last log entry that had any, as a JSON list."""
_MAX_IN_AN_ENTRY: Final = 16


class Event(NamedTuple):
    unix_ms: int
    what: str
    """The request, such as "FLUSHDB 3"."""
    client: str
    user: str
    """The Redis user or the access key; may be empty."""


def note(view: View, what: str, client: str, user: str) -> None:
    before = events_in(view.forming.puts.get(EVENTS_KEY))
    if len(before) < _MAX_IN_AN_ENTRY:
        view.put(
            EVENTS_KEY, orjson.dumps([event._asdict() for event in (*before, Event(view.now_ms, what, client, user))])
        )


def events_in(record: bytes | None) -> list[Event]:
    return [Event(*(fields[name] for name in Event._fields)) for fields in orjson.loads(record)] if record else []


class EventLog:
    """Logs the events that this node applies, and remembers the last ones."""

    def __init__(self) -> None:
        self._known: bytes | None = None
        self.recent: deque[Event] = deque(maxlen=_MAX_IN_AN_ENTRY)
        """The latest events. After a start, these are only the events in the stored record."""

    def use(self, record: bytes | None) -> None:
        """Log the events of a changed record. The first call passes the record with which the node has started, whose
        events are not logged again."""
        if record != self._known:
            self.recent += events_in(record)
        if self._known not in (None, record):
            for event in events_in(record):
                facts = {"client": event.client, "user": event.user, "unix_ms": event.unix_ms}
                _log.info("%s was executed", event.what, extra=facts)
        self._known = record or b""
