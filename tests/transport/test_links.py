"""Links and their channels over TCP. The tests make the ticks, so no speed matters."""

import asyncio
import socket
import ssl
from dataclasses import replace
from math import inf

import pytest

from elastickv.network.nodes import Cause
from elastickv.pb.peer_pb2 import Ping
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.dialing import Dialer, Unreachable
from elastickv.transport.link import TICKS
from tests.kit.clusters.transport_worlds import SETTINGS, TcpWorld, connect, until

BY_HAND = replace(SETTINGS, silence_seconds=4000, connect_seconds=30)


@pytest.fixture
async def world(tmp_path):
    world = TcpWorld(tmp_path)
    yield world
    await world.close()


@pytest.fixture
async def pair(world):
    nodes = await world.add("n1", BY_HAND), await world.add("n2", BY_HAND)
    await connect(*nodes)
    await until(lambda: all(link.ping.tick_ms for node in nodes for link in links_of(node)))
    return nodes


class End(asyncio.Protocol):
    def __init__(self, arrivals=None):
        self.data = b""
        self.ended = self.paused = False
        self.arrivals = [] if arrivals is None else arrivals

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self.data += data
        self.arrivals.append(data)

    def connection_lost(self, error):
        self.ended = True

    def pause_writing(self):
        self.paused = True

    def resume_writing(self):
        self.paused = False


async def channel(caller, callee, arrivals=None):
    near, far = End(), End(arrivals)
    callee.transport.listen("test", {caller.id: far}.pop)
    caller.transport.open(callee.id, "test", near)
    await until(lambda: hasattr(far, "transport"))
    return near, far


def links_of(node):
    return [link for pair in node.transport._running.links._all() for link in pair.links]


async def tick(*nodes, times=1):
    for _ in range(times):
        for node in nodes:
            node.transport._running.links._tick()
        for _ in range(20):  # loopback delivers at once, and the proxy needs some turns
            await asyncio.sleep(0)


def faults(node):
    return [(fault.source, fault.target, fault.cause) for fault in node.transport.faults()]


async def test_channels_take_turns_and_close_after_their_bytes(pair):
    THRESHOLDS.channel_piece_bytes = 100
    arrivals = []
    large, large_end = await channel(*pair, arrivals)
    small, _ = await channel(*pair, arrivals)
    large.transport.write(b"a" * 10_000)
    assert large.paused
    small.transport.write(b"b" * 150)
    large.transport.close()
    await until(lambda: large_end.ended)
    assert large_end.data == b"a" * 10_000
    assert arrivals.index(b"b" * 50) == 3
    assert not small.paused
    assert not small.ended


async def test_a_channel_to_an_unknown_service_ends(pair):
    pair[0].transport.open("n2", "unknown", end := End())
    await until(lambda: end.ended)


async def test_a_node_that_cannot_dial_uses_the_links_of_the_other(world, pair):
    left, right = pair
    world.proxies[left].accepting = False
    world.proxies[left].break_connections()
    await until(lambda: faults(right) == [("n2", "n1", Cause.REFUSED)] and len(links_of(right)) == 2)
    near, far = await channel(right, left)
    far.transport.write(b"hello")
    await until(lambda: near.data == b"hello")
    assert not faults(left)


async def test_forgotten_connections_are_noticed_by_both_ends_and_replaced(world, pair):
    near, far = await channel(*pair)
    for proxy in world.proxies.values():
        proxy.forget()
    await tick(*pair, times=TICKS)
    assert [faults(node) for node in pair] == [[("n1", "n2", Cause.NO_ANSWER)], [("n2", "n1", Cause.NO_ANSWER)]]
    await tick(*pair)
    await until(lambda: near.ended and far.ended and all(node.transport.dropped_links == 4 for node in pair))
    assert not faults(pair[0])
    await channel(*pair)


async def test_a_silent_link_ends_if_only_the_other_node_can_dial(world, pair):
    left, right = pair
    near, _ = await channel(right, left)
    world.proxies[left].accepting = False
    world.proxies[left].forget()
    await tick(*pair, times=2 * TICKS)
    assert near.ended
    await channel(right, left)


async def test_the_sender_learns_that_only_its_direction_is_silent(world, pair):
    near, _ = await channel(*pair)
    world.proxies[pair[1]].forget(outward=False)
    await tick(*pair, times=TICKS)
    assert near.transport.get_extra_info("link").late
    await tick(*pair, times=2)
    await until(lambda: near.ended)


async def test_a_node_that_was_busy_keeps_its_links(world, pair):
    left, right = pair
    near, far = await channel(*pair)
    before = links_of(left)
    for proxy in world.proxies.values():
        proxy.hold()
    await tick(left, times=5 * TICKS)
    assert not left.transport.hears("n2")
    near.transport.write(b"kept")
    await tick(right)
    for proxy in world.proxies.values():
        proxy.release()
    await until(lambda: far.data == b"kept")
    await tick(*pair, times=2 * TICKS)
    assert links_of(left) == before
    assert not faults(left) + faults(right)


async def test_the_longer_of_two_election_timeouts_applies(world):
    quick, slow = await world.add("n1", BY_HAND), await world.add("n2", replace(BY_HAND, silence_seconds=20_000))
    await connect(quick, slow)
    await until(lambda: all(link.ping.tick_ms for link in links_of(quick)))
    await tick(quick, times=2 * 5)
    assert quick.transport.hears("n2")
    await tick(quick, times=2 * 5)
    assert not quick.transport.hears("n2")


async def test_a_packet_that_arrives_slowly_is_a_sign_of_life(pair):
    link = links_of(pair[0])[0]
    complaint = b"\0" + Ping(deaf=True).SerializeToString()  # this node was busy just before
    link.stream.data_received(len(complaint).to_bytes(4, "little") + complaint)
    link.stream.data_received((1000).to_bytes(4, "little"))
    for _ in range(5 * TICKS):
        link.stream.data_received(b"x")
        link.tick(b"")
        assert not link.silent
    assert not link.late


@pytest.mark.parametrize("inward", [True, False])
async def test_no_link_is_made_while_large_packets_vanish(world, inward):
    left = await world.add("n1", replace(BY_HAND, connect_seconds=0.3))
    right = await world.add("n2", replace(BY_HAND, connect_seconds=0.25))  # its wait may begin earlier
    world.proxies[right].loses_large = inward
    left.know(right)
    await until(lambda: faults(left) == [(*(("n1", "n2") if inward else ("n2", "n1")), Cause.LARGE_PACKETS)])
    assert not links_of(left) + links_of(right)
    world.proxies[right].loses_large = None
    await until(lambda: left.transport.hears("n2") and not faults(left))


async def test_a_certificate_that_vanishes_is_a_fault_on_the_way_back(monkeypatch):
    options = {"ssl": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}
    monkeypatch.setattr("elastickv.transport.dialing.options_for_nodes", lambda _: options)
    async with await asyncio.get_running_loop().create_server(asyncio.Protocol, "127.0.0.1") as mute:
        with pytest.raises(Unreachable, match="large ones vanish") as raised:
            await Dialer(replace(SETTINGS, connect_seconds=1)).connect(f"127.0.0.1:{mute.sockets[0].getsockname()[1]}")
    assert raised.value.inbound


async def test_of_followers_that_miss_each_other_only_the_worst_gives_way(world):
    nodes = [await world.add(f"n{number}", BY_HAND) for number in range(1, 5)]
    apart = {("n2", "n3"), ("n2", "n4")}
    for node in nodes:
        closed = {other.id for other in nodes if tuple(sorted((node.id, other.id))) in apart}
        node.transport.set_peers(
            {one.id: replace(one.member, address="127.0.0.1:1") if one.id in closed else one.member for one in nodes}
        )
    await until(lambda: len(links_of(nodes[0])) == 12 and [len(faults(node)) for node in nodes] == [0, 2, 1, 1])
    await tick(*nodes, times=2)
    assert [node.transport.missed_members("n1") for node in nodes[1:]] == [["n3", "n4"], [], []]
    assert [node.transport.missed_members("n1", ["n3", "n4"]) for node in nodes[1:]] == [[], ["n2"], ["n2"]]


async def test_the_last_answer_of_dns_is_kept(world, monkeypatch):
    port = (await world.add("n1")).member.address.partition(":")[2]
    answers = asyncio.Queue()

    async def getaddrinfo(*_, **__):
        if ip := await answers.get():
            return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (ip, 0))]
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure")

    monkeypatch.setattr(asyncio.get_running_loop(), "getaddrinfo", getaddrinfo)
    dialer = Dialer(replace(SETTINGS, connect_seconds=1))
    with pytest.raises(Unreachable, match="DNS does not answer for member"):
        await dialer.connect(f"member:{port}")
    answers.put_nowait("127.0.0.1")  # too late for that attempt
    await until(answers.empty)
    (await dialer.connect(f"member:{port}")).close()  # while the next lookup hangs
    answers.put_nowait("")
    (await dialer.connect(f"member:{port}")).close()
    answers.put_nowait("")
    with pytest.raises(Unreachable, match=r"Temporary failure.*last address.*refused"):
        await dialer.connect("member:1")


async def test_a_member_that_is_down_is_not_near(pair):
    node, other = pair
    await tick(*pair, times=3)
    await until(lambda: node.transport.round_trip(other.id) < inf)
    await other.transport.stop()
    await until(lambda: node.transport.round_trip(other.id) == inf)
