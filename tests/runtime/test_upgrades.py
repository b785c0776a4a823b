"""Which releases can be in one cluster, and when an upgrade can be finalized."""

from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from elastickv.formats import FormatRange
from elastickv.pb import peer_pb2
from elastickv.runtime.identity.upgrades import Upgrade, conflict, next_upgrade
from elastickv.storage.checksums import ALL_KEYS, NO_KEYS
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError
from elastickv.transport import wire
from elastickv.transport.base import WRONG_VERSION, Hello
from tests.kit.clusters.group_cluster import GroupCluster
from tests.kit.eventually import eventually
from tests.kit.thresholds import thresholds

OLD, NEW, NEWEST = FormatRange(1, 1), FormatRange(1, 2), FormatRange(2, 3)


def node(name: str, formats: FormatRange, *, uses: int = 1, index: int = 10) -> Hello:
    """A node whose newest configuration, at the log index `index`, has the format version `uses`."""
    release = f"0.{formats.newest}.0"
    return Hello("c", name, "i", "a", release, False, index, formats=formats, format_version=uses)


@pytest.mark.parametrize(
    ("one", "other", "reason"),
    [
        (node("n1", OLD), node("n2", OLD), ""),
        (node("n1", OLD), node("n2", NEW), ""),
        (
            node("n1", NEW),
            node("n2", NEWEST, index=0),
            "start it with release 0.2.0; to skip releases, stop all nodes first",
        ),
        (node("n1", NEW, uses=2), node("n2", NEWEST, uses=2), ""),
        (node("n1", NEW, uses=2), node("n2", OLD, index=0), "start it with release 0.2.0"),
        # n1 was stopped while the cluster was upgraded, so it does not know that the version was raised.
        (node("n1", NEW, uses=1, index=5), node("n2", NEWEST, uses=2), ""),
        (node("n1", OLD, uses=1, index=5), node("n2", NEWEST, uses=2), "n1 runs release 0.1.0, which knows the format"),
        (node("n1", OLD, index=0), node("n2", NEW, index=0), ""),
        (node("n1", OLD, index=0), node("n2", NEWEST, index=0), "n2 runs release 0.3.0"),
    ],
)
def test_both_nodes_decide_alike_whether_their_releases_fit(one: Hello, other: Hello, reason: str) -> None:
    assert conflict(one, other) == conflict(other, one)
    assert reason in conflict(one, other)
    assert bool(reason) == bool(conflict(one, other))


def test_the_upgrade_waits_for_every_member() -> None:
    old, new = node("n1", OLD), node("n2", NEW)
    assert next_upgrade(1, ["n1"], {"n1": old}) == Upgrade(1)
    assert next_upgrade(1, ["n1", "n2"], {"n1": old}) == Upgrade(1), "no member knows a newer version"
    assert next_upgrade(1, ["n2"], {"n2": new}) == Upgrade(2)
    assert next_upgrade(2, ["n2", "n3"], {"n2": new}) == Upgrade(2), "it is finalized already"
    waits = next_upgrade(1, ["n1", "n2", "n3"], {"n1": old, "n2": new})
    assert waits.version == 2
    assert waits.obstacle == (
        "n1 runs release 0.1.0, which does not know it: upgrade it; "
        "n3 does not answer, so its release is not known: start or remove it"
    )


async def _finalize(nodes: GroupCluster) -> None:
    await (await nodes.leader()).control.finalize_upgrade()


async def _all_use(nodes: GroupCluster, version: int) -> None:
    await eventually(
        lambda: all(one.group.replica.view.format_version == version for one in nodes.running.values()), timeout=15
    )


async def test_a_cluster_is_upgraded_node_by_node_and_finalized(tmp_path: Path) -> None:
    nodes = GroupCluster(tmp_path, formats=dict.fromkeys(("n1", "n2", "n3"), OLD))
    try:
        await nodes.start()
        await nodes.put(b"k", b"v")
        for name, formats in (("n1", NEW), ("n2", NEW), ("n1", OLD), ("n1", NEW)):
            await nodes.stop(name)
            nodes.formats[name] = formats
            await nodes.start(name)
            await nodes.converged()
        await _all_use(nodes, 1)
        await nodes.stop("n3")

        async def obstacle() -> str:
            with pytest.raises(KvError) as caught:
                await _finalize(nodes)
            return caught.value.message if caught.value.fault is Fault.CONFLICT else ""

        await eventually(lambda: _contains(obstacle, "n3 does not answer"), timeout=15)
        await nodes.start("n3")
        await eventually(lambda: _contains(obstacle, "n3 runs release 0.1.0, which does not know it"), timeout=15)
        await nodes.stop("n3")
        nodes.formats["n3"] = NEW
        await nodes.start("n3")
        await nodes.converged()

        async def ready() -> bool:
            status = (await nodes.leader()).control.status()
            return status.next_format_version == 2 and not status.upgrade_obstacle

        await eventually(ready, timeout=15)
        await _all_use(nodes, 1)
        await _finalize(nodes)
        await _all_use(nodes, 2)
        index = (await nodes.leader()).control.status().configuration_index
        assert await (await nodes.leader()).control.finalize_upgrade() == index, "there is nothing left to do"

        await nodes.stop("n3")
        with pytest.raises(DataDirectoryError, match="has the format version 2"):
            DataDirectory.open(tmp_path / "n3", "n3", OLD)
        await nodes.start("n3")
        await nodes.converged()
        assert await nodes.get(b"k") == b"v"
    finally:
        await nodes.stop()


async def _contains(text: Callable[[], Awaitable[str]], part: str) -> bool:
    return part in await text()


async def test_a_node_that_does_not_know_the_format_cannot_join(tmp_path: Path) -> None:
    nodes = GroupCluster(tmp_path, formats=dict.fromkeys(("n1", "n2", "n3"), NEW))
    try:
        await nodes.start()
        await _all_use(nodes, 2)  # a new cluster begins with the newest version
        address = nodes.add_address("n4")
        nodes.formats["n4"] = OLD
        await nodes.start("n4")
        leader = await nodes.leader()
        await leader.control.add_learner("n4", address, 0)
        reason = "node n4 runs release 0.1.0, which knows the format version 1, but the cluster"
        await eventually(lambda: reason in str(leader.group.replica.peers.refused.get("n4")), timeout=15)
        stranger = nodes.running["n4"].group.replica.peers
        await eventually(lambda: bool(stranger.refused), timeout=15)
        refusal = next(iter(stranger.refused.values()))
        assert refusal.code == WRONG_VERSION
        assert reason in refusal.reason
        await nodes.stop("n4")
        nodes.formats["n4"] = NEWEST
        nodes.wipe("n4")
        await nodes.start("n4")
        await nodes.converged()
    finally:
        await nodes.stop()


def test_hello_of_an_older_build_means_version_1() -> None:
    """Builds without format versions neither send nor read these fields."""
    hello = wire.hello_from_pb(peer_pb2.Hello(node_id="n1"))
    assert (hello.formats, hello.format_version) == (OLD, 1)


async def test_data_of_format_2_gain_checksums_after_finalize_also_when_interrupted(tmp_path: Path) -> None:
    nodes, data = GroupCluster(tmp_path, size=1, formats={"n1": NEW}), {b"key %02d" % n: b"%d" % n for n in range(30)}

    def bound() -> bytes:
        return nodes.running["n1"].group.replica.engine._records.bound

    try:
        await nodes.start()
        for key, value in data.items():
            await nodes.put(key, value)
        await nodes.stop("n1")
        nodes.formats["n1"] = NEWEST
        await nodes.start("n1")
        await nodes.converged()
        assert bound() == NO_KEYS
        with thresholds(checksum_step_records=2):
            await _finalize(nodes)
            await eventually(lambda: bound() != NO_KEYS, timeout=30)
            await nodes.stop("n1")
            await nodes.start("n1")
            assert NO_KEYS < bound() < b"key 29"
            for key in (b"key 00", b"key 29"):
                data[key] = b"written meanwhile"
                await nodes.put(key, data[key])
        await eventually(lambda: bound() == ALL_KEYS, timeout=30)
        await nodes.stop("n1")
        await nodes.start("n1")
        assert dict(nodes.running["n1"].group.replica.engine.scan(b"key", b"kez")) == data
    finally:
        await nodes.stop()
