"""A release does not depend on what earlier builds have left in build/."""

import subprocess
import sys

import pytest

from tests.ansible.plugins import PROJECT

# dist.py changes the search path of modules, so it is imported in a process of its own.
SHOW_THE_WHEEL = """
import pathlib, sys
import dist
dist.build.COMPILED = pathlib.Path(sys.argv[1])
dist.build.compiled_wheel = lambda source: pathlib.Path("present.whl")
dist.build.run = lambda *command, environment: print(command[-1])
dist.conda_forge.program = pathlib.Path
dist.manylinux_wheel()
"""


@pytest.mark.parametrize("left", [[], ["earlier.whl"]])
def test_the_compiled_wheel_is_that_of_the_present_sources(tmp_path, left):
    for name in left:
        (tmp_path / name).touch()
    command = [sys.executable, "-c", SHOW_THE_WHEEL, tmp_path]
    done = subprocess.run(command, cwd=PROJECT / "release", capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "present.whl\n"), done.stderr
