"""The history of a drill: the operations of its clients, with the times of request and reply and the outcome.

An operation with the outcome `OK` took effect between request and reply. `FAIL` means that it certainly never takes
effect. `UNKNOWN` (a timeout, a lost connection, a lost leader) means that it takes effect at any time after the
request, even long after the client gave up, or never. Recording such an operation as `FAIL` would report violations
that did not happen; recording it as `OK` would hide them.

On disk a history is a file of JSON lines, one operation each, in the order in which they ended. Times are seconds of
one monotonic clock, so all operations of a history must be recorded by one process.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from enum import Enum
from typing import TypeAlias

Value: TypeAlias = "str | int | float | bool | tuple[Value, ...] | None"
"""An argument or a result: a scalar of JSON, or a tuple where JSON has an array. All values are hashable."""


class Outcome(Enum):
    OK = "ok"
    """Took effect between `invoked_at` and `returned_at`, with the result `result`."""
    FAIL = "fail"
    """Never took and never takes effect."""
    UNKNOWN = "unknown"
    """Takes effect at some time after `invoked_at`, or never."""


@dataclass(frozen=True, slots=True)
class Operation:
    """A request and its outcome. `models` defines the kinds: ("set", "v1"), ("cas", ("v1", "v2")), ("add", 1) …"""

    client: str
    kind: str
    key: str
    argument: Value
    result: Value
    outcome: Outcome
    invoked_at: float
    returned_at: float
    """When the client received the reply. Infinite for UNKNOWN, even though the client stopped waiting at some time."""
    failed_nodes: tuple[str, ...] = ()
    """The nodes where earlier attempts of this request failed without any effect."""

    def __post_init__(self) -> None:
        if self.outcome is Outcome.UNKNOWN and self.returned_at != math.inf:
            raise ValueError("the outcome is unknown, but returned_at is finite")
        if self.returned_at < self.invoked_at:
            raise ValueError("returned_at is earlier than invoked_at")

    def __str__(self) -> str:
        call = f"{self.kind}({self.key}{'' if self.argument is None else ', ' + _show(self.argument)})"
        span = f"[{self.invoked_at:.6f} .. {'?' if self.returned_at == math.inf else format(self.returned_at, '.6f')}]"
        match self.outcome:
            case Outcome.OK:
                return f"{span} {self.client}: {call} -> {_show(self.result)}"
            case Outcome.FAIL:
                return f"{span} {self.client}: {call} failed"
            case Outcome.UNKNOWN:
                return f"{span} {self.client}: {call} unknown"


def _show(value: Value) -> str:
    if isinstance(value, tuple):
        return "[" + ", ".join(map(_show, value)) + "]"
    return "nothing" if value is None else repr(value)


class Pending:
    """An operation without an outcome yet. The first call of `ok`, `fail` or `unknown` decides; later ones are ignored.

    So a client may call `unknown` after a timeout and still call `ok` when the reply arrives late.
    """

    __slots__ = ("_recorder", "argument", "client", "failed_nodes", "invoked_at", "key", "kind")

    def __init__(
        self, recorder: Recorder, client: str, kind: str, key: str, argument: Value, invoked_at: float
    ) -> None:
        self._recorder: Recorder | None = recorder
        self.client = client
        self.kind = kind
        self.key = key
        self.argument = argument
        self.invoked_at = invoked_at
        self.failed_nodes: tuple[str, ...] = ()

    @property
    def open(self) -> bool:
        return self._recorder is not None

    def ok(self, result: Value = None) -> None:
        self._end(Outcome.OK, result)

    def fail(self) -> None:
        self._end(Outcome.FAIL, None)

    def unknown(self) -> None:
        self._end(Outcome.UNKNOWN, None)

    def withdraw(self) -> None:
        """Leave the operation out of the history, because it neither did anything nor failed."""
        recorder, self._recorder = self._recorder, None
        if recorder is not None:
            recorder._withdrawn(self)

    def _end(self, outcome: Outcome, result: Value) -> None:
        recorder = self._recorder
        if recorder is None:
            return
        self._recorder = None
        recorder._ended(self, outcome, result)


class Recorder:
    """Collects the operations of all clients of one event loop. Not thread-safe.

    `now` is a monotonic clock in seconds. `sink` receives the JSON line of each operation as soon as it ended.
    """

    def __init__(self, now: Callable[[], float], sink: Callable[[str], object] | None = None) -> None:
        self._now = now
        self._sink = sink
        self._done: list[Operation] = []
        self._pending: dict[int, Pending] = {}

    def invoke(self, client: str, kind: str, key: str, argument: Value = None) -> Pending:
        """Record the beginning of an operation. Call this before sending the request."""
        pending = Pending(self, client, kind, key, argument, self._now())
        self._pending[id(pending)] = pending
        return pending

    @property
    def open(self) -> int:
        """The number of operations without an outcome."""
        return len(self._pending)

    def history(self) -> list[Operation]:
        """Return all operations by time of request. Those without an outcome yet are `UNKNOWN`."""
        unfinished = [_operation(pending, Outcome.UNKNOWN, None, math.inf) for pending in self._pending.values()]
        return sorted(self._done + unfinished, key=lambda operation: operation.invoked_at)

    def _withdrawn(self, pending: Pending) -> None:
        del self._pending[id(pending)]

    def _ended(self, pending: Pending, outcome: Outcome, result: Value) -> None:
        del self._pending[id(pending)]
        ended = math.inf if outcome is Outcome.UNKNOWN else self._now()
        operation = _operation(pending, outcome, result, ended)
        self._done.append(operation)
        if self._sink is not None:
            self._sink(to_json(operation) + "\n")


def _operation(pending: Pending, outcome: Outcome, result: Value, returned_at: float) -> Operation:
    return Operation(
        client=pending.client,
        kind=pending.kind,
        key=pending.key,
        argument=pending.argument,
        result=result,
        outcome=outcome,
        invoked_at=pending.invoked_at,
        returned_at=returned_at,
        failed_nodes=pending.failed_nodes,
    )


def to_json(operation: Operation) -> str:
    """Return the operation as a line of JSON, without the newline. An infinite `returned_at` becomes null."""
    return json.dumps(
        {
            "client": operation.client,
            "kind": operation.kind,
            "key": operation.key,
            "argument": operation.argument,
            "result": operation.result,
            "outcome": operation.outcome.value,
            "invoked_at": operation.invoked_at,
            "returned_at": None if operation.returned_at == math.inf else operation.returned_at,
            "failed_nodes": operation.failed_nodes,
        },
        allow_nan=False,
        ensure_ascii=False,
    )


def from_json(line: str) -> Operation:
    """Parse a line that `to_json` wrote. Raises ValueError."""
    try:
        fields = json.loads(line)
        returned_at = fields["returned_at"]
        return Operation(
            client=str(fields["client"]),
            kind=str(fields["kind"]),
            key=str(fields["key"]),
            argument=_freeze(fields["argument"]),
            result=_freeze(fields["result"]),
            outcome=Outcome(fields["outcome"]),
            invoked_at=float(fields["invoked_at"]),
            returned_at=math.inf if returned_at is None else float(returned_at),
            failed_nodes=tuple(map(str, fields["failed_nodes"])),
        )
    except (KeyError, TypeError) as error:
        raise ValueError(f"not an operation: {line.strip()!r}") from error


def dump(operations: Iterable[Operation]) -> Iterator[str]:
    """Yield the lines of a history file, for `file.writelines`."""
    for operation in operations:
        yield to_json(operation) + "\n"


def load(lines: Iterable[str]) -> list[Operation]:
    """Parse a history file and sort its operations by time of request. Raises ValueError, also for a truncated line."""
    return sorted((from_json(line) for line in lines if line.strip()), key=lambda operation: operation.invoked_at)


def _freeze(value: object) -> Value:
    match value:
        case list():
            return tuple(_freeze(item) for item in value)
        case None | bool() | int() | float() | str():
            return value
        case _:
            raise ValueError(f"an object cannot be a value: {value!r}")
