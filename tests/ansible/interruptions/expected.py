"""Compares what the nodes really do with the result of an undisturbed playbook."""

from __future__ import annotations

import json
import socket
import ssl

from tests.ansible.interruptions.site import HOSTS, Failure, Site, docker
from tests.ansible.plugins import module


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"{what}: {found}, but expected {wanted}")


def check(site: Site) -> None:
    nodes = ",".join(f"{host}={site.address(host)}:50051" for host in site.members)
    # The program fails unless the cluster is healthy, and all nodes have the same data.
    words = ["status", "--json", "--digest", f"--nodes={nodes}", "--wait=30s", "--stable=0s"]
    status = json.loads(site.program(site.members[0], *words))
    members = {member["id"]: member["suffrage"] for member in status["members"]}
    expect("the members", members, dict.fromkeys(site.members, "voter"))
    containers = docker("ps", "--all", "--format={{.Names}}").decode().split()
    expect("the containers", [host for host in HOSTS if site.container(host) in containers], sorted(site.members))
    for host in site.members:
        marker = site.config_path(host) / "cluster.json"
        found = json.loads(marker.read_bytes())["cluster_id"] if marker.exists() else None
        expect(f"the marker of {host}", found, status["cluster_id"])
        flags = json.loads(docker("inspect", "--format={{json .Args}}", site.container(host)))
        changing = [flag for flag in flags if flag.startswith(("--logLevel", "--raftBootstrap"))]
        expect(f"the flags of {host}", changing, [f"--logLevel={site.log_level}"])
        _check_access(site, host)
        with site.client(host) as client:
            data = {key: client.get(key) for key in client.scan_iter("key-*", 1000)}
        expect(f"the data that differs on {host}", data.items() ^ site.data.items(), set())


def _check_access(site: Site, host: str) -> None:
    address, tls = site.address(host), ssl.create_default_context(cafile=site.authority / "ca.crt")
    for name in (*site.names, "localhost", "127.0.0.1"):
        with (
            socket.create_connection((address, 6379), 30) as plain,
            tls.wrap_socket(plain, server_hostname=name) as ours,
        ):
            served = ssl.DER_cert_to_PEM_cert(ours.getpeercert(binary_form=True) or b"")
        expect(f"{host} serves its file", served == (site.config_path(host) / "tls" / "node.crt").read_text(), True)
    access = module("elastickv_access")
    for secret in (site.secret, *site.former_secrets[-1:]):
        accepted = (
            access.accepts_password(address, 6379, secret, tls),
            access.accepts_key(address, 8000, "app", secret, tls),
        )
        expect(f"{host} accepts {secret} for Redis and DynamoDB", accepted, (secret == site.secret,) * 2)
