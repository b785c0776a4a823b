"""Loads millions of keys into one node, and then backs them up, restores them, overwrites them and adds a node."""

from __future__ import annotations

import os
import shlex
import subprocess
from contextlib import ExitStack

from tests.bench.comparing.loads import Endpoint, redis_benchmark
from tests.bench.comparing.report import Table, number
from tests.bench.comparing.servers import STATE_FILE, fill_page_cache
from tests.bench.page.large_nodes import MEBIBYTE, empty_page_cache, first_answer, join, load
from tests.bench.page.parts import Run, Tables
from tests.bench.page.sizes import disk_bytes
from tests.bench.search.measuring import stopwatch
from tests.kit.clusters.local_cluster import Node
from tests.kit.processes import own_memory_mb

KEYS, VALUE_BYTES = 2_000_000, 100


def _write_keys(pipeline, indexes: range) -> None:
    """The names are those of redis-benchmark. The values are random, so that a backup cannot compress them."""
    pipeline.mset({b"key:%012d" % index: os.urandom(VALUE_BYTES) for index in indexes})


def _check_keys(node: Node, keys: int) -> None:
    with node.redis() as client:
        assert client.dbsize() == keys + 1, f"{node.id} lacks keys"  # `first_answer` writes one more


def _save_and_restart(node: Node) -> None:
    with node.redis(socket_timeout=600) as client:
        client.save()  # a node that stops may leave a part of its write buffer to the log
    fill_page_cache(node)
    node.restart()


def _size(size: int, keys: int) -> str:
    return f"{size / MEBIBYTE:,.0f} MiB, or {size / keys:,.0f} bytes per key"


def _back_up_and_restore(run: Run, source: Node, keys: int) -> Table:
    cluster, repository, elastickv = run.cluster(1), run.new_directory(), shlex.join(run.build.executable)
    (restored,) = cluster.nodes
    restic = {"RESTIC_REPOSITORY": repository, "RESTIC_PASSWORD": "secret", "RESTIC_CACHE_DIR": run.new_directory()}

    def duration(command: str) -> str:
        words = ["bash", "-euo", "pipefail", "-c", command]
        seconds, _ = stopwatch(lambda: subprocess.run(words, env=cluster.environment | restic, check=True))
        return f"{number(seconds)} s"

    def flags(node: Node) -> str:
        return shlex.join(["--address", node.address, "--raftDataDir", str(node.data_dir)])

    duration("restic init --quiet")
    empty_page_cache([source])
    backup = duration(f"{elastickv} backup - {flags(source)} | restic backup --quiet --stdin")
    restored.data_dir.mkdir(parents=True)
    restore = duration(f"restic dump latest stdin | {elastickv} restore - {flags(restored)} --raftId {restored.id}")
    with cluster:
        start = first_answer([restored], "the restored node answers")
        _check_keys(restored, keys)
    return [
        ["A backup with restic, from an empty page cache", backup],
        ["Size of the backup", _size(disk_bytes(repository), keys)],
        ["A restore from restic", restore],
        ["Start of the restored node, until the first write", f"{number(start)} s"],
    ]


def operations(run: Run) -> Tables:
    keys, cluster = run.count(KEYS), run.cluster(2)
    first, second = cluster.nodes
    cluster.members = f"{first.id}={first.address}"  # the second node joins later
    heading = [f"{keys:,} keys of {VALUE_BYTES} bytes", "result"]
    table = [heading]
    with ExitStack() as stack:
        stack.callback(cluster.kill)
        first.start()
        cluster.wait_until_ready()
        seconds, _ = stopwatch(load, first, "keys", keys, _write_keys)
        table.append(["Loading with MSET, in the order of the keys", f"{number(keys / seconds)} keys per second"])
        _save_and_restart(first)
        table.append(["Start, until the first write", f"{number(first_answer([first], 'a start'))} s"])
        table.append(["Memory after the start", f"{own_memory_mb(first.pid)} MiB"])
        table.append(["Database file", _size(disk_bytes(first.data_dir / STATE_FILE), keys)])
        backups = _back_up_and_restore(run, first, keys)

        options, writes = f"-c 50 -P 16 -t set -d {VALUE_BYTES} -r {keys}".split(), keys // 2

        def rate_of_writes() -> str:
            seconds, _ = stopwatch(redis_benchmark, options, Endpoint((first.ip, cluster.ports.redis)), writes)
            return f"{number(writes / seconds)} per second"

        empty_page_cache([first])
        table.append([f"{writes:,} SETs of random keys, from an empty page cache", rate_of_writes()])
        _save_and_restart(first)
        first_answer([first], "a start with a cached file")
        table.append(["The same with the file in the page cache", rate_of_writes()])
        table.append(["Memory after these writes", f"{own_memory_mb(first.pid)} MiB"])
        first.kill()
        table.append(["Data directory after these writes, with the Raft log", _size(disk_bytes(first.data_dir), keys)])
        first.start()
        table.append(["Start after `kill -9` at that moment", f"{number(first_answer([first], 'a recovery'))} s"])
        seconds, _ = stopwatch(join, cluster, first, second)
        table.append(["A new node starts, joins and receives all data", f"{number(seconds)} s"])
        _check_keys(second, keys)
    return {"large-data": table, "backups": [heading, *backups]}
