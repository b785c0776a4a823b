"""Finds and executes the operation of a request, and creates the response.

The checks (content type, JSON, target, signature, shape) are in the same order as in AWS, with one exception: a
required signature is checked before the body is decompressed and parsed.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from time import perf_counter_ns
from typing import Any, Final

import orjson

from elastickv.dynamodb_api.http.http1 import (
    HEALTHY,
    JSON,
    JSON_TYPES,
    MAX_TOKENS,
    NOT_AN_OPERATION,
    cors_headers,
    decompress,
    has_too_many_values,
    http_response,
    ok_response,
    preflight_response,
)
from elastickv.dynamodb_api.model import pacing, sliced_json
from elastickv.dynamodb_api.model.errors import (
    ApiError,
    InternalServerError,
    SerializationException,
    ValidationException,
    from_fault,
)
from elastickv.dynamodb_api.model.registry import Call, Members, Operation, this_node
from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.tables.unsupported import unknown_operation
from elastickv.errors import KvError
from elastickv.kv.disk_waits import DiskWaits
from elastickv.kv.views.view import View
from elastickv.metadata.access_keys import AccessKey
from elastickv.observability.durations import Durations
from elastickv.process.activity import ACTIVITY, label
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

Verify = Callable[[Request], AccessKey | None]
"""Returns the access key of the client, or None if the client may do everything. Raises ApiError when the signature of
the request is missing or invalid."""

UNPARSED: Final[dict[str, Any]] = {}
"""A placeholder for the JSON of a write with a large body, which only the leader parses, as a long request."""


class Route:
    """An operation and its metrics."""

    __slots__ = (
        "body",
        "convert",
        "durations",
        "fast_path",
        "label",
        "name",
        "only_reads",
        "operation",
        "outcomes",
        "undo_on_error",
        "write",
    )

    def __init__(self, operation: Operation) -> None:
        self.operation = operation
        self.name = operation.name
        self.label = label(operation.name)
        self.body = operation.body
        self.convert = operation.shape.accept
        self.write = operation.write
        self.only_reads = operation.only_reads
        self.undo_on_error = operation.undo_on_error
        self.fast_path = operation.fast_path
        self.outcomes: dict[str, int] = {}
        """How many requests ended with "ok", or with the exception of this name."""
        self.durations = Durations()
        """How long the clients of this node waited for their responses."""


class Exchange:
    """A request and its response."""

    __slots__ = (
        "access_key",
        "content_type",
        "forwarding",
        "only_reads",
        "outcome",
        "request",
        "response",
        "route",
        "started",
        "ticket",
        "waits",
    )

    def __init__(self, request: Request) -> None:
        self.request = request
        self.content_type = JSON
        """The content type of the response, which is that of the request."""
        self.started = perf_counter_ns()
        self.route: Route | None = None
        self.access_key: AccessKey | None = None
        """The client's access key with its permissions; None if the client may do everything."""
        self.response = b""
        self.outcome = "ok"
        self.ticket: object = None
        """The response must wait until this ticket is released."""
        self.forwarding = False
        """The request is being forwarded to the leader, or waits until this follower may execute it."""
        self.only_reads = False
        """The operation may write, but this request does not (`Operation.only_reads`)."""
        self.waits: DiskWaits | None = None
        """The records from the disk for which the request was interrupted."""

    def finished(self) -> None:
        """Update the metrics. Called when the response is sent."""
        self.count()
        route = self.route
        if route is not None:
            route.durations.observe(perf_counter_ns() - self.started)

    def count(self) -> None:
        route = self.route
        if route is not None:
            outcomes = route.outcomes
            outcomes[self.outcome] = outcomes.get(self.outcome, 0) + 1


class Router:
    """The operations of a server, by the value of the header X-Amz-Target."""

    def __init__(self, operations: Mapping[str, Operation], verify: Verify | None = None) -> None:
        self.routes = {target.encode(): Route(operation) for target, operation in operations.items()}
        self.unencrypted_members: Members = this_node
        self.verify = verify
        """Checks signatures; None if no signature is required. The function is replaced whenever access keys change."""
        self.revoked: frozenset[bytes] = frozenset()
        """The marks of the credentials that were removed from the file of a node."""

    def find(self, exchange: Exchange) -> dict[str, Any] | None:
        """Set the route of the exchange and return the JSON of the request. Returns None if no operation is to be
        executed; then the response is set."""
        request = exchange.request
        if request.problem:
            exchange.response = problem_response(request)
            return None
        if request.method != b"POST":
            exchange.response = _other_method_response(request)
            return None
        content_type = request.content_type
        if content_type in JSON_TYPES or (content_type := content_type.partition(b";")[0].strip()) in JSON_TYPES:
            exchange.content_type = content_type
        elif request.encoded_body:
            exchange.response = _not_found_response(request)
            return None
        try:
            return self.parse(exchange)
        except ApiError as error:
            set_error(exchange, error)
        except OverflowError:
            request.problem = 413
            request.keep_alive = False
            exchange.response = problem_response(request)
        return None

    def parse(self, exchange: Exchange, *, also_large: bool = False) -> dict[str, Any]:
        """Like `find`, for a POST of JSON. Raises ApiError, or OverflowError if the body is too large."""
        request = exchange.request
        route = self.routes.get(request.target)
        if route is not None:
            ACTIVITY.note(route.label)
        verify = self.verify
        try:
            if verify is not None:
                if route is None:
                    raise unknown_operation(request.target.decode("latin-1"))
                exchange.route = route
                exchange.access_key = verify(request)
            body = request.encoded_body
            if (
                len(body) > THRESHOLDS.large_body_bytes
                and route is not None
                and route.write
                and not (also_large or request.encoding)
            ):
                exchange.route = route
                return UNPARSED
            if request.encoding or len(body) > MAX_TOKENS:
                body = _decompress_and_check(body, request.encoding)
                pacing.pause()
            parsed: Any = None
            if body:
                parsed = sliced_json.loads(body) if len(body) > THRESHOLDS.large_body_bytes else orjson.loads(body)
        except ValueError:  # including JSONDecodeError
            raise SerializationException() from None
        if route is None:
            raise unknown_operation(request.target.decode("latin-1"))
        exchange.route = route
        if not isinstance(parsed, dict):
            raise SerializationException()
        return parsed

    def execute(self, exchange: Exchange, parsed: dict[str, Any], view: View) -> bytes:
        """Execute the operation, and return the JSON of the response. The caller must then call `Store.settle`, also
        after an exception."""
        route = exchange.route
        assert route is not None
        ACTIVITY.note(route.label)
        access_key = exchange.access_key
        undo_on_error = route.undo_on_error
        if undo_on_error:
            view.begin()
        try:
            encoded = None
            if route.fast_path is not None and (access_key is None or _may_use_fast_path(access_key, route, parsed)):
                encoded = route.fast_path(view, parsed)
            if encoded is None:
                route.convert(parsed)
                call = Call(view, parsed, exchange.request, access_key, self.unencrypted_members)
                if access_key is not None:
                    route.operation.authorize(call, route.operation)
                result = route.body(call)
                encoded = sliced_json.dumps(result) if result is not None else b""
            if undo_on_error:
                view.check_size()
                view.separate_if_large()
        except BaseException as error:
            if undo_on_error:
                view.undo()
            elif isinstance(error, Exception) and not isinstance(error, (ApiError, KvError)):
                if route.operation.write:
                    view.spoil_all()  # before its first write, it may have changed the cached counts of the table
                else:
                    view.spoil()
            raise
        if undo_on_error:
            view.keep()
        return encoded


def _may_use_fast_path(access_key: AccessKey, route: Route, parsed: dict[str, Any]) -> bool:
    """Whether the client has the permission for the table. If not, the normal path reports it."""
    table = parsed.get("TableName")
    return isinstance(table, str) and access_key.permits(route.operation.permission, table)


def _decompress_and_check(body: bytes, encoding: bytes) -> bytes:
    """Return the JSON of a compressed or large body. Raises OverflowError when it is too large."""
    if encoding and body:
        body = decompress(body, encoding)
    if has_too_many_values(body):
        raise ValidationException(f"The request has more than {MAX_TOKENS} strings, brackets and commas")
    return body


def set_result(exchange: Exchange, result: bytes | Exception) -> None:
    """Set the response of the exchange to the JSON of a success, or to an error."""
    if isinstance(result, bytes):
        exchange.response = ok_response(result, exchange.request, exchange.content_type)
    else:
        set_error(exchange, result)


def set_error(exchange: Exchange, error: Exception) -> None:
    """Set the response of the exchange to an error."""
    api_error = to_api_error(error, exchange.route)
    set_error_response(exchange, api_error.status, api_error.code, orjson.dumps(api_error.body()))


def set_error_response(exchange: Exchange, status: int, code: str, body: bytes) -> None:
    request = exchange.request
    exchange.outcome = code
    exchange.response = http_response(
        status,
        body,
        content_type=exchange.content_type,
        keep_alive=request.keep_alive,
        headers=cors_headers(request),
    )


def to_api_error(error: Exception, route: Route | None) -> ApiError:
    if isinstance(error, ApiError):
        return error
    if isinstance(error, KvError):
        return from_fault(error)
    log.error("%s failed unexpectedly", route.name if route is not None else "a request", exc_info=error)
    return InternalServerError()


_NO_BODY: Final = frozenset({413, 431})


def problem_response(request: Request) -> bytes:
    """The response to a request that is not valid HTTP or exceeds a limit."""
    if request.problem in _NO_BODY:
        return http_response(request.problem, b"", content_type=b"", checksum=False, keep_alive=False)
    body = orjson.dumps(SerializationException().body())
    return http_response(request.problem, body, keep_alive=request.keep_alive)


def _other_method_response(request: Request) -> bytes:
    """The response to a request that is not a POST, for example a health check."""
    if request.method == b"OPTIONS" and request.cross_origin:
        return preflight_response(request)
    if request.method in (b"GET", b"HEAD") and request.url.partition(b"?")[0] == b"/":
        host = request.headers.get(b"host", b"").split(b".")
        region = host[1] if len(host) > 2 and host[0] == b"dynamodb" else b"us-east-1"
        response = http_response(
            200,
            HEALTHY % region,
            content_type=b"",
            keep_alive=request.keep_alive,
            headers=cors_headers(request),
        )
        return response if request.method == b"GET" else response[: response.index(b"\r\n\r\n") + 4]
    return _not_found_response(request)


def _not_found_response(request: Request) -> bytes:
    keep_alive = request.keep_alive
    return http_response(404, NOT_AN_OPERATION, content_type=b"", keep_alive=keep_alive, headers=cors_headers(request))
