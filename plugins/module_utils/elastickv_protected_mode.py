# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Knows which clients an API without credentials serves, and asks a running node whether an API has credentials."""

from __future__ import annotations

import http.client
import ipaddress
import re
import ssl
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress

from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_redis import Redis, RedisError, tls_of

PRIVATE_NETWORKS = (
    *("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16", "127.0.0.0/8"),
    *("fc00::/7", "fe80::/10", "::1/128"),
)
"""The same networks as in the node. Python's `is_private` has others."""

APIS = {"redis": "Redis", "dynamo": "DynamoDB", "grpc": "gRPC"}
VARIABLES = {
    "redis": "elastickv_redis_password",
    "dynamo": "elastickv_dynamo_credentials",
    "grpc": "elastickv_grpc_tokens",
}
STORED = ("redis", "dynamo")
"""The APIs whose credentials the cluster may store, so that the inventory does not show them."""

_TIMEOUT_SECONDS = 2


def public(sources: Iterable[str], trusted: Iterable[str] = ()) -> list[str]:
    """Return the addresses and networks that contain an address which is neither private nor `trusted`."""
    served = [network for text in (*PRIVATE_NETWORKS, *trusted) for network in _parsed(text)]
    return [
        source
        for source in dict.fromkeys(sources)
        for network in _parsed(source)
        if not any(
            network.network_address in known and network.broadcast_address in known
            for known in served
            if known.version == network.version
        )
    ]


def _parsed(text: str) -> Iterator[ipaddress.IPv4Network | ipaddress.IPv6Network]:
    """Yield nothing for other texts: the checks of names and variables report them."""
    with suppress(ValueError):
        network = ipaddress.ip_network(text.partition("%")[0], strict=False)
        mapped = getattr(network.network_address, "ipv4_mapped", None)
        yield ipaddress.ip_network((mapped, network.prefixlen - 96)) if mapped else network


def lacks_protected_mode(release: str) -> bool:
    """Report whether this release, such as 0.7.0, is known to have no flag --protectedMode."""
    return bool(re.match(r"v?0\.[0-7]\.", release))


def listed(apis: Iterable[str]) -> str:
    """Return the names of APIs for a sentence."""
    return _joined([APIS[api] for api in apis])


def remedies(apis: Iterable[str], *others: str) -> str:
    """Return the end of a message about APIs without credentials."""
    ways = [f"set {_joined([VARIABLES[api] for api in apis])}", *others]
    return f"{', or '.join(ways)}. To serve everybody without credentials, set elastickv_protected_mode: false"


def _joined(words: list[str]) -> str:
    return " and ".join(filter(None, [", ".join(words[:-1]), words[-1]]))


def needs_credentials(api: str, host: str, port: int, authorities: str, certificate: str, key: str = "") -> bool | None:
    """Send a request without credentials to one of the `STORED` APIs of a node. None means that it has not said.

    The last arguments are files for TLS. They may be missing, and the node may not use TLS yet."""
    contexts: list[ssl.SSLContext | None] = [None]
    with suppress(OSError):
        files = {"ca_certs": authorities, "client_cert_file": certificate, "client_key_file": key or None}
        contexts.insert(0, tls_of(files))
    for tls in contexts:
        with suppress(OSError, ValueError, RedisError, http.client.HTTPException):
            return _ask_redis(host, port, tls) if api == "redis" else _ask_dynamodb(host, port, tls)
    return None


def _ask_redis(host: str, port: int, tls: ssl.SSLContext | None) -> bool:
    with Redis(host, port, tls, _TIMEOUT_SECONDS) as client:
        try:
            client.call("PING")
        except RedisError as error:
            if not str(error).startswith(("NOAUTH", "NOPERM")):
                raise
            return str(error).startswith("NOAUTH")
    return False


def _ask_dynamodb(host: str, port: int, tls: ssl.SSLContext | None) -> bool | None:
    connection = (
        http.client.HTTPSConnection(host, port, timeout=_TIMEOUT_SECONDS, context=tls)
        if tls
        else http.client.HTTPConnection(host, port, timeout=_TIMEOUT_SECONDS)
    )
    headers = {"X-Amz-Target": "DynamoDB_20120810.ListTables", "Content-Type": "application/x-amz-json-1.0"}
    with closing(connection):
        connection.request("POST", "/", b'{"Limit": 1}', headers)
        answer = connection.getresponse()
        if b"MissingAuthenticationToken" in answer.read(4096):
            return True
        return False if answer.status == http.client.OK else None
