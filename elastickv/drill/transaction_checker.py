"""Finds half transactions, lost updates and extra updates in the transactions of a drill.

Each transaction adds 1 to all copies of a counter, or reads them. Its result is the numbers that it has left in the
copies. So all numbers of a result are equal, no two updates have the same number, and the numbers never fall.

Only acknowledged results are evidence. An update of unknown outcome may take effect at any later time or never, so it
only raises the highest number that is possible. Damage stays in a counter and is seen many times, but counts once.
Two faults can hide each other, so the counts are lower bounds.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import accumulate
from typing import Any, cast

from elastickv.drill.history import Operation, Outcome
from elastickv.drill.recording import Recording

READ, SHORT, LONG, WATCHED = "get", "short", "long", "watched"
"""The kinds of transactions. All but the first are updates."""

FINDINGS = {"half": "half transactions", "lost_updates": "lost updates", "extra_updates": "extra updates"}
SHOWN_OF_EACH = 3
ENOUGH_ATTEMPTS = 20
"""A drill fails if at least this many updates were tried and none was committed."""


def transaction_figures(recording: Recording) -> dict[str, Any]:
    """Return the part `transactions` of report.json."""
    run = recording.run
    operations = [] if run.transactions_unchecked else recording.transactions
    counters: dict[str, list[Operation]] = defaultdict(list)
    for op in operations:
        counters[op.key].append(op)
    found: dict[str, list[str]] = {name: [] for name in FINDINGS}
    for history in counters.values():
        answered = sorted((op for op in history if op.outcome is Outcome.OK), key=lambda op: op.returned_at)
        found["half"] += _halves(answered)
        found["lost_updates"] += _lost(answered)
        if run.ended_at is not None:  # a drill that was killed has not recorded the updates that it waited for
            found["extra_updates"] += _extra(answered, history)
    updates = [op for op in operations if op.kind != READ]
    committed = Counter(op.kind for op in updates if op.outcome is Outcome.OK)
    return {
        "unchecked": run.transactions_unchecked,
        "committed": committed.total(),
        "long": committed[LONG],
        "watched": committed[WATCHED],
        "failed": sum(op.outcome is Outcome.FAIL for op in updates),
        "unknown": sum(op.outcome is Outcome.UNKNOWN for op in updates),
        **{name: len(texts) for name, texts in found.items()},
        "violations": [text for texts in found.values() for text in texts[:SHOWN_OF_EACH]],
        "errors": [{"node": node, "text": text, "count": count} for node, text, count in run.transaction_errors],
    }


def transaction_failures(figures: dict[str, Any]) -> list[str]:
    """Return why these figures make a drill fail."""
    failures = [f"{words}: {figures[name]}" for name, words in FINDINGS.items() if figures[name]]
    if not figures["committed"] and figures["failed"] + figures["unknown"] >= ENOUGH_ATTEMPTS:
        failures.append("no transaction was committed")
    return failures


def _numbers(operation: Operation) -> tuple[int, ...]:
    return cast("tuple[int, ...]", operation.result)


def _number(operation: Operation) -> int:
    return _numbers(operation)[0]


def _higher(first: Operation, second: Operation) -> Operation:
    return max(first, second, key=_number)


def _halves(answered: Sequence[Operation]) -> list[str]:
    first: dict[int, Operation] = {}
    for op in answered:
        if difference := _numbers(op)[-1] - _number(op):
            first.setdefault(difference, op)
    return [f"half transaction: two keys that only change together differ\n  {op}" for op in first.values()]


def _lost(answered: Sequence[Operation]) -> list[str]:
    times = [op.returned_at for op in answered]
    highest = list(accumulate(answered, _higher))
    writers: dict[int, Operation] = {}
    lost: dict[int, tuple[Operation, Operation]] = {}
    for op in answered:
        number = _number(op)
        if op.kind != READ and writers.setdefault(number, op) is not op:
            lost.setdefault(number, (writers[number], op))
        seen = number if op.kind == READ else number - 1
        earlier = bisect_left(times, op.invoked_at)
        if earlier and seen < _number(highest[earlier - 1]):
            lost.setdefault(seen + 1, (highest[earlier - 1], op))
    return [
        f"lost update: one transaction has missed the other\n  {first}\n  {second}" for first, second in lost.values()
    ]


def _extra(answered: Sequence[Operation], history: Sequence[Operation]) -> list[str]:
    sent = sorted(op.invoked_at for op in history if op.kind != READ and op.outcome is not Outcome.FAIL)
    texts, excess = [], 0
    for op in answered:
        possible = bisect_right(sent, op.returned_at)
        if _number(op) - possible > excess:
            excess = _number(op) - possible
            texts.append(f"extra update: at most {possible} transactions may have taken effect\n  {op}")
    return texts
