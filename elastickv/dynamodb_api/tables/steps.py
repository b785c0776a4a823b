"""The size of one step of work in the background. Clients wait during a step, and its writes are in one log entry."""

from __future__ import annotations

from elastickv.kv.view import View


def read_batch(
    view: View, start: bytes, end: bytes, limit: int, most_bytes: int
) -> tuple[list[tuple[bytes, bytes]], bool]:
    """Read pairs until there are `limit` of them, or their values have `most_bytes`. Also return whether the range has
    ended before."""
    found = []
    for pair in view.scan(start, end):
        found.append(pair)
        most_bytes -= len(pair[1])
        if len(found) >= limit or most_bytes <= 0:
            return found, False
    return found, True
