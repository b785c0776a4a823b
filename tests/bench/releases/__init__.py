"""Checks that typical requests need no more instructions than their baselines allow. Run it before each release.

    python -m tests.bench.releases
    python -m tests.bench.releases --kinds uncompiled --measures instructions --only "GET -P 16" "SET -P 16"

Each build runs as one node. A round writes the keys of all cases, and sends one request for each key in three states:

    in memory     the keys were just written
    flushed       the keys were flushed to the database file, and nothing has read them since
    read again    the same keys a second time, for reads

The last row is the cost of a flush for each key. Callgrind counts the instructions of the node, so a busy
machine matters little. The CPU time is measured without callgrind, in rounds in which the builds take turns.

Counts depend on the build of Python and on the compiler. So the baseline of a row, in baselines.json, is the ratio of
its instructions to those of a pinned release, which is counted on the same machine. Counts are kept in build/releases
until their inputs change. The exit code is 1 if a row has no baseline, or exceeds its baseline by more than the noise
in each of three counts. CPU times, and the distance to the best release of --formats, are only printed.
A release without RawKV's batches gets a single call in place of each batch.

    builds    the releases and the working tree, compiled and not
    cases     the requests
    clients   sends them
    rounds    reads what they cost a node
    counts    counts the instructions, and compares them with the baselines
    report    prints the table
"""
