"""Limits the CPU time of a request.

The size of a request does not always tell how long it takes. For example, an operator of a condition may compare a list
of 200,000 elements, a condition can have 300 operators, and it can be applied to many items. Usual requests stay far
below the limits.
"""

from __future__ import annotations

from time import perf_counter

from elastickv.dynamodb_api.model.pacing import cpu_seconds


class TimeLimit:
    """A limit that is exceeded after `seconds` to `2 * seconds` of CPU time.

    It starts to measure the CPU time after `seconds` of real time, because reading the CPU time is slower.
    """

    __slots__ = ("_cpu_end", "_end", "_seconds")

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._end = perf_counter() + seconds
        self._cpu_end = 0.0

    def is_exceeded(self) -> bool:
        if perf_counter() < self._end:
            return False
        if not self._cpu_end:
            # Other programs may have used the CPU until now.
            self._cpu_end = cpu_seconds() + self._seconds
            return False
        return cpu_seconds() > self._cpu_end
