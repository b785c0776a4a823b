"""Begins a new cluster with the intact state of one node and the newer log of another.

Opening a log or a state writes to it. So their files are copied first, and both directories stay as they are.
"""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from itertools import chain
from pathlib import Path

from elastickv.files import sync_path
from elastickv.storage import damage
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError
from elastickv.storage.engine import Applied
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.log.segment import SUFFIX
from elastickv.storage.losses import has_entry
from elastickv.storage.state.environment import DATA_FILE
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.recovery import directories


def cluster_of(path: Path) -> str:
    with _source(path) as directory:
        return directory.cluster_id


def combine(state_from: Path, log_from: Path, path: Path, address: str) -> directories.Contents:
    """Create a data directory for the node of `state_from`, as the only member of a new cluster.

    Raises DataDirectoryError, KvError and OSError. Then `path` has no data.
    """
    if state_from.resolve() == log_from.resolve():
        raise DataDirectoryError(f"the state and the log must come from two nodes, but both are {state_from}")
    with ExitStack() as stack:
        intact, newer = stack.enter_context(_source(state_from)), stack.enter_context(_source(log_from))
        if not intact.cluster_id or intact.cluster_id != newer.cluster_id:
            raise DataDirectoryError(
                f"{state_from} belongs to cluster {intact.cluster_id or 'none'}, "
                f"but {log_from} to cluster {newer.cluster_id or 'none'}"
            )
        made = stack.enter_context(directories.draft_directory(path, intact.node_id))
        own_log, log = stack.enter_context(_log_of(intact, made)), stack.enter_context(_log_of(newer, made))
        _copy_state(intact, made)
        engine = stack.enter_context(closing(LmdbEngine(made.state_dir)))
        # A state may have parts of later entries (`runtime.disk.flushing`), and only its own log tells how late.
        if lost := intact.lost or directories.what_is_lost(intact, engine, own_log):
            raise DataDirectoryError(f"{state_from} cannot be used, because a part of it is lost: {lost}")
        mark = engine.applied()
        if reason := _mismatch(mark, own_log, log):
            raise DataDirectoryError(f"the log of {log_from} does not continue the state of {state_from}: {reason}")
        for entries in directories.entries_after(mark, log):
            mark = directories.apply(engine, mark, entries)
        directories.begin_cluster(made, engine, mark, address, intact.cluster_id)
    return directories.inspect(path)


def _source(path: Path) -> closing[DataDirectory]:
    return closing(DataDirectory.open_to_read(path, directories.node_of(path)))


@contextmanager
def _log_of(source: DataDirectory, made: DataDirectory) -> Iterator[DiskLog]:
    with tempfile.TemporaryDirectory(dir=made.log_dir) as copy:
        for file in source.log_dir.iterdir() if source.log_dir.exists() else ():
            if file.suffix == SUFFIX:
                shutil.copyfile(file, Path(copy, file.name))
        with closing(DiskLog(Path(copy))) as log:
            yield log


def _copy_state(source: DataDirectory, made: DataDirectory) -> None:
    if not (reason := damage.recorded(source.state_dir)):
        sync_path(shutil.copyfile(source.state_dir / DATA_FILE, made.state_dir / DATA_FILE))
        reason = damage.examine(made.state_dir).replace(str(made.state_dir), str(source.state_dir))
    if reason:
        raise DataDirectoryError(f"{source.path} cannot be used, because its state is damaged: {reason}")


def _mismatch(applied: Applied, own_log: DiskLog, log: DiskLog) -> str:
    """Say why `log` cannot take the place of the log that belongs to a state; empty when it can."""
    if not log.begun:
        return "it is missing"
    end = committed = applied
    if has_entry(own_log, applied):
        end = _at(own_log, own_log.last_index())
        committed = _at(own_log, max(applied.index, min(own_log.initial_state()[0].commit, end.index)))
    last = _at(log, log.last_index())
    if (last.term, last.index) < (end.term, end.index):
        return f"it ends with {_text(last)}, and is older than that node's own data, which end with {_text(end)}"
    if applied.index + 1 < log.first_index():
        cause = f" ({log.damage})" if log.damage else ""
        return f"the entries {applied.index + 1} to {log.first_index() - 1} are missing between them{cause}"
    for entry in (applied, committed):
        if not has_entry(log, entry):
            return f"it does not have the committed {_text(entry)}"
    return _other_history(own_log, log)


def _other_history(own_log: DiskLog, log: DiskLog) -> str:
    """Say where the logs have different entries with the same index and term; empty if they have none.

    An index and a term are used again after all nodes were set back to older copies of their disks.
    """
    before = max(own_log.first_index(), log.first_index()) - 1
    if before > min(own_log.last_index(), log.last_index()):
        return ""
    both = (
        chain.from_iterable(directories.entries_after(_at(disk_log, before), disk_log)) for disk_log in (own_log, log)
    )
    for own, other in zip(*both, strict=False):
        if own.term == other.term and own != other:
            return f"they have different histories, because their entries {own.index} differ"
    return ""


def _at(log: DiskLog, index: int) -> Applied:
    return Applied(index, log.term(index))


def _text(entry: Applied) -> str:
    return f"entry {entry.index} of term {entry.term}"
