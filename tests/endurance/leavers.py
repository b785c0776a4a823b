"""Clients that write a cold key and leave: at once, or when a second has passed without a reply.

docs/guarantees.md says what becomes of such a write. Without an outage, it is executed. If the client has sent it to
a paused node, and has left before that node continued, it is never executed.
"""

from __future__ import annotations

import asyncio
import socket
import struct
import time
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass
from itertools import count

import redis
import redis.asyncio

from elastickv.drill.clients import NotExecuted, OutcomeUnknown
from tests.endurance.clients import Client, Clients, NoReply, redis_failure
from tests.endurance.histories import DynamoDbKeys, GrpcKeys
from tests.endurance.scene import Finding, Harm, Scene, insist
from tests.endurance.stored_data import third
from tests.kit.large_data import contents
from tests.kit.large_data.contents import ITEMS_IN_PARTITION, TABLE

PATIENT_SECONDS = 1.0
HASTY_SECONDS = 0.001
_MARGIN_SECONDS = 0.2
"""A signal takes effect, and an event loop closes a connection, within this time."""
_LONGEST_WAIT_SECONDS = 30
"""For a write that must be executed, after later writes of the same key."""
_LATER_WRITES = 4
_OVERTAKING_SECONDS = 3
"""Nothing promises the order of two connections: a later write may find the records that the first one has fetched, and
pass it. So a write counts as lost only if several later writes, and then this time, have passed without a fault."""
_EXCUSED = "writes dropped in outages without a fault"


@dataclass
class Write:
    api: str
    number: int
    value: str
    client: Client
    sent: float = 0.0
    left: float = 0.0

    def __str__(self) -> str:
        return f"the {self.api} write {self.value!r} of {self.client}, which left after {self.left - self.sent:.3f} s"


class Leavers:
    def __init__(self, scene: Scene, clients: Clients, stack: AsyncExitStack) -> None:
        self._scene, self._clients = scene, clients
        self._rng, self._counts = scene.rng("leavers"), scene.mixture.counts
        self._impatient = {seconds: Clients(scene, stack, seconds) for seconds in (PATIENT_SECONDS, HASTY_SECONDS)}
        self._numbers = {api: count() for api in ("redis", "dynamodb", "grpc")}
        self._judgements: list[asyncio.Task[None]] = []

    async def step(self, patience: float) -> None:
        client = self._impatient[patience].any(self._rng)
        # A gRPC call that ends at once may never have been sent.
        api = self._rng.choice(["redis", "redis", "dynamodb", *["grpc"] * (patience == PATIENT_SECONDS)])
        number = next(self._numbers[api])
        send = {"redis": self._write_redis, "dynamodb": self._write_item, "grpc": self._write_raw}[api]
        write = Write(api, number, f"left {number}", client)
        try:
            await send(write, patience)
        except NoReply:
            await asyncio.sleep(0.01)  # asyncio closes in a later turn
            write.left = time.monotonic()
            if write.sent:
                self._judgements.append(asyncio.create_task(self._judge(write)))

    async def _idle(self, write: Write) -> None:
        """The connection waits in a pool."""
        await asyncio.sleep(self._rng.uniform(0, 3))
        write.sent = time.monotonic()

    def _redis_key(self, write: Write) -> bytes:
        numbers = third(self._counts.lasting_values, 2)
        return contents.value_key(numbers[write.number % len(numbers)])

    def _item_key(self, write: Write) -> dict[str, dict[str, str]]:
        partitions = third(self._counts.partitions, 2)
        position, place = divmod(write.number, len(partitions))
        return contents.item_key(partitions[place], position % ITEMS_IN_PARTITION)

    async def _write_redis(self, write: Write, patience: float) -> None:
        client = write.client
        library = redis.asyncio if client.is_async else redis
        options = client.redis_options() | {"socket_timeout": PATIENT_SECONDS}
        connection = (library.SSLConnection if self._scene.authority else library.Connection)(**options)
        try:
            await client.call(connection.connect)
            if not client.is_async and self._rng.random() < 0.5:
                connection._sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            await self._idle(write)
            await client.call(connection.send_command, "SET", self._redis_key(write), write.value)
            with suppress(redis.TimeoutError):
                if patience == PATIENT_SECONDS:
                    return await client.call(connection.read_response)
            raise NoReply
        except (redis.RedisError, OSError) as error:
            raise redis_failure("SET", error) from None
        finally:
            await client.call(connection.disconnect, **({"nowait": True} if client.is_async else {}))

    async def _write_item(self, write: Write, patience: float) -> None:
        if patience == PATIENT_SECONDS:
            await DynamoDbKeys().get(write.client, "connect")
        await self._idle(write)
        await write.client.dynamodb("PutItem", TableName=TABLE, Item=self._item_key(write) | {"v": {"S": write.value}})

    async def _write_raw(self, write: Write, patience: float) -> None:
        await GrpcKeys().get(write.client, "connect")
        await self._idle(write)
        await GrpcKeys().set(write.client, f"left:{write.number}", write.value)

    async def _is_executed(self, write: Write) -> bool:
        async def read() -> object:
            client = self._clients.any(self._rng)
            if write.api == "redis":
                return (await client.redis("GET", self._redis_key(write))).decode("latin-1")
            if write.api == "grpc":
                return await GrpcKeys().get(client, f"left:{write.number}")
            return (await client.dynamodb("GetItem", TableName=TABLE, Key=self._item_key(write)))["Item"]["v"]["S"]

        return await insist(str(write), read) == write.value

    async def _judge(self, write: Write) -> None:
        try:
            if pause := pause_around(self._scene.harms, write):
                await self._expect_dropped(write, pause)
            elif write.api != "grpc" and write.left - write.sent < 2 * PATIENT_SECONDS:
                await self._expect_executed(write)
        except Finding as finding:
            self._scene.found(str(finding))

    async def _expect_dropped(self, write: Write, pause: Harm) -> None:
        await pause.has_healed.wait()
        if write.left + _MARGIN_SECONDS < pause.ended:
            if await self._is_executed(write):
                raise Finding(f"{write} while its node was paused, has taken effect")
            self._scene.done["writes that were given up"] += 1

    async def _write_behind(self, write: Write) -> None:
        """Send a write that changes nothing, but waits for the same records at the same node."""
        client = self._clients.at(write.client.node)
        if write.api == "redis":
            await client.redis("SET", self._redis_key(write), "", "NX")
        else:
            change = {"UpdateExpression": "REMOVE unused", "Key": self._item_key(write)}
            await client.dynamodb("UpdateItem", TableName=TABLE, **change)

    async def _expect_executed(self, write: Write) -> None:
        await asyncio.sleep(0.5)
        if not await self._is_executed(write):
            try:
                for _ in range(_LATER_WRITES):
                    await self._write_behind(write)
            except (NotExecuted, OutcomeUnknown):
                return
            passed = time.monotonic()
            while not await self._is_executed(write):
                if time.monotonic() > passed + _LONGEST_WAIT_SECONDS:
                    if self._scene.was_calm(write.sent - 1, passed + _OVERTAKING_SECONDS):
                        raise Finding(f"{write} without an outage, is lost")
                    self._scene.done[_EXCUSED] += not self._scene.was_harmed(
                        write.sent - 1, passed + _OVERTAKING_SECONDS
                    )
                    return
                await asyncio.sleep(3)
        self._scene.done["writes without a reply"] += 1

    async def judge(self) -> None:
        """A node that invents outages would excuse each write that it drops."""
        await asyncio.gather(*self._judgements)
        excused, executed = self._scene.done[_EXCUSED], self._scene.done["writes without a reply"]
        if self._scene.judges_speed and excused > executed / 20:
            raise Finding(f"{excused} {_EXCUSED}, and only {executed} were executed")


def pause_around(harms: list[Harm], write: Write) -> Harm | None:
    """Return the pause of the write's node that had begun when the write was sent, and lasted until the client left."""
    pauses = (harm for harm in harms if harm.kind == "pause" and harm.node is write.client.node)
    return next((one for one in pauses if one.began + _MARGIN_SECONDS < write.sent and write.left < one.ended), None)
