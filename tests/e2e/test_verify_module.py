"""The Ansible module with which the playbooks check a node."""

import json
import subprocess
import sys
from pathlib import Path

from tests.e2e.conftest import ClusterFactory
from tests.kit.tools import program

MODULE = Path(__file__).parents[2] / "plugins" / "modules" / "elastickv_verify.py"


def test_its_key_expires(make_cluster: ClusterFactory, tmp_path: Path) -> None:
    (node,) = make_cluster(1).nodes
    programs = {"grpcurl": [str(program("grpcurl")), "-plaintext"], "redis_cli": [str(program("redis-cli"))]}
    addresses = {"raft": node.address, "redis": node.redis_address, "write_to": node.redis_address}
    arguments = tmp_path / "arguments.json"
    arguments.write_text(json.dumps({"ANSIBLE_MODULE_ARGS": {**programs, **addresses, "key": "health"}}))
    with node.redis() as client:
        client.set("health", "of an earlier release")
        done = subprocess.run([sys.executable, MODULE, arguments], capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stdout + done.stderr
        assert 0 < client.ttl("health") <= 300
