"""XCFGSET and XIDMPRECORD: what a stream remembers for XADD IDMP, which is in `streams`."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import NO_SUCH_KEY, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.producers import MAX_DURATION, MAX_SIZE, Producers, message_of
from elastickv.redis_api.values.stream.streams import Stream, open_stream

command = partial(COMMANDS.command, group="stream", key_access=("RW UPDATE",))

_SYNTAX: Final = Syntax("IDMP-DURATION seconds", "IDMP-MAXSIZE entries")
_SETTINGS: Final = {b"IDMP-DURATION": (MAX_DURATION, b"seconds"), b"IDMP-MAXSIZE": (MAX_SIZE, b"entries")}


def _stream(call: Call) -> Stream:
    stream = open_stream(call.db, call.argv[1])
    if stream is None:
        raise NO_SUCH_KEY
    return stream


@manual("""
    XCFGSET key [IDMP-DURATION idmp-duration:integer] [IDMP-MAXSIZE idmp-maxsize:integer]
    Sets how long and how many idempotent IDs a stream remembers. After a change, it has none.
    since: 8.6.0, complexity: O(1)
    large (Redis 8): XCFGSET stream IDMP-MAXSIZE 1
""")
@command("xcfgset", arity=-2, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST)
def xcfgset(call: Call) -> Reply:
    producers = Producers(_stream(call))
    given: dict[bytes, int] = {}
    options = Options(_SYNTAX, call.argv, 2)
    while name := options.next():
        if name in given:
            raise RedisError(b"ERR %b specified multiple times" % name)
        given[name] = read_integer(options.value)
        most, unit = _SETTINGS[name]
        if not 1 <= given[name] <= most:
            raise RedisError(b"ERR %b must be between 1 and %d %b" % (name, most, unit))
    if not given:
        raise RedisError(b"ERR At least one parameter must be specified")
    wanted = (given.get(b"IDMP-DURATION", producers.duration), given.get(b"IDMP-MAXSIZE", producers.max_size))
    if wanted != (producers.duration, producers.max_size) or not producers.in_use:
        producers.clear()
        producers.duration, producers.max_size = wanted
        producers.save()
    return OK


@manual("""
    XIDMPRECORD key pid iid stream-id
    Records the idempotent ID of an existing entry, for tools that copy streams.
    since: 8.6.2, complexity: O(1)
    large (Redis 8, varies): XIDMPRECORD stream producer message 1-1
""")
@command("xidmprecord", arity=5, flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST)
def xidmprecord(call: Call) -> Reply:
    _, _, producer, idempotent_id, text = call.argv
    id = ids.parse(text)
    if not producer:
        raise RedisError(b"ERR producer ID must be non-empty")
    if not idempotent_id:
        raise RedisError(b"ERR idempotent ID must be non-empty")
    stream = _stream(call)
    if not stream.has(id):
        raise RedisError(b"ERR No such message in stream")
    producers = Producers(stream)
    message = message_of(producer, idempotent_id)
    earlier = producers.find(message)
    if earlier is None:
        producers.remember(message, id)
        producers.save()
    elif earlier != id:
        raise RedisError(b"ERR IID already exists for this producer with a different stream ID")
    return OK
