"""Computes how much space a node has for further data, on each file system that it uses.

The files of the state and the log do not shrink by themselves when data is deleted, so their unused parts count as
free, but only for the same files, and only where overwriting them needs no new space. Free pages that are too
scattered for the values that clients write (`free_pages`) count for at most a quarter of the reserve.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from elastickv.runtime.replica import Replica
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.io.file_systems import allocated_ahead, overwrites_in_place
from elastickv.storage.state.environment import DATA_FILE

_SMALL_FILES_BYTES = 1 << 20
"""The reserve of a file system that contains neither the state nor the log, but files such as identity.json."""
_LOG_SHARE = 4
_ALLOWANCE_SHARE = 16
"""The divisors of the reserve that give the log's minimum space and `DiskSpace.allowance`."""
_SCATTERED_SHARE = 4
PAGE_BYTES = 4096


@dataclass(frozen=True, slots=True)
class Volume:
    """The space for one part of the data directory, in bytes."""

    path: Path
    free: int
    total: int
    reserve: int

    def __str__(self) -> str:
        return f"{max(self.free, 0) >> 20} MiB free in {self.path}, {self.reserve >> 20} MiB are reserved"


@dataclass(frozen=True, slots=True)
class DiskSpace:
    rooms: tuple[Volume, ...]
    """The space for the parts of the data directory. The first item is the space for the state."""
    scarce: bool
    """Less than twice the reserve is free, or less than the reserve for the log."""
    state_bytes: int
    reclaimable_bytes: int
    """The free pages in the file of the state."""
    worth_compacting: bool
    """Whether the state cannot reuse its free pages or the log needs their space, and a compact copy fits
    beside the state."""
    only_deletions_fit: bool
    """The state or the log has less than a quarter of the reserve."""
    allowance: int
    """How many bytes may wait for a flush while the space is `scarce`. They take space in the log, and then new pages
    in the state, because LMDB never overwrites a page that is in use."""

    log_room: Volume
    """The space for the log. On a shared file system, it may be more or less than that for the state."""
    reusable_bytes: int = 0
    """The free pages that count as space for the state."""
    is_locked_in_state: bool = False
    """Whether the disk of the state lacks space, but would have twice the reserve if the file had no free pages."""

    @property
    def scattered_allowance(self) -> int:
        """How many bytes of free pages count as space however scattered they are, because small values fit."""
        return self.rooms[0].reserve // _SCATTERED_SHARE

    @property
    def spare_for_log(self) -> int:
        """By how much the log can grow until the space is `scarce` at the earliest. May be negative."""
        rooms = (room for room in (self.log_room, *self.rooms) if room.path == self.log_room.path)
        return min(room.free - 2 * room.reserve for room in rooms)

    @property
    def log_must_shrink(self) -> bool:
        """Whether writes will soon be refused if the log goes on growing."""
        log_room = self.log_room
        rooms = (room for room in self.rooms if room.path == log_room.path)
        return log_room.free < log_room.reserve // 2 or any(4 * room.free < 5 * room.reserve for room in rooms)

    @property
    def commit_keys(self) -> int:
        """How many keys one commit of the state may change while the space is `scarce`. Each may need a new page."""
        return max(1, self.allowance // (2 * PAGE_BYTES))

    @property
    def ample(self) -> bool:
        """Whether a full disk has recovered. This takes more than the reserve, so that it is not full again at once."""
        return all(room.free >= room.reserve + room.reserve // 4 for room in self.rooms)

    @property
    def tightest(self) -> Volume:
        """The room that has less than its reserve, or else the smallest free share of its file system."""
        return min(self.rooms, key=lambda room: (room.free >= room.reserve, room.free / max(room.total, 1)))


def reserve_of(setting: int, total: int) -> int:
    """Return the reserve of a file system of this size."""
    return min(setting, total // 4)


def unallocated(replica: Replica) -> Volume:
    """Return the space outside of all files on the file system of the state. Raises OSError."""
    directory = replica.data_dir
    free, total = directory.space_of(directory.state_dir)
    free += allocated_ahead(directory.state_dir)
    reserve = reserve_of(replica.settings.disk_reserve_bytes, total)
    return Volume(directory.file_system_of(directory.state_dir), free, total, reserve)


def snapshot_reserve(directory: DataDirectory, setting: int) -> int:
    """Return how much must stay free while a snapshot is received: the part of the reserve that the log needs."""
    return reserve_of(setting, directory.space_of(directory.state_dir)[1]) // 2


def spare_bytes(replica: Replica) -> int:
    """Return the size of `SpareSpace`."""
    try:
        return unallocated(replica).reserve // _ALLOWANCE_SHARE
    except OSError:
        return 0


def measure(replica: Replica, fitting_bytes: int | None = None) -> DiskSpace:
    """Return the present space. `fitting_bytes` is that of `FreePages`. Raises OSError."""
    directory, engine, log = replica.data_dir, replica.engine, replica.log
    state_dir, log_dir = directory.state_dir, directory.log_dir
    state_disk, log_disk = directory.file_system_of(state_dir), directory.file_system_of(log_dir)
    free, total = {}, {}
    for disk in {directory.path, state_disk, log_disk}:
        free[disk], total[disk] = directory.space_of(disk)
    ahead = allocated_ahead(state_dir)
    free[state_disk] += ahead
    free[log_disk] += allocated_ahead(log_dir)

    def room(disk: Path, further: int) -> Volume:
        return Volume(
            disk, free[disk] + further, total[disk], reserve_of(replica.settings.disk_reserve_bytes, total[disk])
        )

    used = engine.used_bytes()
    # On a file system that compresses, the file occupies less than its data.
    size = engine.size_bytes() - ahead
    unused = max(size - used, 0)
    in_place = overwrites_in_place(state_dir / DATA_FILE)
    # Changes that are not flushed yet will need space in the state. Afterwards the log no longer needs them.
    unflushed = replica.view.unflushed_bytes + replica.view.buffer.size_bytes
    outside = room(state_disk, 0)
    reusable = unused if in_place else 0
    if fitting_bytes is not None:
        reusable = min(reusable, fitting_bytes + outside.reserve // _SCATTERED_SHARE)
    state_room = room(state_disk, reusable - unflushed)
    log_room = room(log_disk, log.size_bytes() - log.used_bytes() if overwrites_in_place(log_dir) else 0)
    rooms = [state_room]
    # A shared file system has one reserve. A part of it must be outside of the file of the state, for the log.
    log_lacks_room = log_room.free < log_room.reserve // _LOG_SHARE
    if log_disk != state_disk or log_lacks_room:
        rooms.append(log_room)
    scarce = log_room.free < log_room.reserve or any(checked.free < 2 * checked.reserve for checked in rooms)
    # Only their flush shows whether changes fit into the free pages, so they must not need the reserve if they do not.
    scarce = scarce or unflushed > max(outside.free - outside.reserve, outside.reserve // _SCATTERED_SHARE)
    is_lacking = any(checked.free < checked.reserve * 5 // 4 for checked in rooms if checked.path == state_disk)
    is_locked = is_lacking and outside.free + unused - unflushed >= 2 * outside.reserve
    if directory.path not in (state_disk, log_disk):
        disk = directory.path
        rooms.append(Volume(disk, free[disk], total[disk], min(state_room.reserve, _SMALL_FILES_BYTES)))
    pages_are_wasted = not in_place or (log_disk == state_disk and log_room.free < log_room.reserve // 2)
    worth_compacting = pages_are_wasted and unused > max(used, state_room.reserve // 4) and 2 * used < free[state_disk]
    only_deletions_fit = log_lacks_room or state_room.free < state_room.reserve // _LOG_SHARE
    allowance = min(state_room.reserve, log_room.reserve, max(log_room.free, 0)) // _ALLOWANCE_SHARE
    allowance = max(allowance, PAGE_BYTES)
    return DiskSpace(
        tuple(rooms),
        scarce,
        size,
        unused,
        worth_compacting,
        only_deletions_fit,
        allowance,
        log_room,
        reusable,
        is_locked,
    )
