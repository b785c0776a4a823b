"""Compares the cost of typical requests in the working tree with every release. Run it before each release.

    python -m tests.bench.releases
    python -m tests.bench.releases --kinds uncompiled --formats 2 --only "GET -P 16" "SET -P 16" --keys 20000

Each build runs as one node. A round writes the keys of all cases, and sends one request for each key in three states:

    in memory     the keys were just written
    flushed       the keys were flushed to the database file, and nothing has read them since
    read again    the same keys a second time, for reads

The last row is the cost of a flush for each key. Callgrind counts the instructions of the node, so a busy
machine matters little. The CPU time is measured without callgrind, in rounds in which the builds take turns.

The baseline of each row is the release that needs the fewest instructions, never the previous commit, so that small
losses cannot add up unnoticed. The exit code is 1 if a row exceeds its baseline by more than is accepted. Work
in the background sometimes hits a row without a pipeline; delete build/releases/counts-*.json to count again.

    accepted  the known losses
    builds    the releases and the working tree, compiled and not
    cases     the requests
    clients   sends them
    rounds    reads what they cost a node
    report    compares the costs
"""
