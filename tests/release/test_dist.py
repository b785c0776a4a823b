"""A release does not depend on what earlier builds have left in build/."""

import subprocess
import sys

import pytest

from tests.ansible.plugins import PROJECT

# dist.py changes the search path of modules, so it is imported in a process of its own.
SHOW_THE_WHEELS = """
import pathlib, sys
import dist
dist.build.COMPILED = pathlib.Path(sys.argv[1])
dist.build.compiled_wheel = lambda source, system: pathlib.Path(f"present-{system.python}.whl")
dist.build.run = lambda *command, environment: print(command[-1])
dist.conda_forge.program = pathlib.Path
dist.compiled_wheels()
"""


@pytest.mark.parametrize("left", [[], ["earlier.whl"]])
def test_the_compiled_wheels_are_those_of_the_present_sources_for_debian_13_and_12(tmp_path, left):
    for name in left:
        (tmp_path / "3.13").mkdir()
        (tmp_path / "3.13" / name).touch()
    command = [sys.executable, "-c", SHOW_THE_WHEELS, tmp_path]
    done = subprocess.run(command, cwd=PROJECT / "release", capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "present-3.13.whl\npresent-3.11.whl\n"), done.stderr
