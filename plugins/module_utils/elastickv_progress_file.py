# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The file through which a module shows its progress while it runs (plugin_utils/elastickv_long_task.py)."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any

from ansible.module_utils.basic import AnsibleModule

VARIABLE = "ELASTICKV_PROGRESS_FILE"
"""The environment variable with the path. Without it, nobody reads the progress."""
_IDLE_SECONDS = 10
# tee goes on when the file is full, and its failure must not become that of the program.
_TEE = '{ tee -a "$0" 2>/dev/null; true; }'
_COPY_STREAM = {1: f'"$@" | {_TEE}', 2: f'{{ "$@" 2>&1 >&3 3>&- | {_TEE} >&2; }} 3>&1'}
_PROGRESS_LINE = re.compile(r"(?m)^[^:\n]+, [^:\n]+: \d[\d.,]* [kMGT]?B(?:(?: of |, ).*)?\n")


@contextmanager
def opened() -> Iterator[None]:
    """Let the other functions write to the file."""
    path = os.environ.get(VARIABLE)
    try:
        if path:
            os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
    except OSError:  # the work is more important than its progress
        path = os.environ[VARIABLE] = ""
    try:
        yield
    finally:
        if path:
            with suppress(FileNotFoundError):
                os.unlink(path)


def show(line: str) -> None:
    with suppress(OSError), open(os.open(os.environ.get(VARIABLE, ""), os.O_WRONLY | os.O_APPEND), "wb") as file:
        file.write(f"{line}\n".encode())


def run_showing(module: AnsibleModule, words: list[str], stream: int = 2, **options: Any) -> tuple[int, str, str]:
    """Like `run_command`, but the stream with this number is shown meanwhile. The error lacks the lines of progress."""
    path = os.environ.get(VARIABLE)
    if path and os.path.exists(path):
        words = ["bash", "-o", "pipefail", "-c", _COPY_STREAM[stream], path, *words]
    code, output, error = module.run_command(words, **options)
    return code, output, _PROGRESS_LINE.sub("", error)


def _size(size_bytes: float) -> str:
    for unit in ("B", "kB", "MB", "GB"):
        if size_bytes < 999.5:
            return f"{size_bytes:.3g} {unit}"
        size_bytes /= 1000
    return f"{size_bytes:,.1f} TB"


def _time(seconds: float) -> str:
    if seconds >= 7200:
        return f"{seconds // 3600:.0f} hours"
    return f"{seconds // 60:.0f} minutes" if seconds >= 120 else f"{seconds:.0f} s"


def line_of(work: Mapping[str, Any]) -> str:
    """Describe an item of a node's `long_work` as the program does, which the hosts have only in containers."""
    names = {
        "sending_snapshot": "snapshot for {}",
        "receiving_snapshot": "snapshot from {}",
        "sending_log": "log for {}",
    }
    done, total = work["done_bytes"], work["total_bytes"]
    figures = [f"{_size(done)} of {_size(total)} ({100 * done // total} %)" if total else _size(done)]
    if work["idle_seconds"] >= _IDLE_SECONDS:
        figures.append(f"no progress for {_time(work['idle_seconds'])}")
    elif work["bytes_per_second"]:
        figures.append(f"{_size(work['bytes_per_second'])}/s")
        if work["seconds_left"] is not None:
            figures.append(f"{_time(work['seconds_left'])} left")
    return f"{names.get(work['kind'], work['kind']).format(work['member'])}, {work['step']}: {', '.join(figures)}"
