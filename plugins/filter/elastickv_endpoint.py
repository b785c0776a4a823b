# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Derives the settings of the endpoints from the inventory, and what the nodes and the applications need to know."""

from __future__ import annotations

import ipaddress
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_cluster_name import inventory_suffix
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_open_apis import is_protected, is_set, open_apis
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_tls import running_tls_mode
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import bracketed, names, topology
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import APIS

Groups = Mapping[str, Sequence[str]]
HostVars = Mapping[str, Any]

GROUP = "elastickv_endpoint"
DEFAULTS = {
    "virtual_ip": "",
    "listen_address": "127.0.0.1",
    "names": [],
    "redis_leader_port": 6379,
    "redis_ready_port": 6380,
    "dynamo_leader_port": 8000,
    "dynamo_ready_port": 8001,
    "grpc_leader_port": 50051,
    "grpc_ready_port": 50052,
    "check_seconds": 1,
    "interface": "",
    "router_id": 0,
}
"""Copies of the role's defaults, without the prefix, for hosts that are not part of the play. A test compares them."""

PORTS = [(api, target) for api in APIS for target in ("leader", "ready")]


def setting(own: Mapping[str, Any], name: str) -> Any:
    value = own.get(f"{GROUP}_{name}")
    return DEFAULTS[name] if value is None or str(value).strip() == "" else value


def service(host: str, groups: Groups, hostvars: HostVars) -> str:
    given = str(hostvars[host].get(f"{GROUP}_service") or "").strip()
    return given or f"elastickv{inventory_suffix(groups, hostvars)}-endpoint"


def machine_address(host: str, hostvars: HostVars) -> str:
    own = hostvars[host]
    return str(own.get("elastickv_address") or own.get("ansible_host") or host)


def virtual_ip(own: Mapping[str, Any]) -> str:
    """Return the address without the length of a prefix, which people are used to from keepalived."""
    return str(setting(own, "virtual_ip")).strip().partition("/")[0].strip("[]")


def listen_address(own: Mapping[str, Any]) -> str:
    address = virtual_ip(own) or str(setting(own, "listen_address")).strip().strip("[]")
    return {"localhost": "127.0.0.1", "*": "0.0.0.0"}.get(address, address)


def ports(own: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the ports that are open."""
    numbers = {(api, target): int(float(setting(own, f"{api}_{target}_port"))) for api, target in PORTS}
    return [{"api": api, "target": target, "number": number} for (api, target), number in numbers.items() if number]


def client_names(host: str, hostvars: HostVars) -> list[str]:
    """Return the DNS names at which clients reach the endpoint of this host, and last its address."""
    own = hostvars[host]
    listen = listen_address(own)
    address = machine_address(host, hostvars) if listen in ("0.0.0.0", "::") else listen
    return [*(name.removeprefix("DNS:").removeprefix("IP:") for name in names(setting(own, "names"))), address]


def tls_mode(own: Mapping[str, Any]) -> str:
    """Return the value of --tls that the inventory wants for a node."""
    if not is_set(own, "elastickv_tls"):
        return "off"
    return "require" if is_set(own, "elastickv_tls_required", default=True) else "prefer"


def endpoint(
    host: str, groups: Groups, hostvars: HostVars, joining: Iterable[str] = (), leaving: Iterable[str] = ()
) -> dict[str, Any]:
    """Return the settings of the endpoint on this host, for the modules. The hosts in `joining` are about to become
    members, and those in `leaving` still belong to a former cluster."""
    own, first = hostvars[host], hostvars[groups["elastickv"][0]]
    address, listen = virtual_ip(own), listen_address(own)
    sharing = [other for other in groups[GROUP] if virtual_ip(hostvars[other]) == address] if address else [host]
    machines = [machine_address(other, hostvars) for other in sharing]
    inventory = topology(groups["elastickv"], hostvars)
    is_local = ipaddress.ip_address(listen).is_loopback
    trusted = [*(node["address"] for node in inventory), *machines, listen]
    trusted = [source for source in trusted if source not in ("0.0.0.0", "::")]
    return {
        "service": service(host, groups, hostvars),
        "listen": listen,
        "names": client_names(host, hostvars),
        "ports": ports(own),
        "nodes": _nodes(own, inventory, hostvars, set(joining), set(leaving)),
        "check_seconds": float(setting(own, "check_seconds")),
        "tls": tls_mode(first) != "off",
        "tls_checks": _checks_use_tls(groups["elastickv"], hostvars),
        "admitted": {} if is_local else _admitted(first, trusted),
        "protected": is_protected(first) and not is_local,
        "open_apis": [] if is_local else open_apis(first),
        "trusted": trusted,
        "virtual_ip": address,
        "machine": machine_address(host, hostvars),
        "peers": [machine_address(other, hostvars) for other in sharing if other != host],
        "priority": max(1, 200 - 10 * sharing.index(host)),
        "interface": str(setting(own, "interface")),
        "router_id": int(float(setting(own, "router_id"))) or ipaddress.ip_address(listen).packed[-1] or 255,
    }


def _nodes(
    own: Mapping[str, Any],
    inventory: Sequence[Mapping[str, Any]],
    hostvars: HostVars,
    joining: set[str],
    leaving: set[str],
) -> list[dict[str, Any]]:
    """Leave out hosts that are no members: after a recovery, they may return and continue the former cluster."""
    statuses = (hostvars[node["host"]].get("_elastickv_status") for node in inventory)
    status: Mapping[str, Any] = next(filter(None, statuses), {})
    members = {member["id"] for member in status.get("members", ())}
    nodes = [node for node in inventory if not members or node["id"] in members or node["host"] in joining]
    nodes = [node for node in nodes if node["host"] not in leaving]
    zone = ",".join(names(own.get("elastickv_zone")))
    preferred = [node for node in nodes if zone and node["zone"] == zone] or [n for n in nodes if not n["learner"]]
    return [
        {
            "id": node["id"],
            "address": node["address"],
            **{api: int(node["raft" if api == "grpc" else api].rpartition(":")[2]) for api in APIS},
            "preferred": node in preferred,
            "running": node["id"] in status.get("answering", ()),
        }
        for node in nodes
    ]


def _running_modes(hosts: Sequence[str], hostvars: HostVars) -> set[str]:
    containers = ((hostvars[host].get("_elastickv_host") or {}).get("container") or {} for host in hosts)
    return {running_tls_mode(container) for container in containers if container.get("running")}


def _checks_use_tls(hosts: Sequence[str], hostvars: HostVars) -> bool:
    """The checks must work with the nodes as they are, and as they will be. Between off and require, both kinds do."""
    modes = _running_modes(hosts, hostvars)
    return "off" not in modes and "require" in modes | {tls_mode(hostvars[hosts[0]])}


def tls_changes(groups: Groups, hostvars: HostVars) -> bool:
    """Report whether a running node has another value of --tls than the inventory."""
    return bool(_running_modes(groups["elastickv"], hostvars) - {tls_mode(hostvars[groups["elastickv"][0]])})


def _admitted(node: Mapping[str, Any], machines: Sequence[str]) -> dict[str, list[str]]:
    """Return who may use each API according to the firewall of the nodes; nothing if there is no firewall."""
    if not is_set(node, "elastickv_firewall_enabled"):
        return {}

    def networks(kind: str) -> list[str]:
        return [
            str(ipaddress.ip_network(network, strict=False))
            for network in names(node.get(f"elastickv_firewall_{kind}"))
        ]

    admins = ["127.0.0.1", *machines, *networks("admin_networks")]
    clients = admins + networks("client_networks")
    return {"redis": clients, "dynamo": clients, "grpc": admins}


def machine_addresses(groups: Groups, hostvars: HostVars) -> list[str]:
    """Return the addresses from which the endpoints connect to the nodes."""
    return list(dict.fromkeys(machine_address(host, hostvars) for host in groups.get(GROUP, ())))


def certificate_names(groups: Groups, hostvars: HostVars) -> list[str]:
    """Return what the certificates of the nodes need for the clients of the endpoints, which pass TLS through."""
    found = dict.fromkeys(name for host in groups.get(GROUP, ()) for name in client_names(host, hostvars))
    return [f"{'IP' if is_ip(name) else 'DNS'}:{name}" for name in found]


def is_ip(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def url_lines(hosts: Sequence[str], groups: Groups, hostvars: HostVars) -> list[str]:
    """Return the URLs for applications, once for all hosts that have the same. They contain no password."""
    node = hostvars[groups["elastickv"][0]]
    s = "s" if tls_mode(node) != "off" else ""
    login = ":PASSWORD@" if node.get("elastickv_redis_password") else ""
    forms = {"redis": f"redis{s}://{login}{{}}/0", "dynamo": f"http{s}://{{}}", "grpc": "{}"}
    hosts_of: dict[tuple[bool, tuple[str, ...]], list[str]] = {}
    for host in hosts:
        name = bracketed(client_names(host, hostvars)[0])
        urls = [(port, forms[port["api"]].format(f"{name}:{port['number']}")) for port in ports(hostvars[host])]
        lines = tuple(
            f"  {APIS[port['api']] + (', the leader' if port['target'] == 'leader' else ', any ready node'):26}{url}"
            for port, url in urls
        )
        hosts_of.setdefault((ipaddress.ip_address(listen_address(hostvars[host])).is_loopback, lines), []).append(host)
    return [
        line
        for (is_local, lines), same in hosts_of.items()
        for line in (
            f"Give these URLs to {'the applications on ' + ', '.join(same) if is_local else 'applications'}:",
            *lines,
        )
    ]


def proof_address(clients_on: str, groups: Groups, hostvars: HostVars) -> str:
    """Return the Redis address of an endpoint that clients on this host can reach; empty if there is none."""
    for host in sorted(groups.get(GROUP, ()), key=lambda host: host != clients_on):
        own = hostvars[host]
        is_there = host == clients_on or (clients_on == "localhost" and own.get("ansible_connection") == "local")
        redis = [port["number"] for port in ports(own) if port["api"] == "redis"]
        if redis and (is_there or not ipaddress.ip_address(listen_address(own)).is_loopback):
            return f"{bracketed(client_names(host, hostvars)[-1])}:{redis[0]}"
    return ""


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_endpoint": endpoint,
            "_elastickv_endpoint_addresses": machine_addresses,
            "_elastickv_endpoint_certificate_names": certificate_names,
            "_elastickv_endpoint_proof_address": proof_address,
            "_elastickv_endpoint_tls_changes": tls_changes,
            "_elastickv_endpoint_urls": url_lines,
        }
