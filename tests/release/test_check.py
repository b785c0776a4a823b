"""`make release-check` continues an interrupted run, and repeats only the parts whose inputs have changed."""

import re
import subprocess

import pytest
import yaml

from tests.ansible.plugins import PROJECT, load

check = load(PROJECT / "release" / "check.py", "tests_release_check")

PARTS = [check.Part("code", ("code",), ("docs",)), check.Part("everything", ("everything",))]


@pytest.fixture
def checkout(tmp_path):
    """A repository in which each target adds its name to build/runs, and fails if build/TARGET-fails exists."""
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.txt").write_text("page")
    (tmp_path / "code.py").write_text("code")
    (tmp_path / ".gitignore").write_text("build\n")
    (tmp_path / "Makefile").write_text(
        ".PHONY: code\ncode everything:\n\techo $@ $(ONLY) >>build/runs; test ! -e build/$@-fails\n"
        "rewrite:\n\techo $@ >>build/runs; echo more >>docs/page.txt\n"
    )
    (tmp_path / "build").mkdir()
    subprocess.run("git init -q && git add .", shell=True, cwd=tmp_path, check=True)
    return tmp_path


def run(checkout, parts=PARTS):
    """Return whether the check has passed, and the targets that have run."""
    runs = checkout / "build/runs"
    runs.write_text("")
    check.Check(checkout).run_all(parts)
    return check.Check(checkout).report(parts), runs.read_text().split()


def test_only_parts_with_changed_inputs_run_again(checkout):
    both = (True, ["code", "everything"])
    assert run(checkout) == both
    assert run(checkout) == (True, [])
    (checkout / "docs/page.txt").write_text("another page")
    assert run(checkout) == (True, ["everything"])
    (checkout / "not added yet.py").write_text("")
    assert run(checkout) == both
    (checkout / "code.py").chmod(0o755)
    assert run(checkout) == both
    (checkout / "code.py").unlink()
    assert run(checkout) == both


def test_a_failed_part_fails_the_check_until_it_passes(checkout, capsys):
    (checkout / "build/code-fails").touch()
    assert run(checkout) == (False, ["code", "everything"])
    assert "code: FAILED" in capsys.readouterr().out
    assert run(checkout) == (False, ["code"])
    (checkout / "build/code-fails").unlink()
    assert run(checkout) == (True, ["code"])


def test_a_change_during_the_run_is_not_taken_for_checked(checkout, capsys):
    parts = [*PARTS, check.Part("rewrite", ("rewrite",), ("docs",))]
    assert run(checkout, parts) == (False, ["code", "everything", "rewrite"])
    assert re.search(r"^everything +inputs changed$", capsys.readouterr().out, re.MULTILINE)
    assert run(checkout, parts) == (True, ["everything"])


def test_the_choice_of_parts_does_not_reach_the_targets(checkout, monkeypatch):
    monkeypatch.setenv("MAKEFLAGS", "-- ONLY=code")
    monkeypatch.setenv("ONLY", "code")
    assert run(checkout) == (True, ["code", "everything"])


def test_each_part_is_a_target():
    targets = re.findall(r"^([\w-]+):", (PROJECT / "Makefile").read_text(), re.MULTILINE)
    assert {part.arguments[0] for part in check.all_parts()} <= set(targets)


def test_the_slow_tests_that_test_slow_ignores_run_in_other_parts():
    targets = [part.name for part in check.all_parts() if part.arguments == (part.name,)]
    done = subprocess.run(["make", "--dry-run", *targets], cwd=PROJECT, capture_output=True, text=True, check=True)
    commands = done.stdout.splitlines()
    (of_test_slow,) = (command for command in commands if '-m "not e2e and not molecule"' in command)
    ignored = set(re.findall(r"--ignore=(\S+)", of_test_slow))
    elsewhere = {word for command in commands if re.match("pytest .*-m slow ", command) for word in command.split()}
    assert ignored
    assert ignored <= elsewhere


def test_only_the_scenario_endpoint_runs_alone():
    alone = [part.name for part in check.all_parts() if part.arguments[0] == "molecule" and part.at_once == 1]
    assert alone == ["molecule-endpoint"]


def test_the_workflow_runs_the_same_scenarios():
    workflow = yaml.safe_load((PROJECT / ".github/workflows/ci.yml").read_text())
    nightly = [f"molecule-{name}" for name in workflow["jobs"]["molecule"]["strategy"]["matrix"]["scenario"]]
    assert nightly == [part.name for part in check.all_parts() if part.arguments[0] == "molecule"]
