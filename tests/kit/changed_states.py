"""Random changes of a state, and the thresholds with which it is read in many small steps."""

from random import Random

from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine

SMALL = {"bulk_request_bytes": 12288, "bulk_gap_bytes": 4096, "listed_pages": 7, "sort_memory_bytes": 60_000}


def change(engine: LmdbEngine, rng: Random, keys: int = 300) -> dict[bytes, bytes]:
    """Write, delete and clear ranges, with keys so long that the tree is deep."""

    def key() -> bytes:
        number = rng.randrange(1500)
        return (b"%04d" % number).ljust(number % 7 * 70, b".")

    sizes = [0, 0, 1, 50, 300, 2020, 4076, 4077, 9000, 30_000]
    puts = {key(): rng.randbytes(rng.choice(sizes)) or rng.choice([None, b""]) for _ in range(keys)}
    ranges = [tuple(sorted((key(), key())))] if rng.random() < 0.2 else [(b"", b"")] * (rng.random() < 0.05)
    engine.write(WriteBatch(Applied(engine.applied().index + 1, 1), puts, ranges, format_version=3))
    engine.refresh()
    return dict(engine.scan(b"", b""))
