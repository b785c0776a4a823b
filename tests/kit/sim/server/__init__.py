"""Short runs in which clients send all data commands to the same keys through all nodes, while faults happen.

The nodes report when they execute a request. The judge orders the requests by these reports, checks that the order
respects real time, and replays them on a real Valkey. All replies, and the data at the end, must be equal.

    commands        random commands, examples, transactions and scripts
    documents       the commands for JSON documents, and the model that stands in for the real server
    large_ranges    the commands and faults of the seeds that remove large ranges
    clients         the kinds of clients, and what they send
    caching         the clients with CLIENT TRACKING
    administration  the client that lists and closes others
    connection      a Redis connection that records its requests, and may cache replies
    history         the requests, and what the nodes report of them
    order           the order in which the requests have taken effect
    judge           replays an order, and tries others where the reports leave a choice
    reference       the real server
    replies         the comparison of two replies
    journals        transactions of DynamoDB and gRPC, and their model
    faults          faults that are aimed at running requests
    cluster         the settings of a seed, and its run

Each 25th seed also has the clients of `tests.kit.sim.search`.

What cannot simply be compared:

| what | how it is judged |
|---|---|
| TTL, EXPIRETIME and their relatives | Equal, apart from the length of a run and the difference between the clocks. |
| RANDOMKEY, SRANDMEMBER, HRANDFIELD, ZRANDMEMBER | By the number of elements. |
| Bloom filters and suggestions | By the model in `tests.kit.bloom_and_suggestions`. |
| JSON commands | By the model in `tests.kit.documents`. Errors may have any text. |
| Idle times of consumers and pending entries | Not compared. |
| A blocking command whose time is up | It has had no effect. |
| Deadlines that pass during a run, XADD with *, XREAD BLOCK with $ | Left out; the other kinds of runs have them. |
| CLUSTERSCAN, DEBUG, LOLWUT, MEMORY USAGE, MIGRATE, RESTORE-ASKING | Left out, because Valkey has other replies. |
| SPOP of a part of a set, eviction, scans of several pages | Left out. |
"""
