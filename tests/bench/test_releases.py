"""The comparison with the releases: its baselines, its table and its requests."""

import json

import pytest

from tests.bench.baselines import Baselines
from tests.bench.releases import counts, report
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


def test_each_row_has_a_baseline_and_each_baseline_a_row():
    rows = [FLUSH]
    for case in CASES:
        rows += [(case.name, state) for state in ["in memory", "flushed"] + ["read again"] * case.reads]
    names = {counts.name_of(kind, row) for kind in ("compiled", "uncompiled") for row in rows}
    assert set(Baselines(counts.BASELINES, counts.NOISE).recorded) == names


@pytest.mark.parametrize(
    ("before", "counts_of_get", "record", "code", "after"),
    [
        (1, [104], False, 0, 1),
        (1, [120, 101], False, 0, 1),
        (1, [120, 120, 120], False, 1, 1),
        (1, [90, 99], True, 0, 1),
        (1, [80, 90, 90], True, 0, 0.9),
        (None, [90, 117, 102], True, 0, 1.02),
    ],
)
def test_one_disturbed_count_decides_nothing(tmp_path, monkeypatch, before, counts_of_get, record, code, after):
    file = tmp_path / "baselines.json"
    ratios = {counts.name_of("compiled", row): ratio for row, ratio in ((GET, before), (SET, 1)) if ratio}
    file.write_text(json.dumps({name: {counts.MEASURE: ratio} for name, ratio in ratios.items()}))
    pinned, tree = Build("0.4.0", tmp_path), Build(WORKING_TREE, tmp_path)
    remaining, counted = iter(counts_of_get), []

    def count(build, cases, *, again):
        counted.append(([case.name for case in cases], again))
        rows = {(case.name, "flushed"): 100 for case in cases}
        return rows if build is pinned else rows | {GET: next(remaining)}

    monkeypatch.setattr(counts, "count", count)
    baselines = Baselines(file, counts.NOISE)
    cases = [case for case in CASES if case.name in ("GET", "SET")]
    counts.compare(baselines, "compiled", (pinned, tree), cases, record)
    assert baselines.conclude("", record=record) == code
    assert json.loads(file.read_text())[counts.name_of("compiled", GET)] == {counts.MEASURE: after}
    assert counted == [(["GET", "SET"], False)] * 2 + [(["GET"], True)] * 2 * (len(counts_of_get) - 1)


def test_the_cpu_time_is_compared_with_the_release_that_needs_the_fewest_instructions():
    times = {
        name: [dict.fromkeys((GET, SET, FLUSH), time) for time in rounds]
        for name, rounds in {"0.1.0": (4, 2, 1), "0.2.0": (1, 1, 1), WORKING_TREE: (2, 2, 2)}.items()
    }
    assert report.table(INSTRUCTIONS, times)[2:4] == [
        "| GET | flushed | 0.1.0 | 120 | 1.20 | 2.0 | 1.00 | 0.50 to 2.00 |",
        "| SET | flushed | 0.2.0 | 210 | 1.05 | 2.0 | 2.00 | 2.00 to 2.00 |",
    ]


def test_a_release_without_batches_gets_single_calls_under_the_same_names(tmp_path):
    (tmp_path / "elastickv/pb").mkdir(parents=True)
    (tmp_path / "elastickv/pb/rawkv_pb2.py").write_text("RawGet RawPut")
    assert (Build("0.4.0", tmp_path).has_batches, Build(WORKING_TREE, REPOSITORY).has_batches) == (False, True)
    earlier = [case.without_batches() for case in CASES]
    assert [(case.name, case.reads) for case in earlier] == [(case.name, case.reads) for case in CASES]
    methods = {request("key").method for case in earlier if case.grpc for request in (case.request, *case.fill)}
    assert methods == {b"/RawKV/RawGet", b"/RawKV/RawPut"}


def test_a_node_answers_the_requests_of_all_cases():
    with running(Build(WORKING_TREE, REPOSITORY), "127.79.0.11", counts_instructions=False) as subject:
        costs = subject.round(CASES, 16)
    assert {case for case, _ in costs} == {FLUSH[0], *(case.name for case in CASES)}
    assert min(costs.values()) > 0
