"""Tests the module elastickv_process with a program that only waits."""

import sys

import pytest

from tests.ansible.plugins import module, run_module
from tests.kit.eventually import eventually

pytestmark = pytest.mark.filterwarnings("ignore:subprocess .* is still running:ResourceWarning")

WAITS = """
import os, signal, time
if os.environ.get("STUBBORN"):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
print("started", os.environ.get("SETTING"), flush=True)
time.sleep(600)
"""
running = module("elastickv_process").running


@pytest.fixture
def start(tmp_path):
    """Return a function that runs the module, and waits until a new process has started."""
    path, log = str(tmp_path / "data"), tmp_path / "log"

    async def start(*flags, **more):
        command = [sys.executable, "-c", WAITS, "--raftDataDir", path, *flags]
        log.write_text("")
        found = run_module("elastickv_process", data_path=path, command=command, log=str(log), **more)
        if found["changed"] and not more.get("check_mode"):
            await eventually(lambda: log.read_text().endswith("\n"))
        return found["changed"], found["pid"]

    yield start
    run_module("elastickv_process", data_path=path, state="stopped", stop_seconds=1)


async def test_a_process_is_found_by_its_data_directory(tmp_path, start):
    path = str(tmp_path / "data")
    assert running(path) == 0
    _, pid = await start(environment={"SETTING": 7})
    assert (running(path), running(str(tmp_path))) == (pid, 0)
    assert (tmp_path / "log").read_text() == "started 7\n"
    assert run_module("elastickv_process", data_path=path, state="stopped")["pid"] == pid
    assert running(path) == 0


async def test_the_flags_that_create_a_cluster_are_no_reason_to_restart(start):
    _, pid = await start("--raftBootstrapMembers", "n1=a:1", "--raftBootstrap")
    assert await start() == (False, pid)


@pytest.mark.parametrize(
    ("flags", "more"), [(["--logLevel=debug"], {}), ([], {"environment": {"SETTING": "x"}}), ([], {"restart": True})]
)
async def test_other_settings_restart_the_process(tmp_path, start, flags, more):
    _, first = await start()
    assert await start(*flags, check_mode=True, **more) == (True, first)
    changed, second = await start(*flags, **more)
    assert (changed, running(str(tmp_path / "data"))) == (True, second)
    assert second != first
    assert await start(*flags, **more | {"restart": False}) == (False, second)


async def test_a_process_is_restarted_until_it_has_read_the_present_files(tmp_path, start):
    file = tmp_path / "password"
    file.write_text("old")
    _, first = await start(files=[str(file)])
    assert await start(files=[str(file)]) == (False, first)
    file.write_text("new")
    changed, second = await start(files=[str(file)])
    assert changed
    assert await start(files=[str(file)]) == (False, second)


async def test_a_process_that_does_not_end_in_time_is_killed(tmp_path, start):
    await start(environment={"STUBBORN": "yes"})
    run_module("elastickv_process", data_path=str(tmp_path / "data"), state="stopped", stop_seconds=0.2)
    await eventually(lambda: running(str(tmp_path / "data")) == 0)
