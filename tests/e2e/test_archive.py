"""`elastickv archive` beside real nodes: what the cluster knows of it, and what an operator can restore."""

import json
import re
import shutil
import subprocess
import sys
import time
from contextlib import contextmanager

import pytest

from tests.kit.clients.every_type import clients
from tests.kit.clusters.damage import flush
from tests.kit.forks import Running, elastickv
from tests.kit.noise import incompressible
from tests.kit.small_disk import mounted

SHORT_LOG = ["--raftLogRetain=1", "--raftSnapshotEntries=100", "--storageFlushInterval=10ms"]


def run(*words):
    return elastickv(*words, check=True).stdout


def member(cluster):
    return ["--address", ",".join(node.address for node in cluster.nodes), "--raftDataDir", cluster["n1"].data_dir]


@contextmanager
def archiving(cluster, path):
    """Run the archiver. At the end of the block, it has everything."""
    with Running("archive", path, *member(cluster)):
        wait_for(cluster, path)
        cluster.wait_until(
            lambda: all(node.status()["archive_restorable"] for node in cluster.nodes), "all know it", pause=0.3
        )
        yield
        wait_for(cluster, path)


def wait_for(cluster, path):
    now = time.time() * 1000
    cluster.wait_until(
        lambda: any(json.loads(file.read_text())["unix_ms"] > now for file in path.glob("*/status.json")), "archived"
    )


def write(node, prefix, count):
    with node.redis() as client:
        for number in range(count):
            client.set(f"{prefix}:{number}", number)


@pytest.fixture
def restored(make_cluster, tmp_path):
    """Restore the archive. Returns the output, and how many keys of each prefix a node then has."""

    def restore(*flags):
        cluster = make_cluster(1, started=False)
        (node,) = cluster.nodes
        own = ("--raftDataDir", node.data_dir, "--raftId", node.id, "--address", node.address)
        text = run("restore", tmp_path / "archive", *own, *flags)
        with cluster, node.redis(decode_responses=True) as client:
            cluster.wait_until_ready()
            prefixes = [key.partition(":")[0] for key in client.scan_iter(count=1000)]
        return text, {prefix: prefixes.count(prefix) for prefix in prefixes}

    return restore


def test_nodes_that_are_set_back_begin_a_new_timeline(make_cluster, restored, tmp_path):
    cluster = make_cluster(1)
    (node,) = cluster.nodes
    node.stop()
    shutil.copytree(node.data_dir, tmp_path / "copy")
    node.start()
    cluster.wait_until_ready()
    with archiving(cluster, tmp_path / "archive"):
        write(node, "undone", 20)
    node.kill()
    shutil.rmtree(node.data_dir)
    shutil.copytree(tmp_path / "copy", node.data_dir)
    node.start()
    cluster.wait_until_ready()
    write(node, "after", 30)
    with archiving(cluster, tmp_path / "archive"):
        pass
    assert restored()[1] == {"after": 30}
    former, _ = json.loads(run("restore", tmp_path / "archive", "--list", "--json"))["ranges"]
    assert restored("--until", former["last_ms"])[1] == {"undone": 20}


def test_a_flushall_is_found_and_undone_although_the_archiver_did_not_run(make_cluster, restored, tmp_path):
    cluster = make_cluster(3, extra_flags=SHORT_LOG)
    follower = cluster.followers()[0]
    with archiving(cluster, tmp_path / "archive"):
        assert re.search(r"(?m)^archive: restorable until \d+ s ago$", run("status", "--address", follower.address))
        assert "\nelastickv_archive_restorable_timestamp_seconds{" in follower.http("/metrics")[1]
    write(follower, "kept", 120)
    store, dynamodb = clients(follower.redis_address, follower.dynamo_address)
    store.set("short", 1, px=5000)
    expired_at = time.time() + 5
    time.sleep(0.01)
    store.flushall()
    address = store.client_info()["addr"]
    store.close()
    keys = [{"AttributeName": "k", "KeyType": "HASH"}]
    types = [{"AttributeName": "k", "AttributeType": "S"}]
    dynamodb.create_table(TableName="gone", KeySchema=keys, AttributeDefinitions=types, BillingMode="PAY_PER_REQUEST")
    dynamodb.delete_table(TableName="gone")
    dynamodb.close()
    write(follower, "later", 100)
    with archiving(cluster, tmp_path / "archive"):
        time.sleep(max(0, expired_at - time.time()))
    for node in cluster.nodes:
        (line,) = (json.loads(line) for line in node.log_text().splitlines() if "FLUSHALL was executed" in line)
        assert (line["client"], line["user"]) == (address, "default")

    span, flushall, undo, deletion, _ = run("restore", tmp_path / "archive", "--list").splitlines()
    assert span.endswith(f"cluster {follower.status()['cluster_id']}")
    assert flushall.endswith(f"FLUSHALL from {address} as default")
    assert re.search(r"DeleteTable gone from 127\.[0-9.]+:[0-9]+$", deletion)
    text, keys = restored("--until", undo.partition("restore ")[2])
    assert keys == {"kept": 120}
    assert re.search(r"; 1\d\d later log entries are left out\n1 Redis keys? ha", text)

    run("archive", "--forget", *member(cluster))
    cluster.wait_until(lambda: follower.status()["archive_restorable"] is None, "the archive is forgotten")
    assert "elastickv_archive_restorable_timestamp_seconds{" not in follower.http("/metrics")[1]


def test_verify_needs_no_user_or_access_key_of_the_data(make_cluster, tmp_path):
    cluster = make_cluster(1)
    with cluster["n1"].redis(db=3) as client:
        client.set("key", 1)
        client.execute_command("ACL", "SETUSER", "default", "off", "resetkeys", "-@all")
    run("access-key", "set", "verify", "--enabled=false", *member(cluster))
    run("backup", tmp_path / "backup", *member(cluster))
    assert "keys that were read: 1 of type string" in run("verify", tmp_path / "backup")


@pytest.mark.parametrize(("mebibytes", "has_room_to_sort"), [(120, False), (320, True)])
def test_a_stalled_backup_does_not_fill_the_disk(make_cluster, tmp_path, mebibytes, has_room_to_sort):
    """The 40 MB of data are more than the node and the window of gRPC buffer."""
    flags = ["--storageReserveBytes=16mb", "--raftLogRetainBytes=1mb", "--storageFlushInterval=100ms"]
    cluster = make_cluster(1, started=False, extra_flags=flags)
    (node,) = cluster.nodes
    with mounted(node.data_dir, mebibytes), cluster, node.redis() as client:
        cluster.wait_until_ready()

        def overwrite(rounds):
            for number in range(rounds * 400):
                client.set(number % 400, incompressible(100_000, number // 400 % 10))
                if number % 40 == 0:  # while one flush is slow, the log alone could fill the reserve
                    flush(node)

        overwrite(1)
        command = [sys.executable, "-m", "elastickv", "backup", "-", *member(cluster)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as backup:
            first = backup.stdout.read(1)
            overwrite(mebibytes // 40 + 1)  # more than the disk has; no write may be refused
            rest, error = backup.communicate(timeout=60)
        assert backup.returncode == (0 if has_room_to_sort else 1), error
        assert has_room_to_sort or b"needs the disk space that the backup holds" in error
    if has_room_to_sort:
        assert (tmp_path / "backup").write_bytes(first + rest) > 400 * 100_000
        assert "the backup can be used" in run("verify", tmp_path / "backup")
