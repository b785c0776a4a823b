"""A run in which an access key and a token are removed from the files while one node is away, and put back."""

from __future__ import annotations

import asyncio
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

from elastickv.config import Settings
from elastickv.dynamodb_api.model.signature import sign
from elastickv.errors import KvError
from elastickv.pb import rawkv_pb2 as pb
from tests.kit.sim.forwarding.cluster import ForwardingCluster
from tests.kit.sim.forwarding.connections import DynamoConnection, Trouble
from tests.kit.sim.node import SimNode
from tests.kit.sim.violation import expect

ABSENCES = ("kill", "lag", "deposed")
_CALLS = {
    "RawGet": pb.RawGetRequest(key=b"a"),
    "RawScanAt": pb.RawScanAtRequest(limit=1),
    "RawPut": pb.RawPutRequest(key=b"a"),
}
_EVERYTHING = {*_CALLS, "ListTables", "DeleteTable"}
_MARKS = 3
"""Those of the key, and of the two roles of the token."""


def without_entries(node: SimNode) -> AbstractContextManager[object]:
    """Let a follower get no entries. It can still forward requests."""
    network = node.cluster.network
    admits = network.admits
    return patch.object(network, "admits", lambda sent: admits(sent) and not (sent.to == node.id and sent.entries))


class _NodeWithFiles(SimNode):
    cluster: RevokingCluster

    def settings(self) -> Settings:
        settings, files = super().settings(), self.cluster.files
        return replace(
            settings,
            grpc=replace(settings.grpc, tokens_file=files / f"{self.id}.tokens"),
            dynamo=replace(settings.dynamo, credentials_file=files / f"{self.id}.keys"),
        )


class _SignedConnection(DynamoConnection):
    async def is_permitted(self, operation: str, name: str) -> bool:
        body = b'{"TableName": "missing"}'
        now = datetime.fromtimestamp(self.node.clock.wall_ms() / 1000, UTC)
        headers = {"host": "localhost", "x-amz-target": f"DynamoDB_20120810.{operation}"}
        headers["x-amz-date"] = now.strftime("%Y%m%dT%H%M%SZ")
        headers["authorization"] = sign(name, "secret", headers, body)
        headers |= {"content-type": "application/x-amz-json-1.0", "content-length": str(len(body))}
        head = "".join(f"{header}: {value}\r\n" for header, value in headers.items())
        if not self.open():
            return False
        (reply,) = await self._exchange(f"POST / HTTP/1.1\r\n{head}\r\n".encode() + body, 1)
        self.leave()
        return type(reply) is not Trouble

    def _trouble(self, status: int, error: str) -> Any:
        if "ResourceNotFoundException" in error:
            return {}
        return Trouble.REFUSED if "UnrecognizedClientException" in error else super()._trouble(status, error)


class RevokingCluster(ForwardingCluster):
    def __init__(self, seed: int, absence: str, files: Path) -> None:
        super().__init__(seed, kinds=(), disturb=lambda _: self._rotate(absence), voters=3, request_seconds=3.0)
        self._node_class = _NodeWithFiles
        self.files = files
        for node_id in self.founders:
            self._write(node_id, "old", "kept")

    def _write(self, node_id: str, *names: str) -> None:
        (self.files / f"{node_id}.keys").write_text("".join(f"{name} secret\n" for name in names))
        (self.files / f"{node_id}.tokens").write_text("".join(f"{name} write\n" for name in names))

    def _reload(self, node: SimNode, *names: str) -> None:
        self._write(node.id, *names)
        node.loop.call_soon(node.process.reload_credentials, node.settings)

    async def _prepare(self) -> None:
        for node in self.nodes.values():
            await self._wait_for(node, "old", _EVERYTHING)

    async def _audit(self) -> None:
        self._decided = True

    async def _rotate(self, absence: str) -> None:
        leader = await self.serving()
        stale = leader if absence == "deposed" else next(one for one in self.nodes.values() if one is not leader)
        changed = next(one for one in self.nodes.values() if one not in (leader, stale))
        with without_entries(stale) if absence == "lag" else nullcontext():
            if absence == "kill":
                stale.crash()
            elif absence == "deposed":
                stale.pause(with_clock=False)
            self._reload(changed, "kept")
            while len(changed.process.grpc.revocations.marks) < _MARKS:  # noqa: ASYNC110
                await asyncio.sleep(0.01)
            stale.resume(stale.life) if stale.running else stale.start()
            for node in stale, stale, *self.nodes.values():
                permitted = await self._permitted(node, "old")
                expect(not permitted, f"{node.id} permits {sorted(permitted)} to a revoked key or token")
            if absence == "lag":
                await self._wait_for(stale, "kept", _EVERYTHING)
                self.counts["refused while the follower lagged"] += not stale.process.grpc.revocations.marks
        self._reload(changed, "old", "kept")
        for node in self.nodes.values():
            await self._wait_for(node, "old", _EVERYTHING)

    async def _wait_for(self, node: SimNode, name: str, wanted: set[str]) -> None:
        while await self._permitted(node, name) != wanted:  # noqa: ASYNC110
            await asyncio.sleep(0.05)

    async def _permitted(self, node: SimNode, name: str) -> set[str]:
        """Send all requests at once, so that each of them meets a node that has not caught up."""
        tasks = {call: self.spawn(self._call(node, call, name)) for call in _CALLS}
        for operation in "ListTables", "DeleteTable":
            tasks[operation] = self.spawn(_SignedConnection(self, node).is_permitted(operation, name))
        return {request for request, task in tasks.items() if await task}

    async def _call(self, node: SimNode, call: str, token: str) -> bool:
        server = node.process.grpc
        run = next(methods[call].run for one, methods, _ in server._services if one.name == "RawKV")
        metadata = (("authorization", f"Bearer {token}"),)
        context = SimpleNamespace(time_remaining=lambda: None, invocation_metadata=lambda: metadata, peer=str)

        async def is_permitted() -> bool:
            try:
                await server._admit(f"/RawKV/{call}", context)
                await run(_CALLS[call], context)
            except KvError:
                return False
            return True

        done = self.client_loop.create_future()
        node.loop.create_task(is_permitted()).add_done_callback(done.set_result)
        return (await done).result()
