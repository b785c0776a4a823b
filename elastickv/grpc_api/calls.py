"""Creates the gRPC handlers of a service from its descriptor and the declaration of each RPC.

For every call, a handler does the following besides calling the RPC's function:

- It refuses the call with OVERLOAD when too many calls of the service are in progress (`CallLimit`). gRPC's own
  `maximum_concurrent_rpcs` is for the whole port, so that many client requests would block the other nodes, health
  checks and administration.
- It checks whether the caller may use the method.
- It turns a `KvError` into a gRPC status. Any other exception becomes INTERNAL with a request ID, and the traceback is
  logged with this ID.
- It counts the call by method and status.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import KW_ONLY, dataclass
from enum import Enum, auto
from typing import Any, Final, cast

import grpc
import grpc.aio
from google.protobuf.descriptor import MethodDescriptor, ServiceDescriptor
from google.protobuf.message import DecodeError, Message
from google.protobuf.message_factory import GetMessageClass

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.errors import STATUS, Context, Relayed, describe, trailers
from elastickv.grpc_api.node_calls import NodeContext
from elastickv.process.activity import ACTIVITY, label

log = logging.getLogger(__name__)

Unary = Callable[[Any, Context], Awaitable[Message]]
Stream = Callable[[Any, Context], AsyncGenerator[Message, None]]


class Callers(Enum):
    """Who may call an RPC. `access` checks this, and says how callers identify themselves."""

    EVERYBODY = auto()
    """For an RPC that only shows the state of the node. Subcommands and load balancers send no credentials for it."""
    CLIENTS = auto()
    """Everybody whom protected mode admits. For an RPC that shows no data, but makes the cluster work."""
    READERS = auto()
    """Clients with the role read. Without --grpcTokensFile, the callers of `CLIENTS`."""
    WRITERS = auto()
    """Clients with the role write. Without --grpcTokensFile, the callers of `CLIENTS`."""
    MEMBERS = auto()
    """The callers of `ADMINS`, and every caller on a member's machine while the cluster has no credentials."""
    ADMINS = auto()
    """Callers with the cluster secret or the role admin. For an RPC that returns all data or some keys, or gives access
    to them, because otherwise each user of a member's machine could read what passwords protect."""


@dataclass(frozen=True, slots=True)
class Rpc:
    """The declaration of an RPC, such as `"RawPut": Rpc(self.put, Callers.WRITERS)` in a service's `methods`."""

    run: Unary | Stream
    callers: Callers
    _: KW_ONLY
    audited: bool = True
    """Whether the audit log has the calls. The log never has the calls of EVERYBODY, CLIENTS, READERS and WRITERS."""


Methods = Mapping[str, Rpc]
Finished = Callable[[str, str, int | None], None]
"""Called after every call with the method, the name of the status and the duration in nanoseconds. The duration is None
for a stream, which may last as long as the client wants, and for a call that another node has forwarded, because that
node measures how long the client waits."""

HOP_KEY: Final = "elastickv-forwarded"
"""Metadata by which release 0.7.0 recognizes a forwarded call. Any client could send it, so see `is_forwarded`."""

OPEN_ENDED_KEY: Final = "elastickv-open-ended"
"""Metadata of a forwarded call whose client has set no deadline. Its own deadline does not limit the operation."""

DEADLINE_MARGIN_SECONDS: Final = 0.1
"""An operation must end this many seconds before the client's deadline (or a tenth of the time, if that is less), so
that the client receives the reason for a failure and not only DEADLINE_EXCEEDED."""

SMALL_BYTES: Final = 64 << 10
SMALL_RESPONSE_BYTES: Final = 8 << 10
"""A response up to this size is covered by the fixed amount that each call counts against the budget of clients."""
MAX_FIELDS: Final = 16_384
"""A request of more than `SMALL_BYTES` may have this many fields, counting each element of a list."""


def time_limit(context: Context, default: float) -> float:
    """How many seconds an operation may take: until shortly before the client's deadline, or `default` if it has
    none."""
    remaining: float | None = context.time_remaining()
    if remaining is None:
        return default
    return max(0.0, remaining - min(DEADLINE_MARGIN_SECONDS, remaining / 10))


def has_metadata(context: Context, wanted: str) -> bool:
    metadata: Any = context.invocation_metadata() or ()
    return any(key == wanted for key, _ in metadata)


def is_forwarded(context: Context | NodeContext) -> bool:
    """Whether the call has come over the link of another node."""
    return isinstance(context, NodeContext)


class CallLimit:
    """A context manager that counts the calls in progress, and refuses a call when there are too many."""

    __slots__ = ("_limit", "active")

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self.active = 0

    def __enter__(self) -> None:
        if self.active >= self._limit:
            raise KvError(Fault.OVERLOAD, f"{self._limit} calls are in progress; nothing was done")
        self.active += 1

    def __exit__(self, *exception: object) -> None:
        self.active -= 1


Authorize = Callable[[str, Context], Awaitable[None]]
"""Called with the path and context of a call. Raises KvError when the caller may not use the method."""


Performed = Callable[[str, Message, Context], None]
"""Called with the path and request of a call that succeeded, or of a stream that begins."""


def forget(path: str, request: Message, context: Context) -> None:
    """Do not record the call."""


def ignore(method: str, code: str, ns: int | None) -> None:
    """Do not count the call."""


Hold = Callable[[Context, int], None]
"""Counts a number of bytes against the client's budget until the call has ended. Raises KvError if the
memory is refused."""


def unlimited(context: Context, size: int) -> None:
    """Count nothing."""


def holding(hold: Callable[[str, int], Callable[[], None] | None]) -> Hold:
    """Adapt `hold` to a `Hold`. `hold` gets the name of the client's connection and a size, and returns a function that
    releases the memory, or None if the memory is refused."""

    def count(context: Context, size: int) -> None:
        release = hold(context.peer(), size)
        if release is None:
            raise KvError(Fault.OVERLOAD, "the client was closed, because the node has no memory left for it")
        cast(Any, context).add_done_callback(lambda _: release())

    return count


def service(
    descriptor: ServiceDescriptor,
    methods: Methods,
    limit: CallLimit,
    finished: Finished = ignore,
    *,
    authorize: Authorize,
    performed: Performed = forget,
    interrupted: Performed = forget,
    hold: Hold = unlimited,
) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
    """Create the handlers of a service. Raises ValueError unless `methods` has exactly the service's RPCs.

    The services of gRPC itself are an exception, because their RPCs depend on the installed version of a library. Those
    without a method answer UNIMPLEMENTED.

    `interrupted` is called instead of `performed` for a call that may or may not take effect."""
    difference = methods.keys() ^ set(descriptor.methods_by_name)
    if difference and not descriptor.full_name.startswith("grpc."):
        raise ValueError(f"{descriptor.full_name}: RPCs and methods differ in {sorted(difference)}")
    return {
        name: _handler(
            descriptor.methods_by_name[name], rpc.run, limit, finished, authorize, performed, interrupted, hold
        )
        for name, rpc in methods.items()
        if name not in difference
    }


def serialize(message: Message) -> bytes:
    return message.SerializeToString()


def _check_fields(data: bytes) -> None:
    """Refuse a long list before it is parsed, because millions of empty elements would take gigabytes."""
    at = 0
    for _ in range(MAX_FIELDS):
        tag, at = _varint(data, at)
        if tag & 7 in (0, 2):  # the wire types VARINT and LEN
            number, at = _varint(data, at)
            at += number if tag & 7 else 0
        else:
            at += {1: 8, 5: 4}.get(tag & 7, 0)
        if at >= len(data):
            return
    raise KvError(Fault.TOO_LARGE, f"the request has more than {MAX_FIELDS} fields and elements of lists")


def _varint(data: bytes, at: int) -> tuple[int, int]:
    """Return a varint and the position after it. A malformed varint is left for the protobuf parser to report."""
    number = 0
    for byte_index, byte in enumerate(data[at : at + 10]):
        number |= (byte & 0x7F) << 7 * byte_index
        if byte < 0x80:
            return number, at + byte_index + 1
    return 0, len(data)


def _handler(
    method: MethodDescriptor,
    run: Any,
    limit: CallLimit,
    finished: Finished,
    authorize: Authorize,
    performed: Performed,
    interrupted: Performed,
    hold: Hold,
) -> grpc.RpcMethodHandler[Any, Any]:
    path = f"/{method.containing_service.full_name}/{method.name}"
    parse = GetMessageClass(method.input_type).FromString

    async def unary(data: bytes, context: Context) -> bytes:
        async with _Call(path, context, limit, finished, measured=not is_forwarded(context)):
            # This check comes before parsing: a parsed list of empty messages takes a hundred times as much memory.
            await authorize(path, context)
            if len(data) > SMALL_BYTES:
                _check_fields(data)
                hold(context, 2 * len(data))  # one copy is parsed, and one is in the view or the relay
            try:
                request = parse(data)
            except DecodeError:
                raise KvError(Fault.BAD_REQUEST, f"the request is no {method.input_type.name}") from None
            try:
                response: Message = await run(request, context)
            except (KvError, asyncio.CancelledError) as error:
                if not isinstance(error, KvError) or error.fault is Fault.OUTCOME_UNKNOWN:
                    interrupted(path, request, context)
                raise
            performed(path, request, context)
            encoded = response.SerializeToString()
            if len(encoded) > SMALL_RESPONSE_BYTES:
                try:
                    hold(context, 2 * len(encoded))  # grpcio has a copy
                except KvError:
                    # Nothing counts a refused response, and sending the error takes several turns of the event loop.
                    del response, encoded
                    raise
            return encoded

    # This is not a generator, because gRPC does not close the generator when the client disconnects.
    async def stream(request: Any, context: Context) -> None:
        async with _Call(path, context, limit, finished, measured=False):
            await authorize(path, context)
            performed(path, request, context)  # a stream may never end, and the client keeps what it has got
            async with aclosing(run(request, context)) as messages:
                async for message in messages:
                    await context.write(message)

    if not method.server_streaming:
        return grpc.unary_unary_rpc_method_handler(unary)
    if not method.client_streaming:
        return grpc.unary_stream_rpc_method_handler(stream, parse, serialize)
    return grpc.stream_stream_rpc_method_handler(stream, parse, serialize)


class _Call:
    """Applies the limit to a call, counts it, and turns an exception into a status."""

    __slots__ = ("_context", "_finished", "_limit", "_measured", "_path", "_started")

    def __init__(self, path: str, context: Context, limit: CallLimit, finished: Finished, *, measured: bool) -> None:
        self._path = path
        self._context = context
        self._limit = limit
        self._finished = finished
        self._measured = measured
        self._started = time.perf_counter_ns()

    async def __aenter__(self) -> None:
        ACTIVITY.note(label(self._path))
        try:
            self._limit.__enter__()
        except KvError as error:
            await self._abort(error)

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._limit.__exit__()
        match error:
            case None:
                self._count("OK")
            case KvError():
                await self._abort(error)
            case Relayed():
                self._count(error.code.name)
                await self._context.abort(error.code, error.details)
            case asyncio.CancelledError():
                self._count("CANCELLED")
            case Exception():
                request = secrets.token_hex(8)
                log.error(
                    "call failed unexpectedly",
                    exc_info=error,
                    extra={"request": request, "method": self._path},
                )
                self._count("INTERNAL")
                await self._context.abort(grpc.StatusCode.INTERNAL, f"internal error; request {request}")

    async def _abort(self, error: KvError) -> None:
        code = STATUS[error.fault]
        if error.fault is Fault.INTERNAL:
            log.error("call failed with an internal error", exc_info=error, extra={"method": self._path})
        self._count(code.name)
        await self._context.abort(code, describe(error), trailers(error))

    def _count(self, code: str) -> None:
        self._finished(self._path, code, time.perf_counter_ns() - self._started if self._measured else None)
