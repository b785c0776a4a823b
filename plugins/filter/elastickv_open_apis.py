# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Says which APIs of a node have no credentials according to its variables."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import extra_flags, texts
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import FALSE, TRUE, mapping
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protected_mode import STORED, VARIABLES
from jinja2 import pass_context

FLAGS = {
    "redis": ("redisRequirePass", "redisRequirePassFile"),
    "dynamo": ("dynamoCredentialsFile",),
    "grpc": ("grpcTokensFile",),
}


def flag_value(own: Mapping[str, Any], flag: str) -> str:
    """Return the value that elastickv_extra_flags or elastickv_node_environment give a flag; empty if none."""
    variable = "ELASTICKV_" + re.sub("(?=[A-Z])", "_", flag).upper()
    environment = texts(mapping(own, "elastickv_node_environment"))
    return str(texts(extra_flags(own)).get(flag, environment.get(variable, ""))).strip()


def is_set(own: Mapping[str, Any], name: str, default: bool = False) -> bool:
    return str(own.get(name, default)).strip().lower() in TRUE


def with_credentials(own: Mapping[str, Any]) -> list[str]:
    """Return the APIs to which the inventory gives passwords, access keys or tokens."""
    return [api for api, name in VARIABLES.items() if own.get(name) or any(flag_value(own, f) for f in FLAGS[api])]


def requires_certificates(own: Mapping[str, Any]) -> bool:
    requires_tls = is_set(own, "elastickv_tls") and is_set(own, "elastickv_tls_required", default=True)
    return requires_tls and flag_value(own, "tlsAuthClients").lower() in TRUE


def is_protected(own: Mapping[str, Any]) -> bool:
    """Report whether the node refuses public clients at an API without credentials. It does not if protected mode is
    off, or if every client must have a certificate."""
    is_off = flag_value(own, "protectedMode").lower() in FALSE or not is_set(own, "elastickv_protected_mode", True)
    return not is_off and not requires_certificates(own)


def open_apis(own: Mapping[str, Any], needed: Mapping[str, bool | None] | None = None) -> list[str]:
    """Return the APIs that refuse public clients. `needed` says where a running node has asked for credentials."""
    closed = [*with_credentials(own), *(api for api, is_needed in (needed or {}).items() if is_needed)]
    return [api for api in VARIABLES if api not in closed] if is_protected(own) else []


@pass_context
def to_ask(variables: Any, _host: str) -> list[str]:
    """Return the APIs of the present host about whose credentials only its running node knows."""
    return [api for api in STORED if api not in with_credentials(variables)]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_apis_to_ask": to_ask}
