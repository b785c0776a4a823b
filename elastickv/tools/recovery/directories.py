"""Creates data directories from backups, and continues from one whose cluster has lost its quorum.

Both begin a new cluster with one voter and a new cluster ID. So members of the old cluster that return are refused and
cannot mix their data with the new one. The other nodes join with empty data directories, like those of any new member.

The log continues with the next index, and the clock with a later timestamp than any in the data or in the rest
of the archive. Timestamps of writes that are lost are unknown, so only correct clocks prevent that they are repeated.
"""

from __future__ import annotations

import re
import secrets
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path
from typing import Final

import orjson

from elastickv.admin.playbooks import PLAYBOOKS_FILE
from elastickv.clock import SystemClock
from elastickv.formats import SUPPORTED, FileSince, newer
from elastickv.kv.hybrid_clock import HybridClock, earliest, milliseconds
from elastickv.kv.keyspace import AFTER_META, DATA_SIZE_KEY, META, SUSPENDED_EXPIRY_KEY, expiry_key, read_u64, u64
from elastickv.kv.replication.state_machine import TIMESTAMP_KEY, merge_entries
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.kv.views.layers import Layer, Puts
from elastickv.kv.views.view import View
from elastickv.long_work import Kind, Work
from elastickv.problems import Code
from elastickv.raft.confchange import changed, from_conf_state, to_conf_state
from elastickv.raft.types import ConfChange, ConfState, Entry, EntryKind, HardState, Member, SnapshotMeta
from elastickv.storage import damage
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.codec import Corruption, decode_conf_change
from elastickv.storage.data_dir import IDENTITY, DataDirectory, DataDirectoryError, has_data
from elastickv.storage.engine import Applied, Engine, ErasingStep, WriteBatch
from elastickv.storage.io.durable import make_directory, remove_tree, rename
from elastickv.storage.io.page_loaders import load_together
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.losses import AWAITS_SNAPSHOT, has_entry, lost_part
from elastickv.storage.state.environment import DATA_FILE
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.long_scans import long_scans
from elastickv.storage.state.rescue import Rescue
from elastickv.thresholds import THRESHOLDS
from elastickv.tools.archives.archive import timestamp_of
from elastickv.tools.recovery.log_changes import LogChanges

CLOCK_TOLERANCE_MS: Final = 500
"""The default of --maxClockOffset."""
_BYTES_PER_COMMIT: Final = 16 << 20
_PAIR_OVERHEAD_BYTES: Final = 100
_DRAFT: Final = "restored.draft"
_SUBDIRECTORIES: Final = ("log", "state")
_INTERRUPTED: Final = "`elastickv recover` was interrupted: run it again"


@dataclass(frozen=True, slots=True)
class Contents:
    """What a data directory contains."""

    node_id: str
    cluster_id: str
    members: tuple[str, ...]
    """The members that this node knew, with their addresses."""
    last_index: int
    """The last log entry."""
    last_term: int
    commit_index: int
    """The last entry that this node knew to be committed. Those after it may have been acknowledged or not."""
    format_version: int
    lost: str
    """Which part of the data the node has lost; empty when none."""
    last_unix_ms: int = 0
    """The time of the last change."""
    learners: tuple[str, ...] = ()
    """The IDs of the members that do not vote."""
    first_index: int = 0
    """The log has the entries from this one to `last_index`. Earlier ones are only in the state."""
    damage: str = ""
    """Why the state is damaged; empty when it is intact."""


class DamagedDirectory(DataDirectoryError):
    """The state is damaged. The log may still be of use."""

    def __init__(self, message: str, contents: Contents) -> None:
        super().__init__(message, code=Code.DAMAGED)
        self.contents = contents


# -- restore ----------------------------------------------------------------------------------------------------------


def restore(
    reader: BackupReader,
    path: Path,
    node_id: str,
    address: str,
    *,
    later: Iterable[Sequence[Entry]] = (),
    newest_timestamp: int = 0,
    corrections: bytes = b"",
    work: Work | None = None,
) -> Contents:
    """Create a data directory for the first node of a new cluster.

    It contains the backup and the changes of the `later` log entries. The clock continues after
    `newest_timestamp`, which the old cluster may have issued later, with these `corrections` of its time. Raises
    DataDirectoryError when `path` contains data, Corruption, and KvError(DISK_FULL). Then `path` has no data.
    """
    with draft_directory(path, node_id) as directory, closing(LmdbEngine(directory.state_dir)) as engine:
        header, work = reader.header, work or Work(Kind.RESTORE)
        unread = _collected(later)
        with closing(LogChanges(directory.state_dir)) as changes:
            mark = _read_log(reader, unread, changes, work)
            _write_records(reader, changes, engine, mark.conf_state.format_version, work)
        work.begin_step("applying the rest of the log")
        for entries in unread:
            mark = apply(engine, mark, entries)
            work.advance(sum(len(entry.data) for entry in entries))
        engine.write(WriteBatch(mark, _clock_records(engine, mark, newest_timestamp, corrections)))
        begin_cluster(directory, engine, mark, address, header.cluster_id)
    return inspect(path)


def _read_log(reader: BackupReader, later: Iterator[Sequence[Entry]], changes: LogChanges, work: Work) -> Applied:
    """Add the entries after the backup to `changes` until it is full, and return the mark of the last one."""
    header = reader.header
    mark = Applied(header.index, header.term, ConfState(format_version=header.format_version))
    work.begin_step("reading the log")
    try:
        for entries in later:
            mark, layer = _changes_of(mark, entries)
            changes.add(layer)
            work.advance(sum(len(entry.data) for entry in entries))
            if changes.is_full:
                break
    except Corruption:
        reader.check()  # the entries may only seem to be missing, because the header of the backup is damaged
        raise
    return mark


def _write_records(reader: BackupReader, changes: LogChanges, engine: LmdbEngine, version: int, work: Work) -> None:
    """Read the next records while the disk writes the last ones. The commits are small, because the Raft log of a node
    on the same disk may have to wait for one of them."""
    work.begin_step("restoring", reader.size_bytes and reader.size_bytes + changes.size_bytes)
    with ThreadPoolExecutor(1, "restore") as writer:
        first = WriteBatch(Applied(), format_version=version)
        written: Future[object] = writer.submit(engine.write, first)
        pairs: list[tuple[bytes, bytes]] = []
        done_bytes = 0
        for block in changes.merged_into(reader.blocks()) if changes.size_bytes else reader.blocks():
            pairs += block
            size = reader.read_bytes + changes.merged_bytes - done_bytes
            if size + len(pairs) * _PAIR_OVERHEAD_BYTES >= THRESHOLDS.restore_commit_bytes:
                written.result()
                written, pairs, done_bytes = writer.submit(engine.append, pairs), [], done_bytes + size
                work.advance(size)
        written.result()
    engine.append(pairs)
    engine.refresh()


def _clock_records(engine: Engine, mark: Applied, newest_timestamp: int, record: bytes) -> Puts:
    """Return the records with which timestamps continue after the newest one, without bringing its time along.

    That may come from a wrong clock, and would let the restored keys expire. But as after a restart, the time does not
    begin before the last change of the data, or keys that had expired by then could return.
    """
    puts: Puts = {CORRECTIONS_KEY: record} if record else {}
    own = read_u64(engine.get(TIMESTAMP_KEY) or u64(0))
    if newest_timestamp <= own:
        return puts
    corrections = Corrections.decode(record or engine.get(CORRECTIONS_KEY))
    newest_ms = milliseconds(newest_timestamp)
    right_ms = max(time.time_ns() // 10**6, corrections.unix_ms(milliseconds(own)))
    if corrections.unix_ms(newest_ms) > right_ms + CLOCK_TOLERANCE_MS:
        if mark.conf_state.format_version < FileSince.TIME_CORRECTIONS and not corrections.steps:
            newest_timestamp = max(own, earliest(right_ms))  # nodes of such a format may not know corrections
        else:
            puts[CORRECTIONS_KEY] = Corrections((*corrections.steps, (newest_ms, right_ms))).encode()
    return puts | {TIMESTAMP_KEY: u64(newest_timestamp)}


@contextmanager
def draft_directory(path: Path, node_id: str) -> Iterator[DataDirectory]:
    """Provide a new data directory, whose content is moved to `path` unless there is an error."""
    _require_empty(path)
    draft = path / _DRAFT
    # A log/ or state/ that exists may be on another file system. So it stays, and has a draft of its own.
    places = [path / name for name in _SUBDIRECTORIES if (path / name).is_dir()]
    drafts = [draft, *(place / _DRAFT for place in places)]
    for leftover in drafts:
        remove_tree(leftover)
    try:
        make_directory(draft)
        for place in places:
            make_directory(place / _DRAFT)
            (draft / place.name).symlink_to((place / _DRAFT).absolute())
        with closing(DataDirectory.open(draft, node_id)) as directory:
            yield directory
        # Without the identity, a node refuses the directory. So it comes last.
        for child in sorted(draft.iterdir(), key=lambda child: child.name == IDENTITY):
            if child.is_symlink():
                for file in filter(Path.is_file, sorted(child.iterdir())):
                    rename(file, path / child.name / file.name)
            elif child.name != "LOCK":
                rename(child, path / child.name)
    finally:
        for leftover in drafts:
            remove_tree(leftover)


@contextmanager
def restored_view(path: Path, unix_ms: int) -> Iterator[View]:
    """Open a restored data directory as it was at this time. No node runs with it, so nothing expires meanwhile."""
    with long_scans(path / "state") as state:
        view = View(state, HybridClock(SystemClock()))
        view.now_ms, view.format_version = unix_ms, state.applied.conf_state.format_version
        yield view


def count_expired(path: Path, since_ms: int, now_ms: int) -> int:
    """Return how many Redis keys in a data directory have their deadline between these times."""
    with long_scans(path / "state") as state:
        return sum(1 for _ in state.scan(expiry_key(since_ms, b""), expiry_key(now_ms, b"")))


def suspended_expiry(path: Path) -> str:
    """Return the source of the import for which a data directory lets no Redis key expire; usually empty."""
    with long_scans(path / "state") as state:
        return (state.get(SUSPENDED_EXPIRY_KEY) or b"").decode()


def _batches(pairs: Iterable[tuple[bytes, bytes]]) -> Iterator[Puts]:
    """Collect pairs for commits of a limited size."""
    puts: Puts = {}
    size = 0
    for key, value in pairs:
        puts[key] = value
        size += len(key) + len(value) + _PAIR_OVERHEAD_BYTES
        if size > _BYTES_PER_COMMIT:
            yield puts
            puts, size = {}, 0
    yield puts


def _require_empty(path: Path) -> None:
    names = {child.name for child in path.iterdir()} if path.exists() else set()
    names -= {name for name in _SUBDIRECTORIES if (path / name).is_dir() and not has_data(path / name)}
    names -= {"lost+found", "LOCK", PLAYBOOKS_FILE, _DRAFT}
    present = sorted(name for name in names if not name.startswith("aside-"))
    if present:
        raise DataDirectoryError(
            f"data directory {path} is not empty: it contains {', '.join(present[:5])}; move its content away first"
        )


def begin_cluster(directory: DataDirectory, engine: Engine, mark: Applied, address: str, origin: str) -> None:
    """Make this node the only voter of a new cluster. The engine has the data of the cluster `origin`."""
    index, term, format_version = mark.index, mark.term, mark.conf_state.format_version
    if format_version > SUPPORTED.newest:
        raise DataDirectoryError(newer("the log", format_version, None))
    member = Member(directory.node_id, address, directory.instance)
    state = ConfState(voters=(member.id,), members=(member,), format_version=format_version)
    engine.write(WriteBatch(Applied(index, term, state, index, directory.instance)))
    with closing(DiskLog(directory.log_dir)) as log:
        # New members must not receive the configurations of the old cluster, so the log begins again. This needs a new
        # term if there is a log.
        log.persist(HardState(term, commit=index), snapshot=SnapshotMeta(index, term, state))
    directory.set_log_began()
    directory.set_format(format_version)
    directory.begin_cluster(_descendant_of(origin), secrets.token_hex(32).encode())


def _descendant_of(origin: str) -> str:
    """Return a new cluster ID with the same second half. So the playbooks see in any list of backups which clusters
    were made from each other's data, and which one has begun empty."""
    return secrets.token_hex(8) + (origin[16:] if re.fullmatch("[0-9a-f]{32}", origin) else secrets.token_hex(8))


# -- inspect and recover ----------------------------------------------------------------------------------------------


def node_of(path: Path) -> str:
    """Return the ID of the node to which a data directory belongs. Raises DataDirectoryError."""
    try:
        return str(orjson.loads((path / IDENTITY).read_bytes())["node_id"])
    except (OSError, ValueError, KeyError, TypeError):
        raise DataDirectoryError(f"{path} is not the data directory of a node: {IDENTITY} cannot be read") from None


def _lock(path: Path) -> DataDirectory:
    """Open the data directory of a node that does not run."""
    return DataDirectory.open(path, node_of(path))


@contextmanager
def _opened(path: Path, *, check: bool = False) -> Iterator[tuple[DataDirectory, LmdbEngine, DiskLog]]:
    with closing(_lock(path)) as directory, closing(DiskLog(directory.log_dir)) as log:
        if reason := damage.recorded(directory.state_dir) or (check and damage.examine(directory.state_dir)):
            # The code lets recover.yml go on with the other nodes. Earlier playbooks look for the word "damaged".
            raise DamagedDirectory(
                f"{path} cannot be used, because its state is damaged: {reason}; if its log is the newest, "
                f"`elastickv recover {directory.cluster_id} --stateFrom DIR --logFrom DIR` combines it with the intact "
                "state of another node; if there is neither another copy nor a backup, "
                f"`elastickv recover {directory.cluster_id} --discardDamaged` keeps the intact records",
                _beside_damaged_state(directory, log, reason),
            )
        with closing(LmdbEngine(directory.state_dir)) as engine:
            yield directory, engine, log


def inspect(path: Path, *, check: bool = False) -> Contents:
    """Return what a data directory contains. Raises DataDirectoryError, also while its node runs.

    With `check`, the whole state is read, to find damage that the node has not met.
    """
    with _opened(path, check=check) as (directory, engine, log):
        return _contents(directory, engine.applied(), engine.get, log, what_is_lost(directory, engine, log))


def _beside_damaged_state(directory: DataDirectory, log: DiskLog, reason: str) -> Contents:
    """Describe the log. The members are only known if the metadata of the state can still be read."""
    before = log.first_index() - 1
    applied = Applied(before, log.term(before))
    metadata: Puts = {}
    with suppress(Corruption, OSError), closing(Rescue(directory.state_dir)) as state:
        if has_entry(log, state.applied):
            applied, metadata = state.applied, state.whole_range(META, AFTER_META)
    return replace(_contents(directory, applied, metadata.get, log, "the state is damaged"), damage=reason)


def _contents(
    directory: DataDirectory, applied: Applied, get: Callable[[bytes], bytes | None], log: DiskLog, lost: str
) -> Contents:
    # After a crash while a snapshot was being installed, the log still has entries that the state has replaced.
    log_counts = has_entry(log, applied) or applied.index + 1 < log.first_index()
    last = log.last_index() if log_counts else applied.index
    state = applied.conf_state
    timestamp = read_u64(get(TIMESTAMP_KEY) or u64(0))
    for entries in entries_after(applied, log):
        state = _configuration(state, entries)
        timestamp = next(filter(None, map(timestamp_of, reversed(entries))), timestamp)
    return Contents(
        node_id=directory.node_id,
        cluster_id=directory.cluster_id,
        members=tuple(f"{member.id}={member.address}" for member in state.members),
        last_index=last,
        last_term=log.term(last) if log_counts else applied.term,
        commit_index=max(applied.index, log.initial_state()[0].commit),
        format_version=state.format_version,
        lost=lost,
        last_unix_ms=Corrections.decode(get(CORRECTIONS_KEY)).unix_ms(milliseconds(timestamp)),
        learners=tuple(sorted(state.learners)),
        first_index=log.first_index() if log_counts else last + 1,
    )


def what_is_lost(directory: DataDirectory, engine: Engine, log: DiskLog) -> str:
    """Return which part of the data is lost; empty when none is, or when only `recover` was interrupted."""
    if directory.lost == _INTERRUPTED:
        return ""
    if engine.applied().index < directory.awaited[0]:
        return AWAITS_SNAPSHOT
    return directory.lost or lost_part(directory, log, engine.applied())


def cluster_of(path: Path) -> str:
    with closing(_lock(path)) as directory:
        return directory.cluster_id


def discard_damaged(path: Path) -> int:
    """If the state is damaged, replace it with its intact records, and return how many others it had.

    The damaged file is put aside. Only `recover` can use the directory afterwards. Raises DataDirectoryError.
    """
    with closing(_lock(path)) as directory, closing(DiskLog(directory.log_dir)) as log:
        place, draft = directory.state_dir, directory.state_dir / _DRAFT
        if not (damage.recorded(place) or damage.examine(place)):
            return 0
        try:
            with closing(Rescue(place)) as state, closing(LmdbEngine(draft)) as engine:
                state.whole_range(META, AFTER_META)  # without its users, the new cluster would let everybody in
                kept = 0
                for puts in _batches(filter(None, state.records())):
                    engine.write(WriteBatch(state.applied, puts))
                    kept += len(puts)
                lost = what_is_lost(directory, engine, log)
        except (Corruption, FileNotFoundError):
            lost = "the header of the state or its metadata, such as the users"
        if lost:
            remove_tree(draft)
            raise DataDirectoryError(f"{path} cannot be used, because a part of it is lost: {lost}")
        directory.set_lost(_INTERRUPTED)  # with these data, the node must not return to its cluster
        (place / f"aside-{time.time_ns()}-{DATA_FILE}").hardlink_to(place / DATA_FILE)
        rename(draft / DATA_FILE, place / DATA_FILE)
        remove_tree(draft)
        damage.record(place, "")
        return max(0, int(state.record_count) - state.skipped - kept)


def recover(path: Path, address: str) -> Contents:
    """Begin a new cluster with everything that this node has, including entries that may not have been committed.

    Can be repeated after an interruption. Raises DataDirectoryError and KvError.
    """
    with _opened(path) as (directory, engine, log):
        applied = engine.applied()
        if lost := what_is_lost(directory, engine, log):
            raise DataDirectoryError(f"{path} cannot be used, because a part of it is lost: {lost}")
        if not directory.cluster_id:
            raise DataDirectoryError(f"{path} has no data: its node has never belonged to a cluster")
        directory.set_lost(_INTERRUPTED)  # until the end, a node would not vote with this directory
        mark = replace(applied, writer=directory.instance)
        for entries in entries_after(applied, log):
            mark = apply(engine, mark, entries)
        engine.write(WriteBatch(engine.applied(), {DATA_SIZE_KEY: None}))  # it may include discarded records
        mark = replace(mark, term=max(mark.term, log.initial_state()[0].term) + 1)
        log.close()
        begin_cluster(directory, engine, mark, address, directory.cluster_id)
        directory.clear_lost()
    return inspect(path)


def entries_after(applied: Applied, log: DiskLog) -> Iterator[list[Entry]]:
    """Yield the entries that are not in the state yet, some at a time; none if the log does not continue the state."""
    index, last = applied.index, log.last_index() if has_entry(log, applied) else 0
    while index < last:
        entries = log.entries(index + 1, last + 1, _BYTES_PER_COMMIT)
        yield entries
        index = entries[-1].index


def _configuration(state: ConfState, entries: Iterable[Entry]) -> ConfState:
    """Return the configuration after these entries."""
    for entry in entries:
        if entry.kind is EntryKind.CONFIG:
            change = decode_conf_change(entry.data) if entry.data else ConfChange()
            with suppress(ValueError):  # the nodes ignore a change that is not possible
                state = to_conf_state(changed(from_conf_state(state), change))
    return state


def _changes_of(mark: Applied, entries: Sequence[Entry]) -> tuple[Applied, Layer]:
    """Return the mark after these entries, and their changes."""
    changes = Layer()
    merge_entries(changes, entries)
    last = entries[-1]
    return replace(mark, index=last.index, term=last.term, conf_state=_configuration(mark.conf_state, entries)), changes


def apply(engine: LmdbEngine, mark: Applied, entries: Sequence[Entry]) -> Applied:
    """Write the changes of log entries to the state. As in a flush, only the last commit advances its mark."""
    mark, changes = _changes_of(mark, entries)
    ranges, step = changes.ranges, ErasingStep(THRESHOLDS.erased_records)
    while ranges or engine.must_erase:
        ranges = engine.write(WriteBatch(engine.applied(), ranges=ranges, erasing=step))
        engine.refresh()
    keys = sorted(changes.puts)
    for start in range(0, len(keys) or 1, THRESHOLDS.fetched_ahead_keys):
        part = keys[start : start + THRESHOLDS.fetched_ahead_keys]
        _fetch_pages(engine, part)
        is_last = start + len(part) == len(keys)
        engine.write(WriteBatch(mark if is_last else engine.applied(), {key: changes.puts[key] for key in part}))
        engine.refresh()
    return mark


def _fetch_pages(engine: LmdbEngine, keys: list[bytes]) -> None:
    """Load the pages of these keys level by level, with many reads at a time. A commit would read them one by one."""
    for _ in range(THRESHOLDS.disk_waits):
        pages = engine.cold_pages()
        missing = {} if pages is None else {key: extents for key in keys if (extents := pages.of_key(key))}
        if not missing:
            return
        keys, extents = list(missing), list(dict.fromkeys(chain.from_iterable(missing.values())))
        for start in range(0, len(extents), THRESHOLDS.page_loaders):
            load_together(extents[start : start + THRESHOLDS.page_loaders])


def _collected(parts: Iterable[Sequence[Entry]]) -> Iterator[Sequence[Entry]]:
    """Join short lists of entries, so that a key that changes often is sorted only once for each."""
    together: list[Entry] = []
    size = 0
    for entries in parts:
        together += entries
        size += sum(len(entry.data) + _PAIR_OVERHEAD_BYTES for entry in entries)
        if size > _BYTES_PER_COMMIT:
            yield together
            together, size = [], 0
    if together:
        yield together
