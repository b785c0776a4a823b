"""Runs the simulation with a few seeds in every test run, and with hundreds in the slow one.

pytest tests/simulation                                     60 seeds
pytest tests/simulation -m slow                             ELASTICKV_SIM_SEEDS seeds (600), in two processes
python -m tests.kit.sim --seeds 10000 --start 100000        any number of seeds
"""

import os
import subprocess
import sys

import pytest

from tests.kit.sim.cluster import Result
from tests.kit.sim.runner import Failure, run_seed, run_seeds

QUICK = 60
SLOW = int(os.environ.get("ELASTICKV_SIM_SEEDS", "600"))


@pytest.mark.parametrize("seed", range(QUICK))
def test_seed(seed: int) -> None:
    outcome = run_seed(seed)
    assert isinstance(outcome, Result), str(outcome)


def test_the_simulation_does_not_ask_the_real_resolver(monkeypatch):
    asked = []
    monkeypatch.setattr("socket.getaddrinfo", lambda host, *_, **__: asked.append(host) or [])
    run_seed(0)
    assert set(asked) <= {"127.0.0.1"}


@pytest.mark.slow
@pytest.mark.timeout(5400)  # `make test` runs this with the lowest priority
def test_many_seeds() -> None:
    outcomes = list(run_seeds(range(QUICK, QUICK + SLOW), processes=2))
    failures = sorted((each for each in outcomes if isinstance(each, Failure)), key=lambda failure: failure.seed)
    assert not failures, f"seeds {[each.seed for each in failures]} failed, the first:\n{failures[0]}"
    assert len(outcomes) == SLOW
    assert sum(isinstance(each, Result) and each.decided for each in outcomes) >= 0.99 * SLOW


def test_the_simulated_clusters_make_progress() -> None:
    """The other tests would also pass if all requests failed."""
    results = [each for each in map(run_seed, range(30)) if isinstance(each, Result)]
    assert sum(each.acknowledged for each in results) > 2000
    assert sum(each.lease_reads for each in results) > 500
    assert sum(each.terms for each in results) > 50
    assert sum(each.configurations for each in results) > 50
    assert sum(each.flushes for each in results) > 100
    assert sum(each.snapshots for each in results) > 1


def test_the_same_seed_is_the_same_run_in_any_process() -> None:
    """Strings have other hashes there, so the run must not depend on the order of a set."""
    here = run_seed(7)
    assert isinstance(here, Result)
    program = "from tests.kit.sim.runner import run_seed; print(run_seed(7))"
    for salt in ("1", "2"):
        there = subprocess.run(
            [sys.executable, "-c", program],
            env={**os.environ, "PYTHONHASHSEED": salt, "PYTHONPATH": os.pathsep.join(sys.path)},
            capture_output=True,
            text=True,
            check=True,
        )
        assert there.stdout.strip() == str(here)


def test_a_failure_contains_the_command_that_repeats_it(monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(self: object, *_: object) -> None:
        raise AssertionError("planted")

    monkeypatch.setattr("tests.kit.sim.invariants.Invariants.applies", broken)
    outcome = run_seed(12)
    assert isinstance(outcome, Failure)
    text = str(outcome)
    assert "replay: python -m tests.kit.sim --start 12 --seeds 1 --show" in text
    assert "planted" in text
    assert "the last events" in text
    assert "append" in text
