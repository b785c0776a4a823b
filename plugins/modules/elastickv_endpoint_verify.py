#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_endpoint_verify
short_description: Verify an Elastickv endpoint from its own machine
description:
  - Checks that HAProxy reaches the nodes that run and knows the leader. Then sends a request to each port, and with TLS
    checks that the certificate has each name of the endpoint.
  - In check mode, it writes no key.
options:
  endpoint: {description: The result of the internal filter C(_elastickv_endpoint)., type: dict, required: true}
  key: {description: The Redis key to write. It expires after five minutes., type: str, required: true}
  password: {description: "Redis password. Without it, a node that asks for one counts as reached.", type: str}
  wait: {description: How many seconds the endpoint may need to find the nodes., type: int, default: 30}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Verify the endpoint
  elastickv.cluster.elastickv_endpoint_verify:
    endpoint: "{{ inventory_hostname | elastickv.cluster._elastickv_endpoint(groups, hostvars) }}"
    key: elastickv:health
"""

RETURN = r"""
virtual_ip: {description: The virtual IP address if this machine has it; else empty., type: str, returned: success}
"""

import os
import socket
import ssl
import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_haproxy as haproxy
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_addresses import interfaces
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_redis import Redis, RedisError


class Problem(Exception):
    """The message is for the operator."""


def check_nodes(module: AnsibleModule, endpoint: dict[str, Any], directory: str) -> None:
    _code, output, error = module.run_command([f"{directory}/status"])
    if error:
        raise Problem(error.strip())
    states = {words[0]: words[2] for words in (line.split(None, 2) for line in output.splitlines())}
    for node in endpoint["nodes"]:
        if node["id"] not in states:
            raise Problem(f"HAProxy does not know the node {node['id']}; run site.yml")
        if node["running"] and states[node["id"]].startswith("silent"):
            raise Problem(
                f"for HAProxy, {node['id']} is {states[node['id']]}. This machine must reach the port {node['grpc']} "
                f"of {node['address']}; with the firewall, it must connect from {endpoint['machine']} "
                "(elastickv_address), and site.yml must have run for the nodes"
            )
    if sum(state.startswith("leader") for state in states.values()) != 1:
        raise Problem(f"HAProxy does not find one leader: {'; '.join(output.splitlines())}")


def context(endpoint: dict[str, Any], directory: str, protocol: str = "") -> ssl.SSLContext | None:
    if not endpoint["tls"]:
        return None
    tls = ssl.create_default_context(cafile=f"{directory}/ca.crt")
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13 would refuse certificates that nodes accept
    tls.load_cert_chain(f"{directory}/client.pem")
    tls.set_alpn_protocols([protocol] if protocol else [])
    return tls


def connect(address: str, port: int, tls: ssl.SSLContext | None, name: str) -> socket.socket:
    connection = socket.create_connection((address, port), 10)
    return tls.wrap_socket(connection, server_hostname=name) if tls else connection


def expect(connection: socket.socket, request: bytes, beginning: bytes, end: bytes) -> None:
    """Send the request, and check what follows `beginning` in the answer."""
    with connection:
        connection.sendall(request)
        answer = b""
        while len(answer.partition(beginning)[2]) < len(end) and (more := connection.recv(4096)):
            answer += more
    if beginning + end not in answer:
        raise Problem(f"the answer is {answer[-100:]!r}" if answer else "the connection was closed")


def use_redis(module: AnsibleModule, client: Redis, target: str) -> None:
    p = module.params
    try:
        client.call(*(["AUTH", p["password"]] if p["password"] else ["PING"]))
    except RedisError as error:
        if str(error).startswith("NOAUTH"):
            return
        raise
    if target == "leader" and "role:master" not in str(client.call("INFO", "replication")):
        raise Problem("the node is not the leader")
    if not module.check_mode:
        client.call("SET", p["key"], "ok", "EX", "300")
        if (value := client.call("GET", p["key"])) != "ok":
            raise Problem(f'GET returned "{value}" instead of "ok"')


def check_port(module: AnsibleModule, endpoint: dict[str, Any], directory: str, port: dict[str, Any]) -> None:
    address, number = endpoint["names"][-1], port["number"]
    tls = context(endpoint, directory, "h2" if port["api"] == "grpc" else "")
    for name in endpoint["names"] if tls else ():
        connect(address, number, tls, name).close()
    if port["api"] == "redis":
        with Redis(address, number, tls) as client:
            use_redis(module, client, port["target"])
    elif port["api"] == "dynamo":
        expect(
            connect(address, number, tls, address), b"GET / HTTP/1.1\r\nHost: endpoint\r\n\r\n", b"HTTP/1.1 ", b"200"
        )
    else:
        request = haproxy.health_request(haproxy.HEALTH_SERVICES[port["target"]])
        answer, serving = bytes.fromhex(haproxy.HEALTH_ANSWER), bytes.fromhex(haproxy.SERVING)
        expect(connect(address, number, tls, address), request, answer, serving)


def check(module: AnsibleModule, endpoint: dict[str, Any], directory: str) -> None:
    check_nodes(module, endpoint, directory)
    for port in endpoint["ports"]:
        try:
            check_port(module, endpoint, directory, port)
        except (OSError, RedisError, Problem) as error:
            place = haproxy.socket_address(endpoint["names"][-1], port["number"])
            raise Problem(f"{place} (elastickv_endpoint_{port['api']}_{port['target']}_port): {error}") from None


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "endpoint": {"type": "dict", "required": True},
            "key": {"type": "str", "required": True, "no_log": False},
            "password": {"type": "str", "no_log": True},
            "wait": {"type": "int", "default": 30},
        },
        supports_check_mode=True,
    )
    endpoint = module.params["endpoint"]
    directory = f"/etc/{endpoint['service']}"
    if not os.path.exists(f"{directory}/haproxy.cfg"):
        module.fail_json(msg="This machine has no endpoint yet; run site.yml")
    deadline = time.monotonic() + module.params["wait"]
    while True:
        try:
            check(module, endpoint, directory)
            break
        except Problem as problem:
            if time.monotonic() > deadline:
                module.fail_json(msg=f"The endpoint does not work: {problem}")
            time.sleep(0.5)
    address = endpoint["virtual_ip"]
    # Ansible would mask a short password wherever it occurs in the address.
    module.no_log_values.clear()
    module.params["password"] = None
    module.exit_json(changed=False, virtual_ip=address if address and address in interfaces(module) else "")


if __name__ == "__main__":
    main()
