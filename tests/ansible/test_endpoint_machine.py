"""What an endpoint changes on its machine. Ordinary files stand in for those of the kernel."""

import subprocess
from unittest.mock import Mock

import pytest

from tests.ansible.plugins import module_utils
from tests.kit.tools import program

machine = module_utils("elastickv_endpoint_machine")
SERVICE = "elastickv-endpoint"


@pytest.fixture
def task():
    unchanged = {f"set_{name}_if_different.return_value": False for name in ("owner", "group", "mode")}
    return Mock(check_mode=False, **unchanged)


@pytest.fixture(autouse=True)
def port_reuse(tmp_path, monkeypatch):
    setting = tmp_path / "tcp_tw_reuse"
    setting.write_text("2\n")
    monkeypatch.setattr(machine, "PORT_REUSE", str(setting))
    (tmp_path / "needrestart/conf.d").mkdir(parents=True)
    return setting


def test_the_settings_are_made_once_and_removed(task, tmp_path, port_reuse):
    assert [machine.prepare(task, tmp_path, SERVICE) for _ in range(2)] == [True, False]
    assert port_reuse.read_text() == "1\n"
    assert "\nnet.ipv4.tcp_tw_reuse = 1\n" in (tmp_path / f"sysctl.d/60-{SERVICE}.conf").read_text()
    assert [machine.clean_up(task, tmp_path, SERVICE) for _ in range(2)] == [True, False]
    assert not list(tmp_path.rglob("*.conf"))


def test_check_mode_changes_nothing(task, tmp_path, port_reuse):
    task.check_mode = True
    assert machine.prepare(task, tmp_path, SERVICE)
    assert port_reuse.read_text() == "2\n"
    assert not list(tmp_path.rglob("*.conf"))


def test_a_kernel_setting_that_cannot_be_written_is_a_warning(task, tmp_path, monkeypatch):
    monkeypatch.setattr(machine, "PORT_REUSE", str(tmp_path / "missing/tcp_tw_reuse"))
    assert not machine.reuse_ports(task)
    assert "tcp_tw_reuse cannot be set" in task.warn.call_args.args[0]


def test_the_rule_for_needrestart_matches_only_the_units_of_the_endpoint(task, tmp_path):
    machine.prepare(task, tmp_path, SERVICE)
    units = list(module_utils("elastickv_endpoint_services").units(SERVICE))
    script = 'do shift; while (($re, $rc) = each %{$nrconf{override_rc}}) { /$re/ and say "$_=$rc" for @ARGV }'
    command = [program("perl"), "-E", script, tmp_path / f"needrestart/conf.d/{SERVICE}.conf", "ssh.service", *units]
    assert subprocess.check_output(command, text=True).split() == [f"{unit}=0" for unit in units]


@pytest.mark.parametrize("enforce", [None, "0", "1"])
def test_only_an_enforcing_selinux_is_a_warning(task, tmp_path, monkeypatch, enforce):
    monkeypatch.setattr(machine, "SELINUX", str(tmp_path))
    if enforce:
        (tmp_path / "enforce").write_text(enforce)
    machine.warn_about_selinux(task)
    assert task.warn.called == (enforce == "1")
