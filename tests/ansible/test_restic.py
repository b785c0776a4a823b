"""The settings for backups, from the inventory to the file for systemd, with the real restic."""

import shlex
import subprocess

import pytest
from ansible.module_utils.basic import AnsibleModule

from tests.ansible.plugins import filters, module, run_module
from tests.kit.restic import create_repository

pytestmark = pytest.mark.e2e


class Machine:
    def __init__(self, root):
        self.repository, self.file = root / "repository", root / "backup.env"
        self.variables = {"repository": str(self.repository)}

    def step(self, step, check_mode=False, **options):
        variables = {f"elastickv_backup_{name}": value for name, value in self.variables.items()}
        settings = filters("elastickv_restic").restic_settings(variables, "n1")
        return run_module("elastickv_restic", check_mode, step=step, settings=settings, path=str(self.file), **options)

    def prepare(self, check_mode=False):
        return self.step("prepare", check_mode, machines={"n1": self.step("try", check_mode, optional=True)})

    def written(self):
        return dict(word.split("=", 1) for word in shlex.split(self.file.read_text(), comments=True))

    def opens(self, password):
        command = ["restic", "--no-cache", "--no-lock", "--repo", self.repository, "cat", "config"]
        return not subprocess.run(command, env={"RESTIC_PASSWORD": password}, capture_output=True).returncode


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.parametrize(
    ("real", "typed", "corrected", "like"),
    [
        ("s3cr3t\\n", "s3cr3t\n", "s3cr3t", "a backslash and the letter n"),
        ("s3cr3t\\r\\n", "s3cr3t\r\n", "s3cr3t", "the four characters"),
        ('ä"\\$\\t%\\n', 'ä"\\$\t%\n', 'ä"\\$\t%', "a backslash and the letter n"),
        ("342392", 0o1234570, "01234570", "the number or boolean"),
        ("1.1", 1.10, "1.10", "the number or boolean"),
        ("100000.0", 1e5, "1e5", "the number or boolean"),
        ("False", False, "off", "the number or boolean"),
    ],
)
def test_a_repository_with_a_misread_password_opens_and_its_owner_is_told(machine, real, typed, corrected, like):
    create_repository(machine.repository, real)
    for password in (typed, corrected):
        machine.variables["password"] = password
        notice = machine.step("write")["notice"]
        assert (like in notice, "s3cr3t" in notice, machine.written()["RESTIC_PASSWORD"]) == (True, False, real)


@pytest.mark.parametrize("options", [["--limit-download 500", "-v"], "--limit-download=500 -v"])
def test_options_reach_restic_and_the_file(machine, options):
    create_repository(machine.repository, "s3cr3t")
    machine.variables |= {"password": "s3cr3t", "restic_options": options}
    machine.step("write")
    assert machine.written()["ELASTICKV_RESTIC_OPTIONS"].replace("=", " ") == "--limit-download 500 -v"
    machine.variables["restic_options"] = ["--limit-dawnload=1"]
    assert "unknown flag: --limit-dawnload" in machine.step("try")["msg"]
    machine.variables["restic_options"] = ["-o 'open"]
    with pytest.raises(Exception, match="elastickv_backup_restic_options must be a list of options"):
        machine.step("try")


def test_a_corrected_inventory_repairs_the_repository(machine):
    create_repository(machine.repository, "s3cr3t\\n")
    machine.variables["password"] = "s3cr3t\n"
    assert (machine.prepare()["changed"], machine.step("retire")["changed"]) == (False, False)
    machine.variables["password"] = "s3cr3t"
    assert "From now on, it is the one in the inventory" in machine.prepare()["notice"]
    assert machine.opens("s3cr3t")


def test_the_written_password_works_after_each_step_of_a_change(machine):
    new = "n\"e'w \\n $HOME %h\tä`"
    create_repository(machine.repository, "0ld")
    machine.variables["password"] = "0ld"
    machine.step("write")
    machine.variables["password"] = new
    for step in ("try", "write"):
        assert "To change the password, set" in machine.step(step)["msg"]
    machine.variables["previous_password"] = "0ld"
    assert (machine.prepare(check_mode=True)["changed"], machine.opens(new)) == (True, False)
    for step in (machine.prepare, lambda: machine.step("write"), lambda: machine.step("retire")):
        assert step()["changed"]
        assert machine.opens(machine.written()["RESTIC_PASSWORD"])
        assert not step()["changed"]
    assert (machine.written()["RESTIC_PASSWORD"], machine.opens("0ld")) == (new, False)


@pytest.mark.parametrize("password", ["s3cr3t\n", 0o1234567, True, None, " s3cr3t"])
def test_no_repository_gets_a_password_that_may_be_misread(machine, password):
    machine.variables["password"] = password
    assert machine.prepare()["msg"].startswith("elastickv_backup_password ")
    assert not machine.repository.exists()
    create_repository(machine.repository, "0ld")
    machine.variables["previous_password"] = "0ld"
    assert machine.prepare()["msg"].startswith("elastickv_backup_password ")


def test_no_secret_is_in_the_log_of_the_machine(machine, monkeypatch):
    lines = []
    monkeypatch.setattr(AnsibleModule, "log", lambda _, line, log_args=None: lines.append(f"{line} {log_args}"))
    machine.variables |= {"password": "planted\\'\"", "environment": {"B2_ACCOUNT_KEY": "planted\t"}}
    result = machine.step("try", optional=True, _ansible_no_log=False)
    assert (len(lines), "planted" in f"{lines} {result}") == (1, False)


NONE, OWN = {"id": "", "ready": False, "disk": ""}, {"id": "", "ready": False, "disk": "1"}


@pytest.mark.parametrize(
    ("machines", "cause"),
    [
        ({"n1": OWN, "n2": OWN | {"disk": "2"}}, "on the own disk of n1, n2"),
        ({"n1": OWN, "n2": {}}, "on the own disk of n1"),
        ({"n1": OWN, "n2": NONE | {"id": "ab"}}, "(n1: none; n2: ab)"),
        ({"n1": NONE | {"id": "cd"}, "n2": NONE | {"id": "ab"}}, "(n1: cd; n2: ab)"),
    ],
)
def test_no_repository_is_created_that_the_machines_do_not_share(machine, machines, cause):
    machine.variables["password"] = "s3cr3t"
    assert cause in machine.step("prepare", machines=machines)["msg"]
    assert not machine.repository.exists()


def test_a_single_machine_notices_that_a_directory_is_not_mounted(machine, tmp_path, monkeypatch):
    (tmp_path / "fstab").write_text(f"server:/backups {tmp_path} nfs defaults 0 0\n")
    monkeypatch.setenv("LIBMOUNT_FSTAB", str(tmp_path / "fstab"))
    machine.variables["password"] = "s3cr3t"
    assert "in /etc/fstab but not mounted" in machine.step("try", optional=True)["msg"]


@pytest.mark.parametrize(
    ("answer", "missing"),
    [
        ("The specified key does not exist.", True),
        ("The access key ID you provided does not exist in our records.", False),
    ],
)
def test_an_unknown_access_key_is_not_a_missing_repository(machine, tmp_path, monkeypatch, answer, missing):
    """These are the words of restic 0.14 with SeaweedFS."""
    said = f"Fatal: unable to open config file: Stat: {answer}\nIs there a repository at the following location?"
    (tmp_path / "restic").write_text(f"#!/bin/sh\necho '{said}' >&2; exit 1\n")
    (tmp_path / "restic").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    machine.variables |= {"password": "s3cr3t", "repository": "s3:http://127.0.0.1:1/backups"}
    assert (answer not in machine.step("try", optional=True).get("msg", "")) == missing


def test_a_repository_that_cannot_be_reached_is_not_a_missing_one(machine, monkeypatch):
    monkeypatch.setattr(module("elastickv_restic"), "TIMEOUT_SECONDS", 1)
    machine.variables |= {"password": "s3cr3t", "repository": "rest:http://me:planted@127.0.0.1:1/"}
    machine.variables["environment"] = {"AWS_SECRET_ACCESS_KEY": "k3y\n"}
    failure = machine.step("try", optional=True)
    assert (failure["failed"], "planted" in failure["msg"]) == (True, False)
    assert machine.step("write", optional=True)["changed"], "a recovery goes on without it"
    assert machine.written()["AWS_SECRET_ACCESS_KEY"] == "k3y"
