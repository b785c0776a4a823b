"""Does each request cost what it touches? python -m tests.bench.growth

Runs every Redis command and DynamoDB operation on data of size n and 10 n, on nodes with their real log and storage
engine. It compares the growth of the CPU time and of the written bytes with the documented complexity, measures the
longest pause of the event loop, and compares the CPU time with that of Valkey or Redis. docs/performance.md has the
marks, and the misses that are accepted; the output shows these in parentheses. `.ci/compiled` runs it compiled.

Each size has its own cluster of one node, and one client waits for each reply. For Redis, n is 1,000 elements or
420 KB; some cases have strings of 30 MB, lists of 200 MB, or 100,000 keys with one deadline. In the cases `many:.*`,
n is 1,000 arguments, subscriptions, prefixes, tracked or watched keys, rules, scripts or consumers, or 90 connections,
blocked clients, users or libraries. PUBLISH beside 10,000 patterns, and reads beside a million tracked keys, may cost
only 10 times as much as on Valkey.

If the cost grows too much, 5 n and 50 n decide, because a value changes its layout at 8 KB, and a command its way of
running at 4,096 elements. A case that misses a mark runs up to three times, and the least cost counts. One with a new
miss runs once more at the end, and fails the benchmark only if it misses again. The first read behind deletions that
are not flushed yet walks over them, and counts as linear; the later ones must not.

The CPU time is that of the whole process until the reply, without the later flush. A pause is the CPU time of one turn
of the loop, also during the work that a request leaves for the background. It can be 4 ms too long, and does not
include waiting for the disk or for another thread.
"""
