"""Three nodes with 512 MB each serve 5 GB from disks whose reads take 1 ms.

    python -m tests.bench.cold
    python -m tests.bench.cold --keep /var/tmp/cold --only MGET Query

Each load runs beside a client that reads a cached key from the leader. The run fails after an election, an ended node
or an error of a client. It needs root, and 30 GB of disk space.
`tests/e2e/test_cold_data.py` is a small version.
"""
