"""Clients get the replies of Valkey while the state of one node is damaged, and the node repairs itself."""

from tests.kit.sim.cluster import Result
from tests.kit.sim.runner import run_seed


def test_the_seeds_pass_and_repair_states():
    marks = set()
    for seed in (*range(14), 509):  # in the last one, EXEC cannot read a watched key
        outcome = run_seed(seed, "damage")
        assert isinstance(outcome, Result), str(outcome)
        marks.update(outcome.marks)
    assert marks >= {
        "a leader hands over because its state is damaged",
        "a node starts with a damaged state",
        "a member has other data than the majority",
        "a damaged state is repaired",
        "a comparison has several ranges",
        "a range of a comparison is repeated",
        "a dictionary is trained",
        "a dictionary leaves the file with its last record",
        "a defragmentation rewrites records",
        "a rewrite removes the old files of the log",
        "the keys in a leaf prove that a key is missing",
        "a file that fits into the memory is read at once",
    }
