"""Adds large requests and replies to their command logs. Callers compare sizes first, so others never get here."""

from __future__ import annotations

from collections import Counter

from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.table.stats import CommandLog

_FRAME_BYTES = 5
"""The `$` and the two CRLFs of a bulk string in RESP."""


def log_requests(session: Session, commands: list[Words]) -> None:
    """Log the large ones among commands that have just arrived."""
    log = session.state.logs.large_requests
    if not session.authenticated:
        return
    for argv in commands:
        # Commands with a million arguments arrive here, so the exact size is only computed where it matters.
        size = sum(map(len, argv))
        if size + 20 * (len(argv) + 1) >= log.least:
            digits = sum([len(str(length)) * count for length, count in Counter(map(len, argv)).items()])
            _log(session, log, argv, len(b"*%d\r\n" % len(argv)) + size + digits + _FRAME_BYTES * len(argv))


def log_reply(session: Session, argv: Words, size: int) -> None:
    """Log a command that this node has executed, if its reply is large."""
    _log(session, session.state.logs.large_replies, argv, size)


def _log(session: Session, log: CommandLog, argv: Words, size: int) -> None:
    if size < log.least:
        return
    state = session.state
    route = state.routes.get(argv)
    if route is not None and route.accepts(len(argv)) and not route.skip_slow_log:
        log.add(route.name, argv, size, state.clock.wall_ms() // 1000, session.address, session.name)
