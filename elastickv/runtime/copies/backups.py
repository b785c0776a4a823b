"""Sends what `elastickv backup` and `elastickv archive` store: the present data, and the log entries after it."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncGenerator, Iterator
from typing import Final

import xxhash

from elastickv.kv.hybrid_clock import milliseconds
from elastickv.kv.keyspace import read_u64, u64
from elastickv.kv.replication.state_machine import TIMESTAMP_KEY
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.long_work import Kind
from elastickv.process.tasks import cancel, on_thread
from elastickv.raft.storage import Compacted
from elastickv.runtime.copies.encoded import joined
from elastickv.runtime.copies.guard import reading_all
from elastickv.runtime.copies.past_state import PastState, on_disk
from elastickv.runtime.copies.whole_state import WholeState
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.replica import Replica
from elastickv.storage.backup_file import End, Header, encode_end, encode_header
from elastickv.storage.log.archive_format import encode_entries
from elastickv.thresholds import THRESHOLDS

_LOG_PART_BYTES: Final = 128 << 10
_MESSAGES_PER_PART: Final = 2


async def backup(replica: Replica, flushing: Flusher, reserve: Reserve) -> AsyncGenerator[bytes, None]:
    """Yield a backup of the present state in parts. Raises the errors of `PastState`, and KvError(DISK_FULL)."""
    state = PastState(replica, flushing, replica.machine.index)
    async with reading_all(replica, reserve, state, Kind.BACKUP) as whole:
        header = _header(replica)  # before any await, so that the header has the index of the state
        await on_disk(replica, header.index)
        ready: asyncio.Queue[bytes | Exception] = asyncio.Queue(1)
        preparing = replica.loop.create_task(
            _prepare(_parts(header, whole), state.stop, ready), name="parts of a backup"
        )
        try:
            while part := await ready.get():
                if isinstance(part, Exception):
                    raise part
                for at in range(0, len(part), THRESHOLDS.backup_part_bytes):
                    yield part[at : at + THRESHOLDS.backup_part_bytes]
        finally:
            await cancel(preparing)


async def _prepare(parts: Iterator[bytes], stop: threading.Event, ready: asyncio.Queue[bytes | Exception]) -> None:
    """Encode parts while earlier ones are sent. An empty part or an error is the last."""
    try:
        while part := await on_thread(stop, next, parts, b""):
            await ready.put(part)
    except Exception as error:
        await ready.put(error)
    else:
        await ready.put(b"")


def _header(replica: Replica) -> Header:
    machine = replica.machine
    corrections = Corrections.decode(machine.applied_at(CORRECTIONS_KEY))
    # The clock of a follower may be a little behind the leader's.
    steady_ms = max(replica.clock.steady_ms(), milliseconds(read_u64(machine.applied_at(TIMESTAMP_KEY) or u64(0))))
    return Header(
        format_version=replica.view.format_version,
        release=replica.settings.version,
        cluster_id=replica.data_dir.cluster_id,
        index=machine.index,
        term=machine.term,
        unix_ms=steady_ms - corrections.lead_ms,
        time_corrections=corrections.steps,
    )


def _parts(header: Header, whole: WholeState) -> Iterator[bytes]:
    total = xxhash.xxh3_128()
    keys = 0
    beginning = encode_header(header)
    # Hashing a part and passing it to the event loop take several turns, whatever its size.
    for part in joined(whole.steps(), _MESSAGES_PER_PART * THRESHOLDS.backup_part_bytes):
        total.update(part.data)
        keys += part.keys
        yield beginning + part.data
        beginning = b""
    yield beginning + encode_end(header, End(keys, total.hexdigest()))


async def entries_after(replica: Replica, after: int) -> tuple[bytes, int]:
    """Return some log entries that this node has applied after an index. See `ClusterControl.entries`."""
    last = replica.machine.index
    if after >= last:
        return b"", after
    await on_disk(replica, last)
    log = replica.log
    try:
        entries = log.entries(after + 1, last + 1, _LOG_PART_BYTES)
        return encode_entries(after, log.term(after), entries), entries[-1].index
    except Compacted:
        machine = replica.machine  # a snapshot may have replaced the entry `last`, too
        return encode_entries(machine.index, machine.term, ()), machine.index
