# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds the clients and scripts that a node of a release before 0.8.0 serves, and that its successor would refuse.

Only roles/elastickv_preflight/tasks/upgrade.yml and the task that includes it use this file.
"""

from __future__ import annotations

import ipaddress
import re
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_endpoint import (
    GROUP,
    Groups,
    HostVars,
    listen_address,
    ports,
    tls_mode,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_exposure import (
    Facts,
    addresses_of,
    needed_credentials,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_image import archive, has_archive
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_open_apis import (
    flag_value,
    open_apis,
    requires_certificates,
    with_credentials,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import FALSE
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_docker import RELEASE_LABEL
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_neighbors import flag
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import (
    APIS,
    lacks_protected_mode,
    public,
    remedies,
)
from jinja2 import pass_context

Node = Mapping[str, Any]
Result = Mapping[str, Any]

LOG_LINES = 20_000
SHOWN = 5
ESTABLISHED = "01"

_CALL_OF_A_MEMBER = re.compile(
    r'"logger": "audit", "message": "(\w+)".*?"client": "(\S+):\d+".*?"role": "member"'
    r"| audit: (\w+) .*?client=(\S+):\d+ .*?role=member\b"
)
"""A line of the audit log, as JSON or as text."""


def _is_earlier(seen: Result) -> bool:
    """Report whether a host has a container of an earlier release. The first releases had no label."""
    container = seen.get("container") or {}
    return bool(container) and lacks_protected_mode(container["settings"]["labels"].get(RELEASE_LABEL, "0.0.0"))


@pass_context
def gets_protected_mode(variables: Any, seen: Result) -> bool:
    """Report whether this run may replace a container of an earlier release by one of 0.8.0 or later."""
    name, source = str(variables["elastickv_image"]), variables.get("elastickv_image_source") or "registry"
    if not _is_earlier(seen) or lacks_protected_mode(name.partition("@")[0].rpartition(":")[2]):
        return False
    image = seen["image"]
    if not image or (image["id"] != seen["container"]["image"] and not lacks_protected_mode(image["release"])):
        return True
    # The name stands for an earlier release now, but the delivery may give it to another image.
    if source == "archive":
        return not has_archive(seen, archive(variables, variables.get("elastickv_image_archive"))["sha256"])
    return source == "build" or (
        source == "registry" and "@" not in name and not name.startswith("localhost/elastickv:")
    )


@pass_context
def machines(own: Any, host: str, groups: Groups, hostvars: HostVars, facts: Facts) -> list[str]:
    """Return the hosts to examine for a node. The first such node also has the endpoints, which hide their clients."""
    is_first = host == next(other for other, seen in facts.items() if _is_earlier(seen))
    endpoints = groups.get(GROUP, ()) if is_first and open_apis(own, needed_credentials(facts)) else ()
    return list(dict.fromkeys([host, *(other for other in endpoints if not _is_local(hostvars[other]))]))


def _is_local(endpoint: Mapping[str, Any]) -> bool:
    return ipaddress.ip_address(listen_address(endpoint)).is_loopback


@pass_context
def log_commands(own: Any, node: Node, facts: Facts) -> list[list[str]]:
    """Return the command that shows the audit log of a node, if the cluster will stop trusting members' machines."""
    stored = needed_credentials(facts).values()
    if not (with_credentials(own) or any(stored) or _has_metrics_token(own) or requires_certificates(own)):
        return []
    arguments = facts[node["host"]]["container"]["arguments"]
    if file := flag(arguments, "auditLogFile") or flag_value(own, "auditLogFile"):
        return [["docker", "exec", node["container"], "tail", f"--lines={LOG_LINES}", "--", file]]
    return [["docker", "logs", f"--tail={LOG_LINES}", node["container"]]]


@pass_context
def findings(
    own: Any,
    node: Node,
    groups: Groups,
    hostvars: HostVars,
    facts: Facts,
    examined: Sequence[Result],
    logs: Sequence[Result],
) -> dict[str, list[str]]:
    """Return the `problems`, which are clients that would be locked out, and `notices` about what is only possible.

    `examined` has the results of elastickv_host for `machines`, and `logs` those of `log_commands`."""
    host, needed = node["host"], needed_credentials(facts)
    # Endpoints that would be refused are mistakes in the inventory, and have their own message.
    members = addresses_of([*groups["elastickv"], *groups.get(GROUP, ())], hostvars, facts)
    members += [
        m["address"].rpartition(":")[0].strip("[]") for m in own.get("_elastickv_status", {}).get("members", ())
    ]
    found: dict[str, list[str]] = {"problems": [], "notices": []}
    for result in examined:
        machine, files = result["item"], result.get("files") or {}
        if not files.get("tcp"):
            found["notices"].append(f"{machine}: its connections cannot be read, so it may have public clients")
            continue
        connections = [*_connections(files["tcp"]), *_connections(files["tcp6"] or "")]
        trusted = [*members, *{local for local, _port, _client in connections}]
        for api, clients in _clients(connections, _listeners(machine, node, groups, hostvars, facts)).items():
            if api in open_apis(own, needed) and (refused := public(clients, trusted)):
                # A node accepts a certificate as a credential, and no file tells whether a client has one.
                is_certain = machine != host or not _accepts_certificates(own, api)
                found["problems" if is_certain else "notices"].append(
                    f"{machine}: {APIS[api]} has no credentials, so 0.8.0 would refuse the clients that are connected "
                    f"from public addresses ({_some(refused)}){'' if is_certain else ', unless they have certificates'}"
                    f"; {remedies([api], 'let them connect from private addresses')}"
                )
        if machine == host:
            found["notices"] += _data_readers(node, facts[host], files)
    found["notices"] += [*_member_callers(host, logs), *_console_users(host, own, needed)]
    return found


def _connections(table: str) -> Iterator[tuple[str, int, str]]:
    """Yield the local address and port and the remote address of each connection in /proc/net/tcp or tcp6."""

    def address(digits: str) -> str:
        words = struct.unpack(f"<{len(digits) // 8}I", bytes.fromhex(digits))
        parsed = ipaddress.ip_address(struct.pack(f">{len(words)}I", *words))
        return str(getattr(parsed, "ipv4_mapped", None) or parsed)

    for line in table.splitlines()[1:]:
        _number, local, remote, state = line.split()[:4]
        if state == ESTABLISHED:
            yield address(local[:-5]), int(local[-4:], 16), address(remote[:-5])


def _listeners(
    machine: str, node: Node, groups: Groups, hostvars: HostVars, facts: Facts
) -> dict[tuple[str, int], str]:
    """Return the API at each address and port of a machine. An empty address stands for all."""
    listeners = {}
    if machine in groups.get(GROUP, ()):
        listen = ipaddress.ip_address(listen_address(hostvars[machine]))
        for port in ports(hostvars[machine]):
            listeners["" if listen.is_unspecified else str(listen), port["number"]] = port["api"]
    if machine == node["host"]:
        for address in addresses_of([machine], hostvars, facts):
            for api in APIS:
                listeners[_canonical(address), int(node["raft" if api == "grpc" else api].rpartition(":")[2])] = api
    return listeners


def _canonical(address: str) -> str:
    try:
        return str(ipaddress.ip_address(address))
    except ValueError:
        return address


def _clients(
    connections: Iterable[tuple[str, int, str]], listeners: Mapping[tuple[str, int], str]
) -> dict[str, list[str]]:
    clients: dict[str, list[str]] = {api: [] for api in APIS}
    for local, port, client in connections:
        if api := listeners.get((local, port)) or listeners.get(("", port)):
            clients[api].append(client)
    return clients


def _accepts_certificates(own: Mapping[str, Any], api: str) -> bool:
    return tls_mode(own) != "off" and (api == "grpc" or flag_value(own, "tlsAuthClients").lower() not in ("", *FALSE))


def _some(words: Iterable[str]) -> str:
    ordered = sorted(set(words))
    return ", ".join(ordered[:SHOWN]) + (f" and {len(ordered) - SHOWN} more" if len(ordered) > SHOWN else "")


def _member_callers(host: str, logs: Sequence[Result]) -> Iterator[str]:
    change = (
        "The cluster has credentials, so 0.8.0 refuses such calls. Run scripts with `docker exec` in the node's "
        "container, or give them the cluster secret (--raftDataDir) or a token with the role admin"
    )
    for log in logs:
        if log.get("rc") != 0:
            yield f"{host}: its audit log cannot be read, so scripts may rely on being on a member's machine. {change}"
        elif calls := _CALL_OF_A_MEMBER.findall(f"{log['stdout']}\n{log['stderr']}"):
            shown = _some(" from ".join(filter(None, call)) for call in calls)
            yield f"{host}: its audit log has calls that relied on being on a member's machine ({shown}). {change}"


def _has_metrics_token(own: Mapping[str, Any]) -> bool:
    return any(
        (own.get("elastickv_metrics_token"), flag_value(own, "metricsToken"), flag_value(own, "metricsTokenFile"))
    )


def _console_users(host: str, own: Mapping[str, Any], needed: Mapping[str, bool]) -> Iterator[str]:
    has_password = "redis" in with_credentials(own) or needed.get("redis")
    if _has_metrics_token(own) and not has_password and flag_value(own, "console").lower() not in FALSE:
        yield (
            f"{host}: with 0.8.0, whoever logs in to the console with the metrics token sees only the page Cluster, "
            "without actions. For the other pages, set elastickv_redis_password"
        )


def _data_readers(node: Node, seen: Result, files: Mapping[str, str | None]) -> Iterator[str]:
    """Name those who can enter the data directory according to its mode. Access control lists are not known."""
    permissions = seen["paths"]["elastickv_data_path"]["permissions"]
    if not permissions:
        return
    owner, group, mode = permissions.split()
    users, groups = ([line.split(":") for line in (files[name] or "").splitlines()] for name in ("passwd", "group"))
    readers = {user for entry in groups if entry[2:3] == [group] for user in entry[-1].split(",") if user}
    readers |= {entry[0] for entry in users if entry[3:4] == [group]}
    readers -= {entry[0] for entry in users if entry[2:3] in ([owner], ["0"])}
    who = "all users" if int(mode, 8) & 0o001 else _some(readers) if int(mode, 8) & 0o010 else ""
    if who:
        yield (
            f"{node['host']}: {who} can read the files in {node['data_path']} now, but with 0.8.0 only root and the "
            f"user {owner} can. Let scripts that read these files run as one of them"
        )


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_gets_protected_mode": gets_protected_mode,
            "_elastickv_upgrade_machines": machines,
            "_elastickv_upgrade_log_commands": log_commands,
            "_elastickv_upgrade_findings": findings,
        }
