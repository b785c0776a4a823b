"""A deterministic simulation of a cluster: production code in virtual time, with faults that a seed determines.

Each node is an `app.Node` without its gRPC and metrics listeners. Only its environment is simulated: the event
loop and the threads run in virtual time, the network loses, duplicates and delays messages, the clocks differ, and the
disks are in memory.

Processes are killed while they write to disk, are paused, and lose their data, while operators change the membership.
After each step, the guarantees of Raft are checked (`invariants`). At the end, all faults are repaired. Then the
cluster must become healthy within a limited time, and the history of the requests must be linearizable
(`elastickv.drill`).

    loop        virtual time, the clocks of the machines, and an asyncio loop for each process
    threads     the threads of the log writer and the flusher, as greenlets
    streams     TCP connections
    network     cuts and other rules; the in-memory transport, which loses, repeats and reorders messages
    transport   the production transport on streams, for all runs with Redis clients
    node        one machine with its process and its disk
    page_cache  the records that are not cached, and what a read of the disk costs
    copies      clones of a machine
    client      sends requests to the store of a node and records the results
    front_end   the same with Redis commands
    probes      Redis clients of nodes that have just started, and of keys that are about to expire
    faults      causes and repairs faults
    stream_faults  breaks streams between nodes at any byte
    operator    changes the membership, and replaces members that have lost their data
    invariants  conditions that must hold after every step
    cluster     combines these modules and runs one seed
    profile     the settings of a seed, such as the kinds and the frequency of faults
    runner      runs many seeds, and reports failures
    forwarding  short runs which check that each forwarded request takes effect once
    server      short runs of all commands on the same keys, which are replayed on a real Valkey
    damage      the same, while the state of one node is damaged
    failing     the same, while an operation of one node fails
    links       runs with lasting faults of the network, in which ready nodes must serve every kind of request
    founding    runs in which several nodes want to create the cluster
    raising     runs that begin with a format that is too old for this release
    cold        runs whose data are not cached, in which the leader must stay and no event loop may pause for long
    majority    runs with large deletions and unequal disks, in which memory is bounded and a majority stays ready
    short_run   what these runs have in common
    thresholds  draws the sizes and durations that select other paths through the code
    coverage    the marks and commands that seeds should reach
    violation   how a run fails

A seed always results in the same run, on every machine.
"""
