"""What the operations of an administrator have in common."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

from elastickv.errors import Fault, KvError
from elastickv.raft.types import Role
from elastickv.runtime.group import Group

T = TypeVar("T")

POLL_SECONDS = 0.02


class Operations:
    """The base class of the operations. May only be used on the event loop's thread."""

    def __init__(self, group: Group) -> None:
        self._group = group
        self._replica = group.replica

    def _require_leader(self) -> None:
        # The executor ends at the end of the turn in which the core has lost the leadership.
        if not self._group.executor.serving or self._replica.node.role is not Role.LEADER:
            raise self._replica.not_leader()

    async def _bounded(
        self, what: str, work: Awaitable[T], timeout: float | None, obstacle: Callable[[], str] = lambda: ""
    ) -> T:
        """Await `work` with a timeout. `obstacle` returns what it was waiting for, if that is known, for the error."""
        try:
            async with asyncio.timeout(self._replica.settings.request_timeout if timeout is None else timeout):
                return await work
        except TimeoutError:
            reason = obstacle()
            raise KvError(
                Fault.NO_QUORUM,
                f"{what} was not confirmed in time; it may still happen" + (f": {reason}" if reason else ""),
            ) from None
