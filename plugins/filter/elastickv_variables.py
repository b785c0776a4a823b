# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds mistakes in the variables of one host, as people write them in YAML, in INI files and with -e.

Each mistake is one line with the host, the variable and the remedy. No line contains a secret.
"""

from __future__ import annotations

import difflib
import ipaddress
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from glob import escape, glob
from typing import Any

import yaml
from ansible.module_utils.common.validation import check_type_float, check_type_int
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_cluster_name import VARIABLE, cluster_name
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import (
    SET_BY_ROLE,
    SETTINGS,
    pairs,
    passwords,
    size_in_bytes,
)
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import FALSE, TRUE, is_one, mapping, names
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protections import PROTECTIONS
from jinja2 import pass_context

ROLES = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..", "roles")

GRPC_ROLES = ("read", "write", "admin")

_NOT_A_KEY_ID = re.compile(r"#|.*[=:,]$|aws_(access_key_id|secret_access_key|session_token)\b", re.IGNORECASE)
"""The node would read such a line as a comment, as a line of ~/.aws/credentials, or not at all."""

_SECRETS = (
    *("redis_previous_passwords", "dynamo_credentials", "grpc_tokens", "metrics_token"),
    *("backup_password", "backup_previous_password", "backup_repository"),
)
_WITH_SECRETS = ("backup_environment", "node_environment", "monitoring_receiver")
_NAME_OF_A_SECRET = re.compile("(pass|password|secret|token|credentials|key|key_id|url)$", re.IGNORECASE)
"""Which entries of _WITH_SECRETS are secrets. The others may well be numbers."""
_TRIMMED = ("dynamo_credentials", "grpc_tokens", "metrics_token", "backup_environment")
"""The roles remove a line end from these."""

_EXAMPLE = re.compile("change-(me|me-too|this-(token|too|password|id|key))")
"""The secrets in the files vault.yml.example."""
_FORMER = {
    "redis_password": "elastickv_redis_previous_passwords",
    "backup_password": "elastickv_backup_previous_password",
}

_SHOWN = {
    **dict.fromkeys(("redisRequirePass", "ELASTICKV_REDIS_REQUIRE_PASS"), "elastickv_redis_password"),
    **dict.fromkeys(("metricsToken", "ELASTICKV_METRICS_TOKEN"), "elastickv_metrics_token"),
}
"""The flags and environment variables that have a secret of the node as their value, and what replaces them."""
_OTHER_SECRET = re.compile("(^|_)(pass|requirepass|password|secret|token|(secret|access|api)_key)$", re.IGNORECASE)
_ON_COMMAND_LINES = (
    *("extra_flags", "node_environment", "node_log_options", "backup_restic_options"),
    *("backup_archive_path", "restore_archive", "undo_archive"),
)
_PASSWORD_IN_URL = re.compile(r"://[^/@\s:]*:[^@\s]+@")

_NO_TOKEN = "elastickv_metrics_address {} is not on loopback, so the node needs elastickv_metrics_token; set it"


def specs_of() -> dict[str, Any]:
    """Return the argument spec of each public variable of all roles."""
    found: dict[str, Any] = {}
    for path in glob(f"{escape(ROLES)}/*/meta/argument_specs.yml"):
        with open(path, encoding="utf-8") as file:
            entries = yaml.load(file, getattr(yaml, "CSafeLoader", yaml.SafeLoader))["argument_specs"]
        for entry in entries.values():
            found |= entry.get("options") or {}
    return {name: spec for name, spec in found.items() if not name.startswith("_")}


@pass_context
def variable_problems(variables: Any, used: Iterable[str]) -> list[str]:
    """Return the mistakes in the variables of the present host. `used` are the names of those that are set."""
    host = variables["inventory_hostname"]
    found = value_problems(variables, host, used, specs_of())
    # The roles look up the containers of other hosts in the inventory, which lacks the variables of a play.
    if (name := cluster_name(variables.get(VARIABLE))) and name != cluster_name(
        variables["hostvars"][host].get(VARIABLE)
    ):
        found.append(f"{host}: {VARIABLE} is set in a play or a role; set it in the inventory, for the group elastickv")
    if wants_encryption(variables):
        found += [
            f"{host}: {name} would get unencrypted copies of the data; use elastickv_scratch_path instead"
            for name in ("elastickv_backup_scratch_path", "elastickv_undo_scratch_path")
            if name in variables["hostvars"][host]
        ]
    return found


def wants_encryption(own: Any) -> bool:
    return bool(own.get("elastickv_encryption_key") or own.get("elastickv_encryption_key_command"))


def _encryption_keys(own: Any) -> Iterator[str]:
    for name in ("elastickv_encryption_key", "elastickv_encryption_previous_key"):
        if why := flaw(own.get(name, "")):
            yield f"{name} {why}"
    if own.get("elastickv_encryption_previous_key") and not wants_encryption(own):
        yield "elastickv_encryption_previous_key needs a new key; set elastickv_encryption_key"


def value_problems(own: Any, host: str, used: Iterable[str], specs: Mapping[str, Any]) -> list[str]:
    texts: list[str] = []
    for name in sorted(str(name) for name in used if str(name).startswith("elastickv_")):
        texts += _wrong_type(own, name, specs[name]) if name in specs else [_unknown(name, specs)]
    texts += [*_networks(own), *_flags(own), *_archive(own), *_removed_protections(own), *secret_problems(own)]
    listener = str(own.get("elastickv_metrics_address") or "")
    has_token = own.get("elastickv_metrics_token")
    if listener and ":" not in listener:
        texts.append(f'elastickv_metrics_address is "{listener}"; write an address and a port, such as 127.0.0.1:9090')
    elif listener and not listener.startswith(("127.", "localhost:", "[::1]")) and not has_token:
        texts += [] if "config" in mapping(own, "elastickv_extra_flags") else [_NO_TOKEN.format(listener)]
    try:
        if 0 < size_in_bytes(own.get("elastickv_node_memory")) < 6 << 20:  # Docker's minimum
            texts.append("elastickv_node_memory is less than 6 MB; add a unit, such as 512m")
    except ValueError as error:
        texts.append(f"elastickv_node_memory: {error}")
    return [f"{host}: {text}" for text in texts]


def unknown_variables(used: Iterable[str]) -> list[str]:
    """Return a line for each of these variables that no role has."""
    specs = specs_of()
    return [_unknown(name, specs) for name in sorted(map(str, used)) if name not in specs]


def _unknown(name: str, known: Iterable[str]) -> str:
    near = difflib.get_close_matches(name, list(known), 1)
    hint = f"did you mean {near[0]}? " if near else ""
    return f"unknown variable {name}; {hint}correct or remove it (the names are in roles/*/README.md)"


def _wrong_type(own: Any, name: str, spec: Mapping[str, Any]) -> Iterator[str]:
    kind = spec.get("type")
    if kind in ("bool", "int") and own[name] is None and "default" not in spec:  # no value is chosen
        return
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


def _archive(own: Any) -> Iterator[str]:
    """After s3://, restic expects a host, and the archive a bucket at AWS."""
    repository, archive = (str(own.get(f"elastickv_backup_{name}") or "") for name in ("repository", "archive_path"))
    host = re.match(r"\s*s3://([^/:]+\.[^/:]+)/", archive)
    if host and not host[1].endswith(".amazonaws.com") and re.match(rf"s3:(\w+:)?/*{re.escape(host[1])}/", repository):
        yield f"elastickv_backup_archive_path names the bucket {host[1]} at AWS; for a host, begin with s3:https://"


def _removed_protections(own: Any) -> Iterator[str]:
    for name in names(own.get("elastickv_remove_protection")):
        if name not in PROTECTIONS:
            yield f'elastickv_remove_protection has "{name}"; write some of {", ".join(PROTECTIONS)}'


def _networks(own: Any) -> Iterator[str]:
    if str(own.get("elastickv_firewall_enabled")).lower() not in TRUE:
        return
    for name in (f"elastickv_firewall_{kind}_networks" for kind in ("admin", "client", "monitoring")):
        for network in names(own.get(name)):
            try:
                ipaddress.ip_network(network, strict=False)
            except ValueError:
                yield f'{name} has "{network}"; write networks such as 10.0.0.0/24, with commas between them'


def _flags(own: Any) -> Iterator[str]:
    variables = {setting.flag: setting.variable for setting in SETTINGS}
    for name in sorted(map(str, mapping(own, "elastickv_extra_flags"))):
        if (flag := name.lstrip("-")) in SET_BY_ROLE and flag not in _SHOWN:
            remedy = f"use {variables[flag]} instead" if flag in variables else "remove it"
            yield f"elastickv_extra_flags contains {name}, which the roles set themselves; {remedy}"


@pass_context
def secret_findings(variables: Any, _host: str) -> dict[str, list[str]]:
    """Return the `problems` and the `warnings` of all secrets of the present host."""
    return {"problems": secret_problems(variables), "warnings": secret_warnings(variables)}


def secret_problems(own: Any) -> list[str]:
    found = (_secrets, _shown_secrets, _copied_from_example, _keys_and_tokens, _encryption_keys)
    return [text for find in found for text in find(own)]


def secret_warnings(own: Any) -> list[str]:
    """Find secrets that may not be what their owner has typed. Earlier releases accepted them, so they still work."""
    found = []
    for name in (*_SECRETS, *_WITH_SECRETS):
        whole = own.get(f"elastickv_{name}")
        if name == "grpc_tokens" and isinstance(whole, Mapping):
            whole = list(whole)
        for key, value in _entries(whole) if whole is not None else ():
            if name in _SECRETS or _NAME_OF_A_SECRET.search(key):
                why = flaw(value.strip() if name in _TRIMMED and hasattr(value, "strip") else value)
                place = f"{key} in " if name in _WITH_SECRETS else "" if is_one(whole) else "an entry of "
                found += [f"{place}elastickv_{name} {why}"] if why else []
    return list(dict.fromkeys(found))


def _copied_from_example(own: Any) -> Iterator[str]:
    """A cluster gets rid of such a secret in steps. So it may be a former password, and for rotate.yml it may be an
    access key or a token beside another one."""
    for name in ("redis_password", *_SECRETS, *_WITH_SECRETS):
        entries = _entries(own.get(f"elastickv_{name}") or "")
        known = [any(_EXAMPLE.fullmatch(str(text).strip()) for text in entry) for entry in entries]
        is_leaving = name in ("dynamo_credentials", "grpc_tokens") and own.get("_elastickv_rotates") and not all(known)
        if any(known) and "previous" not in name and not is_leaving:
            kept = f". If it is in use, keep it in {_FORMER[name]} for the change" if name in _FORMER else ""
            yield f"elastickv_{name} has a secret from vault.yml.example, which everybody knows; replace it{kept}"


def _entries(value: Any, key: str = "") -> Iterator[tuple[str, Any]]:
    """Yield every number and text in nested mappings and lists, with the name of its entry."""
    if isinstance(value, Mapping):
        for name, inner in value.items():
            yield from _entries(inner, str(name))
    elif is_one(value):
        yield key, value
    else:
        for inner in value:
            yield from _entries(inner, key)


def flaw(secret: Any) -> str:
    """Say why a secret may not be what its owner has typed, and what to do; empty if there is no such sign."""
    if secret is None:
        return "has no value; give it one, or remove its line"
    if not hasattr(secret, "strip"):
        return "is read as a number, a boolean or a list, which may change it; put it in quotes"
    if str(secret).isspace():
        return "is empty, apart from spaces and line breaks; correct it"
    if str(secret).endswith(("\r", "\n")):
        return "ends with a line break, as after `echo … | ansible-vault`; use `printf %s` instead of `echo`"
    if str(secret) and not _is_line(str(secret)):
        return "has a line break, or begins or ends with a space; correct it"
    return ""


def _shown_secrets(own: Any) -> Iterator[str]:
    """Find secrets in the settings that reach command lines, `docker inspect` and the journal."""
    for place in ("elastickv_extra_flags", "elastickv_node_environment"):
        for name in (str(name).lstrip("-") for name in mapping(own, place)):
            # A misspelt flag would reach a command line before the node refuses it.
            meant = [] if name.lower().endswith("file") else difflib.get_close_matches(name, _SHOWN, 1, 0.85)
            if meant or _OTHER_SECRET.search(re.sub("(?<=[a-z])(?=[A-Z])", "_", name)):
                remedy = f"use {_SHOWN[meant[0]]} instead" if meant else "the node needs none, so remove it"
                yield f"{place} contains the secret {name}, which `docker inspect` shows; {remedy}"
    shown = {f"elastickv_{name}": own.get(f"elastickv_{name}") or "" for name in _ON_COMMAND_LINES}
    shown["AWS_ENDPOINT_URL"] = mapping(own, "elastickv_backup_environment").get("AWS_ENDPOINT_URL") or ""
    for name, value in shown.items():
        if any(_PASSWORD_IN_URL.search(str(text)) for _key, text in _entries(value)):
            yield (
                f"{name} has a URL with a password, which the process list or `docker inspect` would show; remove "
                "the password. The credentials of a storage belong in elastickv_backup_environment"
            )


def _secrets(own: Any) -> Iterator[str]:
    """Find secrets that the node would read differently."""
    if why := flaw(own.get("elastickv_redis_password", "")):
        yield f"elastickv_redis_password {why}"
    previous = own.get("elastickv_redis_previous_passwords") or []
    if is_one(previous) and ("," in str(previous) or str(previous).startswith("[")):
        yield (
            "elastickv_redis_previous_passwords may be one password or several; write a list: "
            """-e '{"elastickv_redis_previous_passwords": ["one", "two"]}'"""
        )
    missing = (previous and not passwords(own)) or (not is_one(previous) and None in previous)
    if missing or not all(map(_is_line, passwords(own)[1:])):
        yield (
            "elastickv_redis_password is empty, or one of elastickv_redis_previous_passwords is empty, has a line "
            "break, or begins or ends with a space; correct it"
        )
    if (token := own.get("elastickv_metrics_token")) and not _is_line(str(token).strip()):
        yield "elastickv_metrics_token has only spaces, or has a line break; correct it"


def _is_line(text: str) -> bool:
    """Report whether the node reads this text unchanged from a file, in which it also looks for signs of UTF-16."""
    return text.splitlines() == [text] == [text.strip()] and not text.startswith("\ufeff") and "\0" not in text


def _keys_and_tokens(own: Any) -> Iterator[str]:
    keys, tokens = pairs(own, "elastickv_dynamo_credentials"), pairs(own, "elastickv_grpc_tokens")
    for name, what, found in (("dynamo_credentials", "key or secret", keys), ("grpc_tokens", "token or role", tokens)):
        if any(len(word.split()) != 1 or not _is_line(word) for word in (*found, *found.values())):
            yield f"elastickv_{name} has an empty {what}, or one with a space; correct it"
    if any(map(_NOT_A_KEY_ID.match, keys)) or "secret_access_key" in keys:
        yield (
            "elastickv_dynamo_credentials has an access key ID that begins with #, ends with one of =:, or is the name "
            "of a setting of AWS; write `ID: secret`, with an ID of letters and digits"
        )
    if "=" in keys.values():
        yield 'elastickv_dynamo_credentials has the secret "=", which the node reads as a separator; choose another'
    if any(token.startswith("#") for token in tokens):
        yield "elastickv_grpc_tokens has a token that begins with #, which the node reads as a comment; choose another"
    if any(role and role.lower() not in GRPC_ROLES for role in tokens.values()):
        yield f"elastickv_grpc_tokens has an unknown role; write `token: role`, with one of {', '.join(GRPC_ROLES)}"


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
            "_elastickv_variable_problems": variable_problems,
            "_elastickv_unknown_variables": unknown_variables,
            "_elastickv_secret_findings": secret_findings,
            "_elastickv_grouped": grouped,
        }
