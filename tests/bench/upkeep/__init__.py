"""What background work costs clients: refused writes, waits, evicted keys, bytes in the archive and CPU time.

    python -m tests.bench.upkeep
    python -m tests.bench.upkeep --build . --only eviction

Each row starts a node of its own.
"""
