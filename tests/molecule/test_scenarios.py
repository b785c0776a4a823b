"""Runs the scenario `default` and checks that it leaves no containers, networks or volumes behind.

It takes minutes and needs a Docker engine, so it only runs with pytest -m molecule, as in make deployment and in CI.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.kit.tools import start_docker

PROJECT = Path(__file__).resolve().parents[2]
BIN = Path(sys.executable).parent

pytestmark = [pytest.mark.molecule, pytest.mark.timeout(1800)]


def run(*command: str, timeout: float = 1700) -> tuple[int, str]:
    """Returns the exit code and the output. Molecule finds Ansible's programs through PATH."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE_", "MOLECULE_"))}
    environment |= {"PATH": f"{BIN}:{os.environ['PATH']}", "NO_COLOR": "1", "COLUMNS": "200",
                    "ANSIBLE_NOCOLOR": "1", "MOLECULE_COMMAND_BORDERS": "false"}  # fmt: skip
    done = subprocess.run(
        command, check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        timeout=timeout, cwd=PROJECT, env=environment,
    )  # fmt: skip
    return done.returncode, done.stdout


@pytest.fixture(scope="module", autouse=True)
def engine() -> None:
    start_docker()


def left_over(scenario: str) -> list[str]:
    """Returns the names of the scenario's containers, networks and volumes."""
    names: list[str] = []
    for listing in (["ps", "--all"], ["network", "ls"], ["volume", "ls"]):
        form = "{{.Names}}" if listing[0] == "ps" else "{{.Name}}"
        code, output = run("docker", *listing, "--format", form, "--filter", f"name=molecule-{scenario}")
        assert code == 0, output
        names += output.split()
    return names


def test_the_default_scenario() -> None:
    try:
        code, output = run(str(BIN / "molecule"), "test", "-s", "default")
    finally:
        if left := left_over("default"):
            run(str(BIN / "molecule"), "destroy", "-s", "default")
    print(output)  # noqa: T201  shown when the test fails
    assert (code, left) == (0, [])
    recap = re.findall(r"^\S+\s*: actions=.*$", output, re.MULTILINE)
    assert len(recap) == 1, recap
    assert re.search(r"\bmissing=0\b", recap[0]), recap
    assert re.search(r"\bfailed=0\b", recap[0]), recap
