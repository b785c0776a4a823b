"""Counts the requests with which three archivers keep an archive in a bucket, and extrapolates them to a day.

python -m tests.bench.archive_requests [--busy] [--seconds 300]
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack, closing
from pathlib import Path

from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.object_storage import BUCKET, ISOLATED, KEYS, Proxy, cheap_key, seaweedfs


def kind_of(method, path):
    if method == "PUT":
        return "writes of head" if path.endswith("/head") else "writes of new objects"
    return "deletions" if method == "DELETE" else "lists" if "?" in path else "reads"


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--busy", action="store_true", help="write ten keys a second")
    parser.add_argument("--seconds", type=float, default=300)
    parser.add_argument("--base", default="127.71.0.11", help="address of the node")
    arguments = parser.parse_args()
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        server = stack.enter_context(seaweedfs(root))
        server.write("archive/key.age", cheap_key("password"))
        proxy = stack.enter_context(closing(Proxy(server)))
        cluster = stack.enter_context(LocalCluster(root / "nodes", nodes=1, base=arguments.base))
        cluster.wait_until_ready()
        (node,) = cluster.nodes
        location = f"s3:http://127.0.0.1:{proxy.port}/{BUCKET}/archive"
        command = [sys.executable, "-m", "elastickv", "archive", location, "--address", node.address]
        environment = os.environ | KEYS | ISOLATED | {"ELASTICKV_ARCHIVE_PASSWORD": "password"}
        for _ in range(3):
            archiver = subprocess.Popen([*command, "--raftDataDir", node.data_dir], env=environment)
            stack.enter_context(archiver)
            stack.callback(archiver.kill)
        cluster.wait_until(lambda: node.status()["archive_restorable"], "the archive has its first backup", 120)
        time.sleep(20)
        proxy.requests.clear()
        client, end = stack.enter_context(node.redis()), time.monotonic() + arguments.seconds
        while time.monotonic() < end:
            if arguments.busy:
                client.incr("counter")
            time.sleep(0.1)
        for kind, number in sorted(Counter(kind_of(*request) for request in proxy.requests).items()):
            print(f"{kind:22} {number:6} {number * 86400 / arguments.seconds:10,.0f} a day")


if __name__ == "__main__":
    main()
