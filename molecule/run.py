"""Runs a Molecule scenario or one of its steps, and keeps the machines after a failure.

    python molecule/run.py day2                    the whole test_sequence
    python molecule/run.py day2 --step members     a new cluster, the steps that `members` needs, and `members`
    python molecule/run.py day2 --resume           continues the last run with the step that has failed
    python molecule/run.py day2 --step destroy     removes the machines

`make molecule` runs this program. Ansible's output is in build/molecule/<scenario>.log.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path

import yaml

PROJECT = Path(__file__).resolve().parents[1]
SKIPPED_VARIABLE = "ELASTICKV_SKIPPED_STEPS"
"""The environment variable that tells the inventories which steps of the scenario do not run."""
FRAME = ("destroy", "create", "prepare", "converge")
"""The steps that belong to every run."""
MAX_EXCERPT_LINES = 40


class UsageError(Exception):
    """The message says what is wrong, and what is possible instead."""


def step_name(action: str) -> str:
    """Return `lose-two` for the action `side_effect ../shared/drills/lose_two.yml`, and `verify` for `verify`."""
    return Path(action.rpartition(" ")[2]).stem.replace("_", "-")


@dataclass(frozen=True)
class Scenario:
    name: str
    actions: Sequence[str]
    """The test_sequence of molecule.yml."""
    needs: Mapping[str, Sequence[str]]
    """For a step, the earlier steps without which it cannot run."""

    @classmethod
    def load(cls, name: str) -> Scenario:
        names = sorted(path.parent.name for path in PROJECT.glob("molecule/*/molecule.yml"))
        if name not in names:
            raise UsageError(f"there is no such scenario; the scenarios are {', '.join(names)}")
        directory = PROJECT / "molecule" / name
        settings = yaml.safe_load((directory / "molecule.yml").read_bytes())
        variables = yaml.safe_load((directory / "inventory/group_vars/all.yml").read_bytes())
        return cls(name, settings["scenario"]["test_sequence"], variables.get("molecule_needs", {}))

    @property
    def steps(self) -> list[str]:
        return [step_name(action) for action in self.actions[1:]]  # `destroy` is the first and the last action

    def needed_by(self, step: str) -> list[str]:
        """Return the steps outside FRAME that must run before a step, in their order."""
        earlier = self.steps[: self.steps.index(step)]
        direct = earlier if step == "verify" else self.needs.get(step, [])  # `verify` checks the results of all
        needed = {*direct, *(indirect for name in direct for indirect in self.needed_by(name))}
        return [name for name in earlier if name in needed and name not in FRAME]

    def plan(self, step: str) -> list[str]:
        """Return the actions that run a step, or all actions if the step is empty."""
        if not step:
            return list(self.actions)
        name = step_name(step)
        if name not in self.steps:
            raise UsageError("\n  ".join([f"there is no step {step}; the steps are:", *map(self.describe, self.steps)]))
        if name == "destroy":
            return ["destroy"]
        chosen = {*FRAME, *self.needed_by("converge"), *self.needed_by(name), name}
        return [action for action in self.actions if step_name(action) in chosen]

    def describe(self, step: str) -> str:
        needed = "all earlier steps" if step == "verify" else ", ".join(self.needed_by(step))
        return f"{step} (first runs {needed})" if needed else step


@dataclass
class Progress:
    """The actions of a run, and how many have passed. A file keeps this until the run has passed."""

    actions: list[str]
    passed: int = 0


def progress_file(scenario: Scenario) -> Path:
    return PROJECT / "build" / "molecule" / f"{scenario.name}.progress.json"


def unfinished_run(scenario: Scenario) -> Progress:
    try:
        return Progress(**json.loads(progress_file(scenario).read_bytes()))
    except FileNotFoundError:
        raise UsageError("there is no failed or interrupted run to resume") from None


def say(scenario: str, text: str) -> None:
    sys.stdout.write(f"{scenario}: {text}\n")
    sys.stdout.flush()


@contextmanager
def output_to(log: Path) -> Iterator[None]:
    """Append the output of this process and of its children to a file."""
    originals = {descriptor: os.dup(descriptor) for descriptor in (1, 2)}
    with log.open("ab") as file:
        for descriptor in originals:
            os.dup2(file.fileno(), descriptor)
    try:
        yield
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        for descriptor, original in originals.items():
            os.dup2(original, descriptor)
            os.close(original)


def molecule_executor(scenario: Scenario) -> Callable[[str], bool]:
    """Return a function that runs an action and reports whether it has passed.

    Molecule's command line cannot name the file of a `side_effect`, and takes seconds to start.
    """
    os.chdir(PROJECT)
    os.environ |= {"NO_COLOR": "1", "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    # Molecule reads NO_COLOR when it is imported.
    from molecule.command.base import execute_subcommand, get_configs
    from molecule.exceptions import ScenarioFailureError
    from molecule.logger import configure

    configure()
    [config] = get_configs(
        {"base_config": [str(PROJECT / ".config/molecule/config.yml")]},
        {"subcommand": "test"},
        glob_str=f"molecule/{scenario.name}/molecule.yml",
    )

    def execute(action: str) -> bool:
        try:
            execute_subcommand(config, action)
        except ScenarioFailureError as error:
            sys.stderr.write(f"{error.message}\n")
            return False
        return True

    return execute


def excerpt(output: str) -> str:
    """Return the lines around the last failed task, or the last lines if no task has failed."""
    lines = output.splitlines()
    failures = [number for number, line in enumerate(lines) if re.match(r"(fatal|failed): \[", line)]
    start = failures[-1] - MAX_EXCERPT_LINES // 4 if failures else len(lines) - MAX_EXCERPT_LINES
    return "\n".join(lines[max(start, 0) :][:MAX_EXCERPT_LINES])


def how_to_go_on(scenario: Scenario, step: str) -> str:
    make = f"make molecule SCENARIO={scenario.name}"
    return (
        "the machines stay as they are.\n"
        f"  List them:    docker ps --all --filter name=molecule-{scenario.name}-\n"
        "  Enter one:    docker exec -it NAME bash\n"
        f"  Go on:        {make} RESUME=1    (repeats {step} from its first task, on these machines)\n"
        f"  Remove them:  {make} STEP=destroy"
    )


def run(scenario: Scenario, progress: Progress) -> bool:
    """Run the actions that have not passed yet, until one fails."""
    began, record = time.monotonic(), progress_file(scenario)
    log = record.with_name(f"{scenario.name}.log")
    log.parent.mkdir(parents=True, exist_ok=True)
    if progress.passed == 0 and progress.actions != ["destroy"]:
        log.write_bytes(b"")
    log.touch()
    steps = [step_name(action) for action in progress.actions]
    os.environ[SKIPPED_VARIABLE] = " ".join(step for step in scenario.steps if step not in steps)
    say(scenario.name, f"runs {', '.join(steps[progress.passed :])}; the output is in {log.relative_to(PROJECT)}")
    execute = molecule_executor(scenario)
    while progress.passed < len(steps):
        record.write_text(json.dumps(asdict(progress)), encoding="utf-8")
        step, step_began, offset = steps[progress.passed], time.monotonic(), log.stat().st_size
        try:
            with output_to(log):
                passed = execute(progress.actions[progress.passed])
        except KeyboardInterrupt:
            say(scenario.name, f"{step} was interrupted; {how_to_go_on(scenario, step)}")
            return False
        seconds = time.monotonic() - step_began
        if not passed:
            sys.stdout.write(excerpt(log.read_bytes()[offset:].decode(errors="replace")) + "\n")
            say(scenario.name, f"{step} FAILED after {seconds:.0f} s; {how_to_go_on(scenario, step)}")
            return False
        say(scenario.name, f"{step} took {seconds:.0f} s")
        progress.passed += 1
    record.unlink()
    if "verify" in steps:
        summary = PROJECT / "molecule" / "shared" / "summary.py"
        subprocess.run([sys.executable, summary, "--show", log.with_name(scenario.name)], check=True)
    say(scenario.name, f"passed after {time.monotonic() - began:.0f} s")
    return True


def main(words: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="run.py", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("scenario")
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--step", default="", help="run only this step and what it needs; an unknown name lists all")
    choice.add_argument("--resume", action="store_true", help="continue the last run on its machines")
    arguments = parser.parse_args(words)
    try:
        scenario = Scenario.load(arguments.scenario)
        progress = unfinished_run(scenario) if arguments.resume else Progress(scenario.plan(arguments.step.strip()))
    except UsageError as error:
        sys.stderr.write(f"{arguments.scenario}: {error}\n")
        return 2
    return 0 if run(scenario, progress) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
