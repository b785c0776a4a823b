"""Does each request cost what it touches? python -m tests.bench.growth

Runs every Redis command and DynamoDB operation on data of size n and 10 n, on nodes with their real log and storage
engine. It measures the CPU time, the bytes in the log, and the longest pause of the event loop.

The exit code is 1 if a case is refused, has no baseline in baselines.json, or exceeds its baseline by more than the
noise. Callgrind would need a day for these cases, so a baseline of a time is a multiple of the calibration: a fixed
piece of Python, which runs before and after each measurement. A case with a loss runs up to three times, and at the end
as often on new nodes; its least costs count. A new baseline is the median of three attempts, divided by the fastest
of many calibrations. The baselines are for Python source. Compiled modules must meet them too.

The goals are only printed, and docs/optimizing.md lists them: the costs grow as the documented complexity says, pauses
are short, and the CPU time is near that of Valkey or Redis. If the cost grows too much, 5 n and 50 n are shown too,
because a value changes its layout at 8 KB, and a command its way of running at 4,096 elements.

Each size has its own cluster of one node, and one client waits for each reply. For Redis, n is 1,000 elements or
420 KB; some cases have strings of 30 MB, lists of 200 MB, or 100,000 keys with one deadline. In the cases `many:.*`,
n is 1,000 arguments, subscriptions, prefixes, tracked or watched keys, rules, scripts or consumers, or 90 connections,
blocked clients, users or libraries. PUBLISH beside 10,000 patterns, and reads beside a million tracked keys, should
cost only 10 times as much as on Valkey. The first read behind deletions that are not flushed yet walks over them, and
counts as linear; the later ones must not.

The CPU time is that of the whole process until the reply, without the later flush. Backfills, sealing and merging wait
until then. A pause is the CPU time of one turn of the loop, also during the work that a request leaves for the
background. It can be 4 ms too long, and does not include waiting for the disk or for another thread.
"""
