"""The batches of RawKV, on nodes that are processes."""

import re
import subprocess
import sys

import grpc

from elastickv.pb import rawkv_pb2 as pb
from tests.docs.pages import text


def test_the_example_of_the_manual_works_on_every_node_and_reads_more_than_4_mb(make_cluster):
    cluster = make_cluster(3)
    (example,) = re.findall(r"```python\n(.*?)```", text("docs/grpc.md"), re.DOTALL)
    large = """
write(pb.RawBatchWriteRequest(mutations=[pb.RawMutation(key=b"large", value=bytes(3 << 20))]), timeout=60)
print(sum(len(entry.value) for entry in read(pb.RawBatchGetRequest(keys=[b"large"] * 2), timeout=60).values))
"""
    for node in cluster.nodes:
        program = example.replace("10.0.0.11:50051", node.address) + large
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=100)
        assert done.stdout == f"None\nb'42'\n{6 << 20}\n", done.stderr

    leader = cluster.leader()
    for node in cluster.nodes:
        committed_before = leader.status()["commit_index"]
        with grpc.insecure_channel(node.address) as channel:
            write = channel.unary_unary(
                "/RawKV/RawBatchWrite", response_deserializer=pb.RawBatchWriteResponse.FromString
            )
            response = write(pb.RawBatchWriteRequest(mutations=[{"key": b"k"}]).SerializeToString(), timeout=60)
        assert committed_before < response.commit_index <= leader.status()["commit_index"]
