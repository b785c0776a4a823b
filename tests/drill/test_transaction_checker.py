"""What counts as a half transaction, a lost update and an extra update, and what does not."""

import math
import random

import pytest

from elastickv.drill.history import Outcome
from elastickv.drill.transaction_checker import FINDINGS, READ, transaction_failures, transaction_figures
from tests.drill.recordings import recording, transaction

FAIL, UNKNOWN = Outcome.FAIL, Outcome.UNKNOWN


def judge(transactions, end=10):
    recorded = recording([], end=end)
    recorded.transactions = transactions
    return transaction_figures(recorded)


def read(begin, end, result):
    return transaction(begin, end, result, READ)


CASES = {
    "replies in another order": ([transaction(0, 9, (1, 1)), transaction(1, 2, (2, 2))], {}),
    "a read at the instant of a reply": ([transaction(0, 1, (1,)), read(1, 2, (0,))], {}),
    "an unknown update comes late": ([transaction(0, 1, UNKNOWN), read(2, 3, (0, 0)), read(8, 9, (1, 1))], {}),
    "only the start": ([transaction(0, 1, UNKNOWN), read(2, 3, (1, 0)), transaction(4, 5, (2, 1))], {"half": 1}),
    "only the end": ([transaction(0, 1, FAIL), read(2, 3, (0, 1))], {"half": 1}),
    "the end twice": ([transaction(0, 1, (1, 2)), transaction(2, 3, (2, 4))], {"half": 2}),
    "WATCH misses a write": ([transaction(0, 2, (1,)), transaction(1, 3, (1,))], {"lost_updates": 1}),
    "an update vanishes": ([transaction(0, 1, (1,)), read(2, 3, (0,)), transaction(4, 5, (1,))], {"lost_updates": 1}),
    "what was read vanishes": ([transaction(0, 1, UNKNOWN), read(2, 3, (1,)), read(4, 5, (0,))], {"lost_updates": 1}),
    "executed twice": ([transaction(0, 1, (2, 2)), transaction(2, 3, (3, 3))], {"extra_updates": 1}),
    "executed although refused": ([transaction(0, 1, FAIL), read(2, 3, (1, 1))], {"extra_updates": 1}),
}


@pytest.mark.parametrize("case", CASES)
def test_findings(case):
    history, expected = CASES[case]
    found = judge(history)
    assert {name: found[name] for name in FINDINGS if found[name]} == expected
    assert len(transaction_failures(found)) == len(expected)


def test_a_killed_drill_lacks_the_updates_that_it_waited_for():
    assert judge([read(0, 1, (1, 1))], end=None)["violations"] == []


def test_a_drill_fails_if_all_transactions_do():
    refused = [transaction(n, n + 1, FAIL) for n in range(20)]
    assert transaction_failures(judge(refused)) == ["no transaction was committed"]
    assert transaction_failures(judge(refused[:3])) == []


def test_a_correct_server_never_causes_an_alarm():
    for seed in range(200):
        rng, history, number = random.Random(seed), [], 0
        for at in range(60):
            begin, end = at - math.floor(rng.expovariate(0.3)), at + math.floor(rng.expovariate(0.3))
            what = rng.choice(["read", "update", "update", "reply lost", "request lost", "refused"])
            number += what in ("update", "reply lost")
            result = {"reply lost": UNKNOWN, "request lost": UNKNOWN, "refused": FAIL}.get(what, (number, number))
            history.append((read if what == "read" else transaction)(begin, end, result))
        rng.shuffle(history)
        assert judge(history)["violations"] == [], seed
