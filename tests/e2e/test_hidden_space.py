"""The stream of a deleted table on a real node: the metric, `status --json` and `doctor` show its space."""

import json
from base64 import b64encode

import pytest

from elastickv import cli
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients import dynamo_client
from tests.kit.noise import incompressible


def test_stream_records_are_visible(make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str]) -> None:
    cluster = make_cluster(1)
    node = cluster.wait_for_leader()
    dynamo = dynamo_client.client(f"http://{node.dynamo_address}")
    dynamo.create_table(
        TableName="orders",
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    )
    for number in range(20):
        text = b64encode(incompressible(200_000, number)).decode()  # compression brings it back to 200 KB
        dynamo.put_item(TableName="orders", Item={"pk": {"S": "key"}, "value": {"S": text}})
    dynamo.delete_table(TableName="orders")
    node.stop()  # a node measures when it starts, and then only every ten seconds
    node.start()
    cluster.wait_until_ready()
    cluster.wait_until(lambda: bool(node.status()["hidden_bytes"]), "the space is measured")
    assert node.metric("elastickv_storage_hidden_bytes") == pytest.approx(4e6, rel=0.1)
    cli.main(["status", "--json", "--address", node.address])
    (report,) = json.loads(capsys.readouterr().out)["nodes"]
    assert report["hidden_bytes"]["dynamodb_streams"] == pytest.approx(4e6, rel=0.1)

    with node.redis() as client:
        client.config_set("maxmemory", "1mb")
    cluster.wait_until(lambda: "maxmemory_reached" in node.status()["warning_codes"], "writes are refused")
    cli.main(["doctor", "--address", node.address, f"--raftDataDir={node.data_dir}"])
    text = capsys.readouterr().out
    assert "n1: the data have reached maxmemory" in text
    assert "About 4 MB are records of DynamoDB streams" in text
