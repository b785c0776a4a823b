"""Checks the test sequences of the scenarios: all their files exist, and every expected drill is part of the sequence.

Molecule skips a `side_effect` whose file does not exist, and all of them when there is no default one, and still
reports success. So these tests check the files, and verify.yml checks the results of the drills.
"""

import re
from pathlib import Path
from typing import Any

import pytest
import yaml

PROJECT = Path(__file__).resolve().parents[2]
SCENARIOS = sorted(path.parent for path in (PROJECT / "molecule").glob("*/molecule.yml"))
NAMES = [path.name for path in SCENARIOS]


def load(path: Path) -> Any:
    return yaml.safe_load(path.read_text(encoding="utf-8"))


def sequence(scenario: Path) -> list[str]:
    return list(load(scenario / "molecule.yml")["scenario"]["test_sequence"])


def side_effects(scenario: Path) -> list[Path]:
    return [(scenario / step.split()[1]).resolve() for step in sequence(scenario) if step.startswith("side_effect")]


def expected(scenario: Path) -> list[str]:
    return list(load(scenario / "inventory" / "group_vars" / "all.yml")["molecule_drills"])


def test_all_scenarios_are_found() -> None:
    assert (
        " ".join(NAMES)
        == "backups bare clusters day2 default disaster endpoint failover-4 failover-5 first-day large refusals zones"
    )


@pytest.mark.parametrize("scenario", SCENARIOS, ids=NAMES)
def test_every_file_of_a_sequence_exists(scenario: Path) -> None:
    assert (PROJECT / "molecule" / "shared" / "side_effect.yml").exists()
    assert side_effects(scenario)
    for path in side_effects(scenario):
        assert path.is_file(), path


@pytest.mark.parametrize("scenario", SCENARIOS, ids=NAMES)
def test_the_sequence_has_the_expected_drills(scenario: Path) -> None:
    """In the same order, which is the order of the summary."""
    found: list[str] = []
    for path in side_effects(scenario):
        text = path.read_text(encoding="utf-8")
        found += re.findall(r"^[ -]*(?:molecule_drill|molecule_case): (\S+)$", text, re.MULTILINE)
        found += re.findall(r"/results/([a-z-]+)\.json", text)
    assert found == expected(scenario)


@pytest.mark.parametrize("scenario", SCENARIOS, ids=NAMES)
def test_a_sequence_verifies_the_cluster_and_removes_it(scenario: Path) -> None:
    steps = [step.split()[0] for step in sequence(scenario)]
    assert steps[0] == steps[-1] == "destroy"
    assert {"create", "converge", "verify"} <= set(steps)
    # These check instead that the refused playbooks change nothing, or deploy in a way of their own.
    assert "idempotence" in steps or scenario.name in ("disaster", "first-day", "large", "refusals")


def test_every_drill_is_part_of_a_sequence() -> None:
    used = {path for scenario in SCENARIOS for path in side_effects(scenario)}
    for path in (PROJECT / "molecule" / "shared" / "drills").glob("*.yml"):
        assert path in used, path


def test_every_fault_is_repaired() -> None:
    faults = {path.stem for path in (PROJECT / "molecule" / "shared" / "tasks" / "faults").glob("*.yml")}
    assert {name.removesuffix("_break") for name in faults if name.endswith("_break")} == {
        name.removesuffix("_repair") for name in faults if name.endswith("_repair")
    }


def test_no_machine_is_privileged() -> None:
    for path in (PROJECT / "molecule").rglob("*.yml"):
        text = path.read_text(encoding="utf-8")
        assert not re.search(r"^\s*privileged:", text, re.MULTILINE), path
        assert "ignore_errors" not in text, path
        assert "SYS_TIME]" not in text, path


def test_the_drills_use_shortened_copies_of_existing_alerts() -> None:
    shortened = load(PROJECT / "molecule/failover-5/inventory/group_vars/all.yml")["molecule_shortened_alerts"]
    drills = [load(path)[0].get("vars", {}) for path in side_effects(PROJECT / "molecule" / "failover-5")]
    assert set(shortened) == {drill["molecule_alert"] for drill in drills if "molecule_alert" in drill}
    rules = [rule for group in load(PROJECT / "monitoring" / "alerts.yml")["groups"] for rule in group["rules"]]
    assert set(shortened) <= {rule.get("alert") for rule in rules}
