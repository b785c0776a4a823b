"""Encrypts a running cluster with the playbooks, and searches its raw disk for the data (`make encryption`).

Three nodes run on a machine of the Molecule scenarios, with SSH, sudo, systemd and Docker. One disk image has the
directories of the nodes, the temporary and home directories, the logs and the files of Docker.
The tests continue each other's work, so they run in this order.
"""

import json
import os
import secrets
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import UTC, datetime

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from tests.ansible import ssh_machines
from tests.ansible.local_containers import PLAYBOOK, run, says
from tests.ansible.plugins import PROJECT
from tests.kit.disk_image import disk_image
from tests.kit.eventually import wait_until
from tests.kit.tools import start_docker

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

NAME, NETWORK, IMAGE = f"elastickv-encryption-{os.getpid()}", "10.213.99", "molecule-elastickv:built"
ADDRESS, NUMBERS = f"{NETWORK}.11", (1, 2, 3)
ON_THE_DISK = ("/tmp", "/var/tmp", "/var/log", "/root", "/home/admin", "/var/lib/docker", "/var/lib/containerd")
CONTROL, MARK, KEY, NEW_KEY, PASSWORD = (secrets.token_hex(16) for _ in range(5))


class Machine:
    def __init__(self, root, disk):
        self.root, self.disk = root, disk
        self.hosts = {
            f"n{n}": {
                "elastickv_raft_port": 50050 + n,
                "elastickv_redis_port": 6380 + n,
                "elastickv_dynamo_port": 8000 + n,
                "elastickv_metrics_address": f"127.0.0.1:{9190 + n}",
            }
            for n in NUMBERS
        }
        self.variables = {
            "ansible_host": ADDRESS,
            "ansible_user": "admin",
            "ansible_become": True,
            "ansible_python_interpreter": "/usr/bin/python3",
            "ansible_ssh_private_key_file": f"{root}/keys/login",
            "ansible_ssh_common_args": f"-o UserKnownHostsFile={root}/known_hosts -o StrictHostKeyChecking=accept-new",
            "elastickv_machine": "machine",
            "elastickv_container_name": "{{ inventory_hostname }}",
            "elastickv_data_path": "/srv/data/{{ inventory_hostname }}",
            "elastickv_config_path": "/srv/config/{{ inventory_hostname }}",
            "elastickv_image": IMAGE,
            "elastickv_image_source": "archive",
            "elastickv_image_archive": str(next(PROJECT.glob("build/molecule/image/*.tar.gz"))),
            "elastickv_preflight_fsync_ms": 60_000,
            "elastickv_preflight_disk_bytes": 1 << 20,
            "elastickv_gate_stable_seconds": 0,
            "elastickv_backup_repository": "/srv/restic",
            "elastickv_backup_password": "only-for-this-test",
            "elastickv_backup_archive_path": "/srv/archive",
        }

    def create(self):
        ssh_machines.create_keys(self.root / "keys")
        options = [f"--volume={self.disk.path}:/srv", f"--network={NAME}", f"--ip={ADDRESS}"]
        for path in ON_THE_DISK:
            (directory := self.disk.path / path.replace("/", "_")).mkdir()
            directory.chmod(0o1777)
            options.append(f"--volume={directory}:{path}")
        run("docker", "network", "create", f"--subnet={NETWORK}.0/24", NAME)
        ssh_machines.create(NAME, "molecule-node:trixie-full", self.root / "keys", *options)
        ssh_machines.boot(NAME)

    def reboot(self):
        run("docker", "kill", NAME)
        run("docker", "wait", NAME)
        self.disk.remount()
        ssh_machines.boot(NAME)

    def shell(self, script):
        return ssh_machines.shell(NAME, script)

    def play(self, playbook, *words, check=True, **variables):
        inventory = self.root / "hosts.yml"
        inventory.write_text(json.dumps({"elastickv": {"hosts": self.hosts, "vars": self.variables}}))
        words = ("-i", str(inventory), f"playbooks/{playbook}.yml", "-e", json.dumps(variables), *words)
        output = run(PLAYBOOK, *words, timeout=1500, check=check)
        assert KEY not in output
        assert NEW_KEY not in output
        return output

    def cluster_id(self):
        return json.loads((self.disk.path / "config/n1/cluster.json").read_text())["cluster_id"]

    def tool(self, words, scratch):
        self.shell(f"docker run --rm --network=host -v /dev/shm:/files -v {scratch}:/scratch {IMAGE} {words}")


def ask(number, *command):
    with redis.Redis(ADDRESS, 6380 + number, socket_timeout=30, retry=Retry(NoBackoff(), 0)) as client:
        return client.execute_command(*command)


def all_nodes_have_the_mark():
    with suppress(redis.RedisError):
        return all(ask(number, "GET", "marked") == MARK.encode() for number in NUMBERS)
    return False


@contextmanager
def repeating(action):
    def repeat():
        while not ended.wait(0.2):
            action()

    ended = threading.Event()
    with ThreadPoolExecutor() as pool:
        future = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
        future.result()


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    start_docker()
    run(sys.executable, "molecule/node/make.py", "trixie-full", timeout=1500)
    root = tmp_path_factory.mktemp("encryption")
    with disk_image(root / "disk", 3072) as disk:
        machine = Machine(root, disk)
        try:
            machine.create()
            yield machine
        finally:
            run("docker", "rm", "--force", "--volumes", NAME, check=False)
            run("docker", "network", "rm", NAME, check=False)


def test_the_disk_of_an_unencrypted_cluster_has_the_data(machine, record_property):
    machine.shell("RESTIC_PASSWORD=only-for-this-test restic init --repo /srv/restic")
    machine.play("site")
    ask(1, "SET", "control", CONTROL)
    record_property("unencrypted cluster", found := machine.disk.count(CONTROL))
    assert found > 0


def test_a_running_cluster_is_encrypted_without_an_outage(machine, record_property):
    acknowledged = []

    def write_through_any_node():
        for number in NUMBERS:
            with suppress(redis.RedisError):
                ask(number, "SADD", "written", len(acknowledged))
                acknowledged.append(number)
                return
        raise AssertionError("no node has accepted a write")

    machine.variables["elastickv_encryption_key"] = KEY
    assert "n2: /srv/data/n2: not encrypted" in machine.play("verify", check=False)
    with repeating(write_through_any_node):
        machine.play("site")
    record_property("writes during the encryption", len(acknowledged))
    assert ask(1, "SCARD", "written") == len(acknowledged) > 0
    assert ask(2, "GET", "control") == CONTROL.encode()
    listed = machine.play("verify")
    for path in ("data/n1", "data/n3", "data/n2.scratch", "config/n1/backup", "archive"):
        assert f"/srv/{path}: encrypted" in listed


def test_no_operation_leaves_the_data_on_the_disk(machine):
    large = "".join(MARK + secrets.token_hex(500) for _ in range(5000))  # export and import use a temporary file
    at_n1 = f"--redisAddress={ADDRESS}:6381"
    with repeating(machine.disk.flush):  # otherwise, a short-lived file would never reach the disk
        ask(1, "MSET", "marked", MARK, "large", large)
        before_the_mistake = datetime.fromtimestamp(time.time() + 1, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        assert says(machine.play("backup"), "verified the backup")

        ask(1, "DEL", "marked")
        machine.play("undo", elastickv_undo_to=before_the_mistake, elastickv_undo_match="marked")
        assert all_nodes_have_the_mark()

        machine.tool(f"export /files/dump.rdb {at_n1} --scratch=/scratch", "/srv/data/n1.scratch/import")
        ask(1, "FLUSHALL")
        machine.tool(f"import /files/dump.rdb {at_n1} --scratch=/scratch", "/srv/data/n1.scratch/import")
        assert ask(2, "GET", "large") == large.encode()

        (backup := machine.root / "backup").write_bytes(machine.shell("docker exec n1 /app backup -"))
        ask(1, "FLUSHALL")
        machine.play("restore", elastickv_restore_cluster_id=machine.cluster_id(), elastickv_restore_file=str(backup))
        assert all_nodes_have_the_mark()
    assert machine.disk.count(MARK) == 0


def test_rebooted_nodes_rejoin_once_they_are_unlocked(machine):
    machine.reboot()
    wait_until(lambda: b"locked: data directory" in machine.shell("docker logs --tail=3 n3 2>&1"), "n3 says why", 180)
    assert says(machine.play("site", check=False), "n3: locked: /srv/data/n3 is encrypted")
    assert says(machine.play("start", "--limit=n3", check=False, elastickv_encryption_key=NEW_KEY), "does not open")
    # A locked node runs for a moment each time that Docker tries it. The playbook must meet n1 in that moment.
    machine.shell("for _ in 1 2 3 4 5; do docker restart n1 && docker pause n1 && exit; done; false")
    assert says(machine.play("start", "--limit=n1,n2"), "failed=0")
    ask(1, "SET", "missed", "by n3")
    machine.play("start", "--limit=n3")
    assert ask(3, "GET", "missed") == b"by n3"
    assert all_nodes_have_the_mark()


@pytest.mark.parametrize("command", ["printenv SUDO_USER >&2 && cat /run/key", "cat /srv/config/n1/tls/key"])
def test_a_command_that_would_fail_at_boot_is_refused(machine, command):
    machine.shell(f"echo {KEY} | tee /run/key /srv/config/n1/tls/key")
    output = machine.play("verify", "--limit=n1", check=False, elastickv_encryption_key_command=command)
    machine.shell("rm /run/key /srv/config/n1/tls/key")
    assert says(output, "it ran as it will at boot")


def test_a_command_provides_the_rotated_key_at_boot(machine):
    machine.variables |= {"elastickv_encryption_key": NEW_KEY, "elastickv_encryption_key_command": "cat ${HOME}/key"}
    machine.shell(f"echo {NEW_KEY} > /run/key; ln -s /run/key /root/key")
    assert says(machine.play("verify", check=False, elastickv_encryption_previous_key=KEY), "n1-unlock is missing")
    machine.play("rotate", elastickv_encryption_previous_key=KEY)
    machine.reboot()
    wait_until(lambda: b"No such file" in machine.shell("journalctl -b -u n1-unlock"), "the command has failed", 180)
    machine.shell(f"echo {NEW_KEY} > /run/key")
    wait_until(all_nodes_have_the_mark, "the nodes have unlocked themselves", 300)
    assert [machine.disk.count(text) for text in (MARK, KEY, NEW_KEY)] == [0, 0, 0]


def test_a_verification_outside_of_the_scratch_space_leaves_the_data_on_the_disk(machine, record_property):
    machine.shell("docker exec n1 /app backup - > /dev/shm/backup")
    machine.tool("verify /files/backup --scratch=/scratch", "/var/tmp/plain")
    record_property("unencrypted scratch space", found := machine.disk.count(MARK))
    assert found > 0


def test_a_new_cluster_has_no_secret_on_the_disk(machine):
    machine.play("cleanup", elastickv_cleanup_data=True, elastickv_cleanup_cluster_id=machine.cluster_id())
    assert machine.shell("find /srv/config /srv/data -mindepth 2; find /etc/systemd -name '*-unlock.*'") == b""
    machine.hosts = {"n1": machine.hosts["n1"]}
    machine.variables = {name: value for name, value in machine.variables.items() if "_backup_" not in name}
    machine.variables |= {"elastickv_encryption_key": "", "elastickv_tls": True, "elastickv_redis_password": PASSWORD}
    with repeating(machine.disk.flush):
        machine.play("site")
    assert "changed=0" in machine.play("site")
    private_key = (machine.disk.path / "config/n1/tls/node.key").read_text().splitlines()[1]
    assert [machine.disk.count(text) for text in (PASSWORD, private_key)] == [0, 0]


def test_maintenance_leaves_no_node_of_another_cluster_locked(machine):
    ports = {"raft_port": 50151, "redis_port": 6479, "dynamo_port": 8100, "metrics_address": "127.0.0.1:9290"}
    jobs = {f"elastickv_{name}": value for name, value in ports.items()}
    jobs |= {"elastickv_cluster_name": "jobs", "elastickv_container_name": "jobs", "elastickv_tls": False}
    jobs |= {"elastickv_data_path": "/srv/data/jobs", "elastickv_config_path": "/srv/config/jobs"}
    jobs |= {"elastickv_encryption_key": KEY, "elastickv_encryption_key_command": ""}
    (tasks := machine.root / "patch.yml").write_text(json.dumps([{"command": "touch /run/patched"}]))

    def maintain(**variables):
        return machine.play("maintain", check=False, elastickv_maintain_tasks=str(tasks), **variables)

    machine.play("site", **jobs)
    assert says(maintain(), "container jobs is encrypted, and would stay locked after a reboot")
    assert says(maintain(**jobs | {"elastickv_encryption_key": NEW_KEY}), "a reboot could leave the node locked")
    assert says(maintain(**jobs | {"elastickv_encryption_key": ""}), "the inventory has no key")
    machine.shell("test ! -e /run/patched")

    machine.reboot()
    machine.shell(f"echo {NEW_KEY} > /run/key; systemctl start docker")
    assert says(maintain(), "the node in the container jobs is locked")
    machine.shell("test ! -e /run/patched")

    machine.play("start", **jobs)
    assert says(maintain(**jobs), "failed=0"), "it has the key of its own node, and the other one has a key command"
    machine.shell("test -e /run/patched; docker exec jobs /app status; docker exec n1 /app status")
