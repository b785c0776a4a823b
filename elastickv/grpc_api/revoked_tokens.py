"""Refuses the tokens in this node's file that another node has revoked (`metadata.revocations`).

This node may not know of a revocation yet. A call for data needs the leader anyway, so it takes the marks of its token
along, and the leader checks them (`leader_calls`). Other calls wait until this node has caught up.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextvars import ContextVar
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Store
from elastickv.metadata.revocations import Revocations

Marks = Sequence[bytes]
"""The marks of a token for the role that a call needs, and for the roles below it. Empty if the call needs no token."""

MARKS_OF_CALL: Final[ContextVar[Marks]] = ContextVar("marks of the call", default=())
"""`access` sets it in the task of each call that it admits."""


class RevokedTokens(Revocations):
    def __init__(self, store: Store) -> None:
        super().__init__(store)
        self._store = store

    def has(self, marks: Marks) -> bool:
        return not self.marks.isdisjoint(marks)

    def check(self, marks: Marks) -> None:
        """Raise KvError(PERMISSION_DENIED) if the token is revoked, as far as this node knows."""
        if self.has(marks):
            raise KvError(
                Fault.PERMISSION_DENIED, "the token was removed from the --grpcTokensFile of a node, or lost this role"
            )

    async def confirm(self, marks: Marks, timeout: float) -> None:
        """Like `check`, with all revocations that were committed before this call. Also raises KvError(NO_QUORUM)."""
        await self._store.read_barrier(timeout=timeout)
        self.check(marks)
