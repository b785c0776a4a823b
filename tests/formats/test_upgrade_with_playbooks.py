"""site.yml upgrades the containers that the previous release has deployed with its own playbooks and inventory, and
restore.yml restores the backups of all releases.

This needs the history of the repository.
"""

import json
import os
import shutil
import subprocess
import sys
from contextlib import closing

import pytest
import redis
import yaml

from elastickv import __version__
from elastickv.formats import FORMATS, SUPPORTED
from tests.formats import contents, released
from tests.kit.clients import every_type
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.tools import program, start_docker

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]

PASSWORD = "kept in the upgrade"
SETTINGS = {
    "elastickv_image_source": "present",
    "elastickv_redis_password": PASSWORD,
    "elastickv_preflight_fsync_ms": 10_000,  # the machine may be busy
}
NEW_IMAGE = "molecule-elastickv:built"


def run(*command, **options):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}\n{done.stdout[-6000:]}{done.stderr[-3000:]}"
    return done.stdout


@pytest.fixture
def old_image(version):
    start_docker()
    run(sys.executable, REPOSITORY / "molecule/node/make.py", "--commit", released.COMMITS[version])
    return f"molecule-elastickv:{released.COMMITS[version]}"


@pytest.fixture
def containers():
    names = {host: f"elastickv-upgrade-{os.getpid()}-{host}" for host in ("n1", "n2", "n3")}
    yield names
    subprocess.run(["docker", "rm", "--force", *names.values()], capture_output=True)


def write_hosts(inventory, network, containers, root):
    hosts = {
        host: {
            "ansible_host": f"{network}1{host[1]}",
            "elastickv_container_name": name,
            "elastickv_data_path": str(root / "data" / host),
            "elastickv_config_path": str(root / "config" / host),
        }
        for host, name in containers.items()
    }
    (inventory / "hosts.yml").write_text(yaml.safe_dump({"elastickv": {"hosts": hosts}}))
    return hosts


def play(playbook, checkout, inventory, image, environment=(), **variables):
    variables = SETTINGS | {"elastickv_image": image} | variables
    # Ansible's modules are compiled only once, as in the Molecule scenarios.
    environment = {**os.environ, "PYTHONPATH": f"{checkout}:{REPOSITORY}/molecule/node/python", **dict(environment)}
    command = (program("ansible-playbook"), "-i", inventory, playbook, "-e", json.dumps(variables))
    run(*command, cwd=checkout, env=environment)


@pytest.mark.parametrize("version", released.ROLLING)
def test_site_yml_upgrades_a_cluster_under_load(version, old_image, containers, tmp_path):
    collections = tmp_path / "ansible_collections" / "elastickv"
    collections.mkdir(parents=True)
    old = released.check_out(version, collections / "cluster")
    inventory, network = old / "inventories" / "local", f"127.61.{200 + version}."
    hosts = write_hosts(inventory, network, containers, tmp_path)

    def app(host, *words):
        return run("docker", "exec", containers[host], "/app", *words)

    def releases():
        return {app(host, "version").split()[1] for host in hosts}

    play("site.yml", old, inventory, old_image, {"ANSIBLE_COLLECTIONS_PATH": str(tmp_path)})
    assert releases() == {FORMATS[version].release}
    store, dynamodb = every_type.clients(f"{network}12:6379", f"{network}12:8000", PASSWORD)
    with store, closing(dynamodb):
        every_type.write(store, dynamodb)
        before = every_type.read(store, dynamodb)

    # The proof fails the playbook if a request fails, or the history is not linearizable. Pauses depend on the machine.
    proof = {"elastickv_proof_max_write_seconds": 60, "elastickv_proof_max_read_seconds": 60}
    proof |= {"elastickv_proof": True, "elastickv_proof_report_path": str(tmp_path / "proofs")}
    play("site.yml", REPOSITORY, inventory, NEW_IMAGE, **proof)
    (report,) = tmp_path.glob("proofs/*/report.json")
    assert json.loads(report.read_text())["writes"]["acknowledged"] > 0
    assert releases() == {__version__}
    assert f"changed from {version} to {SUPPORTED.newest}" in app("n1", "finalize")
    assert "n1, n2, n3 have the same" in app("n1", "status", "--digest", "--wait=90s")
    store, dynamodb = every_type.clients(f"{network}13:6379", f"{network}13:8000", PASSWORD)
    with store, closing(dynamodb):
        assert every_type.read(store, dynamodb) == before


@pytest.mark.parametrize("version", [version for version in released.COMMITS if version >= 1])
def test_restore_yml_restores_the_backup_of_a_release(version, containers, tmp_path):
    """tests/e2e/test_released_data.py compares all data, for which the nodes need the clock of the recording."""
    start_docker()
    run(sys.executable, REPOSITORY / "molecule/node/make.py", "--commit", released.COMMITS[SUPPORTED.oldest])
    answers = released.unpack(version, tmp_path)
    inventory = shutil.copytree(REPOSITORY / "inventories" / "local", tmp_path / "inventory")
    hosts = write_hosts(inventory, "127.61.199.", containers, tmp_path)
    backup = {"elastickv_restore_file": str(tmp_path / "backup"), "elastickv_redis_password": contents.PASSWORD}
    play("playbooks/restore.yml", REPOSITORY, inventory, NEW_IMAGE, **backup)

    status = json.loads(run("docker", "exec", containers["n1"], "/app", "status", "--digest", "--wait=90s", "--json"))
    assert status["format_version"] == max(version, SUPPORTED.oldest)
    for host in hosts.values():
        with redis.Redis(host["ansible_host"], username="reader1", password="password 1") as client:
            assert repr(client.get("string 3")) == answers["end"]["as a user"]
