"""DynamoDB requests between two real gRPC servers."""

import asyncio
import socket
from collections.abc import AsyncIterator

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from tests.kit.clusters.grpc_node import Node, grpc_node
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually


class DynamoDb:
    """The leader's DynamoDB server: it echoes requests, or fails with `fault`."""

    def __init__(self) -> None:
        self.got: list[bytes] = []
        self.fault: KvError | None = None
        self.hold: asyncio.Event | None = None

    async def serve(self, data: bytes) -> bytes:
        self.got.append(data)
        if self.hold is not None:
            await self.hold.wait()
        if self.fault is not None:
            raise self.fault
        return b"reply to " + data


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nothing repeats a request here when its connection comes too late."""
    monkeypatch.setattr("elastickv.grpc_api.forwarding.CONNECT_SECONDS", 60)


@pytest.fixture
def dynamodb() -> DynamoDb:
    return DynamoDb()


@pytest.fixture
async def leader(dynamodb: DynamoDb) -> AsyncIterator[Node]:
    async with grpc_node(serve_dynamodb=dynamodb.serve) as node:
        yield node


@pytest.fixture
async def follower() -> AsyncIterator[Node]:
    async with grpc_node() as node:
        yield node


async def carry(follower: Node, address: str, data: bytes = b"request", *, write: bool, timeout: float = 10) -> bytes:
    return await follower.server.dynamodb.carry(Leader("n2", address), data, write=write, timeout=timeout)


async def failure(follower: Node, address: str, *, write: bool, timeout: float = 10) -> Fault:
    with pytest.raises(KvError) as caught:
        await carry(follower, address, write=write, timeout=timeout)
    return caught.value.fault


@pytest.mark.parametrize("write", [True, False])
async def test_a_request_and_its_response_arrive_unchanged(
    dynamodb: DynamoDb, leader: Node, follower: Node, write: bool
) -> None:
    large = b"\x00\xff" * 500_000
    assert await carry(follower, leader.address, large, write=write) == b"reply to " + large
    assert dynamodb.got == [large]


@pytest.mark.parametrize("write", [True, False])
async def test_requests_of_the_same_moment_share_calls(
    dynamodb: DynamoDb, leader: Node, follower: Node, write: bool
) -> None:
    requests = [b"%d" % number for number in range(300)]
    responses = await asyncio.gather(*(carry(follower, leader.address, one, write=write) for one in requests))
    assert responses == [b"reply to " + one for one in requests]
    assert sorted(dynamodb.got) == sorted(requests)
    assert len(leader.finished) == 2, "one call takes 256"


async def test_requests_wait_while_two_calls_are_in_flight(dynamodb: DynamoDb, leader: Node, follower: Node) -> None:
    dynamodb.hold = asyncio.Event()
    tasks = []
    for number in range(10):
        tasks.append(asyncio.create_task(carry(follower, leader.address, b"%d" % number, write=True)))
        await until_idle()
        await eventually(lambda: len(dynamodb.got) >= min(len(tasks), 2))
    assert len(dynamodb.got) == 2
    dynamodb.hold.set()
    assert await asyncio.gather(*tasks) == [b"reply to %d" % number for number in range(10)]
    assert len(leader.finished) == 3


async def test_large_requests_do_not_share_a_call(dynamodb: DynamoDb, leader: Node, follower: Node) -> None:
    requests = [bytes((number,)) * 700_000 for number in range(4)]
    responses = await asyncio.gather(*(carry(follower, leader.address, one, write=True) for one in requests))
    assert [len(one) for one in responses] == [700_009] * 4
    assert len(leader.finished) == 4


async def test_a_cancelled_request_does_not_affect_the_others(dynamodb: DynamoDb, leader: Node, follower: Node) -> None:
    dynamodb.hold = asyncio.Event()
    first = asyncio.create_task(carry(follower, leader.address, b"one", write=True))
    second = asyncio.create_task(carry(follower, leader.address, b"two", write=True))
    await eventually(lambda: dynamodb.got)
    first.cancel()
    dynamodb.hold.set()
    assert await second == b"reply to two"


@pytest.mark.parametrize("write", [True, False])
async def test_requests_that_were_not_executed_may_be_repeated(
    dynamodb: DynamoDb, leader: Node, follower: Node, write: bool
) -> None:
    dynamodb.fault = KvError(Fault.SHUTTING_DOWN)
    assert await failure(follower, leader.address, write=write) is Fault.NOT_LEADER
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        unused_address = f"127.0.0.1:{probe.getsockname()[1]}"
    assert await failure(follower, unused_address, write=write, timeout=0.5) is Fault.NOT_LEADER
    assert await failure(follower, follower.address, write=write) is Fault.NOT_LEADER, "it has no DynamoDB server"


async def test_after_a_timeout_the_outcome_is_unknown(dynamodb: DynamoDb, leader: Node, follower: Node) -> None:
    await carry(follower, leader.address, write=True)  # without a connection, the request would not be sent
    dynamodb.hold = asyncio.Event()
    assert await failure(follower, leader.address, write=True, timeout=0.2) is Fault.OUTCOME_UNKNOWN
    dynamodb.hold.set()


async def test_other_faults_are_passed_on(dynamodb: DynamoDb, leader: Node, follower: Node) -> None:
    dynamodb.fault = KvError(Fault.DISK_FULL, "no space")
    assert await failure(follower, leader.address, write=True) is Fault.DISK_FULL
