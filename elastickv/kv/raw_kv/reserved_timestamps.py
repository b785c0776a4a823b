"""Timestamps for clients, without a log entry for each.

From the first call on, the timestamp of each entry of this node is a little ahead of its clock's counter. Later leaders
continue after it, so once the entry is committed, this leader can hand out the timestamps up to it as a read.
"""

from typing import Final

from elastickv.kv.hybrid_clock import milliseconds
from elastickv.kv.keyspace import read_u64
from elastickv.kv.replication.state_machine import TIMESTAMP_KEY
from elastickv.kv.views.view import View

HEADROOM: Final = 8192


def take(view: View, max_age_ms: int) -> int:
    """Like `View.timestamp`, but the time in it may be up to `max_age_ms` old."""
    clock = view.hybrid_clock
    clock.headroom = HEADROOM
    committed = view.get(TIMESTAMP_KEY)
    if committed is None or clock.last >= read_u64(committed) or view.steady_ms - milliseconds(clock.last) > max_age_ms:
        return view.timestamp()
    clock.last += 1
    return clock.last
