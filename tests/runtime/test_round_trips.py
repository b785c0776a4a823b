"""The round trips of heartbeats."""

from elastickv.raft.types import Kind, Message
from elastickv.runtime.leadership.round_trips import RoundTrips


def heartbeat(round: int, term: int = 1) -> Message:
    return Message(Kind.HEARTBEAT, "n2", "n1", term, round=round)


def reply(round: int, term: int = 1) -> Message:
    return Message(Kind.HEARTBEAT_REPLY, "n1", "n2", term, round=round)


def test_an_answer_that_takes_longer_than_the_interval() -> None:
    trips = RoundTrips()
    for round in (7, 8, 9):
        trips.sent(heartbeat(round), round)
    trips.answered(reply(7), 9.5)
    trips.answered(reply(8), 10.5)
    assert (trips.durations["n2"].count, trips.durations["n2"].ns) == (1, 2_500_000_000)


def test_lost_answers_do_not_count() -> None:
    trips = RoundTrips()
    trips.sent(heartbeat(7), 1)
    trips.answered(reply(9), 100)
    assert not trips.durations
    trips.sent(heartbeat(10), 101)
    trips.answered(reply(10), 102)
    assert trips.durations["n2"].ns == 1_000_000_000


def test_a_new_term_counts_its_rounds_from_the_beginning() -> None:
    trips = RoundTrips()
    trips.sent(heartbeat(700), 1)
    trips.answered(reply(2, term=2), 100)
    trips.sent(heartbeat(3, term=2), 101)
    trips.answered(reply(3, term=2), 102)
    assert trips.durations["n2"].ns == 1_000_000_000


def test_the_nearest_majority_consists_of_voters_that_answer() -> None:
    trips = RoundTrips()
    for node, seconds in {"n2": 1, "n3": 2, "n4": 60, "n5": 70, "learner": 0.5}.items():
        trips.sent(Message(Kind.HEARTBEAT, node, "n1", 1), 0)
        trips.answered(Message(Kind.HEARTBEAT_REPLY, "n1", node, 1), seconds)
    voters = {"n1", "n2", "n3", "n4", "n5"}
    assert trips.to_majority("n1", voters, lambda node: True) == 2
    assert trips.to_majority("n1", voters, lambda node: node != "n2") == 60
    assert trips.to_majority("n1", voters, lambda node: node == "n2") == 0
