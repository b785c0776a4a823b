"""The declarations of all operations. A declaration has the operation's name, the permission that access keys need, the
shape of its request, and its body:

    @operation("GetItem", permission=READ, shape=Shape(TableName=required(TABLE_NAME), Key=required(KEY)), write=False)
    def get_item(call: Call) -> dict[str, Any]: ...

The body is executed on the leader. It reads and writes `call.view` and returns the JSON object of the response. Its
request is already checked against the shape. If the body raises an exception, its writes are undone. The router, the
metrics and the table in `docs/dynamodb.md` are made from the declarations.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, Final

from elastickv.dynamodb_api.model.errors import AccessDeniedException, ValidationException
from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.model.shapes import Shape
from elastickv.formats import needs_finalize
from elastickv.kv.views.view import View
from elastickv.metadata.access_keys import ALL, AccessKey, Permission

READ: Final = Permission.READ
WRITE: Final = Permission.WRITE
ADMIN: Final = Permission.ADMIN

DYNAMODB: Final = "DynamoDB_20120810"
STREAMS: Final = "DynamoDBStreams_20120810"
ACCOUNT: Final = "123456789012"
"""The account ID in all ARNs."""


def resource_of(name: str) -> str:
    """Return what an ARN has after "table/", such as "shop/index/by-date". The name of a table stays as it is."""
    if not name.startswith("arn:"):
        return name
    # Operations use the sixth field. A search for "table/" could find the name of another table in the region.
    kind, _, resource = "".join(name.split(":", 5)[5:]).partition("/")
    return resource if kind == "table" else ""


Members = Callable[[], Sequence[str]]
"""Returns the IDs of some members of the cluster."""


def this_node() -> Sequence[str]:
    return ["this node"]


class Call:
    """The parameter of an operation's body: the request and the data."""

    __slots__ = ("_http", "access_key", "now_ms", "request", "unencrypted_members", "view")

    def __init__(
        self,
        view: View,
        request: dict[str, Any],
        http: Request | None = None,
        access_key: AccessKey | None = None,
        unencrypted_members: Members = this_node,
    ) -> None:
        self.view = view
        self.unencrypted_members = unencrypted_members
        self.access_key = access_key
        """The key of the client. None if the client may do everything."""
        self.request = request
        """The request, checked by the shape. Unknown members and nulls are removed."""
        self.now_ms = view.now_ms
        """The Unix time of the request in milliseconds."""
        self._http = http

    @property
    def client(self) -> str:
        """The address of the client, also when another node has forwarded the request."""
        return self._http.client if self._http is not None else ""

    @property
    def region(self) -> str:
        """The region for ARNs in the response. It comes from the signature of the request."""
        return self._http.region if self._http is not None else "us-east-1"

    @property
    def host(self) -> str:
        """The value of the header Host."""
        return self._http.headers.get(b"host", b"").decode("latin-1") if self._http is not None else ""

    @property
    def is_from_terraform(self) -> bool:
        """Whether the client is the AWS provider of Terraform and OpenTofu, which plans changes that AWS refuses."""
        return self._http is not None and b"terraform-provider-aws/" in self._http.headers.get(b"user-agent", b"")

    def authorize(self, permission: Permission, action: str, resource: str) -> None:
        """Raise AccessDeniedException unless the client has a permission for a table. `action` is the name that IAM has
        for the request, and `resource` the table, or a part of it such as "shop/index/by-date", or the ARN of one of
        these."""
        key = self.access_key
        if key is None:
            return
        resource = resource_of(resource)
        if not key.permits(permission, resource.partition("/")[0]):
            raise AccessDeniedException(
                f"User: arn:aws:iam::{ACCOUNT}:user/{key.id} is not authorized to perform: dynamodb:{action} on "
                f"resource: arn:aws:dynamodb:{self.region}:{ACCOUNT}:table/{resource} because no identity-based policy "
                f"allows the dynamodb:{action} action"
            )


Response = Mapping[str, Any]
Body = Callable[[Call], Response | None]
"""Executes an operation. None means that the body of the response is empty, without even a JSON object."""
FastPath = Callable[[View, dict[str, Any]], bytes | None]
"""A faster implementation of an operation for common requests. It receives the unchecked request, and returns the same
JSON as the normal path. It returns None, without having written anything, when it does not support the request."""
OnlyReads = Callable[[dict[str, Any]], bool]
"""Whether an unchecked request of an operation that may write is certainly a read, and need not exclude writers."""
Authorize = Callable[[Call, "Operation"], None]
"""Calls `Call.authorize` for every table that the request uses. Only called for clients that may not do everything."""


def tables_in(*parameters: str) -> Authorize:
    """The request uses the tables in these parameters: names, ARNs, or maps with names as their keys. A request without
    any of them uses all tables."""

    def authorize(call: Call, operation: Operation) -> None:
        given = [call.request[name] for name in parameters if name in call.request]
        index = f"/index/{call.request['IndexName']}" if "IndexName" in call.request else ""
        for value in given or [ALL]:
            for table in [value] if isinstance(value, str) else value:
                call.authorize(operation.permission, operation.name, table + index)

    return authorize


def no_table(call: Call, operation: Operation) -> None:
    """The request uses no table, so every client may send it."""


def in_body(call: Call, operation: Operation) -> None:
    """The body of the operation calls `Call.authorize`, because only the body knows the tables."""


class Growth(Enum):
    """Whether an operation that writes can add data, which decides what the operation does on a full disk."""

    ADDS = auto()
    """The operation is refused before its body runs."""
    CHECKED_IN_BODY = auto()
    """The body calls `View.check_space` before it adds data, as the functions that store items and create IDs do."""
    NONE = auto()
    """The operation only removes data, or changes a setting of a table."""


def _needing_format(body: Body, name: str, version: int) -> Body:
    def checked(call: Call) -> Response | None:
        if call.view.format_version < version:
            raise ValidationException(needs_finalize(name, version))
        return body(call)

    return checked


def _needing_space(body: Body) -> Body:
    def checked(call: Call) -> Response | None:
        call.view.check_space()
        return body(call)

    return checked


@dataclass(frozen=True, slots=True)
class Operation:
    name: str
    permission: Permission
    """The permission that the client needs for the tables of the request."""
    authorize: Authorize
    shape: Shape
    body: Body
    write: bool
    """The operation may change data. Followers do not forward it again when the outcome is unknown."""
    undo_on_error: bool = True
    """The router undoes the writes when the operation fails. False if the operation only reads or does this itself."""
    service: str = DYNAMODB
    fast_path: FastPath | None = None
    summary: str = ""
    notes: tuple[str, ...] = ()
    """Differences from AWS, for the generated table."""
    format_version: int = 1
    """The operation is refused until the cluster has this version. A new one declares that of the next release."""
    only_reads: OnlyReads | None = None

    @property
    def target(self) -> str:
        """The value of X-Amz-Target."""
        return f"{self.service}.{self.name}"


_THE_TABLE: Final = tables_in("TableName")


class Registry(dict[str, Operation]):
    """All operations, by the value of X-Amz-Target."""

    def operation(
        self,
        name: str,
        *,
        permission: Permission,
        authorize: Authorize = _THE_TABLE,
        shape: Shape,
        write: bool = True,
        growth: Growth | None = None,
        undo_on_error: bool | None = None,
        service: str = DYNAMODB,
        fast_path: FastPath | None = None,
        notes: tuple[str, ...] = (),
        format_version: int = 1,
        only_reads: OnlyReads | None = None,
    ) -> Callable[[Body], Body]:
        """Declare the decorated function as the body of an operation. `undo_on_error` is the same as `write` by
        default. Raises ValueError at import unless `growth` is given for exactly the operations that write."""
        if write != (growth is not None):
            raise ValueError(
                f"{name}: an operation that only reads must declare write=False, and any other must declare whether it "
                "can add data: growth=Growth.ADDS (TagResource), Growth.CHECKED_IN_BODY (PutItem), or Growth.NONE if "
                "it must work on a full disk (DeleteTable)"
            )

        def declare(body: Body) -> Body:
            summary = (body.__doc__ or "").strip().split("\n")[0]
            undo = write if undo_on_error is None else undo_on_error
            run = _needing_space(body) if growth is Growth.ADDS else body
            if format_version > 1:
                if fast_path is not None:
                    raise ValueError(f"{name}: a fast path would skip the check of format_version")
                run = _needing_format(run, name, format_version)
            declared = Operation(
                name,
                permission,
                authorize,
                shape,
                run,
                write,
                undo,
                service,
                fast_path,
                summary,
                notes,
                format_version,
                only_reads,
            )
            if declared.target in self:
                raise ValueError(f"{declared.target}: declared twice")
            self[declared.target] = declared
            return body

        return declare


OPERATIONS: Final = Registry()
operation: Final = OPERATIONS.operation
