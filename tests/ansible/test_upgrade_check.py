"""Runs site.yml against a container that is labelled as 0.7.0, in a network namespace without a route to the outside.

test_upgrade_findings.py tests each finding alone, without Ansible.
"""

import json
import os
import socket
import subprocess
from contextlib import ExitStack, closing

import pytest

from tests.ansible.local_containers import NAME, PLAYBOOK, docker_with_image, run
from tests.ansible.plugins import PROJECT
from tests.kit.clusters.namespace import Namespace, ip
from tests.kit.eventually import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.slow, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

IMAGE = "localhost/elastickv:checkout"
CONTAINER, NODE, CLIENT = f"{NAME}-n1", "10.0.0.11", "192.0.2.7"


@pytest.fixture
def machines(tmp_path):
    """Return the network namespaces of the node and of a public client."""
    with ExitStack() as stack:
        stack.enter_context(docker_with_image())
        clients = stack.enter_context(closing(Namespace()))
        data = tmp_path / "data" / "n1"
        data.mkdir(parents=True)
        flags = f"--address={NODE}:50051 --redisAddress={NODE}:6379 --dynamoAddress={NODE}:8000 --raftId=n1"
        waits = f"until [ -e /var/lib/elastickv/LOCK ]; do sleep 0.1; done; exec /app {flags} --raftBootstrap"
        options = [f"--name={CONTAINER}", "--network=none", "--label=org.opencontainers.image.version=0.7.0"]
        options += ["--env=ELASTICKV_PROTECTED_MODE=false", f"--volume={data}:/var/lib/elastickv"]
        run("docker", "run", "-d", *options, "--entrypoint=sh", IMAGE, "-c", waits)
        pid = run("docker", "inspect", "--format={{.State.Pid}}", CONTAINER).strip()
        launcher = ["nsenter", f"--net=/proc/{pid}/ns/net"]
        clients.ip(f"link add eth0 type veth peer name eth0 netns {pid}")
        for inside, address in ((launcher, NODE), (clients.launcher, CLIENT)):
            ip(f"address add {address} dev eth0", "link set eth0 up", "route add default dev eth0", launcher=inside)
        (data / "LOCK").touch()
        call = ["docker", "exec", CONTAINER, "grpcurl", "-plaintext", f"{NODE}:50051", "RaftAdmin/Defragment"]
        wait_until(lambda: not subprocess.run(call, capture_output=True, timeout=60).returncode, "a member may call")
        run("docker", "exec", CONTAINER, "/app", "access-key", "set", "shop", "--permission=read")
        yield launcher, clients


def test_a_connected_public_client_stops_the_upgrade_and_the_rest_is_a_notice(controller, machines):
    launcher, clients = machines
    own = {"ansible_host": NODE, "elastickv_container_name": CONTAINER, "elastickv_metrics_token": "planted-token"}
    own |= {"elastickv_image": "localhost/elastickv:next", "elastickv_image_source": "build"}
    # The namespace has no SSH server.
    away = {"ansible_host": "127.0.0.1", "elastickv_address": "10.0.0.21", "elastickv_endpoint_listen_address": "::"}
    inventory = {"elastickv": {"hosts": controller.hosts(n1=own)}, "elastickv_endpoint": {"hosts": {"e1": away}}}
    command = [*launcher, PLAYBOOK, "-i", controller.write("hosts.yml", json.dumps(inventory)), PROJECT / "site.yml"]

    def preflight(*options, fails=False):
        return controller.execute([*command, "--tags=preflight", *options], fails=fails, DOCKER_HOST="")

    with ExitStack() as stack:
        for port in (6379, 8000):
            stack.enter_context(clients.call(lambda port=port: socket.create_connection((NODE, port), 30)))
        output = preflight("--check", fails=True)
    assert "n1: Redis has no credentials, so 0.8.0 would refuse the clients" in output
    assert f"connected from public addresses ({CLIENT})" in output
    assert "DynamoDB has no credentials" not in output
    assert "Nothing was changed" in output

    output = preflight()
    assert "WARNING: n1: with 0.8.0, whoever logs in to the console with the metrics token" in output
    assert "WARNING: e1: its connections cannot be read" in output
    assert f"relied on being on a member's machine (Defragment from {NODE})" in output
