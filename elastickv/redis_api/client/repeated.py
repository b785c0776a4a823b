"""Runs a command that a client has pipelined several times in a row, for example LPOP, as one operation.

The collection is then looked up, opened and stored only once. Commands support this by declaring `run_repeated`. The
result is the same as without it. While there are keyspace notifications, the commands run one by one.
"""

from __future__ import annotations

from time import perf_counter_ns
from typing import Final

from elastickv.errors import KvError
from elastickv.redis_api.codecs.replies import encoders
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.dispatch import failure
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call

MAX_REPEATED: Final = 256
"""The longest row of commands that is run as one; that takes about a millisecond."""


def run_together(call: Call, route: Route, commands: list[Words]) -> list[bytes]:
    """Run the commands that equal the first one, and return their encoded replies; none if they must run one by one."""
    run_repeated = route.run_repeated
    first = commands[0]
    if run_repeated is None or len(first) != 2 or call.databases.listener is not None:
        return []
    times = 1
    most = min(len(commands), MAX_REPEATED)
    while times < most and commands[times] == first:
        times += 1
    call.argv = first
    began = perf_counter_ns()
    try:
        replies = run_repeated(call, times)
    except KvError:
        return []  # nothing was changed: run one by one, each command gets its own error
    except Exception as error:
        replies = [failure(call.session.state, call.session, route, first, error) for _ in range(times)]
    if replies is None:
        return []
    spent = perf_counter_ns() - began
    route.ns += spent
    route.buckets[(spent // times).bit_length()] += times
    state = call.session.state
    if spent >= state.slow_ns * times:
        for _ in range(times):
            state.slow_command(route.name, first, spent // times, call.session.address, call.session.name)
    encoder_of = encoders(call.protocol)
    return [encoder_of[type(reply)](reply) for reply in replies]
