"""Notices about recent requests that people want to undo, such as FLUSHALL (`metadata/events.py`)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from elastickv.admin.advice import WARNING, Notice, notice, warning
from elastickv.admin.catalog import ONLY_IN_BACKUPS, SWAP_BACK
from elastickv.admin.client import Report
from elastickv.admin.load import Figures
from elastickv.admin.notices import ARCHIVE_SECONDS, archived_until
from elastickv.admin.playbooks import Playbooks
from elastickv.observability.logs import one_line
from elastickv.observability.texts import age_text
from elastickv.problems import Code, Problem

RECENT_SECONDS: Final = 86400
MAX_LISTED: Final = 5


class _Event(NamedTuple):
    """A `metadata.events.Event`, as the figures of a node report it."""

    unix_ms: int
    what: str
    client: str
    user: str


def undo_notices(
    reports: Sequence[Report], nodes: Iterable[Figures], now: float, playbooks: Playbooks
) -> Iterator[Notice]:
    """Yield the newest events, the oldest first. They are only warnings, because most are intended."""
    known: dict[_Event, None] = {}
    for node in nodes:
        known |= dict.fromkeys(map(_Event._make, node.get("events", ())))
    events: list[_Event] = []
    for event in sorted(known, key=lambda event: event.unix_ms):
        if events and _swapped(event) and _swapped(event) == _swapped(events[-1]):
            events.pop()  # it has been undone
        else:
            events.append(event)
    events = [event for event in events if now - event.unix_ms / 1000 < RECENT_SECONDS]
    events = [event for event in events if playbooks.undone.get(_selection(event.what), 0) <= event.unix_ms / 1000]
    if len(events) > MAX_LISTED:
        text = f"more than {MAX_LISTED} requests such as FLUSHALL were executed within a day"
        yield warning(Code.MANY_DELETIONS, text)
    for unix_ms, what, client, user in events[-MAX_LISTED:]:
        text = f"{what} was executed {age_text(now - unix_ms / 1000)} ago, at {_time(unix_ms)}, by {client}"
        deletion = Problem(Code.RECENT_DELETION, one_line(text + (user and f" as {user}")))
        yield _undoing(deletion, unix_ms, what, archived_until(reports), now, playbooks)


def _undoing(
    deletion: Problem, unix_ms: int, what: str, archived: float | None, now: float, playbooks: Playbooks
) -> Notice:
    name, _, operand = what.partition(" ")
    if name == "SWAPDB":
        return notice(WARNING, deletion, ways=[SWAP_BACK], request=what)
    if not archived:
        return notice(WARNING, deletion, ways=[ONLY_IN_BACKUPS])
    selection = _selection(what)
    if not selection or not re.fullmatch(r"[\w.-]*", operand):  # of a later release
        return notice(WARNING, deletion, ways=[])
    until_ms, gap = unix_ms - 1, ""
    if archived * 1000 < until_ms and now - archived >= ARCHIVE_SECONDS:
        until_ms = int(archived * 1000)
        gap = f" The archive is behind, and lacks the last {age_text(unix_ms / 1000 - archived)} before the request."
    found = warning(
        deletion.code, deletion, "", playbooks, time=_time(until_ms), selection=f"elastickv_undo_{selection}"
    )
    return replace(found, remedy=found.remedy + gap)


def _selection(what: str) -> str:
    """Return the variable of undo.yml, without its prefix, that selects what a request has deleted."""
    name, _, operand = what.partition(" ")
    return {"FLUSHALL": "match=*", "FLUSHDB": f"database={operand}", "DeleteTable": f"table={operand}"}.get(name, "")


def _swapped(event: _Event) -> list[str]:
    name, *databases = event.what.split()
    return sorted(databases) if name == "SWAPDB" else []


def _time(unix_ms: int) -> str:
    time = datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=unix_ms)
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")
