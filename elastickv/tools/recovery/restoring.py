"""What `elastickv restore` does and says. The functions return the result as JSON and as text."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import asdict
from datetime import datetime
from pathlib import Path
from typing import Any, TypeVar

from elastickv.formats import FileSince
from elastickv.kv.hybrid_clock import milliseconds
from elastickv.long_work import Kind, Work
from elastickv.storage.codec import Corruption
from elastickv.tools.archive_locations import is_archive, open_store
from elastickv.tools.archives import restore_points
from elastickv.tools.archives.compression import read_backup
from elastickv.tools.archives.restore_points import Source, time_text
from elastickv.tools.progress_bar import showing
from elastickv.tools.recovery import directories

T = TypeVar("T")
Result = tuple[dict[str, Any], str]

_MAX_EVENTS = 50
"""How many of the newest events of each range the text shows."""


def unix_ms(moment: datetime | None) -> int | None:
    return None if moment is None else round(moment.timestamp() * 1e6) // 1000


def with_source(
    file: str, until_ms: int | None, work: Callable[[Source], T], cluster_id: str = "", as_of: datetime | None = None
) -> T:
    """Call `work` with a backup, standard input ("-") or the data of an archive."""
    if is_archive(file):
        with closing(open_store(file, unix_ms(as_of))) as store:
            return restore_points.use(store, until_ms, work, cluster_id)
    with sys.stdin.buffer if file == "-" else Path(file).open("rb") as stream:
        reader = read_backup(stream, "the backup" if file == "-" else file, _size_of(file))
        return work(Source(reader, None, reader.header.unix_ms, reader.header.index))


def _size_of(file: str) -> int:
    return 0 if file == "-" else Path(file).stat().st_size


def restore(
    file: str,
    until: datetime | None,
    path: Path,
    node_id: str,
    address: str,
    cluster_id: str = "",
    as_of: datetime | None = None,
) -> Result:
    def attempt(source: Source) -> tuple[Source, directories.Contents]:
        return source, directories.restore(
            source.reader,
            path,
            node_id,
            address,
            later=source.later or (),
            newest_timestamp=source.newest_timestamp,
            corrections=source.corrections.encode(),
            work=work,
        )

    with Work(Kind.RESTORE) as work, showing(work.progress):
        source, made = with_source(file, unix_ms(until), attempt, cluster_id, as_of)
    header, end = source.reader.header, source.reader.end
    assert end is not None
    left_out = max(source.last_index - made.last_index, 0)
    now_ms = time.time_ns() // 10**6
    expired = directories.count_expired(path, source.unix_ms, max(now_ms, made.last_unix_ms))
    set_back_ms = max(0, source.corrections.unix_ms(milliseconds(source.newest_timestamp)) - made.last_unix_ms)
    ahead_ms = made.last_unix_ms - now_ms if made.last_unix_ms > now_ms + directories.CLOCK_TOLERANCE_MS else 0
    lines = [f"restored cluster {header.cluster_id} as it was at {time_text(source.unix_ms)}"]
    if source.later is not None:
        lines[0] += f"; {left_out} later log entries are left out"
    if importing := directories.suspended_expiry(path):
        lines.append(
            f"warning: the import from {importing} was running then, so expired keys stay until you run "
            "`elastickv import --finish`"
        )
    elif expired:
        lines.append(
            f"{expired} Redis {'key has' if expired == 1 else 'keys have'} expired since then, and will not exist"
        )
    lines += _about_time(made, set_back_ms, ahead_ms)
    lines.append(
        f"{path} has the data after log entry {made.last_index}; node {node_id} begins cluster {made.cluster_id}"
    )
    facts = {
        "restored_cluster_id": header.cluster_id,
        "restored_unix_ms": source.unix_ms,
        "entries_left_out": left_out,
        "keys_expired_since": expired,
        "time_set_back_ms": set_back_ms,
        "time_ahead_ms": ahead_ms,
    }
    return {**asdict(made), **asdict(end), **facts}, "\n".join(lines)


def _about_time(made: directories.Contents, set_back_ms: int, ahead_ms: int) -> Iterator[str]:
    if set_back_ms:
        can_correct = made.format_version >= FileSince.TIME_CORRECTIONS
        yield (
            f"the archive has times in the future, up to {time_text(made.last_unix_ms + set_back_ms)}; "
            "the new cluster does not continue this time"
            + ("" if can_correct else f", so in format {made.format_version} it may repeat their timestamps")
        )
    if ahead_ms:
        yield (
            f"warning: the new cluster begins at {time_text(made.last_unix_ms)}, the time of its data, which is "
            f"{ahead_ms / 1000:.0f} s ahead of this machine's clock, so keys and items may expire early; if this clock "
            "is right, restore an earlier time, or start the node and run `elastickv correct-time`"
        )


def overview(location: str, as_of: datetime | None = None) -> Result:
    """Describe what an archive can restore. Raises Corruption when that is nothing."""
    with closing(open_store(location, unix_ms(as_of))) as store:
        spans = restore_points.spans(store)
    if not spans:
        raise Corruption(f"{location} contains no backup")
    lines = []
    for span in spans:
        lines.append(f"{time_text(span.first_ms)} to {time_text(span.last_ms)}: cluster {span.cluster_id}")
        if (hidden := len(span.events) - _MAX_EVENTS) > 0:
            lines.append(f"  {hidden} earlier events are only shown with --json")
        for event in span.events[-_MAX_EVENTS:]:
            who = _printable(event.client + (f" as {event.user}" if event.user else ""))
            lines.append(f"  {time_text(event.unix_ms)}  {event.what} from {who}")
            lines.append(f"    to undo it, restore {time_text(max(event.unix_ms - 1, span.first_ms))}")
        if span.damage:
            lines.append(f"  it ends because of damage: {span.damage}")
    found = [asdict(span) | {"events": [event._asdict() for event in span.events]} for span in spans]
    return {"ranges": found}, "\n".join(lines)


def _printable(text: str) -> str:
    return text if text.isprintable() else ascii(text)
