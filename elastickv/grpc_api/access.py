"""Access control of the gRPC API. Each method declares its callers (`calls.Rpc`), and nobody may call any other method.

Methods that only return information are open to everybody. RawKV and TransactionalKV are, too, unless there is a file
with the tokens of clients (--grpcTokensFile). Then they need such a token or a certificate for the role read or write.

Methods that change the members or the leader, stop a node, create a snapshot or forward requests between nodes need one
of these:

- the metadata `authorization: Bearer <secret>` with the cluster secret from a member's identity.json. Nodes send a
  token that is derived from the secret and valid for one method;
- a connection from the machine of this or another member (`--grpcTrustMembers`). Note that a proxy on such a machine
  gives access to all its clients. This is not enough for methods that return all data;
- a token or a certificate for the role admin.

The connections between nodes have their own authentication (`transport.handshake`).
"""

from __future__ import annotations

import asyncio
import hmac
import ipaddress
import socket
import time
from collections.abc import Callable, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote

from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message

from elastickv.admin.client import token
from elastickv.config import UsageError, parse_address, secret_files
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.node_calls import NodeContext
from elastickv.kv.ports import ClusterControl
from elastickv.network.tls import Certificate
from elastickv.observability import audit
from elastickv.problems import Code

ROLES: Final = ("read", "write", "admin")
"""Each role includes the permissions of the roles before it."""
_ROLE_OF_CLIENTS: Final = {Callers.EVERYBODY: "", Callers.READERS: "read", Callers.WRITERS: "write"}
KEY: Final = "authorization"
RESOLVED_SECONDS: Final = 10.0
"""The resolved addresses of members' host names are cached for this time."""

Address = ipaddress.IPv4Address | ipaddress.IPv6Address

Tokens = Mapping[bytes, str]
"""The role of each token, by the hash of the token."""


def read_tokens(path: Path) -> Tokens:
    """Read the file of --grpcTokensFile. Raises UsageError."""
    try:
        return {_hash(text): role for text, role in secret_files.tokens(path, ROLES).items()}
    except ValueError as error:
        raise UsageError(f'invalid value "{path}" for --grpcTokensFile: {error}') from None


def _hash(token: str) -> bytes:
    return sha256(token.encode()).digest()


class Access:
    def __init__(
        self,
        secret: Callable[[], bytes],
        control: ClusterControl,
        client: Callable[[str], str],
        *,
        certificate: Callable[[str], Certificate] = lambda _: Certificate(),
        trust_members: bool = True,
        direct: bool = True,
    ) -> None:
        """`direct` is False if all clients must use the port of `--address`, because it requires TLS. `certificate`
        returns the certificate of a client, for the name that gRPC gives its connection."""
        self.tokens: Tokens | None = None
        """The tokens of clients. With None, everybody may use RawKV and TransactionalKV."""
        self.roles: dict[str, str] = {}
        """The role that each method for clients needs, by path; "" if the method is open to everybody."""
        self._protected: dict[str, Rpc] = {}
        """The methods for members and administrators, by path."""
        self._certificate = certificate
        self._secret = secret
        self._client = client
        self._control = control
        self._trust_members = trust_members
        self._direct = direct
        self._resolved: tuple[float, frozenset[Address]] = (0.0, frozenset())
        self._resolving = asyncio.Lock()

    def declare(self, service: str, methods: Methods) -> None:
        """Admit the declared callers of a service's methods. Raises TypeError for a method that declares none."""
        for name, rpc in methods.items():
            path = f"/{service}/{name}"
            if not isinstance(getattr(rpc, "callers", None), Callers):
                raise TypeError(
                    f'{path} does not declare who may call it: in the methods of the service, write "{name}": '
                    f"Rpc(function, Callers.X), where X is one of {', '.join(Callers.__members__)} "
                    '(docs/recipes.md, "Add a gRPC call")'
                )
            if rpc.callers in _ROLE_OF_CLIENTS:
                self.roles[path] = _ROLE_OF_CLIENTS[rpc.callers]
            else:
                self._protected[path] = rpc

    def credentials(self, path: str) -> tuple[tuple[str, str], ...]:
        """Return the metadata that this node needs to call the method of another node."""
        secret = self._secret()
        is_open = self.roles.get(path) == ""
        return ((KEY, f"Bearer {token(secret, path)}"),) if secret and not is_open else ()

    async def check(self, path: str, context: Context) -> None:
        """Raise KvError(PERMISSION_DENIED) when the caller may not use the method."""
        if not self._direct and not self._client_of(context):
            raise KvError(Fault.PERMISSION_DENIED, "connect to the port of --address, which requires TLS")
        role = self.roles.get(path)
        if role is not None:
            if self.tokens is None or not role or self._knows_secret(path, context):
                return
            if not self._has_role(role, context):
                raise KvError(
                    Fault.PERMISSION_DENIED,
                    f"the role {role} is needed: send the metadata 'authorization: Bearer <token>' with a token "
                    "from --grpcTokensFile, or use a certificate with this role",
                )
            return
        rpc = self._protected.get(path)
        if rpc is None:
            raise KvError(Fault.PERMISSION_DENIED, f"{path} does not declare who may call it")
        is_for_members = rpc.callers is Callers.MEMBERS
        if self._knows_secret(path, context) or self._has_role("admin", context):
            return
        if is_for_members and self._trust_members and await self._is_member(self._client_of(context)):
            return
        other_way = "call it from a member's machine, or " if is_for_members else ""
        raise KvError(
            Fault.PERMISSION_DENIED,
            f"{path.rpartition('/')[2]} is refused to strangers: {other_way}send the metadata "
            "'authorization: Bearer <secret>' with the cluster_secret from identity.json in a member's data directory. "
            "The subcommands of elastickv do this with --raftDataDir DIRECTORY",
            code=Code.SECRET_NEEDED,
        )

    def record(self, path: str, request: Message, context: Context, outcome: str = "") -> None:
        """Write an administration call to the audit log, without its secrets."""
        rpc = self._protected.get(path)
        if rpc is None or not rpc.audited:
            return
        # An archive reports its progress every few seconds.
        routine = getattr(request, "dry_run", False) or not getattr(request, "forget", True)
        if not routine:
            details = MessageToDict(request, preserving_proto_field_name=True)
            for field in request.DESCRIPTOR.fields:
                if field.name in details and field.GetOptions().debug_redact:
                    details[field.name] = "[REDACTED]"
            role = "member"
            if self._knows_secret(path, context):
                role = "cluster secret"
            elif self._has_role("admin", context):
                role = "admin"
            names = ", ".join(self._certificate_of(context).names)
            action = path.rpartition("/")[2]
            audit.record(
                action, details, client=self._client_of(context), role=role, certificate=names, outcome=outcome
            )

    def _client_of(self, context: Context | NodeContext) -> str:
        return context.client if isinstance(context, NodeContext) else self._client(context.peer())

    def _certificate_of(self, context: Context | NodeContext) -> Certificate:
        return context.certificate if isinstance(context, NodeContext) else self._certificate(context.peer())

    def _knows_secret(self, path: str, context: Context) -> bool:
        secret = self._secret()
        if not secret:
            return False
        accepted = secret, token(secret, path).encode()
        return any(hmac.compare_digest(given.encode(), expected) for given in _given(context) for expected in accepted)

    def _has_role(self, role: str, context: Context) -> bool:
        """Whether the caller has this role or one with more rights."""
        tokens = self.tokens or {}
        known = {tokens.get(_hash(given), "") for given in _given(context)} | self._certificate_of(context).roles
        return not known.isdisjoint(ROLES[ROLES.index(role) :])

    async def _is_member(self, client: str) -> bool:
        """Report whether the client's machine is this one or another member's."""
        if not client:
            return False
        address = _parse_ip(parse_address(client).host)
        return address.is_loopback or is_own(address) or address in await self._members()

    async def _members(self) -> frozenset[Address]:
        """Return the addresses of all members. Host names are resolved, and the results are cached."""
        async with self._resolving:
            until, known = self._resolved
            if time.monotonic() < until:
                return known
            hosts = {parse_address(member.address).host for member in self._control.raft_status().members}
            loop = asyncio.get_running_loop()
            found = await asyncio.gather(
                *(loop.getaddrinfo(host, None, type=socket.SOCK_STREAM) for host in sorted(hosts)),
                return_exceptions=True,
            )
            known = frozenset(
                _parse_ip(str(entry[4][0])) for entries in found if isinstance(entries, list) for entry in entries
            )
            self._resolved = (time.monotonic() + RESOLVED_SECONDS, known)
            return known


def _given(context: Context) -> list[str]:
    """Return the tokens that the caller has sent."""
    metadata: Any = context.invocation_metadata() or ()
    return [value.removeprefix("Bearer ") for key, value in metadata if key == KEY and isinstance(value, str)]


def _parse_ip(text: str) -> Address:
    """Parse an IP address without its zone. An IPv4 address that is mapped to IPv6 becomes IPv4 again."""
    address = ipaddress.ip_address(text.partition("%")[0])
    return getattr(address, "ipv4_mapped", None) or address


def client_of_grpc(peer: str) -> str:
    """Return the address of a client that is connected directly. gRPC calls it ipv4:10.0.0.1:4711, for example."""
    return unquote(peer).partition(":")[2]


def is_own(address: Address) -> bool:
    """Whether the address belongs to this machine, in which case the kernel chooses it as the source address of a
    connection to that address."""
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    with socket.socket(family, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((str(address), 9))  # sends nothing
            return _parse_ip(probe.getsockname()[0]) == address
        except OSError:
            return False
