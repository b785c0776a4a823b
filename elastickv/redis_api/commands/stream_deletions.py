"""XDELEX and XACKDEL: delete entries with regard to the consumer groups that still need them."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import INT64_MAX, integer_between
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.commands.streams import ON_REFERENCES, parsed_ids
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.stream.groups import Group, References, find_group
from elastickv.redis_api.values.stream.streams import Stream, open_stream

command = partial(COMMANDS.command, group="stream", flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST)

_MISSING: Final = -1
_DELETED: Final = 1
_STILL_NEEDED: Final = 2
_SYNTAX: Final = Syntax("IDS count", once=[b" | ".join(ON_REFERENCES).decode()])
_BAD_NUMBER: Final = RedisError(b"ERR Number of IDs must be a positive integer")
_TOO_FEW: Final = RedisError(b"ERR The `numids` parameter must match the number of arguments")
_NO_IDS: Final = RedisError(b"ERR IDS option is required")


def _options(argv: list[bytes], at: int) -> tuple[bytes, list[bytes]]:
    """Parse the options: (one of ON_REFERENCES, the IDs)."""
    on_references = b"KEEPREF"
    words: list[bytes] = []
    options = Options(_SYNTAX, argv, at)
    while option := options.next():
        if option == b"IDS":
            words = options.take(integer_between(options.value, 1, INT64_MAX, _BAD_NUMBER), _TOO_FEW)
        else:
            on_references = option
    if not words:
        raise _NO_IDS
    return on_references, words


def _delete(call: Call, stream: Stream, group: Group | None, on_references: bytes, words: list[bytes]) -> list[int]:
    """Delete entries; with a group, only those that are pending in it, which are acknowledged first."""
    wanted = parsed_ids(call.view.counted(words))
    references = None
    if on_references != b"KEEPREF":
        call.view.before_change(len(wanted) * stream.groups)
        references = References(stream, group)
    before = stream.count
    results = []
    for id in call.view.counted(wanted):
        if group is not None and not group.acknowledge(id):
            results.append(_MISSING)
        elif references is None or (references.remove if on_references == b"DELREF" else references.is_acknowledged)(
            id
        ):
            results.append(_DELETED if stream.delete(id) or group is not None else _MISSING)
        else:
            results.append(_STILL_NEEDED)
    if references is not None:
        references.save()
    if group is not None and results.count(_MISSING) < len(results):
        group.save_with_consumers()
    if stream.count < before:
        stream.save()
        call.db.notify(events.STREAM, b"xdel", stream.key)
    return results


@manual("""
    XDELEX key [condition: KEEPREF | DELREF | ACKED] IDS <ids: numids id...>
    Deletes entries of a stream, optionally with their pending IDs, or only if all consumer groups have acknowledged
        them.
    since: 8.2.0, complexity: O(1) for each ID; with DELREF or ACKED, for each ID and consumer group
    example (Redis 8): XDELEX stream DELREF IDS 1 {middle}-1
    large (Redis 8): XDELEX stream DELREF IDS {n} [{j+2}-1]
""")
@command("xdelex", arity=-5, key_access=("RW DELETE",))
def xdelex(call: Call) -> Reply:
    stream = open_stream(call.db, call.argv[1])
    on_references, words = _options(call.argv, 2)
    return [_MISSING] * len(words) if stream is None else _delete(call, stream, None, on_references, words)


@manual("""
    XACKDEL key group [condition: KEEPREF | DELREF | ACKED] IDS <ids: numids id...>
    Acknowledges pending entries of a consumer group, and deletes them as XDELEX does.
    since: 8.2.0, complexity: O(1) for each ID; with DELREF or ACKED, for each ID and consumer group
    example (Redis 8): XACKDEL stream group IDS 1 {middle}-1
    large (Redis 8): XACKDEL stream group ACKED IDS {n} [{j+2}-1]
""")
@command("xackdel", arity=-6, key_access=("RW UPDATE DELETE",))
def xackdel(call: Call) -> Reply:
    stream = open_stream(call.db, call.argv[1])
    on_references, words = _options(call.argv, 3)
    group = None if stream is None else find_group(stream, call.argv[2])
    if stream is None or group is None:
        return [_MISSING] * len(words)
    return _delete(call, stream, group, on_references, words)
