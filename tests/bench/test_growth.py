"""The benchmark `growth` covers all Redis commands, and measures what it says."""

import time
from dataclasses import replace

import pytest

from elastickv.redis_api.table.documentation import documentation_of
from tests.bench.baselines import Baselines
from tests.bench.growth import __main__ as benchmark
from tests.bench.growth import many_cases, redis_cases
from tests.bench.growth.__main__ import all_cases
from tests.bench.growth.cases import Case, Cost, Growth, missed_goals
from tests.bench.growth.measuring import BASELINES, NOISE
from tests.bench.growth.servers import running_node
from tests.kit.clients.examples import all_commands, calls, examples


def test_every_command_that_is_supported_has_a_case() -> None:
    supported = {command.name for command in all_commands() if not command.refusal}
    assert {case.command for case in redis_cases.cases()} == supported


def test_every_command_with_repeated_arguments_has_a_case_with_many() -> None:
    def repeats(arguments) -> bool:
        return any("multiple" in one.get("flags", ()) or repeats(one.get("arguments", ())) for one in arguments)

    wanted = {one.name for one in all_commands() if not one.refusal and repeats(documentation_of(one).arguments)}
    large = {one.command.name for one in examples("large") if max(map(len, calls(one.text, 1000))) > 700}
    many = {case.command for case in many_cases.cases() if "[" in case.title.rpartition(" => ")[2]}
    assert wanted - large - many == set()


def test_each_baseline_belongs_to_one_case() -> None:
    recorded = Baselines(BASELINES, NOISE).recorded
    titles = [case.title for case in all_cases()]
    assert len(set(titles)) == len(titles)
    assert recorded.keys() - titles == set(), "run: python -m tests.bench.growth --new --record"
    assert [title for title, figures in recorded.items() if figures.keys() != NOISE.keys()] == []


SMALL = Cost(cpu_seconds=0.001, written_bytes=10_000, pause_seconds=0.001)


@pytest.mark.parametrize(
    ("growth", "large", "missed"),
    [
        (Growth.CONSTANT, replace(SMALL, cpu_seconds=0.002), []),
        (Growth.CONSTANT, replace(SMALL, cpu_seconds=0.01), ["cpu-growth"]),
        (Growth.CONSTANT, replace(SMALL, written_bytes=100_000), ["bytes-growth"]),
        (Growth.LINEAR, Cost(0.01, 100_000, 0.01), []),
        (Growth.LINEAR, Cost(0.1, 100_000, 0.03), ["cpu-growth", "pause", "reference"]),
    ],
)
def test_missed_goals_are_named(growth: Growth, large: Cost, missed: list[str]) -> None:
    assert missed_goals(growth, SMALL, large, Cost(0.001)) == missed


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Runs the benchmark with one case, and returns its exit code and the slowdowns that no attempt has used."""

    def run(slowdowns, machine, *options):
        remaining = iter(slowdowns)

        def costs(*_):
            return (Cost(0.01 * next(remaining), 100, 0.05 * machine, calibration_seconds=0.001 * machine),) * 2

        monkeypatch.setattr(benchmark.Run, "costs", costs)
        monkeypatch.setattr("sys.argv", ["growth", "--baselines-only", *options])
        return benchmark.main(), list(remaining)

    monkeypatch.setattr(benchmark, "BASELINES", tmp_path / "baselines.json")
    monkeypatch.setattr(benchmark, "is_compiled", lambda: False)
    monkeypatch.setattr(benchmark, "all_cases", lambda: [Case("get", "GET key", Growth.CONSTANT, None)])
    monkeypatch.setattr(benchmark, "fastest_calibration_seconds", lambda: 0.001)
    return run


@pytest.mark.parametrize(
    ("slowdowns", "machine", "code"),
    [([1], 1, 0), ([5], 5, 0), ([3, 3, 1], 1, 0), ([3, 3, 3, 1], 1, 0), ([3] * 6, 1, 1)],
    ids=["unchanged", "slow machine", "slow moment", "slow until the end", "loss"],
)
def test_only_a_loss_that_stays_fails(run, capsys, slowdowns, machine, code) -> None:
    """The case misses the goal for pauses in all runs."""
    assert run([1], 1, "--record", "--attempts", "1") == (0, [])
    assert run(slowdowns, machine) == (code, [])
    assert "GET key  (above the goal: pause)" in capsys.readouterr().out


def test_a_lucky_attempt_does_not_become_the_baseline(run) -> None:
    for slowdowns in ([0.3, 1, 1.1], [0.3, 1, 1.1], [1]):
        assert run(slowdowns, 1, "--record") == (0, [])
        assert run([1.5], 1) == (0, [])
    assert run([0.3, 0.3, 1], 1, "--record") == (0, [])
    assert run([1] * 6, 1) == (1, [])


def test_a_slow_calibration_does_not_lower_the_baseline(run) -> None:
    assert run([1, 1, 1], 2.5, "--record") == (0, [])
    assert run([1], 1) == (0, [])


def test_a_backfill_is_no_part_of_a_measurement() -> None:
    with running_node() as node:
        client = redis_cases.Client(node)
        client.send(*(["HSET", number, "text", "word"] for number in range(2000)))

        def documents():
            info = client.send(["FT.INFO", "index"])
            return int(info[info.index(b"num_docs") + 1])

        node.begin_measurement()
        client.send(["FT.CREATE", "index", "SCHEMA", "text", "TEXT"])
        at_first = documents()
        time.sleep(0.1)
        assert documents() == at_first < 2000
        node.settle()
        assert documents() == 2000
