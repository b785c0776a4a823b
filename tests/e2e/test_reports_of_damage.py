"""What the subcommands and the metrics say about a real damaged state."""

import json
import re

from tests.kit.forks import elastickv


def test_damage_is_refused_by_recover_and_its_repair_is_reported(make_cluster):
    cluster = make_cluster(extra_flags=["--storageCompareInterval", "4s", "--storageFlushInterval", "100ms"])
    node = cluster.followers()[0]
    file = node.data_dir / "state" / "data.mdb"
    with node.redis() as client:
        client.set("balance", "EUR 1000735019")
    cluster.wait_until(lambda: b"EUR 1000735019" in file.read_bytes(), "the value is flushed")
    cluster.wait_until(lambda: not node.status()["lacks_checksums"], "all records have checksums")
    cluster_id = node.status()["cluster_id"]
    node.stop()
    file.write_bytes(file.read_bytes().replace(b"EUR 1000735019", b"EUR 9000735019"))

    for words in (["inspect", "--json"], ["recover", cluster_id, "--address", node.address]):
        done = elastickv(*words, "--raftDataDir", node.data_dir)
        # With this exit code and the code, recover.yml goes on with the other nodes. Earlier playbooks read the text.
        assert done.stderr.endswith('{"code": "damaged"}\n') is ("--json" in words), done.stderr
        assert (done.returncode, "its state is damaged" in done.stderr) == (1, True), done.stderr

    node.start()
    cluster.wait_until_ready()
    cluster.wait_until(lambda: node.status()["repairs"] and node.status()["data_agreed"], "the repair", pause=0.3)
    flags = "--address", node.address, "--raftDataDir", node.data_dir, "--timeout", "30s"
    for tool in ("status", "doctor"):
        text = elastickv(tool, *flags).stdout
        assert re.search(rf"all members agreed .* ago\ndata: {node.id} was repaired .* ago: .*checksum", text), text
    assert [repair["id"] for repair in json.loads(elastickv("status", "--json", *flags).stdout)["repairs"]] == [node.id]
    metrics = dict(re.findall(r"^elastickv_storage_(\w+)\{.*\} (.*)$", node.http("/metrics")[1], re.MULTILINE))
    assert (metrics["recent_repairs"], metrics["lacks_checksums"]) == ("1.0", "0.0")
    assert float(metrics["agreed_timestamp_seconds"]) > 0
