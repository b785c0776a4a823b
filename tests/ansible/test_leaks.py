"""The search for secrets finds the leaks that playbooks can have."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.ansible.leaks import ProcessLists, leaks
from tests.kit.eventually import wait_until

pytestmark = pytest.mark.e2e

SECRETS = ["planted-argument", "planted-message", "planted-file", "planted-and-hidden"]
PLAYBOOK = """
- hosts: localhost
  gather_facts: false
  vars_files: [secrets.json]
  tasks:
    - ansible.builtin.command:
        argv: [sh, -c, "until [ -e {{ playbook_dir }}/seen ]; do sleep 0.1; done", "{{ secrets[0] }}"]
      no_log: true
    - ansible.builtin.debug: {msg: "{{ secrets[1] }}"}
    - ansible.builtin.slurp: {src: "{{ playbook_dir }}/file"}
    - ansible.builtin.debug: {msg: "{{ secrets[3] }}"}
      no_log: true
"""


def test_leaks_of_a_playbook_are_found(controller, tmp_path):
    controller.write("secrets.json", json.dumps({"secrets": SECRETS}))
    controller.write("file", f"a password: {SECRETS[2]}\n")
    with ProcessLists(SECRETS) as processes, ThreadPoolExecutor() as pool:
        playbook = controller.write("playbook.yml", PLAYBOOK)
        output = pool.submit(controller.playbook, "-vvvv", playbook, ANSIBLE_PIPELINING="1")
        try:
            wait_until(lambda: processes.found or output.done(), "the argument is seen")
        finally:
            (tmp_path / "seen").touch()
    assert leaks(SECRETS, output.result()) == ["planted-message", "planted-file"]
    assert {name for line in processes.found for name in leaks(SECRETS, line)} == {"planted-argument"}
