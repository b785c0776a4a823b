"""A benchmark fails only after a loss beyond the noise or without a baseline, and small losses add up."""

import pytest

from tests.bench.baselines import Baselines, Noise

COMMAND = "python -m the.benchmark --record"


@pytest.fixture
def run(tmp_path):
    """Runs a benchmark that measures these figures of one case, and returns its exit code."""

    def run(*figures, case="GET", record=False):
        baselines = Baselines(tmp_path / "baselines.json", {"cost": Noise(1.1, spare=5)})
        for figure in figures:
            baselines.add(case, {"cost": figure})
        return baselines.conclude(COMMAND, record=record)

    assert run(100, record=True) == 0
    return run


@pytest.mark.parametrize(("figures", "code"), [([100], 0), ([115], 0), ([116], 1), ([10], 0), ([300, 110, 200], 0)])
def test_only_a_loss_beyond_the_noise_in_all_attempts_fails(run, figures, code):
    assert run(*figures) == code


def test_a_loss_is_named_with_its_ceiling(run, capsys):
    run(200)
    assert "LOSS: GET: cost is 200; the baseline is 100, and the ceiling 115\n" in capsys.readouterr().out


def test_a_case_without_a_baseline_fails_with_the_command_that_records_it(run, capsys):
    assert run(1, case="SET") == 1
    printed = capsys.readouterr().out
    assert "NO BASELINE: SET\n" in printed
    assert printed.endswith(f"{COMMAND}\n")
    assert run(1, case="SET") == 1, "a check writes nothing"
    assert [run(1, case="SET", record=True), run(1, case="SET"), run(100), run(116)] == [0, 0, 0, 1]


def test_small_losses_add_up_although_each_is_recorded(run):
    assert [run(110, record=True), run(120)] == [0, 1]


@pytest.mark.parametrize("figure", [50, 200])
def test_a_gain_or_loss_that_is_recorded_becomes_the_baseline(run, figure):
    assert [run(figure, record=True), run(figure), run(1.3 * figure)] == [0, 0, 1]
