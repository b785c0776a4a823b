"""The metrics of a real node count what their descriptions say."""

import asyncio
import errno
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from elastickv.app import Node
from elastickv.config import load
from elastickv.errors import Fault, KvError
from elastickv.kv.views.layers import Layer
from elastickv.problems import Code, Problem
from elastickv.storage.io.durable import disk_error
from tests.kit.eventually import eventually
from tests.kit.ports import free_port


@pytest.fixture
async def node(tmp_path: Path) -> AsyncIterator[Node]:
    names = ("address", "redisAddress", "dynamoAddress", "metricsAddress")
    flags = {name: f"127.0.0.1:{free_port()}" for name in names}
    settings = load(flags | {"raftId": "n1", "raftBootstrap": "true", "raftDataDir": str(tmp_path)}, {})
    node = Node(settings, asyncio.get_running_loop())
    await node.start()
    await eventually(lambda: node.store.serving)
    yield node
    await node.stop()


def value(node: Node, name: str) -> float:
    families = node.figures.metrics.families()
    return sum(sample.value for family in families for sample in family.samples if sample.name == name)


async def test_changes_that_are_being_flushed_are_not_on_disk_yet(node: Node) -> None:
    await node.store.execute(lambda view: view.put(b"k", bytes(100_000)))
    view = node.replica.view
    view.frozen, view.applied = view.applied, Layer()
    assert value(node, "elastickv_storage_memtable_bytes") > 100_000


async def test_each_reply_of_a_refused_pipeline_is_an_error_and_the_proposal_has_failed(node: Node) -> None:
    address = node.settings.redis.address
    reader, writer = await asyncio.open_connection(address.host, address.port)
    await node.store.execute(lambda view: view.put(b"k", b""))  # so what a new leader writes is not refused, too
    node.group.executor.refusal = KvError(Fault.DISK_FULL)
    writer.write(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n" * 3)
    assert [await reader.readline() for _ in range(3)] == [b"-ERR disk full\r\n"] * 3
    writer.close()
    await writer.wait_closed()
    assert value(node, "elastickv_redis_errors_total") == 3
    assert value(node, "elastickv_raft_proposals_failed_total") >= 1  # more if the pipeline takes several turns


async def test_the_error_of_a_script_puts_no_data_into_the_metrics(node: Node) -> None:
    address = node.settings.redis.address
    reader, writer = await asyncio.open_connection(address.host, address.port)
    for error in (b"session:ann is locked", b"ANN SMITH", b"ERR not found"):
        writer.write(b"EVAL 'return {err = ARGV[1]}' 0 '%b'\r\n" % error)
        assert error in await reader.readline()
    writer.close()
    await writer.wait_closed()
    samples = [sample for family in node.figures.metrics.families() for sample in family.samples]
    errors = {each.labels["error"]: each.value for each in samples if each.name == "elastickv_redis_errors_total"}
    assert errors == {"other": 2, "ERR": 1}


async def test_a_membership_change_whose_outcome_is_unknown_has_failed(node: Node) -> None:
    await node.control.barrier()  # the change with which a new leader records itself has ended
    with pytest.raises(KvError, match="was not confirmed in time"):
        await node.control.add_learner("n2", f"127.0.0.1:{free_port()}", 0, timeout=0)
    assert value(node, "elastickv_raft_proposals_failed_total") == 1


async def test_damage_is_shown_even_if_the_disk_is_full(node: Node) -> None:
    assert value(node, "elastickv_storage_damaged") == 0
    node.group.reserve.problem = Problem(Code.DISK_FULL, "disk full: 0 MiB free")
    node.replica.on_damage("a zeroed page")
    assert node.control.status().problem == "damaged: a zeroed page"
    assert node.control.status().problem.code is Code.DAMAGED
    assert value(node, "elastickv_storage_damaged") == 1


@pytest.mark.parametrize(
    ("part", "code", "free", "broken"),
    [
        ("state", errno.EIO, 1 << 39, True),
        ("state", errno.EIO, 0, False),
        ("state", errno.EROFS, 0, True),
        ("state", errno.EDQUOT, 1 << 39, False),
        ("log", errno.EIO, 0, True),
        ("log", errno.ENOSPC, 0, False),
    ],
)
async def test_a_broken_disk_is_not_called_full(node, monkeypatch, caplog, part, code, free, broken):
    def refuse(*arguments, **options):
        raise disk_error("a write", code)

    def shown():
        return value(node, "elastickv_storage_disk_broken"), value(node, "elastickv_storage_disk_full")

    flushing = node.group.flushing
    with monkeypatch.context() as patch:
        patch.setattr(node.data_dir, "space_of", lambda place: (free, 1 << 40))
        if part == "log":
            node.group.reserve.log_refused(disk_error("a write", code))
        else:
            patch.setattr(flushing, "commit", refuse)
            await node.store.execute(lambda view: view.put(b"k", b""))
            await eventually(lambda: not flushing.busy)
            with pytest.raises(KvError):
                await flushing.flush()
        flushing.check_space()
        assert shown() == (broken, not broken)
        assert node.control.status().problem.startswith("disk broken: the disk refused a write") == broken
        assert node.control.status().problem.code is (Code.DISK_BROKEN if broken else Code.DISK_FULL)
        assert ("the disk is broken" in caplog.text) == broken
    node.group.reserve.log_recovered()
    await eventually(lambda: shown() == (0, 0) and not node.control.status().problem)
