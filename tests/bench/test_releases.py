"""The comparison with the releases takes the best release for each row, so that losses cannot add up."""

from tests.bench.releases import report
from tests.bench.releases.builds import WORKING_TREE, Build
from tests.bench.releases.cases import CASES
from tests.bench.releases.rounds import FLUSH, running
from tests.kit.clusters.local_cluster import REPOSITORY

GET, SET = ("GET", "flushed"), ("SET", "flushed")
INSTRUCTIONS = {
    "0.1.0": [{GET: 100, SET: 300}],
    "0.2.0": [{GET: 110, SET: 200, FLUSH: 50}],
    WORKING_TREE: [{GET: 120, SET: 210, FLUSH: 40}],
}


def test_small_losses_of_several_releases_add_up():
    assert report.losses(INSTRUCTIONS, {}) == ["GET, flushed: 1.20 times the instructions of 0.1.0; 1.10 is accepted"]
    assert report.losses(INSTRUCTIONS, {"GET": {"flushed": 1.2}}) == []


def test_the_cpu_time_is_compared_with_the_release_that_needs_the_fewest_instructions():
    times = {
        name: [dict.fromkeys((GET, SET, FLUSH), time) for time in rounds]
        for name, rounds in {"0.1.0": (4, 2, 1), "0.2.0": (1, 1, 1), WORKING_TREE: (2, 2, 2)}.items()
    }
    assert report.table(INSTRUCTIONS, times)[2:4] == [
        "| GET | flushed | 0.1.0 | 120 | 1.20 | 2.0 | 1.00 | 0.50 to 2.00 |",
        "| SET | flushed | 0.2.0 | 210 | 1.05 | 2.0 | 2.00 | 2.00 to 2.00 |",
    ]


def test_a_node_answers_the_requests_of_all_cases():
    with running(Build(WORKING_TREE, REPOSITORY), "127.79.0.11", counts_instructions=False) as subject:
        costs = subject.round(CASES, 16)
    assert {case for case, _ in costs} == {FLUSH[0], *(case.name for case in CASES)}
    assert min(costs.values()) > 0
