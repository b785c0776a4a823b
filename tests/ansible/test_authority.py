"""The keys on the controller stay out of Git, and may be encrypted with Ansible Vault."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from cryptography import x509

from tests.ansible.leaks import leaks
from tests.kit.tools import program

pytestmark = pytest.mark.e2e

# Every role that signs.
SIGN = """
- hosts: n1
  gather_facts: false
  roles: [elastickv.cluster.elastickv_certificates]
  tasks:
    - ansible.builtin.include_role: {name: elastickv.cluster.elastickv_monitoring, tasks_from: certificate}
    - ansible.builtin.include_role: {name: elastickv.cluster.elastickv_endpoint, tasks_from: certificate}
"""
PROTECT = """
- hosts: n1
  gather_facts: false
  tasks:
    - elastickv.cluster.elastickv_authority: {path: "{{ playbook_dir }}/{{ item }}"}
      loop: [committed, staged, encrypted-too-late, encrypted, ignored]
"""


@pytest.fixture
def git(tmp_path):
    def run(*words):
        command = [program("git"), "-c", "user.name=Test", "-c", "user.email=test@example.com", *words]
        return subprocess.run(command, cwd=tmp_path, check=True, capture_output=True, text=True).stdout

    run("init")
    return run


@pytest.fixture
def encrypt(controller):
    """Returns the option with which playbooks can read the files."""
    option = f"--vault-password-file={controller.write('vault-password', 'planted-vault-password')}"

    def run(*files):
        controller.execute([Path(sys.executable).with_name("ansible-vault"), "encrypt", option, *files])
        return option

    return run


def test_new_keys_stay_out_of_git_and_work_when_encrypted(controller, tmp_path, git, encrypt):
    hosts = controller.hosts(n1={"elastickv_tls": True, "_elastickv_processes": True})
    playbook, authority = controller.write("sign.yml", SIGN), tmp_path / "authority"
    controller.run(hosts, playbook, "-e", f"elastickv_certificates_trusted={tmp_path}/next")
    git("add", "--all", "authority", "next")
    assert [name for name in git("ls-files").split() if not name.endswith((".crt", "/.gitignore"))] == []

    keys = [authority / f"{name}.key" for name in ("ca", "endpoint", "prometheus")]
    secrets = [key.read_text().splitlines()[1] for key in keys]
    option = encrypt(*keys)
    encrypted = [key.read_text() for key in keys]
    assert "no vault password of this run decrypts it" in controller.run(hosts, playbook, fails=True)

    certificates = [authority / "endpoint.crt", authority / "prometheus.crt", tmp_path / "config/n1/tls/node.crt"]
    for file in certificates:
        file.unlink()
    controller.write("ansible.cfg", "[defaults]\ninternal_poll_interval = 0.01\n")  # without pipelining
    output = controller.run(hosts, playbook, option, "-vvv", "--diff")
    issuer = x509.load_pem_x509_certificate((authority / "ca.crt").read_bytes())
    for file in certificates:
        x509.load_pem_x509_certificate(file.read_bytes()).verify_directly_issued_by(issuer)
    assert [key.read_text() for key in keys] == encrypted
    assert leaks(secrets, output) == []
    # Without pipelining, Ansible copies each module with its arguments into a file.
    assert " PUT " in output
    assert [task for task in output.split("TASK [") if " PUT " in task and "<localhost>" in task] == []


def test_a_key_that_git_has_is_named(controller, tmp_path, git, encrypt):
    names = ["committed", "staged", "encrypted-too-late", "encrypted", "ignored"]
    keys = {name: controller.write(f"{name}/ca.key", f"-----BEGIN EC PRIVATE KEY-----\n{name}\n") for name in names}
    controller.write("ignored/.gitignore", "own")
    encrypt(keys["encrypted"])
    git("add", "committed", "encrypted-too-late", "encrypted")
    git("commit", "--message=Add keys")
    git("add", "staged")
    option = encrypt(keys["encrypted-too-late"])
    output = controller.run(controller.hosts(), controller.write("protect.yml", PROTECT), option, "-v")
    assert [name for name in names if f"{keys[name]} was committed" in output] == ["committed", "encrypted-too-late"]
    assert [name for name in names if f"{keys[name]} will be in the next commit" in output] == ["staged"]
    assert git("check-ignore", "ignored/own", "ignored/ca.key").split() == ["ignored/own", "ignored/ca.key"]
    assert keys["ignored"].stat().st_mode & 0o777 == 0o600


def test_a_bundle_stays_out_of_git(controller, tmp_path, git):
    variables = {"elastickv_bundle_path": str(tmp_path / "bundles"), "_elastickv_bundle_commands": {"a.txt": ["true"]}}
    controller.run(controller.hosts(), controller.role("elastickv_bundle"), "-e", json.dumps(variables))
    assert list(tmp_path.glob("bundles/*/n1.tar.gz"))
    assert git("status", "--porcelain", "bundles") == ""
