"""EXPIRYMODE and EXPIRYSCAN, which only this server has. `elastickv import` uses them (`tools.migration.expiry`)."""

from __future__ import annotations

import re
from itertools import islice
from typing import Final

from elastickv.kv.keyspace import EXPIRY, FIELD_EXPIRY, LONG_KEY, SUSPENDED_EXPIRY_KEY, prefix_end, u64
from elastickv.redis_api.codecs.arguments import integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.execution.session import IMPORT_NAME, Call
from elastickv.redis_api.messages.tracking import FLUSHED
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, NO_KEYS, Flag, Reply
from elastickv.redis_api.values.records import HASH_END, key_of
from elastickv.thresholds import THRESHOLDS

_SOURCE: Final = re.compile(rb"[ -~]{1,300}")
_CURSOR: Final = re.compile(rb"0|(?:[0-9a-f]{2}){8,1000}")
_INDEXES: Final = {b"KEYS": EXPIRY, b"FIELDS": FIELD_EXPIRY}
_NOT_THE_IMPORT: Final = RedisError(
    b"ERR only a client with the name %b can suspend expiry; import with the program of the cluster's release"
    % IMPORT_NAME
)


@manual("""
    EXPIRYMODE <mode: SUSPEND | RESUME | CHECK> [source:string]
    Suspends or resumes the removal of expired keys, for `elastickv import`.
    since: 0.0.0, complexity: O(1)
    example: EXPIRYMODE RESUME
    large: none
""")
@COMMANDS.command(
    "expirymode",
    arity=-2,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.AT_ONCE | Flag.NOSCRIPT | Flag.NO_MULTI,
    keys=NO_KEYS,
    group="generic",
    categories=("dangerous",),
)
def expirymode(call: Call) -> Reply:
    """Reply with the source for which expiry is suspended afterwards, or with nil. CHECK only replies like SUSPEND."""
    mode, sources = call.argv[1].upper(), call.argv[2:]
    if sources and not _SOURCE.fullmatch(sources[0]):
        raise RedisError(b"ERR the source must have 1 to 300 printable ASCII characters")
    if mode == b"SUSPEND" and len(sources) == 1:
        if not call.session.imports:
            raise _NOT_THE_IMPORT
        call.databases.suspend_expiry(sources[0])
        call.state.outgoing.append(FLUSHED)  # cached keys would outlive their deadlines
    elif mode == b"CHECK" and len(sources) == 1:
        call.view.get(SUSPENDED_EXPIRY_KEY)  # the reply depends on it
        return call.view.expiry_suspended_for or (sources[0] if call.databases.can_suspend_expiry() else None)
    elif mode == b"RESUME" and len(sources) <= 1:
        call.databases.resume_expiry(sources[0] if sources else None)
    else:
        raise SYNTAX
    return call.view.expiry_suspended_for or None


@manual("""
    EXPIRYSCAN cursor <of: KEYS | FIELDS> unix-time-milliseconds:integer
    Iterates over the keys that expire from a time on, or whose first field does, for `elastickv import`.
    since: 0.0.0, complexity: O(1) for every call
    example: EXPIRYSCAN 0 KEYS 0
    large: none
""")
@COMMANDS.command("expiryscan", arity=4, flags=Flag.READONLY, group="generic")
def expiryscan(call: Call) -> Reply:
    """Reply like SCAN, in the order of the deadlines. Keys that have expired may be among them."""
    _, cursor, kind, time = call.argv
    index, first_ms = _INDEXES.get(kind.upper()), integer(time)
    if index is None:
        raise SYNTAX
    if not _CURSOR.fullmatch(cursor):
        raise RedisError(b"ERR invalid cursor")
    view, limit = call.view, THRESHOLDS.cleared_records
    start = index + (u64(max(first_ms, 0)) if cursor == b"0" else bytes.fromhex(cursor.decode()))
    entries = [entry[len(index) :] for entry, _ in islice(view.scan(start, prefix_end(index)), limit + 1)]
    physical_keys = [entry[8:] for entry in entries[:limit] if entry.startswith(call.db.prefix, 8)]
    folded = [physical for physical in physical_keys if len(physical) - HASH_END > LONG_KEY]
    view.expect(folded)
    long_keys = {physical: key_of(physical, view.get(physical) or b"\0") for physical in folded}
    keys = [long_keys.get(physical, physical[HASH_END:]) for physical in physical_keys]
    return [entries[limit].hex().encode() if len(entries) > limit else b"0", keys]
