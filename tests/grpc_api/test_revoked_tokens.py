"""Tokens that are still in the file of a node, after another node has revoked them."""

from contextlib import asynccontextmanager
from functools import partial

import grpc
import pytest

from elastickv.formats import Since
from elastickv.grpc_api.access import marks_of_tokens, read_tokens
from elastickv.metadata import revocations
from elastickv.metadata.revocations import Announcement
from tests.kit.clusters.grpc_node import follower_of, grpc_node

OK, DENIED, UNAVAILABLE = grpc.StatusCode.OK, grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAVAILABLE
GET, SCAN, PUT, ADMIN = "RawKV/RawGet", "RawKV/RawScanAt", "RawKV/RawPut", "RaftAdmin/ListAccessKeys"
REQUESTS = {GET: {"key": b"a"}, SCAN: {"limit": 1}, PUT: {"key": b"a"}}


@pytest.fixture
def stale(tmp_path):
    """A node whose file has `old write` and `boss admin`. `change` lets another node read another file."""

    @asynccontextmanager
    async def start(new_node=grpc_node):
        def change(text):
            (tmp_path / "other").write_text(text)
            marks = sorted(marks_of_tokens(read_tokens(tmp_path / "other")))
            announcement = Announcement("cluster", "n2", "instance", "tokens", marks, [])
            node.store.run(lambda view: revocations.apply(view, announcement, {"n2"}))

        (tmp_path / "own").write_text("old write\nboss admin\n")
        async with new_node(tokens_file=tmp_path / "own") as node:
            change("old write\nboss admin\n")
            yield node, change

    return start


async def status(node, path, token):
    try:
        await node.call(path, metadata=(("authorization", f"Bearer {token}"),), **REQUESTS.get(path, {}))
    except grpc.aio.AioRpcError as error:
        return error.code()
    return OK


@pytest.mark.parametrize(
    ("line", "expected"), [("", [DENIED] * 3), ("old read", [OK, OK, DENIED]), ("old admin", [OK] * 3)]
)
async def test_a_token_loses_the_roles_that_another_file_has_taken_away(stale, line, expected):
    async with stale() as (node, change):
        change(f"boss admin\n{line}")
        assert [await status(node, path, "old") for path in (GET, SCAN, PUT)] == expected
        change("boss admin\nold write")
        assert [await status(node, path, "old") for path in (GET, SCAN, PUT)] == [OK] * 3


async def test_only_an_administrator_with_a_token_waits_for_a_confirmation(stale):
    async with stale() as (node, change):

        async def catch_up(timeout=None):
            change("old write\nboss write")

        node.store.read_barrier = catch_up
        assert [await status(node, path, "boss") for path in (GET, SCAN, PUT)] == [OK] * 3
        assert not node.server.revocations.marks
        assert await status(node, ADMIN, "boss") == DENIED


async def test_without_a_majority_the_cluster_secret_works_and_a_token_does_not(stale):
    async with stale() as (node, _):
        node.store.change(serving=False, leader=None)
        assert await status(node, "RaftAdmin/Snapshot", "boss") == UNAVAILABLE
        assert await status(node, "RaftAdmin/Snapshot", "secret") == OK


async def test_a_follower_that_knows_only_an_older_format_catches_up_before_it_forwards(stale):
    async with grpc_node() as leader, stale(partial(follower_of, leader)) as (node, change):
        node.store.view.format_version = Since.REVOCATIONS - 1
        assert await status(node, PUT, "old") == OK

        async def catch_up(timeout=None):
            change("boss admin")

        node.store.read_barrier = catch_up
        assert await status(node, PUT, "old") == DENIED
