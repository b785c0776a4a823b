import grpc

from elastickv.config import load
from elastickv.kv.hybrid_clock import milliseconds
from elastickv.kv.keyspace import u64
from elastickv.kv.ports import Leader
from elastickv.kv.replication.state_machine import TIMESTAMP_KEY
from elastickv.pb import distribution_pb2 as pb
from tests.kit.clusters.grpc_node import Node, grpc_node, refused
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.store import FakeStore


async def test_timestamps_grow_also_when_the_clock_runs_backwards() -> None:
    clock = ManualClock()
    async with grpc_node(store=FakeStore(clock)) as node:
        stamps = []
        for jump in (0, 0, 5, -5000, 0, 1):
            clock.jump_wall(jump)
            stamps.append((await node.call("Distribution/GetTimestamp")).timestamp)
    assert stamps == sorted(set(stamps))
    assert milliseconds(stamps[0]) == 1_700_000_000_000


async def test_a_client_without_a_token_causes_two_entries_a_second(tmp_path) -> None:
    (tmp_path / "tokens").write_text("for-reading read\n")
    store, entries, stamps = FakeStore(), [], []

    def log_entry():
        if store.view.forming.timestamp:
            store.view.forming.timestamp = 0
            entries.append(store.view.hybrid_clock.for_entry())
            store.view.put(TIMESTAMP_KEY, u64(entries[-1]))

    store.hooks.before_proposal.append(log_entry)
    async with grpc_node(store=store, tokens_file=tmp_path / "tokens") as node:
        for _ in range(20):
            store.clock.jump_wall(50)
            stamps.append((await node.call("Distribution/GetTimestamp")).timestamp)
            assert stamps[-1] <= entries[-1]
    assert len(entries) == 2
    assert stamps == sorted(set(stamps))


async def test_there_is_one_route_and_it_holds_all_keys(node: Node) -> None:
    for key in (b"", b"a", b"\xff" * 600):
        assert await node.call("Distribution/GetRoute", key=key) == pb.GetRouteResponse(raft_group_id=1)
    assert await node.call("Distribution/ListRoutes") == pb.ListRoutesResponse(
        catalog_version=1,
        routes=[pb.RouteDescriptor(route_id=1, raft_group_id=1, state=pb.ROUTE_STATE_ACTIVE)],
    )


async def test_the_group_and_the_routes_are_those_of_the_flags() -> None:
    settings = load({"raftGroups": "7=localhost:50051", "shardRanges": "m:=7,:m=7"}, {}).grpc
    async with grpc_node(settings=settings) as node:
        routes = (await node.call("Distribution/ListRoutes")).routes
        assert [(one.route_id, one.start, one.end, one.raft_group_id) for one in routes] == [
            (1, b"", b"m", 7),
            (2, b"m", b"", 7),
        ]
        assert await node.call("Distribution/GetRoute", key=b"l") == pb.GetRouteResponse(end=b"m", raft_group_id=7)
        assert await node.call("Distribution/GetRoute", key=b"m") == pb.GetRouteResponse(start=b"m", raft_group_id=7)
        assert not (await node.call("RawKV/RawGet", key=b"k", group_id=7)).exists
        assert (await refused(node.call("RawKV/RawGet", key=b"k", group_id=1))).code() is grpc.StatusCode.NOT_FOUND


async def test_routes_need_no_leader(node: Node) -> None:
    node.store.serving = False
    node.store.known_leader = Leader("n2", "127.0.0.1:1")
    before = node.store.executions
    assert (await node.call("Distribution/GetRoute", key=b"k")).raft_group_id == 1
    assert node.store.executions == before
