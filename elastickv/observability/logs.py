"""Structured logging with the standard library: the message is a constant text, the details are in fields.

    log = logging.getLogger(__name__)
    log.info("became leader", extra={"group": 1, "term": 7})

On a terminal this becomes `2026-01-31T12:00:00.000Z info runtime.driver: became leader group=1 term=7`, otherwise a
line with a JSON object. Every line has the fields `time`, `level`, `logger`, `message` and `node`; a traceback is in
`exception`. All modules use the same names for the same details: `group`, `term`, `index`, `member`, `leader`, `peer`,
`address`, `client`, `command`, `request`, `seconds`, `bytes`, `path`, `reason`.

A thread of its own writes the lines, so that a blocked terminal or log collector never blocks the event loop, which
sends the heartbeats. When its queue is full, lines are dropped, and their number is logged later. A critical line is
never dropped, because it says why the process ends. Call `logging.shutdown` before `os._exit`, or the queue is lost.
"""

from __future__ import annotations

import json
import logging
import queue
import sys
import threading
import time
from collections.abc import Mapping
from typing import Final, TextIO

QUEUE_LINES: Final = 10_000
CLOSE_SECONDS: Final = 2.0
"""How long the process waits at its end for the remaining lines to be written."""

_STANDARD = frozenset(vars(logging.makeLogRecord({}))) | {"message", "asctime", "taskName"}


def fields_of(record: logging.LogRecord, node: str) -> dict[str, object]:
    """Return all fields of a line by name."""
    milliseconds = int(record.created * 1000)
    stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(milliseconds // 1000))
    fields: dict[str, object] = {
        "time": f"{stamp}.{milliseconds % 1000:03d}Z",
        "level": record.levelname.lower(),
        "logger": record.name.removeprefix("elastickv."),
        "message": record.getMessage(),
    }
    if node:
        fields["node"] = node
    for name, value in vars(record).items():
        if name not in _STANDARD and not name.startswith("_"):
            fields[name] = value
    if record.exc_info and record.exc_info[0] is not None:
        fields["exception"] = logging.Formatter().formatException(record.exc_info)
    if record.stack_info:
        fields["stack"] = record.stack_info
    return fields


class JsonFormatter(logging.Formatter):
    def __init__(self, node: str = "") -> None:
        super().__init__()
        self._node = node

    def format(self, record: logging.LogRecord) -> str:
        return json.dumps(fields_of(record, self._node), default=_plain, ensure_ascii=False)


class TextFormatter(logging.Formatter):
    def __init__(self, node: str = "") -> None:
        super().__init__()
        self._node = node

    def format(self, record: logging.LogRecord) -> str:
        fields = fields_of(record, self._node)
        line = f"{fields.pop('time')} {fields.pop('level')} {fields.pop('logger')}: {one_line(fields.pop('message'))}"
        blocks = [str(fields.pop(name)) for name in ("exception", "stack") if name in fields]
        line += "".join(f" {name}={_quoted(value)}" for name, value in fields.items())
        return "\n".join([line, *blocks])


def _plain(value: object) -> object:
    """Convert a value that JSON cannot represent."""
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value).decode("utf-8", "backslashreplace")
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, set | frozenset):
        return sorted(value, key=str)
    return str(value)


def one_line(value: object) -> str:
    """Escape control characters, so that text from clients cannot add forged lines to the log."""
    text = str(value)
    return text if text.isprintable() else text.encode("unicode_escape").decode("ascii")


def _quoted(value: object) -> str:
    text = str(_plain(value)) if isinstance(value, bytes) else str(value)
    if text and text.isprintable() and not set(text) & {" ", '"', "="}:
        return text
    return json.dumps(text, ensure_ascii=False)


class ThreadedHandler(logging.Handler):
    """Formats lines immediately and writes them on a thread. Never blocks the caller: it drops lines instead."""

    def __init__(self, stream: TextIO, *, lines: int = QUEUE_LINES) -> None:
        super().__init__()
        self._stream = stream
        self._queue: queue.SimpleQueue[str | threading.Event | None] = queue.SimpleQueue()
        self._max_lines = lines
        self._dropped = 0
        self._thread = threading.Thread(target=self._write, name="log writer", daemon=True)
        self._thread.start()

    def emit(self, record: logging.LogRecord) -> None:
        if self._queue.qsize() >= self._max_lines and record.levelno < logging.CRITICAL:
            self._dropped += 1
            return
        try:
            if self._dropped:
                self._queue.put(self.format(_dropped_record(self._dropped)))
                self._dropped = 0
            self._queue.put(self.format(record))
        except Exception:
            self.handleError(record)

    def wait_until_written(self) -> None:
        written = threading.Event()
        self._queue.put(written)
        written.wait(CLOSE_SECONDS)

    def close(self) -> None:
        """Write the remaining lines, for at most `CLOSE_SECONDS`."""
        self._queue.put(None)
        self._thread.join(CLOSE_SECONDS)
        super().close()

    def _write(self) -> None:
        while (line := self._queue.get()) is not None:
            try:
                if isinstance(line, threading.Event):
                    self._stream.flush()
                    line.set()
                    continue
                self._stream.write(line + "\n")
                if self._queue.empty():
                    self._stream.flush()
            except (OSError, ValueError):
                pass  # the reader of the log is gone; the node continues without a log
        try:
            self._stream.flush()
        except (OSError, ValueError):
            pass


def _dropped_record(count: int) -> logging.LogRecord:
    return logging.makeLogRecord(
        {
            "name": __name__,
            "levelno": logging.WARNING,
            "levelname": "WARNING",
            "msg": "log lines were dropped because they could not be written fast enough",
            "lines": count,
        }
    )


class Logging:
    """Configures the logging of the process until `close`. A context manager."""

    def __init__(self, form: str, level: str, *, node: str = "", stream: TextIO | None = None) -> None:
        """`form` is auto, text or json; `level` is debug, info, warning or error. The default stream is stderr."""
        target = sys.stderr if stream is None else stream
        text = form == "text" or (form == "auto" and target.isatty())
        self._handler = ThreadedHandler(target)
        self._handler.setFormatter(TextFormatter(node) if text else JsonFormatter(node))
        self._root = logging.getLogger()
        self._level_before = self._root.level
        self._root.addHandler(self._handler)
        self._root.setLevel(level.upper())
        # asyncio's debug messages ("Using selector", slow callbacks) are not about the node.
        logging.getLogger("asyncio").setLevel(logging.WARNING)
        logging.captureWarnings(True)

    def wait_until_written(self) -> None:
        """Wait for at most `CLOSE_SECONDS` until the lines so far are written. Not for the event loop."""
        self._handler.wait_until_written()

    def __enter__(self) -> Logging:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        logging.captureWarnings(False)
        self._root.removeHandler(self._handler)
        self._root.setLevel(self._level_before)
        self._handler.close()
