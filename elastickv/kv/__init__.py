"""What the cluster stores, and how requests use it, independent of any client protocol.

views          the data as requests read and write them
cold           reads of data that are not in the page cache
replication    how writes reach the log and the state, and how followers serve requests
clients        what the clients of all APIs share: the time of the event loop, and the rule for one that leaves
long_requests  requests that run in slices, as jobs
background     the background work of the leader, such as expiry
raw_kv         the data of RawKV and TransactionalKV

`disk_waits` has the rule for work that meets a cold record. `ports` has the interfaces that the APIs use.
"""
