"""Runs site.yml as `make cluster` does where Docker cannot run. It needs neither root nor an image.

test_processes.py tests the targets of make with processes, and test_guide_by_playbook.py the containers.
"""

import json
import re
import urllib.error
import urllib.request

import pytest

from tests.ansible.plugins import PROJECT, module
from tests.kit.clients.programs import redis_cli

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

AS_PROCESSES = ["-e", f"@{PROJECT}/inventories/processes.yml", "--tags", "all,processes", "--skip-tags", "containers"]
process = module("elastickv_process")


@pytest.fixture
def data_paths(tmp_path):
    """Stops the nodes that a failed test has left."""
    paths = [tmp_path / "nodes" / name / "data" for name in ("n1", "n2", "n3")]
    yield paths
    for path in map(str, paths):
        if pid := process.running(path):
            process.stop(pid, path, 10)


def test_deploy_verify_run_again_and_clean_up(controller, tmp_path, data_paths):
    hosts, status = controller.hosts(3), tmp_path / "status.json"
    own = {
        "elastickv_config_path": f"{tmp_path}/nodes/{{{{ inventory_hostname }}}}",
        "elastickv_gate_stable_seconds": 0,
    }

    def play(playbook, **variables):
        return controller.run(hosts, playbook, *AS_PROCESSES, "-e", json.dumps(own | variables))

    def pids():
        return [process.running(str(path)) for path in data_paths]

    output = play("site.yml", elastickv_report_file=str(status))
    assert "FRESH: there is no cluster yet" in output
    assert "3 nodes answer, the members match the inventory" in output
    assert redis_cli(hosts["n1"]["ansible_host"], 6379, "SET", "kept", "yes") == "OK"
    first_pids = pids()
    assert all(first_pids)

    output = play("site.yml")
    assert "RUNNING: the cluster is running" in output
    assert re.findall(r"\bchanged=(\d+)", output) == ["0"] * 3
    assert pids() == first_pids
    assert redis_cli(hosts["n3"]["ansible_host"], 6379, "GET", "kept") == "yes"

    cluster_id = json.loads(status.read_text())["cluster_id"]
    play("playbooks/cleanup.yml", elastickv_cleanup_data=True, elastickv_cleanup_cluster_id=cluster_id)
    assert pids() == [0, 0, 0]
    assert [file for path in data_paths for file in path.iterdir()] == []


@pytest.mark.slow
def test_a_run_without_the_secrets_does_not_open_the_node(controller, tmp_path, data_paths):
    hosts = controller.hosts()
    own = {"elastickv_config_path": f"{tmp_path}/nodes/n1", "elastickv_gate_stable_seconds": 0}
    keys = {"elastickv_dynamo_credentials": {"shop": "planted"}}

    def play(playbook, *more, fails=False, **variables):
        return controller.run(hosts, playbook, *AS_PROCESSES, "-e", json.dumps(own | variables), *more, fails=fails)

    def is_open():
        headers = {"X-Amz-Target": "DynamoDB_20120810.ListTables", "Content-Type": "application/x-amz-json-1.0"}
        request = urllib.request.Request(f"http://{hosts['n1']['ansible_host']}:8000", b"{}", headers)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60):
                return True
        except urllib.error.HTTPError as refusal:
            refusal.close()
            return False

    play("site.yml", elastickv_redis_password="planted", **keys)
    output = play("site.yml", fails=True)
    assert not is_open()
    [option] = set(re.findall(r"add -e (\S+) to this command", output))
    assert option == "elastickv_remove_protection=redis_password,dynamo_credentials"

    play("playbooks/stop.yml")
    assert option in play("site.yml", fails=True)
    assert not process.running(str(data_paths[0]))

    # As docs/credentials.md says.
    play("site.yml", "-e", option, "--skip-tags", "verify")
    words = ["--no-auth-warning", "-a", "planted", "CONFIG", "SET", "requirepass", ""]
    assert redis_cli(hosts["n1"]["ansible_host"], 6379, *words) == "OK"
    assert is_open()
    assert "changed=0" in play("site.yml")
