"""The search for secrets finds the leaks that playbooks can have."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.ansible.leaks import ProcessLists, leaks

pytestmark = pytest.mark.e2e

SECRETS = ["planted-argument", "planted-message", "planted-file", "planted-and-hidden"]
PLAYBOOK = """
- hosts: localhost
  gather_facts: false
  vars_files: [secrets.json]
  tasks:
    - ansible.builtin.command:
        argv: ["{{ ansible_playbook_python }}", -c, "import time; time.sleep(1)", "{{ secrets[0] }}"]
      no_log: true
    - ansible.builtin.debug: {msg: "{{ secrets[1] }}"}
    - ansible.builtin.slurp: {src: "{{ playbook_dir }}/file"}
    - ansible.builtin.debug: {msg: "{{ secrets[3] }}"}
      no_log: true
"""


def test_leaks_of_a_playbook_are_found(tmp_path: Path) -> None:
    (tmp_path / "secrets.json").write_text(json.dumps({"secrets": SECRETS}))
    (tmp_path / "file").write_text(f"a password: {SECRETS[2]}\n")
    (tmp_path / "playbook.yml").write_text(PLAYBOOK)
    command = [str(Path(sys.executable).parent / "ansible-playbook"), "-vvvv", str(tmp_path / "playbook.yml")]
    with ProcessLists(SECRETS) as processes:
        done = subprocess.run(command, capture_output=True, timeout=120, env=os.environ | {"ANSIBLE_PIPELINING": "1"})
    assert done.returncode == 0, done.stdout
    assert leaks(SECRETS, done.stdout) == ["planted-message", "planted-file"]
    assert {name for line in processes.found for name in leaks(SECRETS, line)} == {"planted-argument"}
