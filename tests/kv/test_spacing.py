"""Questions for reads are in flight together only if the leader is far away."""

from types import SimpleNamespace

import pytest

from elastickv.errors import NotServing
from elastickv.kv.replication.entry_spacing import MEMORY_SECONDS, MinRoundTrip
from elastickv.kv.replication.local_reads import LocalReads
from tests.kit.eventually import eventually
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.store import FakeStore


def test_load_is_not_taken_for_distance():
    distance = MinRoundTrip()
    for tick in range(300):
        distance.observe(0.05 if tick % 20 else 0.0003, tick / 10)
        assert not distance.far


def test_a_short_round_trip_is_forgotten():
    distance = MinRoundTrip()
    for now, seconds in enumerate([0.0003, 0.05, 0.04]):
        distance.observe(seconds, now * MEMORY_SECONDS)
    assert (distance.far, distance.seconds) == (True, 0.04)


@pytest.fixture
def follower():
    """Returns reads whose first question has taken so long, their unanswered questions, and their results."""

    def after(seconds):
        clock, questions, results = ManualClock(), [], []
        reads = LocalReads(SimpleNamespace(read_locally=questions.append, turns=FakeStore().turns), clock)
        reads.join(lambda _: None)
        clock.advance(seconds)
        questions.pop()(True)
        for name in "abc":
            reads.join(lambda confirmed, name=name: results.append((name, confirmed)))
        return questions, results

    return after


async def test_reads_wait_for_the_answer_of_a_near_leader(follower):
    questions, results = follower(0.001)
    questions.pop()(True)
    assert results == [("a", True)]
    questions.pop()(True)
    assert results == [("a", True), ("b", True), ("c", True)]


async def test_reads_are_not_answered_by_an_earlier_question_to_a_distant_leader(follower):
    questions, results = follower(0.1)
    await eventually(lambda: len(questions) == 2)
    questions[0](True)
    assert results == [("a", True)]
    questions[1](False)
    assert results == [("a", True), ("b", False), ("c", False)]


async def test_reads_that_do_not_fit_into_a_turn_wait_for_the_next_answer():
    questions, results, turns = [], [], SimpleNamespace(is_over=True)
    reads = LocalReads(SimpleNamespace(read_locally=questions.append, turns=turns), ManualClock())
    for name in "abcd":
        reads.join(lambda confirmed, name=name: results.append((name, confirmed)))
    questions.pop()(True)
    questions.pop()(True)
    assert (results, len(questions)) == ([("a", True), ("b", True)], 1), "each answer serves at least one read"
    turns.is_over = False
    questions.pop()(True)
    assert (results, questions) == ([(name, True) for name in "abcd"], [])


async def test_reads_are_forwarded_if_the_state_turns_out_to_be_damaged():
    class Damaged(LocalReads):
        def prepare(self):
            raise NotServing("damaged")

    results = []
    store = SimpleNamespace(read_locally=lambda answer: answer(True), turns=FakeStore().turns)
    Damaged(store, ManualClock()).join(results.append)
    assert results == [False]
