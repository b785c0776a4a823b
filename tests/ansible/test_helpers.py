"""The processes on the controller that read a long task's progress, on hosts with passwords for SSH and sudo."""

import os
import signal
import subprocess
import time
from types import SimpleNamespace

import pytest

from tests.ansible.plugins import plugin_utils
from tests.kit.eventually import wait_until

helpers, long_task = plugin_utils("elastickv_helpers"), plugin_utils("elastickv_long_task")
pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")


def test_only_complete_lines_of_the_file_are_progress(tmp_path):
    path = tmp_path / "progress"

    def read(shown):
        command = f"printf 'Welcome\\n[sudo] password: '; {long_task.reading_command(path, shown)}; echo; echo bye"
        output = subprocess.run(["sh", "-c", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
        return [(number, line.strip()) for number, line in long_task.lines_in(output.decode().replace("\n", "\r\n"))]

    assert read(0) == []
    path.write_text("one: 1\ntwo\nthr")
    assert (read(0), read(1), read(2)) == ([(1, "one: 1"), (2, "two")], [(2, "two")], [])
    path.write_text("one: 1\ntwo\nthree\n")
    assert read(2) == [(3, "three")]


@pytest.mark.parametrize("seconds", [0.3, 1000], ids=["a short command", "a command that hangs"])
@pytest.mark.parametrize("number", [None, signal.SIGINT, signal.SIGTERM], ids=["the task ends", "Ctrl-C", "SIGTERM"])
def test_a_helper_lets_ansible_remove_the_password(tmp_path, monkeypatch, number, seconds):
    password = tmp_path / "shared memory"

    def execute(_):
        try:
            password.touch()
            time.sleep(seconds)
            return {"stdout": ""}
        finally:
            password.unlink()

    def work():
        while True:
            helpers.output_of(SimpleNamespace(_low_level_execute_command=execute), "true")

    monkeypatch.setattr(helpers, "GRACE_SECONDS", 1)
    inherited = signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job ignores it
    helper = helpers.start(work, keep=-1)
    signal.signal(signal.SIGINT, inherited)
    wait_until(password.exists)
    if number:
        os.kill(helper, number)
        os.waitpid(helper, 0)
    else:
        helpers.stop(helper)
    assert not password.exists()
