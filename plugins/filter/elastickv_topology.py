# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Derives the nodes, address maps and flags from the inventory, and finds mistakes in it before a host is contacted.

Every problem is one line with the host, the value and the remedy.
"""

from __future__ import annotations

import ipaddress
import re
import socket
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

DEFAULTS = {"elastickv_raft_port": 50051, "elastickv_redis_port": 6379, "elastickv_dynamo_port": 8000}
"""Copies of the defaults in roles/elastickv/defaults, for hosts that are not part of the play. A test compares them."""

Node = dict[str, Any]


def topology(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[Node]:
    """Return one entry per host, in the order of the inventory."""
    nodes = []
    for host in hosts:
        own = hostvars[host]
        address = str(own.get("elastickv_address") or own.get("ansible_host") or host)
        port = {name: own.get(name, default) for name, default in DEFAULTS.items()}
        nodes.append(
            {
                "host": host,
                "id": str(own.get("elastickv_id") or host),
                "address": address,
                "raft": f"{bracketed(address)}:{port['elastickv_raft_port']}",
                "redis": f"{bracketed(address)}:{port['elastickv_redis_port']}",
                "dynamo": f"{bracketed(address)}:{port['elastickv_dynamo_port']}",
                "machine": str(own.get("elastickv_machine") or host),
                "container": str(own.get("elastickv_container_name") or "elastickv"),
                "data_path": str(own.get("elastickv_data_path") or "/var/lib/elastickv"),
                "config_path": str(own.get("elastickv_config_path") or "/etc/elastickv"),
                "tls_name": str((own.get("elastickv_extra_flags") or {}).get("tlsNodeName") or "elastickv-node"),
            }
        )
    return nodes


def running(
    nodes: Iterable[Node],
    hostvars: Mapping[str, Any],
    excluded: Sequence[Mapping[str, Any]] = (),
    *,
    healthy: bool = False,
) -> list[dict[str, Any]]:
    """Return the hosts whose nodes run, with the command that runs elastickv there. Healthy nodes come first, and with
    `healthy` there are no others.

    The tasks in `find.yml` have registered the state of each container, for hosts that --limit excludes in `excluded`.
    """
    nodes = list(nodes)
    results = {node["host"]: hostvars[node["host"]].get("__elastickv_own") for node in nodes}
    others = {result["item"]["host"]: result for result in excluded}
    results |= others

    def container(node: Node) -> Mapping[str, Any]:
        return (results[node["host"]] or {}).get("container") or {}

    def readiness(node: Node) -> int:
        state = container(node).get("State") or {}
        return 1 + ((state.get("Health") or {}).get("Status") == "healthy") if state.get("Running") else 0

    def program(node: Node) -> list[str]:
        image = hostvars[node["host"]].get("_elastickv_image_id")
        if not image or image == container(node).get("Image"):
            return ["docker", "exec", node["container"], "/app"]
        # During an upgrade, the program in the container may be older than this collection, and not know all flags.
        volumes = f"{node['container']}:ro"
        tls = tls_client(node) if "--tls=require" in (container(node).get("Args") or ()) else []
        return ["docker", "run", "--rm", "--network", "host", "--volumes-from", volumes, *tls, image, "/app"]

    ready = [node for node in nodes if readiness(node) > healthy]
    # The states of excluded hosts may be from an earlier search.
    ready.sort(key=lambda node: (-readiness(node), node["host"] in others))
    return [{"host": node["host"], "program": program(node)} for node in ready]


TLS_FILES = {"cert": "/run/tls/node.crt", "key": "/run/tls/node.key", "ca": "/run/tls/ca.crt"}
"""Where a container has the certificate of the node, its key, and the trusted authorities."""


def tls_environment(node: Node) -> dict[str, str]:
    """Return the environment variables with which subcommands of elastickv use the files in /run/tls."""
    files = {f"ELASTICKV_TLS_{name.upper()}_FILE": path for name, path in TLS_FILES.items()}
    return {**files, "ELASTICKV_TLS_NODE_NAME": node["tls_name"]}


def tls_client(node: Node) -> list[str]:
    """Return the options of `docker run` with which subcommands of elastickv use the certificate of this node."""
    options = ["--volume", f"{node['config_path']}/tls:/run/tls:ro"]
    for name, value in tls_environment(node).items():
        options += ["--env", f"{name}={value}"]
    return options


def bracketed(address: str) -> str:
    return f"[{address}]" if ":" in address else address


def raft_map(nodes: Iterable[Node], api: str = "", door: str = "") -> str:
    """Return the value of --raftRedisMap or --raftDynamoMap. `door` is the old name of `api`."""
    return ",".join(f"{node['raft']}={node[api or door]}" for node in nodes)


def member_list(nodes: Iterable[Node]) -> str:
    return ",".join(f"{node['id']}={node['raft']}" for node in nodes)


def quorum(count: int) -> int:
    return count // 2 + 1


def flags(node: Node, settings: Mapping[str, Any]) -> list[str]:
    """Return the command of the container, with the flags in the order of the guide."""
    command = [
        "/app",
        "--address", node["raft"],
        "--redisAddress", node["redis"],
        "--dynamoAddress", node["dynamo"],
        "--raftId", node["id"],
        "--raftDataDir", settings["data_dir"],
    ]  # fmt: skip
    optional = {
        "--raftRedisMap": settings.get("redis_map"),
        "--raftDynamoMap": settings.get("dynamo_map"),
        "--metricsAddress": settings.get("metrics_address"),
        "--redisRequirePassFile": settings.get("password_file"),
        "--dynamoCredentialsFile": settings.get("credentials_file"),
        "--grpcTokensFile": settings.get("tokens_file"),
        "--metricsTokenFile": settings.get("token_file"),
    }
    for name, value in optional.items():
        if value:
            command += [name, value]
    if settings.get("tls", "off") != "off":
        command += [
            f"--tls={settings['tls']}",
            *(f"--tls{name.title()}File={path}" for name, path in TLS_FILES.items()),
        ]
    elif settings.get("client_networks"):
        command.append("--remoteClients=true")
    for name, value in sorted((settings.get("extra") or {}).items()):
        command.append(f"--{name}={str(value).lower() if isinstance(value, bool) else value}")
    if settings.get("bootstrap"):
        command += ["--raftBootstrapMembers", settings["members"], "--raftBootstrap"]
    return command


TLS_MODES = ("off", "allow", "prefer", "require")
"""The values of --tls. Nodes with neighbouring modes can connect to each other (docs/decisions/0090)."""


def tls_steps(hosts: Sequence[str], hostvars: Mapping[str, Any], wanted: str) -> list[dict[str, str]]:
    """Return the modes of all nodes after each step from the present ones, which `observe.yml` has registered, to the
    wanted one. In each step, the nodes can be restarted one after the other."""
    present = {}
    for host in hosts:
        container = (hostvars[host].get("__elastickv_container") or {}).get("container") or {}
        if container:
            found = [word.partition("=")[2] for word in container.get("Args") or () if word.startswith("--tls=")]
            present[host] = TLS_MODES.index(found[0]) if found else 0
    last = TLS_MODES.index(wanted)
    low, high = min(present.values(), default=last), max(present.values(), default=last)
    if low < last:
        steps, choose = range(low + 1, last + 1), max
    else:
        steps, choose = range(max(high - 1, last), last - 1, -1), min
    return [
        {host: TLS_MODES[last if step == last else choose(present.get(host, step), step)] for host in hosts}
        for step in steps
    ]


def tls_refusals(steps: Sequence[Mapping[str, str]], tls: bool, required: bool) -> list[str]:
    """Refuse `tls_steps` that would disconnect clients. The flags are elastickv_tls and elastickv_tls_required."""
    if tls and required and len(steps) > 1:
        return [
            "clients that do not use TLS yet would be refused. Add -e elastickv_tls_required=false to this command. "
            "When all clients use TLS, run it again without this option"
        ]
    # There are three steps from require to off, and two from prefer. With two, `required` shows whether the operator
    # follows docs/tls.md, or has only forgotten elastickv_tls.
    if not tls and len(steps) > (1 if required else 2):
        return [
            "the nodes use TLS, but elastickv_tls is false, so clients that use TLS would lose their connections. Set "
            "elastickv_tls: true in the inventory. To turn TLS off, follow the steps in docs/tls.md"
        ]
    return []


# ---- problems -------------------------------------------------------------------------------------------------------

_ID = re.compile(r"^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$")
_SET_BY_ROLE = (
    "raftId", "address", "redisAddress", "dynamoAddress", "raftDataDir", "raftRedisMap", "raftDynamoMap",
    "raftBootstrap", "raftBootstrapMembers", "metricsAddress", "redisRequirePassFile", "redisRequirePass",
    "dynamoCredentialsFile", "metricsTokenFile", "metricsToken", "grpcTokensFile",
    "tls", "tlsCertFile", "tlsKeyFile", "tlsCaFile",
)  # fmt: skip
_OLD_WAYS = {
    "metricsToken": "elastickv_metrics_token",
    "metricsTokenFile": "elastickv_metrics_token",
    "ELASTICKV_METRICS_TOKEN": "elastickv_metrics_token",
    "dynamoCredentialsFile": "elastickv_dynamo_credentials",
}
"""Extra flags and environment variables in inventories of earlier releases, and the variables that replace them."""


def static_problems(
    hosts: Sequence[str],
    hostvars: Mapping[str, Any],
    known: Iterable[str],
    resolve: Callable[[str], Any] = socket.gethostbyname,
) -> list[str]:
    known = set(known)
    found: list[str] = []
    if not hosts:
        return ["inventory: the group elastickv is empty; add at least three hosts"]
    for host in hosts:
        found += _unknown(host, hostvars[host], known)
        found += _ports(host, hostvars[host])
    nodes = topology(hosts, hostvars)
    for node in nodes:
        found += _identity(node)
        found += _address(node, nodes, resolve)
        found += _paths(node)
    found += _twice(nodes, "id", "ID", "set a different elastickv_id for each node")
    for api, variable in (("raft", "elastickv_raft_port"), ("redis", "elastickv_redis_port"),
                           ("dynamo", "elastickv_dynamo_port")):  # fmt: skip
        found += _twice(nodes, api, "address", f"change ansible_host, elastickv_address or {variable} of one of them")
    found += _shared(nodes)
    for host in hosts:
        found += _maps(host, hostvars[host], nodes)
        found += _firewall(host, hostvars[host])
        found += _extra(host, hostvars[host])
        found += _secrets(host, hostvars[host])
    return list(dict.fromkeys(found))


def static_warnings(hosts: Sequence[str], hostvars: Mapping[str, Any] | None = None) -> list[str]:
    old = {text for host in hosts if hostvars for text in _old_ways(hostvars[host]).values()}
    return [*_tolerance(len(hosts)), *sorted(old)]


def _old_ways(own: Mapping[str, Any]) -> dict[str, str]:
    """Return the warning for each old way that a host uses. Together with the new way, it is a mistake instead."""
    return {
        name: f"{name} in {place} is an old way, and `docker inspect` shows its value; use {new}"
        for place in ("elastickv_extra_flags", "elastickv_node_environment")
        for name, new in _OLD_WAYS.items()
        if name in (own.get(place) or {}) and not own.get(new)
    }


def _tolerance(count: int) -> list[str]:
    if not count:
        return []
    tolerated = count - quorum(count)
    if tolerated == 0:
        return [f"{count} node(s) tolerate no failure; use five, or at least three"]
    if count % 2 == 0:
        return [
            f"{count} nodes tolerate {tolerated} failure{'s' if tolerated > 1 else ''}, as {count - 1} nodes do; "
            f"{count + 1} nodes tolerate {tolerated + 1}"
        ]
    return []


def _unknown(host: str, own: Mapping[str, Any], known: set[str]) -> list[str]:
    import difflib

    texts = []
    for name in sorted(str(name) for name in own if str(name).startswith("elastickv_")):
        if name not in known:
            near = difflib.get_close_matches(name, known, 1)
            hint = f"did you mean {near[0]}? " if near else ""
            texts.append(
                f"{host}: unknown variable {name}; {hint}correct or remove it (the names are in roles/*/README.md)"
            )
    return texts


def _identity(node: Node) -> list[str]:
    if _ID.match(node["id"]):
        return []
    remedy = "use only letters, digits, dots, dashes and underscores"
    return [f'{node["host"]}: elastickv_id "{node["id"]}" is not valid; {remedy}']


def _ports(host: str, own: Mapping[str, Any]) -> list[str]:
    texts, by_port = [], dict[int, str]()
    for name, default in DEFAULTS.items():
        value = own.get(name, default)
        if not str(value).isdigit() or not 1 <= int(value) <= 65535:
            texts.append(f"{host}: {name} is {value}; use a port from 1 to 65535")
            continue
        if int(value) in by_port:
            texts.append(f"{host}: {by_port[int(value)]} and {name} are both {value}; use a different port for each")
        by_port.setdefault(int(value), name)
    return texts


def _address(node: Node, nodes: Sequence[Node], resolve: Callable[[str], Any]) -> list[str]:
    host, address = node["host"], node["address"]
    remedy = "set ansible_host or elastickv_address to the private address at which the other nodes reach it"
    if not address or address in ("0.0.0.0", "::", "*"):
        return [f'{host}: other nodes cannot connect to the address "{address}"; {remedy}']
    if address == "localhost":
        return [f'{host}: other nodes cannot connect to the address "localhost"; {remedy}']
    try:
        literal = ipaddress.ip_address(address)
    except ValueError:
        try:
            literal = ipaddress.ip_address(str(resolve(address)))
        except (OSError, ValueError):
            return [f'{host}: address "{address}" does not resolve; correct it, or {remedy}']
    if literal.is_unspecified or literal.is_multicast:
        return [f'{host}: address "{address}" ({literal}) cannot be a node\'s address; {remedy}']
    machines = {other["machine"] for other in nodes}
    if literal.is_loopback and len(machines) > 1:
        return [f'{host}: address "{address}" is loopback, but the nodes are on {len(machines)} machines; {remedy}']
    return []


def _paths(node: Node) -> list[str]:
    texts = []
    for name in ("data_path", "config_path"):
        path = node[name]
        if not path.startswith("/") or ".." in path.split("/") or len([p for p in path.split("/") if p]) < 2:
            texts.append(
                f'{node["host"]}: elastickv_{name} is "{path}"; use an absolute path of at least two levels, '
                "which only this node uses"
            )
    return texts


def _twice(nodes: Sequence[Node], key: str, what: str, remedy: str) -> list[str]:
    by_value: dict[str, list[str]] = {}
    for node in nodes:
        by_value.setdefault(node[key], []).append(node["host"])
    return [
        f"{' and '.join(hosts)}: the {what} {value} is used {len(hosts)} times; {remedy}"
        for value, hosts in by_value.items()
        if len(hosts) > 1
    ]


def _shared(nodes: Sequence[Node]) -> list[str]:
    texts = []
    for key, variable in (("container", "elastickv_container_name"), ("data_path", "elastickv_data_path"),
                          ("config_path", "elastickv_config_path")):  # fmt: skip
        by_place: dict[tuple[str, str], list[str]] = {}
        for node in nodes:
            by_place.setdefault((node["machine"], node[key]), []).append(node["host"])
        texts += [
            f"{' and '.join(hosts)}: {variable} is {value} for all of them on machine {machine}; use different values"
            for (machine, value), hosts in by_place.items()
            if len(hosts) > 1
        ]
    return texts


def _maps(host: str, own: Mapping[str, Any], nodes: Sequence[Node]) -> list[str]:
    texts = []
    for name in ("elastickv_raft_redis_map", "elastickv_raft_dynamo_map"):
        text = str(own.get(name) or "")
        if not text or text == "auto":
            continue
        entries = [entry.partition("=") for entry in text.split(",")]
        keys = [key.strip() for key, _, _ in entries]
        broken = [f"{key}{equals}{value}" for key, equals, value in entries if not key or not value]
        if broken:
            texts.append(f'{host}: {name} has the entry "{broken[0]}"; write raftAddress=address,...')
        missing = [node for node in nodes if node["raft"] not in keys]
        if missing:
            texts.append(
                f"{host}: {name} lacks {', '.join(node['id'] + ' (' + node['raft'] + ')' for node in missing)}; "
                "add it, or leave the variable empty, because members know each other's addresses"
            )
        unknown = [key for key in keys if key and key not in {node["raft"] for node in nodes}]
        if unknown:
            texts.append(f"{host}: {name} contains {', '.join(unknown)}, which is not in the inventory; remove it")
    return texts


def _firewall(host: str, own: Mapping[str, Any]) -> list[str]:
    texts = []
    for name, networks in own.get("_elastickv_preflight_networks", {}).items():
        for network in networks or []:
            try:
                ipaddress.ip_network(str(network), strict=False)
            except ValueError:
                texts.append(
                    f'{host}: elastickv_firewall_{name}_networks has "{network}"; write a network such as 10.0.0.0/24'
                )
    return texts


def _extra(host: str, own: Mapping[str, Any]) -> list[str]:
    return [
        f"{host}: elastickv_extra_flags contains {name}, which the roles set themselves; remove it"
        for name in sorted(map(str, own.get("elastickv_extra_flags") or {}))
        if name.lstrip("-") in _SET_BY_ROLE and name not in _old_ways(own)
    ]


def _secrets(host: str, own: Mapping[str, Any]) -> list[str]:
    """Find secrets that others could see, or that the node would read differently. The texts do not contain them."""
    texts = [
        f"{host}: elastickv_node_environment contains {name}, which `docker inspect` shows; use {variable} instead"
        for name, variable in (
            ("ELASTICKV_REDIS_REQUIRE_PASS", "elastickv_redis_password"),
            ("ELASTICKV_METRICS_TOKEN", "elastickv_metrics_token"),
        )
        if name in (own.get("elastickv_node_environment") or {}) and name not in _old_ways(own)
    ]
    passwords = [own.get("elastickv_redis_password") or "", *(own.get("elastickv_redis_previous_passwords") or [])]
    if any(passwords) and any(str(one).splitlines() != [str(one).strip()] for one in passwords):
        texts.append(
            f"{host}: elastickv_redis_password or one of elastickv_redis_previous_passwords is empty, has a "
            "line break, or begins or ends with a space; correct it"
        )
    keys = own.get("elastickv_dynamo_credentials") or {}
    if any(len(str(word).split()) != 1 for pair in keys.items() for word in pair):
        texts.append(
            f"{host}: elastickv_dynamo_credentials has an empty key or secret, or one with a space; correct it"
        )
    return texts


def host_problems(
    node: Node, seen: Mapping[str, Any], limits: Mapping[str, Any], window: Sequence[float] = ()
) -> list[str]:
    """Return the problems of one host, from the result of `elastickv_host`."""
    host = node["host"]
    texts = []
    for api, port in seen["ports"].items():
        endpoint = node[api]
        if port["state"] == "not_local":
            texts.append(
                f"{host}: the host does not have the address {node['address']}; correct ansible_host or "
                "elastickv_address, or configure the address on the host"
            )
        elif port["state"] == "taken":
            texts.append(
                f"{host}: {endpoint} is in use by another program ({port['by']}); "
                f"stop it or choose another elastickv_{api}_port"
            )
    for peer, state in seen["peers"].items():
        if state not in ("open", "refused"):
            texts.append(f"{host}: cannot reach {peer} ({state}); check the routes and firewalls between them")
    free, least = int(seen["disk"]["free_bytes"]), int(limits["disk_bytes"])
    if free < least:
        texts.append(
            f"{host}: {free >> 20} MiB are free for {node['data_path']}, {least >> 20} are needed; free some space"
        )
    if seen["disk"].get("unwritable"):
        texts.append(
            f"{host}: {seen['disk']['measured_at']} is not writable ({seen['disk']['unwritable']}); mount it read-write"
        )
    slow = float(seen["disk"].get("fsync_ms") or 0)
    if slow > float(limits["fsync_ms"]):
        texts.append(
            f"{host}: a synchronous write to {seen['disk']['measured_at']} takes {slow:g} ms, "
            f"{limits['fsync_ms']} are allowed; use a faster disk, or increase elastickv_preflight_fsync_ms"
        )
    memory, wanted = int(seen["memory_bytes"]), int(limits["memory_bytes"])
    if memory < wanted:
        texts.append(f"{host}: {memory >> 20} MiB of memory, {wanted >> 20} are needed; give the host more")
    if window:
        begin, end = window
        # The module takes seconds when other nodes do not answer. So only times outside of the window show a
        # difference.
        difference = max(begin - seen["now"], seen["finished"] - end, 0.0)
        if difference > float(limits["clock_seconds"]):
            texts.append(
                f"{host}: its clock differs by {difference:.1f} s from the controller's, {limits['clock_seconds']} are "
                "allowed; synchronize both (systemd-timesyncd or chrony)"
            )
    return list(dict.fromkeys(texts))


def known_options(roles: str) -> list[str]:
    """Return the variables of all roles. Any other variable that begins with elastickv_ is a mistake."""
    from pathlib import Path

    import yaml

    names: set[str] = set()
    for file in Path(roles).glob("*/meta/argument_specs.yml"):
        specs = yaml.safe_load(file.read_text(encoding="utf-8"))["argument_specs"]
        names.update(name for entry in specs.values() for name in entry.get("options") or {})
    return sorted(names)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "elastickv_topology": topology,
            "elastickv_running": running,
            "elastickv_raft_map": raft_map,
            "elastickv_member_list": member_list,
            "elastickv_quorum": quorum,
            "elastickv_flags": flags,
            "elastickv_tls_client": tls_client,
            "elastickv_tls_environment": tls_environment,
            "elastickv_tls_refusals": tls_refusals,
            "elastickv_tls_steps": tls_steps,
            "elastickv_static_problems": static_problems,
            "elastickv_static_warnings": static_warnings,
            "elastickv_known": known_options,
            "elastickv_host_problems": host_problems,
        }
