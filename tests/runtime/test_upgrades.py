"""Which releases can be in one cluster, when an upgrade can be finalized, and how older data get a newer format."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from elastickv.formats import SUPPORTED, FormatRange
from elastickv.pb import peer_pb2
from elastickv.raft.types import EntryKind
from elastickv.runtime.identity.upgrades import Upgrade, conflict, next_upgrade, with_both_ways
from elastickv.runtime.members.membership import Membership
from elastickv.storage.checksums import ALL_KEYS, NO_KEYS
from elastickv.storage.codec import decode_conf_change
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError
from elastickv.transport import wire
from elastickv.transport.base import WRONG_VERSION, Hello
from tests.kit.clusters.group_cluster import GroupCluster
from tests.kit.compiled import needs_source
from tests.kit.eventually import eventually
from tests.kit.thresholds import thresholds

PREVIOUS, OWN = SUPPORTED.oldest, SUPPORTED.newest
OLD, NEW, NEWEST = FormatRange(1, PREVIOUS), SUPPORTED, FormatRange(OWN, OWN + 1)
EARLY = FormatRange(1, 2)
BOTH_WAYS = (
    f"; then either upgrade node by node to release 0.{PREVIOUS}.0, run `elastickv finalize`, and go on to 0.{OWN}.0, "
    f"or stop all nodes once, and start them with 0.{OWN}.0"
)


def node(name: str, formats: FormatRange, *, uses: int = PREVIOUS, index: int = 10) -> Hello:
    """A node whose newest configuration, at the log index `index`, has the format version `uses`."""
    release = f"0.{formats.newest}.0"
    return Hello("c", name, "i", "a", release, False, index, formats=formats, format_version=uses)


@pytest.mark.parametrize(
    ("one", "other", "reason"),
    [
        (node("n1", OLD), node("n2", OLD), ""),
        (node("n1", OLD), node("n2", NEW), ""),
        (node("n1", NEW), node("n2", NEWEST, index=0), f"start it with release 0.{OWN}.0; then either"),
        (node("n1", NEW, uses=OWN), node("n2", NEWEST, uses=OWN), ""),
        (node("n1", NEW, uses=OWN), node("n2", OLD, index=0), f"start it with release 0.{OWN}.0"),
        # n1 was stopped while the cluster was upgraded, so it does not know that the version was raised.
        (node("n1", NEW, index=5), node("n2", NEWEST, uses=OWN), ""),
        (node("n1", OLD, index=5), node("n2", NEWEST, uses=OWN), f"n1 runs release 0.{PREVIOUS}.0, which knows"),
        (node("n1", OLD, index=0), node("n2", NEW, index=0), ""),
        (node("n1", OLD, index=0), node("n2", NEWEST, index=0), f"n2 runs release 0.{OWN + 1}.0"),
        # The data are too old for this release. Neither the IDs nor the indexes decide.
        (node("n1", NEW, uses=2), node("n2", EARLY, uses=2), f"uses 2: start it with release 0.2.0{BOTH_WAYS}"),
        (node("n3", NEW, uses=2), node("n2", EARLY, uses=2), BOTH_WAYS),
        (node("n3", NEW, uses=2), node("n2", OLD, uses=2, index=5), BOTH_WAYS),
        (node("n3", NEW, uses=1, index=0), node("n2", OLD, uses=PREVIOUS - 1), BOTH_WAYS),
        (node("n1", NEW, uses=2), node("n2", NEW, uses=2), ""),
        (node("n1", NEW, uses=2), node("n2", NEW, uses=1, index=0), ""),
        (node("n1", NEW, uses=2), node("n2", NEWEST, uses=2), f"n2 runs release 0.{OWN + 1}.0"),
        # The others have raised the version.
        (node("n1", NEW), node("n2", NEW, uses=2, index=5), ""),
        (node("n1", NEW), node("n2", OLD, uses=2, index=5), ""),
        (node("n1", NEW), node("n2", EARLY, uses=2, index=5), "n2 runs release 0.2.0"),
    ],
)
def test_both_nodes_decide_alike_whether_their_releases_fit(one: Hello, other: Hello, reason: str) -> None:
    assert conflict(one, other) == conflict(other, one)
    assert reason in conflict(one, other)
    assert bool(reason) == bool(conflict(one, other))


def test_the_refusal_of_an_older_release_gets_both_ways() -> None:
    own, reason = node("n1", NEW, uses=2), "start it with release 0.2.0"
    assert with_both_ways(f"{reason}; to skip releases, stop all nodes first", own) == reason + BOTH_WAYS
    assert with_both_ways(reason, own) == reason


def test_the_upgrade_waits_for_every_member() -> None:
    old, new = node("n1", OLD), node("n2", NEW)
    assert next_upgrade(PREVIOUS, ["n1"], {"n1": old}) == Upgrade(PREVIOUS)
    assert next_upgrade(PREVIOUS, ["n1", "n2"], {"n1": old}) == Upgrade(PREVIOUS), "no member knows a newer version"
    assert next_upgrade(PREVIOUS, ["n2"], {"n2": new}) == Upgrade(OWN)
    assert next_upgrade(OWN, ["n2", "n3"], {"n2": new}) == Upgrade(OWN), "it is finalized already"
    waits = next_upgrade(PREVIOUS, ["n1", "n2", "n3"], {"n1": old, "n2": new})
    assert waits.version == OWN
    assert waits.obstacle == (
        f"n1 runs release 0.{PREVIOUS}.0, which does not know it: upgrade it; "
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
        await _all_use(nodes, PREVIOUS)
        await nodes.stop("n3")

        async def obstacle() -> str:
            with pytest.raises(KvError) as caught:
                await _finalize(nodes)
            return caught.value.message if caught.value.fault is Fault.CONFLICT else ""

        await eventually(lambda: _contains(obstacle, "n3 does not answer"), timeout=15)
        await nodes.start("n3")
        await eventually(lambda: _contains(obstacle, f"n3 runs release 0.{PREVIOUS}.0, which does not"), timeout=15)
        await nodes.stop("n3")
        nodes.formats["n3"] = NEW
        await nodes.start("n3")
        await nodes.converged()

        async def ready() -> bool:
            status = (await nodes.leader()).control.status()
            return status.next_format_version == OWN and not status.upgrade_obstacle

        await eventually(ready, timeout=15)
        await _all_use(nodes, PREVIOUS)
        await _finalize(nodes)
        await _all_use(nodes, OWN)
        index = (await nodes.leader()).control.status().configuration_index
        assert await (await nodes.leader()).control.finalize_upgrade() == index, "there is nothing left to do"

        await nodes.stop("n3")
        with pytest.raises(DataDirectoryError, match=f"has the format version {OWN}"):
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
        await _all_use(nodes, OWN)  # a new cluster begins with the newest version
        address = nodes.add_address("n4")
        nodes.formats["n4"] = OLD
        await nodes.start("n4")
        leader = await nodes.leader()
        await leader.control.add_learner("n4", address, 0)
        reason = f"node n4 runs release 0.{PREVIOUS}.0, which knows the format version {OLD}, but the cluster"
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
    assert (hello.formats, hello.format_version) == (FormatRange(1, 1), 1)


def _format_of_directory(nodes: GroupCluster, name: str) -> int:
    return json.loads((nodes.root / name / "identity.json").read_text())["format"]


async def _replace(nodes: GroupCluster, formats: FormatRange, *names: str) -> None:
    await nodes.stop(*names)
    nodes.formats |= dict.fromkeys(names, formats)
    await nodes.start(*names)


async def test_a_minority_leaves_older_data_alone_and_a_majority_raises_their_format(tmp_path: Path) -> None:
    early = FormatRange(1, PREVIOUS - 1)
    nodes = GroupCluster(tmp_path, formats=dict.fromkeys(("n1", "n2", "n3"), early))
    try:
        await nodes.start()
        await nodes.put(b"k", b"v")
        await nodes.converged()
        for name in ("n1", "n3"):
            await _replace(nodes, NEW, name)
            peers = nodes.running[name].group.replica.peers
            await eventually(lambda peers=peers: BOTH_WAYS in peers.problem, timeout=15)
            await _replace(nodes, early, name)
            await nodes.converged()

        await _replace(nodes, NEW, "n1", "n2")
        await eventually(lambda: any(nodes.running[name].store.serving for name in ("n1", "n2")), timeout=30)
        peers = nodes.running["n3"].group.replica.peers
        await eventually(lambda: f"uses {PREVIOUS}: start it with release 0.{OWN}.0" in peers.problem, timeout=15)
        assert _format_of_directory(nodes, "n3") == early.newest
        await _replace(nodes, NEW, "n3")
        await nodes.running["n3"].store.read_barrier(timeout=30)
        assert nodes.running["n3"].store.view.format_version == _format_of_directory(nodes, "n3") == PREVIOUS
        assert await nodes.get(b"k") == b"v"

        log = (await nodes.leader()).group.replica.log
        entries = log.entries(2, log.last_index() + 1, 1 << 20)
        changes = [decode_conf_change(entry.data) for entry in entries if entry.kind is EntryKind.CONFIG]
        assert [change.format_version for change in changes if change.format_version] == [PREVIOUS]
    finally:
        await nodes.stop()


@needs_source
async def test_nothing_is_served_or_read_before_the_format_is_raised(tmp_path: Path, monkeypatch) -> None:
    nodes = GroupCluster(tmp_path, size=2, formats=dict.fromkeys(("n1", "n2"), FormatRange(1, PREVIOUS - 1)))
    try:
        await nodes.start()
        await nodes.converged()
        with monkeypatch.context() as patch:
            patch.setattr(Membership, "raise_format", lambda _: None)
            await _replace(nodes, NEW, "n1", "n2")
            await eventually(lambda: any(one.group.replica.node.leader_ready for one in nodes.running.values()))
            barriers = (one.store.read_barrier(timeout=0.5) for one in nodes.running.values())
            assert [type(end) for end in await asyncio.gather(*barriers, return_exceptions=True)] == [KvError] * 2
            assert not any(one.store.serving for one in nodes.running.values())
        await nodes.put(b"k", b"v")
        await _all_use(nodes, PREVIOUS)
    finally:
        await nodes.stop()


async def test_a_new_node_that_an_older_cluster_refuses_can_take_its_release(tmp_path: Path) -> None:
    early = FormatRange(1, PREVIOUS - 1)
    nodes = GroupCluster(tmp_path, size=1, formats={"n1": early})
    try:
        await nodes.start()
        address = nodes.add_address("n2")
        await nodes.start("n2")
        await (await nodes.leader()).control.add_learner("n2", address, 0)
        await eventually(lambda: BOTH_WAYS in str(nodes.running["n2"].group.replica.peers.refused), timeout=15)
        await _replace(nodes, early, "n2")
        await nodes.converged()

        await _replace(nodes, NEW, "n2")  # a learner with data
        await eventually(lambda: BOTH_WAYS in nodes.running["n2"].group.replica.peers.problem, timeout=15)
        await _replace(nodes, NEW, "n1")
        await _all_use(nodes, PREVIOUS)
    finally:
        await nodes.stop()


async def test_data_of_format_2_gain_checksums_also_when_interrupted(tmp_path: Path) -> None:
    nodes = GroupCluster(tmp_path, size=1, formats={"n1": EARLY})
    data = {b"key %02d" % n: b"%d" % n for n in range(30)}

    def bound() -> bytes:
        return nodes.running["n1"].group.replica.engine._records.bound

    try:
        await nodes.start()
        for key, value in data.items():
            await nodes.put(key, value)
        await nodes.stop("n1")
        await nodes.start("n1")
        assert bound() == NO_KEYS
        with thresholds(checksum_step_records=2):
            await _replace(nodes, NEW, "n1")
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
