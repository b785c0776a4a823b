"""Work that reads or copies all data, with 5 GB on machines with 512 MB and an ordinary cloud disk.

    python -m tests.bench.large
    python -m tests.bench.large --keep /var/tmp/large --only join backup

Each node and each subcommand may read 3,000 times and 125 MB a second. The data were written in random order, and
clients overwrite 500 values a second. Each row begins with new copies of the database file, and with empty caches.
The benchmark needs root, version 1 of cgroups, and 30 GB of disk space.
"""
