"""How long it takes to move in, and to come back from an archive.

    python -m tests.bench.moving

The node or the tool has 384 MB, and may read 3,000 times and 125 MB a second.

- `switch`: the time from Ctrl-C to the end of `elastickv import` from Valkey, with 0.5 and 5 GB of values of 10 KB.
- `restore`: `elastickv restore` of 5 GB of values of 1.2 KB, with and without a million random writes in the log.

The benchmark needs root, version 1 of cgroups, 8 GB of memory for Valkey, and 20 GB of disk space.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from math import inf
from pathlib import Path
from random import Random

import xxhash

from elastickv.formats import SUPPORTED
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import redis_prefix, u64
from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import Entry
from elastickv.storage.backup_file import End, Header, encode_end, encode_header, encode_pairs
from elastickv.storage.log.archive_format import encode_entries
from elastickv.tools.archives.archive import BACKUP, ENTRIES
from elastickv.tools.archives.directory_store import DirectoryTimeline
from tests.bench.compiled_nodes import compile_nodes, nodes_of
from tests.bench.large.scene import Setup
from tests.bench.majority.rows import USUAL
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.clusters.machines import drop_from_cache, machine
from tests.kit.references.redis_server import running_redis_server

_MEMORY_BYTES = 384 << 20
_SESSION_BYTES = 10_000
_RECORD_BYTES = 1200
_WRITES_PER_ENTRY = 20


def _switch(setup: Setup, size_bytes: float, every_key_expires: bool) -> str:
    keys = int(size_bytes / _SESSION_BYTES)
    options = ("--repl-diskless-sync-delay", "0", "--rdbcompression", "no")
    with (
        tempfile.TemporaryDirectory(dir=setup.root) as directory,
        machine(Path(directory, "n1"), _MEMORY_BYTES, USUAL) as own,
        running_redis_server(*options) as source,
        source.client() as client,
    ):
        for first in range(0, keys, 1000):
            pipeline = client.pipeline(transaction=False)
            for number in range(first, min(first + 1000, keys)):
                ttl = 86400 if every_key_expires or not number else None
                pipeline.set(f"session:{number}", os.urandom(_SESSION_BYTES), ex=ttl)
            pipeline.execute()
        cluster = setup.cluster(Path(directory), 1)
        own.host(cluster.nodes[0])
        with cluster:
            cluster.wait_until_ready()
            words = ["import", f"redis://{source.host}:{source.port}", "--redisAddress", cluster.nodes[0].redis_address]
            command, began = [*setup.executable, *words, "--scratch", directory], time.monotonic()
            with subprocess.Popen(command, env=os.environ | setup.environment, stdout=subprocess.PIPE) as importing:
                assert any(b"up to date" in line for line in importing.stdout)
                stopped = time.monotonic()
                importing.send_signal(signal.SIGINT)
                importing.communicate()
            assert importing.returncode == 0
            return f"the switch takes {time.monotonic() - stopped:.2f} s, after a copy of {stopped - began:.0f} s"


def _record(number: int, records: int) -> tuple[bytes, bytes]:
    return redis_prefix(0) + u64(number * (2**64 // records)) + b"key:%d" % number, b"\0" + os.urandom(_RECORD_BYTES)


def _write_backup(timeline: DirectoryTimeline, records: int) -> None:
    header, digest = Header(SUPPORTED.newest, "", "c", 1, 1, time.time_ns() // 10**6 - 1000), xxhash.xxh3_128()
    with timeline.path(1, BACKUP).open("wb") as file:
        file.write(encode_header(header))
        for first in range(0, records, 1000):
            data = encode_pairs([_record(number, records) for number in range(first, min(first + 1000, records))])
            digest.update(data)
            file.write(data)
        file.write(encode_end(header, End(records, digest.hexdigest())))


def _write_log(timeline: DirectoryTimeline, records: int, writes: int) -> None:
    rng, entries, timestamp = Random(1), writes // _WRITES_PER_ENTRY, earliest(time.time_ns() // 10**6)
    for first in range(1, entries + 1, 300):
        with timeline.path(first, ENTRIES).open("wb") as file:
            for before in range(first, min(first + 300, entries + 1)):
                changes = Layer()
                changes.puts.update(_record(rng.randrange(records), records) for _ in range(_WRITES_PER_ENTRY))
                file.write(encode_entries(before, 1, [Entry(1, before + 1, encode(changes, timestamp + before))]))


def _restore(setup: Setup, archive: Path) -> float:
    for file in archive.glob("*/*"):
        drop_from_cache(file)
    with (
        tempfile.TemporaryDirectory(dir=setup.root) as directory,
        machine(Path(directory), _MEMORY_BYTES, USUAL) as own,
    ):
        command, began = [*own.launcher, *setup.executable, "restore", archive], time.monotonic()
        environment = os.environ | setup.environment
        subprocess.run(
            [*command, "--raftDataDir", f"{directory}/data"], env=environment, check=True, capture_output=True
        )
        print(f"  {own.disk_use()}")
        return time.monotonic() - began


def _restores(setup: Setup, scale: float) -> Iterator[str]:
    records, writes = int(scale * 5e9 / _RECORD_BYTES), int(scale * 1e6)
    with tempfile.TemporaryDirectory(dir=setup.root) as archive:
        (directory := Path(archive, "c")).mkdir()
        timeline = DirectoryTimeline(directory)
        _write_backup(timeline, records)
        yield f"A restore without a log: {(alone := _restore(setup, Path(archive))):.0f} s"
        _write_log(timeline, records, writes)
        seconds = _restore(setup, Path(archive))
        yield f"With {writes:,} writes: {seconds:.0f} s, which is {seconds / alone:.2f} times as long"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="*", choices=("switch", "restore"), default=("switch", "restore"))
    parser.add_argument("--scale", type=float, default=1, help="multiplies the amount of data")
    parser.add_argument("--build", type=Path, help="take the package elastickv from here, and compile nothing")
    arguments = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    executable, environment = nodes_of(arguments.build) if arguments.build else compile_nodes()
    (REPOSITORY / "build").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=REPOSITORY / "build") as root:
        setup = Setup(Path(root), executable, environment, None, False, 0, inf)
        for line in _restores(setup, arguments.scale) if "restore" in arguments.only else ():
            print(line)
        for every_key_expires in (True, False) if "switch" in arguments.only else ():
            for size in (arguments.scale * 0.5e9, arguments.scale * 5e9):
                what = "a TTL on every key" if every_key_expires else "one TTL"
                print(f"{size / 1e9:g} GB with {what}: {_switch(setup, size, every_key_expires)}")


if __name__ == "__main__":
    main()
