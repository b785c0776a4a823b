"""The TIME command. Clients and scripts use its result as an ID of a request."""

import time

from elastickv.clock import SystemClock
from tests.kit.clients.direct_client import DirectClient


def test_time_has_microseconds_and_does_not_change_in_a_script() -> None:
    server = DirectClient.alone()
    server.state.clock = SystemClock()
    told = []
    for _ in range(100):
        seconds, microseconds = (int(part) for part in server.run("TIME"))
        told.append(seconds * 1_000_000 + microseconds)
    assert told == sorted(told)
    assert any(moment % 1000 for moment in told)
    assert abs(told[-1] / 1e6 - time.time()) < 60
    script = "local t = redis.call('TIME') for i = 1, 200000 do end local u = redis.call('TIME') return {t, u}"
    first, second = server.eval(script)
    assert first == second
    assert [int(part) for part in server.run("TIME")] > [int(part) for part in first]
