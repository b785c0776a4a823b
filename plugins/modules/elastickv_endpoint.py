#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_endpoint
short_description: Configure or remove the HAProxy and the keepalived of an Elastickv endpoint
description:
  - Lets both programs check their new configuration, writes it, and reloads a service that runs with another one.
    Established connections continue.
  - Asks a node whether Redis and DynamoDB need credentials. HAProxy rejects public clients at an API without them.
  - Sets C(net.ipv4.tcp_tw_reuse), and keeps needrestart from restarting the services.
options:
  endpoint: {description: The result of the internal filter C(_elastickv_endpoint)., type: dict, required: true}
  state:
    description: V(updated) is like V(present), but does nothing on a machine that has no endpoint yet.
    type: str
    choices: [present, updated, absent]
    default: present
  scripts: {description: "The text of C(endpoint.lua) and of C(status), by these names.", type: dict, default: {}}
  authorities: {description: The CA certificates that the clients of the nodes trust., type: str, default: ""}
  certificate: {description: The client certificate and the key of the health checks., type: str, default: ""}
  remove_protection: {description: The value of C(elastickv_remove_protection)., type: list, elements: str, default: []}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Remove the endpoint
  elastickv.cluster.elastickv_endpoint:
    endpoint: {service: elastickv-endpoint}
    state: absent
"""

RETURN = r"""
directory: {description: "Has the configuration, C(ca.crt) and C(status).", type: str, returned: if there is one}
"""

import errno
import hashlib
import ipaddress
import os
import re
import socket
import tempfile
import time
from glob import glob
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_endpoint_machine as system
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_endpoint_services as services
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_haproxy as haproxy
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_protected_mode as protected_mode
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_addresses import interfaces
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protections import endpoint_problem

ETC = "/etc"
UNITS = "/etc/systemd/system"
MODES = {"status": "0755", "client.pem": "0600"}
OPTIONAL_FILES = ("ca.crt", "client.pem", "keepalived.conf")
WAIT_SECONDS = 15
IP_FREEBIND = 15


class Refused(Exception):
    """The message is for the operator."""


def resolve(name: str) -> str:
    """Return an IP address or network unchanged, and the address of a name; empty if it has none."""
    try:
        ipaddress.ip_network(name)
    except ValueError:
        try:
            return str(socket.getaddrinfo(name, None)[0][4][0])
        except (OSError, UnicodeError):
            return ""
    return name


def with_addresses(module: AnsibleModule, endpoint: dict[str, Any]) -> dict[str, Any]:
    """Replace all names, so that HAProxy and keepalived also start while DNS fails."""
    nodes = [node | {"address": resolve(node["address"])} for node in endpoint["nodes"]]
    peers = [resolve(peer) for peer in endpoint["peers"]]
    names = [node["address"] for node in endpoint["nodes"]] + endpoint["peers"]
    if unknown := [name for name in names if not resolve(name)]:
        raise Refused(f"these names do not resolve here: {', '.join(unknown)}; correct them, or set elastickv_address")
    admitted = {
        api: list(dict.fromkeys(filter(None, map(resolve, sources)))) for api, sources in endpoint["admitted"].items()
    }
    trusted = list(filter(None, map(resolve, endpoint["trusted"])))
    found = endpoint | {"nodes": nodes, "peers": peers, "admitted": admitted, "trusted": trusted}
    if endpoint["virtual_ip"]:
        machine, own = resolve(endpoint["machine"]), interfaces(module)
        if machine not in own or own[machine] == "lo":
            raise Refused(
                f"keepalived needs the address of this machine in the network of {endpoint['virtual_ip']}, which "
                f"{endpoint['machine']} is not; set elastickv_address for this host"
            )
        found |= {"machine": machine, "interface": endpoint["interface"] or own[machine]}
    return found


def open_apis(endpoint: dict[str, Any], authorities: str, certificate: str) -> list[str]:
    """Return the APIs without credentials. The cluster may store some, or may lack those of the inventory so far."""
    if not endpoint["protected"]:
        return []
    needed = {api: api not in endpoint["open_apis"] for api in haproxy.APIS}
    nodes = sorted(endpoint["nodes"], key=lambda node: not node["running"])
    with tempfile.TemporaryDirectory() as directory:
        files = {f"{directory}/ca.crt": authorities, f"{directory}/client.pem": certificate}
        for path, text in files.items():
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)
        for api in {port["api"] for port in endpoint["ports"]}.intersection(protected_mode.STORED):
            answers = (protected_mode.needs_credentials(api, node["address"], node[api], *files) for node in nodes)
            needed[api] = next((answer for answer in answers if answer is not None), needed[api])
    return [api for api in haproxy.APIS if not needed[api]]


def check_exposure(endpoint: dict[str, Any]) -> None:
    """With --limit, the preflight checks of the nodes may not have run."""
    exposed = {
        api: protected_mode.public(endpoint["admitted"][api], endpoint["trusted"])
        if endpoint["admitted"]
        else protected_mode.public({endpoint["listen"]}.intersection(endpoint["trusted"]))  # not 0.0.0.0
        for api in endpoint["open_apis"]
        if any(port["api"] == api for port in endpoint["ports"])
    }
    if apis := [api for api in exposed if exposed[api]]:
        where = "to" if endpoint["admitted"] else "at"
        addresses = ", ".join(dict.fromkeys(address for api in apis for address in exposed[api]))
        raise Refused(
            f"it would offer {protected_mode.listed(apis)} without credentials {where} public addresses ({addresses}); "
            + protected_mode.remedies(apis, "use private addresses")
        )


def check_trust(module: AnsibleModule, endpoint: dict[str, Any]) -> None:
    """The inventory may know one machine by two names."""
    if any(port["api"] == "grpc" for port in endpoint["ports"]):
        own = interfaces(module)
        for node in endpoint["nodes"]:
            if node["address"] in own or ipaddress.ip_address(node["address"]).is_loopback:
                raise Refused(
                    f"this is the machine of the node {node['id']}. Nodes trust it, so every gRPC client of the "
                    "endpoint could change the members; use another machine, or set "
                    "elastickv_endpoint_grpc_leader_port and elastickv_endpoint_grpc_ready_port to 0"
                )


def check_ports(endpoint: dict[str, Any], present: str) -> None:
    """Two HAProxy processes would share a port without an error, and each would get half of the connections."""
    listen, own = endpoint["listen"], set(map(int, re.findall(r"^ +bind \S+:(\d+)", present, re.MULTILINE)))
    for port in endpoint["ports"]:
        with socket.socket(socket.AF_INET6 if ":" in listen else socket.AF_INET) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.setsockopt(socket.SOL_IP, IP_FREEBIND, bool(endpoint["virtual_ip"]))
            try:
                probe.bind((listen, port["number"]))
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise Refused(
                        f"HAProxy cannot listen at {listen}: {error.strerror}; set elastickv_endpoint_listen_address "
                        "to an address of this machine"
                    ) from None
                if port["number"] not in own:
                    raise Refused(
                        f"another program listens at {haproxy.socket_address(listen, port['number'])}; stop it, or set "
                        f"elastickv_endpoint_{port['api']}_{port['target']}_port to a free port, or to 0 for none"
                    ) from None


def check_other_endpoints(endpoint: dict[str, Any], directory: str) -> None:
    """The endpoint of another cluster on this machine may be stopped now, so its files are read."""
    for other in sorted({os.path.dirname(path) for path in glob(f"{ETC}/elastickv-*/haproxy.cfg")} - {directory}):
        name, vrrp = os.path.basename(other), paths.read(f"{other}/keepalived.conf") or ""
        if endpoint["virtual_ip"] in re.findall(r"virtual_ipaddress {\s+(\S+)", vrrp):
            raise Refused(
                f"{endpoint['virtual_ip']} is the virtual IP address of {name}; give each cluster its own "
                "elastickv_endpoint_virtual_ip"
            )
        same_router = f"interface {endpoint['interface']}\n    virtual_router_id {endpoint['router_id']}\n"
        if endpoint["virtual_ip"] and same_router in vrrp:
            raise Refused(
                f"{name} has the VRRP router ID {endpoint['router_id']}, too; set another elastickv_endpoint_router_id"
            )
        binds = re.findall(r"^ +bind \[?(\S+?)\]?:(\d+)(?: |$)", paths.read(f"{other}/haproxy.cfg") or "", re.MULTILINE)
        taken = {
            int(number)
            for listen, number in binds
            if listen == endpoint["listen"] or {listen, endpoint["listen"]} & {"0.0.0.0", "::"}
        }
        for port in endpoint["ports"]:
            if port["number"] in taken:
                raise Refused(
                    f"port {port['number']} belongs to {name}, the endpoint of another cluster; set "
                    f"elastickv_endpoint_{port['api']}_{port['target']}_port to a free port, or to 0 for none"
                )


def files_of(module: AnsibleModule, endpoint: dict[str, Any], directory: str) -> dict[str, str]:
    """Return the text of each file by its name. A file comes after those that it names."""
    p = module.params
    files = {**p["scripts"], "ca.crt": p["authorities"], "client.pem": p["certificate"]}
    configuration = haproxy.configuration(endpoint, directory, f"/run/{endpoint['service']}", "haproxy")
    # The running process shows this line, and so whether it has all files and the installed release of HAProxy.
    program = str(os.stat(services.HAPROXY).st_mtime) if os.path.exists(services.HAPROXY) else ""
    inputs = digest(configuration, files["endpoint.lua"], files["client.pem"], program)
    files["haproxy.cfg"] = configuration.replace("\nglobal\n", f"\nglobal\n    description {inputs}\n", 1)
    if endpoint["virtual_ip"]:
        files["keepalived.conf"] = services.keepalived_configuration(endpoint, directory)
    return {name: text for name, text in files.items() if text}


def digest(*texts: str) -> str:
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()[:16]


def validate(module: AnsibleModule, endpoint: dict[str, Any]) -> None:
    """In check mode, the programs and the certificate may not be there yet."""
    # keepalived refuses a script below a directory that everybody may write to.
    with tempfile.TemporaryDirectory(dir="/etc", prefix=f".{endpoint['service']}-") as draft:
        files = files_of(module, endpoint, draft)
        for name, text in files.items():
            with open(f"{draft}/{name}", "w", encoding="utf-8") as file:
                file.write(text)
            os.chmod(file.name, int(MODES.get(name, "0644"), 8))
        commands = [[services.HAPROXY, "-c", "-f", f"{draft}/haproxy.cfg"]]
        if module.check_mode and endpoint["tls_checks"] and "client.pem" not in files:
            commands = []
        if "keepalived.conf" in files:
            commands.append([services.KEEPALIVED, "--config-test", "--use-file", f"{draft}/keepalived.conf"])
        for command in commands:
            if os.path.exists(command[0]):
                code, output, error = module.run_command(command)
                if code:
                    raise Refused(f"{command[0]} refuses the new configuration: {output}{error}")
            elif not module.check_mode:
                raise Refused(f"{command[0]} is not installed; run site.yml for this host")


def systemctl(module: AnsibleModule, *words: str) -> None:
    code, _output, error = module.run_command(["systemctl", *words])
    if code:
        module.fail_json(msg=f"systemctl {' '.join(words)} has failed: {error}", changed=True)


def state_of(module: AnsibleModule, unit: str) -> dict[str, str]:
    words = ["systemctl", "show", "--property=ActiveState,UnitFileState,NeedDaemonReload", unit]
    return dict(line.split("=", 1) for line in module.run_command(words, check_rc=True)[1].splitlines())


def is_loaded(service: str, configuration: str) -> bool:
    """Report whether the running HAProxy has this configuration."""
    try:
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as answer:
            connection.settimeout(5)
            connection.connect(f"/run/{service}/haproxy.sock")
            connection.sendall(b"show info\n")
            running = re.findall(r"^description: (\w+)$", answer.read(), re.MULTILINE)
    except OSError:
        return False
    return running == re.findall(r"^ +description (\w+)$", configuration, re.MULTILINE)


def run_service(module: AnsibleModule, unit: str, text: str, is_current: bool) -> bool:
    """Let the unit run with the present files, also after a reboot. Return whether that has changed something."""
    written = paths.write(module, f"{UNITS}/{unit}", text)
    state = state_of(module, unit)
    steps = [["daemon-reload"]] if written or state["NeedDaemonReload"] == "yes" else []
    if state["UnitFileState"] != "enabled":
        steps.append(["enable", unit])
    if state["ActiveState"] != "active" or not is_current:
        steps.append(["reload" if state["ActiveState"] == "active" else "start", unit])
    for step in () if module.check_mode else steps:
        systemctl(module, *step)
    return bool(steps)


def remove_service(module: AnsibleModule, unit: str) -> bool:
    if not os.path.exists(f"{UNITS}/{unit}"):
        return False
    if not module.check_mode:
        systemctl(module, "disable", "--now", unit)
        paths.remove(module, f"{UNITS}/{unit}")
        systemctl(module, "daemon-reload")
    return True


def activate(module: AnsibleModule, service: str, files: dict[str, str]) -> bool:
    (proxy, proxy_text), (address, address_text) = services.units(service).items()
    changed = run_service(module, proxy, proxy_text, is_loaded(service, files["haproxy.cfg"]))
    deadline = time.monotonic() + WAIT_SECONDS
    while not module.check_mode and not is_loaded(service, files["haproxy.cfg"]):
        if time.monotonic() > deadline:
            module.fail_json(msg=f"HAProxy has not loaded its configuration; see journalctl -u {proxy}", changed=True)
        time.sleep(0.1)
    if "keepalived.conf" not in files:
        return remove_service(module, address) or changed
    # keepalived does not show its configuration, so a copy says which one it has been told to load.
    loaded, wanted = f"/etc/{service}/keepalived.loaded", files["keepalived.conf"]
    changed |= run_service(module, address, address_text, paths.read(loaded) == wanted)
    return paths.write(module, loaded, wanted) or changed


def configure(module: AnsibleModule, given: dict[str, Any], directory: str) -> dict[str, Any]:
    if not os.path.isdir("/run/systemd/system"):
        raise Refused("the endpoint needs systemd, which does not run on this machine")
    service = given["service"]
    if why := endpoint_problem(paths.read(f"{directory}/haproxy.cfg") or "", given, module.params["remove_protection"]):
        raise Refused(why)
    # In check mode, iproute2 may not be installed yet.
    if module.check_mode and not module.get_bin_path("ip"):
        return {"changed": True}
    endpoint = with_addresses(module, given)
    check_trust(module, endpoint)
    endpoint["open_apis"] = open_apis(endpoint, module.params["authorities"], module.params["certificate"])
    if module.params["state"] == "present":
        # The nodes may not have got the credentials of the inventory yet, which is no mistake.
        check_exposure(endpoint | {"open_apis": [api for api in endpoint["open_apis"] if api in given["open_apis"]]})
    check_other_endpoints(endpoint, directory)
    runs = state_of(module, f"{service}.service")["ActiveState"] == "active"
    check_ports(endpoint, (paths.read(f"{directory}/haproxy.cfg") or "") if runs else "")
    system.warn_about_selinux(module)
    validate(module, endpoint)

    files, diff = files_of(module, endpoint, directory), []
    changed = paths.make_directory(module, directory)
    for name, text in files.items():
        path = f"{directory}/{name}"
        before = paths.read(path) or ""
        if paths.write(module, path, text, MODES.get(name, "0644")):
            changed = True
            if name in ("haproxy.cfg", "keepalived.conf"):
                diff.append({"before_header": path, "after_header": path, "before": before, "after": text})
    changed |= system.prepare(module, ETC, service)
    changed |= activate(module, service, files)
    for name in OPTIONAL_FILES:
        changed |= name not in files and paths.remove(module, f"{directory}/{name}")
    return {"changed": changed, "diff": diff}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "endpoint": {"type": "dict", "required": True},
            "state": {"type": "str", "choices": ["present", "updated", "absent"], "default": "present"},
            "scripts": {"type": "dict", "default": {}},
            "authorities": {"type": "str", "default": ""},
            "certificate": {"type": "str", "default": "", "no_log": True},
            "remove_protection": {"type": "list", "elements": "str", "default": []},
        },
        supports_check_mode=True,
    )
    endpoint, state = module.params["endpoint"], module.params["state"]
    service = endpoint["service"]
    if not re.fullmatch(r"elastickv-[\w-]+", service):
        module.fail_json(msg=f'Nothing was changed: the name of the service, "{service}", must begin with elastickv-')
    directory = f"{ETC}/{service}"
    if state == "absent":
        removed = [remove_service(module, unit) for unit in reversed(services.units(service))]
        removed.append(system.clean_up(module, ETC, service))
        module.exit_json(changed=paths.remove(module, directory) or any(removed))
    if state == "updated" and not os.path.exists(f"{directory}/haproxy.cfg"):
        module.exit_json(changed=False)
    try:
        module.exit_json(directory=directory, **configure(module, endpoint, directory))
    except Refused as refusal:
        module.fail_json(msg=f"The endpoint was not changed: {refusal}")


if __name__ == "__main__":
    main()
