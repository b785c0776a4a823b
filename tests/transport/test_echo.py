from collections import deque

import pytest

from elastickv.pb.peer_pb2 import Ping
from elastickv.transport.echo import RoundTripMeter


def test_neither_the_clock_of_the_other_end_nor_its_pause_counts():
    now, found = 5.0, deque()
    near, far = RoundTripMeter(lambda: now, found), RoundTripMeter(lambda: now + 1000, deque())
    ping = near.ping()
    now += 0.03
    far.received(Ping.FromString(ping))
    now += 0.2
    answers = far.ping(), far.ping()
    now += 0.03
    for answer in answers:
        near.received(Ping.FromString(answer))
    assert list(found) == [pytest.approx(0.06, abs=1e-5)]
