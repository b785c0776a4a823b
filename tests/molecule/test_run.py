"""molecule/run.py chooses the steps of a run, keeps the machines after a failure, and continues there."""

import importlib.util
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

PROJECT = Path(__file__).resolve().parents[2]
SCENARIOS = sorted(path.parent.name for path in PROJECT.glob("molecule/*/molecule.yml"))


@pytest.fixture
def runner(monkeypatch):
    spec = importlib.util.spec_from_file_location("scenario_runner", PROJECT / "molecule" / "run.py")
    module = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, spec.name, module)
    spec.loader.exec_module(module)
    monkeypatch.setenv(module.SKIPPED_VARIABLE, "")
    return module


@pytest.fixture
def project(tmp_path):
    """A project with the scenario `small`, whose step `second` needs `first`."""
    directory = tmp_path / "molecule" / "small"
    (directory / "inventory" / "group_vars").mkdir(parents=True)
    (directory / "inventory/group_vars/all.yml").write_text("molecule_needs: {second: [first]}")
    steps = [f"side_effect {name}.yml" for name in ("first", "other", "second")]
    sequence = ["destroy", "create", "converge", *steps, "destroy"]
    (directory / "molecule.yml").write_text(yaml.safe_dump({"scenario": {"test_sequence": sequence}}))
    return tmp_path


@pytest.mark.parametrize(
    ("scenario", "step", "expected"),
    [
        ("day2", "members", "destroy create prepare converge members destroy"),
        ("day2", "search", "destroy create prepare converge upgrade search destroy"),
        ("failover-5", "lose_two", "destroy create prepare converge lose-two destroy"),
        ("failover-5", "interrupted-deployment", "destroy create prepare interrupted-deployment converge destroy"),
        ("failover-4", "tls", "destroy create prepare close-ports converge tls destroy"),
        ("clusters", "maintenance",
         "destroy create prepare converge second-cluster upgrade-and-restore maintenance destroy"),
        ("zones", "verify", "destroy create prepare converge idempotence moves lost-site verify destroy"),
        ("day2", "destroy", "destroy"),
    ],
)  # fmt: skip
def test_a_step_runs_with_the_steps_that_it_needs(runner, scenario, step, expected):
    assert " ".join(map(runner.step_name, runner.Scenario.load(scenario).plan(step))) == expected


@pytest.mark.parametrize("name", SCENARIOS)
def test_steps_have_different_names_and_need_only_earlier_steps(runner, name):
    scenario = runner.Scenario.load(name)
    assert len(set(scenario.steps)) == len(scenario.steps)
    for step, needed in scenario.needs.items():
        assert set(needed) <= set(scenario.steps[: scenario.steps.index(step)])


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["day2", "--step", "membres"], "\n  members\n  settings\n  search (first runs upgrade)\n"),
        (["day3"], "day3: there is no such scenario; the scenarios are backups, "),
    ],
)
def test_an_unknown_name_lists_the_known_names(runner, capsys, words, message):
    assert runner.main(words) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("interrupted", [False, True])
def test_the_machines_stay_until_the_resumed_run_has_passed(runner, project, monkeypatch, capsys, interrupted):
    executed = []

    def execute(action):
        executed.append(runner.step_name(action))
        assert runner.os.environ[runner.SKIPPED_VARIABLE] == "other"
        fails = executed[-2:] == ["first", "second"]
        if fails and interrupted:
            raise KeyboardInterrupt
        return not fails

    monkeypatch.setattr(runner, "PROJECT", project)
    monkeypatch.setattr(runner, "molecule_executor", lambda _: execute)
    assert runner.main(["small", "--step", "second"]) == 1
    assert executed == ["destroy", "create", "converge", "first", "second"]
    shown = capsys.readouterr().out
    assert "make molecule SCENARIO=small RESUME=1" in shown
    assert "make molecule SCENARIO=small STEP=destroy" in shown

    assert runner.main(["small", "--resume"]) == 0
    assert executed[5:] == ["second", "destroy"]
    assert runner.main(["small", "--resume"]) == 2
    assert "no failed or interrupted run" in capsys.readouterr().err


def test_molecule_runs_the_playbook_of_a_step_and_reports_its_failure(project, monkeypatch):
    """run.py calls functions of Molecule, which a new version may change."""
    directory = project / "molecule" / "small"
    shutil.copy(PROJECT / "molecule" / "run.py", directory.parent)
    (directory / "molecule.yml").write_text("scenario: {test_sequence: [side_effect first.yml, destroy]}")
    for name in ("first", "side_effect", "destroy"):
        play = {"hosts": "localhost", "gather_facts": False, "tasks": [{"fail": {"msg": f"this is {name}.yml"}}]}
        (directory / f"{name}.yml").write_text(yaml.safe_dump([play]))
    monkeypatch.setenv("MOLECULE_EPHEMERAL_DIRECTORY", str(project / "ephemeral"))
    command = [sys.executable, directory.parent / "run.py", "small"]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "small: first FAILED" in done.stdout, done.stderr
    assert "this is first.yml" in done.stdout
    log = (project / "build/molecule/small.log").read_text()
    assert "this is first.yml" in log
    assert "this is destroy.yml" not in log
