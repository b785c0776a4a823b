"""The endurance trial: three real nodes under everything that production combines (docs/fault-testing.md).

    python -m tests.endurance --seeds 8 --minutes 15
    python -m tests.endurance --start 4711 --keep /var/tmp/trial

A seed chooses the machines, the clients and the faults, but threads and the kernel make each run different. The trial
needs root, version 1 of cgroups and 15 GB of disk space.
"""
