"""How a drill's clients behave when nodes close connections, refuse requests or do not reply."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import pytest

from elastickv.drill import clients
from elastickv.drill.checker import Verdict, check
from elastickv.drill.clients import Client, Keys, SharedState, SteadyClient
from elastickv.drill.history import Operation, Outcome, Recorder
from elastickv.drill.recording import Node
from tests.kit.eventually import turns

CLOSE = b""
"""Instead of a reply, the node closes the connection."""


class FakeNode:
    """A Redis server whose replies a test determines."""

    def __init__(self, id: str, reply: Callable[[str], bytes]) -> None:
        self.id = id
        self.reply = reply
        self.received: list[str] = []
        self._writers: list[asyncio.StreamWriter] = []

    async def start(self) -> Node:
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        host, port = self._server.sockets[0].getsockname()
        return Node(self.id, f"{self.id}:50051", f"{host}:{port}", "voter")

    async def stop(self) -> None:
        self._server.close()
        await self.close_connections()

    async def close_connections(self) -> None:
        for writer in self._writers:
            writer.close()
        await turns()
        await asyncio.sleep(0.05)  # until the kernel has told the clients
        await turns()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.append(writer)
        while line := await reader.readline():
            words = []
            for _ in range(int(line[1:])):
                size = int((await reader.readline())[1:])
                words.append((await reader.readexactly(size + 2))[:-2].decode())
            if words[0] in ("CLIENT", "AUTH"):
                writer.write(b"-WRONGPASS invalid\r\n" if words[-1] == "old" else b"+OK\r\n")
                continue
            self.received.append(words[0])
            answer = self.reply(words[0])
            if answer == CLOSE:
                writer.close()
                return
            writer.write(answer)


def healthy(command: str) -> bytes:
    return {
        "GET": b"$-1\r\n", "INCR": b":1\r\n", "MULTI": b"+OK\r\n", "EXEC": b"*1\r\n+OK\r\n",
    }.get(command, b"+OK\r\n")  # fmt: skip


class Fixture:
    def __init__(self, servers: list[FakeNode], nodes: list[Node]) -> None:
        self.first, self.second = servers
        self.nodes = nodes
        self.recorder = Recorder(asyncio.get_running_loop().time)
        self.shared = SharedState(
            recorder=self.recorder, nodes=nodes, keys=Keys("k"), timeout=30, pause=0, user=None, passwords=[None],
            tls={}, stopping=asyncio.Event(),
        )  # fmt: skip
        self.client = Client(self.shared, "r0", nodes[0])

    async def write(self) -> Operation:
        await self.client.request("add", "k", 1, lambda _: self.client.call("INCR", "k"))
        return self.recorder.history()[-1]

    async def read(self) -> Operation:
        await self.client.request("total", "k", None, lambda _: self.client.read("total", "k"))
        return self.recorder.history()[-1]


@asynccontextmanager
async def two_nodes(first: Callable[[str], bytes], second: Callable[[str], bytes] = healthy) -> AsyncIterator[Fixture]:
    servers = [FakeNode("n1", first), FakeNode("n2", second)]
    fixture = Fixture(servers, [await server.start() for server in servers])
    try:
        yield fixture
    finally:
        await fixture.client.close()
        for server in servers:
            await server.stop()


async def test_a_connection_that_was_closed_between_two_requests_costs_nothing() -> None:
    async with two_nodes(healthy) as fixture:
        await fixture.write()
        await fixture.first.close_connections()
        operation = await fixture.write()
        assert (operation.outcome, operation.client, operation.failed_nodes) == (Outcome.OK, "r0@n1", ())


async def test_a_request_to_a_stopped_node_is_repeated_at_another_one() -> None:
    async with two_nodes(healthy) as fixture:
        await fixture.write()
        await fixture.first.stop()
        operation = await fixture.write()
        assert (operation.outcome, operation.client, operation.failed_nodes) == (Outcome.OK, "r0@n2", ("n1",))
        operation = await fixture.write()
        assert operation.failed_nodes == (), "the client stays at the node that answered"


async def test_a_node_that_is_known_to_be_dead_is_not_the_second_one() -> None:
    async with two_nodes(healthy) as fixture:
        dead = Node("n0", "n0:50051", "127.0.0.1:1", "voter")
        first, second = fixture.nodes
        fixture.shared.nodes = [first, dead, second]
        other = SteadyClient(fixture.shared, "s0", dead)
        await other.request("add", "k", 1, lambda _: other.call("INCR", "k"))
        await other.close()
        await fixture.write()
        await fixture.first.stop()
        operation = await fixture.write()
        assert (operation.outcome, operation.client, operation.failed_nodes) == (Outcome.OK, "r0@n2", ("n1",))


async def test_the_passwords_of_a_change_are_tried_in_turn() -> None:
    async with two_nodes(healthy) as fixture:
        fixture.shared.passwords = ["old", "new"]
        operation = await fixture.write()
        assert (operation.outcome, operation.failed_nodes) == (Outcome.OK, ())


async def test_a_refused_request_is_repeated_once() -> None:
    def refuse(_: str) -> bytes:
        return b"-CLUSTERDOWN no leader\r\n"

    async with two_nodes(refuse, refuse) as fixture:
        operation = await fixture.write()
        assert (operation.outcome, operation.failed_nodes) == (Outcome.FAIL, ("n1", "n2"))
        assert fixture.first.received == fixture.second.received == ["INCR"]
        assert fixture.shared.errors == {("n1", "CLUSTERDOWN no leader"): 1, ("n2", "CLUSTERDOWN no leader"): 1}


async def test_only_reads_are_repeated_when_the_reply_is_lost() -> None:
    async with two_nodes(lambda _: CLOSE) as fixture:
        operation = await fixture.write()
        assert operation.outcome is Outcome.UNKNOWN
        assert fixture.second.received == []
        fixture.client = Client(fixture.shared, "r1", fixture.nodes[0])
        operation = await fixture.read()
        assert (operation.outcome, operation.failed_nodes) == (Outcome.OK, ("n1",))


async def test_a_transaction_has_no_effect_before_exec() -> None:
    for last, outcome in (("MULTI", Outcome.OK), ("EXEC", Outcome.UNKNOWN)):
        async with two_nodes(lambda command, last=last: CLOSE if command == last else healthy(command)) as fixture:
            client = fixture.client
            await client.request("cas", "k", None, lambda pending: client.compare_and_set(pending, "k", "new"))  # noqa: B023
            (operation,) = fixture.recorder.history()
            assert (operation.outcome, operation.argument) == (outcome, (None, "new"))


async def test_a_transaction_is_not_repeated_because_of_the_error_of_one_command() -> None:
    async with two_nodes(lambda command: b"*2\r\n-BUSY x\r\n:1\r\n") as fixture:
        await fixture.client.request("short", "k", None, lambda _: fixture.client.call("EXEC"))
        assert fixture.recorder.history()[0].outcome is Outcome.UNKNOWN
        assert fixture.second.received == []


async def test_the_history_of_clients_without_a_cluster_can_be_checked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clients, "PAUSE_AFTER_FAILURE", 0)

    def refuse(_: str) -> bytes:
        if len(fixture.recorder.history()) > 100:
            fixture.shared.stopping.set()
        return b"-CLUSTERDOWN no leader\r\n"

    async with two_nodes(refuse, refuse) as fixture:
        await fixture.client.run()
        history = fixture.recorder.history()
        assert {operation.kind for operation in history} == {"set", "get", "cas", "add", "total"}
        assert {operation.outcome for operation in history} == {Outcome.FAIL}
        assert check(history).verdict is Verdict.LINEARIZABLE


async def test_a_steady_client_returns_to_its_node_until_this_leaves_the_cluster() -> None:
    async with two_nodes(healthy) as fixture:
        client = SteadyClient(fixture.shared, "s0", fixture.nodes[0])
        running = asyncio.create_task(client.run())
        await fixture.first.close_connections()
        fixture.shared.nodes = fixture.nodes[1:]
        await asyncio.wait_for(running, 30)
        assert {operation.client for operation in fixture.recorder.history()} == {"s0@n1"}
