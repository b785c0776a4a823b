"""The description of a client in CLIENT LIST, CLIENT INFO and ACL LOG."""

from __future__ import annotations

from collections.abc import Sequence

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.messages.pubsub import Kind

_NEWER_FIELDS = ("capa", "watch", "tot-net-in", "tot-net-out", "tot-cmds")
"""Redis 7.2 lacks these. They are only in CLIENT LIST, because go-redis refuses CLIENT INFO and ACL LOG with them."""


def flags_of(session: Session, *, executes: bool = False) -> str:
    """Return the field `flags` of CLIENT LIST.

    A client that `executes` a command now is not blocked, although it waits for its job if the request is long.
    """
    mode = session.tracking
    flags = (
        ("O" if session in session.state.monitors else "")
        + ("P" if session.subscriptions else "")
        + ("x" if session.queue is not None else "")
        + ("b" if not executes and (session.blocked is not None or session.link.waits_at_leader) else "")
        + ("t" if mode is not None else "")
        + ("R" if mode is not None and mode.broken else "")
        + ("B" if mode is not None and mode.broadcast else "")
        + ("d" if session.watch_failed else "")
        + ("c" if session.closing else "")
        + ("e" if session.no_evict else "")
        + ("T" if session.no_touch else "")
    )
    return flags or "N"


def describe(session: Session, argv: list[bytes] | None = None, *, all_fields: bool = False) -> bytes:
    """Return one line of CLIENT LIST. Fields about buffers that this server does not have are 0.

    `argv` is the command that the client is executing now, if there is one.
    """
    stats = session.link.stats()
    words = argv or stats.last_command
    pending = sum(map(len, argv)) if argv else 0
    unread = stats.input_bytes + (len(encode_command(argv)) if argv else 0)
    mode = session.tracking
    queued = session.queue
    names = session.subscriptions.names
    fields = {
        "id": session.id,
        "addr": session.address.decode(),
        "laddr": session.local_address.decode(),
        "fd": stats.descriptor,
        "name": session.name.decode("latin-1"),
        "age": stats.age_seconds,
        "idle": stats.idle_seconds,
        "flags": flags_of(session, executes=argv is not None),
        "capa": "r" if session.follows_redirects else "",
        "db": session.call.db.number,
        "sub": len(names[Kind.CHANNEL]),
        "psub": len(names[Kind.PATTERN]),
        "ssub": len(names[Kind.SHARD]),
        "multi": -1 if queued is None else len(queued),
        # Only the leader knows how many keys it watches.
        "watch": int(session.remote_watch) if session.watched is None else len(session.watched.since_ms),
        "qbuf": unread,
        "qbuf-free": 0,
        "argv-mem": pending,
        "multi-mem": session.queue_bytes if queued else 0,
        "rbs": 0,
        "rbp": 0,
        "obl": 0,
        "oll": stats.output_parts,
        "omem": stats.output_bytes,
        "tot-mem": session.link.held_bytes() + pending,
        "events": "r",
        "cmd": full_name(session, words) if words else "NULL",
        "user": session.user.name.decode("latin-1"),
        "redir": -1 if mode is None else mode.redirect,
        "resp": session.call.protocol,
        "lib-name": session.library_name.decode("latin-1"),
        "lib-ver": session.library_version.decode("latin-1"),
        "tot-net-in": session.bytes_in,
        "tot-net-out": session.bytes_out,
        "tot-cmds": session.commands,
    }
    shown = [f"{name}={value}" for name, value in fields.items() if all_fields or name not in _NEWER_FIELDS]
    return " ".join(shown).encode("latin-1") + b"\n"


def full_name(session: Session, words: Sequence[bytes]) -> str:
    name = words[0].decode("latin-1").lower()
    if len(words) > 1 and (full := f"{name}|{words[1].decode('latin-1').lower()}") in session.state.commands:
        return full
    return "exec" if name == "elastickv.exec" else name  # a follower forwards a transaction as one command
