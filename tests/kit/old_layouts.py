"""Redis records in layouts that are read, but no longer written. tests/redis_api/old_layouts has their recipes."""

import json
import lzma
from pathlib import Path

_DIRECTORY = Path(__file__).parents[1] / "redis_api" / "old_layouts"


def load_recorded(owner, name):
    """Replace all data of a node with a recording. `owner` has the node's `state`, as a `DirectClient` does."""
    store = owner.state.store
    recorded = json.loads(lzma.decompress((_DIRECTORY / f"{name}.json.xz").read_bytes()))
    store.settle()
    store.engine.data.clear()
    store.engine.data.update({bytes.fromhex(key): bytes.fromhex(value) for key, value in recorded.items()})
    owner.state.reload()
