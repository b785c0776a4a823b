"""Sizes, times and the progress of long work, as people read them."""

from __future__ import annotations

from typing import Final

from elastickv.long_work import Progress

IDLE_SECONDS: Final = 10
"""Work that has not moved for this long is described as such, without a rate and a remaining time."""
AWAITS_DATA: Final = "it has joined the cluster, and waits for the data"

_UNITS: Final = ((2 * 86400, 86400, "days"), (7200, 3600, "hours"), (120, 60, "minutes"))
_TRANSFERS: Final = {
    "sending_snapshot": "snapshot for {}",
    "receiving_snapshot": "snapshot from {}",
    "sending_log": "log for {}",
}


def size_text(size_bytes: float) -> str:
    for unit in ("B", "kB", "MB", "GB"):
        if size_bytes < 999.5:
            return f"{size_bytes:.3g} {unit}"
        size_bytes /= 1000
    return f"{size_bytes:,.1f} TB"


def age_text(seconds: float) -> str:
    return next(
        (f"{seconds // size:.0f} {unit}" for least, size, unit in _UNITS if seconds >= least),
        f"{max(seconds, 0):.0f} s",
    )


def difference_text(seconds: float) -> str:
    """Format a time difference with one decimal. Unlike `age_text`, this rounds."""
    seconds = abs(seconds)
    size, unit = next(((size, unit) for least, size, unit in _UNITS if seconds >= least), (1, "s"))
    return f"{seconds / size:.1f} {unit}"


def work_text(progress: Progress) -> str:
    """Name the work and its present step, such as "snapshot for n4, sending"."""
    return f"{_TRANSFERS.get(progress.kind, progress.kind).format(progress.member)}, {progress.step}"


def figures_text(progress: Progress) -> str:
    """Say how far the present step is, such as "1.2 GB of 5 GB (24 %), 110 MB/s, 35 s left"."""
    done, total = progress.done_bytes, progress.total_bytes
    parts = [f"{size_text(done)} of {size_text(total)} ({100 * done // total} %)" if total else size_text(done)]
    if progress.idle_seconds >= IDLE_SECONDS:
        parts.append(f"no progress for {age_text(progress.idle_seconds)}")
    elif progress.bytes_per_second:
        parts.append(f"{size_text(progress.bytes_per_second)}/s")
        if progress.seconds_left is not None:
            parts.append(f"{age_text(progress.seconds_left)} left")
    return ", ".join(parts)


def progress_text(progress: Progress) -> str:
    return f"{work_text(progress)}: {figures_text(progress)}"
