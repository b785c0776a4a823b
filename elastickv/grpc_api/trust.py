"""Finds out whether the cluster has credentials. The machines of the members are trusted only while it has none.

A follower calls the leader with the cluster secret, so it must not admit a caller whom the leader would refuse. But it
may lag behind, have no data yet, or lack a file with credentials that the leader has.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import grpc
from google.protobuf.empty_pb2 import Empty
from google.protobuf.wrappers_pb2 import BoolValue

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.errors import Context, Relayed
from elastickv.grpc_api.forwarding import Forwarder, Method
from elastickv.kv.ports import Leader, Store
from elastickv.kv.replication.forwarding import execute_at_leader

HAS_CREDENTIALS: Final = Method("/elastickv.nodes/HasCredentials", BoolValue, write=False)
"""Only the links between nodes carry this method."""


class ClusterCredentials:
    def __init__(self, store: Store, forwarder: Forwarder, known: Callable[[], bool]) -> None:
        """`known` returns whether this node knows of any credentials, from its flags or from its data."""
        self._store = store
        self._forwarder = forwarder
        self._known = known

    async def exist(self, timeout: float) -> bool:
        """Raises KvError if no leader answers."""
        if self._known():
            return True
        return await execute_at_leader(self._store, self._read, self._ask, timeout=timeout, write=False)

    async def _read(self, timeout: float) -> bool:
        await self._store.read_barrier(timeout=timeout)
        return self._known()

    async def _ask(self, leader: Leader, timeout: float) -> bool:
        if await self._read(timeout):
            return True
        try:
            answer: BoolValue = await self._forwarder.send(HAS_CREDENTIALS, Empty(), leader, timeout)
        except Relayed as error:
            if error.code is grpc.StatusCode.UNIMPLEMENTED:  # a leader of an earlier release trusts the machine anyway
                return False
            raise KvError(Fault.NOT_LEADER, error.details) from None
        return answer.value

    async def answer(self, request: bytes, context: Context) -> bytes:
        return BoolValue(value=self._known()).SerializeToString()
