#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_host
short_description: Check a host for an Elastickv node
description:
  - Returns the state of a host that the preflight checks and the decision about a new cluster need. It changes nothing,
    apart from O(lock) and a temporary file for the measurement of the disk.
  - Requires only Python's standard library.
options:
  id:
    description: ID of the node. With it, the module recognizes ports that the node itself uses.
    type: str
    required: true
  endpoints:
    description: The addresses (host:port) at which the node will listen, by name.
    type: dict
    default: {}
  peers:
    description: The addresses (host:port) of the other nodes, by node ID. The module connects to each of them.
    type: dict
    default: {}
  ask_credentials:
    description: The module asks the running node whether these of the O(endpoints) need credentials.
    type: list
    elements: str
    choices: [redis, dynamo]
    default: []
  tls_path: {description: "Directory with the node's certificates, for O(ask_credentials).", type: path, default: ""}
  user_id: {description: ID of the user as which the node runs., type: int}
  data_path:
    description: Data directory on the host.
    type: path
    required: true
  marker:
    description: File on the host that contains the cluster's ID.
    type: path
    required: true
  measure_disk:
    description: Measure how long a small synchronous write takes.
    type: bool
    default: false
  container: {description: Name of the node's container., type: str}
  image: {description: Name of the node's image., type: str}
  names: {description: Addresses of the nodes. The module resolves those that are names., type: list, elements: str}
  files: {description: "Paths of small files to read, by any name.", type: dict, default: {}}
  paths: {description: "Directories that only this node may use, by any name.", type: dict, default: {}}
  own_containers:
    description: Names of all containers of the node's cluster. With them, the module also returns RV(neighbors).
    type: list
    elements: str
  cluster_name:
    description: Fail if the container, the data or the marker belong to a cluster with another name. It may be empty.
    type: str
  optional: {description: "If the host cannot be reached, only set RV(reachable) and RV(why).", type: bool}
  lock:
    description:
      - Take the lock of the node before the host is examined, as M(elastickv.cluster.elastickv_lock) does, and fail
        while another run has it. Check mode takes no lock.
    type: dict
    suboptions:
      name: {description: Any text that tells the nodes of a machine apart., type: str, required: true}
      force: {description: Take the lock from another run., type: bool, default: false}
      run: {description: The action plugin describes this run here., type: dict}
      ended: {description: The action plugin names a run here that has ended., type: str}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Check the host
  elastickv.cluster.elastickv_host:
    id: n1
    endpoints: {gRPC: "10.0.0.11:50051", Redis: "10.0.0.11:6379"}
    data_path: /var/lib/elastickv
    marker: /etc/elastickv/cluster.json
  register: host
"""

RETURN = r"""
now: {description: "The host's clock at the beginning, in seconds since 1970.", type: float, returned: always}
ended: {description: The host's clock at the end., type: float, returned: always}
controller_clock: {description: The controller's clock before and after the module., type: list, returned: success}
reachable: {description: Whether the host has answered., type: bool, returned: always}
why: {description: Why the host cannot be reached., type: str, returned: with O(optional)}
holder: {description: The other run that has the lock., type: dict, returned: when O(lock) is refused}
container:
  description: running, status, health, arguments, volumes, image, cluster_name and settings; or empty.
  type: dict
  returned: always
neighbors:
  description:
    - The nodes of other clusters on the machine, also stopped ones, each with container, cluster_name, running, id,
      addresses, metrics_by_default, paths, memory_bytes, firewall and lock.
  type: list
  returned: always
paths:
  description:
    - By name, the real path, and the data directory of another node that it is inside, if there is one.
    - For an existing directory, permissions has its user ID, group ID and mode, such as C(10001 10001 0750).
  type: dict
  returned: always
archiver: {description: Whether there is a container that archives the node's cluster., type: bool, returned: always}
image: {description: "id, content, architecture, release and digests; or empty.", type: dict, returned: always}
resolved: {description: "The addresses of each name, the preferred one first.", type: dict, returned: always}
files: {description: "The text of each file, or null.", type: dict, returned: always}
architecture: {description: "The processor, as Docker calls it.", type: str, returned: always}
missing_cpu_flags: {description: "The flags of x86-64-v2 that the processor lacks.", type: list, returned: always}
account: {description: "The account with O(user_id), if somebody can log in to it.", type: str, returned: always}
debian: {description: "The release of Debian, such as 13; 0 on other systems.", type: int, returned: always}
apparmor: {description: Whether the kernel uses AppArmor., type: bool, returned: always}
programs: {description: "Whether docker, nft, restic, fscrypt, apparmor_parser exist.", type: dict, returned: always}
docker_enabled: {description: Whether systemd starts the engine after a reboot., type: bool, returned: always}
docker_outdated: {description: Whether daemon.json is newer than the engine's process., type: bool, returned: always}
data:
  description:
    - State of the data directory (absent, empty, fresh, member, foreign, locked).
    - From its identity the node_id, instance, cluster_id and format_version.
    - format_0 is true for data that the node still has to migrate. secret_file is the file with the cluster secret.
  type: dict
  returned: always
marker: {description: Content of the marker; empty when there is none., type: dict, returned: always}
ports: {description: "By name: free, own, taken (and by whom), not_local or unresolved.", type: dict, returned: always}
needs_credentials: {description: "By name in O(ask_credentials): true, false or null.", type: dict, returned: always}
peers: {description: "By node ID: open, refused, or why it could not be reached.", type: dict, returned: always}
disk: {description: "free_bytes, and fsync_ms when it was measured.", type: dict, returned: always}
protections: {description: "The credentials and kinds of TLS that the node has.", type: list, returned: always}
memory_bytes: {description: Memory of the host., type: int, returned: always}
systemd: {description: Whether systemd runs the host., type: bool, returned: always}
docker_socket: {description: Whether a Docker engine accepts connections., type: bool, returned: always}
docker_installed: {description: Whether the program dockerd exists., type: bool, returned: always}
docker_modules: {description: Whether Ansible's Docker modules have their dependencies., type: bool, returned: always}
certificate_modules: {description: Whether Ansible's modules can create keys., type: bool, returned: always}
botocore: {description: Whether modules can read object storage., type: bool, returned: always}
docker_usable: {description: Whether Ansible's Docker modules can be used., type: bool, returned: always}
nofile: {description: Limit for the open files of a process., type: int, returned: always}
"""

import contextlib
import errno
import importlib.util
import json
import os
import pwd
import re
import resource
import shutil
import socket
import stat
import tempfile
import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_docker as docker
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_encryption_state as encryption
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_locks as locks
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_protections as protections
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_neighbors import (
    enclosing_data_directory,
    flag,
    neighbors,
)
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_paths import read
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import (
    STORED,
    needs_credentials,
)

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def data_state(path: str) -> dict[str, object]:
    """Return the state of a data directory. It is foreign when it contains files that no node has written."""
    if not os.path.lexists(path):
        return {"state": "absent"}
    if not os.path.isdir(path):
        return {"state": "foreign", "why": "it is not a directory"}
    if encryption.state_of(path) == encryption.LOCKED:
        return {"state": "locked"}
    # The role elastickv_members moves the data of former nodes to aside-<time>.
    ignored = ("lost+found", "LOCK", "playbooks.json")
    names = sorted(name for name in os.listdir(path) if name not in ignored and not name.startswith("aside-"))
    if not names:
        return {"state": "empty"}
    if "identity.json" not in names:
        # The node was interrupted before it had written its identity.
        if set(names) <= {"log", "state", "snapshots", "incoming"} and not any(
            files for name in names for _root, _directories, files in os.walk(os.path.join(path, name))
        ):
            return {"state": "empty"}
        return {"state": "foreign", "why": f"it contains {', '.join(names[:5])}, but no identity.json"}
    try:
        with open(os.path.join(path, "identity.json"), encoding="utf-8") as file:
            identity = json.load(file)
        found: dict[str, object] = {key: str(identity.get(key) or "") for key in ("node_id", "instance", "cluster_id")}
    except (OSError, ValueError, AttributeError) as error:
        return {"state": "foreign", "why": f"identity.json cannot be read: {error}"}
    if identity.keys() == {"format", *found} and identity["format"] == 1:
        found["format_0"] = True
    if isinstance(identity.get("format"), int):
        found["format_version"] = identity["format"]
    if "cluster-secret" in names or identity.get("cluster_secret"):
        found["secret_file"] = os.path.join(path, "cluster-secret" if "cluster-secret" in names else "identity.json")
    return {"state": "member" if found["cluster_id"] else "fresh", **found}


def read_marker(path: str) -> dict[str, str]:
    try:
        with open(path, encoding="utf-8") as file:
            marker = json.load(file)
        return {str(key): str(value) for key, value in marker.items()}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, AttributeError) as error:
        return {"unreadable": str(error)}


def holder_of(address: str, port: int) -> list[str]:
    """Return the command line of the process that listens at this address; empty when it is not visible."""
    inodes = set()
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        with contextlib.suppress(OSError), open(table, encoding="ascii") as file:
            for line in file.readlines()[1:]:
                fields = line.split()
                if fields[3] == "0A" and int(fields[1].rsplit(":", 1)[1], 16) == port and overlaps(fields[1], address):
                    inodes.add(f"socket:[{fields[9]}]")
    for pid in filter(str.isdigit, os.listdir("/proc") if inodes else []):
        with contextlib.suppress(OSError):
            for fd in os.listdir(f"/proc/{pid}/fd"):
                with contextlib.suppress(OSError):
                    if os.readlink(f"/proc/{pid}/fd/{fd}") in inodes:
                        with open(f"/proc/{pid}/cmdline", "rb") as file:
                            return file.read().decode(errors="replace").split("\0")[:-1]
    return []


def claimant_of(endpoint: str, node_id: str) -> list[str]:
    """Return the command line of the node that is configured to listen there; empty when there is none.

    Without CAP_SYS_PTRACE, such as in a container, even root cannot see which process uses a socket. But it can see all
    command lines, and a running node uses the ports on its command line, because it would have ended otherwise.
    """
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as file:
            command = file.read().decode(errors="replace").split("\0")[:-1]
            if is_own(command, node_id) and any(word.rpartition("=")[2] == endpoint for word in command):
                return command
    return []


def overlaps(local: str, address: str) -> bool:
    """Report whether a listener, in the format of /proc/net/tcp, includes the address."""
    raw = bytes.fromhex(local.rsplit(":", 1)[0])
    if not any(raw):
        return True  # 0.0.0.0 and ::
    try:
        wanted = socket.inet_aton(socket.gethostbyname(address))
    except OSError:
        return True
    return raw[-4:][::-1] == wanted


def is_own(command: list[str], node_id: str) -> bool:
    """Report whether this is the command line of the node, by its --raftId."""
    return bool(flag(command, "raftId") == node_id)


def split(endpoint: str) -> tuple[str, int]:
    host, _colon, port = endpoint.rpartition(":")
    return host.strip("[]"), int(port)


def port_state(endpoint: str, node_id: str) -> dict[str, str]:
    address, port = split(endpoint)
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family, socket.SOCK_STREAM) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((address, port))
            probe.listen(1)
            return {"state": "free"}
        except socket.gaierror:
            return {"state": "unresolved"}
        except OSError as error:
            if error.errno == errno.EADDRNOTAVAIL:
                return {"state": "not_local"}
            if error.errno != errno.EADDRINUSE:
                return {"state": "taken", "by": str(error)}
    command = holder_of(address, port) or claimant_of(endpoint, node_id)
    if is_own(command, node_id):
        return {"state": "own"}
    return {"state": "taken", "by": " ".join(command[:6]) or "an unknown process"}


def peer_state(endpoint: str) -> str:
    try:
        with socket.create_connection(split(endpoint), timeout=2):
            return "open"
    except ConnectionRefusedError:
        return "refused"  # the host can be reached, but the node does not run yet
    except (socket.gaierror, UnicodeError):
        return "unresolved"
    except socket.timeout:  # noqa: UP041 - in Python 3.9, this is no TimeoutError
        return "no answer within 2 s"
    except OSError as error:
        return error.strerror or str(error)


def existing(path: str) -> str:
    while not os.path.isdir(path):
        path = os.path.dirname(path) or "/"
    return path


def disk_state(path: str, measure: bool) -> dict[str, object]:
    place = existing(path)
    figures = os.statvfs(place)
    state: dict[str, object] = {"free_bytes": figures.f_bavail * figures.f_frsize, "measured_at": place}
    if measure and encryption.state_of(place) != encryption.LOCKED:
        try:
            with tempfile.TemporaryFile(dir=place) as file:
                times = []
                for _attempt in range(5):
                    file.write(b"x" * 4096)
                    begin = time.perf_counter()
                    file.flush()
                    os.fdatasync(file.fileno())
                    times.append(time.perf_counter() - begin)
            state["fsync_ms"] = round(sorted(times)[2] * 1000, 2)
        except OSError as error:
            state["unwritable"] = error.strerror or str(error)
    return state


def resolve(name: str) -> list[str]:
    try:
        return list(dict.fromkeys(str(found[4][0]) for found in socket.getaddrinfo(name, None)))
    except (OSError, UnicodeError):
        return []


def installed(program: str) -> bool:
    path = f"{os.environ.get('PATH', os.defpath)}:/sbin:/usr/sbin:/usr/local/bin"
    return shutil.which(program, path=path) is not None


def login_account(user_id: int) -> str:
    """A directory service often gives people the IDs from 10000 on."""
    try:
        account = pwd.getpwuid(user_id)
    except KeyError:
        return ""
    return "" if os.path.basename(account.pw_shell) in ("nologin", "false") else account.pw_name


def missing_cpu_flags(cpuinfo: str = "/proc/cpuinfo") -> list[str]:
    present = set((read(cpuinfo) or "").split()) if os.uname().machine == "x86_64" else set()
    needed = ("pni", "ssse3", "cx16", "sse4_1", "sse4_2", "popcnt")
    return [flag for flag in needed if "flags" in present and flag not in present]


def debian_release() -> int:
    release = read("/etc/os-release") or ""
    if not re.search(r"(?m)^ID=debian$", release):
        return 0
    found = re.search(r'(?m)^VERSION_ID="?(\d+)', release)
    return int(found[1]) if found else 99  # testing and unstable have no number


def engine_state(container: str | None, image: str | None) -> dict[str, Any]:
    answering, modules = docker.get("/_ping") is not None, importlib.util.find_spec("requests") is not None
    systemd = os.path.isdir("/run/systemd/system")
    options, started = (
        os.path.getmtime(path) if os.path.exists(path) else 0 for path in ("/etc/docker/daemon.json", "/run/docker.pid")
    )
    return {
        "systemd": systemd,
        "docker_socket": answering,
        "docker_installed": installed("dockerd"),
        "docker_modules": modules,
        "docker_usable": answering and modules,
        "docker_enabled": os.path.lexists("/etc/systemd/system/multi-user.target.wants/docker.service"),
        "docker_outdated": answering and 0 < started < options,
        "container": docker.container(container) if container else {},
        "archiver": bool(container and docker.container(f"{container}-archive")),
        "image": docker.image(image) if image else {},
    }


def path_state(path: str, data_path: str) -> dict[str, str]:
    real = os.path.realpath(path)
    inside = enclosing_data_directory(real)
    state = {"real": real, "inside": "" if inside == os.path.realpath(data_path) else inside, "permissions": ""}
    if os.path.isdir(real):
        status = os.stat(real)
        state["permissions"] = f"{status.st_uid} {status.st_gid} {stat.S_IMODE(status.st_mode):04o}"
    return state


def of_another_cluster(p: dict[str, Any]) -> list[str]:
    """Name what the inventory shares with a cluster that has another name. That cluster may have no containers now."""
    notes = {
        f"elastickv_data_path {p['data_path']}": read_marker(os.path.join(p["data_path"], "playbooks.json")),
        f"elastickv_config_path {os.path.dirname(p['marker'])}": read_marker(p["marker"]),
        f"elastickv_container_name {p['container']}": docker.container(p["container"]) if p["container"] else {},
    }
    owners = {what: note.get("cluster_name", "") for what, note in notes.items() if note and "unreadable" not in note}
    return [
        f"{what} belongs to the cluster {owner or 'without a name'}"
        for what, owner in owners.items()
        if owner != p["cluster_name"]
    ]


def claim(module: AnsibleModule) -> None:
    """End the module if the node belongs to another cluster, or if another run of ansible-playbook has its lock."""
    p = module.params
    if p["cluster_name"] is not None and (shared := of_another_cluster(p)):
        module.fail_json(
            msg=f"Nothing was changed. This inventory is for the cluster {p['cluster_name'] or 'without a name'}, but "
            f"{', and '.join(shared)}. Correct elastickv_cluster_name, or give this cluster its own container and paths"
        )
    if p["lock"] and not module.check_mode and (holder := locks.take(module, **p["lock"])):
        module.exit_json(changed=False, holder=holder)  # the action plugin decides whether that run has ended


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "id": {"type": "str", "required": True},
            "endpoints": {"type": "dict", "default": {}},
            "peers": {"type": "dict", "default": {}},
            "ask_credentials": {"type": "list", "elements": "str", "choices": list(STORED), "default": []},
            "tls_path": {"type": "path", "default": ""},
            "user_id": {"type": "int"},
            "data_path": {"type": "path", "required": True},
            "marker": {"type": "path", "required": True},
            "measure_disk": {"type": "bool", "default": False},
            "container": {"type": "str"},
            "image": {"type": "str"},
            "names": {"type": "list", "elements": "str"},
            "files": {"type": "dict", "default": {}},
            "paths": {"type": "dict", "default": {}},
            "own_containers": {"type": "list", "elements": "str"},
            "cluster_name": {"type": "str"},
            "optional": {"type": "bool"},
            "lock": {
                "type": "dict",
                "options": {
                    "name": {"type": "str", "required": True},
                    "force": {"type": "bool", "default": False},
                    "run": {"type": "dict"},
                    "ended": {"type": "str"},
                },
            },
        },
        supports_check_mode=True,
    )
    now = time.time()
    p = module.params
    try:
        claim(module)
        engine = engine_state(p["container"], p["image"])
        others = neighbors(p["own_containers"]) if p["own_containers"] else []
    except OSError as error:
        module.fail_json(msg=f"The state of the Docker engine cannot be read: {error}")
    hosts = [address.rpartition(":")[0].strip("[]") for other in others for address in other["addresses"].values()]
    names = dict.fromkeys([*(p["names"] or ()), *filter(None, hosts)])
    ports = {name: port_state(endpoint, p["id"]) for name, endpoint in p["endpoints"].items()}
    tls_files = [os.path.join(p["tls_path"], name) for name in ("ca.crt", "node.crt", "node.key")]
    result = dict(
        engine,
        neighbors=others,
        paths={name: path_state(path, p["data_path"]) for name, path in p["paths"].items()},
        data=data_state(p["data_path"]),
        marker=read_marker(p["marker"]),
        ports=ports,
        needs_credentials={
            api: needs_credentials(api, *split(p["endpoints"][api]), *tls_files)
            for api, port in ports.items()
            if api in p["ask_credentials"] and port["state"] == "own"
        },
        protections=protections.of_node(p["container"], os.path.dirname(p["marker"])),
        peers={name: peer_state(endpoint) for name, endpoint in p["peers"].items()},
        disk=disk_state(p["data_path"], p["measure_disk"]),
        memory_bytes=os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"),
        resolved={name: resolve(name) for name in names if not re.fullmatch(r"[0-9.]+|.*:.*", name)},
        files={name: read(path) if os.access(path, os.R_OK) else None for name, path in p["files"].items()},
        architecture=ARCHITECTURES.get(os.uname().machine, os.uname().machine),
        missing_cpu_flags=missing_cpu_flags(),
        account="" if p["user_id"] is None else login_account(p["user_id"]),
        debian=debian_release(),
        apparmor=os.path.isdir("/sys/kernel/security/apparmor"),
        programs={name: installed(name) for name in ("docker", "nft", "restic", "fscrypt", "apparmor_parser")},
        certificate_modules=importlib.util.find_spec("cryptography") is not None,
        botocore=importlib.util.find_spec("botocore") is not None,
        nofile=resource.getrlimit(resource.RLIMIT_NOFILE)[1],
        ended=time.time(),
    )
    module.exit_json(changed=False, now=now, **result)


if __name__ == "__main__":
    main()
