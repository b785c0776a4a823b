"""Runs the playbooks with invalid inventories. They must fail before anything changes, and report what to do.

These tests need no containers, because all hosts of the inventories are this machine.
"""

import json
import os
import re
import shlex
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.ansible.plugins import PROJECT, this_collection
from tests.kit.clusters.local_cluster import LocalCluster

pytestmark = pytest.mark.e2e

PLAYBOOK = [str(Path(sys.executable).parent / "ansible-playbook")]


def hosts(tmp_path: Path, count: int = 3, **changes: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return an inventory like inventories/local, with other directories and addresses."""
    made: dict[str, dict[str, Any]] = {}
    for i in range(1, count + 1):
        name = f"n{i}"
        made[name] = {
            "ansible_host": f"127.0.88.{i}",
            "ansible_connection": "local",
            "ansible_python_interpreter": sys.executable,
            "elastickv_machine": "test",
            "elastickv_container_name": f"elastickv-test-{name}",
            "elastickv_data_path": str(tmp_path / "data" / name),
            "elastickv_config_path": str(tmp_path / "config" / name),
        } | changes.get(name, {})
    return made


def run(
    tmp_path: Path, inventory: dict[str, dict[str, Any]] | str, playbook: str = "site.yml", *more: str, **settings: str
) -> tuple[int, str]:
    """Run a playbook with these hosts, or with the text of an INI file."""
    file = tmp_path / ("hosts.ini" if isinstance(inventory, str) else "hosts.yml")
    file.write_text(inventory if isinstance(inventory, str) else json.dumps({"elastickv": {"hosts": inventory}}))
    return execute(tmp_path, [*PLAYBOOK, "-i", file.name, str(PROJECT / playbook), *more], **settings)


def execute(tmp_path: Path, command: list[str], **settings: str) -> tuple[int, str]:
    """Return the exit code and the output, with spaces for line breaks, and without JSON's escapes for quotes."""
    environment = {k: v for k, v in os.environ.items() if not k.startswith("ANSIBLE_")} | settings
    environment["ANSIBLE_COLLECTIONS_PATH"] = str(this_collection(tmp_path))
    environment["DOCKER_HOST"] = f"unix://{tmp_path}/no-engine"
    done = subprocess.run(
        command,
        capture_output=True,
        text=True,
        timeout=240,
        cwd=tmp_path,  # the playbooks must also work without ansible.cfg
        env=environment | {"NO_COLOR": "1", "ANSIBLE_LOCAL_TEMP": str(tmp_path / "tmp"), "COLUMNS": "10000"},
    )
    return done.returncode, re.sub(r"\s+", " ", done.stdout + done.stderr).replace('\\"', '"')


def refused(tmp_path, inventory, *words, more=(), **settings):
    code, output = run(tmp_path, inventory, "site.yml", "--tags", "preflight", *more, **settings)
    assert code != 0, output
    assert "Nothing was changed" in output
    for word in words:
        assert word in output, f"{word!r} is not in: {output}"
    assert not re.search(r"changed=[1-9]", output)
    assert not (tmp_path / "data").exists()
    assert not (tmp_path / "config").exists()
    return output


BAD: dict[str, tuple[dict[str, Any], list[str]]] = {
    "duplicate IDs": ({"n2": {"elastickv_id": "n1"}}, ["n1 and n2: the ID n1", "elastickv_id"]),
    "duplicate addresses": ({"n2": {"ansible_host": "127.0.88.1"}}, ["n1 and n2: the address 127.0.88.1:50051"]),
    "every interface": ({"n2": {"elastickv_address": "0.0.0.0"}}, ["n2: other nodes cannot", "private address"]),
    "localhost": ({"n2": {"elastickv_address": "localhost"}}, ["n2: other nodes cannot connect", "private address"]),
    "no such name": ({"n2": {"elastickv_address": "db2..invalid"}}, ['n2: address "db2..invalid" does not resolve']),
    "map without a member": (
        {"n2": {"elastickv_raft_redis_map": "127.0.88.1:50051=127.0.88.1:6379,127.0.88.2:50051=127.0.88.2:6379"}},
        ["n2: elastickv_raft_redis_map lacks n3 (127.0.88.3:50051)", "leave the variable empty"],
    ),
    "unknown variable": (
        {"n2": {"elastickv_redis_prt": 7000}},
        ["n2: unknown variable elastickv_redis_prt", "did you mean elastickv_redis_port?"],
    ),
    "a wrong network that is computed from hostvars": (
        {"n2": {"elastickv_firewall_enabled": True,
                "elastickv_firewall_client_networks": ["{{ hostvars['n1'].ansible_host }}/33"]}},
        ['n2: elastickv_firewall_client_networks has "127.0.88.1/33"'],
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", BAD)
def test_bad_input_stops_before_anything_changes(tmp_path: Path, name: str) -> None:
    changes, words = BAD[name]
    refused(tmp_path, hosts(tmp_path, **changes), *words)


def test_an_address_that_the_host_does_not_have(tmp_path):
    inventory = hosts(tmp_path, 1, n1={"ansible_host": "192.0.2.7"})
    refused(tmp_path, inventory, "n1: the host does not have the address 192.0.2.7", "elastickv_address")


def ini(tmp_path, variables, group="elastickv"):
    lines = [" ".join([host, *(f"{k}={v}" for k, v in own.items())]) for host, own in hosts(tmp_path).items()]
    return "\n".join([f"[{group}]", *lines, "[all:vars]", variables])


AS_TYPED = """
elastickv_redis_port="6380"
elastickv_firewall_enabled=yes
elastickv_firewall_admin_networks=127.0.88.0/28
elastickv_firewall_client_networks=127.0.88.1/32,127.0.89.0/24
elastickv_node_memory=2GB
elastickv_tls=no
elastickv_redis_password=pä$$ w"o'rd #1 ñ
"""


def test_an_ini_file_has_only_its_real_mistake_and_the_short_output_shows_it_once(tmp_path):
    inventory = ini(tmp_path, AS_TYPED + "elastickv_metrics_tokn=planted")
    more = ("-e", "elastickv_redis_previous_passwords=old-one")
    output = refused(tmp_path, inventory, more=more, ANSIBLE_STDOUT_CALLBACK="elastickv.cluster.elastickv_progress")
    assert re.findall(r"(?:n\d, )*n\d: \w+ \w+", output) == ["n1, n2, n3: unknown variable", "n1: failed at"]
    assert (output.count("did you mean elastickv_metrics_token?"), output.count("Nothing was changed")) == (1, 1)


def test_a_value_that_ansible_has_cut_off(tmp_path):
    refused(tmp_path, hosts(tmp_path, 1), "contains a space", more=("-e", "elastickv_redis_password=two words"))


def test_another_name_for_the_group(tmp_path):
    refused(tmp_path, ini(tmp_path, "", "db"), "no host in the group elastickv", "[elastickv:children]")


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


def test_the_controller_needs_no_sudo_when_all_hosts_do(tmp_path):
    sudo = tmp_path / "bin" / "sudo"
    sudo.parent.mkdir()
    sudo.write_text("#!/bin/sh\necho 'sudo: a password is required' >&2\nexit 1\n")
    sudo.chmod(0o755)
    # The nodes are this machine, too, so they are exempt. For the user root, Ansible might not run sudo.
    inventory = ini(tmp_path, "ansible_become=yes\nansible_become_user=nobody\n[elastickv:vars]\nansible_become=no")
    playbook = tmp_path / "authority.yml"
    playbook.write_text(AUTHORITY)
    code, output = run(tmp_path, inventory, str(playbook), PATH=f"{sudo.parent}:{os.environ['PATH']}")
    assert code != 0
    assert re.search(r"TASK \[Run without the variable\].* sudo: a password is required", output), output
    assert (tmp_path / "authority" / "ca.crt").exists()


def test_a_lost_authority_is_named_and_not_created_again(tmp_path):
    trusted = tmp_path / "config" / "n1" / "tls" / "ca.crt"
    trusted.parent.mkdir(parents=True)
    trusted.write_text("the certificate of the lost authority")
    code, output = run(tmp_path, hosts(tmp_path, 1, n1={"elastickv_tls": True}), "playbooks/certificates.yml")
    assert code != 0
    assert f"there is no {tmp_path}/authority/ca.crt" in output
    assert "-e elastickv_certificates_replace_authority=true" in output
    assert not (tmp_path / "authority").exists()


def test_the_short_output_of_a_dry_run_shows_differences_but_no_secrets(tmp_path):
    inventory = hosts(tmp_path, 1, n1={"elastickv_redis_password": "planted-password"})
    options = ["--check", "--diff", "--skip-tags", "docker,image"]
    callback = "elastickv.cluster.elastickv_progress"
    code, output = run(tmp_path, inventory, "site.yml", *options, ANSIBLE_STDOUT_CALLBACK=callback)
    assert code == 0, output
    assert f"+++ after: {tmp_path}/data/n1 " in output
    assert output.endswith("checked; would change: n1 ")
    assert "planted-password" not in output
    assert "SET greeting" not in output


def test_a_proof_needs_a_running_cluster(tmp_path: Path) -> None:
    code, output = run(tmp_path, hosts(tmp_path), "site.yml", "-e", "elastickv_proof=true")
    assert code != 0
    assert "clients must be able to use the cluster before the first change, but: No node runs" in output
    assert not (tmp_path / "config").exists()


def test_all_mistakes_come_in_one_report(tmp_path: Path) -> None:
    changes: dict[str, Any] = {
        "n1": {"elastickv_colour": "red"}, "n2": {"elastickv_address": "0.0.0.0"}, "n3": {"elastickv_raft_port": 0},
    }  # fmt: skip
    mistakes = ["n1: unknown", "n2: other nodes cannot connect", "n3: elastickv_raft_port is 0"]
    output = refused(tmp_path, hosts(tmp_path, **changes))
    assert [output.count(mistake) for mistake in mistakes] == [1, 1, 1]


def test_a_port_in_use_by_another_program(tmp_path: Path) -> None:
    with socket.socket() as other:
        other.bind(("127.0.88.2", 6379))
        other.listen(1)
        refused(tmp_path, hosts(tmp_path), "n2: 127.0.88.2:6379 is in use by another program", "elastickv_redis_port")


@pytest.mark.parametrize(
    ("variables", "cause"),
    [
        ({"elastickv_node_memory": "2g"}, "No node was started. A process cannot have elastickv_node_memory"),
        ({"elastickv_extra_flags": {"loglevl": "debug"}}, "logLevel"),
    ],
)
def test_no_process_is_started_with_a_setting_that_it_cannot_have(tmp_path, variables, cause):
    inventory = hosts(tmp_path, 1, n1=variables)
    code, output = run(tmp_path, inventory, "site.yml", "--tags", "processes", "--skip-tags", "containers,preflight")
    assert code != 0
    assert cause in output
    assert not (tmp_path / "data").exists()


def test_no_cluster_is_created_while_a_host_cannot_be_reached(tmp_path: Path) -> None:
    away = {"ansible_connection": "ssh", "ansible_host": "127.0.88.2", "ansible_port": 9, "ansible_ssh_retries": 0}
    output = refused(tmp_path, hosts(tmp_path, n2=away), "n2: cannot be reached", "repair the connection")
    assert "FRESH" in output


def test_no_cluster_is_created_while_a_host_is_excluded(tmp_path: Path) -> None:
    code, output = run(tmp_path, hosts(tmp_path), "site.yml", "--tags", "preflight", "--limit", "n1,n2")
    assert code != 0
    assert "n3: is excluded by --limit" in output


@pytest.fixture
def identities(tmp_path: Path) -> Path:
    for i in (1, 2, 3):
        place = tmp_path / "data" / f"n{i}"
        place.mkdir(parents=True)
        (place / "identity.json").write_text(json.dumps({"node_id": f"n{i}", "instance": "i", "cluster_id": "c" * 32}))
    return tmp_path / "data"


def rewrite(file: Path, **changes: str) -> None:
    file.write_text(json.dumps(json.loads(file.read_text()) | changes))


def judged(tmp_path: Path, *words: str) -> str:
    code, output = run(tmp_path, hosts(tmp_path), "site.yml", "--tags", "preflight")
    assert code != 0, output
    for word in words:
        assert word in output, f"{word!r} is not in: {output}"
    assert not re.search(r"changed=[1-9]", output)
    return output


def test_the_data_of_another_cluster(tmp_path: Path, identities: Path) -> None:
    rewrite(identities / "n2" / "identity.json", cluster_id="d" * 32)
    judged(tmp_path, "CONFLICT", f"{'d' * 32} at n2 (data)", "elastickv_replace=<hosts>")


def test_the_data_of_another_node(tmp_path: Path, identities: Path) -> None:
    rewrite(identities / "n2" / "identity.json", node_id="n9")
    judged(tmp_path, "CONFLICT", "n2: its data belongs to node n9", "correct the inventory")


def test_files_of_another_program(tmp_path: Path, identities: Path) -> None:
    (identities / "n2" / "identity.json").rename(identities / "n2" / "holiday.jpg")
    judged(tmp_path, "CONFLICT", f"n2: {identities}/n2 is not a data directory", "holiday.jpg", "move it away")


def test_a_lost_disk_is_not_a_new_cluster(tmp_path: Path, identities: Path) -> None:
    marker = tmp_path / "config" / "n1" / "cluster.json"
    marker.parent.mkdir(parents=True)
    marker.write_text(json.dumps({"cluster_id": "c" * 32, "node_id": "n1"}))
    (identities / "n1" / "identity.json").unlink()
    output = judged(tmp_path, "STOPPED", "n1: has lost the data")
    [offered] = re.findall(r"before it is replaced: (.*? -e elastickv_replace=n1)", output)
    code, output = execute(tmp_path, ["env", "--chdir=/", *shlex.split(offered), "--list-hosts"])
    assert code == 0, output
    assert "playbooks/scale.yml" in output
    assert "hosts (3)" in output


def test_the_status_of_a_stopped_cluster_has_its_id(tmp_path: Path, identities: Path) -> None:
    """It is needed to remove the data of the cluster."""
    code, output = run(tmp_path, hosts(tmp_path), "playbooks/status.yml")
    assert code == 0, output
    assert f'"cluster {"c" * 32}"' in output


def test_a_clock_that_differs(tmp_path: Path) -> None:
    """All hosts have the same clock, so a negative limit simulates a difference."""
    code, output = run(
        tmp_path, hosts(tmp_path), "site.yml", "--tags", "preflight", "-e", '{"elastickv_preflight_clock_seconds": -1}'
    )
    assert code != 0
    assert "n1, n2, n3: its clock differs by" in output
    assert "synchronize" in output


def test_a_disk_that_is_slow_and_small(tmp_path: Path) -> None:
    limits = {"elastickv_preflight_fsync_ms": 0, "elastickv_preflight_disk_bytes": 1 << 60}
    code, output = run(tmp_path, hosts(tmp_path), "site.yml", "--tags", "preflight", "-e", json.dumps(limits))
    assert code != 0
    assert re.search(r"n1[, n\d]*: a synchronous write", output)
    assert "free some space" in output


def test_a_wrong_type_is_refused(tmp_path: Path) -> None:
    code, output = run(tmp_path, hosts(tmp_path, n2={"elastickv_image_source": "pigeon"}), "site.yml")
    assert code != 0
    assert "pigeon" in output
    assert not (tmp_path / "data").exists()


def test_four_nodes_are_accepted_with_a_warning(tmp_path: Path) -> None:
    code, output = run(tmp_path, hosts(tmp_path, 4), "site.yml", "--tags", "preflight")
    assert code == 0, output
    assert "WARNING: 4 nodes tolerate 1 failure, as 3 nodes do" in output
    code, output = run(tmp_path, hosts(tmp_path, 5), "site.yml", "--tags", "preflight")
    assert code == 0, output
    assert "WARNING: 5" not in output


@pytest.mark.parametrize("name", ["local", "five_nodes", "four_nodes", "hardened", "zones"])
def test_playbooks_and_inventories_fit_together(name: str) -> None:
    done = subprocess.run(
        [*PLAYBOOK, "--syntax-check", "-i", PROJECT / "inventories" / name, *sorted(PROJECT.glob("playbooks/*.yml"))],
        capture_output=True,
        text=True,
        timeout=240,
        cwd="/",
    )
    assert done.returncode == 0, done.stderr


def test_cleanup_requires_the_cluster_id(tmp_path: Path, identities: Path) -> None:
    for typed in ("", "d" * 32):
        code, output = run(
            tmp_path, hosts(tmp_path), "playbooks/cleanup.yml",
            "-e", "elastickv_cleanup_data=true", "-e", f"elastickv_cleanup_cluster_id={typed}",
        )  # fmt: skip
        assert code != 0
        assert "nothing was removed" in output
    assert sorted(p.parent.name for p in identities.glob("*/identity.json")) == ["n1", "n2", "n3"]


MOVE_LEADER = """
- hosts: elastickv
  gather_facts: false
  roles: [elastickv.cluster.elastickv]
  tasks:
    - elastickv.cluster.elastickv_leader:
        program: ["{{ ansible_playbook_python }}", -m, elastickv]
        nodes: "{{ _elastickv_addresses }}"
        away_from: LEADER
      environment: {ELASTICKV_RAFT_DATA_DIR: "{{ directory }}"}
      run_once: true
"""


def test_a_node_that_trusts_no_machine_accepts_changes_from_its_container(tmp_path: Path) -> None:
    """The container has the data directory, which contains the cluster secret."""
    with LocalCluster(tmp_path, base="127.0.88.1", extra_flags=["--grpcTrustMembers=false"], nodes=3) as cluster:
        cluster.wait_until_ready()
        leader = cluster.wait_for_leader()
        playbook = tmp_path / "move.yml"
        playbook.write_text(MOVE_LEADER.replace("LEADER", leader.id))
        code, output = run(tmp_path, hosts(tmp_path), str(playbook), "-e", "directory=/nowhere")
        assert code != 0
        assert "authorization: Bearer" in output
        code, output = run(tmp_path, hosts(tmp_path), str(playbook), "-e", f"directory={leader.data_dir}", "-vvv")
        assert code == 0, output
        assert json.loads((leader.data_dir / "identity.json").read_bytes())["cluster_secret"] not in output
        cluster.wait_for_leader(unlike=leader)


def hosts_of(tmp_path, cluster):
    return hosts(tmp_path, **{node.id: {"elastickv_data_path": str(node.data_dir)} for node in cluster.nodes})


def test_verification_does_not_show_the_password(tmp_path: Path) -> None:
    flags = ["--redisRequirePass=planted-password"]
    with LocalCluster(tmp_path, base="127.0.88.1", extra_flags=flags, nodes=3) as cluster:
        cluster.wait_until_ready()
        inventory, extra = hosts_of(tmp_path, cluster), tmp_path / "extra.json"
        without_containers = {
            "_elastickv_processes": True,
            "elastickv_verify_host": "localhost",
            "elastickv_verify_grpcurl": str(Path(sys.executable).parent / "grpcurl"),
        }
        extra.write_text(json.dumps(without_containers | {"elastickv_redis_password": "planted-password"}))
        code, output = run(tmp_path, inventory, "playbooks/verify.yml", "-e", f"@{extra}", "-vvv")
        assert code == 0, output[-4000:]
        assert "planted-password" not in output
        extra.write_text(json.dumps(without_containers | {"elastickv_redis_password": "another-password"}))
        code, output = run(tmp_path, inventory, "playbooks/verify.yml", "-e", f"@{extra}")
        assert code != 0
        assert "AUTH failed" in output


def test_defragmentation_of_the_chosen_node(tmp_path: Path) -> None:
    with LocalCluster(tmp_path, base="127.0.88.1", extra_flags=["--storageFlushInterval=100ms"], nodes=1) as cluster:
        cluster.wait_until_ready()
        node = cluster["n1"]
        with node.redis() as client:
            client.mset({f"k{number}": b"x" * 50_000 for number in range(80)})
            client.save()
            client.delete(*client.keys())
        cluster.wait_until(lambda: node.status()["reclaimable_bytes"] > 3 << 20, "the pages are free")
        inventory = hosts(tmp_path, 1, n1={"elastickv_data_path": str(node.data_dir)})
        code, output = run(tmp_path, inventory, "playbooks/defrag.yml", "-e", '{"_elastickv_processes": true}')
        assert code == 0, output[-4000:]
        assert "the state of n1 has shrunk from " in output
        assert (node.data_dir / "state" / "data.mdb").stat().st_size < 1 << 20


def test_recovery_refuses_check_mode(tmp_path: Path) -> None:
    code, output = run(tmp_path, hosts(tmp_path), "playbooks/recover.yml", "--check")
    assert code != 0
    assert "Omit --check" in output


RESTORE = """
- hosts: elastickv
  gather_facts: false
  roles: [elastickv.cluster.elastickv_restore]
"""


def test_a_restore_refuses_to_leave_excluded_nodes_running(tmp_path: Path) -> None:
    playbook = tmp_path / "restore.yml"
    playbook.write_text(RESTORE)
    variables = {"_elastickv_processes": True, "elastickv_restore_file": "backup"}
    with LocalCluster(tmp_path, base="127.0.88.1", nodes=3) as cluster:
        cluster.wait_until_ready()
        variables["elastickv_restore_cluster_id"] = json.loads((cluster["n1"].data_dir / "identity.json").read_bytes())[
            "cluster_id"
        ]
        arguments = [str(playbook), "--check", "--limit", "n1", "-e", json.dumps(variables)]
        code, output = run(tmp_path, hosts_of(tmp_path, cluster), *arguments)
        assert code != 0
        assert "These excluded nodes still answer: n2, n3" in output
        cluster["n2"].kill()
        cluster["n3"].kill()
        code, output = run(tmp_path, hosts_of(tmp_path, cluster), *arguments)
        assert code == 0, output


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_a_restore_does_not_change_the_repository_of_the_timers(tmp_path: Path) -> None:
    playbook = tmp_path / "restore.yml"
    playbook.write_text(RESTORE)
    source = "elastickv_restore_snapshot=latest elastickv_backup_repository=/nowhere elastickv_backup_password=other"
    code, output = run(tmp_path, hosts(tmp_path, 1), str(playbook), "-e", source, "-v")
    assert code != 0
    assert "--property=EnvironmentFile=/run/elastickv-test-n1-restore.env" in output
    assert not (tmp_path / "config" / "n1" / "backup.env").exists()
    assert not Path("/run/elastickv-test-n1-restore.env").exists()
