"""The leader's background work on indexes.

chores        visits the indexes that need work, and reports backlogs and failures
visits        the queue of indexes for one kind of work
backfill_job  indexes the keys that existed before their index, and the documents of outdated segments
compaction    seals rows, merges segments, and drops incomplete ones
merge_policy  chooses the segments that are merged
dropping      deletes the documents of dropped indexes in steps
temporary     drops the TEMPORARY indexes that are idle
failures      the indexes on which work keeps failing
"""
