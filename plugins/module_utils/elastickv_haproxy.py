# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Writes the configuration of HAProxy for an endpoint. docs/decisions/0121-endpoint.md has the reasons."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import PRIVATE_NETWORKS, public

Endpoint = Mapping[str, Any]
"""A result of the filter _elastickv_endpoint, in which all addresses are IP addresses."""

APIS = ("redis", "dynamo", "grpc")
HEALTH_SERVICES = {"ready": "", "leader": "quis.RaftLeader"}
"""Where a port leads, and the name by which the gRPC health service of a node says whether that is this node."""

HEALTH_ANSWER = "000007000000000001" + "0000000002" + "08"
"""The HTTP/2 frame with a HealthCheckResponse, without its last byte, which is the status."""
SERVING = "01"

GENERAL = """\
# Ansible writes this file. docs/endpoint.md of Elastickv describes it.
global
    stats socket {runtime}/haproxy.sock mode 600 level operator{owner}
    setenv ELASTICKV_ENDPOINT_SOCKET {runtime}/haproxy.sock
    lua-load {directory}/endpoint.lua
    # After a start or a reload, all nodes are checked at once.
    max-spread-checks 1ms
{user}
defaults
    mode tcp
    # The longest time that HAProxy allows. TCP keepalive finds clients that are gone, and keeps firewalls open.
    timeout client 24d
    timeout server 24d
    option tcpka
    clitcpka-idle 30s
    clitcpka-intvl 10s
    clitcpka-cnt 3
    srvtcpka-idle 30s
    # A connection that a node refuses or ignores is made to another node, and the client does not notice it.
    timeout connect {check_ms}ms
    retries 5
    option redispatch 1
"""

CHECKS = """
# Asks the gRPC health service for "{service}". A node that answers SERVING is UP. With another answer it is NOLB: it
# gets no new connections, but keeps those that it has. Only a node that does not answer is DOWN.
backend {target}
    option tcp-check
    tcp-check connect default linger
    tcp-check send-binary {request}
    tcp-check expect binary {answer}
    tcp-check expect min-recv 0 error-status L7OKC binary {answer}{serving}
    timeout check {answer_ms}ms
    default-server check inter {check_ms}ms fastinter 100ms rise 1 {options}
"""

MACHINES = """
# The machine of a busy node still accepts connections. So endpoint.lua can give up one that does not much sooner.
backend machine
    option tcp-check
    tcp-check connect default linger
    default-server check inter {half_ms}ms fastinter 100ms rise 1 fall 3
"""


def socket_address(address: str, port: int) -> str:
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def health_request(service: str) -> bytes:
    """Return all that an HTTP/2 client sends to call grpc.health.v1.Health/Check."""

    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload

    def text(value: str) -> bytes:
        return bytes([len(value)]) + value.encode()

    headers = {":method": "POST", ":scheme": "http", ":path": "/grpc.health.v1.Health/Check", ":authority": "endpoint"}
    headers |= {"content-type": "application/grpc", "te": "trailers"}
    message = b"\x0a" + text(service) if service else b""
    data, header_block, settings, end_stream, end_headers = 0, 1, 4, 1, 4
    return (
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        + frame(settings, 0, 0, b"")
        + frame(header_block, end_headers, 1, b"".join(b"\0" + text(name) + text(headers[name]) for name in headers))
        + frame(data, end_stream, 1, len(message).to_bytes(5, "big") + message)
    )


def configuration(endpoint: Endpoint, directory: str, runtime: str, user: str = "") -> str:
    """Return haproxy.cfg. `directory` has endpoint.lua, and client.pem for TLS. `runtime` gets HAProxy's socket."""
    check_ms = round(endpoint["check_seconds"] * 1000)
    account = f"    user {user}\n    group {user}\n" if user else ""
    owner = f" user {user}" if user else ""
    parts = [GENERAL.format(directory=directory, runtime=runtime, user=account, owner=owner, check_ms=check_ms)]
    # HAProxy gives a TLS handshake only one interval, which a busy node often misses. So more checks may fail then.
    # A check sends no secret, and clients verify the certificates themselves. So no change of the CA stops the checks.
    with_tls = f"fall 10 check-ssl check-alpn h2 verify none crt {directory}/client.pem"
    common = {"check_ms": check_ms, "answer_ms": 2 * check_ms, "answer": HEALTH_ANSWER, "serving": SERVING}
    common["options"] = with_tls if endpoint["tls_checks"] else "fall 2"
    servers = [f"    server {node['id']} {_address(node, 'grpc')}\n" for node in endpoint["nodes"]]
    for target, service in HEALTH_SERVICES.items():
        parts.append(CHECKS.format(target=target, service=service, request=health_request(service).hex(), **common))
        parts += servers
    parts += [MACHINES.format(half_ms=check_ms // 2), *servers]
    for api in APIS:
        if ports := [port for port in endpoint["ports"] if port["api"] == api]:
            parts += [_section(_frontend(endpoint, port)) for port in ports]
            parts += [_section(_backend(endpoint["nodes"], api, target)) for target in HEALTH_SERVICES]
    return "".join(parts)


def _section(lines: Sequence[str]) -> str:
    return "\n" + "\n    ".join(lines) + "\n"


def _address(node: Mapping[str, Any], api: str) -> str:
    return socket_address(node["address"], node[api])


def _frontend(endpoint: Endpoint, port: Mapping[str, Any]) -> list[str]:
    api, target = port["api"], port["target"]
    # With `transparent`, HAProxy also listens while the other machine has the virtual IP address.
    bind = socket_address(endpoint["listen"], port["number"]) + (" transparent" if endpoint["virtual_ip"] else "")
    lines = [f"frontend {api}_{target}_port", f"bind {bind}"]
    if api == "redis" and endpoint["listen"] not in ("127.0.0.1", "::1"):
        lines.append("# A blocked client whose machine is gone would take an element with it. Nodes wait 8 s, too.")
        lines += ["clitcpka-idle 2s", "clitcpka-intvl 1s", "clitcpka-cnt 6"]
    if endpoint["admitted"]:
        lines.append("# The firewall of the nodes only sees this machine, so its rules apply here.")
        lines += [f"acl admitted src {network}" for network in endpoint["admitted"][api]]
        lines.append("tcp-request connection reject unless admitted")
    if api in endpoint["open_apis"]:
        lines.append("# This API has no credentials, and the nodes cannot see that a client has a public address.")
        lines += [f"acl private src {network}" for network in (*PRIVATE_NETWORKS, *public(endpoint["trusted"]))]
        lines.append("tcp-request connection reject unless private")
    lines.append("tcp-request inspect-delay 10s")
    if target == "leader":
        lines.append("tcp-request content lua.wait_for_leader unless { nbsrv(leader) eq 1 }")
        lines.append(f"use_backend {api}_leader if {{ nbsrv(leader) gt 0 }}")
    else:
        lines.append("tcp-request content lua.wait_for_node if { nbsrv(ready) eq 0 }")
        lines.append("# With full disks no node is ready, but clients can still read and delete.")
        lines.append(f"use_backend {api}_leader if {{ nbsrv(ready) eq 0 }} {{ nbsrv(leader) gt 0 }}")
    return [*lines, f"default_backend {api}_ready"]


def _backend(nodes: Sequence[Mapping[str, Any]], api: str, target: str) -> list[str]:
    lines = [f"backend {api}_{target}", "default-server on-marked-down shutdown-sessions"]
    if target == "ready":
        lines += ["balance leastconn", "option allbackups", "# Without a majority, a node can at least say so."]
        lines += [f"use-server {node['id']} if {{ nbsrv(ready) eq 0 }}" for node in nodes]
    for node in nodes:
        backup = " backup" if target == "ready" and not node["preferred"] else ""
        lines.append(f"server {node['id']} {_address(node, api)} track {target}/{node['id']}{backup}")
    return lines
