# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds mistakes in the variables of one host, as people write them in YAML, in INI files and with -e.

Each mistake is one line with the host, the variable and the remedy. No line contains a secret.
"""

from __future__ import annotations

import ipaddress
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from glob import escape, glob
from typing import Any

import yaml
from ansible.module_utils.common.validation import check_type_float, check_type_int
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import (
    SET_BY_ROLE,
    is_one,
    passwords,
    size_in_bytes,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import mapping, names
from jinja2 import pass_context

ROLES = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..", "roles")

TRUE, FALSE = ("true", "yes", "on", "1"), ("false", "no", "off", "0")
"""What Ansible's filter `bool` understands. Its check of arguments accepts more."""

_OLD_WAYS = {
    "metricsToken": "elastickv_metrics_token",
    "metricsTokenFile": "elastickv_metrics_token",
    "ELASTICKV_METRICS_TOKEN": "elastickv_metrics_token",
    "dynamoCredentialsFile": "elastickv_dynamo_credentials",
}
"""Extra flags and environment variables in inventories of earlier releases, and the variables that replace them."""

_NO_TOKEN = "elastickv_metrics_address {} is not on loopback, so the node needs elastickv_metrics_token; set it"


def specs_of(roles: str = ROLES) -> dict[str, Any]:
    """Return the argument spec of each variable of all roles."""
    found: dict[str, Any] = {}
    for path in glob(f"{escape(roles)}/*/meta/argument_specs.yml"):
        with open(path, encoding="utf-8") as file:
            entries = yaml.load(file, getattr(yaml, "CSafeLoader", yaml.SafeLoader))["argument_specs"]
        for entry in entries.values():
            found |= entry.get("options") or {}
    return found


def known_options(roles: str) -> list[str]:
    """Return the variables of all roles. Any other variable that begins with elastickv_ is a mistake."""
    return sorted(specs_of(roles))


@pass_context
def variable_problems(variables: Any, used: Iterable[str], old_names: Iterable[str]) -> list[str]:
    """Return the mistakes in the variables of the present host. `used` are the names of those that are set."""
    return value_problems(variables, variables["inventory_hostname"], used, dict.fromkeys(old_names, {}) | specs_of())


def value_problems(own: Any, host: str, used: Iterable[str], specs: Mapping[str, Any]) -> list[str]:
    texts = []
    for name in sorted(str(name) for name in used if str(name).startswith("elastickv_")):
        texts += _wrong_type(own, name, specs[name]) if name in specs else [_unknown(name, specs)]
    texts += [*_networks(own), *_flags(own), *_secrets(own)]
    listener = str(own.get("elastickv_metrics_address") or "")
    has_token = own.get("elastickv_metrics_token") or any("token" in name.lower() for name in old_ways(own))
    if listener and not listener.startswith(("127.", "localhost:", "[::1]")) and not has_token:
        texts += [] if "config" in mapping(own, "elastickv_extra_flags") else [_NO_TOKEN.format(listener)]
    try:
        size_in_bytes(own.get("elastickv_node_memory"))
    except ValueError as error:
        texts.append(f"elastickv_node_memory: {error}")
    return [f"{host}: {text}" for text in texts]


def _unknown(name: str, known: Iterable[str]) -> str:
    import difflib

    near = difflib.get_close_matches(name, list(known), 1)
    hint = f"did you mean {near[0]}? " if near else ""
    return f"unknown variable {name}; {hint}correct or remove it (the names are in roles/*/README.md)"


def _wrong_type(own: Any, name: str, spec: Mapping[str, Any]) -> Iterator[str]:
    kind = spec.get("type")
    if kind == "dict" and own[name] and not isinstance(own[name], Mapping):
        yield f"""{name} is not a mapping; write it in YAML, or as JSON: -e '{{"{name}": {{"name": "value"}}}}'"""
    elif kind == "bool" and str(own[name]).lower() not in TRUE + FALSE:
        yield f'{name} is "{own[name]}"; write true or false'
    elif "choices" in spec and own[name] not in spec["choices"]:
        yield f'{name} is "{own[name]}"; write one of {", ".join(spec["choices"])}'
    elif kind in ("int", "float"):
        try:
            (check_type_int if kind == "int" else check_type_float)(own[name])
        except TypeError:
            yield f'{name} is "{own[name]}"; write a {"whole " * (kind == "int")}number without a unit'


def _networks(own: Any) -> Iterator[str]:
    if str(own.get("elastickv_firewall_enabled")).lower() not in TRUE:
        return
    for name in (f"elastickv_firewall_{kind}_networks" for kind in ("admin", "client", "monitoring")):
        for network in names(own.get(name)):
            try:
                ipaddress.ip_network(network, strict=False)
            except ValueError:
                yield f'{name} has "{network}"; write networks such as 10.0.0.0/24, with commas between them'


def old_ways(own: Any) -> dict[str, str]:
    """Return the warning for each old way that a host uses. Together with the new way, a secret is a mistake instead."""
    found = {
        name: f"{name} in {place} is an old way, and `docker inspect` shows its value; use {new}"
        for place in ("elastickv_extra_flags", "elastickv_node_environment")
        for name, new in _OLD_WAYS.items()
        if name in mapping(own, place) and not own.get(new)
    }
    if "drainTime" in mapping(own, "elastickv_extra_flags"):
        found["drainTime"] = "drainTime in elastickv_extra_flags is an old way; use elastickv_drain_seconds"
    return found


def _flags(own: Any) -> Iterator[str]:
    for name in sorted(map(str, mapping(own, "elastickv_extra_flags"))):
        if name.lstrip("-") in SET_BY_ROLE and name not in old_ways(own):
            yield f"elastickv_extra_flags contains {name}, which the roles set themselves; remove it"


def _secrets(own: Any) -> Iterator[str]:
    """Find secrets that others could see, or that the node would read differently."""
    for name, variable in (
        ("ELASTICKV_REDIS_REQUIRE_PASS", "elastickv_redis_password"),
        ("ELASTICKV_METRICS_TOKEN", "elastickv_metrics_token"),
    ):
        if name in mapping(own, "elastickv_node_environment") and name not in old_ways(own):
            yield f"elastickv_node_environment contains {name}, which `docker inspect` shows; use {variable} instead"
    if isinstance(own.get("elastickv_redis_password"), int | float):
        yield "elastickv_redis_password is read as a number or a boolean, which may change it; put it in quotes"
    previous = own.get("elastickv_redis_previous_passwords") or []
    if is_one(previous) and ("," in str(previous) or str(previous).startswith("[")):
        yield (
            "elastickv_redis_previous_passwords may be one password or several; write a list: "
            """-e '{"elastickv_redis_previous_passwords": ["one", "two"]}'"""
        )
    if (previous and not passwords(own)) or any(one.splitlines() != [one.strip()] for one in passwords(own)):
        yield (
            "elastickv_redis_password or one of elastickv_redis_previous_passwords is empty, has a line break, or "
            "begins or ends with a space; correct it"
        )
    for name, what in (("elastickv_dynamo_credentials", "key or secret"), ("elastickv_grpc_tokens", "token or role")):
        if any(len(str(word).split()) != 1 for pair in mapping(own, name).items() for word in pair):
            yield f"{name} has an empty {what}, or one with a space; correct it"


def grouped(texts: Iterable[str]) -> list[str]:
    """Show a problem that several hosts have in one line. Each text begins with its host and a colon."""
    hosts: dict[str, dict[str, None]] = {}
    for text in texts:
        host, colon, rest = text.partition(": ")
        if colon and " " not in host:
            hosts.setdefault(rest, {})[host] = None
        else:
            hosts[text] = {}
    return [f"{', '.join(which)}: {text}" if which else text for text, which in hosts.items()]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "elastickv_known": known_options,
            "elastickv_variable_problems": variable_problems,
            "elastickv_grouped": grouped,
        }
