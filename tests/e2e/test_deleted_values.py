"""The steps of docs/data-directory.md#when-a-deleted-value-has-left-the-disk, checked by searching all files."""

import secrets
import time
from contextlib import closing

import pytest

from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.e2e import dynamodb
from tests.formats import contents
from tests.kit.eventually import wait_until
from tests.kit.forks import Running, elastickv
from tests.kit.similar_documents import document

pytestmark = pytest.mark.e2e


def tool(node, *words):
    return elastickv(*words, "--address", node.address, "--raftDataDir", node.data_dir, check=True, text=False)


def found_in(data, texts):
    return sorted(name for name, text in texts.items() if text.encode() in data)


def on_disk(directory, texts):
    return found_in(b"".join(path.read_bytes() for path in directory.rglob("*") if path.is_file()), texts)


def create_table(client, name, **options):
    client.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
        **options,
    )


def test_no_file_of_any_node_has_a_deleted_value_after_the_steps(make_cluster):
    cluster = make_cluster(extra_flags=["--rawRetention=1s"])
    node = cluster.followers()[0]
    kinds = "string name overwritten expired element customer indexed item streamed backed_up raw"
    texts = {kind: f"x{secrets.token_hex(8)}" for kind in kinds.split()}
    aws = dynamodb.client(node)
    create_table(aws, "item")
    create_table(aws, "backed_up")
    create_table(aws, "streamed", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
    tables = ("item", "streamed", "backed_up")
    for table in tables:
        aws.put_item(TableName=table, Item={"id": {"S": "1"}, "text": {"S": texts[table]}})
    backup = aws.create_backup(TableName="backed_up", BackupName="backup")["BackupDetails"]["BackupArn"]
    contents.call(node, "RawKV/RawPut", key=b"raw", value=texts["raw"].encode())

    with node.redis() as client:
        client.mset({"string": texts["string"], texts["name"]: "", "overwritten": texts["overwritten"], "kept": "yes"})
        client.set("expired", texts["expired"])
        client.sadd("set", texts["element"], *range(3000))
        # This customer has half of the orders, so the address is common enough for a dictionary.
        orders = {f"order:{n}": document(n) + texts["customer"].encode() * (n % 2) for n in range(3000)}
        client.mset(orders)
        client.config_set("search-erase-delay", 1)
        client.execute_command("FT.CREATE", "index", "PREFIX", 1, "doc:", "SCHEMA", "text", "TEXT", "NOSTEM")
        for number in range(300):
            client.hset(f"doc:{number}", "text", texts["indexed"] if number == 7 else "other")
        tool(node, "defrag", "--rewrite")
        assert texts["customer"].encode() in (node.data_dir / "state/data.mdb").read_bytes()

        client.delete("string", texts["name"], "set", "doc:7", *list(orders)[1::2])
        client.set("overwritten", "new")
        client.pexpire("expired", 1)
    for table in tables:
        aws.delete_item(TableName=table, Key={"id": {"S": "1"}})
    contents.call(node, "RawKV/RawDelete", key=b"raw")

    def in_backup():
        time.sleep(0.5)  # the background work takes some seconds, and each backup costs CPU time
        return found_in(tool(node, "backup", "-").stdout, texts)

    wait_until(lambda: in_backup() == ["backed_up", "streamed"], "only the stream and the table's backup keep values")
    aws.delete_backup(BackupArn=backup)
    wait_until(lambda: in_backup() == ["streamed"], "the table's backup has gone")
    cluster.stop()
    cluster.environment["WRONG_CLOCK"] = str(25 * 3600)
    cluster.start_steady()
    cluster.wait_until_ready()
    wait_until(lambda: not in_backup(), "the cluster keeps no value")

    tool(node, "defrag", "--minPercent=0")
    assert "customer" in on_disk(node.data_dir / "state", texts)
    assert on_disk(node.data_dir / "log", texts)
    tool(node, "defrag", "--rewrite")
    assert [on_disk(member.data_dir, texts) for member in cluster.nodes] == [[], [], []]

    cluster.kill()
    for member in cluster.nodes:  # compression hides no value from the search above
        with closing(LmdbEngine(member.data_dir / "state")) as engine:
            assert found_in(b"".join(key + value for key, value in engine.scan(b"", b"")), texts) == []
    cluster.start_steady()
    cluster.wait_until_ready()
    with node.redis() as client:
        assert client.mget("kept", "order:2") == [b"yes", document(2)]


def test_an_archive_goes_on_without_a_gap_and_keeps_the_value(make_cluster, tmp_path):
    (node,) = make_cluster(1).nodes
    archive, texts = tmp_path / "archive", {"value": secrets.token_hex(8)}
    with node.redis() as client:
        client.set("key", texts["value"])
        with Running("archive", archive, "--address", node.address, "--raftDataDir", node.data_dir) as archiver:
            wait_until(
                lambda: node.status()["archive_restorable"] and list(archive.glob("*/*.backup")),
                "the archive has begun",
            )
            client.delete("key")
            tool(node, "defrag", "--rewrite")
            assert on_disk(node.data_dir, texts) == []
            assert "warning" not in archiver.shown
    assert on_disk(archive, texts) == ["value"]
