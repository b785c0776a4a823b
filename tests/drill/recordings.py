"""Simple recordings of drills."""

from __future__ import annotations

import math

from elastickv.drill.history import Operation, Outcome, Value
from elastickv.drill.recording import Mark, Node, Recording, Run, Sample


def op(
    kind: str, at: float, seconds: float | None = 0.01, *, outcome: Outcome = Outcome.OK, client: str = "s0@n1"
) -> Operation:
    """A request on a key of its own, so that any order of them is linearizable."""
    key = f"{kind}-{at}"
    arguments: dict[str, Value] = {"set": "v", "cas": ("a", "b")}
    end = math.inf if seconds is None else at + seconds
    return Operation(client, kind, key, arguments.get(kind), None, outcome, at, end)


def recording(
    operations: list[Operation],
    *,
    samples: list[Sample] | None = None,
    marks: list[Mark] | None = None,
    end: float = 10,
) -> Recording:
    nodes = [Node(f"n{n}", f"10.0.0.1{n}:50051", f"10.0.0.1{n}:6379", "voter") for n in (1, 2)]
    return Recording(Run("A drill", 1_700_000_000.0, nodes, {}, ended_at=end), operations, samples or [], marks or [])


def every(kind: str, begin: float, end: float, step: float = 0.1) -> list[Operation]:
    return [op(kind, begin + n * step) for n in range(round((end - begin) / step))]


def transaction(begin: float, end: float, result: Value | Outcome, kind: str = "watched") -> Operation:
    """`result` is the numbers of an acknowledged transaction, or another outcome."""
    if isinstance(result, Outcome):
        return Operation("t0@n1", kind, "k", None, None, result, begin, math.inf if result is Outcome.UNKNOWN else end)
    return Operation("t0@n1", kind, "k", None, result, Outcome.OK, begin, end)
