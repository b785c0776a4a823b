"""site.yml upgrades the containers that the previous release has deployed with its own playbooks and inventory.

This needs the history of the repository.
"""

import json
import os
import subprocess
import sys
from contextlib import closing

import pytest
import yaml

from elastickv import __version__
from elastickv.formats import FORMATS, SUPPORTED
from tests.formats import released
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


@pytest.mark.parametrize("version", released.ROLLING)
def test_site_yml_upgrades_a_cluster_under_load(version, old_image, containers, tmp_path):
    collections = tmp_path / "ansible_collections" / "elastickv"
    collections.mkdir(parents=True)
    old = released.check_out(version, collections / "cluster")
    inventory, network = old / "inventories" / "local", f"127.61.{200 + version}."
    hosts = {
        host: {
            "ansible_host": f"{network}1{host[1]}",
            "elastickv_container_name": name,
            "elastickv_data_path": str(tmp_path / "data" / host),
            "elastickv_config_path": str(tmp_path / "config" / host),
        }
        for host, name in containers.items()
    }
    (inventory / "hosts.yml").write_text(yaml.safe_dump({"elastickv": {"hosts": hosts}}))

    def site(checkout, image, environment=(), **variables):
        variables |= SETTINGS | {"elastickv_image": image}
        # Ansible's modules are compiled only once, as in the Molecule scenarios.
        environment = {**os.environ, "PYTHONPATH": f"{checkout}:{REPOSITORY}/molecule/node/python", **dict(environment)}
        playbook = (program("ansible-playbook"), "-i", inventory, "site.yml", "-e", json.dumps(variables))
        run(*playbook, cwd=checkout, env=environment)

    def app(host, *words):
        return run("docker", "exec", containers[host], "/app", *words)

    def releases():
        return {app(host, "version").split()[1] for host in hosts}

    site(old, old_image, {"ANSIBLE_COLLECTIONS_PATH": str(tmp_path)})
    assert releases() == {FORMATS[version].release}
    store, dynamodb = every_type.clients(f"{network}12:6379", f"{network}12:8000", PASSWORD)
    with store, closing(dynamodb):
        every_type.write(store, dynamodb)
        before = every_type.read(store, dynamodb)

    # The proof fails the playbook if a request fails, or the history is not linearizable. Pauses depend on the machine.
    proof = {"elastickv_proof_max_write_seconds": 60, "elastickv_proof_max_read_seconds": 60}
    site(REPOSITORY, NEW_IMAGE, elastickv_proof=True, elastickv_proof_report_path=str(tmp_path / "proofs"), **proof)
    (report,) = tmp_path.glob("proofs/*/report.json")
    assert json.loads(report.read_text())["writes"]["acknowledged"] > 0
    assert releases() == {__version__}
    assert f"changed from {version} to {SUPPORTED.newest}" in app("n1", "finalize")
    assert "n1, n2, n3 have the same" in app("n1", "status", "--digest", "--wait=90s")
    store, dynamodb = every_type.clients(f"{network}13:6379", f"{network}13:8000", PASSWORD)
    with store, closing(dynamodb):
        assert every_type.read(store, dynamodb) == before
