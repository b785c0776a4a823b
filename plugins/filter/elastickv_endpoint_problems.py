# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds mistakes in the settings of the endpoints before a host is contacted. Each is one line with the remedy."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_endpoint import (
    APIS,
    GROUP,
    PORTS,
    Groups,
    HostVars,
    client_names,
    is_ip,
    listen_address,
    machine_address,
    ports,
    setting,
    virtual_ip,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import drain_seconds
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import names, topology
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_variables import specs_of, value_problems

Node = Mapping[str, Any]


def problems(groups: Groups, hostvars: HostVars) -> list[str]:
    """Return the mistakes in the settings of the endpoints."""
    hosts = groups.get(GROUP, ())
    if not hosts:
        return []
    nodes, specs = topology(groups["elastickv"], hostvars), specs_of()
    found: list[str] = []
    for host in hosts:
        given = _given(hostvars[host])
        texts = value_problems(given, host, given, specs) or [f"{host}: {text}" for text in _values(host, hostvars)]
        found += texts or [f"{host}: {text}" for text in _beside_others(host, hosts, nodes, hostvars)]
    of_endpoints = {name for host in hosts for name in _given(hostvars[host])}
    return found + [
        f"{node['host']}: {name} has no effect on a node; set it for the group {GROUP}"
        for node in nodes
        for name in _given(hostvars[node["host"]])
        if name not in of_endpoints
    ]


def _given(own: Mapping[str, Any]) -> dict[str, Any]:
    return {name: own[name] for name in own if str(name).startswith(f"{GROUP}_")}


def _values(host: str, hostvars: HostVars) -> Iterator[str]:
    own = hostvars[host]
    listen = listen_address(own)
    if virtual_ip(own):
        if not is_ip(listen) or ipaddress.ip_address(listen).is_loopback or listen in ("0.0.0.0", "::"):
            yield (
                f'{GROUP}_virtual_ip is "{setting(own, "virtual_ip")}"; write a free IP address in the network of the '
                f"machines, without a port. A DNS name belongs into {GROUP}_names"
            )
        if own.get(f"{GROUP}_listen_address"):
            yield f"{GROUP}_listen_address has no effect with {GROUP}_virtual_ip; remove one of them"
    elif not is_ip(listen):
        yield f'{GROUP}_listen_address is "{listen}"; write an IP address without a port, such as 127.0.0.1'
    for name in client_names(host, hostvars)[:-1]:
        if not is_ip(name) and not re.fullmatch(r"[\w-]+(\.[\w-]+)*", name, re.ASCII):
            yield f'{GROUP}_names has "{name}"; write DNS names such as db.example.com, without a port'
    service = str(own.get(f"{GROUP}_service") or "").strip()
    if service and not re.fullmatch(r"elastickv-[\w-]{1,40}", service, re.ASCII):
        yield f'{GROUP}_service is "{service}"; write a name such as elastickv-shop, with this prefix'
    if not 0.5 <= float(setting(own, "check_seconds")) <= 60:
        yield f"{GROUP}_check_seconds is {setting(own, 'check_seconds')}; use a number from 0.5 to 60"
    if not 0 <= float(setting(own, "router_id")) <= 255:
        yield f"{GROUP}_router_id is {setting(own, 'router_id')}; use a number from 1 to 255"
    yield from _ports(own)


def _ports(own: Mapping[str, Any]) -> Iterator[str]:
    by_number: dict[int, str] = {}
    for port in ports(own):
        name, number = _variable(port), port["number"]
        if not 0 < number <= 65535:
            yield f"{name} is {number}; use a port from 1 to 65535, or 0 for none"
        elif by_number.setdefault(number, name) != name:
            yield f"{by_number[number]} and {name} are both {number}; use a different port for each"
    if not ports(own):
        yield f"all {len(PORTS)} ports of the endpoint are 0; open one, or remove the host from the group {GROUP}"


def _variable(port: Mapping[str, Any]) -> str:
    return f"{GROUP}_{port['api']}_{port['target']}_port"


def _beside_others(host: str, hosts: Sequence[str], nodes: Sequence[Node], hostvars: HostVars) -> Iterator[str]:
    own = hostvars[host]
    address, machine = machine_address(host, hostvars), str(own.get("elastickv_machine") or host)
    if shared := virtual_ip(own):
        for other in dict.fromkeys([*hosts, *(node["host"] for node in nodes)]):
            if machine_address(other, hostvars) == shared:
                yield f"{GROUP}_virtual_ip is {shared}, which is the address of {other}; choose a free address"
        first = next((other for other in hosts if virtual_ip(hostvars[other]) == shared), host)
        for name in ("router_id", *(f"{api}_{target}_port" for api, target in PORTS)):
            if str(setting(own, name)) != str(setting(hostvars[first], name)):
                yield f"{GROUP}_{name} differs from that of {first}, which has the same virtual IP; use one value"
    for node in nodes:
        if host == node["host"] or address == node["address"] or machine == node["machine"]:
            yield from _beside_node(own, node)


def _beside_node(own: Mapping[str, Any], node: Node) -> Iterator[str]:
    if any(port["api"] == "grpc" for port in ports(own)):
        yield (
            "the endpoint is on the machine of a node. Nodes trust this machine, so every gRPC client of the endpoint "
            f"could change the members; use another machine, or set {GROUP}_grpc_leader_port and "
            f"{GROUP}_grpc_ready_port to 0"
        )
    elif listen_address(own) in ("0.0.0.0", "::", node["address"]):
        taken = {int(node["raft" if api == "grpc" else api].rpartition(":")[2]) for api in APIS}
        for port in ports(own):
            if port["number"] in taken:
                yield f"{_variable(port)} is {port['number']}, which the node {node['id']} uses; choose another port"


def warnings(groups: Groups, hostvars: HostVars) -> list[str]:
    """Return what works, but is not advisable. The settings must have no `problems`."""
    hosts = groups.get(GROUP, ())
    if not hosts:
        return []
    found = []
    needed = 2 * max(float(setting(hostvars[host], "check_seconds")) for host in hosts)
    if any(drain_seconds(hostvars[node]) < needed for node in groups["elastickv"]):
        found.append(
            f"a node may stop before the endpoint has noticed it; set elastickv_drain_seconds to {needed:g} for the "
            "group elastickv"
        )
    zones = {node["zone"] for node in topology(groups["elastickv"], hostvars)}
    addresses = [virtual_ip(hostvars[host]) for host in hosts]
    for host, address in zip(hosts, addresses, strict=True):
        if address and addresses.count(address) == 1:
            found.append(f"only {host} has the virtual IP {address}, so the endpoint fails with it; add a second host")
        if (zone := ",".join(names(hostvars[host].get("elastickv_zone")))) and zone not in zones:
            found.append(f"no node is in the zone {zone} of {host}, so its endpoint prefers none")
    return found


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_endpoint_problems": problems, "_elastickv_endpoint_warnings": warnings}
