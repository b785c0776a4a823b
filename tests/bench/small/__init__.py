"""What a stored byte and a cold request cost, beside Kvrocks and the last release.

    python -m tests.bench.small
    python -m tests.bench.small --only space

data      the data sets, partly from Debian's package list and manual pages
space     their size in the files of Elastickv and Kvrocks, also after churn
requests  lasting rates, cold requests, a start with an empty cache, and a cold queue

The benchmark needs Debian, root, version 1 of cgroups, and 5 GB of disk space.
"""
