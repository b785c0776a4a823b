"""Runs the playbooks on hosts where no node runs. test_preflight.py has the refusals of site.yml."""

import json
import os
import re
from pathlib import Path

import pytest

from tests.ansible.controller import SHORT_OUTPUT
from tests.ansible.plugins import PROJECT
from tests.kit.soak import thorough

pytestmark = pytest.mark.e2e


def test_all_playbooks_and_inventories_can_be_read(controller):
    inventories = [f"--inventory={path}" for path in PROJECT.glob("inventories/*/") if path.is_dir()]
    assert inventories
    # `make playbooks-lint` checks the syntax of all playbooks, too.
    playbooks = sorted(PROJECT.glob(thorough("playbooks/*.yml", otherwise="playbooks/status.yml")))
    controller.playbook("--syntax-check", *inventories, *playbooks, ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED="true")


AUTHORITY = """
- hosts: n1
  gather_facts: false
  vars: {elastickv_tls: true, elastickv_tls_authority: authority, _elastickv_processes: true}
  roles: [elastickv.cluster.elastickv_certificates]
  tasks:
    - name: Run without the variable
      ansible.builtin.ping:
      delegate_to: localhost
      become: false
"""


def test_the_controller_needs_no_sudo_when_all_hosts_do(controller, tmp_path):
    path = controller.path_with_failing("sudo", "sudo: a password is required")
    # The nodes are this machine, too, so they are exempt. For the user root, Ansible might not run sudo.
    inventory = controller.ini(1, "ansible_become=yes\nansible_become_user=nobody\n[elastickv:vars]\nansible_become=no")
    output = controller.run(inventory, controller.write("authority.yml", AUTHORITY), fails=True, PATH=path)
    assert re.search(r"TASK \[Run without the variable\].* sudo: a password is required", output), output
    assert (tmp_path / "authority" / "ca.crt").exists()


def test_a_lost_authority_is_named_and_not_created_again(controller, tmp_path):
    controller.write("config/n1/tls/ca.crt", "the certificate of the lost authority")
    output = controller.run(controller.hosts(n1={"elastickv_tls": True}), "playbooks/certificates.yml", fails=True)
    assert f"there is no {tmp_path}/authority/ca.crt" in output
    assert "-e elastickv_certificates_replace_authority=true" in output
    assert not (tmp_path / "authority").exists()


def test_the_short_output_of_a_dry_run_shows_warnings_and_differences_but_no_secrets(controller, tmp_path):
    inventory = controller.hosts(n1={"elastickv_redis_password": "planted-password"})
    output = controller.run(inventory, "site.yml", "--check", "--diff", "--skip-tags", "docker,image", **SHORT_OUTPUT)
    assert "WARNING: 1 node(s) tolerate no failure" in output
    assert f"+++ after: {tmp_path}/data/n1 " in output
    assert output.endswith("checked; would change: n1 ")
    assert "planted-password" not in output
    assert "SET greeting" not in output


def test_a_dry_run_warns_that_a_stopped_cluster_with_old_data_cannot_go_back(controller):
    for file in controller.identities(2).values():
        file.write_text(json.dumps(json.loads(file.read_text()) | {"format": 2}))
    output = controller.run(controller.hosts(2), "site.yml", "--check", "--skip-tags", "docker,image")
    assert "cannot go back to a release before 0.7.0" in output


def test_a_proof_needs_a_running_cluster(controller, tmp_path):
    output = controller.run(controller.hosts(), "site.yml", "-e", "elastickv_proof=true", fails=True)
    assert "clients must be able to use the cluster before the first change, but: No node runs" in output
    assert not (tmp_path / "config").exists()


def test_a_proof_refuses_an_unknown_variable_also_without_the_preflight_checks(controller):
    variables = "elastickv_proof=true elastickv_drill_program=/opt/elastickv"
    output = controller.run(controller.hosts(), "playbooks/stop.yml", "-e", variables, fails=True)
    assert "Nothing was changed. unknown variable elastickv_drill_program" in output


@pytest.mark.parametrize(
    ("variables", "cause"),
    [
        ({"elastickv_node_memory": "2g"}, "No node was started. A process cannot have elastickv_node_memory"),
        ({"elastickv_extra_flags": {"loglevl": "debug"}}, "logLevel"),
    ],
)
def test_no_process_is_started_with_a_setting_that_it_cannot_have(controller, tmp_path, variables, cause):
    tags = ["--tags", "processes", "--skip-tags", "containers,preflight"]
    assert cause in controller.run(controller.hosts(n1=variables), "site.yml", *tags, fails=True)
    assert not (tmp_path / "data").exists()


def test_cleanup_requires_the_id_that_the_status_of_a_stopped_cluster_shows(controller):
    files = controller.identities(2)
    inventory = controller.hosts(2, n2={"elastickv_cleanup_cluster_id": "d" * 32})
    cleanup = [PROJECT / "playbooks/cleanup.yml", "-e", "elastickv_cleanup_data=true"]
    output = controller.run(inventory, "playbooks/status.yml", *cleanup, fails=True)
    assert f'"cluster {"c" * 32}"' in output
    for host, file in files.items():
        assert f"{host}: nothing was removed" in output
        assert file.exists()


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        (
            "elastickv_undo_match=* elastickv_undo_table=t",
            "elastickv_undo_match cannot be used with elastickv_undo_table",
        ),
        ("elastickv_undo_match=* elastickv_undo_prefx=old:", "did you mean elastickv_undo_prefix?"),
    ],
)
def test_wrong_variables_of_an_undo_are_refused_by_their_names(controller, options, cause):
    source = "elastickv_undo_archive=/archive elastickv_undo_to=2026-12-17"
    assert cause in controller.run(controller.hosts(), "playbooks/undo.yml", "-e", f"{source} {options}", fails=True)


@pytest.mark.parametrize("skipped", ["docker,image", "docker,image,preflight"])
def test_a_new_cluster_does_not_take_over_the_archive_of_another_one(controller, tmp_path, skipped):
    (tmp_path / "archive" / ("a" * 32)).mkdir(parents=True)
    (tmp_path / "archive" / ("a" * 32) / "0000000000000010.backup").touch()
    backups = {
        "elastickv_backup_repository": str(tmp_path / "repository"),
        "elastickv_backup_archive_path": str(tmp_path / "archive"),
        "elastickv_backup_password": "planted-password",
    }
    output = controller.run(controller.hosts(n1=backups), "site.yml", "--skip-tags", skipped, fails=True)
    assert f"the archive has data of cluster {'a' * 32}" in output
    assert "No cluster was created" in output
    assert not [name for name in ("config", "data", "repository") if (tmp_path / name).exists()]


def test_recovery_refuses_check_mode(controller):
    assert "Omit --check" in controller.run(controller.hosts(), "playbooks/recover.yml", "--check", fails=True)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_a_restore_does_not_change_the_repository_of_the_timers(controller, tmp_path):
    source = "elastickv_restore_snapshot=latest elastickv_backup_repository=/nowhere elastickv_backup_password=other"
    variables = ["-e", source, "-e", f"_elastickv_backup_program={tmp_path}/elastickv-backup", "-v"]
    playbook = controller.role("elastickv_restore")
    path = controller.path_with_failing("systemd-run", "no systemd")
    output = controller.run(controller.hosts(), playbook, *variables, fails=True, PATH=path)
    assert "--property=EnvironmentFile=/run/elastickv-test-n1-restore.env" in output
    assert not (tmp_path / "config" / "n1" / "backup.env").exists()
    assert not Path("/run/elastickv-test-n1-restore.env").exists()
