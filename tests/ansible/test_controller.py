"""Tests paths on the controller, and the command that messages offer."""

import shlex
import shutil
from pathlib import Path

from tests.ansible.plugins import filters

controller = filters("elastickv_controller")


def test_a_relative_path_is_looked_for_here_then_beside_the_inventory_and_the_playbook(tmp_path, monkeypatch):
    places = [tmp_path / name for name in ("here", "inventory", "playbook")]
    for place in places:
        (place / "file").mkdir(parents=True)
    monkeypatch.chdir(places[0])
    variables = {"inventory_dir": places[1], "playbook_dir": places[2]}
    for place in places:
        assert controller.local_path(variables, "file") == str(place / "file")
        (place / "file").rmdir()
    assert controller.local_path(variables, "file") == str(places[0] / "file")
    assert controller.local_path(variables, "~/file") == str(Path.home() / "file")
    assert controller.local_path(variables, "") == ""


def test_the_offered_command_reaches_the_hosts_as_this_one_did(monkeypatch):
    options = {"become": True, "ask_pass": False, "remote_user": "admin", "vault_password_files": ("/a", "/b")}
    monkeypatch.setattr(controller.context, "CLIARGS", options | {"extra_vars": ("password=planted", "@/secrets.yml")})
    program, *words = shlex.split(controller.ansible_command(["/my hosts.ini", "/more"]))
    assert Path(shutil.which(program)).name == "ansible-playbook"
    assert words == [
        "-i", "/my hosts.ini", "-i", "/more", "-e", "@/secrets.yml", "--become", "--user=admin",
        "--vault-password-file=/a", "--vault-password-file=/b",
    ]  # fmt: skip
