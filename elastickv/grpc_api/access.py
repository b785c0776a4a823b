"""Access control of the gRPC API. Each method declares its callers (`calls.Rpc`), and nobody may call any other method.

Methods that only return the state of the node are open to everybody. If there is a file with the tokens of clients
(--grpcTokensFile), RawKV and TransactionalKV need such a token or a certificate for the role read or write. Otherwise
they are open to all but outsiders (`network.protected_mode`).

Methods that change the members or the leader, stop a node or create a snapshot need one of these:

- the metadata `authorization: Bearer <secret>` with the cluster secret from a member's identity.json. Nodes send a
  token that is derived from the secret and valid for one method;
- while the cluster has no credentials at all (`trust`), a connection from the machine of this or another member
  (`--grpcTrustMembers`). A proxy on such a machine gives access to all its clients. This is not enough for methods that
  return all data;
- a token or a certificate for the role admin. A token also needs a majority, because it may be revoked
  (`revoked_tokens`).

The connections between nodes have their own authentication (`transport.handshake`).
"""

from __future__ import annotations

import hmac
from collections.abc import Awaitable, Callable, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote

from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message

from elastickv.admin.client import token
from elastickv.config import UsageError, parse_address, secret_files
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import Callers, Methods, Rpc, time_limit
from elastickv.grpc_api.errors import Context
from elastickv.grpc_api.node_calls import NodeContext
from elastickv.grpc_api.revoked_tokens import MARKS_OF_CALL, Marks, RevokedTokens
from elastickv.kv.ports import ClusterControl
from elastickv.network.machines import Machines, ip_of
from elastickv.network.protected_mode import OFF, ProtectedMode, explanation
from elastickv.network.tls import Certificate
from elastickv.observability import audit
from elastickv.problems import Code

ROLES: Final = ("read", "write", "admin")
"""Each role includes the permissions of the roles before it."""
_ROLE_OF_CLIENTS: Final = {
    Callers.EVERYBODY: "",
    Callers.CLIENTS: "",
    Callers.READERS: "read",
    Callers.WRITERS: "write",
}
KEY: Final = "authorization"
SEND_SECRET: Final = (
    "send the metadata 'authorization: Bearer <secret>' with the cluster_secret from identity.json in a member's data "
    "directory. The subcommands of elastickv do this with --raftDataDir DIRECTORY, if their user may read it"
)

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


def _marks(token_hash: bytes, role: str) -> Marks:
    """A token has a mark for each role that it includes, so that only a lower role revokes something."""
    return [sha256(token_hash + one.encode()).hexdigest()[:32].encode() for one in ROLES[: ROLES.index(role) + 1]]


def marks_of_tokens(tokens: Tokens) -> set[str]:
    return {mark.decode() for token_hash, role in tokens.items() for mark in _marks(token_hash, role)}


class Access:
    def __init__(
        self,
        secret: Callable[[], bytes],
        control: ClusterControl,
        client: Callable[[str], str],
        has_credentials: Callable[[Context], Awaitable[bool]],
        revoked: RevokedTokens,
        *,
        request_timeout: float = 5.0,
        certificate: Callable[[str], Certificate] = lambda _: Certificate(),
        trust_members: bool = True,
        direct: bool = True,
        protected_mode: ProtectedMode = OFF,
    ) -> None:
        """`direct` is False if all clients must use the port of `--address`, because it requires TLS. `certificate`
        returns the certificate of a client, for the name that gRPC gives its connection. `has_credentials` says whether
        the cluster has any."""
        self.tokens: Tokens | None = None
        """The tokens of clients. With None, RawKV and TransactionalKV need none."""
        self.roles: dict[str, str] = {}
        """The role that each method for clients needs, by path; "" if the method needs none."""
        self._for_everybody: set[str] = set()
        """The methods that are also open to outsiders."""
        self._protected: dict[str, Rpc] = {}
        """The methods for members and administrators, by path."""
        self._certificate = certificate
        self._secret = secret
        self._client = client
        self._machines = Machines(lambda: (parse_address(one.address).host for one in control.raft_status().members))
        self._has_credentials = has_credentials
        self._revoked = revoked
        self._request_timeout = request_timeout
        self._protected_mode = protected_mode
        self._trust_members = trust_members
        self._direct = direct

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
            if rpc.callers is Callers.EVERYBODY:
                self._for_everybody.add(path)
            if rpc.callers in _ROLE_OF_CLIENTS:
                self.roles[path] = _ROLE_OF_CLIENTS[rpc.callers]
            else:
                self._protected[path] = rpc

    def credentials(self, path: str) -> tuple[tuple[str, str], ...]:
        """Return the metadata that this node needs to call the method of another node."""
        secret = self._secret()
        is_open = path in self._for_everybody
        return ((KEY, f"Bearer {token(secret, path)}"),) if secret and not is_open else ()

    async def check(self, path: str, context: Context) -> None:
        """Raise KvError(PERMISSION_DENIED) when the caller may not use the method."""
        if not self._direct and not self._client_of(context):
            raise KvError(Fault.PERMISSION_DENIED, "connect to the port of --address, which requires TLS")
        role = self.roles.get(path)
        if role is None:
            await self._check_administrator(path, context)
        elif self.tokens is None:
            if path not in self._for_everybody:
                await self._refuse_outsider(path, context)
        elif role and not self._knows_secret(path, context):
            marks = self._grant(role, context)
            if marks is None:
                raise KvError(
                    Fault.PERMISSION_DENIED,
                    f"the role {role} is needed: send the metadata 'authorization: Bearer <token>' with a token "
                    "from --grpcTokensFile, or use a certificate with this role",
                )
            if self._revoked.has(marks):  # it may have been put back
                await self._confirm(marks, context)
            MARKS_OF_CALL.set(marks)

    async def _confirm(self, marks: Marks, context: Context) -> None:
        timeout = self._request_timeout
        try:
            await self._revoked.confirm(marks, min(timeout, time_limit(context, timeout)))
        except KvError as error:
            if error.fault is Fault.PERMISSION_DENIED:
                raise
            message = f"{error.message} (a token needs a majority, because it may be revoked. Otherwise, {SEND_SECRET})"
            raise KvError(error.fault, message, code=error.code) from None

    async def _refuse_outsider(self, path: str, context: Context) -> None:
        mode, ip = self._protected_mode, ip_of(self._client_of(context))
        certified = self._certificate_of(context).verified
        if await mode.is_outsider(ip, certified=certified) and not self._knows_secret(path, context):
            reason = explanation(ip, "gRPC has no tokens", "set some (--grpcTokensFile or elastickv_grpc_tokens)")
            mode.report("gRPC", reason)
            raise KvError(Fault.PERMISSION_DENIED, reason)

    async def _check_administrator(self, path: str, context: Context) -> None:
        rpc = self._protected.get(path)
        if rpc is None:
            raise KvError(Fault.PERMISSION_DENIED, f"{path} does not declare who may call it")
        if self._knows_secret(path, context):
            return
        if (marks := self._grant("admin", context)) is not None:
            if marks:
                await self._confirm(marks, context)
            return
        name, other_way = path.rpartition("/")[2], ""
        if rpc.callers is Callers.MEMBERS and self._trust_members:
            ip = ip_of(self._client_of(context))
            if not (ip and await self._machines.have(ip)):
                other_way = "if the cluster has no credentials, call it from a member's machine. Otherwise, "
            elif await self._may_trust(name, context):
                return
            else:
                other_way = (
                    "the cluster has credentials, so it is not enough to call from a member's machine. Instead, "
                )
        raise KvError(
            Fault.PERMISSION_DENIED,
            f"{name} is refused to strangers: {other_way}{SEND_SECRET}",
            code=Code.SECRET_NEEDED,
        )

    async def _may_trust(self, name: str, context: Context) -> bool:
        """Whether the cluster has no credentials. Raises KvError if that cannot be found out."""
        try:
            return not await self._has_credentials(context)
        except KvError as error:
            raise KvError(
                error.fault,
                f"{error.message} ({name} needs no credentials only if the leader confirms that the cluster has none. "
                f"Otherwise, {SEND_SECRET})",
                code=error.code,
            ) from None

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
            elif self._grant("admin", context) is not None:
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

    def _grant(self, role: str, context: Context) -> Marks | None:
        """Return the marks of the token that gives the caller this role or one with more rights. They are empty if a
        certificate does so. Returns None if the caller lacks the role."""
        tokens, enough = self.tokens or {}, ROLES[ROLES.index(role) :]
        if not self._certificate_of(context).roles.isdisjoint(enough):
            return ()
        found = [_marks(hashed, role) for hashed in map(_hash, _given(context)) if tokens.get(hashed) in enough]
        return min(found, key=self._revoked.has, default=None)


def _given(context: Context) -> list[str]:
    """Return the tokens that the caller has sent."""
    metadata: Any = context.invocation_metadata() or ()
    return [value.removeprefix("Bearer ") for key, value in metadata if key == KEY and isinstance(value, str)]


def client_of_grpc(peer: str) -> str:
    """Return the address of a client that is connected directly. gRPC calls it ipv4:10.0.0.1:4711, for example."""
    return unquote(peer).partition(":")[2]
