"""TLS for the listeners of a node, and for its connections to other nodes.

The certificate of a node contains, as DNS names, the ID of the node and a name that all nodes of the cluster have in
common (--tlsNodeName). Nodes only accept each other with this name, so the certificate of a client is not enough.

Each port accepts clients with and without TLS, so that a running cluster can change to TLS without an interruption
(docs/decisions/0144-trust.md#tls).
"""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from typing import Any, Final, cast

from elastickv.network.tls_input import ServerContext

CIPHERS: Final = "ECDHE+AESGCM:ECDHE+CHACHA20"
"""The ciphers for TLS 1.2. All ciphers of TLS 1.3 are secure."""


_VERIFY_MODES: Final = {"no": ssl.CERT_NONE, "optional": ssl.CERT_OPTIONAL, "yes": ssl.CERT_REQUIRED}


class TlsError(Exception):
    """The certificate cannot be used. The message is one line for the operator."""


def reason_of(error: OSError) -> str:
    """Describe why a connection failed or a file cannot be used, without the codes of OpenSSL."""
    text = getattr(error, "verify_message", "") or error.strerror or str(error) or type(error).__name__
    return re.sub(r"^\[SSL[^]]*\] | \(_ssl\.c:\d+\)$", "", text)


class Port(Enum):
    """The kinds of listeners. The value is the protocol for ALPN."""

    NODES = "h2"
    """The port of `--address`, for other nodes and gRPC clients."""
    REDIS = ""
    HTTP = "http/1.1"


@dataclass(frozen=True, slots=True)
class TlsFiles:
    certificate: Path
    """The certificate of this node, followed by the certificates between it and the authority."""
    key: Path
    authorities: Path
    """The certificates of the trusted authorities. While one replaces another, the file contains both."""


@dataclass(frozen=True, slots=True)
class Certificate:
    """What the certificate of a gRPC client says. It is empty if the client has none."""

    names: tuple[str, ...] = ()
    """The common name and the DNS names."""
    roles: frozenset[str] = frozenset()
    """Contains `admin` if one of the DNS names is admin.elastickv-node."""
    verified: bool = False
    """Whether the client has a certificate, which may have no names."""


class Tls:
    def __init__(
        self,
        files: TlsFiles,
        *,
        node_name: str,
        node_id: str,
        auth_clients: str = "no",
        connects: bool = True,
        required: bool = True,
    ) -> None:
        """Raises TlsError.

        - `node_name`: a DNS name that only the certificates of nodes contain, and those of all nodes of this cluster.
        - `auth_clients`: whether clients need a certificate: no, optional or yes.
        - `connects`: this node uses TLS when it connects to others.
        - `required`: connections without TLS are refused.
        """
        self.files = files
        self.node_name = node_name
        self._node_id = node_id
        self.connects = connects
        self.required = required
        self.auth_clients = auth_clients
        self.reload()

    def reload(self) -> None:
        """Read the files again. Existing connections continue. Raises TlsError, and then nothing changes."""
        try:
            contents = tuple(
                path.read_bytes() for path in (self.files.authorities, self.files.key, self.files.certificate)
            )
            servers = {port: self._server(port) for port in Port}
            client = self._client()
        except OSError as error:  # ssl.SSLError, too
            where = error.filename or f"{self.files.certificate} and {self.files.key}"
            raise TlsError(f"the certificate cannot be loaded from {where}: {reason_of(error)}") from None
        try:
            chain = _connect_in_memory(servers[Port.NODES], client, self.node_name)
        except ssl.SSLError as error:
            raise TlsError(
                f"other nodes would refuse the certificate in {self.files.certificate}: {reason_of(error)}"
            ) from None
        if not self._has_names(chain[0].get_info(), self._node_id):
            raise TlsError(f"the certificate in {self.files.certificate} needs the DNS name {self._node_id}")
        self.expires, self.expiring_authority, self.renewal_due = self._first_expiry(
            servers[Port.NODES], chain, client.get_ca_certs(binary_form=True)
        )
        self.contents, self._servers, self._clients = contents, servers, client

    def _first_expiry(self, server: ssl.SSLContext, chain: list[Any], trusted: list[bytes]) -> tuple[int, str, int]:
        """Return when the chain stops working, in Unix seconds; the name of the authority that expires then, which is
        empty for the certificate of this node; and from when on operators are warned."""
        first = min(chain, key=_expiry)
        found = _expiry(first), "" if first is chain[0] else _subject(first.get_info()), _renewal_due(first)
        encoded = ssl.PEM_cert_to_DER_cert(first.public_bytes())
        others = [authority for authority in trusted if authority != encoded]
        if others and encoded in trusted:  # another certificate of the same authority may take its place
            with suppress(OSError):
                chain = _connect_in_memory(server, self._client(b"".join(others)), self.node_name)
                return max(found, self._first_expiry(server, chain, others))
        return found

    def server(self, port: Port) -> ssl.SSLContext:
        """The settings for new connections of clients."""
        return self._servers[port]

    def is_node(self, transport: asyncio.BaseTransport, node_id: str = "") -> bool:
        """Whether the other side of a connection is a node of the cluster, and the one with this ID if it is given,
        according to its certificate. Without TLS, this is only the case if TLS is not required."""
        if transport.get_extra_info("ssl_object") is None:
            return not self.required
        return self._has_names(transport.get_extra_info("peercert") or {}, node_id)

    def _has_names(self, certificate: Mapping[str, Any], node_id: str) -> bool:
        return {self.node_name, node_id or self.node_name} <= _names(certificate)

    def certificate(self, transport: asyncio.BaseTransport) -> Certificate:
        """Return the certificate of the other side of a connection."""
        certificate = transport.get_extra_info("peercert") or {}
        names, suffix = _names(certificate), f".{self.node_name}"
        common = {value for part in certificate.get("subject", ()) for kind, value in part if kind == "commonName"}
        roles = frozenset(name.removesuffix(suffix) for name in names if name.endswith(suffix))
        return Certificate(tuple(sorted(common | names)), roles, bool(certificate))

    def connection_options(self) -> dict[str, Any]:
        """The parameters `ssl` and `server_hostname` for connections to other nodes."""
        return {"ssl": self._clients, "server_hostname": self.node_name}

    def _server(self, port: Port) -> ssl.SSLContext:
        context = ServerContext(ssl.PROTOCOL_TLS_SERVER)
        self._load(context)
        context.verify_mode = _VERIFY_MODES[self.auth_clients]
        if port is not Port.HTTP and context.verify_mode is ssl.CERT_NONE:
            context.verify_mode = ssl.CERT_OPTIONAL  # other nodes connect to this port, too
        if port is not Port.NODES:
            # TLS 1.3 sends its session tickets after the handshake. If the client has sent a write and closed by then,
            # the sending fails, and the event loop closes the socket with the write in it.
            context.num_tickets = 0
        if port.value:
            context.set_alpn_protocols([port.value])
        return context

    def _client(self, trusted: bytes | None = None) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.hostname_checks_common_name = False
        self._load(context, trusted)
        return context

    def _load(self, context: ssl.SSLContext, trusted: bytes | None = None) -> None:
        """Load the certificate, its key and the CA certificates. `trusted` replaces the CA file."""
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(CIPHERS)
        # With an empty password, an encrypted key is an error. Otherwise OpenSSL would ask for its password.
        context.load_cert_chain(self.files.certificate, self.files.key, password="")
        context.load_verify_locations(None if trusted else self.files.authorities, cadata=trusted)


def _names(certificate: Mapping[str, Any]) -> set[str]:
    return {value for kind, value in certificate.get("subjectAltName", ()) if kind == "DNS"}


def _expiry(certificate: Any) -> int:
    return ssl.cert_time_to_seconds(certificate.get_info()["notAfter"])


def _renewal_due(certificate: Any) -> int:
    """Return the Unix time at which expiry warnings begin: 90 days before the expiry or, for a short-lived certificate,
    in the last sixth of its lifetime."""
    lifetime = _expiry(certificate) - ssl.cert_time_to_seconds(certificate.get_info()["notBefore"])
    return _expiry(certificate) - min(lifetime // 6, 90 * 86400)


def _subject(certificate: Mapping[str, Any]) -> str:
    parts: dict[str, str] = dict(pair for part in certificate["subject"] for pair in part)
    return parts.get("commonName") or ", ".join(parts.values())


def options_for_nodes(tls: Tls | None) -> dict[str, Any]:
    """The parameters of `create_connection` with which this node connects to others."""
    return tls.connection_options() if tls is not None and tls.connects else {}


def _connect_in_memory(server: ssl.SSLContext, client: ssl.SSLContext, name: str) -> list[Any]:
    """Let a client connect to a server with the same certificate, and return its verified chain. Raises SSLError."""
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    sides = (
        client.wrap_bio(to_client, to_server, server_hostname=name),
        server.wrap_bio(to_server, to_client, server_side=True),
    )
    for _ in range(4):
        for side in sides:
            with suppress(ssl.SSLWantReadError):
                side.do_handshake()
    # The public method needs Python 3.13, and returns bytes, for which the standard library has no parser.
    return list(cast(Any, sides[0])._sslobj.get_verified_chain())
