"""Shows the progress of long work on standard error, because standard output may be a result or a backup.

with Work(Kind.RESTORE) as work, showing(work.progress):
    ...
"""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final, TextIO

from elastickv.long_work import Progress
from elastickv.observability.texts import figures_text, progress_text, work_text

BAR_SECONDS = 0.5
"""How often the bar is drawn on a terminal. Shorter work shows nothing."""
LINE_SECONDS = 30.0
"""How often a line is written to a log or a pipe."""

_BAR_COLUMNS: Final = range(8, 31)
_FIGURE_COLUMNS: Final = len("1.25 GB of 4.75 GB (100 %), 96.8 MB/s, 100 minutes left")
_CLEAR_LINE: Final = "\r\x1b[K"


@contextmanager
def showing(progress: Callable[[], Progress | None]) -> Iterator[None]:
    """Show what `progress` returns while the block runs, and remove the bar afterwards. Another thread calls it.

    The block should print nothing, because the text would follow the bar in the same line."""
    stream, ended = sys.stderr, threading.Event()
    draws = stream.isatty() and os.environ.get("TERM") != "dumb"

    def show() -> None:
        with suppress(OSError):  # the work goes on when nobody reads the output any more
            (_draw_bars if draws else _write_lines)(stream, progress, ended)

    thread = threading.Thread(target=show, name="progress", daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def bar_line(progress: Progress, columns: int) -> str:
    """Return a line of at most `columns` characters. If they are too few, it lacks the bar, and then its beginning."""
    if progress.total_bytes:
        for title in (work_text(progress), progress.step):
            # The bar keeps its width while the figures change.
            width = min(columns - len(f"{title} [] ") - _FIGURE_COLUMNS, _BAR_COLUMNS[-1])
            if width in _BAR_COLUMNS:
                bar = "#" * (width * progress.done_bytes // progress.total_bytes)
                return f"{title} [{bar:.<{width}}] {figures_text(progress)}"[:columns]
    return progress_text(progress)[-columns:]


def _draw_bars(stream: TextIO, progress: Callable[[], Progress | None], ended: threading.Event) -> None:
    shown = ""
    while True:
        now = None if ended.wait(BAR_SECONDS) else progress()
        # The last column stays empty, because some terminals would begin a new line.
        line = bar_line(now, (os.get_terminal_size(stream.fileno()).columns or 80) - 1) if now else ""
        if line != shown:
            stream.write(_CLEAR_LINE + line)
            stream.flush()
            shown = line
        if ended.is_set() and not shown:
            return


def _write_lines(stream: TextIO, progress: Callable[[], Progress | None], ended: threading.Event) -> None:
    while not ended.wait(LINE_SECONDS):
        if now := progress():
            stream.write(f"{progress_text(now)}\n")
            stream.flush()
