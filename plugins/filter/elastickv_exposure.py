# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds the places at which an inventory offers an API without credentials to public clients, which it would refuse."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_endpoint import (
    GROUP,
    Groups,
    HostVars,
    listen_address,
    machine_address,
    ports,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_open_apis import flag_value, is_set, open_apis
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import names
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import (
    APIS,
    STORED,
    listed,
    public,
    remedies,
)
from jinja2 import pass_context

Facts = Mapping[str, Mapping[str, Any]]
"""The results of elastickv_host, by host."""

NETWORKS = {"elastickv_firewall_client_networks": ("redis", "dynamo"), "elastickv_firewall_admin_networks": tuple(APIS)}
"""The APIs to which the firewall admits the networks of each variable."""


class Exposure(NamedTuple):
    host: str
    apis: Sequence[str]
    what: str
    """Continues the words "Redis without credentials"."""
    remedy: str


@pass_context
def exposures(own: Any, facts: Facts, groups: Groups, hostvars: HostVars, restoring: bool) -> dict[str, list[str]]:
    """Return the `problems` of the present host, and `notices` about APIs whose credentials cannot be known now. The
    first host also gets those of the endpoints."""
    needed = needed_credentials(facts)
    apis = open_apis(own, needed)
    unknown = set(APIS) if flag_value(own, "config") else set()
    if restoring:  # the backup has the credentials
        unknown.update(STORED)
    elif any(map(_is_member, facts.values())):
        unknown.update(api for api in STORED if api not in needed)
    found: dict[str, list[str]] = {"problems": [], "notices": []}
    for host, exposed, what, remedy in _all(own, facts, groups, hostvars) if apis else ():
        if certain := [api for api in apis if api in exposed and api not in unknown]:
            found["problems"].append(
                f"{host}: {listed(certain)} without credentials {what}; {remedies(certain, remedy)}"
            )
        if possible := [api for api in apis if api in exposed and api in unknown]:
            found["notices"].append(
                f"{host}: it is not known whether there are credentials for {listed(possible)}. An API without them "
                f"{what}; {remedies(possible, remedy)}"
            )
    return found


def _is_member(seen: Mapping[str, Any]) -> bool:
    return bool(seen.get("data", {}).get("state") == "member")


def needed_credentials(facts: Facts) -> dict[str, bool]:
    """Return whether each API needs credentials, as far as running members have said so."""
    answers = [
        (api, answer)
        for seen in facts.values()
        if _is_member(seen)
        for api, answer in seen.get("needs_credentials", {}).items()
        if answer is not None
    ]
    return {api: all(answer for other, answer in answers if other == api) for api, _answer in answers}


def addresses_of(hosts: Iterable[str], hostvars: HostVars, facts: Facts) -> list[str]:
    """Return the addresses of machines. A name has those that any node has found for it."""
    return [address for host in hosts for address in _resolved(machine_address(host, hostvars), facts.values())]


def _resolved(name: str, facts: Iterable[Mapping[str, Any]]) -> list[str]:
    return [address for seen in facts for address in seen.get("resolved", {}).get(name, ())] or [name]


def _all(own: Any, facts: Facts, groups: Groups, hostvars: HostVars) -> Iterator[Exposure]:
    host, members = own["inventory_hostname"], addresses_of(groups["elastickv"], hostvars, facts)
    name, has_firewall = machine_address(host, hostvars), is_set(own, "elastickv_firewall_enabled")
    if has_firewall:
        for variable, apis in NETWORKS.items():
            if networks := public(names(own.get(variable)), members):
                what = f"would refuse the public clients that {variable} admits ({', '.join(networks)})"
                yield Exposure(host, apis, what, "admit only private networks")
    elif addresses := public(_resolved(name, [facts[host]])):
        remedy = "set elastickv_address to a private address, or admit only private networks with the firewall"
        yield Exposure(host, tuple(APIS), f"would listen on the public address {_shown(name, addresses)}", remedy)
    for endpoint in groups.get(GROUP, ()) if host == next(iter(facts)) else ():
        yield from _of_endpoint(endpoint, hostvars, facts, members, has_firewall)


def _of_endpoint(
    host: str, hostvars: HostVars, facts: Facts, members: Sequence[str], has_firewall: bool
) -> Iterator[Exposure]:
    """With the firewall, an endpoint admits the same networks as the nodes, for which they are reported."""
    own, name = hostvars[host], machine_address(host, hostvars)
    apis, machine = [port["api"] for port in ports(own)], _resolved(name, facts.values())
    listen = listen_address(own)
    if not has_firewall and listen not in ("0.0.0.0", "::") and public([listen]):
        remedy = "give the endpoint a private address, or admit only private networks with the firewall"
        yield Exposure(host, apis, f"would be offered at the public address {listen} of the endpoint", remedy)
    if addresses := public(machine, members):
        what = f"would refuse this endpoint, which connects from the public address {_shown(name, addresses)}"
        remedy = "set its elastickv_address to the private address from which it connects"
        yield Exposure(host, apis, what, remedy)


def _shown(name: str, addresses: Sequence[str]) -> str:
    return name if name in addresses else f"{', '.join(addresses)} ({name})"


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_exposures": exposures}
