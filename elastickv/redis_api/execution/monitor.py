"""MONITOR: sends each command of this node's clients as a line to the clients that have asked for it.

The web console uses the same hook to find keys that are used often (`KeySample`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Final

from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.table.registry import Flag

_SAMPLED_PER_PIPELINE: Final = 20
"""A sample takes about this many commands from a long pipeline, so that one client does not fill the sample."""
_SAMPLED_KEYS: Final = 10
"""A sample takes at most this many keys from the start of a command such as MGET."""
_ESCAPES: Final = {0x0A: b"\\n", 0x0D: b"\\r", 0x09: b"\\t", 0x07: b"\\a", 0x08: b"\\b", 0x5C: b"\\\\", 0x22: b'\\"'}


def quoted(word: bytes) -> bytes:
    """Quote an argument as Redis' sdscatrepr does."""
    if word.isalnum():
        return b'"%b"' % word
    return b'"%b"' % b"".join(
        _ESCAPES.get(byte) or (bytes((byte,)) if 32 <= byte < 127 else b"\\x%02x" % byte) for byte in word
    )


def shown_words(route: Route, argv: Sequence[bytes]) -> list[bytes]:
    """Return the quoted words of a command, with passwords redacted."""
    return [quoted(word) for word in route.command.without_secrets(argv)]


class KeySample:
    """Counts the keys of a few commands. While it is in `ServerState.monitors`, it sees all commands of clients; it
    removes itself when it has seen enough."""

    def __init__(self) -> None:
        self.commands = 0
        """How many commands with keys were counted."""
        self.keys: Counter[tuple[int, bytes]] = Counter()
        """How often each key occurred in them, by database and name."""
        self._left = 0

    def take(self, monitors: dict[object, None], commands: int) -> None:
        """Count the keys of the next commands."""
        self._left = commands
        monitors[self] = None

    def see(self, session: Session, route: Route, argv: Sequence[bytes]) -> None:
        if not session.measured:  # the console itself
            return
        keys = route.command.keys_of(argv)[:_SAMPLED_KEYS]
        if keys:
            self.commands += 1
            self.keys.update((session.call.db.number, key) for key in keys)
        self._left -= 1
        if self._left <= 0:
            session.state.monitors.pop(self, None)


def feed(session: Session, commands: Sequence[list[bytes]]) -> None:
    """Show commands of a client that were just executed here or sent to the leader."""
    if session.forwarded_from:
        return  # the client's own node shows them
    samples, clients = _watchers(session)
    head = _head(session, session.call.db.number, session.address)
    lines = []
    for argv in commands if clients else commands[:: len(commands) // _SAMPLED_PER_PIPELINE + 1]:
        route = session.state.routes.get(argv)
        if route is not None and route.accepts(len(argv)) and not _is_hidden(route):
            for sample in samples:
                sample.see(session, route, argv)
            if clients:
                lines.append(head + b" ".join(shown_words(route, argv)) + b"\r\n")
    if lines:
        _push(session.state, clients, b"".join(lines))


def show(call: Call, route: Route, argv: Sequence[bytes], source: bytes | None) -> None:
    """Show a command that is executed on this node. `source` is `Policy.shown_as`."""
    session = call.session
    if source is None or _is_hidden(route):
        return
    samples, clients = _watchers(session)
    if not source:
        if session.forwarded_from:
            return  # the client's own node shows it
        source = session.address
        for sample in samples:
            sample.see(session, route, argv)
    if clients:
        line = _head(session, call.db.number, source) + b" ".join(shown_words(route, argv)) + b"\r\n"
        _push(session.state, clients, line)


def _watchers(session: Session) -> tuple[list[KeySample], list[Session]]:
    """Return the samples, and the clients in MONITOR."""
    monitors = session.state.monitors
    samples = [monitor for monitor in monitors if isinstance(monitor, KeySample)]
    return samples, [monitor for monitor in monitors if isinstance(monitor, Session)]


def _is_hidden(route: Route) -> bool:
    return route.internal or Flag.ADMIN in route.command.flags


def _head(session: Session, database: int, source: bytes) -> bytes:
    seconds, microseconds = divmod(session.state.clock.wall_us(), 1_000_000)
    return b"+%d.%06d [%d %b] " % (seconds, microseconds, database, source)


def _push(state: ServerState, clients: Sequence[Session], lines: bytes) -> None:
    """The user of a client in MONITOR may have been deleted before these commands were sent."""
    state.monitor_lines.add(partial(_deliver, clients, lines), len(lines), confirm=True)


def _deliver(clients: Sequence[Session], lines: bytes) -> None:
    for client in clients:
        if client in client.state.monitors:
            client.link.push_out(lines)


def disconnect_monitors(state: ServerState) -> None:
    for client in [monitor for monitor in state.monitors if isinstance(monitor, Session)]:
        client.link.abort()
