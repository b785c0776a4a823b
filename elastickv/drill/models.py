"""Sequential models of the data types in a history. They define which result an operation must have in which state.

A model is a pure function from a state and an operation to the next state, or to `ILLEGAL` when the operation cannot
have its result in this state. No kind of operation belongs to two models, so the operations of a key determine its
model. A write with the result None was acknowledged without a value, so any result is legal for it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import Final, Literal, Protocol, TypeAlias

from elastickv.drill.history import Operation, Outcome, Value


class Sentinel(Enum):
    ILLEGAL = "illegal"


Illegal: TypeAlias = Literal[Sentinel.ILLEGAL]
ILLEGAL: Final = Sentinel.ILLEGAL


class Model(Protocol):
    """The sequential specification of a data type. States must be hashable and compare by value, because the checker
    remembers the states that it has visited."""

    @property
    def name(self) -> str: ...

    @property
    def kinds(self) -> frozenset[str]:
        """The kinds of operation that this model defines."""
        ...

    @property
    def readers(self) -> frozenset[str]:
        """The kinds that never change the state. Reads of unknown outcome need not be searched."""
        ...

    @property
    def initial(self) -> Value: ...

    def step(self, state: Value, operation: Operation) -> Value | Illegal:
        """Return the next state, or ILLEGAL. The result is only compared when the outcome is OK."""
        ...

    def simplify(self, operations: Sequence[Operation]) -> Sequence[Operation]:
        """Return a history that is faster to check, and linearizable exactly when the given one is."""
        ...


@dataclass(frozen=True, slots=True)
class Register:
    """One value or None: get, set, cas (expected, new) -> bool, delete -> bool or None."""

    name: str = "register"
    kinds: frozenset[str] = frozenset({"get", "set", "cas", "delete"})
    readers: frozenset[str] = frozenset({"get"})
    initial: Value = None

    def step(self, state: Value, operation: Operation) -> Value | Illegal:
        known = operation.outcome is Outcome.OK
        match operation.kind:
            case "get":
                return ILLEGAL if known and operation.result != state else state
            case "set":
                return operation.argument
            case "cas":
                expected, new = _pair(operation)
                swapped = state == expected
                if known and operation.result is not None and operation.result != swapped:
                    return ILLEGAL
                return new if swapped else state
            case "delete":
                if known and operation.result is not None and operation.result != (state is not None):
                    return ILLEGAL
                return None
            case _:
                raise ValueError(f"a register has no {operation.kind!r}")

    def simplify(self, operations: Sequence[Operation]) -> Sequence[Operation]:
        """Replace all values that no read returned and no cas expected by one value.

        During a network fault most writes have an unknown outcome and their values are never read. With equal values
        they are interchangeable, so the checker tries only one of them.
        """
        written = {None, *(_written(op) for op in operations if op.kind in ("set", "cas"))}
        seen: set[Value] = set()
        kept = []
        for op in operations:
            if op.kind == "get" and op.outcome is Outcome.OK:
                seen.add(op.result)
            elif op.kind == "cas":
                expected, _ = _pair(op)
                if op.outcome is Outcome.UNKNOWN and expected not in written:
                    continue  # the expected value was never written, so this cas has no effect
                seen.add(expected)
            kept.append(op)
        other = "unseen"
        while other in seen:
            other += "'"
        seen.add(None)  # the result of a delete depends on whether the value is None
        return [
            op if op.kind not in ("set", "cas") or _written(op) in seen else _with_written(op, other) for op in kept
        ]


@dataclass(frozen=True, slots=True)
class Counter:
    """A number: add(n) -> the new total or None, total -> the number. Detects a write that was applied twice."""

    name: str = "counter"
    kinds: frozenset[str] = frozenset({"add", "total"})
    readers: frozenset[str] = frozenset({"total"})
    initial: Value = 0

    def step(self, state: Value, operation: Operation) -> Value | Illegal:
        known = operation.outcome is Outcome.OK
        assert isinstance(state, int)
        match operation.kind:
            case "add":
                if not isinstance(operation.argument, int):
                    raise ValueError(f"add takes a number, not {operation.argument!r}")
                total = state + operation.argument
                if known and operation.result is not None and operation.result != total:
                    return ILLEGAL
                return total
            case "total":
                return ILLEGAL if known and operation.result != state else state
            case _:
                raise ValueError(f"a counter has no {operation.kind!r}")

    def simplify(self, operations: Sequence[Operation]) -> Sequence[Operation]:
        return operations


@dataclass(frozen=True, slots=True)
class AppendList:
    """A growing list: push(v) -> the new length or None, list -> all elements, oldest first.

    This is the strictest model: one read shows the order of all earlier writes, and which were lost or applied twice.
    """

    name: str = "list"
    kinds: frozenset[str] = frozenset({"push", "list"})
    readers: frozenset[str] = frozenset({"list"})
    initial: Value = ()

    def step(self, state: Value, operation: Operation) -> Value | Illegal:
        known = operation.outcome is Outcome.OK
        assert isinstance(state, tuple)
        match operation.kind:
            case "push":
                if known and operation.result is not None and operation.result != len(state) + 1:
                    return ILLEGAL
                return (*state, operation.argument)
            case "list":
                return ILLEGAL if known and operation.result != state else state
            case _:
                raise ValueError(f"a list has no {operation.kind!r}")

    def simplify(self, operations: Sequence[Operation]) -> Sequence[Operation]:
        return operations


MODELS: Final[tuple[Model, ...]] = (Register(), Counter(), AppendList())


def model_of(operations: Iterable[Operation]) -> Model:
    """Return the model that defines all these operations. Raises ValueError when there is none."""
    kinds = {operation.kind for operation in operations}
    for model in MODELS:
        if kinds <= model.kinds:
            return model
    raise ValueError(f"no model defines all of {', '.join(sorted(kinds))}")


def _pair(operation: Operation) -> tuple[Value, Value]:
    if not isinstance(operation.argument, tuple) or len(operation.argument) != 2:
        raise ValueError(f"cas takes (expected, new), not {operation.argument!r}")
    expected, new = operation.argument
    return expected, new


def _written(operation: Operation) -> Value:
    return operation.argument if operation.kind == "set" else _pair(operation)[1]


def _with_written(operation: Operation, value: Value) -> Operation:
    """Return the operation with another value to write."""
    return replace(operation, argument=value if operation.kind == "set" else (_pair(operation)[0], value))
