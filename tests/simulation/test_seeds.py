"""Runs the simulation with a few seeds in every test run, and with hundreds in the slow one.

pytest tests/simulation                                     30 seeds
pytest tests/simulation -m slow                             ELASTICKV_SIM_SEEDS seeds (600), in two processes
python -m tests.kit.sim --seeds 10000 --start 100000        any number of seeds
"""

import os
import subprocess
import sys

import pytest

from tests.kit.sim.cluster import Result
from tests.kit.sim.runner import Failure, build, first_violation, run_seed, run_seeds

QUICK = 30
SLOW = int(os.environ.get("ELASTICKV_SIM_SEEDS", "600"))


def test_the_seeds_pass_and_their_clusters_make_progress() -> None:
    """The invariants would also hold if all requests failed."""
    results = [run_seed(seed) for seed in range(QUICK)]
    assert [str(each) for each in results if isinstance(each, Failure)] == []
    assert sum(each.acknowledged for each in results) > 2000
    assert sum(each.lease_reads for each in results) > 500
    assert sum(each.terms for each in results) > 50
    assert sum(each.configurations for each in results) > 50
    assert sum(each.flushes for each in results) > 100
    assert sum(each.snapshots for each in results) > 1


def test_the_simulation_does_not_ask_the_real_resolver(monkeypatch):
    asked = []
    monkeypatch.setattr("socket.getaddrinfo", lambda host, *_, **__: asked.append(host) or [])
    run_seed(0)
    run_seed(0, "links")
    assert set(asked) <= {"127.0.0.1"}


@pytest.mark.slow
@pytest.mark.timeout(5400)
def test_many_seeds() -> None:
    outcomes = list(run_seeds(range(QUICK, QUICK + SLOW), processes=2))
    failures = sorted((each for each in outcomes if isinstance(each, Failure)), key=lambda failure: failure.seed)
    assert not failures, f"seeds {[each.seed for each in failures]} failed, the first:\n{failures[0]}"
    assert len(outcomes) == SLOW
    assert sum(isinstance(each, Result) and each.decided for each in outcomes) >= 0.99 * SLOW


@pytest.mark.parametrize(("kind", "seeds"), [("", [7]), ("server", range(10))])
def test_the_same_seed_is_the_same_run_in_any_process(kind, seeds) -> None:
    """Strings have other hashes there, so the run must not depend on the order of a set."""
    here = [run_seed(seed, kind) for seed in seeds]
    assert all(isinstance(each, Result) for each in here)
    program = f"from tests.kit.sim.runner import run_seed; print([run_seed(seed, {kind!r}) for seed in {seeds}])"
    environment = {**os.environ, "PYTHONHASHSEED": "1", "PYTHONPATH": os.pathsep.join(sys.path)}
    assert subprocess.check_output([sys.executable, "-c", program], env=environment, text=True).strip() == str(here)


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


@pytest.mark.parametrize("method", ["started", "applies", "sent"])
def test_an_injection_that_does_not_fit_is_no_found_bug(method: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(f"tests.kit.sim.invariants.Invariants.{method}", lambda: None)
    with pytest.raises(TypeError):
        first_violation([build(0)])
