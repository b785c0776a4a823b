"""When a request is sent to the leader again, and how long each attempt may take."""

import asyncio
import socket

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Leader
from elastickv.kv.replication.forwarding import connect, execute_at_leader
from tests.kit.fakes.store import FakeStore


async def result(*faults: Fault, write: bool, timeout: float = 5.0) -> tuple[object, list[float]]:
    """Forward a request whose first attempts fail with these faults. Returns what the client gets, and the seconds that
    each attempt was given."""
    store = FakeStore()
    store.serving = False
    store.known_leader = Leader("n2", "h:2")
    left = list(faults)
    times: list[float] = []

    async def execute(_: float) -> str:
        raise AssertionError("this node is not the leader")

    async def forward(leader: Leader, seconds: float) -> str:
        assert leader is store.known_leader
        times.append(seconds)
        if left:
            raise KvError(left.pop(0), "as told")
        return "done"

    try:
        return await execute_at_leader(store, execute, forward, timeout=timeout, write=write), times
    except KvError as error:
        return error.fault, times


@pytest.mark.parametrize("fault", Fault)
@pytest.mark.parametrize("write", [False, True])
async def test_a_request_is_sent_again_only_if_it_cannot_be_executed_twice(fault: Fault, write: bool) -> None:
    repeated = {Fault.NOT_LEADER} if write else {Fault.NOT_LEADER, Fault.OUTCOME_UNKNOWN}
    got, times = await result(fault, write=write)
    assert (got, len(times)) == (("done", 2) if fault in repeated else (fault, 1))


async def test_a_read_has_time_left_for_the_next_leader() -> None:
    _, times = await result(Fault.OUTCOME_UNKNOWN, write=False, timeout=8)
    assert times == pytest.approx([4, 4], abs=0.5)
    _, times = await result(write=True, timeout=8)
    assert times == pytest.approx([8], abs=0.5)


async def test_attempts_end_at_the_deadline() -> None:
    got, times = await result(*[Fault.NOT_LEADER] * 100, write=True, timeout=0.3)
    assert got is Fault.NO_QUORUM
    assert 0 < len(times) < 10


async def test_a_machine_that_does_not_answer_is_given_up_before_the_deadline() -> None:
    with (
        socket.create_server(("127.0.0.1", 0), backlog=0) as silent,
        socket.socket() as first,
        socket.socket() as second,
    ):
        for client in (first, second):  # they fill its backlog, so it ignores further clients
            client.setblocking(False)
            client.connect_ex(silent.getsockname())
        with pytest.raises(KvError, match="cannot be reached: timeout") as caught:
            await connect(f"127.0.0.1:{silent.getsockname()[1]}", asyncio.Protocol, 3600)
    assert caught.value.fault is Fault.NOT_LEADER
