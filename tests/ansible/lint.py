"""Runs ansible-lint, but checks the syntax of all playbooks and roles with one ansible-playbook instead of a hundred.

    python -m tests.ansible.lint --offline -q

If this check fails, ansible-lint repeats it for each file, and reports the mistake as usual.
"""

import gc
import json
import runpy
import subprocess
import tempfile
from pathlib import Path

from ansible_compat.runtime import Runtime
from ansiblelint.runner import Runner

check_each, check_import = Runner._map_syntax_check_workers, Runtime.has_playbook
passed = set()


def check_together(runner, worker, files):
    playbooks = sorted(file.path for file in files if file.kind == "playbook")
    roles = [{"ansible.builtin.import_role": {"name": str(file.path)}} for file in files if file.kind == "role"]
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as plays:
        json.dump([{"hosts": "localhost", "tasks": roles}], plays)
        plays.flush()
        command = ["ansible-playbook", "--syntax-check", plays.name, *playbooks]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, env=runner.app.runtime.environ)
    if done.returncode:
        return check_each(runner, worker, files)
    passed.update(path.resolve() for path in playbooks)
    return []


def has_playbook(runtime, playbook, *, basedir=None):
    return Path(basedir or "", playbook).resolve() in passed or check_import(runtime, playbook, basedir=basedir)


if __name__ == "__main__":
    gc.set_threshold(200_000)
    Runner._map_syntax_check_workers, Runtime.has_playbook = check_together, has_playbook
    runpy.run_module("ansiblelint", run_name="__main__")
