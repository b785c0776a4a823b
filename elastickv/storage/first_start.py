"""Recovers from a power loss while LMDB creates the database file, which it does not do atomically."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import Final

from elastickv.storage import damage
from elastickv.storage.codec import DamagedState
from elastickv.storage.state.environment import DATA_FILE, MIN_MAP_BYTES
from elastickv.storage.state.lmdb_engine import LmdbEngine

_log = logging.getLogger(__name__)

_MAX_EMPTY_BYTES: Final = 256 << 10
"""The largest size of an empty database, even with the largest pages. A larger file has had data, so only an operator
may remove it."""


def discard_unfinished_state(state_dir: Path) -> None:
    """Remove a database file that cannot be opened. The node must never have had a cluster or a log."""
    file = state_dir / DATA_FILE
    if not file.exists() or file.stat().st_size > _MAX_EMPTY_BYTES:
        return
    try:
        LmdbEngine(state_dir, first_map_bytes=MIN_MAP_BYTES).close()
    except DamagedState:
        _log.warning("%s is created again, because the first start of this node was interrupted", file)
        damage.record(state_dir, "")
        file.unlink()
