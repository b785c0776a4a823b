"""Tests the inventory of `make cluster` with five containers on this machine.

All playbooks run with -vvvv, and no secret of the cluster may appear in their output, in the process list, in the logs
of the nodes or in `docker inspect`.

The Molecule scenarios test a second run, check mode, drills, separate machines, registries and faults.
"""

from __future__ import annotations

import json
import re
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import boto3
import pytest
import redis
import yaml
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from redis.backoff import NoBackoff
from redis.retry import Retry

from tests.ansible.leaks import ProcessLists, leaks
from tests.ansible.local_containers import (
    NODES,
    PLAYBOOK,
    assert_nothing_is_left,
    containers,
    copy_inventory,
    docker_with_image,
    ip,
    run,
    says,
)
from tests.kit.clients.programs import redis_cli

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]

OLD = {"elastickv_redis_password": "planted-password-old", "elastickv_dynamo_credentials": {"old": "planted-key-old"}}
NEW = {"elastickv_redis_password": "planted-password-new", "elastickv_dynamo_credentials": {"new": "planted-key-new"}}
BOTH = {
    "elastickv_redis_password": "planted-password-new",
    "elastickv_redis_previous_passwords": ["planted-password-old"],
    "elastickv_dynamo_credentials": {"old": "planted-key-old", "new": "planted-key-new"},
}
ONCE = Retry(NoBackoff(), 0)
TOKEN = {"elastickv_metrics_token": "planted-token"}
SECRETS = ["planted-password-old", "planted-password-new", "planted-key-old", "planted-key-new", "planted-token"]
"""No other test may use them: the command lines of all processes are searched, and tests run side by side."""


class Site:
    """An inventory with TLS and secrets, whose playbooks must not show the secrets."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.inventory = copy_inventory(root)
        settings = self.inventory / "group_vars" / "elastickv.yml"
        tls = {"elastickv_tls": True, "elastickv_tls_authority": f"{root}/authority"}
        self.authority = f"{root}/authority/ca.crt"
        self.settings = yaml.safe_load(settings.read_text()) | tls
        self.configure(OLD)

    def configure(self, secrets: dict[str, Any]) -> None:
        """Change the secrets in the inventory."""
        file = self.inventory / "group_vars" / "elastickv.yml"
        file.write_text(yaml.safe_dump(self.settings | TOKEN | secrets))

    def play(self, playbook: str, check: bool = True, **variables: Any) -> str:
        secrets = [*SECRETS, *self.cluster_secrets()]
        with ProcessLists(secrets) as processes:
            output = run(
                PLAYBOOK, "-vvvv", "-i", str(self.inventory), playbook, "-e", json.dumps(variables), check=check
            )
        secrets = [*SECRETS, *self.cluster_secrets()]
        assert processes.found == set()
        assert [line for line in output.splitlines() if leaks(secrets, line)] == []
        return output

    def cluster_secrets(self) -> list[str]:
        """The secret of the cluster, and the private keys."""
        found = [json.loads(file.read_text())["cluster_secret"] for file in self.root.glob("data/n1/identity.json")]
        keys = [*self.root.glob("config/*/tls/node.key"), self.root / "authority" / "ca.key"]
        return found + [file.read_text().splitlines()[1] for file in keys if file.exists()]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with docker_with_image():
        yield Site(tmp_path_factory.mktemp("site"))


def load(
    authority: str, node: str, stop: threading.Event, password: str, key: str, secret: str
) -> tuple[int, list[str]]:
    """Send requests until `stop` is set, half of them over new connections. Return their number and the errors."""
    errors, count = [], 0
    dynamo = boto3.client(
        "dynamodb",
        endpoint_url=f"https://{ip(node)}:8000",
        verify=authority,
        region_name="us-east-1",
        aws_access_key_id=key,
        aws_secret_access_key=secret,
        config=Config(retries={"total_max_attempts": 1}),
    )
    connect = partial(redis.Redis, ip(node), password=password, retry=ONCE, ssl=True, ssl_ca_certs=authority)
    with connect() as kept:
        while not stop.wait(0.02):
            count += 1
            try:
                kept.incr("load")
                with connect() as fresh:
                    fresh.incr("load")
                dynamo.list_tables()
            except (redis.RedisError, BotoCoreError, ClientError) as error:
                errors.append(f"{node} {key}: {error!r}")
    return count, errors


@contextmanager
def clients(site: Site, password: str, key: str, secret: str) -> Iterator[None]:
    """Use two nodes with these credentials as long as the context manager is open. No request may fail."""
    stop = threading.Event()
    with ThreadPoolExecutor(2) as pool:
        running = [pool.submit(load, site.authority, node, stop, password, key, secret) for node in ("n1", "n5")]
        try:
            yield
        finally:
            stop.set()
        for client in running:
            count, errors = client.result()
            assert count > 0
            assert errors == []


def test_a_cluster_from_nothing_to_nothing(site: Site) -> None:
    # Create and verify the cluster.
    report = site.root / "status.json"
    output = site.play("site.yml", elastickv_report_file=str(report))
    assert says(output, "5 nodes answer, the members match the inventory")
    assert re.search(r"n\d is the leader in term \d+; 5 of 5 nodes answer; 2 more may fail", output)
    first = containers()
    assert {one["State"]["Status"] for one in first.values()} == {"running"}
    for one in first.values():
        assert one["HostConfig"]["RestartPolicy"]["Name"] == "unless-stopped"
        assert one["HostConfig"]["NetworkMode"] == "host"
        assert "--raftBootstrap" not in one["Args"], "the cluster is founded once and the flags are taken away"
    before = json.loads(report.read_text())
    assert len(before["members"]) == 5

    # Passwords and access keys are added while clients use the old ones.
    site.configure(BOTH)
    with clients(site, "planted-password-old", "old", "planted-key-old"):
        output = site.play("playbooks/rotate.yml")
    assert says(output, "Valid are the current Redis password, 1 previous Redis password, the access key new")

    # The old ones are removed while clients use the new ones. This run of site.yml changes nothing else.
    site.configure(NEW)
    with clients(site, "planted-password-new", "new", "planted-key-new"):
        output = site.play("site.yml", elastickv_report_file=str(report))
    assert says(output, "5 nodes answer, the members match the inventory")
    assert "WRONGPASS" in redis_cli(ip("n5"), 6379, "--tls", "--cacert", site.authority, "AUTH", "planted-password-old")
    after = json.loads(report.read_text())
    for value in ("leader", "term", "cluster_id"):
        assert after[value] == before[value]
    for node, one in containers().items():
        assert (one["Id"], one["State"]["StartedAt"]) == (first[node]["Id"], first[node]["State"]["StartedAt"])
        logs = run("docker", "logs", one["Name"].lstrip("/"))
        assert leaks([*SECRETS, *site.cluster_secrets()], json.dumps(one) + logs) == []

    # The archives for a support request have the logs and the settings of all nodes, without secrets.
    site.play("playbooks/bundle.yml", elastickv_bundle_path=str(site.root / "bundles"))
    for node in NODES:
        (archive,) = site.root.glob(f"bundles/*/{node}.tar.gz")
        subprocess.run(["tar", "-xf", archive.name], cwd=archive.parent, check=True)
        bundle = {file.name: file.read_text() for file in (archive.parent / node).iterdir()}
        assert '"message": "' in bundle["log.txt"]
        assert "--raftId" in bundle["container.json"]
        assert json.loads(bundle["status.json"])["leader"] == after["leader"]
        assert leaks([*SECRETS, *site.cluster_secrets()], json.dumps(bundle)) == []

    # Clients notice when all nodes are stopped, so the proof fails.
    proofs = site.root / "proofs"
    output = site.play("playbooks/stop.yml", check=False, elastickv_proof=True, elastickv_proof_report_path=str(proofs))
    assert says(output, "Clients noticed more than the limits allow")
    (proof,) = proofs.glob("*/report.json")
    told = json.loads(proof.read_text())
    assert told["requests"]["first_attempt"]
    assert told["requests"]["failed"]
    assert told["verdict"]["verdict"] == "linearizable"
    assert (proof.parent / "report.html").stat().st_size > 10_000

    # With the cluster ID, the data is removed, too.
    site.play("playbooks/cleanup.yml", elastickv_cleanup_data=True, elastickv_cleanup_cluster_id=before["cluster_id"])
    assert_nothing_is_left(site.root)
