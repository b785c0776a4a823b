"""What operators see of comparisons and repairs, from the judgement of a node to the text."""

from types import SimpleNamespace

import pytest

from elastickv.admin.integrity import integrity_lines, integrity_summary
from elastickv.admin.notices import notices
from elastickv.app.integrity import IntegrityMonitor
from elastickv.kv.time_corrections import Corrections
from elastickv.observability.status import from_stats, to_stats
from elastickv.runtime.comparing.records import Results
from tests.kit.fakes.reports import report, silent, three

NOW = 1_800_000_000
HOUR = 3600


def cluster(*, agreed=None, joined=1000, interval=24, digests="", repairs=(), leader="n1"):
    """Return the reports when n1 has run for long. Times are in hours before now; None is never."""
    replica = SimpleNamespace(
        clock=SimpleNamespace(monotonic=lambda: 0, wall_ms=lambda: 1000 * NOW, steady_ms=lambda: 1000 * NOW),
        view=SimpleNamespace(corrections=Corrections()),
        conf_state=SimpleNamespace(members=()),
        data_dir=SimpleNamespace(repairs=[(1000 * (NOW - HOUR * age), "a bad page") for age in repairs]),
        engine=SimpleNamespace(lacks_checksums=joined is None),
        node=SimpleNamespace(leader=leader),
        settings=SimpleNamespace(node_id="n1"),
        peers=SimpleNamespace(voters={"n1", "n2", "n3"}),
    )
    group = SimpleNamespace(replica=replica, checks=[])
    by_member = {f"n{number}": digest for number, digest in enumerate(digests, 1)}
    results = Results(0, by_member, 1000 * (NOW - HOUR * agreed) if agreed else 0)
    judge = IntegrityMonitor(group, SimpleNamespace(results=results), interval * HOUR)
    (check,) = group.checks
    check()
    if joined is not None:
        replica.conf_state.members, replica.clock.monotonic = ("n1",), lambda: NOW - HOUR * joined
        check()
    replica.clock.monotonic = lambda: NOW
    check()
    return three(n1=report("n1", **from_stats(to_stats(judge.facts()))), n3=silent("n3"))


def warnings(**case):
    return [each.text for each in notices(cluster(**case), [], NOW)]


@pytest.mark.parametrize(
    ("case", "overdue"),
    [
        ({"agreed": 47}, False),
        ({"agreed": 49}, True),
        ({"agreed": 49, "interval": 0}, False),
        ({"agreed": 49, "leader": "n2"}, False),
        ({"agreed": 500, "joined": 5}, False),
        ({"agreed": 500, "joined": 7}, True),
        ({"joined": None}, False),
        ({"joined": 47}, False),
        ({"joined": 49}, True),
    ],
)
def test_when_a_comparison_is_overdue(case, overdue):
    assert warnings(**case) == ["the regular comparison of the data is overdue"] * overdue


@pytest.mark.parametrize(
    ("digests", "shown"), [("a", ""), ("aba", ""), ("ab", "n1 a, n2 b"), ("abca", "n1 a, n2 b, n3 c")]
)
def test_digests_without_a_majority_of_the_voters(digests, shown):
    expected = [f"the data of the members differ, and no majority agrees: {shown}"] if shown else []
    assert warnings(agreed=24, digests=digests) == expected


def test_the_third_repair_in_30_days_asks_for_a_new_disk():
    assert warnings(agreed=1, repairs=[721, 5, 3]) == []
    assert warnings(agreed=1, repairs=[719, 5, 3]) == ["n1 has needed 3 repairs in 30 days"]


def test_the_lines_of_status_and_doctor():
    assert list(integrity_lines(cluster(agreed=3, repairs=[721, 5]), NOW)) == [
        "data: all members agreed 3 hours ago",
        "data: n1 was repaired 5 hours ago: a bad page",
    ]
    assert list(integrity_lines(cluster(joined=None, repairs=[721]), NOW)) == [
        "data: no regular comparison has succeeded yet (normal in a new cluster)",
        "data: records still lack checksums on n1",
    ]


def test_a_node_of_an_earlier_release():
    expected = {"data_agreed": None, "lacking_checksums": ["n1"], "repairs": []}
    assert integrity_summary([report("n1", **from_stats({}))]) == expected
