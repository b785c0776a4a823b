"""site.yml refuses the running containers of an earlier release, and upgrades them after stop.yml.

This needs the history of the repository.
"""

import json
import os
import subprocess
import sys
import time

import pytest
import yaml

from elastickv import __version__
from elastickv.formats import FORMATS, SUPPORTED
from tests.formats import released
from tests.kit.clients.programs import redis_cli
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.tools import program, start_docker

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

SETTINGS = {
    "elastickv_image_source": "present",
    "elastickv_preflight_fsync_ms": 10_000,  # the machine may be busy
}
NEW_IMAGE = "molecule-elastickv:built"
PREVIOUS = SUPPORTED.newest - 1


def run(*command, fails=False, **options):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, **options)
    assert bool(done.returncode) == fails, f"{command}\n{done.stdout[-6000:]}{done.stderr[-3000:]}"
    return done.stdout


def image_of(version):
    """Build the image of a release, and NEW_IMAGE."""
    run(sys.executable, REPOSITORY / "molecule/node/make.py", "--commit", released.COMMITS[version])
    return f"molecule-elastickv:{released.COMMITS[version]}"


@pytest.fixture
def containers():
    start_docker()
    names = {host: f"elastickv-stop-once-{os.getpid()}-{host}" for host in ("n1", "n2", "n3")}
    yield names
    subprocess.run(["docker", "rm", "--force", *names.values()], capture_output=True)


def events(containers, since):
    """Return the creations and the starts of the containers, in their order."""
    selection = [f"--filter=container={name}" for name in containers.values()]
    selection += ["--filter=event=create", "--filter=event=start", f"--since={since}", f"--until={time.time()}"]
    return run("docker", "events", "--format={{.Action}}", *selection).split()


@pytest.mark.parametrize("version", [1, 2, PREVIOUS - 1])
def test_a_cluster_that_stops_once_is_upgraded(version, containers, tmp_path):
    collections = tmp_path / "ansible_collections" / "elastickv"
    collections.mkdir(parents=True)
    old = released.check_out(version, collections / "cluster")
    inventory, network = old / "inventories" / "local", f"127.61.{220 + version}."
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

    def play(*words, image=NEW_IMAGE, checkout=REPOSITORY, fails=False, **environment):
        # Ansible's modules are compiled only once, as in the Molecule scenarios.
        environment = {**os.environ, "PYTHONPATH": f"{checkout}:{REPOSITORY}/molecule/node/python", **environment}
        variables = json.dumps(SETTINGS | {"elastickv_image": image})
        command = (program("ansible-playbook"), "-i", inventory, "-e", variables, *words)
        return " ".join(run(*command, cwd=checkout, env=environment, fails=fails).split())

    def app(host, *words):
        return run("docker", "exec", containers[host], "/app", *words)

    def releases():
        return {app(host, "version").split()[1] for host in hosts}

    play("site.yml", image=image_of(version), checkout=old, ANSIBLE_COLLECTIONS_PATH=str(tmp_path))
    assert redis_cli(f"{network}11", 6379, "SET", "kept", "yes") == "OK"

    began = time.time()
    for words in (["site.yml"], ["site.yml", "--check"], ["site.yml", "--limit=n2"], ["playbooks/scale.yml"]):
        output = play(*words, fails=True)
        assert f"the cluster runs with format version {version}, but this release needs {PREVIOUS}" in output, words
    assert events(containers, began) == []
    assert releases() == {FORMATS[version].release}

    play("playbooks/stop.yml")
    assert "omit --limit" in play("site.yml", "--limit=n1,n2", fails=True)
    assert "cannot go back" in play("site.yml", "--check")
    assert events(containers, began) == []
    # With one fork, a host would otherwise start its node before the next one has replaced its container.
    play("site.yml", "--forks=1")
    assert events(containers, began) == ["create"] * 3 + ["start"] * 3
    assert releases() == {__version__}
    assert json.loads(app("n1", "status", "--json"))["format_version"] == PREVIOUS

    if version == 2:
        play("site.yml", image=image_of(PREVIOUS))
        assert releases() == {FORMATS[PREVIOUS].release}
        play("site.yml")
    assert f"changed from {PREVIOUS} to {SUPPORTED.newest}" in app("n1", "finalize")
    assert "n1, n2, n3 have the same" in app("n1", "status", "--digest", "--wait=90s")
    assert redis_cli(f"{network}13", 6379, "GET", "kept") == "yes"
