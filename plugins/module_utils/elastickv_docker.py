# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Reads the state of containers and images from the Docker engine, with only Python's standard library."""

from __future__ import annotations

import hashlib
import json
import os
import socket
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote

# Ansible's Docker modules use the same variable.
SOCKET = os.environ.get("DOCKER_HOST", "").partition("unix://")[2] or "/var/run/docker.sock"
RELEASE_LABEL = "org.opencontainers.image.version"


def get(path: str, query: str = "") -> bytes | None:
    """Return the engine's answer; empty when the object does not exist, and None when there is no engine."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as engine:
        engine.settimeout(60)
        try:
            engine.connect(SOCKET)
        except OSError:
            return None
        engine.sendall(f"GET {quote(path, safe='/:@')}{query and '?'}{query} HTTP/1.0\r\n\r\n".encode())
        head, _empty_line, body = engine.makefile("rb").read().partition(b"\r\n\r\n")
    status = head.split()[1:2]
    if status not in ([b"200"], [b"404"]):
        raise OSError(f"Docker does not answer GET {path}: {body.decode(errors='replace').strip()}")
    return body if status == [b"200"] else b""


def inspect(name: str) -> dict[str, Any]:
    """Return all that the engine knows about a container; empty when there is none."""
    return dict(json.loads(get(f"/containers/{name}/json") or "{}"))


def container(name: str) -> dict[str, Any]:
    """Return the state of a container; empty when there is none."""
    found = inspect(name)
    return state_of(found) if found else {}


def state_of(found: Mapping[str, Any]) -> dict[str, Any]:
    state = found["State"]
    return {
        # Docker also calls a container running that ends again and again, for example because of an invalid flag.
        "running": bool(state["Running"] and not state["Restarting"]),
        "status": state["Status"],
        "health": (state.get("Health") or {}).get("Status", ""),
        "arguments": found["Args"],
        "volumes": found["HostConfig"].get("Binds") or [],
        "image": found["Image"],
        "cluster_name": (found["Config"].get("Labels") or {}).get("org.elastickv.cluster", ""),
        "settings": _settings_of(found),
    }


def _settings_of(found: Mapping[str, Any]) -> dict[str, Any]:
    """Return settings by the names of community.docker.docker_container. The environment may have secrets."""
    config, host = found["Config"], found["HostConfig"]
    log = host.get("LogConfig") or {}
    return {
        "image": config.get("Image"),
        "command": config.get("Cmd"),
        "user": config.get("User"),
        "labels": config.get("Labels") or {},
        "stop_timeout": config.get("StopTimeout"),
        "restart_policy": (host.get("RestartPolicy") or {}).get("Name"),
        "network_mode": host.get("NetworkMode"),
        "cap_drop": host.get("CapDrop"),
        "read_only": host.get("ReadonlyRootfs"),
        "security_opts": host.get("SecurityOpt"),
        "volumes": [volume.removesuffix(":rw") for volume in host.get("Binds") or ()],
        "log_driver": log.get("Type"),
        "log_options": log.get("Config") or {},
        "memory": host.get("Memory"),
    }


def image(name: str) -> dict[str, Any]:
    """Return the description of an image; empty when there is none."""
    found = json.loads(get(f"/images/{name}/json") or "{}")
    if not found:
        return {}
    settings = [found["Config"].get(key) or None for key in ("Entrypoint", "Cmd", "Env", "Labels", "User")]
    content = json.dumps([found["RootFS"].get("Layers"), settings], sort_keys=True)
    return {
        "id": found["Id"],
        # The ID is a hash of the configuration in Docker's old image store, and one of the manifest in containerd's.
        "content": f"sha256:{hashlib.sha256(content.encode()).hexdigest()}",
        "architecture": found["Architecture"],
        "release": (found["Config"].get("Labels") or {}).get(RELEASE_LABEL, ""),
        "digests": [digest.rpartition("@")[2] for digest in found.get("RepoDigests") or ()],
    }
