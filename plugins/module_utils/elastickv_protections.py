# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""What keeps strangers out of a cluster, by the names that elastickv_remove_protection takes, and what a host has."""

from __future__ import annotations

import ipaddress
import os
import re
from collections.abc import Collection, Mapping
from typing import Any

from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_docker as docker
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_neighbors import flag
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_paths import read

PROTECTIONS = {
    "redis_password": "the Redis password (elastickv_redis_password)",
    "dynamo_credentials": "the access keys (elastickv_dynamo_credentials)",
    "grpc_tokens": "the gRPC tokens (elastickv_grpc_tokens)",
    "metrics_token": "the metrics token (elastickv_metrics_token)",
    "tls": "TLS (elastickv_tls)",
    "required_tls": "the refusal of clients without TLS (elastickv_tls_required)",
    "client_certificates": "the need for client certificates (tlsAuthClients in elastickv_extra_flags)",
    "firewall": "the firewall (elastickv_firewall_enabled)",
    "encryption": "the encryption of the disk (elastickv_encryption_key)",
}

_CREDENTIALS = {
    "redis_password": ("redisRequirePass", "redisRequirePassFile"),
    "dynamo_credentials": ("dynamoCredentialsFile",),
    "grpc_tokens": ("grpcTokensFile",),
    "metrics_token": ("metricsToken", "metricsTokenFile"),
}
_FLAGS = (*(name for flags in _CREDENTIALS.values() for name in flags), "tls", "tlsAuthClients")

ADMISSION = "tcp-request connection reject unless admitted"
"""The line with which an endpoint applies the rules of the firewall."""


def of_settings(flags: Mapping[str, str | None], environment: Mapping[str, str]) -> list[str]:
    """Return the protections of a node with these flags and environment variables."""

    def value(name: str) -> str:
        given = flags.get(name)
        variable = "ELASTICKV_" + re.sub("(?=[A-Z])", "_", name).upper()
        return (environment.get(variable, "") if given is None else given).strip().lower()

    has = {protection: any(map(value, names)) for protection, names in _CREDENTIALS.items()}
    has["tls"] = value("tls") not in ("", "off")
    has["required_tls"] = value("tls") == "require"
    has["client_certificates"] = has["tls"] and value("tlsAuthClients") in ("yes", "true", "on", "1")
    return [protection for protection, present in has.items() if present]


def of_container(container: Mapping[str, Any]) -> list[str]:
    """`container` is the result of `docker inspect`."""
    environment = dict(entry.partition("=")[::2] for entry in container["Config"].get("Env") or ())
    return of_settings({name: flag(container["Args"], name) for name in _FLAGS}, environment)


def of_node(container: str | None, config_path: str) -> list[str]:
    """Return the protections of the container, whether it runs or not; without one, those of the last start."""
    if found := docker.inspect(container) if container else {}:
        return of_container(found)
    if os.access(record := os.path.join(config_path, "protections"), os.R_OK):
        return (read(record) or "").split()
    # Releases before 0.8.0 have left no record.
    files = {name: f"secrets/{name.replace('_', '-')}" for name in _CREDENTIALS} | {"tls": "tls/node.crt"}
    return [name for name, file in files.items() if os.path.exists(os.path.join(config_path, file))]


def refusal(lost: Collection[str], named: Collection[str]) -> str:
    """Say what a run would take away. The option repeats what is `named` already, because it replaces that."""
    option = ",".join(name for name in PROTECTIONS if name in lost or name in named)
    return (
        f"the inventory lacks what protects the cluster now: {', '.join(map(PROTECTIONS.__getitem__, lost))}. Put "
        "back the missing variables, or their file, such as vault.yml. To do without this protection, add "
        f"-e elastickv_remove_protection={option} to this command"
    )


def endpoint_problem(present: str, endpoint: Mapping[str, Any], named: Collection[str]) -> str:
    """Refuse to drop the rules of the firewall from the `present` haproxy.cfg, through which anybody could pass."""
    if ADMISSION not in present or endpoint["admitted"] or "firewall" in named:
        return ""
    return "" if ipaddress.ip_address(endpoint["listen"]).is_loopback else refusal(["firewall"], named)
