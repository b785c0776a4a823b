"""Translates faults into gRPC statuses and back.

The trailing metadata `elastickv-fault` contains the name of the fault, because several faults have the same status. For
example, a follower that has forwarded a request must distinguish "not the leader, nothing was done" from "a
precondition did not hold", which are both FAILED_PRECONDITION. If the leader is known, it is in `leader-id` and
`leader-address` and in the message. `elastickv-code` has the code of the error (docs/problems.md).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NoReturn

import grpc
import grpc.aio

from elastickv.errors import Fault, KvError
from elastickv.problems import Code

Context = grpc.aio.ServicerContext[Any, Any]

STATUS: Final[Mapping[Fault, grpc.StatusCode]] = {
    Fault.NOT_LEADER: grpc.StatusCode.FAILED_PRECONDITION,
    Fault.NO_QUORUM: grpc.StatusCode.UNAVAILABLE,
    # Not UNAVAILABLE, because gRPC clients retry that automatically, and the write might be executed twice.
    Fault.OUTCOME_UNKNOWN: grpc.StatusCode.UNKNOWN,
    Fault.OVERLOAD: grpc.StatusCode.RESOURCE_EXHAUSTED,
    Fault.DISK_FULL: grpc.StatusCode.RESOURCE_EXHAUSTED,
    Fault.TOO_LARGE: grpc.StatusCode.RESOURCE_EXHAUSTED,
    Fault.BAD_REQUEST: grpc.StatusCode.INVALID_ARGUMENT,
    Fault.WRONG_TYPE: grpc.StatusCode.FAILED_PRECONDITION,
    Fault.CONFLICT: grpc.StatusCode.FAILED_PRECONDITION,
    Fault.NOT_FOUND: grpc.StatusCode.NOT_FOUND,
    # Not OUT_OF_RANGE, which means that the client may succeed later. Existing clients of RawKV expect this status,
    # too.
    Fault.COMPACTED: grpc.StatusCode.FAILED_PRECONDITION,
    Fault.PERMISSION_DENIED: grpc.StatusCode.PERMISSION_DENIED,
    Fault.SHUTTING_DOWN: grpc.StatusCode.UNAVAILABLE,
    Fault.INTERNAL: grpc.StatusCode.INTERNAL,
}

FAULT_KEY: Final = "elastickv-fault"
CODE_KEY: Final = "elastickv-code"
LEADER_ID_KEY: Final = "leader-id"
LEADER_ADDRESS_KEY: Final = "leader-address"


class Relayed(Exception):
    """A failure without a known fault, which another node has returned. It is passed on unchanged."""

    def __init__(self, code: grpc.StatusCode, details: str) -> None:
        super().__init__(details)
        self.code = code
        self.details = details


def describe(error: KvError) -> str:
    """Return the message, and add the leader if the message does not contain it."""
    if error.fault is not Fault.NOT_LEADER or (error.leader_address and error.leader_address in error.message):
        return error.message
    if error.leader_id or error.leader_address:
        return f"{error.message}; the leader is {error.leader_id or '(unknown ID)'} at {error.leader_address}"
    return f"{error.message}; no leader is known"


def trailers(error: KvError) -> tuple[tuple[str, str], ...]:
    pairs = [(FAULT_KEY, error.fault.name), (CODE_KEY, error.code.value)]
    if error.leader_id:
        pairs.append((LEADER_ID_KEY, _ascii(error.leader_id)))
    if error.leader_address:
        pairs.append((LEADER_ADDRESS_KEY, _ascii(error.leader_address)))
    return tuple(pairs)


def _ascii(text: str) -> str:
    """Replace characters that gRPC does not allow in metadata."""
    return "".join(character if " " <= character <= "~" else "?" for character in text)


def fault_of(error: grpc.aio.AioRpcError) -> KvError | None:
    """Return the fault that another node has reported; None when there is none or this version does not know it."""
    pairs: Any = error.trailing_metadata() or ()
    metadata = {str(key): str(value) for key, value in pairs}
    try:
        fault = Fault[metadata[FAULT_KEY]]
    except KeyError:
        return None
    return KvError(
        fault,
        error.details() or "",
        code=Code(metadata.get(CODE_KEY) or Code.FAILED),
        leader_id=metadata.get(LEADER_ID_KEY, ""),
        leader_address=metadata.get(LEADER_ADDRESS_KEY, ""),
    )


async def abort(context: Context, error: KvError) -> NoReturn:
    """End the call with the fault's status."""
    await context.abort(STATUS[error.fault], describe(error), trailers(error))
    raise AssertionError("unreachable: abort raises")
