"""Large deletions and slow disks, which must not take down more than one node.

    python -m tests.bench.majority --keep /var/tmp/majority
    python -m tests.bench.majority --keep /var/tmp/majority --memory 384 --only slow-writes

Three nodes have a database file of 8 GB, and begin with empty caches. The leader may read 3,000 times and 125 MB a
second. 50 clients overwrite random values of 1 to 4 KB as fast as they may, and another one sets a cached key.

- `deletions`: the followers have a third of that speed. XTRIM, DEL, FLUSHDB, DeleteTable and FT.DROPINDEX DD each
  delete 1 GB. The next one follows after `--minutes`, even if the last one is still at work in the background.
- `slow-writes`, `slow-reads`: one follower may write 500 times, or read 100 times a second. Then the leader is stopped.

The benchmark needs root, version 1 of cgroups, and 40 GB of disk space.
"""
