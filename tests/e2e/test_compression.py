"""Compression as an operator sees it, and a start with an empty page cache."""

import re
from contextlib import closing

import pytest
import redis

from elastickv.storage.io.page_cache import CachedFile
from tests.kit.clusters.machines import drop_from_cache
from tests.kit.forks import elastickv
from tests.kit.similar_documents import document

pytestmark = pytest.mark.e2e
COUNT = 20_000


def fill(node, count=COUNT):
    with node.redis() as client:
        for first in range(0, count, 1000):
            client.mset({f"doc:{number}": document(number) for number in range(first, first + 1000)})


def flush(cluster):
    index = cluster.wait_for_leader().status()["applied_index"]
    for node in cluster.nodes:
        cluster.wait_until(lambda node=node: node.status()["applied_index"] >= index, "all data")
        with node.redis() as client:
            client.save()


def saved(cluster):
    return [node.status()["saved_bytes"] for node in cluster.nodes]


def tool(cluster, *words):
    node = cluster.nodes[0]
    return elastickv(*words, "--address", node.address, "--raftDataDir", node.data_dir)


def test_nodes_with_and_without_compression_agree_and_a_rewrite_converts_their_files(make_cluster):
    cluster = make_cluster(started=False)
    plain, compressing = cluster.nodes[2], cluster.nodes[0]
    plain.own_flags = ["--storageCompression=false"]
    cluster.start()
    cluster.wait_until_ready()
    fill(compressing)
    flush(cluster)
    assert [size > 300 * COUNT for size in saved(cluster)] == [True, True, False]
    done = tool(cluster, "status", "--digest")
    assert done.returncode == 0, done.stdout
    assert re.search(r"^compression saves \d+ MiB on n1, \d+ MiB on n2$", done.stdout, re.MULTILINE)
    assert compressing.metric("elastickv_storage_saved_bytes") == saved(cluster)[0]

    plain.own_flags, compressing.own_flags = [], plain.own_flags
    for node in (plain, compressing):
        node.restart()
        cluster.wait_until_ready()
    assert "at most about" in tool(cluster, "defrag", "--rewrite", "--dryRun").stdout
    done = tool(cluster, "defrag", "--rewrite")
    assert done.stdout.count("was rewritten") == 3, done.stderr
    assert [size > 300 * COUNT for size in saved(cluster)] == [False, True, True]
    sizes = [(node.data_dir / "state/data.mdb").stat().st_size for node in cluster.nodes]
    assert sizes[0] > 2.5 * max(sizes[1:])
    assert tool(cluster, "status", "--digest").returncode == 0
    with plain.redis() as client:
        assert client.get("doc:17") == document(17)


def test_flushall_removes_the_dictionary_although_writes_go_on(make_cluster):
    cluster = make_cluster(1, extra_flags=["--storageFlushInterval=100ms"])
    (node,) = cluster.nodes
    fill(node, 4000)
    flush(cluster)
    field, file = document(0)[2:16], node.data_dir / "state/data.mdb"
    with node.redis() as client:
        client.pipeline().flushall().set("doc", document(0, kind=1) * 10).execute()
    cluster.wait_until(lambda: 0 < saved(cluster)[0] < 5000, "the purge")
    assert field in file.read_bytes()  # in free pages
    assert tool(cluster, "defrag", "--rewrite").returncode == 0
    assert field not in file.read_bytes()


@pytest.mark.parametrize("policy", ["noeviction", "allkeys-random"])
def test_maxmemory_counts_data_uncompressed(make_cluster, policy):
    cluster = make_cluster(1, extra_flags=["--storageFlushInterval=50ms"])
    (node,) = cluster.nodes
    with node.redis() as client:
        client.config_set("maxmemory-policy", policy)
        fill(node)
        flush(cluster)
        assert client.info("memory")["used_memory"] > COUNT * len(document(0))
        assert saved(cluster)[0] > COUNT * len(document(0)) / 2
        client.config_set("maxmemory", COUNT * len(document(0)) * 3 // 4)
        if policy == "noeviction":
            with pytest.raises(redis.OutOfMemoryError):
                client.set("further", "key")
        else:
            cluster.wait_until(lambda: client.dbsize() < COUNT * 3 // 4, "the eviction")
            flush(cluster)
            assert client.dbsize() > COUNT // 2


def test_a_file_that_fits_into_the_memory_is_read_at_the_start(make_cluster):
    cluster = make_cluster(1, extra_flags=["--storageCompression=false"])
    (node,) = cluster.nodes
    fill(node)
    cluster.stop()
    path = node.data_dir / "state/data.mdb"
    drop_from_cache(path)
    with closing(CachedFile(path)) as file:
        if file.has(0, path.stat().st_size):
            pytest.skip("the temporary directory is in memory")
        cluster.start()
        cluster.wait_until(lambda: file.has(0, path.stat().st_size), "the file is cached")
    cluster.wait_until_ready()
    cluster.wait_until(lambda: not node.metric("elastickv_storage_cold"), "the end of the walks")
