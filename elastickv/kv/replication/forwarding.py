"""The rules by which a follower has the leader execute a request, without the help of the log that `relay` has.

- A request goes to the leader that this node knows. If there is none, this node waits for one.
- A request that was forwarded is marked. The node that receives it executes it or refuses it, but does not forward it
  again: two nodes that take each other for the leader would send it back and forth.
- A request is sent again if it was certainly not executed (no connection, or the other node is not the leader), and
  after any lost reply if it only reads. A write that may have been executed is not sent again: the client gets
  OUTCOME_UNKNOWN.
- All this ends at the deadline of the request, with NO_QUORUM.

They apply to administration.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final, TypeVar

from elastickv.config import parse_address
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader, Store
from elastickv.network.tls import Tls, options_for_nodes
from elastickv.process.retrying import Backoff

T = TypeVar("T")
P = TypeVar("P", bound=asyncio.Protocol)

CONNECT_SECONDS: Final = 0.5
"""If there is no connection after this time, the node looks for the leader again."""
FIRST_PAUSE: Final = 0.01
MAX_PAUSE: Final = 0.25
MIN_ATTEMPT_SECONDS: Final = 0.5


async def execute_at_leader(
    store: Store,
    execute: Callable[[float], Awaitable[T]],
    forward: Callable[[Leader, float], Awaitable[T]],
    *,
    timeout: float,
    write: bool,
) -> T:
    """Call `execute` if this node is the leader, otherwise `forward`, with the seconds that they may take.

    Both raise KvError: NOT_LEADER when the request was certainly not executed and another node may be the leader,
    OUTCOME_UNKNOWN when it may have been executed. Every other exception is passed on.
    """
    loop = asyncio.get_running_loop()
    deadline = loop.time() + timeout
    backoff = Backoff(FIRST_PAUSE, MAX_PAUSE)
    while True:
        leader = None if store.serving else await store.wait_for_leader(timeout=max(0.0, deadline - loop.time()))
        remaining = max(0.0, deadline - loop.time())
        try:
            if leader is None or store.serving:
                return await execute(remaining)
            # A read may take half of the remaining time, so that there is time left for the next leader when the
            # machine of this one has failed.
            return await forward(
                leader, remaining if write else max(remaining / 2, min(remaining, MIN_ATTEMPT_SECONDS))
            )
        except KvError as error:
            if error.fault is not Fault.NOT_LEADER and (write or error.fault is not Fault.OUTCOME_UNKNOWN):
                raise
            pause = backoff.next_pause()
            if loop.time() + pause >= deadline:
                message = f"no leader answered within the deadline: {error.message}"
                raise KvError(Fault.NO_QUORUM, message, code=error.code) from None
        await asyncio.sleep(pause)


async def connect(address: str, protocol: Callable[[], P], timeout: float, tls: Tls | None = None) -> P:
    """Open a connection to a listener of the leader. Raises KvError(NOT_LEADER) when this fails."""
    listener = parse_address(address)
    try:
        async with asyncio.timeout(min(timeout, CONNECT_SECONDS)):
            _, connection = await asyncio.get_running_loop().create_connection(
                protocol, listener.host, listener.port, **options_for_nodes(tls)
            )
    except OSError as error:
        raise KvError(Fault.NOT_LEADER, f"{address} cannot be reached: {str(error) or 'timeout'}") from None
    return connection
