"""Checks whether a history is linearizable: whether one machine that never failed could have given the same replies.

Every operation must take effect at one instant between its request and its reply, and its result must be the one of
the model. Linearizability is local (Herlihy and Wing, 1990): a history is linearizable when the history of each key is,
so each key is checked separately. This keeps the search small.

The search is the algorithm of Wing and Gong with Lowe's cache ("Testing for linearizability", 2017), as in Porcupine.
It builds an order of the operations step by step. The next operation is one that began before every remaining operation
had ended. When its result does not match the model, the search goes back. It caches every configuration (the chosen
operations and the state) and never searches from the same one twice. Three things make it fast:

- The chosen operations are stored as a *base* (all operations before it are chosen) and a few bits after it, so the
  size of a configuration depends on the number of concurrent operations, not on the length of the history.
- An operation of unknown outcome may be chosen at any time or never. Such operations are tried last, only when they
  make a difference to the next step, and only one of several equal ones. `Model.simplify` makes more of them equal. A
  configuration is skipped when a cached one has the same state and used only a part of its unknown operations.
- There is a deadline, because the problem is NP-complete. A key that takes too long is reported as undecided.

For a violation, the report shows the shortest prefix of the history that is not linearizable. It ends with the
operation whose reply was impossible; operations that are not needed for the violation are left out.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from enum import Enum

from elastickv.drill.history import Operation, Outcome, Value
from elastickv.drill.models import ILLEGAL, Model, model_of


class Verdict(Enum):
    LINEARIZABLE = "linearizable"
    VIOLATION = "violation"
    UNDECIDED = "undecided"
    """The check of at least one key reached the deadline, and no other key has a violation."""


@dataclass(frozen=True, slots=True)
class Violation:
    """A key whose history is not linearizable."""

    key: str
    model: str
    culprit: Operation
    """The first operation whose reply was impossible: up to the reply before it, the history is linearizable."""
    evidence: tuple[Operation, ...]
    """The operations that prove the violation, by time of request; the culprit is one of them."""
    left_out: int
    """How many earlier operations are not needed to prove the violation."""
    possible: tuple[Value, ...] | None
    """The results that would have been correct for a read. None for a write, or when the search took too long."""

    def __str__(self) -> str:
        lines = [f"key {self.key!r} ({self.model}) is not linearizable:"]
        lines += [f"  {'>>' if operation is self.culprit else '  '} {operation}" for operation in self.evidence]
        if self.left_out:
            lines.append(
                f"  {self.left_out} earlier operations are not shown because the violation does not depend on them"
            )
        if self.possible is not None:
            correct = " or ".join("nothing" if value is None else repr(value) for value in self.possible)
            lines.append(f"  correct results of the marked operation: {correct or 'none'}")
        else:
            lines.append("  no order of the operations explains the result of the marked one")
        return "\n".join(lines)


@dataclass(frozen=True, slots=True)
class Report:
    verdict: Verdict
    operations: int
    keys: int
    violations: tuple[Violation, ...] = ()
    undecided: tuple[str, ...] = ()
    """Keys whose check reached the deadline."""

    def __str__(self) -> str:
        head = f"{self.verdict.value}: {self.operations} operations on {self.keys} keys"
        lines = [head, *map(str, self.violations)]
        if self.undecided:
            lines.append("undecided because of the deadline: " + ", ".join(map(repr, self.undecided)))
        return "\n".join(lines)


def check(
    history: Iterable[Operation],
    *,
    model: Model | None = None,
    timeout_seconds: float = 60.0,
    now: Callable[[], float] = time.monotonic,
) -> Report:
    """Check every key of a history. `model` replaces the model that the operations of a key determine.

    All keys share `timeout_seconds`. After a violation the other keys are still checked.
    """
    deadline = now() + timeout_seconds
    by_key: dict[str, list[Operation]] = {}
    count = 0
    for operation in history:
        count += 1
        by_key.setdefault(operation.key, []).append(operation)

    violations: list[Violation] = []
    undecided: list[str] = []
    # Short keys first, so that one hot key cannot use up the time of all others.
    for key, operations in sorted(by_key.items(), key=lambda item: (len(item[1]), item[0])):
        chosen = model or model_of(operations)
        budget = _Budget(deadline, now)
        match _is_linearizable(operations, chosen, budget):
            case True:
                continue
            case False:
                violations.append(_explain(key, operations, chosen, budget))
            case None:
                undecided.append(key)
    verdict = Verdict.VIOLATION if violations else Verdict.UNDECIDED if undecided else Verdict.LINEARIZABLE
    return Report(verdict, count, len(by_key), tuple(violations), tuple(undecided))


class _Budget:
    """A deadline. It reads the clock only every 1024 steps, because a search makes millions of them."""

    __slots__ = ("_countdown", "_deadline", "_now", "spent")

    def __init__(self, deadline: float, now: Callable[[], float]) -> None:
        self._deadline = deadline
        self._now = now
        self._countdown = 1
        self.spent = False

    def out(self) -> bool:
        """Count one step of the search, and return whether the deadline has passed."""
        self._countdown -= 1
        if self._countdown <= 0:
            self._countdown = 1024
            self.spent = self._now() >= self._deadline
        return self.spent

    def fresh(self, seconds: float) -> _Budget:
        """Return a new budget that does not depend on this one."""
        return _Budget(self._now() + seconds, self._now)

    def part(self, seconds: float) -> _Budget:
        """Return a budget that ends after `seconds`, and not later than this one."""
        return _Budget(min(self._deadline, self._now() + seconds), self._now)


@dataclass(slots=True)
class _Frame:
    """A configuration on the current path of the search, and how many of its candidates have been tried."""

    base: int
    """All known operations before this number are chosen."""
    bits: int
    """Bit n: known operation base + n is chosen. Bit 0 is never set, because base would then be higher."""
    used: int
    """Bit n: unknown operation n is chosen."""
    state: Value
    before: Value | None
    """The state before the last step, when that step chose an unknown operation (`via_unknown`)."""
    via_unknown: bool
    candidates: list[int]
    """Operations that may come next: known operation n as n, unknown operation n as -1 - n."""
    position: int = 0


def _is_linearizable(operations: Sequence[Operation], model: Model, budget: _Budget) -> bool | None:  # noqa: C901
    """Search for an order of the operations that fits the model. Return None when the budget is spent before."""
    ordered = sorted(model.simplify(operations), key=lambda operation: operation.invoked_at)
    known = [op for op in ordered if op.outcome is Outcome.OK]
    unknown = [op for op in ordered if op.outcome is Outcome.UNKNOWN and op.kind not in model.readers]
    invoked = [op.invoked_at for op in known]
    returned = [op.returned_at for op in known]
    unknown_invoked = [op.invoked_at for op in unknown]
    # Equal operations of unknown outcome are interchangeable, so only the earliest unused one is tried.
    twins: dict[tuple[str, Value], int] = {}
    twin_of = [twins.setdefault((op.kind, op.argument), number) for number, op in enumerate(unknown)]
    tried: list[int] = [0] * len(unknown)
    scan = 0
    total = len(known)
    step = model.step

    def candidates(base: int, bits: int, used: int) -> list[int]:
        # An operation may come next when it began before every remaining operation had ended. They are sorted by their
        # beginning, so the scan stops at the first one that began after one of the earlier ones had ended.
        found = []
        earliest = math.inf
        index = base
        while index < total and invoked[index] <= earliest:
            if not bits & 1:
                found.append(index)
                if returned[index] < earliest:
                    earliest = returned[index]
            bits >>= 1
            index += 1
        # The operation that ended first probably took effect first.
        found.sort(key=returned.__getitem__)
        nonlocal scan
        scan += 1
        for number, at in enumerate(unknown_invoked):
            if at > earliest:
                break
            if not used >> number & 1 and tried[twin_of[number]] != scan:
                tried[twin_of[number]] = scan
                found.append(-1 - number)
        return found

    if total == 0:
        return True
    seen: dict[tuple[int, int, Value], list[int]] = {(0, 0, model.initial): [0]}
    stack = [_Frame(0, 0, 0, model.initial, None, False, candidates(0, 0, 0))]
    while stack:
        if budget.out():
            return None
        frame = stack[-1]
        if frame.position == len(frame.candidates):
            stack.pop()
            continue
        choice = frame.candidates[frame.position]
        frame.position += 1
        operation = known[choice] if choice >= 0 else unknown[-1 - choice]
        state = step(frame.state, operation)
        if state is ILLEGAL:
            continue
        if frame.via_unknown and step(frame.before, operation) == state:
            continue  # the unknown operation before this one made no difference, so the path without it is searched
        base, bits, used = frame.base, frame.bits, frame.used
        if choice >= 0:
            bits |= 1 << (choice - base)
            while bits & 1:
                bits >>= 1
                base += 1
            if base == total:
                return True
        else:
            if state == frame.state:
                continue
            used |= 1 << (-1 - choice)
        spent = seen.setdefault((base, bits, state), [])
        if any(earlier & used == earlier for earlier in spent):
            continue
        spent.append(used)
        stack.append(_Frame(base, bits, used, state, frame.state, choice < 0, candidates(base, bits, used)))
    return False


# ---------------------------------------------------------------------------------------------------------------------
# Explanation of a violation. It does not change the verdict, it only finds the few operations that are worth showing.

_SHRINK_SECONDS = 5.0
_TRY_SECONDS = 0.5
_MAX_ALTERNATIVES = 200


def _explain(key: str, operations: Sequence[Operation], model: Model, budget: _Budget) -> Violation:
    # The explanation has a budget of its own, because the search may have spent the other one.
    budget = budget.fresh(_SHRINK_SECONDS)

    def fails(subset: Sequence[Operation]) -> bool:
        return _is_linearizable(subset, model, budget.part(_TRY_SECONDS)) is False

    relevant = [op for op in operations if op.outcome is not Outcome.FAIL]
    ends = sorted({op.returned_at for op in relevant if op.outcome is Outcome.OK})
    # If a prefix of the history is not linearizable, no longer prefix is, so a binary search finds the shortest.
    low, high = 0, len(ends) - 1
    while low < high:
        middle = (low + high) // 2
        if fails(_until(relevant, ends[middle])):
            high = middle
        else:
            low = middle + 1
    prefix = _until(relevant, ends[high])
    # Several operations may have ended at that instant; then the one that began last is shown as the culprit.
    culprit = max(
        (op for op in prefix if op.outcome is Outcome.OK and op.returned_at == ends[high]),
        key=lambda operation: operation.invoked_at,
    )

    # A read can be left out when the rest is still a violation. Leaving out a write could create a violation that did
    # not exist, so its outcome is changed to unknown instead. When the rest is still a violation, it does not depend on
    # this write.
    reads = [op for op in prefix if op.kind in model.readers and op is not culprit]
    kept = _shrink(reads, lambda subset: fails(_without(prefix, reads, subset)))
    prefix = _without(prefix, reads, kept)
    writes = [op for op in prefix if op.outcome is Outcome.OK and op is not culprit and op not in kept]
    needed = _shrink(writes, lambda subset: fails(_weakened(prefix, writes, subset)))
    weakened = _weakened(prefix, writes, needed)

    possible = _alternatives(culprit, weakened, model, budget) if culprit.kind in model.readers else None
    # A write of unknown outcome is only shown when it wrote a value that the culprit or another shown read returned.
    results = {culprit.result, *(op.result for op in kept)}
    shown = [op for op in prefix if op is culprit or op in kept or op in needed or bool(results & _values(op.argument))]
    return Violation(
        key=key,
        model=model.name,
        culprit=culprit,
        evidence=tuple(sorted(shown, key=lambda operation: operation.invoked_at)),
        left_out=len(_until(relevant, ends[high])) - len(shown),
        possible=possible,
    )


def _until(operations: Iterable[Operation], at: float) -> list[Operation]:
    """Return the history as of that time. Operations without a reply at that time have an unknown outcome."""
    return [op if op.returned_at <= at else _with_unknown_outcome(op) for op in operations if op.invoked_at <= at]


def _with_unknown_outcome(operation: Operation) -> Operation:
    if operation.outcome is Outcome.UNKNOWN:
        return operation
    return replace(operation, outcome=Outcome.UNKNOWN, result=None, returned_at=math.inf)


def _without(prefix: Sequence[Operation], reads: Sequence[Operation], kept: Sequence[Operation]) -> list[Operation]:
    gone = {id(op) for op in reads} - {id(op) for op in kept}
    return [op for op in prefix if id(op) not in gone]


def _weakened(prefix: Sequence[Operation], writes: Sequence[Operation], kept: Sequence[Operation]) -> list[Operation]:
    weak = {id(op) for op in writes} - {id(op) for op in kept}
    return [_with_unknown_outcome(op) if id(op) in weak else op for op in prefix]


def _shrink(items: list[Operation], fails: Callable[[list[Operation]], bool]) -> list[Operation]:
    """Remove items as long as `fails` returns true for the rest. `fails` must be true for the whole list."""
    size = max(1, len(items))
    while size and items:
        start = 0
        while start < len(items):
            fewer = items[:start] + items[start + size :]
            if fails(fewer):
                items = fewer
            else:
                start += size
        size //= 2
    return items


def _values(argument: Value) -> set[Value]:
    return {argument, *argument} if isinstance(argument, tuple) else {argument}


def _alternatives(
    culprit: Operation, prefix: Sequence[Operation], model: Model, budget: _Budget
) -> tuple[Value, ...] | None:
    """Return the results that would have been correct for the culprit, or None when that is not known."""
    candidates: dict[Value, None] = {model.initial: None}
    for op in prefix:
        if op.kind in model.readers:
            if op is not culprit:
                candidates[op.result] = None
        else:
            for value in sorted(_values(op.argument), key=repr):
                candidates[value] = None
    if model.name != "register" or len(candidates) > _MAX_ALTERNATIVES:
        return None
    possible = []
    for value in candidates:
        changed = [replace(op, result=value) if op is culprit else op for op in prefix]
        match _is_linearizable(changed, model, budget.part(_TRY_SECONDS)):
            case True:
                possible.append(value)
            case None:
                return None
    return tuple(possible)
