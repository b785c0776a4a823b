"""What a node knows about damage of its state across restarts.

The file state/damaged has the reason, until a snapshot replaces the state. While it exists, the node does not open the
state, because LMDB may end the process when it meets a damaged page.

After such a crash, the report of `faulthandler` is in the file LOCK. The next start then lets a child process read the
state. A crash alone proves nothing: a request that crashes one node after the other must not mark all copies as
damaged.
"""

from __future__ import annotations

import faulthandler
import logging
import os
import signal
import subprocess
import sys
import threading
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

from lmdb.verify import VerifyError, verify

from elastickv.long_work import Kind, Work
from elastickv.storage.codec import DamagedState
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.io.durable import remove_tree, write_file
from elastickv.storage.state.environment import DATA_FILE, LmdbEnvironment
from elastickv.storage.state.lmdb_engine import LmdbEngine

_log = logging.getLogger(__name__)

FILE: Final = "damaged"
_CRASHES: Final = (signal.SIGSEGV, signal.SIGBUS, signal.SIGABRT, signal.SIGFPE, signal.SIGILL)
_DAMAGED_EXIT_CODE: Final = 3


def recorded(state_dir: Path) -> str:
    """Return why the state is damaged; empty when no damage is known."""
    try:
        return (state_dir / FILE).read_text(encoding="utf-8", errors="replace").strip() or "no reason is recorded"
    except FileNotFoundError:
        return ""


def record(state_dir: Path, reason: str) -> None:
    """Record why the state is damaged, or remove the record if `reason` is empty. A failure is only logged: the damage
    is then found, or repaired, once more."""
    try:
        if reason:
            write_file(state_dir / FILE, f"{reason}\n".encode(errors="replace"))
        else:
            remove_tree(state_dir / FILE)
    except OSError as error:
        _log.error("%s cannot be changed: %s", state_dir / FILE, error.strerror)


def note_crashes(data_dir: Path) -> None:
    """From now on, leave a report when a signal such as SIGSEGV ends this process. Needs an existing directory."""
    with suppress(OSError):
        faulthandler.enable(os.fdopen(os.open(data_dir / "LOCK", os.O_WRONLY | os.O_APPEND), "wb"), all_threads=False)


def check_after_crash(data_dir: Path, node_id: str) -> None:
    """If the last process has crashed, find out whether its state is damaged. Raises DataDirectoryError."""
    try:
        report = (data_dir / "LOCK").read_text(encoding="utf-8", errors="replace").partition("Fatal Python error: ")[2]
    except OSError:
        return
    if not report:
        return
    with closing(DataDirectory.open(data_dir, node_id)) as directory:
        _log.error("the last process of this node has crashed, so its state is checked: %s", report.strip())
        if not recorded(directory.state_dir):
            reason = examine(directory.state_dir)
            if not reason and f" in {LmdbEnvironment.transact.__name__}\n" in report:
                reason = _flaw_for_writes(directory.state_dir)
            record(directory.state_dir, reason)


def _flaw_for_writes(state_dir: Path) -> str:
    """Look for damage that no read meets, such as a page that is both free and in use.

    This check is slow, and stricter than LMDB, so it is only used after a crash during a write."""
    try:
        flaws = verify(state_dir)  # type: ignore[no-untyped-call]
    except (VerifyError, OSError) as error:
        flaws = [str(error)]
    return f"writing to the database in {state_dir} has ended the process: {flaws[0]}" if flaws else ""


def examine(state_dir: Path) -> str:
    """Let a child process read a state that is not in use. Return why it is damaged; empty when it seems intact."""
    file = state_dir / DATA_FILE
    if not file.exists() or not file.stat().st_size:
        return ""  # LMDB would create a new database, which would hide the loss from the start of the node
    child = subprocess.run(
        [sys.executable, "-P", "-m", __name__, state_dir],
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    if child.returncode == _DAMAGED_EXIT_CODE:
        return child.stdout.strip()
    if -child.returncode in _CRASHES:
        return f"reading the database in {state_dir} ends a process with {signal.Signals(-child.returncode).name}"
    if child.returncode:
        _log.error("the state could not be checked (exit code %d): %s", child.returncode, child.stderr.strip())
    return ""


def _read_everything(state_dir: Path) -> int:
    try:
        with closing(LmdbEngine(state_dir)) as engine, closing(engine.copy()) as copy:
            stop = threading.Event()
            if copy.is_in_file_order:
                copy.check(stop, Work(Kind.VERIFY), state_dir)
            else:
                engine.fixed_state().check(stop)
                copy.read(sys.maxsize, 1, stop)  # this also reads the list of free pages
    except DamagedState as error:
        sys.stdout.write(error.message)
        return _DAMAGED_EXIT_CODE
    return 0


if __name__ == "__main__":
    sys.exit(_read_everything(Path(sys.argv[1])))
