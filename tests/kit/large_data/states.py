"""A database file whose records were written in random order, and data directories with copies of it."""

from __future__ import annotations

import os
import secrets
import shutil
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass
from pathlib import Path
from random import Random

import lmdb
import numpy as np
import orjson

from elastickv.clock import SystemClock
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.keyspace import REDIS, SIZE_PREFIX, expiry_key, u32
from elastickv.kv.views.view import View
from elastickv.raft.types import ConfState, HardState, Member, SnapshotMeta
from elastickv.redis_api.values.database import Database, Databases, pack_sizes
from elastickv.redis_api.values.records import RecordType, build
from elastickv.storage.checksums import with_checksum
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.state.environment import DATA_FILE, MAP_LIMIT_BYTES
from elastickv.storage.state.lmdb_engine import DATA, LmdbEngine
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.machines import drop_from_cache
from tests.kit.large_data.contents import Counts, random_overwrite, small_key, value_key, write_collections

_PAGE_BYTES = 4096
_SAMPLED_RECORDS = 100_000
_PADDING_ROUNDS = 6
_PADDING_BYTES_IN_FILE = 10_250
_TEN_YEARS_MS = 10 * 365 * 86_400_000


@dataclass(frozen=True, slots=True)
class State:
    file: Path
    counts: Counts
    used_bytes: int
    """The size of the data: the file without its free pages."""
    requests_in_key_order: int
    """About how many requests a scan needs, if it merges those for adjacent pages."""

    def __str__(self) -> str:
        size = self.file.stat().st_size
        return (
            f"a file of {size / 1e9:.2f} GB, of which {1 - self.used_bytes / size:.1%} are free; "
            f"a scan in the order of the keys needs about {self.requests_in_key_order:,} requests"
        )


def kept_state(directory: Path, counts: Counts, cluster: LocalCluster) -> State:
    """Return the state in this directory. If there is none, the only node of `cluster` helps to create it."""
    file, description = directory / DATA_FILE, directory / "description.json"
    if not description.exists() or orjson.loads(description.read_bytes())["counts"] != asdict(counts):
        shutil.rmtree(directory, ignore_errors=True)
        _write_collections(cluster, counts)
        shutil.move(cluster.nodes[0].data_dir / "state", directory)
        used_bytes = _write_records(directory, lambda db: _strings(db, counts))
        facts = {"counts": asdict(counts), "used": used_bytes, "requests": _requests_in_key_order(directory)}
        drop_from_cache(file)
        description.write_bytes(orjson.dumps(facts))
    facts = orjson.loads(description.read_bytes())
    return State(file, Counts(**facts["counts"]), facts["used"], facts["requests"])


def padded_state(directory: Path, state: State, size_bytes: int) -> State:
    """Return a copy of a state that values of 4 to 12 KB fill up to this size, which is faster than
    `kept_state`. They are written in several rounds, each in the order of the keys."""
    file, complete = directory / DATA_FILE, directory / "complete"
    if not complete.exists():
        directory.mkdir(exist_ok=True)
        shutil.copyfile(state.file, file)
        count = (size_bytes - state.used_bytes) // _PADDING_BYTES_IN_FILE
        _write_records(directory, lambda db: _padding(db, state.counts, count))
        drop_from_cache(file)
        complete.touch()
    with closing(LmdbEngine(directory)) as engine:
        used_bytes = engine.used_bytes()
    return State(file, state.counts, used_bytes, _requests_in_key_order(directory))


def growth_by_overwrites(directory: Path, state: State, writes: int) -> float:
    """Return by which share the pages in use grow when so many values get another size, without any node. Leaves are
    split for larger values, but seldom joined again."""
    directory.mkdir()
    shutil.copyfile(state.file, directory / DATA_FILE)
    rng = Random(4)

    def overwrites(db: Database) -> Iterator[tuple[bytes, bytes]]:
        for _ in range(writes):
            key, value = random_overwrite(state.counts, rng)
            yield db.physical(key), build(key, RecordType.STRING, value, 0)

    used_bytes = _write_records(directory, overwrites)
    shutil.rmtree(directory)
    return used_bytes / state.used_bytes - 1


def _padding(db: Database, counts: Counts, count: int) -> Iterator[tuple[bytes, bytes]]:
    rng = Random(3)
    noise = rng.randbytes(1 << 20)
    for first in range(_PADDING_ROUNDS):
        for key in sorted((b"padding:%d" % number for number in range(first, count, _PADDING_ROUNDS)), key=db.physical):
            at = rng.randrange(len(noise) - 12_000)
            yield db.physical(key), build(key, RecordType.STRING, noise[at : at + rng.randrange(4000, 12_000)], 0)
    yield SIZE_PREFIX + u32(db.generation), pack_sizes(db.size + count, counts.expiring_values, 0)


def _write_collections(cluster: LocalCluster, counts: Counts) -> None:
    (node,) = cluster.nodes
    with cluster:
        cluster.wait_until_ready()
        write_collections(node, counts)
        with node.redis(socket_timeout=600) as client:
            client.save()
        cluster.stop()


def _strings(db: Database, counts: Counts) -> Iterator[tuple[bytes, bytes]]:
    """Yield the records of the strings. Their keys begin with a hash, so this order is random."""
    rng, first_deadline = Random(2), time.time_ns() // 10**6 + _TEN_YEARS_MS
    values = counts.lasting_values + counts.expiring_values
    for number in range(values):
        key = value_key(number)
        deadline = first_deadline + rng.getrandbits(32) if number >= counts.lasting_values else 0
        yield db.physical(key), build(key, RecordType.STRING, counts.value(number), deadline)
        if deadline:
            yield expiry_key(deadline, db.physical(key)), b""
        for small in range(number * counts.small_keys // values, (number + 1) * counts.small_keys // values):
            key = small_key(small)
            yield db.physical(key), build(key, RecordType.STRING, rng.randbytes(30), 0)
    keys = db.size + values + counts.small_keys
    yield SIZE_PREFIX + u32(db.generation), pack_sizes(keys, counts.expiring_values, 0)


def _write_records(directory: Path, records: Callable[[Database], Iterator[tuple[bytes, bytes]]]) -> int:
    """Write records of database 0 in one transaction, which leaves no free pages. Return the size of the data."""
    with closing(LmdbEngine(directory)) as engine:
        databases = Databases(View(engine, HybridClock(SystemClock())), 1, Random())
        databases.follow()
    with lmdb.Environment(str(directory), map_size=MAP_LIMIT_BYTES, max_dbs=2, writemap=True, readahead=False) as file:
        with file.begin(file.open_db(DATA), write=True) as transaction:
            for key, value in records(databases.numbered[0]):
                transaction.put(key, with_checksum(key, value))
        size = (file.info()["last_pgno"] + 1) * _PAGE_BYTES
    os.truncate(directory / DATA_FILE, size)  # a writable map makes the file as long as itself
    with closing(LmdbEngine(directory)) as engine:
        return engine.used_bytes()


def _requests_in_key_order(directory: Path) -> int:
    """Count the jumps between the pages of some records. A record's address in the memory map tells its page."""
    with lmdb.Environment(str(directory), max_dbs=2, readonly=True) as file:
        data = file.open_db(DATA, create=False)
        with file.begin(data, buffers=True) as transaction:
            cursor, seen, last, jumps, records = transaction.cursor(), set(), 0, 0, 0
            cursor.set_range(REDIS)
            for pair in cursor:
                for part in pair:
                    page = np.frombuffer(part, np.uint8).ctypes.data // _PAGE_BYTES
                    if page not in seen:
                        seen.add(page)
                        jumps, last = jumps + (page != last + 1), page
                if (records := records + 1) == _SAMPLED_RECORDS:
                    break
            return jumps * transaction.stat(data)["entries"] // records


def install(state: State, nodes: Sequence[Node], learners: Collection[Node] = (), *, in_place: bool = False) -> None:
    """Make the nodes the members of a new cluster with this state. With `in_place`, the first one gets no copy."""
    cluster_id, secret = secrets.token_hex(16), secrets.token_hex(32).encode()
    with closing(LmdbEngine(state.file.parent)) as engine:
        format_version = engine.applied().conf_state.format_version
    with ExitStack() as stack:
        directories = {node: stack.enter_context(closing(DataDirectory.open(node.data_dir, node.id))) for node in nodes}
        members = ConfState(
            voters=tuple(node.id for node in nodes if node not in learners),
            learners=tuple(node.id for node in learners),
            members=tuple(Member(node.id, node.address, directories[node].instance) for node in nodes),
            format_version=format_version,
        )
        for node, directory in directories.items():
            file = directory.state_dir / DATA_FILE
            file.parent.mkdir(exist_ok=True)
            if in_place and node is nodes[0]:
                file.hardlink_to(state.file)
            else:
                shutil.copyfile(state.file, file)
            with closing(LmdbEngine(directory.state_dir)) as engine:
                index, term = engine.applied().index, engine.applied().term
                engine.write(WriteBatch(Applied(index, term, members, index, directory.instance)))
            with closing(DiskLog(directory.log_dir)) as log:
                log.persist(HardState(term, commit=index), snapshot=SnapshotMeta(index, term, members))
            directory.set_log_began()
            directory.set_format(format_version)
            directory.begin_cluster(cluster_id, secret)
            drop_from_cache(file)
